// Bounds the times of a partition's events, from the heads of its blocks or from its newest batches. host/time-bounds.ts keeps the results,
// and a search by time uses them where there is no block.
import { batchesOf } from '../../../common/batch/index.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import type { Steps } from '../../../common/lib/turns.ts';
import type { SearchedIndex } from '../blocks/searched-index.ts';
import type { Span } from '../blocks/spans.ts';
import { USUAL_READING } from '../fields/reading.ts';
import {
  AHEAD_MS_MAX,
  type FoundTimes,
  type PartitionState,
  type Period,
  type TimedSpan,
} from '../protocol/types.ts';
import { Records } from '../records/records.ts';
import { isOutside } from './candidates.ts';
import { endOf } from './reads.ts';

const ANY_TIMES: TimedSpan = { to: Number.POSITIVE_INFINITY, minMs: 0, maxMs: Number.POSITIVE_INFINITY };
/** Each part of a gap costs a read. The newest has so many offsets, and each older one this many times as many. */
const FIRST_PART_OFFSETS = 4;
const PART_GROWTH = 16;

type Bounds = Record<'minMs' | 'maxMs', number>;
type GapPart = Bounds & Record<keyof Span, number>;

/** For the records up to the end of the last block. Null if there is no block. */
export function* timesInIndex(
  index: SearchedIndex,
  { first, commit }: PartitionState,
): Steps<FoundTimes | null> {
  let times: FoundTimes | null = null;
  for (const { to, block } of index.piecesOf({ from: first, to: commit })) {
    if (block !== null) {
      times ??= { to, minMs: block.minMs, maxMs: block.maxMs, firstLogMs: 0 };
      widen(times, block.minMs, block.maxMs);
      times.firstLogMs = block.firstLogMs;
    } else if (times !== null) {
      widen(times, 0, times.firstLogMs + AHEAD_MS_MAX);
      times.firstLogMs = 0;
    }
    yield;
  }
  return times;
}

/** For consecutive batches. Only a pod's compact line shows its time without being parsed. Any other record may have any time. */
export async function timesInBatches(batches: Buffer): Promise<FoundTimes> {
  const times = { to: 0, minMs: Number.MAX_SAFE_INTEGER, maxMs: 0, firstLogMs: 0 };
  for (const { header, bytes } of batchesOf(batches)) {
    if (loopShare.spent()) await loopShare.turn();
    using records = await Records.of(bytes, header, USUAL_READING);
    if (times.to === 0) times.firstLogMs = records.logMsAt(0);
    times.to = endOf(header);
    for (let at = 0; at < records.count; at += 1) {
      const timeMs = records.originAt(at) === null ? null : records.timeMsAt(at);
      widen(times, timeMs ?? 0, timeMs ?? records.logMsAt(at) + AHEAD_MS_MAX);
    }
  }
  return times;
}

/** The parts of a gap that may have events of the period, with their times. The last comes first. */
export function partsOfGap(gap: Span, times: readonly TimedSpan[], period: Period): GapPart[] {
  const parts: GapPart[] = [];
  for (let at = times.length; at >= 0; at -= 1) {
    const span = times[at] ?? ANY_TIMES;
    const from = Math.max(gap.from, times[at - 1]?.to ?? 0);
    const to = Math.min(gap.to, span.to);
    if (from >= to || isOutside(span, period)) continue;
    const newer = parts.at(-1);
    const wantedOffsets = FIRST_PART_OFFSETS * PART_GROWTH ** (parts.length - 1);
    if (newer?.from === to && newer.to - newer.from < wantedOffsets) {
      newer.from = from;
      widen(newer, span.minMs, span.maxMs);
    } else parts.push({ from, to, minMs: span.minMs, maxMs: span.maxMs });
  }
  return parts;
}

function widen(times: Bounds, minMs: number, maxMs: number): void {
  times.minMs = Math.min(times.minMs, minMs);
  times.maxMs = Math.max(times.maxMs, maxMs);
}
