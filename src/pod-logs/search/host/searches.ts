// The logger's side of searching. It starts the thread when that is first needed, reads the log for it, and says which topics to index.
// If the thread dies or hangs, the searches in progress fail, and the next one starts a new thread.
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { MessageChannel, Worker } from 'node:worker_threads';
import type { Logger } from 'pino';
import { isMemoryShort, onMemoryCritical, plannedMemoryBytes } from '../../../common/engine.ts';
import { LoggerError, messageOf } from '../../../common/errors.ts';
import { isReleasable } from '../../../common/lib/buffers.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { eachInSteps, filterInTurns, inTurns, mapInTurns, type Steps } from '../../../common/lib/turns.ts';
import { USUAL_MEMORY_BYTES } from '../../../common/limits.ts';
import { WIDE_SEARCHES } from '../../../common/memory/queues.ts';
import type { LoggerService, PartitionLog } from '../../../storage/operations/index.ts';
import { Calls } from '../protocol/calls.ts';
import type {
  Aggregation,
  ArchiveCalls,
  ArchivePlace,
  BlockPart,
  CopyBlock,
  EngineCalls,
  Hit,
  IndexState,
  Later,
  ReadBatches,
  SearchRequest,
  Slice,
  WantedBlock,
} from '../protocol/types.ts';
import { OpenRanges } from './open-ranges.ts';
import { stateOf } from './partition-state.ts';
import { FEW_PARTITIONS, TimeBounds } from './time-bounds.ts';

export interface SearchesOptions {
  readonly service: Pick<LoggerService, 'topics' | 'cluster'>;
  /** For the index. Its parent must exist. */
  readonly directory: string;
  readonly log: Logger;
  /** See `IndexUpdate`. */
  readonly reservedBytes?: () => number;
  /** Missing without a bucket. */
  readonly archive?: (ArchiveCalls & { place(): ArchivePlace | undefined }) | undefined;
  readonly copyBlock?: CopyBlock;
  readonly erasure?: () => number | undefined;
  /** Called when `linesTopics` has grown. */
  readonly onLinesTopic?: () => void;
  /** For tests only. */
  readonly timing?: Partial<typeof TIMING>;
}

/** One search in the thread. All calls reject with search-failed if the thread ends. */
export interface OpenSearch extends Disposable {
  /** See `Collector.next`. */
  next(isLate?: boolean): Promise<Slice>;
  aggregation(): Promise<Aggregation>;
  aggregatedHits(): Promise<readonly Hit[]>;
}

const TIMING = {
  tickMs: 1000,
  /** The thread answers each tick between two steps. After this many ticks without an answer, it is ended. */
  hungTicks: 20,
  /** A topic that gets no lines is indexed for this long after a search. */
  searchedMs: 15 * 60_000,
  /** After the thread has ended, only a search starts it sooner. */
  restartMs: 60_000,
  /** After searches were ended for their memory, new ones wait this long. Clients that retry would otherwise start many threads a second. */
  recoveryMs: 1000,
  /** A burst may end the thread for its memory once. Twice within this time, the limit is too low. */
  shortageMs: 10 * 60_000,
};
/** A whole update costs both threads time for each topic, so the next one waits a tick for every this many. */
const TOPICS_PER_TICK = 300;
/** Ranges or partitions. So many are copied to the thread in a few milliseconds. */
const ITEMS_PER_MESSAGE = 256;
/** Bounds the size of the call that tells the other loggers. */
const TOLD_LINE_TOPICS_MAX = 510;
const MiB = 1024 * 1024;
/** Of the logger's memory. The usual memory then holds the summaries of a full volume of the usual size. */
const SUMMARIES_SHARE = 1 / 16;
/** The old generation gets the size of the summaries on top. It holds the shares of thread/heap-shares.ts, and the verdicts. */
const HEAP_MIB = { old: 120, young: 12 } as const;
const NO_INDEX: IndexState = { sizeBytes: 0, lag: 0, indexed: 0, isIndexing: false, problem: null };

interface Thread {
  readonly worker: Worker;
  readonly calls: Calls<EngineCalls>;
  /** It has answered a call. Before that it loads its modules, which cannot hang. */
  hasStarted: boolean;
  unansweredTicks: number;
  /** Until the next whole update. */
  partialUpdates: number;
}

