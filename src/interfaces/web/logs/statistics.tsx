// The table of statistics. A number that stands for some lines leads to them.
import type { SearchStats } from '../../../common/contract/search.ts';
import { inOrder } from '../../../common/display/line.ts';
import { shareText } from '../../../common/display/shares.ts';
import { view as addressed, draft } from '../address.ts';
import { count, measure } from '../format.ts';
import { FilterButton, ViewButton } from '../parts/buttons.tsx';
import { focusSoon } from '../parts/hooks.ts';
import { Bar, Head, Scroll } from '../parts/tables.tsx';
import { summaries } from '../search/current.ts';
import { statisticIn, titleOf } from '../search/series.ts';
import { columnsOf, statisticsNoteOf, THRESHOLDS } from '../search/statistics.ts';
import { escaped, type Filter, isGroupFilterable, withFilter, withQuery, withTerm } from '../text/filters.ts';
import type { View } from '../view.ts';

type Group = SearchStats['groups'][number];

export function Statistics() {
  const table = summaries.value.table.value;
  return (
    <Scroll id="statistics-scroll" label="Statistics">
      {table !== null && table.answer.groups.length > 0 && <Table {...table} />}
      <p id="statistics-note" class="quiet small">
        {table && statisticsNoteOf(table.answer, table.view)}
      </p>
    </Scroll>
  );
}

function Table({ answer, view }: { answer: SearchStats; view: View }) {
  const { by, stat: sortedBy } = view;
  const { groups, groupCount, unit, matches, complete } = answer;
  const stats = columnsOf(view);
  const highest = Math.max(0, ...groups.map((group) => statisticIn(group, sortedBy) ?? 0));
  const isWhole = complete && groupCount === groups.length;
  const listed = by.map((_, at) => (isWhole ? groups.map((group) => group.by[at]) : null));
  const filtersOf = (group: Group): (Filter | null)[] =>
    group.by.map((value, at) =>
      value === null ? null : { name: by[at] ?? '', value, isExcluded: false, among: listed[at] ?? null },
    );
  // A share among some lines has not seen how the others spell a value.
  const headFilterOf = (filter: Filter | null): Filter | null =>
    filter && view.among ? { ...filter, among: null } : filter;
  return (
    <table id="statistics">
      <thead>
        <tr>
          {by.map((name) => (
            <Head>{inOrder(name)}</Head>
          ))}
          {stats.map((name) => (
            <th scope="col" class="number" aria-sort={name === sortedBy ? 'descending' : undefined}>
              {name}
            </th>
          ))}
          <Head class="share">{sortedBy === 'count' ? 'share' : inOrder(titleOf(view))}</Head>
        </tr>
      </thead>
      <tbody id="statistics-rows">
        {groups.map((group) => {
          const filters = filtersOf(group);
          return (
            <tr key={JSON.stringify(group.by)}>
              {by.map((name, at) => (
                <GroupHead name={name} filter={headFilterOf(filters[at] ?? null)} />
              ))}
              {stats.map((name) => (
                <td class="number">
                  <Amount amount={statisticIn(group, name)} name={name} {...{ group, filters, unit, view }} />
                </td>
              ))}
              <td class="share">
                <Bar percent={(80 * (statisticIn(group, sortedBy) ?? 0)) / (highest || 1)} />
                {sortedBy === 'count' && `${((100 * group.count) / matches).toFixed(1)} %`}
              </td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}

function GroupHead({ name, filter }: { name: string; filter: Filter | null }) {
  if (filter === null)
    return (
      <th scope="row" class="quiet">
        {inOrder(`no ${name}`)}
      </th>
    );
  const text = inOrder(filter.value || '(empty)');
  return (
    <th scope="row">
      {isGroupFilterable(name, filter.value) ? (
        <FilterButton filter={filter} class="name">
          {text}
        </FilterButton>
      ) : (
        <bdi class="name" title={text}>
          {text}
        </bdi>
      )}
    </th>
  );
}

interface AmountProps {
  readonly name: string;
  readonly amount: number | null;
  readonly group: Group;
  /** They select the group. */
  readonly filters: readonly (Filter | null)[];
  readonly unit: string | null;
  readonly view: View;
}

function Amount({ name, amount, group, filters, unit, view: { by, field, share, among } }: AmountProps) {
  if (amount === null || name === 'count') return count(amount);
  if (name === 'distinct') return `${group.distinctError ? '~' : ''}${count(amount)}`;
  if (name === 'bytes') return measure(amount, 'bytes');
  if (name === 'share') return shareText(amount);
  const isMatching = name === 'matching';
  const text = isMatching ? count(amount) : measure(amount, unit);
  const isSelectable = filters.every(
    (filter) => filter === null || isGroupFilterable(filter.name, filter.value),
  );
  if (!isSelectable || !(isMatching ? amount > 0 : THRESHOLDS.includes(name))) return text;
  const terms = filters.map((filter, at) =>
    filter ? withFilter('', filter) : `NOT ${escaped(by[at] ?? '')}:*`,
  );
  terms.push(isMatching ? `(${share})` : `${escaped(field)}:>=${amount}${unit ?? ''}`);
  function change(): Partial<View> {
    // The button goes with its table, and would take the keyboard's focus with it.
    focusSoon('#log-scroll');
    const columns = [...addressed.peek().columns, ...(isMatching ? [] : [field])];
    return { q: terms.reduce(withTerm, withQuery(draft.peek(), among)), columns, show: 'lines' };
  }
  return (
    <ViewButton
      label={`${text}: show the lines with ${terms.join(' AND ')}`}
      class="name leads-on"
      change={change}
    >
      {text}
    </ViewButton>
  );
}
