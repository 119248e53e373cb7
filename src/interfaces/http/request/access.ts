// Decides before a handler runs whether a request may proceed, by the rule of its route (rule.ts). Every logger checks this alike, so a
// stranger does not even learn who leads.
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { LoggerError } from '../../../common/errors.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { atOnce, inTurns, type Steps } from '../../../common/lib/turns.ts';
import {
  type AccessRole,
  ALL_TOPICS,
  type Authorities,
  GROUPS,
  type Identity,
  identify,
  inOrder,
  isPrefix,
  METRICS,
  type Need,
  needToDelete,
  Permissions,
  REALM,
  selects,
} from '../../../common/security/index.ts';
import type { LoggerService, ServedTopic } from '../../../storage/operations/index.ts';
import { podLogsIn } from './default-scope.ts';
import { named, OPEN, type Rule, type Target } from './rule.ts';

/** Plugins serve these static files. */
const FILES = /^\/(docs|page)(\/|$)/;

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
  readonly request: FastifyRequest;
  need: Need & Target;
  /** Absent until the request is admitted. They can grow while it lasts. */
  permissions?: Permissions;
  /** Why `permissions` may lack some topics of its patterns. */
  undecided?: LoggerError | null;
  /** Its handler has used `permissions` for more than its names, so the request ends when its caller loses any of them. */
  isDecidedByHandler?: true;
}

/** By the header fields of the request, which the forwarder has too. */
const callers = new WeakMap<IncomingHttpHeaders, Caller>();

/** The servers whose access control is off. On the others, a request without an identity has no rights. */
const unguarded = new WeakSet<object>();

export const identityOf = (headers: IncomingHttpHeaders): Identity | null =>
  callers.get(headers)?.identity ?? null;

/** Tells users apart where they share something fairly. Empty without access control. */
export const callerOf = (headers: IncomingHttpHeaders): string => identityOf(headers)?.name ?? '';

/** Whether `guard` has let the request through to its handler. */
export const isAdmitted = ({ raw }: FastifyRequest): boolean =>
  Boolean(callers.get(raw.headers)?.permissions);

const ruleOf = ({ routeOptions }: FastifyRequest) => routeOptions.config.operation?.rule ?? OPEN;

/** What a request needs, by the rule of its route. */
export function targetOf(request: FastifyRequest, { topics }: LoggerService): Need & Target {
  const { roles, topics: topicsOf } = ruleOf(request);
  return callers.get(request.raw.headers)?.need ?? { roles, ...topicsOf(request, topics.default.name) };
}

/** As `permissionsOf`, for a handler whose response does not depend on more than the names of its request. */
export const grantedTo = ({ raw, server }: FastifyRequest): Permissions =>
  callers.get(raw.headers)?.permissions ?? Permissions[unguarded.has(server.server) ? 'ALL' : 'NONE'];

/** What the token of a request allows, as far as its rule needs. */
export function permissionsOf(request: FastifyRequest): Permissions {
  const caller = callers.get(request.raw.headers);
  if (caller !== undefined) caller.isDecidedByHandler = true;
  return grantedTo(request);
}

/** The topics that the patterns of a request select and its caller may use, the other selected ones, and why some may be undecided. */
export function selectionOf(request: FastifyRequest, service: LoggerService) {
  const [{ roles, patterns }, permissions] = [targetOf(request, service), permissionsOf(request)];
  const all = patterns.length > 0 ? service.topics.all : [];
  const topics: ServedTopic[] = [];
  const hidden: ServedTopic[] = [];
  for (const topic of all) {
    const { name } = topic;
    if (selects(patterns, name)) (permissions.onTopic(roles, name) ? topics : hidden).push(topic);
  }
  return { topics, hidden, undecided: undecidedOf(request) };
}

/** Why the caller may lack some topics of its patterns. */
export const undecidedOf = ({ raw }: FastifyRequest): LoggerError | null =>
  callers.get(raw.headers)?.undecided ?? null;

/** The time of the first lines that the caller may read in the one topic of its request. */
export const sinceMsOf = (request: FastifyRequest, topic: string) => grantedTo(request).sinceMsOf(topic);

/** For a handler that has waited for new topics, or has found more. Rejects as the guard does. */
export async function reviewAgain({ raw }: FastifyRequest, need: Need): Promise<void> {
  await identityOf(raw.headers)?.prepare?.(need);
  const revocation = revocationOf(raw);
  if (revocation !== null) throw revocation;
}

/** Makes a request one for this topic alone. Rejects as the guard does. */
export async function narrowTo(request: FastifyRequest, topic: string): Promise<void> {
  const caller = callers.get(request.raw.headers);
  if (caller === undefined) return;
  caller.need = needFor(topic, caller.need);
  caller.undecided = null;
  await reviewAgain(request, caller.need);
}

