// Counts the matches by pattern and over time, and compares them with an earlier period. In a block, it reads one record of each pattern
// as its example, and takes the others from the index. When its memory is full, it joins families for good, which keeps their counts
// exact. Only if that does not help, it forgets the rarer half of the patterns.
import {
  LEVELS,
  type Level,
  type SearchPattern,
  type SearchPatterns,
} from '../../../common/contract/search.ts';
import { memoized } from '../../../common/lib/bounded-cache.ts';
import type { OpenBlock } from '../blocks/block.ts';
import { MISSING } from '../blocks/layout.ts';
import type { Entry } from '../fields/entry.ts';
import { MASK } from '../fields/mask.ts';
import { NO, UNSURE, YES } from '../filter/match-mask.ts';
import { ANY_WORD, fitsWords, PATTERNS, type PatternReader, patternQueryOf } from '../filter/patterns.ts';
import type { Aggregation, OutputOf, Range } from '../protocol/types.ts';
import type { Records } from '../records/records.ts';
import { rowSourceOf } from '../scan/hits.ts';
import { codedOf, keepKnown } from '../summaries/coded.ts';
import { knownSizes } from '../summaries/selection.ts';
import { forEachRun } from '../summaries/tally.ts';
import { type Aggregator, compareTexts, copyOf } from './aggregator.ts';
import { countWords, familiesOf, type Words } from './families.ts';
import { stepMsOf } from './groups.ts';
import type { Sample } from './sample.ts';

export type PatternsPlan = Pick<OutputOf<'patterns'>, 'limit' | 'timing' | 'compared' | 'sort'> & {
  /** Instead of `timing`: buckets with fixed edges, for both periods. It never falls as the time rises. */
  readonly bucketOf?: (timeMs: number) => number;
  readonly reader?: PatternReader;
  /** Patterns with less worth are forgotten first, however frequent they are. */
  readonly worthOf?: (pattern: string) => number;
  readonly causeOf?: (example: Entry) => string;
  /** Examples that the index finds on the volume get UNREAD_LINE, and the caller reads those that it needs. */
  readonly defersExamples?: boolean;
  readonly sample?: Sample | undefined;
};

export const UNREAD_LINE = '';

/** The records of one pattern or family. */
interface Tally {
  count: number;
  /** Of their lines as they were written. 0 unless the plan sorts by it. */
  bytes: number;
  /** In the earlier period. */
  before: number;
  /** By the bucket's number. */
  cells: Map<number, number>;
  /** A record with the highest level, and the index of that level in LEVELS. Null until such a record was read. */
  example: SearchPattern['example'] | null;
  exampleRank: number;
  cause?: string | undefined;
  /** It was found after others like it were forgotten. Most such patterns have one record, so only a second one becomes an example. */
  mayBeRare?: boolean;
  /** It has records in a topic that has lost lines of the earlier period, so `before` may be too low. */
  mayLackBefore?: boolean;
}

/** A tally while one block is counted. */
interface BlockTally {
  readonly tally: Tally;
  /** The rows of the present run of time, which the tally lacks so far. */
  inRun: number;
  /** The highest level among the rows that are left to be read as examples. */
  askedRank: number;
}

export interface RankedPattern extends Tally {
  /** With ANY_WORD where a family varies. */
  readonly text: string;
  readonly pattern: string;
  readonly level: Level | undefined;
  readonly example: SearchPattern['example'];
}

/** What each takes of V8's heap, roughly. */
const BYTES = { tally: 500, example: 200, character: 2, cell: 40 } as const;
const EXAMPLE_CHARS_MAX = 1024;
/** Beyond this growth within one block, the rest is read record by record, and then the patterns can shrink. */
const BLOCK_GROWTH_BYTES_MAX = 4 * 1024 * 1024;
/** Each new pattern is compared with all families that are joined for good. */
const JOINED_MAX = 200;
/** A pattern is rising if it has so many times the records that its earlier rate predicts, and at least so many more. */
export const RISING = { factor: 3, more: 10 } as const;
/** Below the rank of a record without a level. */
const UNREAD = -2;
const CHANGES = ['new', 'rising', undefined] as const;

const rankOf = (level: string | null): number => (LEVELS as readonly (string | null)[]).indexOf(level);
const newTally = (): Tally => ({
  count: 0,
  bytes: 0,
  before: 0,
  cells: new Map(),
  example: null,
  exampleRank: UNREAD,
});
const needsExample = (tally: Tally, rank: number, earlier: number): boolean =>
  rank > tally.exampleRank && (earlier > 0 || !tally.mayBeRare);
const exampleBytes = ({ example, cause = '' }: Tally): number =>
  example === null ? 0 : BYTES.example + BYTES.character * (example.line.length + cause.length);

