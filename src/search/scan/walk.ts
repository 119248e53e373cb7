// Goes through the offsets of one partition, forward or backward. In a block it reads only the batches with a record that the index
// leaves, and elsewhere all. Each record that is read is tested again.

import { isMerged } from '../../batch/index.ts';
import { LoggerError } from '../../errors.ts';
import { queueOf } from '../../lib/queues.ts';
import { type Block, OpenBlock } from '../blocks/block.ts';
import type { PartitionIndex } from '../blocks/partition-index.ts';
import { DamagedBlock } from '../blocks/sections.ts';
import type { Span } from '../blocks/spans.ts';
import { has } from '../blocks/vectors.ts';
import type { Entry } from '../fields/entry.ts';
import { readingOf } from '../fields/reading.ts';
import { both, forRows, NO, spread, UNSURE, YES } from '../filter/match-mask.ts';
import { allowanceOf, paced } from '../filter/pace.ts';
import type { Query } from '../filter/query.ts';
import { AHEAD_MS_MAX, type Period, type Range, type SearchRequest } from '../protocol/types.ts';
import type { Syntax } from '../query/syntax.ts';
import type { PartitionReader } from '../records/reader.ts';
import { Records } from '../records/records.ts';
import { streamFilterOf } from '../summaries/filter-streams.ts';
import { Summary } from '../summaries/summary.ts';
import { Candidates, dropOutside, isOutside, isWithin, placesIn } from './candidates.ts';
import { endOf, HELD_BYTES_MAX, type Read, readSpan, releaseAll } from './reads.ts';

export interface Sink {
  /** Takes a match. Returns false if the step should end after it. */
  take(entry: Entry, records: Records, place: number, range: Range): boolean;
  /**
   * Takes those of the rows with YES that it can answer from the columns, and sets their verdicts to NO. The others come to `take`.
   * If it throws DamagedBlock, it must have taken none.
   */
  takeRows?(block: OpenBlock, mask: Uint8Array): void;
  /** `takeRows` takes most rows, so it pays to test the unsure lines first. */
  readonly countsRows?: boolean;
  /** Takes all lines in the period of the streams with YES, or none of them and returns false. No stream is unsure. */
  takeStreams?(summary: Summary, mask: Uint8Array, period: Period): boolean;
}

type IndexSink = Omit<Sink, 'take'>;

export interface WalkQuery extends Query {
  /** For the summaries. */
  readonly syntax?: Syntax;
  /** The query's conditions on the text of a line, which cost far less than `matches`. */
  readonly lines?: {
    verdictAt(records: Records, place: number): number;
    /** For all other conditions. */
    readonly filterOthers: Query['filterBlock'];
  };
}

/** The rows of a block whose lines are being tested, before the sink takes the matches from the columns. */
interface LineTest {
  readonly block: Block;
  readonly mask: Uint8Array;
  readonly walk: Walk;
}

export interface WalkParts {
  /** The period may narrow during a walk. */
  readonly request: Pick<SearchRequest, 'sinceMs' | 'untilMs' | 'isBackward'>;
  readonly query: WalkQuery;
  readonly range: Range;
  readonly index: PartitionIndex;
  readonly reader: PartitionReader;
}

const KiB = 1024;
const READ_BYTES = 256 * KiB;
/** In a block, a step covers records of about this size, times its stride. Candidates this near are read together. */
const STRIDE_BYTES = 128 * KiB;
const STRIDE_MAX = 16;
/** A step ends after this long in its batches. */
const STEP_MS = 100;
/** To scan a block instead takes about as long. */
const FILTER_MS = 300;
/** Of lines, between two looks at the clock. */
const TESTS_IN_A_ROW = 16;

/** Bounds the batches in memory. Steps that wait for the bucket do not delay those on the volume. */
const STEPS = {
  volume: { usual: queueOf('searchStep'), large: queueOf('searchStepLarge') },
  bucket: { usual: queueOf('searchStep'), large: queueOf('searchStepLarge') },
};

