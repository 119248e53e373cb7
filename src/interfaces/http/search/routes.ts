// GET /api/v1/search, as rows or as an event stream, with the context of a row and statistics. The search thread does the work;
// these routes write its results no faster than the client reads them.
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { chunkOf, type Position } from '../../../common/batch/json-rows.ts';
import { EVENTS, jsonOf, NDJSON } from '../../../common/contract/index.ts';
import {
  type ContextEnd,
  type SearchEnd,
  type SearchHint,
  STORED_UNTIL,
} from '../../../common/contract/search.ts';
import { LoggerError } from '../../../common/errors.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import type { Hit } from '../../../pod-logs/search/index.ts';
import type { ApiContext } from '../context.ts';
import { loggerErrorOf, problemAnswer } from '../problems.ts';
import { throwIfRevoked, within, writeAndDrain } from '../reading/readers.ts';
import { indexIn, partitionIn, withTopics } from '../request/topics.ts';
import { type Coverage, withUnreadRows } from './coverage.ts';
import { DEADLINES } from './deadlines.ts';
import { deletionHints, deletionsOf, withDeletedTopics } from './deletions.ts';
import { committedIn } from './extents.ts';
import { timeOfRow } from './oldest-lines.ts';
import { CHANGES, CONTEXT, COUNTS, FIELDS, PATTERNS, SEARCH, STATS, TROUBLE, VALUES } from './operations.ts';
import { type Begun, claimOf, cursorFor, PausedSearches } from './paused.ts';
import { mustAwaitReviews, nowOf } from './positions.ts';
import { hintsOf } from './query-hints.ts';
import {
  changesRequestOf,
  contextRequestOf,
  countsRequestOf,
  fieldsRequestOf,
  type ParsedSearch,
  patternsRequestOf,
  type RowsRequest,
  rankingRequestOf,
  rowsRequestOf,
  statsRequestOf,
  valuesRequestOf,
} from './request.ts';
import { SearchRun } from './run.ts';
import { pauseFor, type Scope, scopeAt, scopeNow, scopeOf, stateOf, storedUntilMsOf } from './scope.ts';
import { GapNotices, withScopeHints } from './scope-hints.ts';
import { withSharedLines } from './shared-lines.ts';
import { troubleHandlerOf } from './trouble.ts';

export function searchRoutes(app: FastifyInstance, context: ApiContext): void {
  const { service, bounds } = context;
  const paused = new PausedSearches();
  for (const [path, operation] of withTopics('/search', SEARCH))
    app.get(path, { config: { operation } }, async (request, reply) => {
      let scope = await scopeOf(request, service);
      const ranking = rankingRequestOf(request, bounds.searchMs);
      if (ranking !== null) return await sendRanking(scope, ranking, reply, context, paused);
      const wanted = rowsRequestOf(request, scope, bounds.searchMs);
      if (wanted.positions !== null) {
        scope = await scopeAt(wanted.positions, scope, request, service);
        const isForward = wanted.output.kind === 'rows' && !wanted.isBackward;
        if (isForward && mustAwaitReviews(scope, wanted.positions)) throw scope.gap;
      }
      await (wanted.isLive ? followLive : sendRows)(scope, wanted, reply, context);
    });
  for (const [path, operation] of withTopics('/search/context', CONTEXT))
    app.get(path, { config: { operation } }, (request, reply) => sendContext(request, reply, context));
  const findTrouble = troubleHandlerOf(context);
  for (const [path, operation] of withTopics('/search/trouble', TROUBLE))
    app.get(path, { config: { operation } }, findTrouble);
  const aggregations = [
    ['/search/counts', COUNTS, countsRequestOf],
    ['/search/values', VALUES, valuesRequestOf],
    ['/search/stats', STATS, statsRequestOf],
    ['/search/fields', FIELDS, fieldsRequestOf],
    ['/search/patterns', PATTERNS, patternsRequestOf],
    ['/search/changes', CHANGES, changesRequestOf],
  ] as const;
  for (const [route, described, requestOf] of aggregations)
    for (const [path, operation] of withTopics(route, described))
      app.get(path, { config: { operation } }, async (request, reply) => {
        const wanted = requestOf(request, bounds.searchMs);
        return await aggregation(await scopeOf(request, service), wanted, reply, context, paused);
      });
}

