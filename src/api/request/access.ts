// Decides before a handler runs whether a request may proceed: its identity must have the role that the call needs, for its topic. Every
// logger checks this alike, so a stranger does not even learn who leads.
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { FastifyContextConfig, FastifyInstance, FastifyRequest } from 'fastify';
import { LoggerError } from '../../errors.ts';
import {
  type AccessRole,
  ALL_TOPICS,
  type Authorities,
  type Identity,
  identify,
  inOrder,
  METRICS,
  Permissions,
  REALM,
} from '../../security/index.ts';
import type { LoggerService } from '../../service/index.ts';
import { READS } from './head.ts';
import { queryTenantOf } from './parameters.ts';

export interface Access extends Authorities {
  /** If true, /metrics needs the role `read`. The probes never need a token. */
  readonly metricsNeedToken: boolean;
}

const CREDENTIALS = /^(bearer|basic) +([^ ]+) *$/i;

/** With Basic authentication, the password is the token and the user is ignored. No answer asks for it, so browsers do not prompt. */
function tokenIn(authorization: string): string | undefined {
  const [, scheme, text] = CREDENTIALS.exec(authorization) ?? [];
  if (text === undefined || scheme?.toLowerCase() === 'bearer') return text;
  return /:(.+)/s.exec(Buffer.from(text, 'base64').toString())?.[1];
}

/** A request with a token. */
interface Caller {
  readonly identity: Identity;
  /** None until the request is admitted. They can grow while it lasts. */
  permissions: Permissions;
  /** The check for its admission, with the permissions of the moment. */
  readonly check: () => Permissions | LoggerError;
  /** Its handler has decided by `permissions`, which `check` cannot repeat. */
  isDecidedByHandler: boolean;
  /** From `sinceMsOf`. The request ends when its caller may no longer read that far back. */
  read?: { readonly topic: string; readonly sinceMs: number };
}

/** By the header fields of the request, which the forwarder has too. */
const callers = new WeakMap<IncomingHttpHeaders, Caller>();

export const identityOf = (headers: IncomingHttpHeaders): Identity | null =>
  callers.get(headers)?.identity ?? null;

/** Whether `guard` has let the request through to its handler. */
export const isAdmitted = ({ raw }: FastifyRequest): boolean =>
  (callers.get(raw.headers)?.permissions ?? Permissions.NONE) !== Permissions.NONE;

/** What the token of a request allows; everything where none is needed. */
export function permissionsOf({ raw }: FastifyRequest): Permissions {
  const caller = callers.get(raw.headers);
  if (caller === undefined) return Permissions.ALL;
  caller.isDecidedByHandler = true;
  return caller.permissions;
}

/** The time of the first lines that the caller may read in the one topic of its request. */
export function sinceMsOf(request: FastifyRequest, topic: string): number {
  const caller = callers.get(request.raw.headers);
  const sinceMs = caller?.permissions.sinceMsOf(topic) ?? 0;
  if (caller !== undefined) caller.read = { topic, sinceMs };
  return sinceMs;
}

/** For a handler that has waited for new topics. Rejects as the guard does. */
export async function reviewAgain(request: FastifyRequest, service: LoggerService): Promise<void> {
  const { roles = [] } = request.routeOptions.config.operation ?? {};
  await identityOf(request.raw.headers)?.prepare?.(roles, targetOf(request, service).topics);
  const revocation = revocationOf(request.raw);
  if (revocation !== null) throw revocation;
}

/** For a request in progress: the error if its token has been removed or limited since, and may no longer cover it. Otherwise null. */
export function revocationOf(request: IncomingMessage): LoggerError | null {
  const caller = callers.get(request.headers);
  if (caller === undefined) return null;
  const now = caller.check();
  if (now instanceof LoggerError) return now;
  const { isDecidedByHandler, permissions, read } = caller;
  if (
    (isDecidedByHandler && !now.includes(permissions)) ||
    (read && now.sinceMsOf(read.topic) > read.sinceMs)
  )
    return new LoggerError('not-ready', 'the limits of the token have changed: repeat the call');
  caller.permissions = now;
  return null;
}

