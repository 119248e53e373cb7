// Decides what a search needs of one block. It asks the cheapest source first: the summary, then the columns. What those answer goes to
// the sink at once, and the plan names the records that are left to read.
import assert from 'node:assert';
import type { Block, OpenBlock } from '../blocks/block.ts';
import type { Span } from '../blocks/spans.ts';
import { has } from '../blocks/vectors.ts';
import type { Entry } from '../fields/entry.ts';
import { both, copyOfMask, forRows, type MatchMask, NO, spread, UNSURE, YES } from '../filter/match-mask.ts';
import { allowanceOf } from '../filter/pace.ts';
import type { Query } from '../filter/query.ts';
import type { Period, Range, SearchRequest } from '../protocol/types.ts';
import type { Syntax } from '../query/syntax.ts';
import { streamFilterOf } from '../summaries/filter-streams.ts';
import { Summary } from '../summaries/summary.ts';
import { Candidates, dropOutside } from './candidates.ts';
import { dropStateRows, dropStateStreams } from './pod-states.ts';
import type { Verdicts } from './verdicts.ts';

/** Takes matches from the index. If a method throws DamagedBlock, it must have taken none. */
export interface IndexSink {
  /** Takes those of the rows with YES that it can answer from the columns, and sets their verdicts to NO. The others are read. */
  takeRows?(block: OpenBlock, mask: Uint8Array, range: Range): void;
  /** `takeRows` takes most rows, so it pays to test the unsure lines first. */
  readonly countsRows?: boolean;
  /** Takes all lines in the period of the streams with YES, or none of them and returns false. No stream is unsure. */
  takeStreams?(summary: Summary, mask: Uint8Array, period: Period, range: Range): boolean;
}

export interface WalkQuery extends Query {
  /** For the summaries. */
  readonly syntax?: Syntax | undefined;
}

/** Sees the blocks and records that a search tests, whether they match or not. It sees none that the reader may not. */
export interface Witness {
  /** Throws DamagedBlock. */
  seeBlock(block: OpenBlock): void;
  seeEntry(entry: Entry): void;
}

/** One search in one partition. */
export interface Searched {
  /** The period may narrow during a search. */
  readonly request: Pick<SearchRequest, 'sinceMs' | 'untilMs' | 'isBackward'>;
  readonly query: WalkQuery;
  readonly range: Range;
  /** What the caller's recent searches have found. */
  readonly verdictsOf?: (query: Query) => Verdicts | undefined;
  readonly witness?: Witness;
  /** For the list of trouble, and for rows with `podStates=true`. */
  readonly seesPodStates?: boolean;
}

export type BlockPlan =
  /** The candidates are parsed and tested, and their matches go to the sink one by one. */
  | { readonly kind: 'read'; readonly candidates: Candidates }
  /** The lines of the candidates are tested as bytes. `mask` gets the verdicts, and then goes to `takeRows`. */
  | { readonly kind: 'test'; readonly candidates: Candidates; readonly mask: Uint8Array };

/** To scan a block instead takes about as long. */
export const FILTER_MS = 300;
/** Verdicts that the index gives faster are not worth packing. */
const REMEMBERED_MS_PER_ROW = 0.00003;

/** Whether a period has narrowed at the end that the search goes to. The other end moves with each row that is sent, and rules out little. */
export const hasNarrowed = (request: Searched['request'], { sinceMs, untilMs }: Period): boolean =>
  request.isBackward ? request.sinceMs !== sinceMs : request.untilMs !== untilMs;

/**
 * Access control: true if the block may have lines from before the reader's rights began. No sink may see such a block, because
 * the index has no log times of single records, and the withheld lines have named some of its columns.
 */
const predatesReader = ({ firstLogMs, minMs }: Block, { readableSinceMs = 0 }: Range): boolean =>
  readableSinceMs > 0 && Math.min(firstLogMs, minMs) < readableSinceMs;

function assertReadable(block: OpenBlock, range: Range): void {
  assert(!predatesReader(block.head, range), 'a sink must not get a block that predates the reader');
}

/** The only way from a block's columns to a sink. */
export function giveRows(sink: IndexSink, block: OpenBlock, mask: Uint8Array, searched: Searched): void {
  const { range, seesPodStates } = searched;
  assertReadable(block, range);
  if (sink.takeRows === undefined) return;
  if (!seesPodStates) dropStateRows(block, mask);
  if (has(mask, YES)) sink.takeRows(block, mask, range);
}

