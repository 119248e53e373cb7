// The lines with the highest or lowest values of a field. This is an aggregation: it keeps only the values and positions of the best
// matches, which mostly come from the columns, and reads those records when the response is written.
import type { OpenBlock } from '../blocks/block.ts';
import { type Entry, readerOf } from '../fields/entry.ts';
import { YES } from '../filter/match-mask.ts';
import type { Aggregation, Collector, Hit, OutputOf, PartitionState, Range } from '../protocol/types.ts';
import type { Quantity } from '../query/quantities.ts';
import type { Records } from '../records/records.ts';
import type { HitMaker } from '../scan/hits.ts';
import { Scanner } from '../scan/scanner.ts';
import type { WalkParts } from '../scan/walk.ts';
import { keysOf } from '../summaries/coded.ts';
import { Selection } from '../summaries/selection.ts';
import { type Aggregator, newestFirst } from './aggregator.ts';
import { type ByKind, mostFrequentKind, omissionsOf, quantityReaderOf, UNITS } from './measure.ts';

/** So many rows are read at once, because each may wait for the bucket. */
const ROWS_AT_ONCE = 8;

interface Candidate {
  /** The value, negated if the lowest come first. */
  readonly score: number;
  readonly timeMs: number;
  readonly range: Range;
  readonly offset: number;
}

/** Of equal values, the newest comes first. The order is total, so every logger chooses the same lines. */
const compare = (a: Candidate, b: Candidate): number =>
  b.score - a.score ||
  b.timeMs - a.timeMs ||
  b.range.topicTag - a.range.topicTag ||
  b.range.partition.index - a.range.partition.index ||
  b.offset - a.offset;

