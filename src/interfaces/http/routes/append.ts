// Appends, step by step: leader check, header fields, admission, body, records, commit, answer.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { hasCreateTime, judgeOffered, keyedRecordsOf } from '../../../common/batch/index.ts';
import {
  APPEND_RESULT,
  type AppendResult,
  BATCH_TYPE,
  ELEMENT,
  JSON_TYPE,
  linesOf,
  NDJSON,
  RAW_TYPES,
} from '../../../common/contract/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import { free } from '../../../common/lib/buffers.ts';
import type {
  AppendTicket,
  OfferedBatch,
  PartitionLog,
  ServedTopic,
} from '../../../storage/operations/index.ts';
import type { ApiLimits } from '../bounds.ts';
import { placeInLine } from '../connections/line.ts';
import type { ApiContext } from '../context.ts';
import { isSequenceTaken } from '../ingest/store.ts';
import { forwardBody, wantsForwarding } from '../leader/forward.ts';
import { awaitElection, isLeaderKnown, refuseUnlessLeading } from '../leader/redirect.ts';
import { json, type Operation } from '../openapi.ts';
import { CODING_PARAMETER, PRODUCER_ERRORS, PRODUCER_PARAMETERS } from '../request/append-fields.ts';
import { type BodyLimit, receiveBody, refuseDeclaredSize } from '../request/body.ts';
import { contentType, readQuery, requireSequences, stampAfter, stampOf } from '../request/parameters.ts';
import { batchOfElements, batchOfRaw, type RecordLimits } from '../request/records.ts';
import { inPath } from '../request/rule.ts';
import {
  partitionIn,
  partitionIndexOf,
  partitionRequired,
  topicToWrite,
  withPartitions,
} from '../request/topics.ts';

const APPEND_TYPES = [...RAW_TYPES, NDJSON, JSON_TYPE, BATCH_TYPE] as const;
type AppendType = (typeof APPEND_TYPES)[number];

const UNNAMED = 'By default 0. If the topic has several, records with a key require it';

export function appendRoute(app: FastifyInstance, context: ApiContext): void {
  for (const [path, operation] of withPartitions('/log', APPEND, UNNAMED))
    app.post(path, { config: { operation } }, (request, reply) => append(request, reply, context));
}

async function append(
  request: FastifyRequest,
  reply: FastifyReply,
  context: ApiContext,
): Promise<AppendResult | FastifyReply> {
  const { service, limits } = context;
  // The condition saves an `await` in the usual case.
  if (!isLeaderKnown(service)) await awaitElection(service, isFromLibrary(request));
  // Sends clients to the leader before they send a body. The check that keeps the log safe is in the driver (`Proposals.propose`), since
  // leadership may end at any time after this one.
  refuseUnlessLeading(service);
  const type = checkHead(request, limits);
  const named = partitionIndexOf(request);
  const index = named ?? 0;
  const served = await topicToWrite((request.params as { readonly topic?: string }).topic, service);
  const topic = served.partitions[index] ?? (await partitionIn(served, index, service));
  return admit(request, reply, context, { type, topic, guessedIn: named === undefined ? served : null });
}

/** The client library sends binary batches, follows redirects, and retries safely. */
const isFromLibrary = (request: FastifyRequest): boolean =>
  request.headers['content-type'] === BATCH_TYPE && !wantsForwarding(request);

/** A body that does not consist of elements is usually the log of an application. */
function namingLines(error: unknown, url: string): unknown {
  if (!(error instanceof LoggerError) || !['invalid-record', 'invalid-request'].includes(error.code))
    return error;
  const route = url.replace(/\/log(?=\?|$)/, '/lines');
  return new LoggerError(error.code, `${error.message}. To store each line as it is, send it to ${route}`, {
    cause: error.cause,
    extra: error.extra,
  });
}

interface Target {
  readonly type: AppendType;
  readonly topic: PartitionLog;
  /** The whole topic, if the request names no partition. */
  readonly guessedIn: ServedTopic | null;
}

/** Only the producer knows which partition has the earlier records of a key, and compaction looks in no other. */
function refuseGuessedKeys({ topic, guessedIn }: Target, batch: OfferedBatch): void {
  // A batch that was stored before the topic gained partitions must get the same answer again.
  if (guessedIn === null || guessedIn.partitions.length === 1 || isSequenceTaken(topic, batch)) return;
  for (const { key } of keyedRecordsOf(batch.bytes))
    if (key !== null) throw partitionRequired(guessedIn, 'an append with a key');
}

/** Holds a ticket while the body arrives and until the commit. Appends of one connection reach the log in their order. */
async function admit(
  request: FastifyRequest,
  reply: FastifyReply,
  context: ApiContext,
  target: Target,
): Promise<AppendResult | FastifyReply> {
  const { service } = context;
  const ticket = service.admission.begin();
  const place = placeInLine(request.raw.socket);
  // An append that may have to be forwarded to a successor keeps a copy of its body, and its place in line.
  let kept: Buffer | null = null;
  try {
    const batch = await receiveBody(
      request.raw,
      reply.raw,
      limitOf(target.type, context.limits),
      ticket,
    ).then(async (body) => {
      const mayForward = wantsForwarding(request);
      const resize = (bytes: number): void => ticket.resize(Math.max(bytes, mayForward ? body.length : 0));
      const prepared = await prepare(target.type, body, request, { resize }, context).catch((error) => {
        throw target.type === NDJSON || target.type === JSON_TYPE ? namingLines(error, request.url) : error;
      });
      // Only now, because a transfer may begin while a large body is parsed.
      if (mayForward && place.before !== null) await place.before;
      if (mayForward && !service.cluster.staysLeader) kept = Buffer.from(body);
      if (prepared.bytes !== body) free(body);
      return prepared;
    });
    if (place.before !== null) await place.before;
    refuseGuessedKeys(target, batch);
    const committed = target.topic.appendBatch(batch);
    if (kept === null) place.leave();
    const { offset, count, epoch } = await committed;
    request.sample.code = 'ok';
    return { offset, count, epoch };
  } catch (error) {
    if (!(error instanceof LoggerError) || error.code !== 'not-leader') throw error;
    // Leadership ended before the records were stored. Wait for the new leader, so that the append can go there.
    await service.cluster.leaderKnown();
    if (kept === null) throw error;
    await forwardBody(request, reply, kept, context);
  } finally {
    place.leave();
    ticket.leave();
  }
  return reply;
}