/** For the offsets `left`. Null if no record must be read. Throws DamagedBlock. */
export function planBlock(
  block: OpenBlock,
  searched: Searched,
  left: Span,
  sink: IndexSink,
): BlockPlan | null {
  const { query, request, range } = searched;
  const { from, rows, records } = block.head;
  if (!predatesReader(block.head, range)) searched.witness?.seeBlock(block);
  const verdicts = searched.verdictsOf?.(query);
  const known = verdicts?.on(block.head);
  if (known === NO || isSettledBySummary(block, searched, left, sink)) return null;
  const filtered = typeof known === 'object' ? copyOfMask(known) : filterAndKeep(block, query, verdicts);
  if (filtered === NO) return null;
  const mask = spread(filtered, rows)
    .fill(NO, 0, Math.max(0, left.from - from))
    .fill(NO, left.to - from);
  const period = { sinceMs: request.sinceMs, untilMs: request.untilMs };
  dropOutside(block, period, mask);
  // The index must not answer for rows that compaction may have removed,
  // or for a block with lines that this reader may not see. Their records decide.
  const mustReadAll = records < rows || predatesReader(block.head, range);
  const rowsToRead = mustReadAll ? rows : range.partition.gapsBelow - from;
  if (rowsToRead > 0) both(mask, forRows(rows, YES).fill(UNSURE, 0, rowsToRead));
  const tested = rowsToRead <= 0 && sink.countsRows ? linesToTest(block, query, mask) : null;
  if (tested !== null) return { kind: 'test', candidates: new Candidates(block.head, tested, request), mask };
  // The sink leaves a match unsure if it needs a value from its record.
  const areMatches = !has(mask, UNSURE);
  if (has(mask, YES)) giveRows(sink, block, mask, searched);
  if (hasNarrowed(request, period)) dropOutside(block, request, mask);
  if (!has(mask, YES) && !has(mask, UNSURE)) return null;
  return { kind: 'read', candidates: new Candidates(block.head, mask, request, areMatches) };
}

function filterAndKeep(block: OpenBlock, query: Query, verdicts: Verdicts | undefined): MatchMask {
  const { head } = block;
  const startMs = performance.now();
  const filtered = query.filterBlock({ block, isOver: allowanceOf(FILTER_MS) });
  if (verdicts === undefined || filtered === YES) return filtered;
  const mask = filtered === NO ? NO : spread(filtered, head.rows);
  const wasCostly = performance.now() - startMs > REMEMBERED_MS_PER_ROW * head.rows;
  if (wasCostly || (mask !== NO && has(mask, UNSURE))) verdicts.keep(head, mask);
  return mask;
}

/** Whether the summary rules out the block, or gives the sink all its matches. */
function isSettledBySummary(
  block: OpenBlock,
  { query, request, range, seesPodStates }: Searched,
  left: Span,
  sink: IndexSink,
): boolean {
  const { from, rows, records } = block.head;
  const { filter, selects, mayDecide } = streamFilterOf(query.syntax);
  const summary = selects || (mayDecide && sink.takeStreams !== undefined) ? Summary.of(block) : null;
  if (summary === null) return false;
  const filtered = filter(summary);
  if (filtered === NO) return true;
  const mask = spread(filtered, summary.size);
  if (!seesPodStates && !dropStateStreams(summary, mask)) return false;
  if (has(mask, UNSURE)) return false;
  if (!has(mask, YES)) return true;
  // A summary still counts the records that retention or compaction has removed.
  const isWhole =
    records === rows && Math.max(left.from, range.partition.gapsBelow) <= from && from + rows <= left.to;
  if (!isWhole || predatesReader(block.head, range)) return false;
  assertReadable(block, range);
  return sink.takeStreams?.(summary, mask, request, range) === true;
}

/** The unsure rows that only their lines keep from being sure. Null if there are none. */
function linesToTest(block: OpenBlock, { lines }: WalkQuery, mask: Uint8Array): Uint8Array | null {
  if (lines === undefined || !has(mask, UNSURE)) return null;
  const tested = spread(lines.filterOthers({ block, isOver: allowanceOf(FILTER_MS) }), mask.length);
  for (let row = 0, { length } = mask; row < length; row += 1)
    if (tested[row] !== YES || mask[row] !== UNSURE) tested[row] = NO;
  return has(tested, YES) ? tested : null;
}
