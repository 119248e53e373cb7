// The lines before and after one record that come from its source, in stored order.
//
// A line with neither a source nor a time, as in a stack trace, continues the line before it. So the search looks for the lines that
// name the source, where the index helps, and then reads on from each. It collects offsets first, and then reads their rows.
import { LoggerError } from '../../../common/errors.ts';
import type { Entry } from '../fields/entry.ts';
import { forRows, YES } from '../filter/match-mask.ts';
import type { Aggregation, Collector, Hit, OutputOf, Slice } from '../protocol/types.ts';
import type { Records } from '../records/records.ts';
import { type ContextKey, type KeyReader, keyReaderOf, queryFor } from './context-key.ts';
import { type HitMaker, sizeOf, WAITING_BYTES_MAX } from './hits.ts';
import { Walk, type WalkParts } from './walk.ts';

/** A line is continued for at most so many offsets, by lines that were stored at most so much later. */
const TRACE_OFFSETS_MAX = 1000;
const TRACE_MS_MAX = 10_000;
/** Without an index, to parse this many records between two rows costs less than to read their batch again. */
const NEAR_OFFSETS = 200;

const EVERY_LINE: WalkParts['query'] = { matches: () => true, prefilter: true, filterBlock: () => YES };

/** Where there is an index, it leaves only these offsets. */
function linesAt(offsets: readonly number[]): WalkParts['query'] {
  const filterBlock: WalkParts['query']['filterBlock'] = ({ block: { head } }) => {
    const mask = forRows(head.rows);
    for (const offset of offsets)
      if (offset >= head.from && offset < head.from + head.rows) mask[offset - head.from] = YES;
    return mask;
  };
  return { ...EVERY_LINE, filterBlock };
}

/** A line that continues no other. */
interface Head {
  readonly offset: number;
  readonly logMs: number;
  /** False if the next line is known to be another head. */
  readonly mayContinue: boolean;
}

/** Returns false if it wants no more lines. */
type Visit = (entry: Entry, records: Records, recordIndex: number) => boolean;
/** Pauses after each step of a walk. */
type Steps<Result = void> = AsyncGenerator<void, Result, void>;

export class ContextSearch implements Collector {
  readonly #parts: WalkParts;
  readonly #output: OutputOf<'context'>;
  readonly #hitOf: HitMaker;
  readonly #sourceOf: KeyReader;
  #source: ContextKey = [];
  /** Of the line that names the source: the record, or the line that it continues. */
  #headOffset: number;
  /** The offsets that were found, the nearest first. */
  readonly #before: number[] = [];
  readonly #after: number[] = [];
  /** The two directions take turns, so each gets its share if time runs out. */
  readonly #looking: Steps[] = [];
  /** The offsets whose rows are left to send, once the looking has ended. */
  #unsent: number[] | null = null;

  /** Rejects with offset-gone. */
  static async around(
    parts: WalkParts,
    output: OutputOf<'context'>,
    hitOf: HitMaker,
  ): Promise<ContextSearch> {
    const search = new ContextSearch(parts, output, hitOf);
    await search.#begin();
    return search;
  }

  private constructor(parts: WalkParts, output: OutputOf<'context'>, hitOf: HitMaker) {
    this.#parts = parts;
    this.#output = output;
    this.#hitOf = hitOf;
    this.#headOffset = output.offset;
    this.#sourceOf = keyReaderOf(output.same);
  }

