// The routes for log shippers: lines, and OTLP/HTTP (https://opentelemetry.io/docs/specs/otlp/#otlphttp). Any logger takes them.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { WATCHER_HEARTBEAT, WATCHING } from '../../../common/contract/collectors.ts';
import { JSON_TYPE, jsonOf, LINES_RESULT, type LinesResult, NDJSON } from '../../../common/contract/index.ts';
import { remoteTopicOf } from '../../../common/contract/rbac.ts';
import { type ErrorCode, LoggerError } from '../../../common/errors.ts';
import type { Steps } from '../../../common/lib/turns.ts';
import { otlpBodyBytes } from '../bounds.ts';
import { type ApiContext, LOKI_OTLP_ROUTE, OTLP_ROUTE } from '../context.ts';
import { PUSHING, TENANT_PARAMETER, tenantOf } from '../loki/parameters.ts';
import { json, type Operation, parameter, whole } from '../openapi.ts';
import type { Answer } from '../problems.ts';
import { identityOf } from '../request/access.ts';
import { CODING_PARAMETER, PRODUCER_ERRORS, PRODUCER_PARAMETERS } from '../request/append-fields.ts';
import { contentType, essence, readQuery, stampAfter, stampOf, wholeNumber } from '../request/parameters.ts';
import { inPath, named, type Rule } from '../request/rule.ts';
import { withTopics } from '../request/topics.ts';
import type { Router } from './destinations.ts';
import { answerShipper, ingest, NO_CONTENT } from './ingest.ts';
import { readLines } from './lines.ts';

const PARTITION_MAX = 2 ** 31 - 1;
const PROTOBUF = 'application/x-protobuf';

type Otlp = typeof import('./otlp/index.ts');
let loadedOtlp: Otlp | undefined;

/** Loads the protobuf library, at the latest with the first request that needs it. Each `import` resolves its path again. */
export async function loadOtlp(): Promise<Otlp> {
  loadedOtlp ??= await import('./otlp/index.ts');
  return loadedOtlp;
}

export function ingestRoutes(app: FastifyInstance, context: ApiContext): void {
  for (const [path, operation] of withTopics('/lines', LINES)) {
    const { mayRedirect: _, ...described } = operation;
    app.post(path, {
      config: { operation: described },
      errorHandler: (error, request, reply) => answerShipper(error, request, reply, context),
      handler: (request, reply) => postLines(request, reply, context),
    });
  }
  for (const [path, operation] of [
    [OTLP_ROUTE, OTLP],
    [LOKI_OTLP_ROUTE, LOKI_OTLP],
  ] as const)
    app.post(path, {
      config: { operation },
      errorHandler: (error, request, reply) => void refuseLogs(error, request, reply, context),
      handler: (request, reply) => postLogs(request, reply, context, path === LOKI_OTLP_ROUTE),
    });
}

const success = (type: string, body: Buffer): Answer => ({
  status: 200,
  headers: { 'content-type': type },
  body,
});

const partitionOf = (name: string, text = '0'): number => wholeNumber(name, text, [0, PARTITION_MAX]);

function postLines(request: FastifyRequest, reply: FastifyReply, context: ApiContext): Promise<FastifyReply> {
  const { headers } = request;
  const { partition } = readQuery(request.query, ['partition']);
  return ingest(request, reply, context, {
    format: 'lines',
    bodyBytes: context.limits.bodyBytes,
    producer: stampAfter(stampOf(headers), headers),
    topic: (request.params as { readonly topic?: string }).topic,
    partition: partitionOf('partition', partition),
    read: (body, { main: { recordBytes, sink } }) =>
      readLines(body, headers['content-type'] ?? '', recordBytes, sink),
    answer: (stored, truncated) =>
      success(JSON_TYPE, Buffer.from(jsonOf({ ...stored, truncated } satisfies LinesResult))),
  });
}

