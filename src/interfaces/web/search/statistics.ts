// What can be measured and grouped by, and the table of statistics.
import type { SearchStats } from '../../../common/contract/search.ts';
import { SOURCE_NAMES } from '../../../common/contract/search-terms.ts';
import { inOrder } from '../../../common/display/line.ts';
import { distinctErrorOf, inexactText, shareText } from '../../../common/display/shares.ts';
import { count } from '../format.ts';
import type { Table } from '../text/csv.ts';
import { groupNamesIn, withQuery } from '../text/filters.ts';
import type { View } from '../view.ts';
import { noMatchText, shortfallNote } from './coverage.ts';
import { STATUS_FIELDS } from './failed-requests.ts';
import { type Loading, type Scope, wholeSummaryOf } from './requests.ts';
import { PERCENTILES, parametersFor, statisticIn } from './series.ts';
import type { Fields, Summaries } from './state.ts';

const GROUPS_MAX = 100;
/** The sidebar's *Chart* groups by any other field. */
const OFFERED_FIELDS_MAX = 15;
const SOURCES: readonly string[] = SOURCE_NAMES.filter((name) => name !== 'workload_kind');
/** These lead to the lines at or above them. */
export const THRESHOLDS = [...PERCENTILES.map((percent) => `p${percent}`), 'max'];
export const MEASURES = ['sum', 'avg', 'min', ...THRESHOLDS];
/** The columns after the count, for the statistics that need no numeric field. */
const COUNTED: Readonly<Record<string, readonly string[]>> = {
  bytes: ['bytes'],
  distinct: ['distinct'],
  share: ['matching', 'share'],
};

/** Compression differs between workloads, so the largest writer may not take the most space. */
export const BYTES_NOTE = 'Bytes are as written, before compression. The Topics view shows the stored size.';

/** The names of the numeric fields. The query's named groups come first, and are offered before a long search has found their type. */
export function measurable(q: string, fields: Fields): string[] {
  const named = new Set(groupNamesIn(q));
  const groups = [...named].map(
    (name) => fields.find((one) => one.name === name) ?? { name, type: 'number' },
  );
  const others = fields
    .filter(({ name }) => !named.has(name))
    .toSorted((one, other) => Number(other.type === 'duration') - Number(one.type === 'duration'));
  return [...groups, ...others].filter(({ type }) => type !== 'text').map(({ name }) => name);
}

/** The source, and the most frequent of the lines' own fields. Most of the envelope only repeats the source. */
export function groupable(q: string, fields: Fields, most = OFFERED_FIELDS_MAX): Record<string, string[]> {
  const named = [...new Set(groupNamesIn(q))];
  const own = fields.filter(
    ({ name, envelope }) => !envelope && name !== 'message' && ![...SOURCES, ...named].includes(name),
  );
  return {
    'Named in the query': named,
    Source: SOURCES.filter((source) => fields.some(({ name }) => name === source)),
    'Frequent fields': own
      .slice(0, most)
      .map(({ name }) => name)
      .sort(),
  };
}

/** The view for a statistic, with what that needs until the user chooses. It never changes the query. */
export function choiceOf(stat: string, view: View, fields: Fields): Partial<View> {
  if (stat === 'share') {
    // In a field that most lines use for words, some may still have the status of a request.
    const statuses = fields.filter(
      ({ name, type, values }) =>
        STATUS_FIELDS.includes(name) &&
        (type === 'number' || values.some(({ value }) => /^[1-5]\d\d$/.test(value))),
    );
    const from = (least: number): string => statuses.map(({ name }) => `${name}:>=${least}`).join(' OR ');
    // Failed requests are divided by requests, and not by all lines.
    return { stat, field: '', share: from(500) || 'level:>=error', among: from(100) };
  }
  if (stat === 'distinct') {
    const names = Object.values(groupable(view.q, fields, fields.length)).flat();
    return { stat, field: names.find((name) => /user|trace/i.test(name)) ?? names[0] ?? 'level' };
  }
  if (!MEASURES.includes(stat)) return { stat, field: '' };
  return { stat, field: (view.stat !== 'distinct' && view.field) || (measurable(view.q, fields)[0] ?? '') };
}

export async function loadTable({ table }: Summaries, scope: Scope, loading: Loading): Promise<void> {
  if (scope.show !== 'statistics') {
    table.value = null;
    return;
  }
  const by = scope.by.length === 0 && scope.stat === 'count' ? ['level'] : scope.by;
  const more = { ...parametersFor(scope), by, sort: scope.stat, limit: GROUPS_MAX };
  const show = (answer: SearchStats): void => {
    table.value = { answer, view: { ...scope, by } };
  };
  show(await wholeSummaryOf('stats', { ...scope, q: withQuery(scope.q, scope.among) }, more, loading, show));
}

export const columnsOf = ({ stat }: View): string[] => [
  'count',
  ...(MEASURES.includes(stat) ? MEASURES : (COUNTED[stat] ?? [])),
];

export function statisticsTable({ groups, unit }: SearchStats, view: View): Table {
  const stats = columnsOf(view);
  const heads = stats.map((name) => (name === 'count' || unit === null ? name : `${name}_${unit}`));
  const isDistinct = view.stat === 'distinct';
  return [
    [...view.by, ...heads, ...(isDistinct ? ['distinct_error'] : [])],
    ...groups.map((group) => [
      ...group.by,
      ...stats.map((name) => statisticIn(group, name)),
      ...(isDistinct ? [group.distinctError ?? 0] : []),
    ]),
  ];
}

export function statisticsNoteOf(answer: SearchStats, { among, stat }: View): string {
  const { groups, groupCount, exact, percentileError, complete, matches } = answer;
  const distinctError = distinctErrorOf(groups);
  return [
    among !== '' && `Only the lines that match ${inOrder(among)} are counted.`,
    complete && matches === 0 && noMatchText(answer.hints),
    stat === 'bytes' && groups.length > 0 && BYTES_NOTE,
    groupCount > groups.length && `These are the first ${groups.length} of ${count(groupCount)} groups.`,
    !exact && `There were too many groups, so ${inexactText(groups)}.`,
    !complete && shortfallNote(answer),
    distinctError > 0 &&
      `Numbers with ~ are estimates, within ${shareText(distinctError)} of the exact ones.`,
    percentileError > 0 && `Percentiles are accurate to within ${(100 * percentileError).toPrecision(1)} %.`,
  ]
    .filter(Boolean)
    .join(' ');
}