  /** Finds the source: that of the record, or of the line that it continues. */
  async #begin(): Promise<void> {
    const { offset } = this.#output;
    let logMs: number | null = null;
    const steps = this.#walk(
      offset - TRACE_OFFSETS_MAX,
      offset + 1,
      true,
      EVERY_LINE,
      (entry, records, recordIndex) => {
        if (logMs === null && records.offsetAt(recordIndex) !== offset) return false;
        logMs ??= records.logMsAt(recordIndex);
        if (logMs - records.logMsAt(recordIndex) > TRACE_MS_MAX) return false;
        this.#source = this.#sourceOf(entry);
        this.#headOffset = records.offsetAt(recordIndex);
        return this.#continues(entry, records, recordIndex);
      },
    );
    while (!(await steps.next()).done);
    if (logMs === null) {
      const { first, commit } = this.#parts.range.partition;
      throw new LoggerError('offset-gone', `the record at offset ${offset} was deleted`, {
        extra: { first, commit },
      });
    }
    const query = queryFor(this.#source, this.#sourceOf);
    this.#looking.push(this.#lookBack(query), this.#lookAhead(query));
  }

  #continues(entry: Entry, records: Records, recordIndex: number): boolean {
    return (
      entry.timeField < 0 &&
      entry.timeMs === records.recordMsAt(recordIndex) &&
      this.#sourceOf(entry).length === 0
    );
  }

  #walkOf(low: number, high: number, isBackward: boolean, query: WalkParts['query']): Walk {
    const { range, request } = this.#parts;
    const clipped = { ...range, low: Math.max(low, range.low), high: Math.min(high, range.high) };
    return new Walk({ ...this.#parts, request: { ...request, isBackward }, query, range: clipped });
  }

  async *#walk(
    low: number,
    high: number,
    isBackward: boolean,
    query: WalkParts['query'],
    visit: Visit,
  ): Steps {
    const walk = this.#walkOf(low, high, isBackward, query);
    let wantsMore = true;
    const take: Visit = (...line) => {
      wantsMore = visit(...line);
      return wantsMore;
    };
    while (wantsMore && !walk.isDone) {
      await walk.step({ take });
      yield;
    }
  }

  /** Calls `take` with the offsets of each head of the source and of the lines that continue it, until it returns false. */
  async *#events(
    [low, high]: readonly [number, number],
    isBackward: boolean,
    query: WalkParts['query'],
    take: (offsets: readonly number[]) => boolean,
  ): Steps {
    const walk = this.#walkOf(low, high, isBackward, query);
    let wantsMore = true;
    while (wantsMore && !walk.isDone) {
      const continued: Head[] = [];
      await walk.step({
        take: (_, records, recordIndex) => {
          const head = this.#headAt(records, recordIndex);
          if (head.mayContinue) continued.push(head);
          else wantsMore = take([head.offset]);
          return wantsMore && !head.mayContinue;
        },
      });
      for (const head of continued) wantsMore = take(yield* this.#traceOf(head));
      yield;
    }
  }

  #headAt(records: Records, recordIndex: number): Head {
    const next = recordIndex + 1;
    // Without a source, continuing lines match as heads do.
    const mayContinue =
      this.#source.length > 0 &&
      (next === records.count || this.#continues(records.entryAt(next), records, next));
    return { offset: records.offsetAt(recordIndex), logMs: records.logMsAt(recordIndex), mayContinue };
  }

  async *#traceOf({ offset, logMs }: Head): Steps<number[]> {
    const offsets = [offset];
    yield* this.#walk(
      offset + 1,
      offset + 1 + TRACE_OFFSETS_MAX,
      false,
      EVERY_LINE,
      (entry, records, recordIndex) => {
        if (
          records.logMsAt(recordIndex) - logMs > TRACE_MS_MAX ||
          !this.#continues(entry, records, recordIndex)
        )
          return false;
        offsets.push(records.offsetAt(recordIndex));
        return true;
      },
    );
    return offsets;
  }

  async *#lookBack(query: WalkParts['query']): Steps {
    const { offset, before } = this.#output;
    if (before === 0) return;
    yield* this.#events([0, offset], true, query, (offsets) => {
      this.#before.push(...offsets.filter((one) => one < offset).reverse());
      return this.#before.length < before;
    });
  }

  async *#lookAhead(query: WalkParts['query']): Steps {
    const { offset, after } = this.#output;
    if (after === 0) return;
    yield* this.#events([this.#headOffset, this.#parts.range.high], false, query, (offsets) => {
      this.#after.push(...offsets.filter((one) => one > offset));
      return this.#after.length < after;
    });
  }

  async next(isOver: () => boolean, isLate: boolean): Promise<Omit<Slice, 'readBytes'>> {
    while (this.#looking.length > 0 && !isLate) {
      const steps = this.#looking.shift() as Steps;
      if (!(await steps.next()).done) this.#looking.push(steps);
      if (isOver()) return { hits: [], isDone: false };
    }
    const { offset, before, after } = this.#output;
    this.#unsent ??= [...this.#before.slice(0, before).reverse(), offset, ...this.#after.slice(0, after)];
    const hits = await this.#read(this.#unsent);
    return { hits, isDone: this.#unsent.length === 0 };
  }

  /** Takes some offsets from the start of `unsent`, and returns the rows of those that still exist. */
  async #read(unsent: number[]): Promise<Hit[]> {
    const hits: Hit[] = [];
    let sizeBytes = 0;
    const walk = this.#walkOf(unsent[0] as number, (unsent.at(-1) as number) + 1, false, linesAt(unsent));
    await walk.step({
      take: (entry, records, recordIndex) => {
        const offset = records.offsetAt(recordIndex);
        if (unsent.includes(offset)) {
          const hit = this.#hitOf(this.#parts.range, entry, records, recordIndex);
          hits.push(hit);
          sizeBytes += sizeOf(hit);
        }
        const next = unsent.find((one) => one > offset) ?? offset;
        const isNear = next - offset < NEAR_OFFSETS || this.#parts.index.blockAt(offset) !== null;
        return sizeBytes < WAITING_BYTES_MAX / 4 && isNear;
      },
    });
    unsent.splice(0, unsent.findLastIndex((one) => one < walk.position) + 1);
    return hits;
  }

  aggregation(): Aggregation {
    const source = this.#source.map(({ name, value }) => ({ name, value: value.toWellFormed() }));
    return { source, complete: this.#looking.length === 0 };
  }
}
