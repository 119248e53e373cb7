// GET /api/v1/search, as rows or as an event stream, and its counts and values. The search thread does the work; these routes write
// its results no faster than the client reads them.
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { EVENTS, jsonOf, NDJSON } from '../../contract/index.ts';
import type { SearchEnd } from '../../contract/search.ts';
import type { LoggerError } from '../../errors.ts';
import { loopShare } from '../../lib/loop-share.ts';
import type { Hit } from '../../search/index.ts';
import type { ServedTopic } from '../../service/index.ts';
import type { ApiContext } from '../context.ts';
import { loggerErrorOf, problemAnswer } from '../problems.ts';
import { within, writeAndDrain } from '../reading/readers.ts';
import { chunkOf, type Position } from '../reading/rows.ts';
import { topicOf, withTopics } from '../request/topics.ts';
import { COUNTS, SEARCH, VALUES } from './operations.ts';
import {
  countsRequestOf,
  type RowsRequest,
  rowsRequestOf,
  type SearchRequest,
  valuesRequestOf,
} from './request.ts';
import { SearchRun } from './run.ts';

export function searchRoutes(app: FastifyInstance, context: ApiContext): void {
  for (const [path, operation] of withTopics('/search', SEARCH))
    app.get(path, { config: { operation } }, async (request, reply) => {
      const topic = await searchedTopic(request, context);
      const wanted = rowsRequestOf(request, topic.topicId, context.bounds.searchMs);
      await (wanted.isLive ? followLive : sendRows)(topic, wanted, reply, context);
    });
  const tallies = [
    ['/search/counts', COUNTS, countsRequestOf],
    ['/search/values', VALUES, valuesRequestOf],
  ] as const;
  for (const [route, described, requestOf] of tallies)
    for (const [path, operation] of withTopics(route, described))
      app.get(path, { config: { operation } }, async (request, reply) => {
        const wanted = requestOf(request);
        return await tally(await searchedTopic(request, context), wanted, reply, context);
      });
}

/** Every search covers this one topic, with all its partitions. */
async function searchedTopic(request: FastifyRequest, { service }: ApiContext): Promise<ServedTopic> {
  const topic = await topicOf(request, service);
  // An answer says that it is complete, or that an event stream begins now.
  await service.caughtUp();
  return topic;
}

async function tally(
  topic: ServedTopic,
  wanted: SearchRequest,
  reply: FastifyReply,
  context: ApiContext,
): Promise<object> {
  const inTime = within(context.bounds.searchMs, context.searchReaders.enter(reply.raw));
  using run = await SearchRun.begin(context.searches, topic, wanted);
  while (!run.isDone && !inTime.aborted) await run.slice(inTime).next();
  const { progress, isDone: complete } = run;
  reply.header('cache-control', 'no-store');
  return { ...(await run.tally()), complete, ...progress };
}

/** Sends status and header fields. Fastify no longer handles the response after this. */
function begin(reply: FastifyReply, type: string): ServerResponse {
  // Without the last one, nginx delays rows until a buffer is full.
  reply.headers({ 'content-type': type, 'cache-control': 'no-store', 'x-accel-buffering': 'no' }).hijack();
  return reply.raw.writeHead(200, reply.getHeaders() as OutgoingHttpHeaders);
}

/** Writes rows of /log with more members. A write for each small row would cost more than the row. Resolves with false if the client has left. */
async function sendHits(
  hits: AsyncIterable<Hit>,
  frame: { readonly before: () => string; readonly after: string },
  response: ServerResponse,
  left: AbortSignal,
  { bounds: { crowdedChunkBytes: chunkBytes } }: ApiContext,
): Promise<boolean> {
  let [chunks, sizeBytes]: [Buffer[], number] = [[], 0];
  const flush = (): Promise<boolean> => {
    const bytes = chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks);
    [chunks, sizeBytes] = [[], 0];
    return writeAndDrain(response, bytes, left);
  };
  for await (const hit of hits) {
    const batches = [Buffer.from(hit.batch.buffer, hit.batch.byteOffset, hit.batch.length)];
    const format = { prefixOf: frame.before, end: `,${hit.members}}${frame.after}` };
    for (let at: Position = { offset: hit.offset, inRow: null }; at.offset === hit.offset; ) {
      if (loopShare.spent()) await loopShare.turn();
      const { bytes, next } = chunkOf(batches, at, hit.offset + 1, format, chunkBytes);
      chunks.push(bytes);
      sizeBytes += bytes.length;
      if (sizeBytes >= chunkBytes && !(await flush())) return false;
      at = next;
    }
  }
  return sizeBytes === 0 || (await flush());
}