async function begunIn(
  selected: Scope,
  wanted: ParsedSearch,
  { searches }: ApiContext,
  left: AbortSignal,
): Promise<Begun> {
  const scope = await withSharedLines(selected, wanted, searches);
  const { parsed, deletions } = await withDeletedTopics(searches, scope, wanted, left);
  return { scope, deletions, run: await SearchRun.begin(searches, scope, parsed) };
}

/** `writeRows` runs once the result is known, before a search that goes on is paused. */
async function aggregation(
  selected: Scope,
  wanted: ParsedSearch,
  reply: FastifyReply,
  context: ApiContext,
  paused: PausedSearches,
  writeRows?: (hits: AsyncIterable<Hit>, left: AbortSignal) => Promise<void>,
): Promise<object> {
  const left = await context.searchReaders.enter(reply.raw);
  const { stopMs, abortMs } = DEADLINES.aggregation(wanted.timeoutMs, context.bounds);
  const inTime = within(abortMs, left);
  const claim = await claimOf(reply.request, selected);
  const begun = (claim && paused.resume(claim)) ?? (await begunIn(selected, wanted, context, left));
  const { run, scope } = begun;
  using held = new DisposableStack();
  held.use(run);
  const hasOnlyRows = run.isDone;
  const stopAtMs = performance.now() + stopMs;
  // Each request advances, however short its timeout is.
  if (!hasOnlyRows) await run.slice(inTime).next();
  await run.advance(inTime, { stopAtMs });
  throwIfRevoked(inTime);
  const searched = run.coverage({ gap: scope.gap === null ? 'none' : 'first', hasTimedOut: !run.isDone });
  reply.header('cache-control', 'no-store');
  const answer = await run.aggregation();
  const isEmpty = 'matches' in answer && answer.matches === 0;
  const found =
    claim !== null && !run.isDone && !left.aborted
      ? {}
      : await hintsOf(
          context.searches,
          scope,
          wanted,
          { isEmpty, hasDoubts: run.hasDoubts, answer },
          within(DEADLINES.hints.abortMs, inTime),
        );
  const isCompared = 'compared' in wanted.output && wanted.output.compared !== null;
  const deletions =
    begun.deletions.length > 0 ? begun.deletions : await deletionsOf(context.searches, scope, wanted, inTime);
  const deleted = deletionHints(deletions, isCompared);
  throwIfRevoked(inTime);
  const rowsMs = Math.max(0, Math.ceil(stopAtMs - performance.now())) + DEADLINES.rankedRows.overtimeMs;
  await writeRows?.(run.aggregatedHits(within(rowsMs, left)), left);
  const { cutAfterRows } = run;
  const coverage = cutAfterRows === undefined ? searched : withUnreadRows(searched, cutAfterRows);
  const hints = withScopeHints(allHints(run, coverage, found, deleted), scope, wanted.query, context.service);
  // Each response reads its rows again, so only one with more time can get further. Without this limit, the cursors would never end.
  const isLastTry = hasOnlyRows && (stopMs >= abortMs || stopMs <= (begun.rowsTimeoutMs ?? -1));
  const goesOn = !run.isDone || (cutAfterRows !== undefined && !isLastTry);
  if (goesOn && claim !== null && !left.aborted) {
    held.move();
    paused.pause(claim, { ...begun, rowsTimeoutMs: hasOnlyRows ? stopMs : undefined });
  }
  const cursor = goesOn ? { cursor: cursorFor(reply.request) } : {};
  return { ...answer, ...hints, complete: coverage.complete, ...cursor, ...run.progress };
}

/** `found` has the hints about the query itself. */
const allHints = (
  run: SearchRun,
  coverage: Coverage,
  found: Pick<SearchEnd, 'hints'>,
  deleted: readonly SearchHint[],
) => ({
  hints: [...coverage.hints, ...run.groupHints, ...(found.hints ?? []), ...deleted],
});

