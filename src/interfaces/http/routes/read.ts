// GET /api/v1/log, as rows (NDJSON) or as an event stream, and GET /api/v1/offsets. A client that reads slowly slows down its own answer
// only.
//
// Offsets have no holes, so header fields can announce the next offset before the first row is read. A large answer is streamed, one
// chunk of the log at a time.

import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Chunk, Position } from '../../../common/batch/json-rows.ts';
import { EVENTS, NDJSON } from '../../../common/contract/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import { linked } from '../../../common/lib/linked.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import type { PartitionLog } from '../../../storage/operations/index.ts';
import type { Bounds } from '../bounds.ts';
import type { ApiContext } from '../context.ts';
import { confirmLeadership } from '../leader/redirect.ts';
import { loggerErrorOf, problemAnswer } from '../problems.ts';
import type { Progress } from '../reading/catch-up.ts';
import { throwIfRevoked, within, writeAndDrain } from '../reading/readers.ts';
import { requireGroup, sinceMsOf } from '../request/access.ts';
import { choiceOf, duration, readQuery, wantsEvents, wholeNumber } from '../request/parameters.ts';
import {
  indexIn,
  partitionIn,
  partitionIndexOf,
  partitionRequired,
  topicOf,
  withPartitions,
} from '../request/topics.ts';
import { CONSISTENCY, OFFSETS, READ } from './read-operations.ts';

export function readRoutes(app: FastifyInstance, context: ApiContext): void {
  for (const [path, operation] of withPartitions('/log', READ))
    app.get(path, { config: { operation } }, async (request, reply) =>
      read(request, reply, { ...context, ...(await readableOf(request, context)) }),
    );
  for (const [path, operation] of withPartitions('/offsets', OFFSETS))
    app.get(path, { config: { operation } }, async (request, reply) => {
      const { timestamp, createTime } = readQuery(request.query, ['timestamp', 'createTime', 'partition']);
      if (timestamp !== undefined && createTime !== undefined)
        throw new LoggerError(
          'invalid-request',
          'the parameters "timestamp" and "createTime" cannot be combined',
        );
      const time = timestamp ?? createTime;
      if (time === undefined)
        throw new LoggerError(
          'invalid-request',
          'the parameter "timestamp" or "createTime" is required, in milliseconds since 1970',
        );
      const timeMs = wholeNumber(createTime === undefined ? 'timestamp' : 'createTime', time, [
        0,
        Number.MAX_SAFE_INTEGER,
      ]);
      const { topic } = await readableOf(request, context);
      await context.plainReads.volume.enter(reply.raw);
      reply.header('cache-control', 'no-store');
      if (createTime === undefined) return { offset: await topic.offsetAt(timeMs) };
      const { commit } = topic.offsets;
      return { offset: (await topic.firstAtOrAfter(timeMs))?.offset ?? commit };
    });
}

interface Readable {
  /** The partition of the request, with only those lines that its caller may read. */
  readonly topic: PartitionLog;
  /** The error for a request that names no partition, once its topic has gained some. */
  readonly outgrown: () => LoggerError | null;
}

async function readableOf(request: FastifyRequest, { service }: ApiContext): Promise<Readable> {
  const named = partitionIndexOf(request);
  const topic = await topicOf(request, service);
  const index = indexIn(topic, named);
  await partitionIn(topic, index, service);
  return {
    topic: topic.since(sinceMsOf(request, topic.name)).partition(index),
    outgrown: () => (named === undefined ? partitionRequired(topic) : null),
  };
}

interface ReadContext extends ApiContext, Readable {}

async function read(
  request: FastifyRequest,
  reply: FastifyReply,
  context: ReadContext,
): Promise<Buffer | undefined> {
  const wanted = readRequestOf(request, context.bounds);
  const { service, topic } = context;
  if (wanted.linearizable) await confirmLeadership(service);
  const { group } = wanted;
  // A resumed stream may be on a follower, and learns nothing of its group.
  if (group !== null)
    await requireGroup(request, group, async () => (wanted.isResumed ? [] : service.groups.topicsOf(group)));
  const committed =
    group === null || wanted.isResumed ? null : await service.groups.offset(group, topic.name, topic.index);
  if (group !== null) service.groups.renew(group);
  const start = committed ?? wanted.start;
  if (start === 'latest') await service.cluster.caughtUp();
  const from = offsetOf(start, topic);
  if (wanted.kind === 'rows') return readRows(wanted, from, request, reply, context);
  await followLive(from, group, request, reply, context);
  return undefined;
}