export interface Guarded {
  readonly service: LoggerService;
  /** Called soon after permissions may have changed; if the tokens have, before the first request is checked with the new ones. */
  readonly onChange: () => void;
  readonly checkMs: number;
}

/** Checks the tokens of all routes that are added after this call, by what their operations declare. */
export function guard(app: FastifyInstance, access: Access, { service, onChange, checkMs }: Guarded): void {
  let known = access.tokens();
  const noticeChange = (): void => {
    if (known === access.tokens()) return;
    known = access.tokens();
    onChange();
  };
  // Kubernetes announces no change. These checks also make the identities of open streams renew themselves.
  const timer = setInterval(access.reviews ? onChange : noticeChange, checkMs).unref();
  app.addHook('onClose', async () => clearInterval(timer));
  app.addHook('onRoute', ({ url, method, config }) => {
    if (url.startsWith('/api/') && rolesFor(url, config, access).length === 0)
      throw new Error(`${method} ${url} declares no role`);
  });
  app.addHook('onRequest', (request, _reply, done) => {
    const { url = '', config } = request.routeOptions;
    const roles = rolesFor(url, config, access);
    if (roles.length === 0) return done();
    noticeChange();
    const { headers, socket } = request.raw;
    const identity = authenticate(request.raw, roles, access);
    if (identity instanceof LoggerError) return done(identity);
    let passed: Permissions | LoggerError | undefined;
    const check = (): Permissions | LoggerError => {
      const found = identity.current();
      if (found === passed || found instanceof LoggerError || found.everywhere(roles)) return found;
      passed = limitRefusal(request, roles, found, service) ?? found;
      return passed;
    };
    callers.set(headers, { identity, permissions: Permissions.NONE, check, isDecidedByHandler: false });
    const admit = (): void => done(revocationOf(request.raw) ?? undefined);
    const wait = identity.prepare && inOrder(socket, prepare(identity, request, roles, service));
    if (!wait) return admit();
    // A handler would wait for the events of a closed connection in vain.
    wait.then(
      () =>
        socket.destroyed ? done(new LoggerError('invalid-request', 'the connection has ended')) : admit(),
      done,
    );
  });
}

function rolesFor(
  url: string,
  config: FastifyContextConfig | undefined,
  { metricsNeedToken }: Access,
): readonly AccessRole[] {
  return url === METRICS && !metricsNeedToken ? [] : (config?.operation?.roles ?? []);
}

function authenticate(
  { headers, socket }: IncomingMessage,
  [role]: readonly AccessRole[],
  access: Access,
): Identity | LoggerError {
  if (headers.authorization !== undefined)
    return identify(access, tokenIn(headers.authorization) ?? '', socket.remoteAddress ?? '', headers);
  const wanted = access.reviews
    ? 'of Kubernetes: dlog sends one with --kube, and "dlog page --kube" opens the page with one'
    : `with the role ${role}`;
  return new LoggerError('unauthorized', `this call needs a token ${wanted}`, {
    extra: { wwwAuthenticate: REALM },
  });
}

function prepare(
  identity: Identity,
  request: FastifyRequest,
  roles: readonly AccessRole[],
  service: LoggerService,
): Promise<void> | null {
  const { topics, isLeftToHandler } = targetOf(request, service);
  const review = (): Promise<void> | null => identity.prepare?.(roles, topics) ?? null;
  if (!isLeftToHandler || !service.topics.mayMiss({ name: ALL_TOPICS })) return review();
  // The handler will select among topics that this logger does not have yet. A stranger must not wait for those.
  return Promise.resolve(review()).then(async () => {
    if (identity.current() instanceof LoggerError) return;
    await service.cluster.caughtUp();
    await review();
  });
}

interface Target {
  /** Names and prefixes with `*`, as the client has sent them. */
  readonly topics: readonly string[];
  readonly isLeftToHandler: boolean;
}