const needFor = (topic: string, { roles }: Need): Need => ({ roles, ...named(topic) });

/** Rejects with forbidden or access-unavailable unless the token covers a group and its topics, which only a handler can look up. */
export async function requireGroup(
  request: FastifyRequest,
  group: string,
  topicsOf: (group: string) => Promise<Iterable<string>>,
): Promise<void> {
  const { roles } = ruleOf(request);
  if (permissionsOf(request).everywhere(roles)) return;
  const { names = [] } = callers.get(request.raw.headers)?.need ?? {};
  const need = { roles, names: [...names, ...(await topicsOf(group))], patterns: [] };
  await reviewAgain(request, need);
  if (permissionsOf(request).onGroup(roles, group, need.names)) return;
  const scope = `for the group ${JSON.stringify(group)} or one of its topics`;
  throw identityOf(request.raw.headers)?.undecided?.(need) ?? forbidden(roles, scope);
}

/** As `requireGroup`, for the deletion of a group or of its offsets. */
export async function requireGroupDeletion(
  request: FastifyRequest,
  group: string,
  topicsOf: (group: string) => Promise<Iterable<string>>,
): Promise<void> {
  await requireGroup(request, group, topicsOf);
  if (permissionsOf(request).everywhere(['operate'])) return;
  const topics = [...(await topicsOf(group))];
  const need = needToDelete(group, topics);
  await reviewAgain(request, need);
  if (permissionsOf(request).deletesGroup(group, topics)) return;
  const identity = identityOf(request.raw.headers);
  const undecided = identity?.undecided?.(need);
  if (undecided) throw undecided;
  if (identity?.ruleFor === undefined)
    throw forbidden(need.roles, `for the group ${JSON.stringify(group)}, and does not name it with groups=`);
  const rule = identity.ruleFor('operate', GROUPS + group);
  throw new LoggerError('forbidden', `${identity.name} needs the RBAC rule ${rule}`, challengeOf('operate'));
}

/** For a request in progress: the error if its token has been removed or limited since, and may no longer cover it. Otherwise null. */
export function revocationOf(request: IncomingMessage): LoggerError | null {
  const caller = callers.get(request.headers);
  if (caller === undefined) return null;
  const { identity, need, isDecidedByHandler, permissions } = caller;
  const now = identity.current();
  if (now instanceof LoggerError) return now;
  const refusal = refusalOf(caller, now);
  if (refusal !== null) return refusal;
  const former = permissions ?? now;
  // A namespace that is created again gives a later time.
  const hasLostLines =
    need.roles[0] === 'read' && need.names.some((name) => now.sinceMsOf(name) > former.sinceMsOf(name));
  if (hasLostLines || (isDecidedByHandler && !now.includes(former)))
    return new LoggerError('not-ready', 'the permissions of the token have changed: retry the request');
  caller.permissions = now;
  if (need.patterns.length === 0) return null;
  caller.undecided = identity.undecided?.(need) ?? null;
  // A live search gains the topics that are created meanwhile.
  if (permissions !== undefined) void identity.prepare?.(need);
  return null;
}

export interface Guarded {
  readonly service: LoggerService;
  /** Called soon after permissions may have changed; if the tokens have, before the first request is checked with the new ones. */
  readonly onChange: () => Steps<void>;
  readonly checkMs: number;
}

/** Checks all routes that are added after this call. `access` is null if access control is off. */
export function guard(
  app: FastifyInstance,
  access: Access | null,
  { service, onChange, checkMs }: Guarded,
): void {
  app.addHook('onRoute', ({ url, method, config }) => {
    const rule = config?.operation?.rule;
    if (url.startsWith('/api/') ? !rule?.roles.length : !rule && !FILES.test(url))
      throw new Error(`${method} ${url} declares no rule`);
  });
  if (!access) return void unguarded.add(app.server);
  let known = access.tokens();
  const noticeChange = (): void => {
    if (known === access.tokens()) return;
    known = access.tokens();
    atOnce(onChange());
  };
  let isChecking = false;
  const checkInTurns = async (): Promise<void> => {
    if (isChecking) return;
    isChecking = true;
    await inTurns(onChange());
    isChecking = false;
  };
  // Kubernetes announces no change. These checks also make the identities of open streams renew themselves.
  const timer = setInterval(access.reviews ? checkInTurns : noticeChange, checkMs).unref();
  app.addHook('onClose', async () => clearInterval(timer));
  app.addHook('onRequest', (request, _reply, done) => {
    const rule = ruleOf(request);
    if (rule.roles.length === 0 || (request.routeOptions.url === METRICS && !access.metricsNeedToken))
      return done();
    noticeChange();
    const { headers, socket } = request.raw;
    const identity = authenticate(request.raw, rule, access);
    if (identity instanceof LoggerError) return done(identity);
    const caller = { identity, request, need: firstNeedOf(request, service) };
    callers.set(headers, caller);
    const admit = (): void => done(revocationOf(request.raw) ?? undefined);
    const wait = identity.prepare && inOrder(socket, prepare(caller, service));
    if (!wait) return admit();
    // A handler would wait for the events of a closed connection in vain.
    wait.then(
      () =>
        socket.destroyed ? done(new LoggerError('invalid-request', 'the connection has ended')) : admit(),
      done,
    );
  });
}

