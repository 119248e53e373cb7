// Finds matches in the order of their events' times, although any offset may hold any time. The index bounds the times of each
// block, so the search reads the most promising piece first, and sends a match once no unread piece can hold an earlier one.
//
// It keeps only the first few matches. When those are sent and others were dropped, it starts a new pass after the last one.
//
// While the index is behind (unindexed.ts), certainty may take minutes. The search then ranks gaps as if clocks were nearly right. It
// sends rows by that rank once they fill the limit or its patience ends, and reports `mayHaveSkipped`.

import { binarySearch } from '../../../common/lib/binary-search.ts';
import type { OpenBlock } from '../blocks/block.ts';
import { nanosInMs } from '../fields/nanos.ts';
import {
  AHEAD_MS_MAX,
  type Collector,
  type Hit,
  type OutputOf,
  type SearchRequest,
  SHORT_AHEAD_MS,
  type Slice,
  type SortKey,
} from '../protocol/types.ts';
import { isOutside } from './candidates.ts';
import { CUTOFF_ROWS_MAX, Cutoff } from './cutoff.ts';
import { partsOfGap } from './event-times.ts';
import { type HitMaker, sizeOf, WAITING_BYTES_MAX, type WaitingHit, waitingHitOf } from './hits.ts';
import { ARCHIVED_AT_ONCE } from './prefetch.ts';
import { type Sink, Walk, type WalkParts } from './walk.ts';

/** The unread offsets [from, to) of a partition: a block of the index, or a gap without index. */
interface Piece {
  readonly kind: 'block' | 'gap';
  readonly parts: WalkParts;
  readonly from: number;
  readonly to: number;
  /** None of its events comes before this time in the order of the search. */
  readonly boundMs: number;
  /** Only for a gap while the index is behind: then this is its bound, and `boundMs` is only likely. */
  readonly sureMs?: number;
  /** Once it has begun. */
  walk?: Walk;
}

interface Match {
  readonly sortKey: SortKey;
  readonly hit: WaitingHit;
}

/** Each block that is filtered ahead holds a bit for each of its rows. */
const AHEAD_BLOCKS_MAX = 512;

/** Many topics each give a few matches, which are sent together up to this size. */
const SLICE_BYTES = 256 * 1024;

/** Waiting matches grow as they become rows, so a slice takes no more of them once its rows have this size. */
const RELEASED_BYTES_MAX = 2 * SLICE_BYTES;

/** Such a gap takes one read. */
const SHORT_GAP_OFFSETS = 256;

/** For the newest first: lowers the bounds of a piece whose records were all stored by `logMs`. */
function storedBy(piece: Piece, logMs: number): Piece {
  const sureMs = Math.min(piece.sureMs ?? piece.boundMs, logMs + AHEAD_MS_MAX);
  if (piece.kind === 'block' || piece.parts.hurryAtMs === undefined) return { ...piece, boundMs: sureMs };
  return { ...piece, sureMs, boundMs: Math.min(piece.boundMs, logMs + SHORT_AHEAD_MS) };
}

const sizeOfAll = (hits: readonly Hit[]): number => hits.reduce((sum, hit) => sum + sizeOf(hit), 0);

export class TimeSearch implements Collector {
  readonly #partitions: readonly WalkParts[];
  readonly #request: SearchRequest;
  readonly #hitOf: HitMaker;
  /** 1 for the oldest first, -1 for the newest. */
  readonly #sign: number;
  /** See `WalkParts`. */
  readonly #hurryAtMs: number | undefined;
  #mayHaveSkipped = false;
  #left: number;
  /** All matches up to this mark are sent. */
  #after: SortKey | null;
  /** The first match that this pass has dropped, or the end of the cutoff. It keeps none beyond it. */
  #dropped: SortKey | null = null;
  /** The times between those two marks. The walks share this object, and skip by it. */
  readonly #window = { isBackward: false, sinceMs: 0, untilMs: 0 };
  /** The most promising one last. */
  #pieces: Piece[] = [];
  /** In order. */
  readonly #kept: Match[] = [];
  #keptBytes = 0;
  /** The last slice had no room for all matches that may be sent. */
  #hasReadyMatches = false;
  #cutoff: Cutoff | null = null;
  /** About how many matches can be kept. */
  #fitting = Number.POSITIVE_INFINITY;
  /** `#left` when this pass began. */
  #leftBeforePass = Number.POSITIVE_INFINITY;

