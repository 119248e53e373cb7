// The engine of the search thread on model topics, and random histories of their index.

import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { mock } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Script } from 'node:vm';
import * as fc from 'fast-check';
import { LoggerError } from '../../src/common/errors.ts';
import { WorkQueue } from '../../src/common/lib/turns.ts';
import { BOUNDS } from '../../src/interfaces/http/bounds.ts';
import { Parameters } from '../../src/interfaces/http/loki/parameters.ts';
import { LokiQueries } from '../../src/interfaces/http/loki/queries.ts';
import { SearchRun } from '../../src/interfaces/http/search/run.ts';
import { limited } from '../../src/pod-logs/search/filter/pace.ts';
import { TimeBounds } from '../../src/pod-logs/search/host/time-bounds.ts';
import { stateOf } from '../../src/pod-logs/search/index.ts';
import { Records } from '../../src/pod-logs/search/records/records.ts';
import { Engine } from '../../src/pod-logs/search/thread/engine.ts';
import { nanos } from './loki.ts';
import { batches, query, sizes, timeMs } from './search-model.ts';

/** A seed in the environment asks for a longer search for faults. */
export const RUNS = Number(process.env.SEARCH_RUNS ?? (process.env.SEED ? 60 : 28));
/** For the slowest comparisons with a naive scan, of which `npm test` runs a short form. */
export const MODEL_RUNS = Number(process.env.SEARCH_MODEL_RUNS ?? RUNS);
const GiB = 2 ** 30;
export const NEVER = new AbortController().signal;
export const ALWAYS = { sinceMs: 0, untilMs: Number.POSITIVE_INFINITY };

/** The objects of the index in a bucket, by `FOLDER KEY`. `origins` are the folders of earlier logs, each with the time of its backup. */
function modelArchive() {
  const objects = new Map<string, Buffer>();
  const keysIn = (folder) =>
    [...objects.keys()].flatMap((one) => (one.startsWith(`${folder} `) ? one.split(' ')[1] : [])).sort();
  const archive = {
    objects,
    place: { folder: 'own', untilMs: Number.MAX_SAFE_INTEGER, isWriter: true },
    origins: [],
    reads: { count: 0, bytes: 0, now: 0, most: 0 },
    listArchive: async () =>
      [archive.place, ...archive.origins].map(({ folder, untilMs }) => ({
        folder,
        untilMs,
        keys: keysIn(folder),
        isComplete: true,
      })),
    async readArchive(folder, key, at, size) {
      const { reads } = archive;
      const bytes = objects.get(`${folder} ${key}`)?.subarray(at, at + size) ?? null;
      Object.assign(reads, {
        count: reads.count + 1,
        bytes: reads.bytes + size,
        most: Math.max(reads.most, ++reads.now),
      });
      await setImmediate();
      reads.now -= 1;
      return bytes;
    },
    async writeArchive(folder, key, bytes) {
      if (bytes === null) objects.delete(`${folder} ${key}`);
      else objects.set(`${folder} ${key}`, Buffer.from(bytes));
    },
  };
  return archive;
}

const { threadCpuUsage } = process;
let runningSlices = 0;

/**
 * A filter that has used up its CPU time gives way to a scan. In a process that many tests share, one garbage collection can take that long.
 * So the thread's clock stands still during a slice, and what a search reads does not depend on time.
 */
async function withStoppedCpuClock(slice) {
  if (runningSlices === 0) {
    const usage = process.threadCpuUsage();
    process.threadCpuUsage = () => usage;
  }
  runningSlices += 1;
  try {
    return await slice();
  } finally {
    runningSlices -= 1;
    if (runningSlices === 0) process.threadCpuUsage = threadCpuUsage;
  }
}

