// Goes through the offsets of one partition, forward or backward. In a block it carries out the plan of block-plan.ts, and elsewhere it
// reads all records. Each record that is read is tested again.

import { type Block, OpenBlock } from '../blocks/block.ts';
import { openBlocks } from '../blocks/open-blocks.ts';
import type { SearchedIndex } from '../blocks/searched-index.ts';
import { DamagedBlock } from '../blocks/sections.ts';
import type { Span } from '../blocks/spans.ts';
import { has } from '../blocks/vectors.ts';
import type { Entry } from '../fields/entry.ts';
import { NO, UNSURE, YES } from '../filter/match-mask.ts';
import { AHEAD_MS_MAX, type Range } from '../protocol/types.ts';
import type { PartitionReader } from '../records/reader.ts';
import type { Records } from '../records/records.ts';
import { giveRows, hasNarrowed, type IndexSink, planBlock, type Searched } from './block-plan.ts';
import { Candidates, isOutside, isWithin } from './candidates.ts';
import { isPodState } from './pod-states.ts';
import { spansToPrefetch } from './prefetch.ts';
import { Scanner, STEP_MS } from './scanner.ts';
import { RowVerdicts } from './verdicts.ts';

/** Builds a search's output from the matching records. */
export interface Sink extends IndexSink {
  /** Takes a match. Returns false if the step should end after it. */
  take(entry: Entry, records: Records, recordIndex: number, range: Range): boolean;
}

export interface WalkParts extends Searched {
  readonly index: SearchedIndex;
  readonly reader: PartitionReader;
  /** About how many records the search will need of this partition, if that is known. */
  readonly expectedRecords?: number;
  /** Set while the index is behind: the `performance.now()` at which `SearchRequest.indexWaitMs` ends. */
  readonly hurryAtMs?: number;
  /** Set if further scans of the same blocks follow. It stands for that series of scans. */
  readonly keepsBlocksFor?: object | undefined;
}

/** Lines are tested as bytes, and `mask` gets their verdicts. The walk itself stays where it is until none is `untested`. */
interface Testing {
  readonly kind: 'testing';
  readonly candidates: Candidates;
  readonly mask: Uint8Array;
  readonly untested: Scanner;
}

/** Matches go to the sink one by one. `candidates` is null where no usable block covers `span`: then all its records are read. */
interface Reading {
  readonly kind: 'reading';
  readonly span: Span;
  readonly candidates: Candidates | null;
}

/** An archived block lacks a section that its plan needs. */
interface Fetching {
  readonly kind: 'fetching';
  readonly fetch: () => Promise<void>;
}

/** Nothing is decided about the next offset. */
const IDLE = { kind: 'idle' } as const;

/** In a block, a walk takes these states in this order. It may skip any, and ends idle. */
type State = typeof IDLE | Fetching | Testing | Reading;

const readingAll = (span: Span): Reading => ({ kind: 'reading', span, candidates: null });

/** Lines to test between two checks of the deadline. */
const TESTS_IN_A_ROW = 16;
const SIEVED_IN_A_ROW = 32;
/** If at most one record in so many is a candidate, parsing those costs less than the prefilter's pass over their pages. */
const SPARSE_RARITY = 64;

const areSparse = (recordIndexes: readonly number[], { count }: Records): boolean =>
  SPARSE_RARITY * recordIndexes.length < count;