const unreadExampleOf = (
  { topic, partition }: Range,
  offset: number,
  time: number,
): SearchPattern['example'] => ({
  ...(topic !== undefined && { topic }),
  partition: partition.index,
  offset,
  time,
  line: UNREAD_LINE,
});

export function exampleOf(
  entry: Entry,
  records: Records,
  recordIndex: number,
  range: Range,
): SearchPattern['example'] {
  const source = rowSourceOf(entry);
  return {
    ...unreadExampleOf(range, records.offsetAt(recordIndex), entry.timeMs),
    line: copyOf(entry.line.slice(0, EXAMPLE_CHARS_MAX)),
    ...(source && { source: source as NonNullable<SearchPattern['example']['source']> }),
  };
}

export function sumOf(tallies: readonly Tally[]): Tally {
  if (tallies.length === 1) return tallies[0] as Tally;
  const sum = newTally();
  for (const { count, bytes, before, cells, example, exampleRank, cause, mayLackBefore } of tallies) {
    if (mayLackBefore) sum.mayLackBefore = true;
    sum.count += count;
    sum.bytes += bytes;
    sum.before += before;
    for (const [bucket, more] of cells) sum.cells.set(bucket, (sum.cells.get(bucket) ?? 0) + more);
    if (exampleRank > sum.exampleRank) Object.assign(sum, { example, exampleRank, cause });
  }
  return sum;
}

export class Patterns implements Aggregator {
  readonly #plan: PatternsPlan;
  readonly #reader: PatternReader;
  /** Earlier records get no bucket, and are no example. */
  readonly #sinceMs: number;
  #tallies = new Map<string, Tally>();
  /** Each member of such a family begins with `start`. */
  readonly #joined: { readonly words: Words; readonly start: string; readonly tally: Tally }[] = [];
  #stepMs = 1;
  #minMs = Number.POSITIVE_INFINITY;
  #maxMs = Number.NEGATIVE_INFINITY;
  readonly #matches = { count: 0, before: 0 };
  /** A pattern of at most this worth that was forgotten and found again may lack so many records of the earlier period. */
  readonly #lost = { worth: -1, before: 0 };
  isExact = true;
  sizeBytes = 0;

  constructor(plan: PatternsPlan) {
    this.#plan = plan;
    this.#reader = plan.reader ?? PATTERNS;
    this.#sinceMs =
      plan.compared === null || plan.bucketOf ? Number.NEGATIVE_INFINITY : plan.compared.untilMs;
    for (const timeMs of plan.timing.span) this.#cover(timeMs);
  }