async function readRows(
  wanted: Extract<ReadRequest, { kind: 'rows' }>,
  from: number,
  request: FastifyRequest,
  reply: FastifyReply,
  context: ReadContext,
): Promise<Buffer | undefined> {
  const { topic } = context;
  if (from >= topic.offsets.commit && wanted.waitMs > 0) {
    // A long-poll ends with the first record, at its deadline, when the client leaves or when the API closes. Then answer what exists.
    const ended = await context.liveReaders.enter(reply.raw);
    await topic.waitForCommit(from, within(wanted.waitMs, ended));
    throwIfRevoked(ended);
  }
  topic.requireCurrentCommit();
  if (from > topic.offsets.commit && wanted.waitMs === 0) await topic.requireReached(from);
  // An empty answer tells the client that it has read everything.
  if (from >= topic.offsets.commit) await context.service.cluster.caughtUp();
  const enter = () => context.plainReads[topic.sourceOf(from)].enter(reply.raw);
  const entered = from < topic.gapsBelow ? await enter() : null;
  const to = entered
    ? await context.chunks.endOfPage(topic, from, wanted.limit)
    : Math.max(from, Math.min(topic.offsets.commit, from + wanted.limit));
  // The topic may have been deleted meanwhile, and would look empty.
  topic.requireCurrentCommit();
  const refusal = context.outgrown();
  if (refusal !== null) throw refusal;
  const { commit } = topic.offsets;
  const headers = {
    'content-type': NDJSON,
    'cache-control': 'no-store',
    'log-commit': String(commit),
    'log-next-offset': String(to),
    // Compaction may also remove records while they are sent.
    ...((topic.settings.compacts || from < topic.gapsBelow) && { 'log-gaps': 'true' }),
  };
  if (request.method === 'HEAD') return void begin(reply.headers(headers)).end();
  if (from === to) {
    reply.headers(headers);
    return Buffer.alloc(0);
  }
  const signal = entered ?? (await enter());
  const chunk = await context.chunks.lines(topic, { offset: from, inRow: null }, to);
  if (chunk.next.offset < to) {
    const response = begin(reply.headers(headers));
    // Not awaited here: this function would hold the first chunk until the last one is sent.
    return stream(send(chunk, response, signal, context), to, signal, response, context);
  }
  context.chunks.holdUntilClosed(chunk, reply.raw);
  // A client that reads small pages can only be slowed down before each answer.
  await context.catchUp.pause(topic, progressOf(chunk), signal);
  // Only now: an error must not have a `Log-Next-Offset` after rows that were not sent.
  reply.headers(headers);
  return chunk.bytes;
}

const progressOf = ({ from, next, bytes }: Chunk): Progress => ({
  from,
  next: next.offset,
  sizeBytes: bytes.length,
});

/** Resolves with null if the client has left. Takes a promise, so that the caller does not hold the chunk while it pauses. */
async function send(
  reading: Chunk | Promise<Chunk>,
  response: ServerResponse,
  signal: AbortSignal,
  { chunks }: ReadContext,
): Promise<(Progress & { readonly position: Position }) | null> {
  const chunk = await reading;
  const release = chunks.hold(chunk);
  try {
    // Many readers may get the same chunk in one turn of the event loop.
    if (loopShare.spent()) await loopShare.turn();
    if (signal.aborted) return null;
    if (chunk.next.inRow === null) insideRow.delete(response);
    else insideRow.add(response);
    return (await writeAndDrain(response, chunk.bytes, signal))
      ? { ...progressOf(chunk), position: chunk.next }
      : null;
  } finally {
    release();
  }
}

/** Responses whose last chunk ended inside a row. Nothing but the rest of that row may follow. */
const insideRow = new WeakSet<ServerResponse>();

async function stream(
  first: ReturnType<typeof send>,
  to: number,
  signal: AbortSignal,
  response: ServerResponse,
  context: ReadContext,
): Promise<undefined> {
  try {
    let sent = await first;
    while (sent !== null) {
      if (sent.next === to) return void response.end();
      await context.catchUp.pause(context.topic, sent, signal);
      sent = await send(context.chunks.lines(context.topic, sent.position, to), response, signal, context);
    }
    response.destroy();
  } catch (error) {
    // Part of the answer has been sent. Only a broken connection tells the client that the rest is missing.
    context.log.warn({ err: error, to }, 'a read ended in the middle');
    response.destroy();
  }
}

/** Sends status and header fields. Fastify no longer handles the response after this. */
function begin(reply: FastifyReply): ServerResponse {
  reply.hijack();
  return reply.raw.writeHead(200, reply.getHeaders() as OutgoingHttpHeaders);
}

/** Sends the committed records from `offset` on as an event stream, until the client leaves. That offset may not be committed yet. */
async function followLive(
  offset: number,
  group: string | null,
  request: FastifyRequest,
  reply: FastifyReply,
  context: ReadContext,
): Promise<void> {
  const { raw: response } = reply;
  const { signal: ended, abort } = linked([await context.liveReaders.enter(response)]);
  reply.hijack();
  response.writeHead(200, {
    'content-type': EVENTS,
    'cache-control': 'no-store',
    // Otherwise nginx delays events until a buffer is full.
    'x-accel-buffering': 'no',
    // The stream may wait for the logger to catch up, but an old commit must not pass for the end.
    ...(!context.service.cluster.isFarBehind && { 'log-commit': String(context.topic.offsets.commit) }),
  });
  if (request.method === 'HEAD') return void response.end();
  const heartbeat = setInterval(() => {
    if (!response.writableNeedDrain && !insideRow.has(response)) response.write(': still here\n\n');
    if (group !== null) context.service.groups.renew(group);
    const refusal = context.outgrown();
    if (refusal !== null) abort(refusal);
  }, context.bounds.heartbeatMs);
  try {
    if (await writeAndDrain(response, `retry: ${context.bounds.reconnectMs}\n\n`, ended))
      await follow(offset, response, ended, context);
    throwIfRevoked(ended);
  } catch (error) {
    writeProblemEvent(error, response, context);
  } finally {
    clearInterval(heartbeat);
    response.end();
  }
}

