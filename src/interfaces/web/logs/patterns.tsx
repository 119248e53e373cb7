// The table of patterns, below the changes that the loggers have found.
import type { ComponentChildren } from 'preact';
import type { SearchChange, SearchPattern } from '../../../common/contract/search.ts';
import { inOrder, withoutColours } from '../../../common/display/line.ts';
import { draft } from '../address.ts';
import { count, counted, size, span } from '../format.ts';
import { ViewButton } from '../parts/buttons.tsx';
import { focusSoon } from '../parts/hooks.ts';
import { Head, Scroll } from '../parts/tables.tsx';
import { Pod, ShortLine } from '../parts/text.tsx';
import { hasSeveralClusters, search, summaries } from '../search/current.ts';
import { changesTitleOf, patternsNoteOf } from '../search/patterns.ts';
import { nameOf } from '../search/trouble.ts';
import { withTerm } from '../text/filters.ts';
import { addressOf, type View } from '../view.ts';

type Entry = Omit<SearchPattern, 'change'> & Partial<SearchChange>;

const MASK = '<_>';
const COLUMNS = 5;

export function Patterns() {
  const { patterns, changes, outdated, ending, error, work } = summaries.value;
  const [found, compared] = [patterns.value, changes.value];
  const changed = typeof compared === 'string' ? null : compared;
  const isByBytes = found?.patterns[0]?.bytes !== undefined;
  const isSearching =
    outdated.value.includes('patterns') &&
    !error.value &&
    search.value.refusal.value === null &&
    work.value?.isRunning !== false &&
    !ending.signal.aborted;
  return (
    <Scroll id="patterns-scroll" label="Patterns">
      <table id="patterns" hidden={!found?.patterns.length && !changed?.changes.length}>
        <thead>
          <tr>
            <Head class="number">{isByBytes ? 'Written' : 'Lines'}</Head>
            <Head>Trend</Head>
            <Head>Level</Head>
            <Head>Pattern and example</Head>
            <Head>
              <span class="visually-hidden">Filter</span>
            </Head>
          </tr>
        </thead>
        <tbody id="patterns-changed">
          {compared && <Heading text={changesTitleOf(compared)} />}
          {changed?.changes.map((one) => (
            <Pattern key={one.query} entry={one} stepMs={changed.stepMs} earlierMs={changed.compared.since} />
          ))}
        </tbody>
        <tbody id="patterns-others">
          <Heading text={`All messages, the most ${isByBytes ? 'bytes' : 'frequent'} first`}>
            <SortButton isByBytes={isByBytes} />
          </Heading>
          {found?.patterns.map((one) => (
            <Pattern key={one.query} entry={one} stepMs={found.stepMs} />
          ))}
        </tbody>
      </table>
      <p id="patterns-note" class="quiet small" role="status">
        {found === null ? isSearching && 'Searching…' : patternsNoteOf(found)}
      </p>
    </Scroll>
  );
}

const Heading = ({ text, children }: { text: string; children?: ComponentChildren }) => (
  <tr class="heading">
    <th scope="rowgroup" colSpan={COLUMNS}>
      {text}
      {children}
    </th>
  </tr>
);

/** The order follows the chart's statistic, so that bytes stay chosen on the way from a workload to its messages. */
function SortButton({ isByBytes }: { isByBytes: boolean }) {
  const label = isByBytes ? 'Sort by lines' : 'Sort by bytes';
  function change(): Partial<View> {
    // The table is hidden while it loads, and would take the keyboard's focus with it.
    focusSoon('#patterns-scroll');
    return { stat: isByBytes ? 'count' : 'bytes' };
  }
  return (
    <ViewButton label={label} class="action" change={change}>
      {label}
    </ViewButton>
  );
}

/** `earlierMs` is the start of the period that has the lines of a stopped pattern. */
function Pattern({ entry, stepMs, earlierMs = 0 }: { entry: Entry; stepMs: number; earlierMs?: number }) {
  const {
    pattern,
    query,
    count: lines,
    bytes,
    level,
    trend,
    example,
    before,
    change,
    workloads,
    cause,
  } = entry;
  const parts = inOrder(pattern || '(empty)')
    .split(MASK)
    .flatMap((part, at) => [at > 0 && <span class="mask">{MASK}</span>, part]);
  const colour = `${level ?? 'none'}-level`;
  const keep = () => ({
    q: withTerm(draft.peek(), `(${query})`),
    ...(change === 'stopped' && { since: new Date(earlierMs).toISOString() }),
    show: 'lines',
  });
  return (
    <tr>
      <td class="number">
        {bytes === undefined ? count(lines) : size(bytes)}
        {bytes !== undefined && <span class="more">{counted(lines, 'line')}</span>}
        {change && (
          <span class="more change">{change === 'new' ? change : `${change}, was ${count(before)}`}</span>
        )}
      </td>
      <td class={`trend ${colour}`}>
        <Trend counts={trend} stepMs={stepMs} />
      </td>
      <td class={`level ${colour}`}>{level}</td>
      <td class="text">
        <div class="pattern">
          <bdi class="workload">{workloads?.map(nameOf).join(', ')}</bdi>
          <bdi>{parts}</bdi>
        </div>
        {cause && <bdi class="pattern cause">{inOrder(cause)}</bdi>}
        <Example {...example} />
      </td>
      <td class="choice">
        <ViewButton label={`Keep ${pattern}`} class="action" change={keep}>
          Keep
        </ViewButton>
        <ViewButton
          label={`Hide ${pattern}`}
          class="action"
          change={() => ({ q: withTerm(draft.peek(), `NOT (${query})`) })}
        >
          Hide
        </ViewButton>
      </td>
    </tr>
  );
}

/** Each trend has its own scale. */
function Trend({ counts, stepMs }: { counts: readonly number[]; stepMs: number }) {
  const highest = Math.max(1, ...counts);
  // One line among a million stays visible.
  const bars = counts.map((lines, at) =>
    lines === 0 ? '' : `M${at} 100h0.8v${-Math.max(8, (100 * lines) / highest)}h-0.8z`,
  );
  const title = `Up to ${count(highest)} in ${span(stepMs)}`;
  return (
    <span role="img" aria-label={title} title={title}>
      <svg viewBox={`0 0 ${counts.length} 100`} preserveAspectRatio="none" aria-hidden="true">
        <path d={bars.join('')} />
      </svg>
    </span>
  );
}

const Example = ({ topic, partition, offset, line, source }: SearchPattern['example']) => (
  <a
    class="example"
    href={`${addressOf({ topic: topic ?? null, partition, offset })}&context`}
    title="Show the lines around this example"
  >
    {source?.pod !== undefined && <Pod source={source} hasCluster={hasSeveralClusters.value} />}
    <ShortLine text={withoutColours(line).split('\n', 1).join() || '(empty)'} />
  </a>
);