  constructor(
    partitions: readonly WalkParts[],
    request: SearchRequest,
    output: OutputOf<'rows-by-time'>,
    hitOf: HitMaker,
  ) {
    this.#partitions = partitions;
    this.#request = request;
    this.#hitOf = hitOf;
    this.#sign = request.isBackward ? -1 : 1;
    this.#hurryAtMs = partitions[0]?.hurryAtMs;
    this.#left = output.limit;
    this.#after = output.after;
    this.#beginPass();
  }

  async next(isOver: () => boolean, isLate: boolean): Promise<Omit<Slice, 'readBytes'>> {
    const hits = this.#release(isLate);
    for (let sizeBytes = sizeOfAll(hits); !this.#isDone && !isLate;) {
      if (hits.length > 0 && (sizeBytes >= SLICE_BYTES || !this.#isNextQuick)) break;
      await this.#step(isOver);
      const released = this.#release(false);
      hits.push(...released);
      sizeBytes += sizeOfAll(released);
      if (isOver()) break;
    }
    const left = this.#pieces.reduce((sum, { from, to }) => sum + to - from, this.#kept.length);
    const byTime = { after: this.#after, left: left + (this.#dropped === null ? 0 : 1) };
    const coverage = { mayHaveSkipped: this.#mayHaveSkipped, hasReadRecent: this.#hasReadRecent };
    return { hits, byTime, ...coverage, isDone: this.#isDone };
  }

  get #hasReadRecent(): boolean {
    const next = this.#pieces.at(-1);
    if (this.#hasReadyMatches) return false;
    return next?.sureMs !== undefined && this.#dropped === null && next.boundMs < this.#request.sinceMs;
  }

  /** Otherwise the matches so far are sent first, since a scan may take long and a bucket may fail. */
  get #isNextQuick(): boolean {
    const next = this.#pieces.at(-1);
    if (next === undefined || next.from < next.parts.range.partition.localFirst) return false;
    const isShort =
      next.kind === 'block' ? next.walk !== undefined : next.to - next.from <= SHORT_GAP_OFFSETS;
    return isShort && !this.#isBeyond(next, this.#dropped?.[0]);
  }

  get #isDone(): boolean {
    return this.#left === 0 || (this.#pieces.length + this.#kept.length === 0 && this.#dropped === null);
  }

  #precedes(one: SortKey, other: SortKey): boolean {
    for (let at = 0; at < one.length; at += 1)
      if (one[at] !== other[at]) return this.#sign * ((one[at] as number) - (other[at] as number)) < 0;
    return false;
  }

  #beginPass(): void {
    this.#dropped = null;
    this.#cutoff = this.#nextCutoff();
    this.#leftBeforePass = this.#left;
    // Smaller matches may follow. If not, the pass lowers it again.
    this.#fitting *= 2;
    this.#narrow();
    this.#pieces = this.#partitions
      .flatMap((parts) => this.#piecesOf(parts))
      .sort((one, other) => this.#sign * (other.boundMs - one.boundMs));
  }

  /** It spares a pass the matches that it would drop. */
  #nextCutoff(): Cutoff | null {
    const isFirst = this.#leftBeforePass === Number.POSITIVE_INFINITY;
    // If retention has removed the matches that the last pass counted, this one must reach further. In a hurry, a cutoff sends rows early.
    if (!isFirst && (this.#left === this.#leftBeforePass || this.#hurryAtMs !== undefined)) return null;
    const rows = Math.min(this.#left, this.#fitting);
    // One more, which shows that the search is not complete.
    return rows > CUTOFF_ROWS_MAX ? null : new Cutoff(this.#sign, rows + 1, this.#after?.[0] ?? null);
  }

  #narrow(): void {
    const { isBackward, sinceMs, untilMs } = this.#request;
    const [low, high] = isBackward ? [this.#dropped, this.#after] : [this.#after, this.#dropped];
    this.#window.isBackward = isBackward;
    this.#window.sinceMs = Math.max(sinceMs, low?.[0] ?? 0);
    this.#window.untilMs = Math.min(untilMs, (high?.[0] ?? untilMs) + 1);
  }

  /** The blocks and gaps of a partition whose times may reach into the window. */
  #piecesOf(parts: WalkParts): Piece[] {
    const { isBackward, sinceMs } = this.#window;
    const { low, high, frontierMs, times = [] } = parts.range;
    const pieces: Piece[] = [];
    let lastLogMs = (isBackward ? frontierMs : undefined) ?? Number.MAX_SAFE_INTEGER;
    for (const { from, to, block } of parts.index.piecesOf({ from: low, to: high })) {
      if (block !== null) {
        lastLogMs = block.firstLogMs;
        if (!isOutside(block, this.#window))
          pieces.push({ kind: 'block', parts, from, to, boundMs: isBackward ? block.maxMs : block.minMs });
      } else
        for (const span of partsOfGap({ from, to }, times, this.#window)) {
          const boundMs = isBackward ? span.maxMs : span.minMs;
          const gap: Piece = { kind: 'gap', parts, from: span.from, to: span.to, boundMs };
          pieces.push(isBackward ? storedBy(gap, lastLogMs) : gap);
        }
      // The archive may have thousands of older blocks.
      if (block?.key !== undefined && lastLogMs + AHEAD_MS_MAX < sinceMs) break;
    }
    return pieces.reverse();
  }

  #add(piece: Piece): void {
    const pieces = this.#pieces;
    const isBetter = (at: number): boolean =>
      this.#sign * ((pieces[at] as Piece).boundMs - piece.boundMs) < 0;
    pieces.splice(binarySearch(pieces.length, isBetter), 0, piece);
  }

  #isBeyond({ boundMs }: Piece, timeMs: number | undefined): boolean {
    return timeMs !== undefined && this.#sign * (boundMs - timeMs) > 0;
  }

  #walkOf(piece: Piece): Walk {
    const { parts, from: low, to: high } = piece;
    piece.walk ??= new Walk({ ...parts, request: this.#window, range: { ...parts.range, low, high } });
    return piece.walk;
  }

  /** Before a block is read, filters it and the blocks that overlap its matches in time, which may narrow the window. */
  #filterAhead(isOver: () => boolean): void {
    const next = this.#pieces.findLastIndex(({ kind }) => kind === 'block');
    let reachMs: number | undefined;
    const takeRows = (block: OpenBlock, mask: Uint8Array): void => {
      const lastMs = this.#count(block, mask);
      reachMs ??= lastMs;
    };
    for (let at = next; at >= Math.max(0, next - AHEAD_BLOCKS_MAX); at -= 1) {
      const piece = this.#pieces[at] as Piece;
      if (this.#isBeyond(piece, reachMs) || this.#isBeyond(piece, this.#dropped?.[0])) return;
      if (piece.kind === 'block' && piece.walk === undefined) this.#walkOf(piece).filter({ takeRows });
      if (reachMs === undefined || isOver()) return;
    }
  }

  /** If the next block is in the bucket, filters it together with those after it. */
  async #prepareAhead(): Promise<void> {
    const isDue = ({ kind, parts, to, walk }: Piece): boolean =>
      kind === 'block' && walk === undefined && to <= parts.range.partition.localFirst;
    const next = this.#pieces.slice(-ARCHIVED_AT_ONCE);
    if (next.length === 0 || !isDue(next.at(-1) as Piece)) return;
    const sink = { takeRows: (block: OpenBlock, mask: Uint8Array) => void this.#count(block, mask) };
    const due = next.filter((piece) => isDue(piece) && !this.#isBeyond(piece, this.#dropped?.[0]));
    await Promise.all(due.reverse().map((piece) => this.#walkOf(piece).prepare(sink)));
  }

  /** Gives the cutoff the sure matches of a block, which may narrow the window. Returns what `Cutoff.add` does. */
  #count(block: OpenBlock, mask: Uint8Array): number | undefined {
    const lastMs = this.#cutoff?.add(block, mask);
    const timeMs = this.#cutoff?.timeMs ?? null;
    const end: SortKey = [timeMs ?? 0, this.#sign * Number.MAX_SAFE_INTEGER, 0, 0, 0, 0];
    if (timeMs !== null && (this.#dropped === null || this.#precedes(end, this.#dropped)))
      this.#dropFrom(end);
    return lastMs;
  }

  #dropFrom(sortKey: SortKey): void {
    const kept = this.#kept;
    while (kept.length > 0 && !this.#precedes((kept.at(-1) as Match).sortKey, sortKey))
      this.#keptBytes -= (kept.pop() as Match).hit.leave();
    this.#dropped = sortKey;
    this.#narrow();
  }

  async #step(isOver: () => boolean): Promise<void> {
    const next = this.#pieces.at(-1);
    const isPassOver =
      this.#dropped !== null && (next === undefined || this.#isBeyond(next, this.#dropped[0]));
    if (this.#kept.length === 0 && isPassOver) this.#beginPass();
    await this.#prepareAhead();
    if (this.#cutoff !== null) this.#filterAhead(isOver);
    const piece = this.#pieces.pop();
    if (piece === undefined) return;
    const walk = this.#walkOf(piece);
    if (!walk.isDone) await walk.step(this.#sinkOf(piece.parts));
    if (walk.isDone) return;
    if (!this.#request.isBackward) return this.#add({ ...piece, walk, from: walk.position });
    this.#add(storedBy({ ...piece, walk, to: walk.position }, walk.frontierMs));
  }

  #sinkOf({ range }: WalkParts): Sink {
    return {
      take: (entry, records, recordIndex) => {
        const { topicTag, partition } = range;
        const sortKey: SortKey = [
          entry.timeMs,
          nanosInMs(entry),
          records.logMsAt(recordIndex),
          topicTag,
          partition.index,
          records.offsetAt(recordIndex),
        ];
        if (this.#after !== null && !this.#precedes(this.#after, sortKey)) return true;
        if (this.#dropped !== null && !this.#precedes(sortKey, this.#dropped)) return true;
        const wasWide = this.#dropped === null;
        this.#keep({ sortKey, hit: waitingHitOf(this.#hitOf, range, entry, records, recordIndex) });
        // After the first drop, a new step can skip most records of the block by their indexed times.
        return !wasWide || this.#dropped === null;
      },
    };
  }

  #keep(match: Match): void {
    const kept = this.#kept;
    const position = binarySearch(kept.length, (at) =>
      this.#precedes(match.sortKey, (kept[at] as Match).sortKey),
    );
    kept.splice(position, 0, match);
    this.#keptBytes += match.hit.enter();
    if (kept.length > this.#left) this.#dropFrom((kept.at(-1) as Match).sortKey);
    while (kept.length > 1 && this.#keptBytes > WAITING_BYTES_MAX) {
      this.#dropFrom((kept.at(-1) as Match).sortKey);
      this.#fitting = kept.length;
    }
  }

  /** No unread event comes before this time. Undefined if all are read. */
  get #sureMs(): number | undefined {
    const nextMs = this.#pieces.at(-1)?.boundMs;
    if (nextMs === undefined || this.#hurryAtMs === undefined) return nextMs;
    return this.#pieces.reduce((latest, { sureMs = 0 }) => Math.max(latest, sureMs), nextMs);
  }

  /** Whether rows may be sent by the likely bounds. */
  get #isHurried(): boolean {
    if (this.#hurryAtMs === undefined) return false;
    const isFull = this.#dropped !== null || this.#kept.length >= this.#left;
    return isFull || this.#mayHaveSkipped || performance.now() >= this.#hurryAtMs;
  }

  #countKeptBefore(timeMs: number | undefined): number {
    const kept = this.#kept;
    if (timeMs === undefined) return kept.length;
    return binarySearch(kept.length, (at) => this.#sign * ((kept[at] as Match).sortKey[0] - timeMs) >= 0);
  }

  /** Takes the matches that no unread piece can precede, or all of them, and moves `#after`. */
  #release(all: boolean): Hit[] {
    const next = this.#pieces.at(-1);
    const sureMs = this.#sureMs;
    const count = all ? this.#kept.length : this.#countKeptBefore(this.#isHurried ? next?.boundMs : sureMs);
    const hits: Hit[] = [];
    // No slice follows a late one.
    for (let room = all ? WAITING_BYTES_MAX : RELEASED_BYTES_MAX; hits.length < count && room > 0;) {
      const hit = (this.#kept[hits.length] as Match).hit.make();
      hits.push(hit);
      room -= sizeOf(hit);
    }
    this.#hasReadyMatches = hits.length < count;
    this.#mayHaveSkipped ||= hits.length > this.#countKeptBefore(sureMs);
    const released = this.#kept.splice(0, hits.length);
    for (const { hit } of released) this.#keptBytes -= hit.leave();
    this.#left -= released.length;
    this.#after = released.at(-1)?.sortKey ?? this.#after;
    // Without a match, the cursor still moves up to the next piece. Not in a gap: a search from that cursor would read all of it again.
    if (
      !this.#hasReadyMatches &&
      this.#dropped === null &&
      next?.kind === 'block' &&
      next.boundMs === sureMs
    ) {
      // The next round begins at the cursor, so it must not pass the start of this one.
      const { isBackward, sinceMs } = this.#request;
      const edgeMs = isBackward ? Math.max(next.boundMs + 1, sinceMs) : next.boundMs;
      const edge: SortKey = [edgeMs, 0, 0, 0, 0, 0];
      if (this.#after === null || this.#precedes(this.#after, edge)) this.#after = edge;
    }
    this.#narrow();
    return hits;
  }
}