/** In a log without pod logs, a search that names no topic needs no review of the other topics. */
function firstNeedOf(request: FastifyRequest, service: LoggerService): Need & Target {
  const [need, { topics }] = [targetOf(request, service), service];
  if (need.fallback === undefined || topics.mayMiss({ name: ALL_TOPICS })) return need;
  return podLogsIn(topics.all).length > 0 ? need : needFor(need.fallback, need);
}

function authenticate(
  { headers, socket }: IncomingMessage,
  { roles: [role], takesRemote }: Rule,
  access: Access,
): Identity | LoggerError {
  if (headers.authorization !== undefined)
    return identify(
      access,
      tokenIn(headers.authorization) ?? '',
      socket.remoteAddress ?? '',
      headers,
      takesRemote,
    );
  const wanted = access.reviews
    ? 'from Kubernetes: dlog sends one with --kube, and "dlog page --kube" opens the web UI with one'
    : `with the role ${role}`;
  return new LoggerError('unauthorized', `this request needs a token ${wanted}`, {
    extra: { wwwAuthenticate: REALM },
  });
}

function prepare(caller: Caller, service: LoggerService): Promise<unknown> | null {
  const { identity, need } = caller;
  if (!need.patterns.some(isPrefix)) return identity.prepare?.(need) ?? null;
  // A stranger must neither have a query parsed, nor wait for topics that this logger does not have yet.
  return Promise.resolve(identity.prepare?.()).then(async () => {
    if (identity.current() instanceof LoggerError) return;
    caller.need = { ...need, admits: await need.parse?.() };
    if (service.topics.mayMiss({ name: ALL_TOPICS })) await service.cluster.caughtUp();
    // Both this call and the admission after it may look at thousands of topics.
    if (loopShare.spent()) await loopShare.turn();
    // The review of the default topic must not wait behind those of thousands of namespaces.
    const first = need.fallback && identity.prepare?.(needFor(need.fallback, need));
    await Promise.all([first, identity.prepare?.(caller.need)]);
    // A known right with another role may have covered all topics, so that the route's own roles were not reviewed.
    const [now, { roles }] = [identity.current(), ruleOf(caller.request)];
    if (roles !== need.roles && !(now instanceof LoggerError) && !now.somewhere(roles))
      await identity.prepare?.({ ...caller.need, roles });
    if (loopShare.spent()) await loopShare.turn();
  });
}

/** Null if the permissions admit the request. A topic about which Kubernetes has not decided is not forbidden. */
function refusalOf({ identity, request, need }: Caller, permissions: Permissions): LoggerError | null {
  const { roles } = ruleOf(request);
  const hasRole = permissions.somewhere(roles);
  const hidden = need.names.find((name) => !permissions.allows(roles, name));
  if (hidden === undefined && (hasRole || request.routeOptions.url === METRICS)) return null;
  const undecided = identity.undecided?.(
    hidden === undefined ? need : { roles, names: [hidden], patterns: [] },
  );
  if (undecided) return undecided;
  const [role = 'read', topic] = [roles[0], hidden ?? need.patterns.find(isPrefix) ?? ALL_TOPICS];
  const scope =
    topic === ALL_TOPICS || topic === METRICS ? 'without limits' : `for the topic ${JSON.stringify(topic)}`;
  if (identity.ruleFor === undefined) return forbidden(roles, hasRole ? scope : '');
  const isAnyNamespace = role === 'read' && /^(pods\.?)?\*$/.test(topic);
  const rule = identity.ruleFor(role, isAnyNamespace ? 'pods.NAMESPACE' : topic);
  return new LoggerError('forbidden', `${identity.name} needs the RBAC rule ${rule}`, challengeOf(role));
}

const challengeOf = (role: AccessRole | undefined) => ({
  extra: { wwwAuthenticate: `${REALM}, error="insufficient_scope", scope="${role}"` },
});

/** `scope` continues the sentence, such as "for the group billing". */
const forbidden = ([role]: readonly AccessRole[], scope: string): LoggerError =>
  new LoggerError('forbidden', `the token lacks the role ${role} ${scope}`.trimEnd(), challengeOf(role));