/** A live view of `request` that begins no earlier than the reader may see. */
const notBefore = (request: Searched['request'], firstMs: number): Searched['request'] => ({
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
  /**
   * Access control: every output gets its records from walks, so these hide the lines that the reader may
   * not see. `predatesReader` in block-plan.ts keeps the index from answering for such lines.
   */
  readonly #readableSinceMs: number;
  readonly #left: Scanner;
  #state: State = IDLE;

  constructor(parts: WalkParts) {
    const { low: from, high: to, readableSinceMs = 0, frontierMs } = parts.range;
    this.#readableSinceMs = readableSinceMs;
    this.#parts =
      readableSinceMs > 0 ? { ...parts, request: notBefore(parts.request, readableSinceMs) } : parts;
    this.#isBackward = parts.request.isBackward;
    this.#left = this.#scannerOf({ from, to });
    this.#left.frontierMs = frontierMs ?? this.#left.frontierMs;
  }

  #scannerOf(span: Span): Scanner {
    const { reader, range, expectedRecords } = this.#parts;
    return new Scanner(reader, range.partition, this.#isBackward, span, expectedRecords);
  }

  get isDone(): boolean {
    return this.offsetsLeft === 0;
  }

  get offsetsLeft(): number {
    return Math.max(0, this.#left.to - this.#left.from);
  }

  get position(): number {
    const { low, high } = this.#parts.range;
    if (this.isDone) return this.#isBackward ? Math.min(low, high) : Math.max(low, high);
    return this.#isBackward ? this.#left.to : this.#left.from;
  }

  /** No record that is left comes before this log time in the direction of the walk. */
  get frontierMs(): number {
    return this.#left.frontierMs;
  }

  /** The records that the plan of the present block wants. Null without a plan. */
  get #candidates(): Candidates | null {
    return 'candidates' in this.#state ? this.#state.candidates : null;
  }

  /** The part of a step that reads no record: it asks the index, and sets the state. If that is idle, the walk has advanced. */
  filter(sink: IndexSink): void {
    if (this.#state.kind === 'testing') return;
    this.#state = this.#nextState(sink);
    if (this.#state.kind === 'idle') this.#passBlocksOutsidePeriod();
  }

  /** Whether all records that are left were stored too early to match. */
  get #isBeforePeriod(): boolean {
    const { request } = this.#parts;
    return (
      this.#isBackward && this.frontierMs < Math.max(request.sinceMs - AHEAD_MS_MAX, this.#readableSinceMs)
    );
  }

  #nextState(sink: IndexSink): State {
    const { request, index } = this.#parts;
    const left = this.#left;
    if (this.#isBeforePeriod) {
      left.to = left.from;
      return IDLE;
    }
    const candidates = this.#candidates;
    const block = candidates?.block ?? index.blockAt(left.offset);
    if (block === null) return readingAll(index.gapAt(left.offset));
    if (isOutside(block, request)) return this.#leave(block);
    if (candidates === null) return this.#withBlock(block, (open) => this.#plan(open, sink));
    // If the block fails now, the candidates stay as they are.
    if (!isWithin(block, request) && hasNarrowed(request, candidates.period))
      this.#withBlock(block, (open) => candidates.narrow(open, request));
    return this.#readOrLeave(candidates);
  }

  #plan(block: OpenBlock, sink: IndexSink): State {
    const plan = planBlock(block, this.#parts, this.#left, sink);
    if (plan === null) return this.#leave(block.head);
    if (plan.kind === 'read') return this.#readOrLeave(plan.candidates);
    return { ...plan, kind: 'testing', untested: this.#scannerOf(this.#left.clipped(block.head)) };
  }

  #readOrLeave(candidates: Candidates): State {
    if (!this.#left.hasLeft(candidates)) return this.#leave(candidates.block);
    return { kind: 'reading', span: candidates.block, candidates };
  }

  #leave({ from, to, firstLogMs, lastLogMs }: Block): State {
    this.#left.pass(from, to);
    this.#left.frontierMs = this.#isBackward ? firstLogMs : lastLogMs;
    return IDLE;
  }

  /** All in one step, so that a short period costs little in a long log. */
  #passBlocksOutsidePeriod(): void {
    const { request, index } = this.#parts;
    while (!this.isDone && !this.#isBeforePeriod) {
      const block = index.blockAt(this.#left.offset);
      if (block === null || !isOutside(block, request)) return;
      this.#leave(block);
    }
  }

  /** If the block is incomplete, damaged or replaced, it returns the state that makes up for that. */
  #withBlock<Result>(head: Block, work: (block: OpenBlock) => Result): Result | Fetching | Reading {
    const { index, keepsBlocksFor } = this.#parts;
    if (!index.isReadable(head)) return readingAll(head);
    try {
      if (keepsBlocksFor !== undefined) return openBlocks.use(head, keepsBlocksFor, work);
      using block = new OpenBlock(head);
      return work(block);
    } catch (error) {
      if (!(error instanceof DamagedBlock)) throw error;
      const fetch = index.mend(head, error);
      return fetch === null ? readingAll(head) : { kind: 'fetching', fetch };
    }
  }

  /** Whether the plan of its present block has records left to read. */
  get isInBlock(): boolean {
    return this.#candidates !== null;
  }

  /** Whether its next record has left the volume. */
  get isInBucket(): boolean {
    return this.#left.offset < this.#parts.range.partition.localFirst;
  }

  /** Ends a backward walk with its present block, and returns a walk for the rest. So a caller can step both at once. */
  split(): Walk | null {
    // A plan has given the sink rows of its own block, and the index may have another block there by now.
    const block = this.#candidates === null ? this.#parts.index.blockAt(this.#left.offset) : null;
    const { from: low } = this.#left;
    if (block === null || block.from <= low || isOutside(block, this.#parts.request)) return null;
    this.#left.from = block.from;
    return this.#walkOf({ from: low, to: block.from }, block.firstLogMs);
  }

  #walkOf({ from: low, to: high }: Span, frontierMs?: number): Walk {
    return new Walk({ ...this.#parts, range: { ...this.#parts.range, low, high, frontierMs } });
  }

  /** Filters the next block, and fetches what that needs. It reads no record. */
  async prepare(sink: IndexSink = {}): Promise<void> {
    while (!this.isDone) {
      this.filter(sink);
      if (this.#state.kind !== 'fetching') return;
      await this.#state.fetch();
    }
  }

  /** Always advances, or fetches more of an archived block. */
  async step(sink: Sink): Promise<void> {
    // Now, since the indexer may fill a gap while the scan waits for its turn.
    this.filter(sink);
    const state = this.#state;
    switch (state.kind) {
      case 'idle':
        return;
      case 'fetching':
        return await this.#fetch(state);
      case 'testing':
        return await this.#testLines(state, sink);
      case 'reading':
        return await this.#read(state, sink);
    }
  }

  async #fetch({ fetch }: Fetching): Promise<void> {
    const ahead = spansToPrefetch(this.#parts.index, this.#left, this.#isBackward);
    await Promise.all([fetch(), ...ahead.map((span) => this.#walkOf(span).prepare())]);
  }

  async #read({ span, candidates }: Reading, sink: Sink): Promise<void> {
    await this.#left.step(span, candidates, (records, recordIndexes) =>
      this.#take(records, recordIndexes, sink),
    );
    this.#state = candidates === null ? IDLE : this.#readOrLeave(candidates);
  }

  async #testLines({ candidates, mask, untested }: Testing, sink: Sink): Promise<void> {
    const { query, request } = this.#parts;
    const { block } = candidates;
    await untested.step(block, candidates, (records, recordIndexes) => {
      const endMs = performance.now() + STEP_MS;
      const isSparse = areSparse(recordIndexes, records);
      const known = this.#knownVerdicts();
      return recordIndexes.every((recordIndex, done) => {
        const offset = records.offsetAt(recordIndex);
        let verdict = known.at(offset);
        if (verdict === UNSURE) verdict = query.lines?.verdictAt(records, recordIndex, isSparse) ?? UNSURE;
        known.settle(offset, verdict);
        mask[offset - block.from] = verdict;
        untested.pass(offset, offset + 1);
        return done % TESTS_IN_A_ROW !== 0 || performance.now() <= endMs;
      });
    });
    if (untested.hasLeft(candidates)) return;
    // If that fails, the matches are read again.
    if (has(mask, YES)) this.#withBlock(block, (open) => giveRows(sink, open, mask, this.#parts));
    this.#state = this.#readOrLeave(new Candidates(block, mask, request));
  }

  /**
   * Access control: true for a record that was logged before the reader's rights began, whatever time it
   * states. Also true for a compact line outside the period, which shows its time without being parsed.
   */
  #isRuledOut(records: Records, recordIndex: number): boolean {
    const { sinceMs, untilMs } = this.#parts.request;
    if (this.#readableSinceMs > 0 && records.logMsAt(recordIndex) < this.#readableSinceMs) return true;
    if (this.#candidates !== null || records.originAt(recordIndex) === null) return false;
    return records.timeMsAt(recordIndex) < sinceMs || records.timeMsAt(recordIndex) >= untilMs;
  }

  /** For one batch at a time. Another search with this query may have settled rows since the block was planned. */
  #knownVerdicts(): RowVerdicts {
    const { query, verdictsOf } = this.#parts;
    const block = this.#candidates?.block;
    const mask = block && verdictsOf?.(query)?.on(block);
    return new RowVerdicts(mask ?? UNSURE, block?.from ?? 0);
  }

  /** False if it ended early. */
  #take(records: Records, recordIndexes: readonly number[], sink: Sink): boolean {
    const { query, request, range, seesPodStates } = this.#parts;
    const candidates = this.#candidates;
    const isSparse = candidates !== null && areSparse(recordIndexes, records);
    const prefilter = isSparse || candidates?.hasUnsure === false || query.prefilter;
    const endMs = performance.now() + STEP_MS;
    const known = this.#knownVerdicts();
    let sieved = 0;
    for (const recordIndex of recordIndexes) {
      const offset = records.offsetAt(recordIndex);
      if (known.at(offset) === NO || !records.mayMatch(recordIndex, prefilter)) {
        known.settle(offset, NO);
        sieved += 1;
        if (sieved % SIEVED_IN_A_ROW !== 0 || performance.now() <= endMs) continue;
        this.#left.pass(offset, offset + 1);
        return false;
      }
      if (this.#isRuledOut(records, recordIndex)) continue;
      const entry = records.lazyEntryAt(recordIndex);
      const isInPeriod = entry.timeMs >= request.sinceMs && entry.timeMs < request.untilMs;
      const isTested = isInPeriod && (seesPodStates || !isPodState(entry, records, recordIndex));
      const isMatch = isTested && query.matches(entry);
      if (isTested) known.settle(offset, isMatch ? YES : NO);
      if (isTested) this.#parts.witness?.seeEntry(entry);
      // At once, since a scan that is postponed begins again with the first record that is left.
      this.#left.pass(offset, offset + 1);
      if ((isMatch && !sink.take(entry, records, recordIndex, range)) || performance.now() > endMs)
        return false;
    }
    return true;
  }
}