/** Call it just before the search begins. A later page covers the records of the first, so it has no such header. */
function tellStoredUntil(
  reply: FastifyReply,
  scope: Scope,
  wanted: ParsedSearch,
  { service }: ApiContext,
): void {
  if (wanted.isContinued) return;
  const untilMs = Math.min(wanted.storedUntilMs ?? Number.POSITIVE_INFINITY, storedUntilMsOf(scope, service));
  reply.header(STORED_UNTIL, new Date(untilMs).toISOString());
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
  // One character for each byte.
  let unsent = '';
  const flush = async (): Promise<boolean> => {
    const bytes = Buffer.from(unsent, 'latin1');
    unsent = '';
    if (loopShare.spent()) await loopShare.turn();
    return await writeAndDrain(response, bytes, left);
  };
  for await (const { offset, record, members } of hits) {
    const end = `,${members}}${frame.after}`;
    if (typeof record === 'string') unsent += frame.before() + record + end;
    else {
      const batches = [Buffer.from(record.buffer, record.byteOffset, record.length)];
      for (let at: Position = { offset, inRow: null }; at.offset === offset;) {
        if (unsent.length >= chunkBytes && !(await flush())) return false;
        const { bytes, next } = chunkOf(batches, at, offset + 1, { prefixOf: frame.before, end }, chunkBytes);
        unsent += bytes.toString('latin1');
        at = next;
      }
    }
    if (unsent.length >= chunkBytes && !(await flush())) return false;
  }
  return unsent === '' || (await flush());
}

const AS_LINES = { before: () => '', after: '\n' };

function failureOf(error: unknown, { log }: ApiContext): LoggerError {
  const failure = loggerErrorOf(error);
  if (failure.code === 'internal') log.error({ err: error }, 'a search failed');
  return failure;
}

/** An aggregation in the form of a search for rows: its best rows so far, and then its numbers. */
async function sendRanking(
  scope: Scope,
  wanted: ParsedSearch,
  reply: FastifyReply,
  context: ApiContext,
  paused: PausedSearches,
): Promise<void> {
  let failure: LoggerError | null = null;
  tellStoredUntil(reply, scope, wanted, context);
  const end = await aggregation(scope, wanted, reply, context, paused, async (hits, left) => {
    const response = begin(reply, NDJSON);
    if (reply.request.method === 'HEAD') return;
    try {
      if (!(await sendHits(hits, AS_LINES, response, left, context))) response.destroy();
    } catch (error) {
      failure = failureOf(error, context);
    }
  });
  reply.raw.end(jsonOf({ end: failure === null ? end : { ...end, complete: false, ...errorOf(failure) } }));
}

async function sendRows(
  selected: Scope,
  wanted: RowsRequest,
  reply: FastifyReply,
  context: ApiContext,
): Promise<void> {
  const { bounds } = context;
  const left = await context.searchReaders.enter(reply.raw);
  const scope =
    wanted.positions === null ? await withSharedLines(selected, wanted, context.searches) : selected;
  tellStoredUntil(reply, scope, wanted, context);
  using run = await SearchRun.begin(context.searches, scope, wanted);
  const { abortMs, lateMs } = DEADLINES.rows(wanted.timeoutMs, bounds);
  const inTime = within(abortMs, left);
  const lateAtMs = performance.now() + lateMs;
  const response = begin(reply, NDJSON);
  if (reply.request.method === 'HEAD') return void response.end();
  response.flushHeaders();
  let failure: LoggerError | null = null;
  let isLate = false;
  try {
    let reportMs = performance.now() + bounds.searchProgressMs;
    // The deadline counts only once the cursor has moved, so that each continuation advances.
    for (
      let signal = left;
      !run.isDone && !signal.aborted && !isLate;
      signal = run.hasMoved ? inTime : left
    ) {
      // Without an index, a search by time may have to read everything before it is sure of a row.
      isLate = wanted.output.kind === 'rows-by-time' && !run.hasMoved && performance.now() >= lateAtMs;
      if (!(await sendHits(run.slice(signal, isLate), AS_LINES, response, left, context)))
        return void response.destroy();
      if (!wanted.withProgress || performance.now() < reportMs) continue;
      reportMs = performance.now() + bounds.searchProgressMs;
      await writeAndDrain(response, jsonOf({ progress: run.progress }), left);
    }
  } catch (error) {
    failure = failureOf(error, context);
  }
  const inHintsTime = within(DEADLINES.hints.abortMs, left);
  const outcome = { isEmpty: !run.hasHits, hasDoubts: run.hasDoubts };
  const found = failure ? {} : await hintsOf(context.searches, scope, wanted, outcome, inHintsTime);
  const gap = wanted.positions === null ? 'first' : 'repeated';
  const coverage = run.coverage({ gap: scope.gap === null ? 'none' : gap, hasTimedOut: isLate });
  const deleted = failure ? [] : await deletedRowHints(run, scope, wanted, context, left);
  const hints = withScopeHints(allHints(run, coverage, found, deleted), scope, wanted.query, context.service);
  const end = endOf(run, coverage, isLate, failure);
  response.end(jsonOf({ end: { ...end, ...(coverage.partial && { partial: true }), ...hints } }));
}

