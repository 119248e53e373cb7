// What a search says about itself beside its rows: its state, and the hints below the query.
import type { SearchHint } from '../../../common/contract/search.ts';
import { isCaveat } from './coverage.ts';
import type { SearchState } from './state.ts';

/** The hints about the query that are shown although there are rows. */
const BESIDE_ROWS = ['higher-level', 'longer-word', 'audit-topic', 'ignored-groups'];

const retrying = (problem: string): string => `${problem}; trying again`;

/** A few words, and their class. */
export function stateOf({
  refusal,
  pace,
  liveProblem,
  running,
  outcome,
}: SearchState): [text: string, kind: string] {
  // The mistake in a query is shown below it.
  if (refusal.value !== null) return [refusal.value.position === null ? refusal.value.message : '', 'bad'];
  if (pace.value === 'away') return [retrying(liveProblem.value || 'Not connected'), 'warn'];
  if (pace.value !== null && liveProblem.value !== '') return [`Live: ${liveProblem.value}`, 'warn'];
  if (pace.value !== null) return ['Live', pace.value === 'live' ? 'good' : 'warn'];
  if (running.value === null) return [outcome.value?.summary ?? '', 'quiet'];
  const { problem, isSlow } = running.value;
  return problem ? [retrying(problem), 'warn'] : [isSlow ? '' : 'Searching…', 'quiet'];
}

/** Why matches may be missing, or an empty text. */
export function gapOf({ running, pace, outcome }: SearchState): string {
  if (running.value === null) return outcome.value?.incomplete ?? '';
  return pace.value !== null && running.value.problem ? retrying(running.value.problem) : '';
}

function hintsOfRows({ outcome, rows }: SearchState): readonly SearchHint[] {
  const { hints = [], wasEmpty } = outcome.value ?? {};
  if (hints.length === 0 || rows.value.length === 0) return hints;
  // Live lines have disproved what explained an empty list.
  if (wasEmpty) return hints.filter(({ code }) => code === 'deleted-period');
  return hints.filter((hint) => isCaveat(hint) || BESIDE_ROWS.includes(hint.code));
}

/** Responses cover different records, so the same hint may have another time or count. */
export const hintKeyOf = ({ code, detail }: SearchHint): string =>
  code === 'deleted-period' ? code : detail.replace(/^(?:At least )?[\d,]+ values? /, '');

/** The list, the chart and the tables each have their own request, and the responses often repeat a hint. */
export function hintsOf(search: SearchState): SearchHint[] {
  const { table = [], chart = [], patterns = [], changes = [] } = search.summaries.value.hints.value;
  // Of equal hints, the first is shown. That of a comparison also says what a deletion means for new patterns. A count covers the whole
  // period, and the rows only its start.
  const compared = changes.filter(({ code }) => code === 'deleted-period');
  const all = [
    compared,
    table,
    chart,
    hintsOfRows(search),
    patterns,
    changes,
    search.trouble.value?.hints ?? [],
  ].flat();
  return all.filter((hint, at) => all.findIndex((other) => hintKeyOf(other) === hintKeyOf(hint)) === at);
}