/** It follows `request`, whose period may narrow. */
const notBefore = (request: WalkParts['request'], firstMs: number): WalkParts['request'] => ({
  isBackward: request.isBackward,
  get sinceMs() {
    return Math.max(request.sinceMs, firstMs);
  },
  get untilMs() {
    return request.untilMs;
  },
});

export class Walk {
  readonly #parts: WalkParts;
  readonly #isBackward: boolean;
  /** Every output gets its records from walks, so they alone hide the lines that the reader may not see. */
  readonly #firstLogMs: number;
  /** The offsets [low, high) are left. */
  #low: number;
  #high: number;
  /** Of the block that the walk is in. */
  #wanted: Candidates | null = null;
  #lineTest: LineTest | null = null;
  /** The test that this walk belongs to. Its mask gets the verdicts, and the sink nothing. */
  #serves: LineTest | null = null;
  /** How many reads a step in a block starts at once. It doubles while the sink takes all. */
  #stride = 1;
  /** How far to go back for one read, where there is no index. */
  #spanOffsets = 256;
  /** No record that is left comes before this log time in the direction of the walk. */
  frontierMs: number;
  /** No event that the walk has passed has a later time, whether it matches or not. */
  latestMs = 0;

  constructor(parts: WalkParts) {
    this.#firstLogMs = parts.range.sinceMs ?? 0;
    this.#parts =
      this.#firstLogMs > 0 ? { ...parts, request: notBefore(parts.request, this.#firstLogMs) } : parts;
    this.#isBackward = parts.request.isBackward;
    this.#low = parts.range.low;
    this.#high = parts.range.high;
    this.frontierMs = parts.range.frontierMs ?? (this.#isBackward ? Number.MAX_SAFE_INTEGER : 0);
  }

  get isDone(): boolean {
    return this.#low >= this.#high;
  }

  get position(): number {
    const { low, high } = this.#parts.range;
    if (this.isDone) return this.#isBackward ? Math.min(low, high) : Math.max(low, high);
    return this.#isBackward ? this.#high : this.#low;
  }

  get #offset(): number {
    return this.#isBackward ? this.#high - 1 : this.#low;
  }