/** At Loki's path, the tenant is the topic, and a full success has no body. */
async function postLogs(
  request: FastifyRequest,
  reply: FastifyReply,
  context: ApiContext,
  isLoki: boolean,
): Promise<FastifyReply> {
  const { headers } = request;
  const cluster = identityOf(request.raw.headers)?.cluster;
  const { nodes } = readQuery(request.query, cluster === undefined || isLoki ? [] : ['nodes']);
  if (nodes !== undefined && nodes !== 'true')
    throw new LoggerError('invalid-request', 'the parameter "nodes" must be true, or omitted');
  const type = contentType(headers, [PROTOBUF, JSON_TYPE], PROTOBUF);
  if (stampAfter(stampOf(headers), headers) !== null)
    throw new LoggerError(
      'invalid-producer',
      'OTLP requests do not support the Producer-* headers: omit them',
    );
  const otlp = await loadOtlp();
  const encoding = type === JSON_TYPE ? otlp.JSON_ENCODING : otlp.PROTOBUF_ENCODING;
  const topic = isLoki ? tenantOf(request) : headers['dlog-topic']?.toString();
  if (cluster !== undefined) {
    requireRemoteTopic(cluster, topic);
    request.sample.cluster = cluster;
    request.sample.remoteNode = String(headers['dlog-node'] ?? '');
  } else if (headers['dlog-node']) request.sample.node = String(headers['dlog-node']);
  if (headers['dlog-watcher']) request.sample.hasWatcher = headers['dlog-watcher'] === 'true';
  const sender = headers['dlog-sender']?.toString();
  if (sender?.endsWith('/events')) request.sample.watcher = 'events';
  if (sender?.endsWith(WATCHER_HEARTBEAT)) request.sample.watcher = 'heartbeat';
  if (request.sample.watcher && sender?.startsWith(WATCHING)) request.sample.isWatching = true;
  function* readNodes(body: Buffer, router: Router): Steps<number> {
    request.sample.remoteNodes = yield* otlp.readNodes(encoding, body, router.main.recordBytes);
    return 0;
  }
  const isByNamespace = !isLoki && topic !== undefined && topic.endsWith(BY_NAMESPACE);
  return ingest(request, reply, context, {
    format: 'otlp',
    bodyBytes: otlpBodyBytes(context.limits),
    producer: null,
    topic: isByNamespace ? topic.slice(0, -BY_NAMESPACE.length) : topic,
    isByNamespace,
    sender: nodes ? undefined : sender,
    partition: partitionOf('Dlog-Partition', headers['dlog-partition']?.toString()),
    read: nodes ? readNodes : (body, router) => otlp.readLogs(encoding, body, router, cluster),
    answer: (_stored, rejected, recordBytes) =>
      isLoki && rejected === 0 ? NO_CONTENT : success(type, otlp.responseOf(encoding, rejected, recordBytes)),
  });
}

/** After a topic's name: each namespace's lines go to a topic of their own, or else to that one. */
const BY_NAMESPACE = '.{namespace}';

/** Any other name could create a topic outside the cluster's budget, if the logger creates missing topics. */
function requireRemoteTopic(cluster: string, topic: string | undefined): void {
  const expected = remoteTopicOf(cluster) + BY_NAMESPACE;
  if (topic !== expected)
    throw new LoggerError(
      'forbidden',
      `the token of the remote cluster ${cluster} requires the header Dlog-Topic: ${expected}`,
    );
}

const inTopicHeader: Rule['topics'] = ({ headers }, defaultTopic) => {
  const topic = headers['dlog-topic']?.toString() ?? defaultTopic;
  const parent = topic.slice(0, -BY_NAMESPACE.length);
  return topic.endsWith(BY_NAMESPACE) ? named(`${parent}.*`, parent) : named(topic);
};

/** OTLP's errors are a google.rpc.Status, in the encoding of the request. */
async function refuseLogs(
  error: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
  context: ApiContext,
): Promise<void> {
  const otlp = await loadOtlp();
  const type = essence(request.headers['content-type'] ?? '') === JSON_TYPE ? JSON_TYPE : PROTOBUF;
  const encoding = type === JSON_TYPE ? otlp.JSON_ENCODING : otlp.PROTOBUF_ENCODING;
  answerShipper(error, request, reply, context, ({ status, headers }, { code, message }) => ({
    // OTLP clients drop their records after 507, but repeat them after 503.
    status: code === 'disk-full' ? 503 : status,
    headers: { ...headers, 'content-type': type },
    body: encoding.encode('Status', { message: `${code}: ${message}` }),
  }));
}