/** Sends all but the last items in messages of their own, in turns. Returns the last ones. */
async function sendAhead<Item>(
  items: readonly Item[],
  send: (some: readonly Item[]) => Promise<void>,
): Promise<readonly Item[]> {
  let from = 0;
  for (; items.length - from > ITEMS_PER_MESSAGE; from += ITEMS_PER_MESSAGE) {
    // If the thread ends, the call with the last items fails too.
    send(items.slice(from, from + ITEMS_PER_MESSAGE)).catch(() => {});
    if (loopShare.spent()) await loopShare.turn();
  }
  return items.slice(from);
}

export class Searches {
  readonly #options: SearchesOptions;
  readonly #timing: typeof TIMING;
  /** By topic id, until when it is indexed. Infinity for a topic that gets lines. */
  readonly #wanted = new Map<string, number>();
  #timer: NodeJS.Timeout | null = null;
  #thread: Thread | null = null;
  #restartAtMs = 0;
  #recoveredAtMs = 0;
  #lastId = 0;
  readonly #openIds = new Set<number>();
  readonly #openRanges = new OpenRanges();
  #isClosed = false;
  #index = NO_INDEX;
  /** The latest known log time in the last update. */
  #updatedMs = 0;
  /** The partitions whose bounds wait for an update in the background. */
  readonly #unbounded = new Set<PartitionLog>();
  #isBounding = false;
  readonly times = new TimeBounds({
    indexedTimes: (partitions) => this.#calls.call('indexedTimes', partitions),
    batchTimes: (batches, sizes) => this.#calls.call('batchTimes', batches, sizes),
  });
  /** The last two times at which the thread was ended for its memory. */
  #shortagesMs: readonly number[] = [];