/** The engines of one logger, with blocks of a few records. It searches one topic, or a list as the parameter `topic` does. */
export function loggerOf(given, options = {}) {
  const topics = [given].flat();
  const read = (id, ...place) => topics.find(({ topicId }) => topicId === id).read(id, ...place);
  const directory = mkdtempSync(`${tmpdir()}/dlog-search-`);
  const volume = { sizeBytes: 100 * GiB, freeBytes: 50 * GiB, reservedBytes: 0 };
  const archive = modelArchive();
  const start = () =>
    new Engine(read, {
      directory,
      archive,
      sizes: { blockBytes: 2000, tailBytes: 1, partBytes: 200 },
      volume: () => volume,
      ...options,
    });
  let lastId = 0;
  const logger = {
    volume,
    archive,
    scope: {
      ...(Array.isArray(given) ? { patterns: ['*'] } : { topicId: given.topicId }),
      topics,
      sinceMsOf: () => 0,
      gap: null,
    },
    engine: start(),
    /** The clock of `times`. */
    nowMs: 0,
    times: new TimeBounds(
      {
        indexedTimes: (partitions) => logger.engine.indexedTimes(partitions),
        batchTimes: (...given) => logger.engine.batchTimes(...given),
      },
      () => logger.nowMs,
    ),
    restart: () => Object.assign(logger, { engine: start() }),
    files: () => globSync(`${directory}/*/*/*`).sort(),
    index: (partitions = topics.flatMap((topic) => topic.partitions)) =>
      logger.engine.indexer.updateIndex({
        partitions: partitions.map(stateOf),
        wanted: topics.map(({ topicId }) => topicId),
        reservedBytes: volume.reservedBytes,
      }),
    /** Brings the index in the bucket up to date. */
    upload: (more = {}) =>
      logger.engine.archiver.update({
        partitions: topics.flatMap((topic) => topic.partitions).map(stateOf),
        wanted: topics.map(({ topicId }) => topicId),
        archive: archive.place,
        ...more,
      }),
    /** A logger with a new volume. */
    wipe() {
      for (const path of globSync(`${directory}/*`)) rmSync(path, { recursive: true });
      return logger.restart();
    },
    async open(request) {
      const [{ engine }, id] = [logger, ++lastId];
      await engine.open(id, request);
      return {
        next: (isLate) => withStoppedCpuClock(() => engine.next(id, isLate)),
        aggregation: () => engine.aggregation(id),
        aggregatedHits: async () => engine.aggregatedHits(id),
        [Symbol.dispose]: () => engine.close(id),
      };
    },
    /** As of the last search. */
    hasDoubts: false,
    async search(request) {
      using run = await SearchRun.begin(logger, logger.scope, {
        isBackward: true,
        positions: null,
        timeoutMs: 600_000,
        ...ALWAYS,
        ...request,
      });
      const hits = [];
      while (!run.isDone) for await (const hit of run.slice(NEVER)) hits.push(hit);
      const { progress, cursor, follow, isComplete } = run;
      logger.hasDoubts = run.hasDoubts;
      const coverage = run.coverage({ gap: 'none', hasTimedOut: false });
      const aggregation = await run.aggregation();
      for await (const hit of run.aggregatedHits()) hits.push(hit);
      return { hits, ...progress, cursor, follow, isComplete, coverage, ...aggregation };
    },
    [Symbol.dispose]: () => rmSync(directory, { recursive: true }),
  };
  return logger;
}

/** Asks as Loki's API does, by default about the minute after noon. */
export const askerOf =
  (logger, waitedMs = 0) =>
  async (answer, parameters, name = '') => {
    const url = `?${new URLSearchParams({ start: nanos(0), end: nanos(60), ...parameters })}`;
    const queries = new LokiQueries(
      { searches: logger, bounds: { ...BOUNDS, searchMs: 600_000, lokiQueryMs: 1_200_000 } },
      logger.scope,
      NEVER,
      performance.now() - waitedMs,
    );
    const body = await answer({ given: await Parameters.of({ url }), queries, name, isCategorized: true });
    return typeof body === 'string' ? JSON.parse(body) : body;
  };

export function damage(files, how, at) {
  const path = files[at % files.length];
  if (path === undefined) return;
  const bytes = readFileSync(path);
  if (how === 'delete') return rmSync(path);
  bytes[at % bytes.length] ^= 1;
  writeFileSync(path, how === 'cut' ? bytes.subarray(0, at % bytes.length) : bytes);
}

export const history = fc.record({
  partitions: fc.constantFrom(1, 1, 3),
  sizes,
  batches,
  events: fc.array(
    fc.tuple(
      fc.constantFrom(
        'index',
        'index',
        'append',
        'append',
        'restart',
        'flip',
        'cut',
        'delete',
        'retain',
        'compact',
        'tier',
      ),
      fc.nat(5000),
    ),
    { maxLength: 8 },
  ),
});
export const searched = fc.record({
  query,
  sinceMs: fc.oneof(fc.constant(0), fc.constant(0), timeMs),
  untilMs: fc.oneof(fc.constant(ALWAYS.untilMs), fc.constant(ALWAYS.untilMs), timeMs),
});
export const searches = fc.array(searched, { minLength: 8, maxLength: 8 });