export const INGEST_ERRORS: readonly ErrorCode[] = [
  'unknown-partition',
  'body-too-large',
  'unsupported-media-type',
  'too-many-requests',
  'overloaded',
  'no-leader',
  'not-leader',
  'not-ready',
  'outcome-unknown',
  'disk-full',
];

const RETRY_PARAMETER = parameter(
  'header',
  'Dlog-Retry-Refusals',
  'Respond with 503 instead of 401, 403, 404, 408 and 500',
  { type: 'boolean' },
);

const LINES: Operation = {
  operationId: 'appendLines',
  summary: 'Append lines',
  description:
    'Each line, or each element of a JSON array, becomes one record, byte for byte. Blank lines are skipped, and one above the size limit is cut. Any logger accepts this request, with any content type.',
  tags: ['log'],
  rule: { roles: ['produce'], topics: inPath },
  parameters: [
    parameter('query', 'partition', 'The partition; 0 by default', whole(0, PARTITION_MAX)),
    ...PRODUCER_PARAMETERS,
    RETRY_PARAMETER,
    CODING_PARAMETER,
  ],
  requestBody: {
    content: {
      'text/plain': { schema: { type: 'string' }, example: 'one\ntwo\n' },
      [NDJSON]: { schema: { type: 'string' }, example: '{"level":"info","msg":"one"}\n' },
      [JSON_TYPE]: { schema: { type: 'array', items: {} }, example: [{ level: 'info', msg: 'one' }] },
    },
  },
  responses: { '200': json('Committed', LINES_RESULT) },
  errors: [...PRODUCER_ERRORS, ...INGEST_ERRORS],
};

const otlpContent = (message: string, example?: object) => ({
  [JSON_TYPE]: { schema: { type: 'object', description: message }, ...(example && { example }) },
  [PROTOBUF]: { schema: { description: message, format: 'binary' } },
});

const OTLP: Operation = {
  operationId: 'exportLogs',
  summary: 'Append OpenTelemetry logs (OTLP/HTTP)',
  description:
    'Each log record becomes one record: JSON, or its line if the topic has `otlp.format=line`. Any logger accepts this request. A retry is stored once if all its log records have a time.',
  tags: ['log'],
  rule: { roles: ['produce'], topics: inTopicHeader, takesRemote: true },
  parameters: [
    parameter(
      'header',
      'Dlog-Topic',
      'The topic; without it, the default one. `NAME.{namespace}` gives each namespace its own',
      { type: 'string' },
    ),
    parameter('header', 'Dlog-Partition', 'The partition; 0 by default', whole(0, PARTITION_MAX)),
    parameter(
      'header',
      'Dlog-Node',
      'The node that the lines come from. Used in the warning about a silent collector',
      { type: 'string' },
    ),
    parameter(
      'header',
      'Dlog-Watcher',
      "Whether the sender's cluster runs a watcher. Used in the warning about a blind trouble list",
      { type: 'boolean' },
    ),
    parameter('header', 'Dlog-Sender', 'A unique name of the sender. A body that it repeats is stored once', {
      type: 'string',
    }),
    RETRY_PARAMETER,
    CODING_PARAMETER,
    parameter(
      'query',
      'nodes',
      'Only for a remote cluster: each resource names a node that has a collector, and nothing is stored',
      { type: 'string', enum: ['true'] },
    ),
  ],
  requestBody: {
    content: otlpContent('ExportLogsServiceRequest', {
      resourceLogs: [{ scopeLogs: [{ logRecords: [{ severityNumber: 9, body: { stringValue: 'one' } }] }] }],
    }),
  },
  responses: {
    '200': {
      description: 'Committed, except for rejected records',
      content: otlpContent('ExportLogsServiceResponse'),
    },
  },
  errors: ['invalid-producer', 'unknown-topic', ...INGEST_ERRORS.filter((code) => code !== 'disk-full')],
  errorContent: otlpContent('google.rpc.Status'),
};

const LOKI_OTLP: Operation = {
  ...OTLP,
  operationId: 'lokiExportLogs',
  summary: 'Append OpenTelemetry logs (Loki API)',
  rule: PUSHING,
  parameters: [TENANT_PARAMETER, ...(OTLP.parameters ?? []).slice(1, -1)],
  responses: { ...OTLP.responses, '204': { description: 'Committed' } },
};