  constructor(options: SearchesOptions) {
    this.#options = options;
    this.#timing = { ...TIMING, ...options.timing };
    onMemoryCritical.add(this.#freeMemory);
    // An index from before the start must follow retention.
    if (existsSync(options.directory)) this.#keepTicking();
  }

  /** As of the last tick. */
  get index(): IndexState {
    return this.#index;
  }

  /** Whether the thread keeps being ended for its memory. */
  get lacksMemory(): boolean {
    const sinceMs = performance.now() - this.#timing.shortageMs;
    return this.#shortagesMs.filter((timeMs) => timeMs > sinceMs).length > 1;
  }

  hasErased(id: number): boolean {
    if (this.#options.archive?.place()?.isWriter && this.#index.archiveErasure !== id) {
      // Only the thread knows the archive, and none may have been started.
      this.#keepTicking();
      return false;
    }
    return this.#index.erasure === id || (this.#thread === null && !existsSync(this.#options.directory));
  }

  /** From now on, the records of the topic with this id are indexed as they arrive. */
  indexTopic(topicId: string): void {
    if (this.#wanted.get(topicId) === Number.POSITIVE_INFINITY || this.#isClosed) return;
    if (this.#options.service.topics.find({ id: topicId }) === undefined) return;
    this.#wanted.set(topicId, Number.POSITIVE_INFINITY);
    this.#keepTicking();
    this.#options.onLinesTopic?.();
  }

  getsLines(topicId: string): boolean {
    return this.#wanted.get(topicId) === Number.POSITIVE_INFINITY;
  }

  /** For the other loggers. They index topics of compact lines without being told of each. */
  get linesTopics(): string[] {
    const { topics } = this.#options.service;
    const ids = [...this.#wanted.keys()].filter((id) => this.getsLines(id));
    const { line = [], json = [] } = Object.groupBy(
      ids,
      (id) => topics.find({ id })?.settings.otlpFormat ?? 'json',
    );
    return [...json, ...line.slice(0, TOLD_LINE_TOPICS_MAX)];
  }

  /** Rejects with LoggerError: invalid-query, search-failed, shutting-down, too-many-requests. */
  async open(request: SearchRequest): Promise<OpenSearch> {
    using held = new DisposableStack();
    const { length } = request.ranges;
    const isWide = length > WIDE_SEARCHES.partitions;
    if (isWide) held.defer(await this.#openRanges.take(length));
    const recoversInMs = this.#recoveredAtMs - performance.now();
    if (recoversInMs > 0) await sleep(recoversInMs);
    if (this.#isClosed) throw new LoggerError('shutting-down');
    const thread = this.#thread ?? this.#start();
    const { calls } = thread;
    this.#lastId += 1;
    const id = this.#lastId;
    this.#openIds.add(id);
    held.defer(() => {
      this.#openIds.delete(id);
      calls.call('close', id).catch(() => {});
    });
    const ranges = await sendAhead(request.ranges, (some) => calls.call('addRanges', id, some));
    await calls.call('open', id, { ...request, ranges });
    thread.hasStarted = true;
    const untilMs = performance.now() + this.#timing.searchedMs;
    for (const { partition } of request.ranges)
      this.#wanted.set(partition.topicId, Math.max(this.#wanted.get(partition.topicId) ?? 0, untilMs));
    const kept = held.move();
    return {
      next: (isLate) => calls.call('next', id, isLate, isWide && this.#openRanges.areWanted),
      aggregation: () => calls.call('aggregation', id),
      aggregatedHits: () => calls.call('aggregatedHits', id),
      [Symbol.dispose]: () => kept.dispose(),
    };
  }

  /** For another logger. Null if there is no such block, or no thread. */
  async blockPart(wanted: WantedBlock, at: number): Promise<BlockPart | Later | null> {
    return (await this.#thread?.calls.call('blockPart', wanted, at).catch(() => null)) ?? null;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    onMemoryCritical.delete(this.#freeMemory);
    clearInterval(this.#timer ?? undefined);
    if (this.#thread === null) return;
    this.#thread.calls.fail(new LoggerError('shutting-down'));
    await this.#thread.worker.terminate();
  }

  #keepTicking(): void {
    if (!this.#isClosed) this.#timer ??= setInterval(() => this.#tick(), this.#timing.tickMs).unref();
  }

  /** Throws search-failed. Work in the background must not start a thread again that was ended for its memory. */
  get #calls(): Calls<EngineCalls> {
    if (this.#thread === null) throw new LoggerError('search-failed', 'the search thread is not running');
    return this.#thread.calls;
  }

  #start(): Thread {
    const { directory, archive, copyBlock = async () => null } = this.#options;
    const summariesBytes = SUMMARIES_SHARE * (plannedMemoryBytes() ?? USUAL_MEMORY_BYTES);
    const { port1, port2: port } = new MessageChannel();
    // Node runs either the TypeScript sources or the built JavaScript.
    const file = import.meta.url.endsWith('.ts')
      ? '../thread/search-thread.ts'
      : '../search/thread/search-thread.js';
    const worker = new Worker(new URL(file, import.meta.url), {
      workerData: { port, directory, hasBucket: archive !== undefined, summariesBytes },
      transferList: [port],
      resourceLimits: {
        maxOldGenerationSizeMb: HEAP_MIB.old + Math.ceil(summariesBytes / MiB),
        maxYoungGenerationSizeMb: HEAP_MIB.young,
      },
      name: 'search',
    });
    const thread = {
      worker,
      calls: new Calls<EngineCalls>(port1, { ...archive, read: this.#read, copyBlock }),
      hasStarted: false,
      unansweredTicks: 0,
      partialUpdates: 0,
    };
    worker.on('error', (error) => this.#end(thread, messageOf(error)));
    worker.on('exit', (code) => this.#end(thread, `exit code ${code}`));
    this.#thread = thread;
    this.#keepTicking();
    return thread;
  }

  readonly #freeMemory = (isExhausted: boolean): void => {
    const mayEnd = isExhausted || this.#openIds.size === 0;
    if (this.#thread === null || !mayEnd) return;
    this.#shortagesMs = [...this.#shortagesMs.slice(-1), performance.now()];
    if (this.#openIds.size > 0) this.#recoveredAtMs = performance.now() + this.#timing.recoveryMs;
    this.#end(this.#thread, 'memory is short');
  };

  #end(thread: Thread, reason: string): void {
    if (this.#thread !== thread || this.#isClosed) return;
    this.#thread = null;
    this.#restartAtMs = performance.now() + this.#timing.restartMs;
    thread.calls.fail(new LoggerError('search-failed', `the search thread has ended: ${reason}`));
    void thread.worker.terminate();
    this.#options.log.warn(
      { event: 'search-thread' },
      `The search thread has ended, with any searches in it: ${reason}`,
    );
  }

  readonly #read: ReadBatches = async (id, index, offset, maxBytes) => {
    const { topics, cluster } = this.#options.service;
    const deleted = (): LoggerError => new LoggerError('unknown-topic', 'the topic was deleted');
    const topic = topics.find({ id });
    if (topic === undefined) throw deleted();
    const partition = topic.partition(index);
    const batches = await partition.readBatches(offset, maxBytes, true).catch(async (error: unknown) => {
      const isDeleted = (): boolean => topics.find({ id }) === undefined;
      // A deletion that is not committed yet gives not-ready.
      if (error instanceof LoggerError && error.code === 'not-ready')
        await cluster.reached(isDeleted).catch(() => {});
      if (isDeleted()) throw deleted();
      if (!(error instanceof LoggerError) || error.code !== 'offset-gone') throw error;
      throw new LoggerError('offset-gone', error.message, { extra: { first: partition.offsets.first } });
    });
    const [only] = batches;
    if (only && batches.length === 1 && isReleasable(only)) return only;
    // A copy with its own memory, which moves to the thread. The log may share these buffers with other readers.
    const bytes = Buffer.allocUnsafeSlow(batches.reduce((sum, { length }) => sum + length, 0));
    let at = 0;
    for (const batch of batches) at += batch.copy(bytes, at);
    return bytes;
  };

  #tick(): void {
    if (this.#thread === null && (performance.now() < this.#restartAtMs || !this.#isCurrent())) return;
    const thread = this.#thread ?? this.#start();
    if (thread.unansweredTicks > 0 && !thread.hasStarted) return;
    thread.unansweredTicks += 1;
    if (thread.unansweredTicks > this.#timing.hungTicks) this.#end(thread, 'it did not answer');
    if (thread.unansweredTicks > 1) return;
    if (isMemoryShort()) thread.calls.call('shrink').catch(() => {});
    this.#updateIndex(thread).then(
      (index) => {
        thread.hasStarted = true;
        thread.unansweredTicks = 0;
        if (index.problem !== null && this.#index.problem === null)
          this.#options.log.warn(
            { event: 'search-index' },
            `New records are not indexed, so searches take longer: ${index.problem}`,
          );
        this.#index = index;
      },
      () => {},
    );
  }

  async #updateIndex(thread: Thread): Promise<IndexState> {
    const { service, reservedBytes, archive, erasure } = this.#options;
    const { all } = service.topics;
    const isPartial = thread.partialUpdates > 0;
    thread.partialUpdates = isPartial ? thread.partialUpdates - 1 : Math.floor(all.length / TOPICS_PER_TICK);
    // These come before the states of the partitions, which must not be older.
    const update = {
      isPartial,
      reservedBytes: reservedBytes?.(),
      archive: archive?.place(),
      erasure: erasure?.(),
      isFollower: !service.cluster.leadership().leading,
      isStrained: service.cluster.isFarBehind || isMemoryShort(),
    };
    const changed = this.#writtenSince(isPartial ? this.#updatedMs : 0);
    if (!isPartial) await inTurns(this.#forgetUnwanted());
    const isWanted = ({ settings, topicId }: PartitionLog): boolean =>
      settings.otlpFormat === 'line' || this.#wanted.has(topicId);
    // A logger that catches up has no time for more.
    const indexed = service.cluster.isFarBehind ? [] : await filterInTurns(changed, isWanted);
    const states = await mapInTurns(changed, stateOf);
    const partitions = await sendAhead(states, (some) => thread.calls.call('addPartitions', some));
    const wanted = indexed.map(({ topicId }) => topicId);
    const state = await thread.calls.call('updateIndex', { ...update, partitions, wanted });
    if (all.length > FEW_PARTITIONS) void this.#updateTimes(indexed);
    return state;
  }

  /** It takes no turns: a record that arrived meanwhile could be missed by this call and by the next one. */
  #writtenSince(sinceMs: number): PartitionLog[] {
    const written: PartitionLog[] = [];
    for (const topic of this.#options.service.topics.all)
      for (const partition of topic.partitions) {
        const { lastLogMs } = partition;
        if (lastLogMs < sinceMs) continue;
        if (Number.isFinite(lastLogMs)) this.#updatedMs = Math.max(this.#updatedMs, lastLogMs);
        written.push(partition);
      }
    return written;
  }

  #forgetUnwanted(): Steps<void> {
    const nowMs = performance.now();
    return eachInSteps(this.#wanted, ([id, untilMs]) => {
      if (untilMs < nowMs || this.#options.service.topics.find({ id }) === undefined) this.#wanted.delete(id);
    });
  }

  /** Keeps the bounds current, so that the first search by time is as quick as the next. */
  async #updateTimes(partitions: readonly PartitionLog[]): Promise<void> {
    for (const partition of partitions) this.#unbounded.add(partition);
    if (this.#isBounding) return;
    const due = [...this.#unbounded];
    this.#unbounded.clear();
    this.#isBounding = true;
    await this.times.update(due);
    this.#isBounding = false;
  }

  /** Before that, topics and offsets may be missing, and their index would be deleted. */
  #isCurrent(): boolean {
    try {
      this.#options.service.topics.default.partition(0).requireCurrentCommit();
      return true;
    } catch {
      return false;
    }
  }
}
