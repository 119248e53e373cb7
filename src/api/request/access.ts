// Decides before routing whether a request may proceed: its head must be well formed and must not come from a page of another site, and
// its token must have the role that the call needs, for its topic. Every logger checks this alike, so a stranger does not even learn who
// leads.
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { FastifyContextConfig, FastifyInstance, FastifyRequest } from 'fastify';
import { LoggerError } from '../../errors.ts';
import { isLoopback } from '../../lib/addresses.ts';
import { type AccessRole, Permissions, type Tokens } from '../../security/index.ts';

export interface Access {
  /** Called for each request, since tokens are rotated while the logger runs. */
  readonly tokens: () => Tokens;
  /** If true, /metrics needs the role `read`. The probes never need a token. */
  readonly metricsNeedToken: boolean;
}

const REALM = 'Bearer realm="distributed-logger"';
const CREDENTIALS = /^(bearer|basic) +([^ ]+) *$/i;

/** With Basic authentication, the password is the token and the user is ignored. No answer asks for it, so browsers do not prompt. */
function tokenIn(authorization: string): string | undefined {
  const [, scheme, text] = CREDENTIALS.exec(authorization) ?? [];
  if (text === undefined || scheme?.toLowerCase() === 'bearer') return text;
  return /:(.+)/s.exec(Buffer.from(text, 'base64').toString())?.[1];
}

/** A request whose token was accepted. */
interface Admitted {
  readonly permissions: Permissions;
  /** The check that it has passed, with the tokens of the moment. */
  readonly check: () => Permissions | LoggerError;
  /** Its handler has decided by `permissions`, which `check` cannot repeat. */
  isDecidedByHandler: boolean;
}

const admitted = new WeakMap<IncomingMessage, Admitted>();

/** What the token of a request allows; everything where none is needed. */
export function permissionsOf({ raw }: FastifyRequest): Permissions {
  const found = admitted.get(raw);
  if (found === undefined) return Permissions.ALL;
  found.isDecidedByHandler = true;
  return found.permissions;
}

/** For a request in progress: the error if its token has been removed or limited since, and may no longer cover it. Otherwise null. */
export function revocationOf(request: IncomingMessage): LoggerError | null {
  const found = admitted.get(request);
  if (found === undefined) return null;
  const now = found.check();
  if (now instanceof LoggerError) return now;
  return found.isDecidedByHandler && !now.includes(found.permissions)
    ? new LoggerError('not-ready', 'the limits of the token have changed: repeat the call')
    : null;
}

export interface Guarded {
  readonly defaultTopic: () => string;
  /** Called soon after the tokens have changed, and before the first request is checked with the new ones. */
  readonly onChange: () => void;
  readonly checkMs: number;
}

/** Checks the tokens of all routes that are added after this call, by what their operations declare. */
export function guard(
  app: FastifyInstance,
  access: Access,
  { defaultTopic, onChange, checkMs }: Guarded,
): void {
  let known = access.tokens();
  const tokens = (): Tokens => {
    if (known !== access.tokens()) {
      known = access.tokens();
      onChange();
    }
    return known;
  };
  const timer = setInterval(tokens, checkMs).unref();
  app.addHook('onClose', async () => clearInterval(timer));
  app.addHook('onRoute', ({ url, method, config }) => {
    if (url.startsWith('/api/') && rolesFor(url, config, access).length === 0)
      throw new Error(`${method} ${url} declares no role`);
  });
  app.addHook('onRequest', (request, _reply, done) => {
    const { url = '', config } = request.routeOptions;
    const needed = rolesFor(url, config, access);
    if (needed.length === 0) return done();
    const check = (): Permissions | LoggerError => {
      const found = authenticate(needed, request.headers, tokens());
      if (found instanceof LoggerError || found.everywhere(needed)) return found;
      return limitRefusal(request, needed, found, defaultTopic) ?? found;
    };
    const permissions = check();
    if (permissions instanceof LoggerError) return done(permissions);
    admitted.set(request.raw, { permissions, check, isDecidedByHandler: false });
    done();
  });
}

