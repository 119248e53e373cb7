// A table of records: the matches, or the lines around one of them.
import type { ComponentChild, FunctionComponent } from 'preact';
import { useMemo } from 'preact/hooks';
import { inOrder } from '../../../common/display/line.ts';
import { view } from '../address.ts';
import { zones } from '../format.ts';
import { ViewButton } from '../parts/buttons.tsx';
import { Head } from '../parts/tables.tsx';
import { hasSeveralClusters } from '../search/current.ts';
import { failedStatusOf } from '../search/failed-requests.ts';
import type { Row } from '../search/requests.ts';
import { keyOf } from '../search/state.ts';
import { continues } from '../text/trace.ts';
import { isAllPods } from '../topics.ts';
import { toggledColumn } from '../view.ts';
import { type Layout, RecordRow } from './row.tsx';

interface RecordsProps {
  readonly id: string;
  readonly rows: readonly Row[];
  readonly hidden: boolean;
  /** The keys of the opened rows. */
  readonly opened: ReadonlySet<string>;
  /** It must stay the same function, or every row is drawn again. */
  readonly onToggle: (key: string) => void;
  readonly timeHead: ComponentChild;
  /** A table that can be sorted draws the names of its columns. */
  readonly Title?: FunctionComponent<{ name: string }>;
  /** A context has one topic, and this row in its middle. */
  readonly hit?: Row | undefined;
}

export function toggled(keys: ReadonlySet<string>, key: string): Set<string> {
  const next = new Set(keys);
  return next.delete(key) ? next : next.add(key);
}

export function timeTitleOf(rows: readonly Row[]): string {
  const times = rows.length === 0 ? [Date.now()] : rows.map(({ time }) => time);
  return `Time (${zones(Math.min(...times), Math.max(...times))})`;
}

/** Columns that would be empty are left out. */
function layoutOf(rows: readonly Row[], isContext: boolean): Layout {
  const { topic, columns } = view.value;
  const sources = rows.flatMap(({ source }) => (source?.pod === undefined ? [] : [source]));
  const hasService = rows.some(({ source, service }) => source?.pod === undefined && service !== undefined);
  const ambiguous = (name: 'workload' | 'pod', part: 'namespace' | 'container'): string[] =>
    [...Map.groupBy(sources, (source) => source[name] ?? source.pod ?? '')]
      .filter(([, all]) => new Set(all.map((source) => source[part])).size > 1)
      .map(([value]) => value);
  return {
    hasTopic: !isContext && !isAllPods(topic) && /[,*]/.test(topic),
    hasLevel: rows.some((row) => (row.level ?? failedStatusOf(row)) !== undefined),
    source: sources.length > 0 ? (hasService ? 'Source' : 'Pod') : hasService ? 'Service' : null,
    hasCluster: hasSeveralClusters.value || new Set(sources.flatMap(({ cluster }) => cluster ?? [])).size > 1,
    hasNamespace: ambiguous('workload', 'namespace').length > 0,
    sharedPods: ambiguous('pod', 'container').sort(),
    columns,
  };
}

export function Records({ id, rows, hidden, opened, onToggle, timeHead, Title, hit }: RecordsProps) {
  const wanted = layoutOf(rows, hit !== undefined);
  // A row is drawn again only if one of its props changes.
  const layout = useMemo(() => wanted, [JSON.stringify(wanted)]);
  const { order, sort } = view.value;
  return (
    <table id={id} class="records" hidden={hidden}>
      <thead>
        <tr id={`${id}-head`}>
          {timeHead}
          {layout.hasLevel && <Head>Level</Head>}
          {layout.hasTopic && <Head>Topic</Head>}
          {layout.source !== null && <Head>{layout.source}</Head>}
          {layout.columns.map((name) => (
            <th
              key={name}
              scope="col"
              class="column"
              aria-sort={
                Title && name === sort ? (order === 'highest' ? 'descending' : 'ascending') : undefined
              }
            >
              {Title ? <Title name={name} /> : <bdi>{inOrder(name)}</bdi>}
              <ViewButton
                label={`Remove the column ${name}`}
                class="sign"
                change={() => toggledColumn(view.peek(), name)}
              >
                ×
              </ViewButton>
            </th>
          ))}
          <Head class="text">Message</Head>
        </tr>
      </thead>
      {rows.map((row, at) => (
        <RecordRow
          key={keyOf(row)}
          row={row}
          layout={layout}
          isContinued={continues(row, rows[at - 1])}
          isHit={row === hit}
          isOpen={opened.has(keyOf(row))}
          onToggle={onToggle}
        />
      ))}
    </table>
  );
}

/** The arrow keys move between the rows of the element that handles this event. */
export function walkRows(event: KeyboardEvent): void {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (step === undefined || !(event.currentTarget instanceof Element)) return;
  event.preventDefault();
  const rows = [...event.currentTarget.querySelectorAll('.row')];
  const at = rows.findIndex((row) => row.contains(document.activeElement));
  rows[Math.max(0, at + step)]?.querySelector('button')?.focus();
}
