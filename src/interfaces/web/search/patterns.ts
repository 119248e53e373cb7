// The matches grouped by their message, and the changes that the loggers have found among them.
import type { SearchChanges, SearchPatterns } from '../../../common/contract/search.ts';
import { amountsIn } from '../../../common/display/shares.ts';
import { messageOf } from '../api.ts';
import { count, counted, moment } from '../format.ts';
import type { Table } from '../text/csv.ts';
import { deletedBefore, noMatchText, shortfallNote, shortfallOf } from './coverage.ts';
import { isChoosingPattern } from './reading.ts';
import { type Loading, type Scope, wholeSummaryOf } from './requests.ts';
import type { Summaries } from './state.ts';
import { BYTES_NOTE } from './statistics.ts';

const WANTED = { limit: 100, buckets: 64 };
/** Changes read two periods, so they are renewed less often than the patterns, and the less often the longer they take. */
const CHANGES_RENEWAL_MS = 30_000;

/** Does not reject. */
export async function loadChanges(summaries: Summaries, scope: Scope, loading: Loading): Promise<void> {
  const { isRenewed, signal } = loading;
  const { changes } = summaries;
  if (!isRenewed) changes.value = null;
  if (
    scope.show !== 'patterns' ||
    scope.since === 'all' ||
    // Changes have no bytes, and would push the largest patterns off the screen.
    scope.stat === 'bytes' ||
    (isRenewed && Date.now() < summaries.changesDueMs)
  )
    return;
  const startMs = Date.now();
  summaries.changesDueMs = startMs + CHANGES_RENEWAL_MS;
  // A period that went on after its last record would make every pattern look stopped.
  const compared = { ...scope, until: scope.until || (scope.listedUntil ?? '') };
  try {
    const answer = await wholeSummaryOf('changes', compared, { limit: WANTED.limit }, loading, (part) => {
      changes.value = shortfallOf(part);
    });
    summaries.changesDueMs += 10 * (Date.now() - startMs);
    changes.value = answer.complete ? answer : 'the search timed out, or some topics could not be searched';
  } catch (error) {
    if (!signal.aborted) changes.value = messageOf(error);
  }
}

export async function loadPatterns({ patterns }: Summaries, scope: Scope, loading: Loading): Promise<void> {
  if (!loading.isRenewed) patterns.value = null;
  if (scope.show !== 'patterns') return;
  const show = (answer: SearchPatterns): void => {
    // A row must not move away under the pointer that is about to hide it.
    if (!(loading.isRenewed && isChoosingPattern())) patterns.value = answer;
  };
  const wanted = { ...WANTED, ...(scope.stat === 'bytes' && { sort: 'bytes' }) };
  show(await wholeSummaryOf('patterns', scope, wanted, loading, show));
}

/**
 * One row for each pattern, the changed ones first. A change may concern only some workloads or causes, so `changed` says how many of its
 * lines `before` is compared with.
 */
export function patternsTable({ patterns }: SearchPatterns, changes: SearchChanges['changes']): Table {
  const changesOf = Map.groupBy(changes, ({ pattern }) => pattern);
  const wholeOf = new Map(patterns.map((one) => [one.pattern, one]));
  const hasBytes = patterns[0]?.bytes !== undefined;
  const rows = [...new Set([...changesOf.keys(), ...wholeOf.keys()])].map((pattern) => {
    const parts = changesOf.get(pattern) ?? [];
    const whole = wholeOf.get(pattern);
    const sum = (name: 'count' | 'before') =>
      parts.length === 0 ? null : parts.reduce((all, one) => all + one[name], 0);
    const texts = (name: 'change' | 'cause') =>
      [...new Set(parts.flatMap((one) => one[name] ?? []))].join('\n') || null;
    return [
      pattern,
      whole?.count ?? sum('count'),
      sum('before'),
      texts('change'),
      (whole ?? parts[0])?.level ?? null,
      whole?.query ?? parts.map(({ query }) => (parts.length > 1 ? `(${query})` : query)).join(' OR '),
      (parts[0] ?? whole)?.example.line ?? null,
      texts('cause'),
      sum('count'),
      ...(hasBytes ? [whole?.bytes ?? null] : []),
    ];
  });
  const heads = ['pattern', 'count', 'before', 'change', 'level', 'query', 'example', 'cause', 'changed'];
  return [[...heads, ...(hasBytes ? ['bytes'] : [])], ...rows];
}

export function changesTitleOf(answer: SearchChanges | string): string {
  if (typeof answer === 'string') return `Cannot compare with the previous period: ${answer}`;
  const { changes, changeCount, compared, hints } = answer;
  const period = `from ${moment(compared.since)} to ${moment(compared.until)}`;
  if (compared.matches === 0 && deletedBefore(hints) !== undefined)
    return changesTitleOf(`the lines ${period} may have been deleted`);
  if (compared.matches === 0)
    return `All patterns are new, because nothing matches ${period}. Choose a shorter time range`;
  const first = changeCount > changes.length ? `The first ${changes.length} of ` : '';
  return `${first}${counted(changeCount, 'change')} compared with the period ${period}`;
}

export function patternsNoteOf(answer: SearchPatterns): string {
  const { patterns, patternCount, exact, sampled, matches, complete } = answer;
  const hasBytes = patterns[0]?.bytes !== undefined;
  return [
    complete && matches === 0 && noMatchText(answer.hints),
    hasBytes && BYTES_NOTE,
    patternCount > patterns.length &&
      `These are the first ${patterns.length} of ${count(patternCount)} patterns.`,
    !complete && shortfallNote(answer),
    sampled &&
      `${hasBytes ? 'Counts and bytes' : 'Counts'} are estimates from a sample, and rare patterns may be missing. Narrow the search to get exact counts.`,
    !exact && !sampled && `There were too many patterns, so ${amountsIn(patterns)} may be too low.`,
  ]
    .filter(Boolean)
    .join(' ');
}