/** Refuses what the header fields alone show to be wrong. Returns the media type of the body. */
function checkHead(request: FastifyRequest, limits: ApiLimits): AppendType {
  readQuery(request.query, ['partition']);
  // A body without a content type is octets, as RFC 9110 allows.
  const type = contentType(request.headers, APPEND_TYPES, 'application/octet-stream');
  if (stampOf(request.headers) !== null && type === BATCH_TYPE)
    throw new LoggerError(
      'invalid-producer',
      'a record batch already contains its producer: omit the Producer-* headers',
    );
  refuseDeclaredSize(request.raw, limitOf(type, limits));
  return type;
}

/** A raw body is one record, so the smaller limit applies. */
function limitOf(type: AppendType, { bodyBytes, recordBytes }: ApiLimits): BodyLimit {
  const isRaw = RAW_TYPES.some((raw) => raw === type);
  return isRaw && recordBytes < bodyBytes
    ? { bytes: recordBytes, code: 'record-too-large' }
    : { bytes: bodyBytes, code: 'body-too-large' };
}

/** Checks the body. Unless it is a batch, it becomes one here. */
async function prepare(
  type: AppendType,
  body: Buffer,
  { headers, sample }: Pick<FastifyRequest, 'headers' | 'sample'>,
  ticket: Pick<AppendTicket, 'resize'>,
  { limits, bounds }: ApiContext,
): Promise<OfferedBatch> {
  const recordLimits = { recordBytes: limits.recordBytes, maxRecords: bounds.maxRecordsPerAppend };
  sample.bytes = body.length;
  if (type === BATCH_TYPE) {
    const batch = await batchOfBody(body, recordLimits);
    sample.records = batch.count;
    return { ...batch, producer: stampAfter(batch.producer, headers), needsCreateTime: hasCreateTime(body) };
  }
  const producer = stampAfter(stampOf(headers), headers);
  const { bytes, count } = await (type === NDJSON || type === JSON_TYPE
    ? batchOfElements(type, body, recordLimits, producer)
    : batchOfRaw(body, recordLimits, producer));
  sample.records = count;
  requireSequences(producer, count);
  // Very short records take more room in a batch than in JSON. A body within the limit always fits an empty queue.
  if (count > 1) ticket.resize(Math.min(bytes.length, limits.bodyBytes));
  return { bytes, count, producer, needsCreateTime: hasCreateTime(bytes) };
}

/** The record batch that a client has encoded, as the TypeScript client does. Throws invalid-batch, body-too-large or record-too-large. */
async function batchOfBody(body: Buffer, limits: RecordLimits): Promise<OfferedBatch> {
  const offer = await judgeOffered(body, limits);
  switch (offer.kind) {
    case 'good': {
      const { count, producer, isKeyed, isTombstones } = offer;
      return { bytes: body, count, producer, isKeyed, isTombstones };
    }
    case 'malformed':
      throw new LoggerError('invalid-batch', `the body is not a valid record batch: ${offer.problem}`);
    case 'too-many':
      throw new LoggerError(
        'body-too-large',
        `the batch has ${offer.count} records, but at most ${limits.maxRecords} are allowed`,
        {
          extra: { limitRecords: limits.maxRecords },
        },
      );
    case 'record-too-large':
      throw new LoggerError(
        'record-too-large',
        `record ${offer.record + 1} has ${offer.sizeBytes} bytes, but at most ${limits.recordBytes} are allowed`,
        {
          extra: { record: offer.record + 1, limitBytes: limits.recordBytes },
        },
      );
  }
}

const APPEND: Operation = {
  operationId: 'append',
  summary: 'Append records',
  description:
    'Responds once the records are committed. A repeated request with the same producer headers is stored once, and returns the same offset.',
  tags: ['log'],
  rule: { roles: ['produce'], topics: inPath },
  mayRedirect: true,
  parameters: [...PRODUCER_PARAMETERS, CODING_PARAMETER],
  requestBody: {
    required: true,
    content: {
      // First, because code generators take the type of the body from the first one.
      [JSON_TYPE]: { schema: { type: 'array', minItems: 1, items: ELEMENT }, example: ['one', 'two'] },
      'text/plain': { schema: { type: 'string', description: 'One record, byte for byte' } },
      'application/octet-stream': { schema: { description: 'One record, byte for byte' } },
      [NDJSON]: { schema: linesOf(ELEMENT), example: '"one"\n{"key":"k","value":"two"}\n' },
      [BATCH_TYPE]: {
        schema: {
          description: 'One record batch in the format of the log, which includes its producer',
          format: 'binary',
        },
      },
    },
  },
  responses: { '200': json('Committed', APPEND_RESULT) },
  errors: [
    'invalid-record',
    'invalid-batch',
    'key-required',
    'partition-required',
    'invalid-timestamp',
    ...PRODUCER_ERRORS,
    'body-too-large',
    'record-too-large',
    'unsupported-media-type',
    'too-many-topics',
    'topics-unsupported',
    'too-many-requests',
    'overloaded',
    'outcome-unknown',
    'disk-full',
  ],
};