/** The best candidates so far. It holds up to twice its limit between two sorts. */
class Best {
  readonly #limit: number;
  #candidates: Candidate[] = [];
  /** No candidate after this one can be in the result. */
  #last: Pick<Candidate, 'score' | 'timeMs'> = { score: Number.NEGATIVE_INFINITY, timeMs: 0 };

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** An empty list that admits the same candidates. */
  fork(): Best {
    const fork = new Best(this.#limit);
    fork.#last = this.#last;
    return fork;
  }

  mayAdmit(score: number, timeMs: number): boolean {
    return score > this.#last.score || (score === this.#last.score && timeMs >= this.#last.timeMs);
  }

  add(candidate: Candidate): void {
    if (!this.mayAdmit(candidate.score, candidate.timeMs)) return;
    if (this.#candidates.push(candidate) >= 2 * this.#limit) this.sorted();
  }

  sorted(): readonly Candidate[] {
    this.#candidates = this.#candidates.sort(compare).slice(0, this.#limit);
    this.#last = this.#candidates[this.#limit - 1] ?? this.#last;
    return this.#candidates;
  }
}

const KINDS = Object.keys(UNITS) as Quantity['kind'][];

const byKind = <Value>(make: (kind: Quantity['kind']) => Value): ByKind<Value> => ({
  number: make('number'),
  duration: make('duration'),
  size: make('size'),
});

class Ranking implements Aggregator {
  readonly #field: string;
  readonly #read: (entry: Entry) => readonly string[];
  readonly #quantityOf: (value: string) => Quantity | null;
  readonly sign: number;
  /** Only the end of the search shows which kind is the most frequent. */
  readonly #best: ByKind<Best>;
  readonly #measured = byKind(() => 0);
  #matches = 0;
  /** The limit bounds its candidates to a few hundred kilobytes, so it needs no share of the heap and never shrinks. */
  readonly sizeBytes = 0;

  constructor({ field, isLowest, limit }: OutputOf<'ranking'>) {
    this.#field = field;
    this.#read = readerOf(field);
    this.#quantityOf = quantityReaderOf(field);
    this.sign = isLowest ? -1 : 1;
    this.#best = byKind(() => new Best(limit));
  }

  take(entry: Entry, records: Records, recordIndex: number, range: Range): boolean {
    this.#matches += 1;
    const scores: Partial<ByKind<number>> = {};
    for (const { kind, value } of this.#read(entry).flatMap((one) => this.#quantityOf(one) ?? [])) {
      this.#measured[kind] += 1;
      scores[kind] = Math.max(scores[kind] ?? Number.NEGATIVE_INFINITY, this.sign * value);
    }
    for (const kind of KINDS) {
      const score = scores[kind];
      if (score === undefined) continue;
      this.#best[kind].add({ score, timeMs: entry.timeMs, range, offset: records.offsetAt(recordIndex) });
    }
    return true;
  }

  takeRows(block: OpenBlock, mask: Uint8Array, range: Range): void {
    const selection = new Selection(block, mask);
    const field = selection.field(this.#field);
    const quantities = field.values.map((value) => (value ? this.#quantityOf(value) : null));
    const quantityAt = (place: number): Quantity | null => quantities[field.codes?.[place] ?? 0] ?? null;
    // Reading the times may throw DamagedBlock, so the block's candidates are kept apart until that is done.
    const found = byKind((kind) => this.#best[kind].fork());
    if (field.codes !== null) this.#findIn(block, selection, range, quantityAt, found);
    selection.count(keysOf(selection.mask, [field]), (place) => (_, count) => {
      const quantity = quantityAt(place);
      this.#matches += count;
      if (quantity !== null) this.#measured[quantity.kind] += count;
    });
    for (const kind of KINDS) for (const candidate of found[kind].sorted()) this.#best[kind].add(candidate);
  }

  /** Goes from the newest rows to the oldest, so that most ties lose without a look at their times. */
  #findIn(
    block: OpenBlock,
    { rows, mask }: Selection,
    range: Range,
    quantityAt: (place: number) => Quantity | null,
    found: ByKind<Best>,
  ): void {
    let place = mask.length - 1;
    for (const part of block.timedParts.toReversed()) {
      let timesMs: ArrayLike<number> | undefined;
      for (; place >= 0; place -= 1) {
        const row = rows === undefined ? place : (rows[place] as number);
        if (row < part.from) break;
        const quantity = mask[place] === YES ? quantityAt(place) : null;
        if (quantity === null) continue;
        const score = this.sign * quantity.value;
        const best = found[quantity.kind];
        if (!best.mayAdmit(score, part.maxMs)) continue;
        timesMs ??= part.timesMs();
        best.add({ score, timeMs: timesMs[row - part.from] as number, range, offset: block.head.from + row });
      }
    }
  }

  shrink(): void {}

  get candidates(): readonly Candidate[] {
    return this.#best[mostFrequentKind(this.#measured)].sorted();
  }

  result(): Aggregation {
    const kind = mostFrequentKind(this.#measured);
    return {
      unit: UNITS[kind],
      measured: this.#measured[kind],
      matches: this.#matches,
      ...omissionsOf(this.#field, this.#measured),
    };
  }
}

/** Empty if retention, compaction or an erasure has removed the record. */
async function hitsAt(parts: WalkParts, offset: number, measure: number, hitOf: HitMaker): Promise<Hit[]> {
  const { reader, range, query } = parts;
  const span = { from: offset, to: offset + 1 };
  const hits: Hit[] = [];
  await new Scanner(reader, range.partition, false, span).step(span, null, (records, recordIndexes) => {
    for (const recordIndex of recordIndexes) {
      const entry = records.lazyEntryAt(recordIndex);
      // Matching gives the entry the fields of the named groups.
      if (!query.matches(entry)) continue;
      const hit = hitOf(range, entry, records, recordIndex);
      hits.push({ ...hit, members: `${hit.members},"measure":${measure}` });
    }
    return true;
  });
  return hits;
}

export function rankingCollector(
  partitions: readonly WalkParts[],
  output: OutputOf<'ranking'>,
  hitOf: HitMaker,
  roomBytes: () => number,
): Collector {
  const ranking = new Ranking(output);
  const walks = newestFirst(partitions, ranking, roomBytes);
  // A walk in the bucket splits its range, but keeps the partition.
  const partsOf = new Map<PartitionState, WalkParts>(partitions.map((one) => [one.range.partition, one]));
  const atOnce = partitions.some(({ range }) => range.partition.hasLargeBatches) ? 1 : ROWS_AT_ONCE;
  const read = ({ range, offset, score }: Candidate): Promise<Hit[]> =>
    hitsAt(partsOf.get(range.partition) as WalkParts, offset, ranking.sign * score, hitOf);
  let unread: Candidate[] = [];
  return {
    ...walks,
    aggregation() {
      unread = [...ranking.candidates];
      return ranking.result();
    },
    async aggregatedHits() {
      // A call that outlasts its request must not take rows of the next one.
      const own = unread;
      let hits: Hit[] = [];
      while (hits.length === 0 && own.length > 0)
        hits = (await Promise.all(own.splice(0, atOnce).map(read))).flat();
      return hits;
    },
  };
}