/** Some records move to a bucket with their index, one of whose objects may be damaged or of another version. The volume loses blocks. */
async function tier(partition, at, logger) {
  damage(logger.files(), 'delete', at);
  partition.bucketBelow = at % (partition.offsets.commit + 1);
  await logger.restart().index();
  await logger.upload();
  const { objects } = logger.archive;
  const [key, bytes] = [...objects][at % objects.size] ?? [];
  if (key !== undefined && at % 5 === 0) bytes[at % bytes.length] ^= 1;
  if (key !== undefined && at % 5 === 1 && objects.delete(key))
    objects.set(key.replace(/\.\d+\//, '.0/'), bytes);
  await (at % 3 === 0 ? logger.restart() : logger.wipe()).index();
}

export async function live({ batches: all, events }, topic, logger) {
  const left = [...all];
  // Small blocks, which are joined if they may be.
  for (const count of [18, 1, 1, 1, 1, 1, 1, 1]) {
    topic.append(left.splice(0, count));
    await logger.index();
  }
  for (const [event, at] of events) await happen(event, at, { topic, logger, left });
  return left;
}

async function happen(event, at, { topic, logger, left }) {
  const partition = topic.partitions[at % topic.partitions.length];
  if (event === 'index') await logger.index();
  else if (event === 'tier') await tier(partition, at, logger);
  else if (event === 'append') topic.append(left.splice(0, 8));
  else if (event === 'restart') logger.restart();
  else if (event === 'compact') partition.compact();
  else if (event === 'retain')
    partition.offsets.first = Math.min(partition.offsets.commit, partition.offsets.first + (at % 20));
  else if (event === 'grow')
    // A small block for each batch, until they are joined.
    for (const batch of left.splice(0, 6)) {
      topic.append([{ ...batch, partition: at }]);
      await logger.index();
    }
  else if (event === 'pattern') {
    const { given } = partition.settings;
    given['search.pattern'] = given['search.pattern'] ? '' : String.raw`(?<service>\w+)`;
    await logger.index();
  } else if (event === 'drop') await logger.index([]);
  else damage(logger.files(), event, at);
}

/** Each event comes with the number of waits that the search passes before it. */
export const disturbances = fc.array(
  fc.tuple(
    fc.constantFrom(
      ...['index', 'index', 'index', 'grow', 'flip', 'delete', 'retain', 'compact', 'pattern', 'drop'],
      ...['postpone', 'postpone'],
    ),
    fc.nat(5000),
    fc.nat(4),
  ),
  { minLength: 2, maxLength: 6 },
);

function replaced(owner, name, replacementOf): Disposable {
  const original = owner[name];
  owner[name] = replacementOf(original);
  return { [Symbol.dispose]: () => Object.assign(owner, { [name]: original }) };
}

/** What a match throws when its short time limit has passed. */
function postponement() {
  const timeout = mock.method(Script.prototype, 'runInContext', () => {
    throw Object.assign(new Error('timed out'), { code: 'ERR_SCRIPT_EXECUTION_TIMEOUT' });
  });
  try {
    limited(() => true, Number.POSITIVE_INFINITY)({ values: ['x'], jsonLines: [] });
  } catch (error) {
    return error;
  } finally {
    timeout.mock.restore();
  }
}

/**
 * Searches while the events happen, each when the search waits for a turn or a read. Resolves with null if the search has failed
 * because its topic was deleted. Afterwards the topic is back, without a pattern.
 */
export async function searchDisturbed(request, events, world) {
  const { topic, logger } = world;
  const pending = [...events];
  let [waits, isDeleted, happening, postponed] = [0, false, null, null];
  let matchesLeft = Number.POSITIVE_INFINITY;
  const wait = async () => {
    // The indexer's reads are no waits of the search.
    if (happening !== null || pending.length === 0 || waits++ < pending[0][2]) return;
    const [event, at] = pending.shift();
    waits = 0;
    isDeleted ||= event === 'drop';
    if (event === 'postpone') {
      matchesLeft = at % 5;
      return;
    }
    happening = Promise.resolve().then(() => happen(event, at, world));
    await happening;
    happening = null;
  };
  using stack = new DisposableStack();
  stack.use(
    replaced(
      WorkQueue.prototype,
      'run',
      (run) =>
        async function (job) {
          await wait();
          return run.call(this, job);
        },
    ),
  );
  stack.use(
    replaced(topic, 'read', (read) => async (id, index, offset, maxBytes) => {
      // Not while an index is opened, which the indexer would wait for.
      if (maxBytes > 1) await wait();
      if (isDeleted) throw new LoggerError('unknown-topic');
      return read(id, index, offset, maxBytes);
    }),
  );
  stack.use(
    replaced(
      Records.prototype,
      'mayMatch',
      (mayMatch) =>
        function (...asked) {
          if (postponed?.pace.isInSlowLane || matchesLeft-- !== 0) return mayMatch.apply(this, asked);
          postponed = postponement();
          throw postponed;
        },
    ),
  );
  try {
    return await logger.search(request);
  } catch (error) {
    if (isDeleted && error.code === 'unknown-topic') return null;
    throw error;
  } finally {
    await happening;
    for (const { settings } of topic.partitions) settings.given = {};
  }
}

export const rows = (limit) => ({ kind: 'rows', limit, withFields: false });