async function follow(
  from: number,
  response: ServerResponse,
  ended: AbortSignal,
  context: ReadContext,
): Promise<void> {
  const { topic, chunks, catchUp } = context;
  let position: Position = { offset: from, inRow: null };
  while (!ended.aborted) {
    if (!(await topic.waitForCommit(position.offset, ended))) return;
    const sent = await send(chunks.events(topic, position), response, ended, context);
    if (sent === null) return;
    await catchUp.pause(topic, sent, ended);
    ({ position } = sent);
  }
}

/** The status line has been sent, so the problem is an event named `problem`. The stream ends after it. */
function writeProblemEvent(error: unknown, response: ServerResponse, { log }: ApiContext): void {
  const failure = loggerErrorOf(error);
  if (failure.code === 'internal') log.error({ err: error }, 'an event stream failed');
  // Clients drop an event that has no end, and reconnect after the one before it.
  if (insideRow.has(response)) return;
  // The body ends with a newline, and an empty line ends the event.
  response.write(`event: problem\ndata: ${problemAnswer(failure, 'GET').body}\n`);
}

/** `earliest` is the first record that is kept, `latest` the next one to be committed. */
type Start = number | 'earliest' | 'latest';

interface Wanted {
  readonly start: Start;
  /** The consumer group at whose committed offset to begin, if it has one. */
  readonly group: string | null;
  /** An event stream that was cut continues at `start`, whatever its group has committed. */
  readonly isResumed?: true;
  readonly linearizable: boolean;
}

type ReadRequest =
  | (Wanted & { readonly kind: 'rows'; readonly limit: number; readonly waitMs: number })
  | (Wanted & { readonly kind: 'events' });

const NAMES = ['offset', 'group', 'limit', 'wait', 'consistency', 'partition'] as const;

/** All parameters are checked before anything is read. */
function readRequestOf(request: FastifyRequest, bounds: Bounds): ReadRequest {
  const query = readQuery(request.query, NAMES);
  const consistency = choiceOf('consistency', query.consistency ?? 'committed', CONSISTENCY);
  const start = startOf(query.offset ?? 'earliest');
  const group = query.group ?? null;
  const linearizable = consistency === 'linearizable';
  if (!wantsEvents(request.headers.accept)) {
    const limit = wholeNumber('limit', query.limit ?? String(bounds.defaultReadRecords), [
      1,
      bounds.maxReadRecords,
    ]);
    const waitMs = duration('wait', query.wait ?? '0', bounds.maxWaitMs);
    return { kind: 'rows', start, group, linearizable, limit, waitMs };
  }
  if (query.limit !== undefined || query.wait !== undefined)
    throw new LoggerError(
      'invalid-request',
      'an event stream does not support the parameters "limit" and "wait"',
    );
  const resumed = resumedAt(request.headers['last-event-id']);
  if (resumed !== null) return { kind: 'events', start: resumed, group, isResumed: true, linearizable };
  return { kind: 'events', start, group, linearizable };
}

function startOf(text: string): Start {
  if (text === 'earliest' || text === 'latest') return text;
  if (!/^\d/.test(text))
    throw new LoggerError(
      'invalid-offset',
      `offset is ${JSON.stringify(text)}: expected earliest, latest or a whole number from 0`,
    );
  return wholeNumber('offset', text, [0, Number.MAX_SAFE_INTEGER], 'invalid-offset');
}

/** A browser that reconnects repeats its URL and adds the last event id that it received: continue after it. */
function resumedAt(lastEventId: string | string[] | undefined): number | null {
  if (lastEventId === undefined || lastEventId === '') return null;
  const last = wholeNumber(
    'Last-Event-ID',
    String(lastEventId),
    [0, Number.MAX_SAFE_INTEGER - 1],
    'invalid-offset',
  );
  return last + 1;
}

/**
 * The offset to begin at. Throws offset-gone if that record has been deleted, and not-ready for `earliest` and `latest` while a
 * restarted logger knows only what it had stored.
 */
function offsetOf(start: Start, topic: PartitionLog): number {
  const { offsets } = topic;
  if (typeof start === 'string') {
    topic.requireCurrentCommit();
    return start === 'earliest' ? offsets.first : offsets.commit;
  }
  const { first, commit } = offsets;
  if (start < first)
    throw new LoggerError('offset-gone', `the log begins at offset ${first}`, { extra: { first, commit } });
  return start;
}