  readonly #bucketOf = (timeMs: number): number =>
    timeMs < this.#sinceMs
      ? Number.NEGATIVE_INFINITY
      : (this.#plan.bucketOf?.(timeMs) ?? Math.floor(timeMs / this.#stepMs));

  get #all(): Tally[] {
    return [...this.#tallies.values(), ...this.#joined.map(({ tally }) => tally)];
  }

  /** Widens the buckets until they reach this time too. */
  #cover(timeMs: number): void {
    if (this.#plan.bucketOf !== undefined || (timeMs >= this.#minMs && timeMs <= this.#maxMs)) return;
    this.#minMs = Math.min(this.#minMs, timeMs);
    this.#maxMs = Math.max(this.#maxMs, timeMs);
    const fineMs = this.#stepMs;
    this.#stepMs = stepMsOf(this.#minMs, this.#maxMs, this.#plan.timing.buckets, fineMs);
    if (this.#stepMs === fineMs) return;
    for (const tally of this.#all) {
      const cells = new Map<number, number>();
      for (const [number, count] of tally.cells) {
        const bucket = Math.floor((number * fineMs) / this.#stepMs);
        cells.set(bucket, (cells.get(bucket) ?? 0) + count);
      }
      this.sizeBytes -= BYTES.cell * (tally.cells.size - cells.size);
      tally.cells = cells;
    }
  }

  #tallyOf(pattern: string): Tally {
    const known = this.#tallies.get(pattern);
    if (known !== undefined) return known;
    const length = this.#joined.length === 0 ? 0 : countWords(pattern);
    const similar = this.#joined.filter(
      (one) => one.words.length === length && pattern.startsWith(one.start),
    );
    const words = similar.length === 0 ? [] : pattern.split(' ');
    const family = similar.find((one) => fitsWords(one.words, words));
    if (family !== undefined) return family.tally;
    const tally = newTally();
    tally.mayBeRare = (this.#plan.worthOf?.(pattern) ?? 0) <= this.#lost.worth;
    this.#tallies.set(copyOf(pattern), tally);
    this.sizeBytes += BYTES.tally + BYTES.character * pattern.length;
    return tally;
  }

  #count(tally: Tally, timeMs: number, count: number, { topicTag }: Range): void {
    if (this.#plan.compared?.deletedTags?.has(topicTag)) tally.mayLackBefore = true;
    const period = timeMs < (this.#plan.compared?.untilMs ?? Number.NEGATIVE_INFINITY) ? 'before' : 'count';
    tally[period] += count;
    this.#matches[period] += count;
    if (timeMs < this.#sinceMs) return;
    this.#cover(timeMs);
    const bucket = this.#bucketOf(timeMs);
    if (!tally.cells.has(bucket)) this.sizeBytes += BYTES.cell;
    tally.cells.set(bucket, (tally.cells.get(bucket) ?? 0) + count);
  }

  take(entry: Entry, records: Records, recordIndex: number, range: Range): boolean {
    const tally = this.#tallyOf(this.#reader.ofEntry(entry));
    const weight = this.#plan.sample?.weightAt(range, records.offsetAt(recordIndex)) ?? 1;
    this.#count(tally, entry.timeMs, weight, range);
    if (this.#plan.sort === 'bytes') tally.bytes += weight * Buffer.byteLength(entry.line);
    if (entry.timeMs < this.#sinceMs || !needsExample(tally, rankOf(entry.level), tally.count - weight))
      return true;
    this.#setExample(
      tally,
      rankOf(entry.level),
      exampleOf(entry, records, recordIndex, range),
      this.#plan.causeOf?.(entry),
    );
    return true;
  }

  #setExample(tally: Tally, rank: number, example: SearchPattern['example'], cause?: string): void {
    this.sizeBytes -= exampleBytes(tally);
    tally.exampleRank = rank;
    tally.example = example;
    tally.cause = cause;
    this.sizeBytes += exampleBytes(tally);
  }

  takeRows(block: OpenBlock, mask: Uint8Array, range: Range): void {
    const { sample, defersExamples } = this.#plan;
    const patternAt = this.#reader.ofBlock(block);
    const levels = codedOf(block, 'level');
    const parts = block.timedParts;
    const maxBytes = this.sizeBytes + BLOCK_GROWTH_BYTES_MAX;
    const ranks = levels.values.map((level) => rankOf(level ?? null));
    const inBlock = new Map<Tally, BlockTally>();
    const blockTallyOf = memoized((pattern): BlockTally | null => {
      const tally = this.sizeBytes > maxBytes ? this.#tallies.get(pattern) : this.#tallyOf(pattern);
      if (tally === undefined) return null;
      // The patterns of a family share their tally.
      if (!inBlock.has(tally)) inBlock.set(tally, { tally, inRun: 0, askedRank: UNREAD });
      return inBlock.get(tally) as BlockTally;
    });
    keepKnown(mask, levels);
    const sizes = this.#plan.sort === 'bytes' ? knownSizes(block, mask) : null;
    const runs: [from: number, to: number, timeMs: number][] = [];
    forEachRun(parts, mask, this.#bucketOf, (...run) => runs.push(run));
    // Only now, when no read of the block can fail any more.
    sample?.thin(block.head, mask, runs, range);
    // As in a scan, the newest record becomes the example.
    for (const [from, to, timeMs] of runs.reverse()) {
      const counted: BlockTally[] = [];
      for (let row = to - 1; row >= from; row -= 1) {
        if (mask[row] !== YES) continue;
        mask[row] = UNSURE;
        const pattern = patternAt(row);
        const own = pattern === undefined ? null : blockTallyOf(pattern);
        if (own === null) continue;
        const { tally } = own;
        const rank = ranks[levels.codes?.[row] ?? MISSING] as number;
        const isDue = timeMs >= this.#sinceMs && needsExample(tally, rank, tally.count + own.inRun);
        const offset = block.head.from + row;
        if (isDue && defersExamples && offset >= range.partition.localFirst)
          this.#setExample(tally, rank, unreadExampleOf(range, offset, timeMs));
        else if (isDue && rank > own.askedRank) {
          own.askedRank = rank;
          continue;
        }
        if (own.inRun === 0) counted.push(own);
        const weight = sample?.weightAt(range, offset) ?? 1;
        own.inRun += weight;
        if (sizes !== null) tally.bytes += weight * (sizes[row] as number);
        mask[row] = NO;
      }
      for (const own of counted) {
        this.#count(own.tally, timeMs, own.inRun, range);
        own.inRun = 0;
      }
    }
  }

  #families(): { words: Words; members: readonly string[]; tally: Tally }[] {
    const taken = this.#joined.map(({ words }) => words);
    return Array.from(familiesOf(this.#tallies.keys(), taken), ({ words, members }) => ({
      words: members.length === 1 ? [] : words,
      members,
      tally: sumOf(members.map((member) => this.#tallies.get(member) as Tally)),
    }));
  }

  shrink(): void {
    const { sizeBytes } = this;
    const room = JOINED_MAX - this.#joined.length;
    const families = room === 0 ? [] : this.#families().filter(({ members }) => members.length > 1);
    families.sort((a, b) => b.members.length - a.members.length);
    for (const { words, members, tally } of families.slice(0, room)) {
      for (const member of members) this.#tallies.delete(member);
      this.#joined.push({ words, start: words.slice(0, words.indexOf(ANY_WORD)).join(' '), tally });
    }
    this.#weigh();
    // A small gain would only lead here again.
    if (this.sizeBytes < 0.75 * sizeBytes) return;
    const { worthOf = () => 0 } = this.#plan;
    const kept = [...this.#tallies].sort(
      ([one, a], [other, b]) =>
        worthOf(other) - worthOf(one) || b.bytes - a.bytes || b.count - a.count || b.before - a.before,
    );
    const [mostWorthy] = kept[kept.length >> 1] ?? [];
    this.#lost.worth = Math.max(this.#lost.worth, mostWorthy === undefined ? Infinity : worthOf(mostWorthy));
    const lost = kept.splice(kept.length >> 1).map(([, tally]) => tally);
    if (lost.length === 0)
      lost.push(...this.#joined.splice(this.#joined.length >> 1).map(({ tally }) => tally));
    this.#lost.before += lost.reduce((most, { before }) => Math.max(most, before), 0);
    this.#tallies = new Map(kept);
    this.isExact = false;
    this.#weigh();
  }

  #weigh(): void {
    this.sizeBytes = 0;
    for (const pattern of this.#tallies.keys()) this.sizeBytes += BYTES.character * pattern.length;
    for (const tally of this.#all)
      this.sizeBytes += BYTES.tally + BYTES.cell * tally.cells.size + exampleBytes(tally);
  }

  /** The largest first, by the plan's `sort`. A pattern is left out until its example has been read. */
  ranked(): RankedPattern[] {
    return [...this.#families(), ...this.#joined.map((one) => ({ ...one, members: [] }))]
      .filter(({ tally }) => tally.example !== null)
      .map(({ words, members, tally }) => {
        const text = members.length === 1 ? (members[0] as string) : words.join(' ');
        return {
          ...tally,
          text,
          pattern: text.replaceAll(ANY_WORD, MASK),
          level: LEVELS[tally.exampleRank],
        } as RankedPattern;
      })
      .sort((a, b) => b.bytes - a.bytes || b.count - a.count || compareTexts(a.text, b.text));
  }

  protected changeOf({ text, count, before, mayLackBefore }: RankedPattern): SearchPattern['change'] {
    const { compared, worthOf = () => 0 } = this.#plan;
    if (compared === null || mayLackBefore) return undefined;
    const beforeMax = before + (worthOf(text) > this.#lost.worth ? 0 : this.#lost.before);
    if (beforeMax === 0) return 'new';
    const expected = beforeMax * compared.lengthRatio;
    return count >= RISING.factor * expected && count >= expected + RISING.more ? 'rising' : undefined;
  }

  /** Until the search is complete, each pattern would look new. */
  result(isComplete = true): Aggregation {
    const { limit, compared } = this.#plan;
    const stepMs = this.#stepMs;
    const isEmpty = this.#minMs > this.#maxMs;
    const first = isEmpty ? 0 : Math.floor(this.#minMs / stepMs);
    const length = isEmpty ? 0 : Math.floor(this.#maxMs / stepMs) - first + 1;
    const ranked = this.ranked()
      .map((one) => ({ ...one, change: isComplete ? this.changeOf(one) : undefined }))
      .sort((a, b) => CHANGES.indexOf(a.change) - CHANGES.indexOf(b.change));
    const patterns = ranked
      .slice(0, limit)
      .map(({ text, pattern, count, bytes, level, cells, example, before, change }) => ({
        pattern,
        query: patternQueryOf(text),
        count,
        ...(this.#plan.sort === 'bytes' && { bytes }),
        ...(level && { level }),
        trend: Array.from({ length }, (_, at) => cells.get(first + at) ?? 0),
        example,
        ...(compared && { before }),
        ...(change && { change }),
      }));
    const sampled = this.#plan.sample?.isUsed && { sampled: true, exact: false };
    return {
      patterns,
      patternCount: ranked.length,
      startTime: first * stepMs,
      stepMs,
      ...this.totals,
      ...sampled,
    };
  }

  protected get totals(): Pick<SearchPatterns, 'compared' | 'exact' | 'matches'> {
    const { compared } = this.#plan;
    const earlier = compared && {
      since: compared.sinceMs,
      until: compared.untilMs,
      matches: this.#matches.before,
    };
    return { ...(earlier && { compared: earlier }), exact: this.isExact, matches: this.#matches.count };
  }
}