  /** The part of a step that reads no record. Returns the offsets to scan next, or null if it has advanced. */
  filter(sink: IndexSink): Span | null {
    const { request, index } = this.#parts;
    if (this.#isBackward && this.frontierMs < Math.max(request.sinceMs - AHEAD_MS_MAX, this.#firstLogMs)) {
      this.#high = this.#low;
      this.#note(this.frontierMs + AHEAD_MS_MAX);
      return null;
    }
    const offset = this.#offset;
    if (this.#wanted !== null && (offset < this.#wanted.block.from || offset >= this.#wanted.block.to))
      this.#wanted = null;
    const block = this.#wanted?.block ?? index.blockAt(offset);
    if (block === null) return index.gapAt(offset);
    this.#note(block.maxMs);
    if (!this.#filterBlock(block, sink)) return block;
    if (this.#lineTest !== null) return null;
    if (!this.#leaves(block)) return block;
    // In one go, so that a short period costs little in a long log.
    while (!this.isDone) {
      const next = index.blockAt(this.#offset);
      if (next === null || !isOutside(next, request)) break;
      this.#note(next.maxMs);
      this.#leaves(next);
    }
    return null;
  }

  #note(timeMs: number): void {
    this.latestMs = Math.max(this.latestMs, timeMs);
  }

  /** Always advances. */
  async step(sink: Sink): Promise<void> {
    if (this.#lineTest !== null) return await this.#testLines(this.#lineTest, sink);
    // Now, since the indexer may fill a gap while the scan waits for its turn.
    const span = this.filter(sink);
    if (span === null) return;
    const wanted = this.#wanted;
    const scan =
      wanted === null ? () => this.#scanGap(this.#clipped(span), sink) : () => this.#scanBlock(wanted, sink);
    const { localFirst, hasLargeBatches } = this.#parts.range.partition;
    const steps = STEPS[this.#offset < localFirst ? 'bucket' : 'volume'][hasLargeBatches ? 'large' : 'usual'];
    try {
      await paced(() => steps.run(scan));
    } catch (error) {
      const first =
        error instanceof LoggerError && error.code === 'offset-gone' ? Number(error.extra.first) : 0;
      if (!(first > this.#low)) throw error;
      this.#low = first;
    }
  }

  #clipped({ from, to }: Span): Span {
    return { from: Math.max(from, this.#low), to: Math.min(to, this.#high) };
  }

  #pass(from: number, to: number): void {
    if (this.#isBackward) this.#high = Math.min(this.#high, from);
    else this.#low = Math.max(this.#low, to);
  }

  /** Passes the block if nothing more of it is wanted. */
  #leaves({ from, to, firstLogMs, lastLogMs }: Block): boolean {
    if ((this.#wanted?.firstIn(this.#low, this.#high, this.#isBackward) ?? null) !== null) return false;
    this.#wanted = null;
    this.#pass(from, to);
    this.frontierMs = this.#isBackward ? firstLogMs : lastLogMs;
    return true;
  }

  /** Brings `#wanted` up to date, which stays null if nothing is. False if the block turns out to be damaged before that. */
  #filterBlock(head: Block, sink: IndexSink): boolean {
    const { request, index } = this.#parts;
    const wanted = this.#wanted;
    if (isOutside(head, request)) {
      this.#wanted = null;
      return true;
    }
    using block = new OpenBlock(head);
    try {
      if (wanted === null) this.#wanted = this.#wantedOf(block, sink);
      else if (!isWithin(head, request) && this.#hasNarrowed(wanted.period)) wanted.narrow(block, request);
      return true;
    } catch (error) {
      if (!(error instanceof DamagedBlock)) throw error;
      index.remove(head);
      return wanted !== null;
    }
  }

  /** At the end that the walk goes to. The other end moves with each row that is sent, and rules out little. */
  #hasNarrowed({ sinceMs, untilMs }: Period): boolean {
    const { request } = this.#parts;
    return this.#isBackward ? request.sinceMs !== sinceMs : request.untilMs !== untilMs;
  }

  /** Whether the summary rules out the block, or gives the sink all its matches. */
  #isSettledBySummary(block: OpenBlock, sink: IndexSink): boolean {
    const { query, request, range } = this.#parts;
    const { from, rows, records } = block.head;
    const { filter, selects, mayDecide } = streamFilterOf(query.syntax);
    const summary = selects || (mayDecide && sink.takeStreams !== undefined) ? Summary.of(block) : null;
    if (summary === null) return false;
    const filtered = filter(summary);
    if (filtered === NO) return true;
    const mask = spread(filtered, summary.size);
    if (has(mask, UNSURE)) return false;
    if (!has(mask, YES)) return true;
    // A summary still counts the records that retention or compaction has removed.
    const isWhole =
      records === rows && Math.max(this.#low, range.partition.gapsBelow) <= from && from + rows <= this.#high;
    return isWhole && !this.#hasHidden(block.head) && sink.takeStreams?.(summary, mask, request) === true;
  }

  /** No sink may see such a block: the index has no log times of single records, and hidden lines have named some of its columns. */
  #hasHidden({ firstLogMs, minMs }: Block): boolean {
    return this.#firstLogMs > 0 && Math.min(firstLogMs, minMs) < this.#firstLogMs;
  }

  #wantedOf(block: OpenBlock, sink: IndexSink): Candidates | null {
    const { query, request, range } = this.#parts;
    const { from, rows, records } = block.head;
    if (this.#isSettledBySummary(block, sink)) return null;
    const filtered = query.filterBlock({ block, isOver: allowanceOf(FILTER_MS) });
    if (filtered === NO) return null;
    const mask = spread(filtered, rows)
      .fill(NO, 0, Math.max(0, this.#low - from))
      .fill(NO, this.#high - from);
    const period = { sinceMs: request.sinceMs, untilMs: request.untilMs };
    const drop = (low: number, high: number): unknown => mask.fill(NO, low, high);
    if (!isWithin(block.head, period)) dropOutside(block, period, drop);
    // Only the log knows which of these records still exist.
    const doubtful = records < rows || this.#hasHidden(block.head) ? rows : range.partition.gapsBelow - from;
    if (doubtful > 0) both(mask, forRows(rows, YES).fill(UNSURE, 0, doubtful));
    else if (sink.countsRows && has(mask, UNSURE)) this.#lineTest = this.#lineTestOf(block, mask);
    if (this.#lineTest !== null) return null;
    if (has(mask, YES)) sink.takeRows?.(block, mask);
    if (this.#hasNarrowed(period)) dropOutside(block, request, drop);
    return has(mask, YES) || has(mask, UNSURE) ? new Candidates(block.head, mask, request) : null;
  }

  /** For the unsure rows that only their lines keep from being sure. Null if there are none. */
  #lineTestOf(block: OpenBlock, mask: Uint8Array): LineTest | null {
    const { query, request, range } = this.#parts;
    if (query.lines === undefined) return null;
    const tested = spread(query.lines.filterOthers({ block, isOver: allowanceOf(FILTER_MS) }), mask.length);
    for (let row = 0, { length } = mask; row < length; row += 1)
      if (tested[row] !== YES || mask[row] !== UNSURE) tested[row] = NO;
    if (!has(tested, YES)) return null;
    const { from: low, to: high } = this.#clipped(block.head);
    const walk = new Walk({ ...this.#parts, range: { ...range, low, high } });
    walk.#wanted = new Candidates(block.head, tested, request);
    walk.#serves = { block: block.head, mask, walk };
    walk.#stride = STRIDE_MAX;
    return walk.#serves;
  }

  async #testLines({ block: head, mask, walk }: LineTest, sink: Sink): Promise<void> {
    await walk.step(sink);
    if (!walk.isDone) return;
    using block = new OpenBlock(head);
    try {
      if (has(mask, YES)) sink.takeRows?.(block, mask);
    } catch (error) {
      // The block may have been replaced meanwhile. Its matches are then read again.
      if (!(error instanceof DamagedBlock)) throw error;
      this.#parts.index.remove(head);
    }
    this.#lineTest = null;
    this.#wanted = new Candidates(head, mask, this.#parts.request);
  }

  async #scanBlock(wanted: Candidates, sink: Sink): Promise<void> {
    const { block } = wanted;
    const stride = this.#stride;
    const near = Math.ceil((STRIDE_BYTES * block.rows) / block.plainBytes);
    // A bucket is asked for one range at a time.
    const isLocal = block.from >= this.#parts.range.partition.localFirst;
    const most = isLocal
      ? Math.max(1, Math.min(stride, Math.floor(HELD_BYTES_MAX / block.batchBytesMax)))
      : 1;
    const runs = wanted.runs(
      this.#clipped(block),
      this.#isBackward,
      most,
      stride * near,
      isLocal ? near : stride * near,
    );
    const reads = await Promise.all(
      runs.map((run) =>
        readSpan(
          this.#parts.reader,
          this.#isBackward,
          run,
          Math.ceil(((run.to - run.from) * block.storedBytes) / block.rows),
          runs.length,
        ),
      ),
    );
    const endMs = performance.now() + STEP_MS;
    this.#stride = 1;
    for (const read of reads) if (!(await this.#scan(read, block, wanted, sink, endMs)) || read.isCut) return;
    this.#stride = Math.min(STRIDE_MAX, 2 * stride);
    this.#leaves(block);
  }

  async #scanGap(gap: Span, sink: Sink): Promise<void> {
    const { index, range } = this.#parts;
    const { from, to } = gap;
    const { localFirst } = range.partition;
    // The volume alone first: its matches may be enough, and a bucket may fail.
    const asked = this.#isBackward
      ? { from: Math.max(from, to - this.#spanOffsets, to > localFirst ? localFirst : 0), to }
      : { from, to: from + 1 };
    const read = await readSpan(this.#parts.reader, this.#isBackward, asked, READ_BYTES, 1);
    const covered = to - Math.min(read.from, read.batches.at(-1)?.header.baseOffset ?? to);
    this.#spanOffsets = Math.ceil(covered * Math.min(8, READ_BYTES / (read.sizeBytes + 1)));
    await this.#scan(read, gap, null, sink, performance.now() + STEP_MS);
    const [low, high] = this.#isBackward ? [this.#high, to] : [from, this.#low];
    index.fetched.add(low, Math.min(high, localFirst));
  }

  /** Goes through the batches as far as they lie in `within`. False if it ended early. */
  async #scan(
    read: Read,
    within: Span,
    wanted: Candidates | null,
    sink: Sink,
    endMs: number,
  ): Promise<boolean> {
    using _ = { [Symbol.dispose]: () => releaseAll(read.batches) };
    for (const { header, bytes } of read.batches) {
      const low = Math.max(within.from, this.#low, header.baseOffset);
      const high = Math.min(within.to, this.#high, endOf(header));
      if (low >= high) continue;
      // The base timestamp of a merged batch is its first log time.
      this.frontierMs = !this.#isBackward && isMerged(bytes) ? header.baseTimestampMs : header.maxTimestampMs;
      if (wanted?.firstIn(low, high, false) !== null) {
        using records = await Records.of(bytes, header, readingOf(this.#parts.range.partition.reading));
        const places = placesIn(records, { from: low, to: high }, wanted);
        if (wanted === null) for (const place of places) this.#note(records.latestMsAt(place));
        if (this.#isBackward) places.reverse();
        const isWhole =
          this.#serves === null
            ? this.#scanRecords(records, places, wanted, sink)
            : this.#testRecords(records, places, this.#serves);
        if (!isWhole) return false;
      }
      this.#pass(low, high);
      if (performance.now() > endMs) return false;
    }
    // Compaction leaves offsets without batches.
    this.#pass(read.from, read.to);
    return true;
  }

  /** False if it ended early. */
  #testRecords(records: Records, places: readonly number[], { block, mask }: LineTest): boolean {
    const endMs = performance.now() + STEP_MS;
    return places.every((place, done) => {
      const offset = records.offsetAt(place);
      mask[offset - block.from] = this.#parts.query.lines?.verdictAt(records, place) ?? UNSURE;
      this.#pass(offset, offset + 1);
      return done % TESTS_IN_A_ROW !== 0 || performance.now() <= endMs;
    });
  }

  /** A compact line shows its time without being parsed. */
  #isRuledOut(records: Records, place: number): boolean {
    const { sinceMs, untilMs } = this.#parts.request;
    if (this.#firstLogMs > 0 && records.logMsAt(place) < this.#firstLogMs) return true;
    if (this.#wanted !== null || records.originAt(place) === null) return false;
    return records.timeMsAt(place) < sinceMs || records.timeMsAt(place) >= untilMs;
  }

  /** False if it ended early. */
  #scanRecords(records: Records, places: readonly number[], wanted: Candidates | null, sink: Sink): boolean {
    const { query, request, range } = this.#parts;
    const prefilter = wanted?.hasUnsure === false || query.prefilter;
    const endMs = performance.now() + STEP_MS;
    for (const place of places) {
      const offset = records.offsetAt(place);
      if (!records.mayMatch(place, prefilter) || this.#isRuledOut(records, place)) continue;
      const entry = records.entryAt(place);
      const isMatch =
        entry.timeMs >= request.sinceMs && entry.timeMs < request.untilMs && query.matches(entry);
      // At once, since a scan that is postponed begins again with the first record that is left.
      this.#pass(offset, offset + 1);
      if ((isMatch && !sink.take(entry, records, place, range)) || performance.now() > endMs) return false;
    }
    return true;
  }
}
