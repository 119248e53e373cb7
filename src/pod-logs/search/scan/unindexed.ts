// Detects that most of the index is missing, as after a lost volume. A line may state a time up to a day after it was stored, so an exact
// search must read all records of the day before its period that have no block. If those are very many, the search reads the recent
// records first, which were stored in its period or a minute before. It leaves none out, but by-time.ts may send rows early.
import type { Span } from '../blocks/spans.ts';
import { AHEAD_MS_MAX, type Output, type SearchRequest, SHORT_AHEAD_MS } from '../protocol/types.ts';
import type { WalkParts } from './walk.ts';

/** Each gap costs a read, so those below this share of the limit are not counted. */
const GAP_SHARE_MIN = 1 / 1000;

/** Rows in stored order need no index, and their cursors must skip nothing. LogQL's samples feed alerts, which ignore warnings. */
const AGGREGATIONS: readonly Output['kind'][] = [
  'counts',
  'values',
  'stats',
  'ranking',
  'fields',
  'patterns',
  'changes',
];

interface Gap extends Span {
  readonly parts: WalkParts;
  readonly lastLogMs: number;
}

/** The time of the oldest events that the search is sure to need. 0 if it never answers early. */
function neededFromMs({ output, isBackward, sinceMs, untilMs, ranges }: SearchRequest): number {
  if (!isBackward) return 0;
  const knownMs = ranges.map(({ partition }) => partition.lastLogMs ?? 0).filter(Number.isFinite);
  const newestMs = knownMs.reduce((most, timeMs) => Math.max(most, timeMs), 0);
  const endMs = Math.min(untilMs, newestMs);
  if (output.kind === 'rows-by-time') return Math.max(sinceMs, Math.min(endMs, output.after?.[0] ?? endMs));
  if (output.kind !== 'logql') return AGGREGATIONS.includes(output.kind) ? sinceMs : 0;
  if (output.logqlRequest.kind === 'samples') return 0;
  return output.logqlRequest.kind === 'entries' ? Math.max(sinceMs, endMs) : sinceMs;
}

/** The gaps on the volume that may have records from this log time on. */
function* gapsOf(parts: WalkParts, sinceLogMs: number): Generator<Gap> {
  const { low, high, partition } = parts.range;
  const local = { from: Math.max(low, partition.localFirst), to: high };
  let { lastLogMs = 0 } = partition;
  for (const { from, to, block } of parts.index.piecesOf(local)) {
    if (lastLogMs < sinceLogMs) return;
    if (block === null) yield { from, to, parts, lastLogMs };
    else lastLogMs = block.firstLogMs;
  }
}

/** Whether more than about `offsetsMax` records must be read only because they might state a time beyond SHORT_AHEAD_MS. */
export async function isIndexBehind(
  request: SearchRequest,
  partitions: readonly WalkParts[],
  offsetsMax: number,
): Promise<boolean> {
  const neededMs = neededFromMs(request);
  if (neededMs === 0) return false;
  const sinceLogMs = neededMs - AHEAD_MS_MAX;
  const untilLogMs = neededMs - SHORT_AHEAD_MS;
  const gaps = partitions
    .flatMap((parts) => [...gapsOf(parts, sinceLogMs)])
    .filter(({ from, to }) => to - from >= GAP_SHARE_MIN * offsetsMax);
  if (gaps.reduce((sum, { from, to }) => sum + to - from, 0) <= offsetsMax) return false;
  let offsets = 0;
  for (const { from, to, parts, lastLogMs } of gaps) {
    // Retention may take a gap's first record at any moment, so its newer half gives the rate. The walk reports a failure.
    const middleMs = await parts.reader.logMsFrom(Math.floor((from + to) / 2)).catch(() => 0);
    const spanMs = Math.max(1, 2 * (lastLogMs - middleMs));
    const overlapMs = Math.min(lastLogMs, untilLogMs) - Math.max(lastLogMs - spanMs, sinceLogMs);
    if (overlapMs > 0) offsets += ((to - from) * overlapMs) / spanMs;
  }
  return offsets > offsetsMax;
}