function rolesFor(
  url: string,
  config: FastifyContextConfig | undefined,
  { metricsNeedToken }: Access,
): readonly AccessRole[] {
  return url === '/metrics' && !metricsNeedToken ? [] : (config?.operation?.roles ?? []);
}

/** The permissions of the token if it has one of the roles, for whatever topics; otherwise the error. */
function authenticate(
  needed: readonly AccessRole[],
  { authorization }: IncomingHttpHeaders,
  tokens: Tokens,
): Permissions | LoggerError {
  if (authorization === undefined)
    return new LoggerError('unauthorized', `this call needs a token with the role ${needed[0]}`, {
      extra: { wwwAuthenticate: REALM },
    });
  const token = tokenIn(authorization);
  const permissions = token === undefined ? null : tokens.permissionsOf(token);
  if (permissions === null)
    return new LoggerError('unauthorized', 'the token is not valid', {
      extra: { wwwAuthenticate: `${REALM}, error="invalid_token"` },
    });
  return permissions.somewhere(needed) ? permissions : forbidden(needed);
}

/** `scope` continues the sentence, such as "for the topic orders". */
export const forbidden = ([role]: readonly AccessRole[], scope = ''): LoggerError =>
  new LoggerError('forbidden', `the token lacks the role ${role} ${scope}`.trimEnd(), {
    extra: { wwwAuthenticate: `${REALM}, error="insufficient_scope", scope="${role}"` },
  });

/** For a token with limits. It may look at the cluster, as its clients must, but not change it or read the metrics of all topics. */
function limitRefusal(
  { routeOptions, method, params, query, headers }: FastifyRequest,
  needed: readonly AccessRole[],
  permissions: Permissions,
  defaultTopic: () => string,
): LoggerError | undefined {
  const { tags = [], limitedBy } = routeOptions.config.operation ?? {};
  if (tags[0] !== 'log')
    return tags[0] === 'cluster' && READS.includes(method) ? undefined : forbidden(needed, 'without limits');
  const named =
    typeof limitedBy === 'object'
      ? headers[limitedBy.topicHeader]?.toString()
      : (params as { readonly topic?: string }).topic;
  const isLeftToHandler =
    limitedBy === 'handler' || (limitedBy === 'handler-with-topic' && 'topic' in (query as object));
  if (named === undefined && isLeftToHandler) return undefined;
  // A query's tenant may select several topics, which `scopeOfTenant` checks.
  if (typeof limitedBy === 'object' && needed[0] === 'read' && /[|*]/.test(named ?? '')) return undefined;
  const topic = named ?? defaultTopic();
  return permissions.onTopic(needed, topic)
    ? undefined
    : forbidden(needed, `for the topic ${JSON.stringify(topic)}`);
}

/** Host names under which a listener on a loopback address accepts requests; null accepts any name. */
export type KnownHosts = readonly string[] | null;

/** The known hosts of a listener on `listenHost` whose API has the base URL `url`, and the further `names`. */
export function knownHosts(listenHost: string, url: string, names: readonly string[] = []): KnownHosts {
  return isLoopback(listenHost) ? [nameOf(url), ...names.map((name) => name.toLowerCase())] : null;
}

/** The error for a request whose head is malformed, ambiguous or from a page of another site; null if it is fine. */
export function headProblem(request: IncomingMessage, hosts: KnownHosts): LoggerError | null {
  const { method, headers, httpVersion } = request;
  const repeated = repeatedField(request);
  if (repeated !== undefined)
    return new LoggerError('invalid-request', `the header field ${repeated} occurs more than once`);
  const coding = headers['transfer-encoding'];
  if (coding !== undefined && coding.trim().toLowerCase() !== 'chunked')
    return new LoggerError(
      'unsupported-transfer-coding',
      `transfer coding ${JSON.stringify(coding)} is not supported, only chunked`,
    );
  if (httpVersion === '1.1' && headers.host === undefined)
    return new LoggerError('invalid-request', 'HTTP/1.1 without a Host header field');
  const hasBody = headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
  if (hasBody && (method === 'GET' || method === 'HEAD'))
    return new LoggerError('invalid-request', `${method} requests have no body`);
  return browserProblem(request, hosts);
}

