// Finds out who presents a token: the holder of one in the directory, the user whom a proxy names, or a subject that Kubernetes knows.
// The first kind never depends on the API server.
import type { IncomingHttpHeaders } from 'node:http';
import type { Subject } from '../contract/rbac.ts';
import { LoggerError } from '../errors.ts';
import { type Identity, invalidToken } from './permissions.ts';
import type { Reviews } from './reviews.ts';
import { digestOf, type FileToken, type ProxyHeaders, type Tokens } from './tokens.ts';

export interface Authorities {
  /** Called for each request, since tokens are rotated while the logger runs. */
  readonly tokens: () => Tokens;
  /** Absent unless Kubernetes decides about access. */
  readonly reviews?: Reviews | undefined;
}

const USER_CHARS_MAX = 256;
/** Kubernetes' own users and groups, such as system:masters. People can often choose their name at a proxy. */
const RESERVED = 'system:';

/** `takesRemote` says that the caller writes `Identity.cluster` into each line. Nothing else accepts the token of a remote cluster. */
export function identify(
  { tokens, reviews }: Authorities,
  token: string,
  address: string,
  headers: IncomingHttpHeaders = {},
  takesRemote = false,
): Identity | LoggerError {
  const digest = digestOf(token);
  let known = tokens();
  let entry = known.find(digest);
  if (entry === null) return (token !== '' && reviews?.identityOf(token, digest, address)) || invalidToken();
  const entryNow = (): FileToken | null => {
    if (known !== tokens()) [known, entry] = [tokens(), tokens().find(digest)];
    return entry;
  };
  const { name, proxy, cluster } = entry;
  if (cluster !== undefined && !takesRemote)
    return new LoggerError(
      'forbidden',
      `the token of the remote cluster ${cluster} can only send to /v1/logs`,
    );
  if (proxy === null || !headers[proxy.user])
    return { name, cluster, current: () => entryNow()?.permissions ?? invalidToken() };
  if (reviews === undefined)
    return invalidToken('a proxy can name its user only with DLOG_KUBERNETES_ACCESS');
  const subject = subjectIn(headers, proxy);
  if (subject instanceof LoggerError) return subject;
  const rights = reviews.rightsOf(subject);
  return {
    name: subject.user,
    proxy: { name, headers: proxy.groups === undefined ? [proxy.user] : [proxy.user, proxy.groups] },
    current: () => (entryNow()?.proxy ? rights.current() : invalidToken()),
    prepare: (need) => rights.prepare(need),
    undecided: (need) => rights.undecided(need),
    ruleFor: reviews.ruleFor,
  };
}

function subjectIn(headers: IncomingHttpHeaders, proxy: ProxyHeaders): Subject | LoggerError {
  // Node reads header fields as Latin-1, and joins repeated ones with commas.
  const namesIn = (field = ''): string[] =>
    Buffer.from(String(headers[field] ?? ''), 'latin1')
      .toString()
      .split(',')
      .flatMap((name) => (name.trim() === '' ? [] : proxy.prefix + name.trim()));
  const [user, another] = namesIn(proxy.user);
  if (
    user === undefined ||
    another !== undefined ||
    user.length > USER_CHARS_MAX ||
    user.startsWith(RESERVED)
  )
    return invalidToken(
      `${proxy.user} must be one name of at most ${USER_CHARS_MAX} characters that does not begin with ${RESERVED}`,
    );
  const groups = namesIn(proxy.groups).filter((group) => !group.startsWith(RESERVED));
  return { user, groups: [...groups, 'system:authenticated'] };
}