async function deletedRowHints(
  run: SearchRun,
  scope: Scope,
  wanted: RowsRequest,
  { searches }: ApiContext,
  left: AbortSignal,
): Promise<SearchHint[]> {
  const { query, output, isBackward, positions } = wanted;
  // A client that follows new lines has left the start of the period behind.
  if (output.kind === 'rows' && !isBackward && positions !== null) return [];
  // A page of the newest rows reaches back only to its last row, if more may follow.
  const last = isBackward && run.isFull && !run.isComplete ? run.lastMembers : undefined;
  const sinceMs = last === undefined ? wanted.sinceMs : timeOfRow(last);
  return deletionHints(await deletionsOf(searches, scope, { query, sinceMs }, left));
}

const errorOf = (failure: LoggerError | null) =>
  failure && { error: { code: failure.code, detail: failure.message } };

function endOf(
  run: SearchRun,
  { complete }: Coverage,
  isLate: boolean,
  failure: LoggerError | null,
): SearchEnd {
  const { progress, isComplete, cursor, follow } = run;
  if (complete) return { complete, reason: 'complete', cursor: null, follow, ...progress };
  const isLimited = !isLate && !isComplete && run.isFull;
  const reason = failure !== null ? 'error' : isLimited ? 'limit' : 'timeout';
  return {
    complete,
    reason,
    cursor,
    follow,
    ...errorOf(failure),
    ...progress,
  };
}

async function sendContext(request: FastifyRequest, reply: FastifyReply, context: ApiContext): Promise<void> {
  const wanted = contextRequestOf(request, context.bounds.searchMs);
  const scope = await scopeOf(request, context.service);
  const [topic, other] = scope.topics;
  if (topic === undefined || other !== undefined)
    throw new LoggerError(
      'invalid-request',
      'the parameter "topic" must name exactly one topic, the topic of the record',
    );
  const partition = indexIn(topic, wanted.partition);
  await (await partitionIn(topic, partition, context.service)).requireReached(wanted.output.offset + 1);
  const left = await context.searchReaders.enter(reply.raw);
  using run = await SearchRun.begin(context.searches, scope, { ...wanted, partition });
  const lateAtMs = performance.now() + DEADLINES.context(wanted.timeoutMs).lateMs;
  const response = begin(reply, NDJSON);
  if (request.method === 'HEAD') return void response.end();
  let end: ContextEnd = { source: [], complete: false };
  try {
    for (const hits of run.slices(left, { lateAtMs }))
      if (!(await sendHits(hits, AS_LINES, response, left, context))) return void response.destroy();
    if (run.isDone) end = (await run.aggregation()) as ContextEnd;
  } catch (error) {
    end = { ...end, ...errorOf(failureOf(error, context)) };
  }
  response.end(jsonOf({ end }));
}

/** Searches what is new, again and again, until the client leaves. */
async function followLive(
  first: Scope,
  wanted: RowsRequest,
  reply: FastifyReply,
  context: ApiContext,
): Promise<void> {
  const { bounds, searches } = context;
  const left = await context.searchFollowers.enter(reply.raw);
  const positions = wanted.positions ?? (wanted.hasSince ? null : nowOf(committedIn(first)));
  let scope = positions === null ? await withSharedLines(first, wanted, searches) : first;
  let searched = stateOf(first);
  let run = await SearchRun.begin(searches, first, { ...wanted, positions });
  const response = begin(reply, EVENTS);
  const asEvents = { before: () => `id: ${run.cursor}\ndata: `, after: '\n\n' };
  const notices = new GapNotices();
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
      const notice = notices.eventFor(scope);
      if (notice !== null) await writeAndDrain(response, notice, left);
      if (!run.isDone) {
        if (!(await sendHits(run.slice(left), asEvents, response, left, context))) return;
        continue;
      }
      run[Symbol.dispose]();
      // One search for the records of this long costs less than one for each commit.
      await pauseFor(scope, bounds.searchPauseMs);
      scope = scopeNow(scope, reply.request, context.service);
      const state = stateOf(scope);
      if (state === searched || mustAwaitReviews(scope, run.positions)) continue;
      const next = { ...wanted, positions: run.positions };
      searched = state;
      run = await SearchRun.begin(searches, scope, next);
    }
    throwIfRevoked(left);
  } catch (error) {
    response.write(`event: problem\ndata: ${problemAnswer(failureOf(error, context), 'GET').body}\n`);
  } finally {
    run[Symbol.dispose]();
    response.end();
  }
}