const AS_LINES = { before: () => '', after: '\n' };

function failureOf(error: unknown, { log }: ApiContext): LoggerError {
  const failure = loggerErrorOf(error);
  if (failure.code === 'internal') log.error({ err: error }, 'a search failed');
  return failure;
}

async function sendRows(
  topic: ServedTopic,
  wanted: RowsRequest,
  reply: FastifyReply,
  context: ApiContext,
): Promise<void> {
  const { bounds } = context;
  const left = context.searchReaders.enter(reply.raw);
  using run = await SearchRun.begin(context.searches, topic, wanted);
  const inTime = within(wanted.timeoutMs, left);
  const response = begin(reply, NDJSON);
  if (reply.request.method === 'HEAD') return void response.end();
  response.flushHeaders();
  let failure: LoggerError | null = null;
  try {
    let reportMs = performance.now() + bounds.searchProgressMs;
    // The deadline counts only once the cursor has moved, so that each continuation advances.
    for (
      let signal = left;
      !run.isDone && !signal.aborted;
      signal = run.progress.searched > 0 ? inTime : left
    ) {
      if (!(await sendHits(run.slice(signal), AS_LINES, response, left, context)))
        return void response.destroy();
      if (!wanted.withProgress || performance.now() < reportMs) continue;
      reportMs = performance.now() + bounds.searchProgressMs;
      await writeAndDrain(response, jsonOf({ progress: run.progress }), left);
    }
  } catch (error) {
    failure = failureOf(error, context);
  }
  response.end(jsonOf({ end: endOf(run, failure) }));
}

function endOf({ progress, isDone, cursor, follow }: SearchRun, failure: LoggerError | null): SearchEnd {
  const complete = progress.searched === progress.total;
  if (complete) return { complete, reason: 'complete', cursor: null, follow, ...progress };
  if (failure === null)
    return { complete, reason: isDone ? 'limit' : 'timeout', cursor, follow, ...progress };
  return {
    complete,
    reason: 'error',
    cursor,
    follow,
    error: { code: failure.code, detail: failure.message },
    ...progress,
  };
}

/** Searches what is new, again and again, until the client leaves. */
async function followLive(
  topic: ServedTopic,
  wanted: RowsRequest,
  reply: FastifyReply,
  context: ApiContext,
): Promise<void> {
  const { bounds, searches } = context;
  const left = context.searchFollowers.enter(reply.raw);
  const commits = (): number[] => topic.partitions.map(({ offsets }) => offsets.commit);
  const positions = wanted.positions ?? (wanted.hasSince ? null : commits());
  let run = await SearchRun.begin(searches, topic, { ...wanted, positions });
  const response = begin(reply, EVENTS);
  const asEvents = { before: () => `id: ${run.cursor}\ndata: `, after: '\n\n' };
  let beatMs = performance.now();
  // The id lets a client that reconnects skip what had no match. Without data, it is no event.
  const beat = async (start: string): Promise<void> => {
    beatMs = performance.now() + bounds.heartbeatMs;
    await writeAndDrain(response, `${start}\nid: ${run.cursor}\n\n`, left);
  };
  try {
    await beat(`retry: ${bounds.reconnectMs}`);
    while (!left.aborted && reply.request.method !== 'HEAD') {
      if (performance.now() >= beatMs) await beat(': still here');
      if (!run.isDone) {
        if (!(await sendHits(run.slice(left), asEvents, response, left, context))) return;
        continue;
      }
      // One search for the records of this long costs less than one for each commit.
      await sleep(bounds.searchPauseMs);
      topic.partition(0).requireCurrentCommit();
      if (commits().every((commit, index) => commit === run.positions[index])) continue;
      run[Symbol.dispose]();
      run = await SearchRun.begin(searches, topic, { ...wanted, positions: run.positions });
    }
  } catch (error) {
    response.write(`event: problem\ndata: ${problemAnswer(failureOf(error, context), 'GET').body}\n`);
  } finally {
    run[Symbol.dispose]();
    response.end();
  }
}
