// The audit lines of the HTTP API. What a request is follows from its route's operation, so a new route is covered without any change here.
// Successful appends have no line: there are too many.
import { isIP } from 'node:net';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { QUERY_PARAMETERS } from '../../../common/contract/rbac.ts';
import type { Audit, AuditKind } from '../../../common/security/index.ts';
import type { LoggerService } from '../../../storage/operations/index.ts';
import { FORWARDED } from '../leader/forwarder.ts';
import type { Operation } from '../openapi.ts';
import { identityOf, isAdmitted, targetOf } from './access.ts';
import { READS } from './head.ts';

/** A request that lasts longer, such as a live tail, gets a line with the outcome `open` besides that at its end. */
const OPEN_AFTER_MS = 5000;
/** The zone of an IPv6 address can have any length. */
const ADDRESS_CHARS_MAX = 64;
/** A topic's settings include its retention. */
const DELETING = /^(deleteTopic|deleteRecords|erase|alterTopic|rebuildRegister|giveUp)/;
const SEARCHING = /^(search|loki)/;
const REFUSALS: readonly string[] = ['unauthorized', 'forbidden', 'access-unavailable'];
/** Only these and the queries are logged, since a client may put a token into another. */
const PARAMETERS = [
  'field',
  'highest',
  'lowest',
  'distinct',
  'name',
  'group',
  'partition',
  'below',
  'through',
  'from',
  'deleted',
  'lost',
  'empty',
  'offsets',
];
/** These tell two reads with one query apart. */
const RANGE = ['topic', 'since', 'until', 'start', 'end', 'offset', 'by', 'cursor'];

/** What only a handler finds out. */
interface Notes {
  /** Those that its patterns have selected. */
  topics?: readonly { readonly name: string }[];
  form?: URLSearchParams;
  command?: Buffer | undefined;
}

const notes = new WeakMap<FastifyRequest, Notes>();

export function noteForAudit(request: FastifyRequest, more: Notes): void {
  const noted = notes.get(request);
  if (noted !== undefined) Object.assign(noted, more);
}

/** Null if only a refusal is logged. */
function kindOf({ operationId, rule: { roles }, tags }: Operation, method: string): AuditKind | null {
  if (roles[0] === 'produce') return null;
  if (SEARCHING.test(operationId)) return 'search';
  if (READS.includes(method) || operationId.startsWith('plan')) return tags[0] === 'log' ? 'use' : null;
  return DELETING.test(operationId) ? 'deletion' : 'change';
}

/** Must be called before `guard`, whose refusals end the hooks. */
export function auditRequests(app: FastifyInstance, audit: Audit, service: LoggerService): void {
  app.addHook('onRequest', (request, reply, done) => {
    const { operation } = request.routeOptions.config;
    if (operation === undefined || operation.rule.roles.length === 0) return done();
    const usual = kindOf(operation, request.method);
    if (!audit.isOn && usual !== 'deletion') return done();
    const address = request.raw.socket.remoteAddress ?? '';
    const claimed = String(request.headers[FORWARDED] ?? '');
    const forwardedFor = claimed.length <= ADDRESS_CHARS_MAX && isIP(claimed) ? claimed : undefined;
    const noted: Notes = {};
    const record = (outcome: string): void => {
      // A client may leave while its token is reviewed. That must not look like a change that may have been made.
      const isUndecided = identityOf(request.raw.headers) !== null && !isAdmitted(request);
      if (isUndecided && outcome === 'open') return void timer?.refresh();
      const kind = isUndecided || REFUSALS.includes(outcome) ? 'refusal' : usual;
      // The leader audits what it has answered.
      if (kind === null || outcome === 'redirected' || request.sample.code === 'forwarded') return;
      const { names, patterns, isImplied } = targetOf(request, service);
      const topics = noted.topics?.map(({ name }) => name) ?? (isImplied ? [] : [...names, ...patterns]);
      const [identity, action] = [identityOf(request.raw.headers), operation.operationId];
      audit.record({
        kind,
        identity,
        address,
        forwardedFor,
        action,
        topics,
        ...detailOf(request, noted),
        outcome,
      });
    };
    if (usual !== null) notes.set(request, noted);
    const timer = usual === null ? undefined : setTimeout(record, OPEN_AFTER_MS, 'open');
    // A response that is piped has as many listeners as Node allows without a warning.
    reply.raw.setMaxListeners(reply.raw.getMaxListeners() + 1).once('close', () => {
      clearTimeout(timer);
      record(outcomeOf(request, reply));
    });
    done();
  });
}

/** `left`: the client did not wait for the answer. A change may have been made all the same. */
function outcomeOf({ sample }: FastifyRequest, { raw }: FastifyReply): string {
  if (sample.code !== 'left' || !raw.headersSent) return sample.code;
  return raw.statusCode < 400 ? 'ok' : String(raw.statusCode);
}

function detailOf({ query, params }: FastifyRequest, { form, command }: Notes) {
  const given: Record<string, unknown> = { ...(query as object), ...(params as object) };
  const pairsOf = (names: readonly string[]): [string, string][] =>
    names.flatMap((name) => {
      const value = form?.has(name) ? form.getAll(name) : given[name];
      return value === undefined ? [] : [[name, String(value)]];
    });
  const words = pairsOf(PARAMETERS).map((pair) => pair.join('='));
  const detail = [...words, ...(command ? [command] : [])].join(' ') || undefined;
  return { detail, asked: new URLSearchParams(pairsOf([...QUERY_PARAMETERS, ...PARAMETERS, ...RANGE])) };
}