/** Node uses the first of several and drops the others silently, while a proxy on the way may have used the last. */
const SINGLE_FIELDS = ['host', 'content-type', 'authorization'] as const;

function repeatedField({ rawHeaders }: IncomingMessage): string | undefined {
  const seen: string[] = [];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const given = rawHeaders[at] as string;
    const name = SINGLE_FIELDS.find((one) => one.length === given.length && one === given.toLowerCase());
    if (name === undefined) continue;
    if (seen.includes(name)) return name;
    seen.push(name);
  }
  return undefined;
}

const READS: readonly (string | undefined)[] = ['GET', 'HEAD', 'OPTIONS'];
/** `Sec-Fetch-Site` of a request by a page of the same origin, and by the user. */
const OWN_SITE: readonly (string | undefined)[] = ['same-origin', 'none'];

/**
 * Any web page can make its visitor's browser send a POST to any address (cross-site request forgery). With a host name that resolves to
 * 127.0.0.1 it can also read the answers (DNS rebinding). Clients other than browsers send none of these header fields.
 */
function browserProblem(request: IncomingMessage, hosts: KnownHosts): LoggerError | null {
  const { host } = request.headers;
  if (hosts !== null && host !== undefined && !isKnown(host, hosts))
    return new LoggerError(
      'unknown-host',
      `${JSON.stringify(host)} is not a host name of this logger: add its name to DLOG_API_HOST_NAMES`,
    );
  return READS.includes(request.method) ? null : crossSiteProblem(request);
}

/** The error for a write from a page of another site; null for any other. */
export function crossSiteProblem({ headers }: IncomingMessage): LoggerError | null {
  const { host, origin, 'sec-fetch-site': site } = headers;
  if (site !== undefined ? OWN_SITE.includes(String(site)) : isSameOrigin(origin, host)) return null;
  return new LoggerError('cross-site', 'pages of other sites may only read');
}

/**
 * Whether a script of a page that this logger served has sent the request. Browsers send `Sec-Fetch-Site` only to HTTPS and to their own
 * machine, but `Origin` with every write, and `Referer` from /docs.
 */
export function isFromOwnPage({ headers }: IncomingMessage): boolean {
  const { host, 'sec-fetch-site': site, 'sec-fetch-mode': mode } = headers;
  const page = headers.origin ?? headers.referer;
  if (site === undefined) return page !== undefined && isSameOrigin(page, host);
  return site === 'same-origin' && mode !== 'navigate';
}

const isSameOrigin = (origin: string | undefined, host: string | undefined): boolean =>
  origin === undefined || (URL.canParse(origin) && new URL(origin).host === host);

/** The usual hosts of a listener on a loopback address. Parsing them as URLs would take 3 % of the time of an append. */
const LOOPBACK_HOST = /^(?:127\.0\.0\.1|localhost):[1-5]?\d{1,4}$/;

/** An address needs no name lookup, so DNS rebinding cannot use it. */
function isKnown(host: string, hosts: readonly string[]): boolean {
  if (LOOPBACK_HOST.test(host)) return true;
  if (!URL.canParse(`http://${host}`)) return false;
  const name = nameOf(`http://${host}`);
  return isIP(name) !== 0 || name === 'localhost' || name.endsWith('.localhost') || hosts.includes(name);
}

const nameOf = (url: string): string => new URL(url).hostname.replace(/^\[|\]$/g, '');
