// What a logger knows: status, statistics, leadership history, producers; and the probes and metrics for the platform.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { ALIVE, HISTORY, PROBE, PRODUCER, STATS, STATUS } from '../../../common/contract/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import type { PartitionLog } from '../../../storage/operations/index.ts';
import { BOUNDS } from '../bounds.ts';
import type { ApiContext } from '../context.ts';
import { confirmLeadership, refuseUnlessLeading } from '../leader/redirect.ts';
import { json, type Operation, parameter, WAIT, whole } from '../openapi.ts';
import { throwIfRevoked, within } from '../reading/readers.ts';
import { permissionsOf } from '../request/access.ts';
import { choiceOf, duration, producerId, type Query, readQuery, wholeNumber } from '../request/parameters.ts';
import { anyTopic, inPath, named, OPEN } from '../request/rule.ts';
import { partitionIn, partitionIndexOf, topicOf, withPartitions } from '../request/topics.ts';
import { redactedStatus } from './redaction.ts';

/** Answered even when all other requests are refused because too many connections are open. */
export const PROBE_ROUTES: readonly string[] = ['/livez', '/readyz', '/ready', '/leaderz', '/metrics'];

export function probeRoutes(
  app: FastifyInstance,
  { service, metricsText, onKubeletProbe }: ApiContext,
): void {
  // Load balancers probe too, and go on while the kubelet hangs.
  const noteKubelet = ({ headers }: FastifyRequest): void => {
    if (headers['user-agent']?.startsWith('kube-probe/')) onKubeletProbe?.();
  };
  // Another process with the same name reads id and cluster here, without a token, to find out who holds the name.
  app.get('/livez', { config: { operation: LIVEZ } }, async (request, reply) => {
    noteKubelet(request);
    const { id, cluster } = service.cluster.status();
    return { ...probe(service.cluster.live(), reply), id, cluster };
  });
  for (const [path, operation] of Object.entries({ '/readyz': READYZ, '/ready': READY }))
    app.get(path, { config: { operation } }, async (request, reply) => {
      noteKubelet(request);
      return probe(service.cluster.ready(), reply);
    });
  app.get('/leaderz', { config: { operation: LEADERZ } }, async (_request, reply) =>
    probe(
      service.cluster.leadership().leading
        ? { ok: true, reason: 'this logger leads' }
        : { ok: false, reason: 'this logger does not lead' },
      reply,
    ),
  );
  app.get('/metrics', { config: { operation: METRICS } }, async (_request, reply) => {
    const { contentType, body } = await metricsText();
    reply.header('content-type', contentType);
    return body;
  });
}

function probe(state: { ok: boolean; reason: string }, reply: FastifyReply): { ok: boolean; reason: string } {
  if (!state.ok) throw new LoggerError('not-ready', state.reason);
  reply.header('cache-control', 'no-store');
  return state;
}

export function statusRoutes(app: FastifyInstance, context: ApiContext): void {
  app.get('/api/v1/status', { config: { operation: GET_STATUS } }, async (request, reply) => {
    const query = readQuery(request.query, ['wait', 'epoch-above', 'inspect']);
    const inspects = choiceOf('inspect', query.inspect ?? 'false', ['true', 'false']) === 'true';
    reply.header('cache-control', 'no-store');
    await waitForLeader(query, reply, context);
    const { cluster, topics } = context.service;
    const risks = inspects && (await cluster.inspect());
    const [permissions, open] = [permissionsOf(request), context.openings()];
    const status = { ...cluster.status(), ...(open.length > 0 && { open }), ...(risks && { risks }) };
    const outdatedIndexBlocks = context.searches.index.outdatedBlocks;
    return permissions.seesTotals
      ? { ...status, ...(outdatedIndexBlocks && { outdatedIndexBlocks }) }
      : redactedStatus(status, permissions.onTopic(['read'], topics.default.name));
  });
  app.get('/api/v1/stats', { config: { operation: GET_STATS } }, async (request, reply) => {
    const { since = '0' } = readQuery(request.query, ['since']);
    const after = wholeNumber('since', since, [0, Number.MAX_SAFE_INTEGER]);
    reply.header('cache-control', 'no-store');
    const stats = context.service.cluster.stats(after);
    return permissionsOf(request).seesTotals ? stats : { ...stats, samples: [] };
  });
  app.get('/api/v1/history', { config: { operation: GET_HISTORY } }, async (request, reply) => {
    readQuery(request.query, []);
    reply.header('cache-control', 'no-store');
    const epochs = await context.service.cluster.history();
    return {
      epochs: permissionsOf(request).seesTotals ? epochs : epochs.map((one) => ({ ...one, start: null })),
    };
  });
  for (const [path, operation] of withPartitions(
    '/producers/:id',
    GET_PRODUCER,
    'By default 0, as for an append',
  ))
    app.get<{ Params: { id: string } }>(path, { config: { operation } }, async (request, reply) => {
      readQuery(request.query, ['partition']);
      reply.header('cache-control', 'no-store');
      const id = producerId(request.params.id);
      refuseUnlessLeading(context.service);
      const index = partitionIndexOf(request) ?? 0;
      const topic = await topicOf(request, context.service);
      return producerOf(id, await partitionIn(topic, index, context.service), reply, context);
    });
}

/** Lower than every epoch. */
const NO_EPOCH = -1;