/** After a topic's name: each namespace's lines go to a topic of their own, or else to that one. */
export const BY_NAMESPACE = '.{namespace}';

/** The topics that a request names, or concerns by default. */
export function targetOf(request: FastifyRequest, service: LoggerService): Target {
  const { routeOptions, params, query, headers } = request;
  const { tags = [], roles = [], limitedBy } = routeOptions.config.operation ?? {};
  if (tags[0] !== 'log')
    return { topics: routeOptions.url === METRICS ? [METRICS] : [], isLeftToHandler: false };
  const named =
    typeof limitedBy === 'object'
      ? roles[0] === 'read'
        ? queryTenantOf(request)
        : headers[limitedBy.topicHeader]?.toString()
      : (params as { readonly topic?: string }).topic;
  const { topic: listed } = query as { readonly topic?: string | string[] };
  const selects = limitedBy === 'handler' || (limitedBy === 'handler-with-topic' && listed !== undefined);
  if (named === undefined && selects)
    return { topics: listed?.toString().split(',') ?? [], isLeftToHandler: true };
  // A query's tenant may select several topics, which `scopeOfTenant` checks.
  if (typeof limitedBy === 'object' && roles[0] === 'read' && named !== undefined && /[|*]/.test(named))
    return { topics: named.split('|'), isLeftToHandler: true };
  const topic = named ?? service.topics.default.name;
  const parent = topic.slice(0, -BY_NAMESPACE.length);
  return { topics: topic.endsWith(BY_NAMESPACE) ? [`${parent}.*`, parent] : [topic], isLeftToHandler: false };
}

/** For an identity with limits. It may look at the cluster, as its clients must, but not change it or read the metrics of all topics. */
function limitRefusal(
  request: FastifyRequest,
  roles: readonly AccessRole[],
  permissions: Permissions,
  service: LoggerService,
): LoggerError | null {
  const { url, config } = request.routeOptions;
  const hasRole = permissions.somewhere(roles);
  const refusal = (topic: string, scope = 'without limits'): LoggerError =>
    forbiddenTopic(request, roles, topic, hasRole ? scope : '');
  if (url === METRICS) return permissions.readsMetrics ? null : refusal(METRICS);
  if (config.operation?.tags[0] !== 'log' && !READS.includes(request.method)) return refusal(ALL_TOPICS);
  const { topics, isLeftToHandler } = targetOf(request, service);
  if (!hasRole) {
    const [topic = ALL_TOPICS] = topics;
    return refusal(roles[0] === 'read' && /^(pods\.?)?\*$/.test(topic) ? 'pods.NAMESPACE' : topic);
  }
  const hidden = isLeftToHandler ? undefined : topics.find((topic) => !permissions.onTopic(roles, topic));
  return hidden === undefined ? null : forbiddenTopic(request, roles, hidden);
}

const challengeOf = (role: AccessRole | undefined) => ({
  extra: { wwwAuthenticate: `${REALM}, error="insufficient_scope", scope="${role}"` },
});

/** `scope` continues the sentence, such as "for the group billing". */
export const forbidden = ([role]: readonly AccessRole[], scope = ''): LoggerError =>
  new LoggerError('forbidden', `the token lacks the role ${role} ${scope}`.trimEnd(), challengeOf(role));

/** Names the RBAC rule that is missing, if Kubernetes has decided. */
export function forbiddenTopic(
  { raw }: FastifyRequest,
  roles: readonly AccessRole[],
  topic: string,
  scope = `for the topic ${JSON.stringify(topic)}`,
): LoggerError {
  const [identity, [role = 'read']] = [identityOf(raw.headers), roles];
  if (identity?.ruleFor === undefined) return forbidden(roles, scope);
  return new LoggerError(
    'forbidden',
    `${identity.name} needs the RBAC rule ${identity.ruleFor(role, topic)}`,
    challengeOf(role),
  );
}