/** With `wait`, clients learn of a new leader without polling the loggers during the takeover. */
async function waitForLeader(
  { wait = '0', 'epoch-above': above }: Query<'wait' | 'epoch-above'>,
  reply: FastifyReply,
  { service, bounds, liveReaders }: ApiContext,
): Promise<void> {
  const waitMs = duration('wait', wait, bounds.maxWaitMs);
  const epoch =
    above === undefined ? NO_EPOCH : wholeNumber('epoch-above', above, [0, Number.MAX_SAFE_INTEGER]);
  if (waitMs > 0) {
    const ended = await liveReaders.enter(reply.raw);
    await service.cluster.leaderAbove(epoch, within(waitMs, ended));
    throwIfRevoked(ended);
  } else if (above !== undefined)
    throw new LoggerError('invalid-request', 'the parameter "epoch-above" requires "wait"');
}

/**
 * A restarted producer continues from this answer, so it must stay true: the producer's last record must be committed, and a majority
 * must have confirmed that this logger still leads.
 */
async function producerOf(
  id: bigint,
  topic: PartitionLog,
  reply: FastifyReply,
  { service, bounds, liveReaders }: ApiContext,
): Promise<object> {
  const state = topic.producer(id);
  if (state !== null && state.lastOffset >= topic.offsets.commit) {
    const signal = within(bounds.producerWaitMs, await liveReaders.enter(reply.raw));
    const isCommitted = await topic.waitForCommit(state.lastOffset, signal);
    if (!isCommitted)
      throw new LoggerError('not-ready', 'the last record of this producer is not committed yet');
  }
  await confirmLeadership(service);
  if (state === null) throw new LoggerError('unknown-producer', `the log does not know producer ${id}`);
  const { epoch, lastSequence, lastOffset } = state;
  return { id: String(id), epoch, lastSequence, lastOffset };
}

const LIVEZ: Operation = {
  operationId: 'livez',
  summary: 'Liveness: the event loop runs',
  tags: ['platform'],
  rule: OPEN,
  responses: { '200': json('Alive', ALIVE) },
  errors: ['not-ready'],
};

const READYZ: Operation = {
  operationId: 'readyz',
  summary: 'Readiness: this logger serves reads and takes part in replication',
  tags: ['platform'],
  rule: OPEN,
  responses: { '200': json('Ready', PROBE) },
  errors: ['not-ready'],
};

const READY: Operation = {
  ...READYZ,
  operationId: 'ready',
  summary: 'Readiness, at the path that Loki clients use',
};

const LEADERZ: Operation = {
  operationId: 'leaderz',
  summary: 'Whether this logger leads, for load balancers that send appends to the leader',
  tags: ['platform'],
  rule: OPEN,
  responses: { '200': json('It leads', PROBE) },
  errors: ['not-ready'],
};

const METRICS: Operation = {
  operationId: 'metrics',
  summary: 'Metrics for Prometheus',
  tags: ['platform'],
  rule: { roles: ['read'], topics: () => named('/metrics') },
  responses: {
    '200': { description: 'Metrics', content: { 'text/plain': { schema: { type: 'string' } } } },
  },
};

const GET_STATUS: Operation = {
  operationId: 'status',
  summary: 'Role, leader, offsets, members, Consul and pod label',
  tags: ['cluster'],
  rule: { roles: ['read', 'operate'], topics: anyTopic },
  parameters: [
    parameter(
      'query',
      'wait',
      `How long to wait for a leader, such as 250ms or 5s: at most ${BOUNDS.maxWaitMs / 1000}s`,
      WAIT,
    ),
    parameter(
      'query',
      'epoch-above',
      'With `wait`: wait for a leader of a higher epoch',
      whole(0, Number.MAX_SAFE_INTEGER),
    ),
    parameter(
      'query',
      'inspect',
      'Ask Kubernetes and the Consul servers now, and add `risks`. May take 5 s',
      {
        type: 'boolean',
        default: false,
      },
    ),
  ],
  responses: { '200': json('As this logger sees it', STATUS) },
  errors: ['too-many-requests'],
};

const GET_STATS: Operation = {
  operationId: 'stats',
  summary: 'Throughput, latency and lag of the last ten minutes',
  tags: ['cluster'],
  rule: { roles: ['read'], topics: anyTopic },
  parameters: [
    parameter('query', 'since', 'Only samples after this time, in milliseconds since 1970', {
      ...whole(0, Number.MAX_SAFE_INTEGER),
      default: 0,
    }),
  ],
  responses: { '200': json('Samples of this logger', STATS) },
};

const GET_HISTORY: Operation = {
  operationId: 'history',
  summary: 'The last epochs and their leaders',
  tags: ['cluster'],
  rule: { roles: ['read'], topics: anyTopic },
  responses: { '200': json('As far as this logger knows', HISTORY) },
};

const GET_PRODUCER: Operation = {
  operationId: 'producer',
  summary: 'Where a restarted producer continues',
  description: 'Responds once its last record is committed and a majority has confirmed the leader.',
  tags: ['log'],
  rule: { roles: ['read'], topics: inPath },
  mayRedirect: true,
  parameters: [parameter('path', 'id', 'The producer id', { type: 'string', pattern: '^[1-9][0-9]{0,18}$' })],
  responses: { '200': json('The last record of this producer', PRODUCER) },
  errors: ['invalid-producer', 'unknown-producer', 'not-ready', 'too-many-requests'],
};
