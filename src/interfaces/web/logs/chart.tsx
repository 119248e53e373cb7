// The chart above the matches, with its legend and the choice of what it shows.
import { inOrder } from '../../../common/display/line.ts';
import { go, view } from '../address.ts';
import { count, counted, moment } from '../format.ts';
import { FilterButton, ViewButton } from '../parts/buttons.tsx';
import { useDraft } from '../parts/hooks.ts';
import { search, summaries } from '../search/current.ts';
import type { Period, Plot } from '../search/series.ts';
import { choiceOf, groupable, MEASURES, measurable } from '../search/statistics.ts';
import { isGroupFilterable } from '../text/filters.ts';
import { between, type View } from '../view.ts';
import { marksIn } from './axes.ts';
import { Histogram } from './histogram.tsx';

const STATISTIC_NAMES = {
  count: 'Count',
  bytes: 'Bytes written',
  sum: 'Sum',
  avg: 'Average',
  min: 'Minimum',
  p50: 'Median',
  p95: 'p95',
  p99: 'p99',
  max: 'Maximum',
  distinct: 'Distinct values',
  share: 'Share',
};

export function Chart() {
  const plot = summaries.value.plot.value?.plot;
  return (
    <section id="chart" aria-label="Matches over time">
      <div class="legend">
        <p id="levels">{plot && <Legend plot={plot} />}</p>
        {plot && <MarksKey plot={plot} />}
        <Choices />
      </div>
      <p id="chart-error" class="error" role="alert">
        {summaries.value.error.value}
      </p>
      <Histogram />
    </section>
  );
}

function Legend({ plot }: { plot: Plot }) {
  const { matches, among, complete, coverage, series, format, times, deletedTime = 0, period } = plot;
  const total = counted(matches, 'match', 'matches') + (among ? ` with ${inOrder(among)}` : '');
  return (
    <>
      {complete ? (
        <b>{total}</b>
      ) : (
        <b class="warn">{`At least ${total}: ${coverage || 'not all records were counted'}`}</b>
      )}
      {series.map(({ name, colour, filter, total: amount, isEstimate }) => (
        <span key={`${name} ${filter?.value}`}>
          <i class={colour} />
          {filter !== null && isGroupFilterable(filter.name, filter.value) ? (
            <FilterButton filter={filter} class="name">
              {inOrder(name)}
            </FilterButton>
          ) : (
            <bdi class="name" title={inOrder(name)}>
              {inOrder(name)}
            </bdi>
          )}
          <span class="quiet">{`${isEstimate ? '~' : ''}${format(amount)}`}</span>
        </span>
      ))}
      {times.some((time) => time < deletedTime) && (
        <span id="deletion">
          <i class="deleted" />
          {`Lines before ${moment(deletedTime)} may have been deleted`}
        </span>
      )}
      {period && <Strays {...period} />}
    </>
  );
}

/** Buttons that show the lines before and after the chart's period. */
function Strays({ fromMs, toMs, earlier, later }: Period) {
  const { since, until } = between(fromMs, toMs);
  const button = (lines: number, side: string, change: Partial<View>) =>
    lines > 0 && (
      <ViewButton
        label={`Show ${counted(lines, `${side} line`)}`}
        class="action"
        change={() => change}
      >{`${count(lines)} ${side}`}</ViewButton>
    );
  return (
    <span id="strays">
      Outside the chart:{button(earlier, 'earlier', { until: since })}
      {button(later, 'later', { since: until })}
    </span>
  );
}

/** Names the kinds of marks that the chart has. */
function MarksKey({ plot: { times, stepMs } }: { plot: Plot }) {
  const [fromMs = 0, lastMs = 0] = [times[0], times.at(-1)];
  const shown = marksIn(search.value.marks.value?.events ?? [], fromMs, lastMs + stepMs);
  const kinds = [...new Set(shown.map(({ kind }) => kind))].sort();
  return (
    <p id="marks">
      {kinds.map((kind) => (
        <span key={kind} class={kind}>
          {kind}
        </span>
      ))}
    </p>
  );
}

function Choices() {
  const shown = view.value;
  const { q, stat, field, by, show } = shown;
  const fields = summaries.value.fields.value;
  const numeric = measurable(q, fields).sort();
  const groups = groupable(q, fields);
  const groupBy = (at: number, name: string): void =>
    go({ by: Object.assign([by[0], by[1]], { [at]: name }).flatMap((one) => one || []) });
  return (
    <p id="chart-choices">
      <select
        id="chart-stat"
        aria-label="Statistic"
        value={stat}
        onChange={({ currentTarget }) => go(choiceOf(currentTarget.value, shown, fields))}
      >
        {Object.entries(STATISTIC_NAMES).map(([name, text]) => (
          <option
            key={name}
            value={name}
            disabled={MEASURES.includes(name) && !MEASURES.includes(stat) && numeric.length === 0}
          >
            {text}
          </option>
        ))}
      </select>
      {stat === 'bytes' && <span class="quiet">before compression</span>}
      {stat === 'share' && (
        <>
          <QueryField
            name="share"
            word="matching"
            label="Share matching"
            title="A second query, such as status:>=500"
          />
          <QueryField
            name="among"
            word="among"
            label="Share among"
            title="The lines by which the share divides, such as status:>=100"
          />
        </>
      )}
      {field !== '' && stat !== 'count' && stat !== 'share' && (
        <FieldMenu
          id="chart-field"
          word="of"
          label="Statistic of"
          groups={stat === 'distinct' ? groupable(q, fields, fields.length) : { Fields: numeric }}
          chosen={field}
          onChoose={(name) => go({ field: name })}
        />
      )}
      <FieldMenu
        key="by"
        id="chart-by"
        word="by"
        label="Grouped by"
        groups={groups}
        chosen={by[0] ?? ''}
        nothing={stat === 'count' ? 'level' : 'nothing'}
        onChoose={(name) => groupBy(0, name)}
      />
      {by.length > (show === 'statistics' ? 0 : 1) && (
        <FieldMenu
          id="chart-then"
          word="and"
          label="And grouped by"
          groups={groups}
          chosen={by[1] ?? ''}
          nothing="nothing"
          onChoose={(name) => groupBy(1, name)}
        />
      )}
    </p>
  );
}

function QueryField({
  name,
  word,
  label,
  title,
}: {
  name: 'share' | 'among';
  word: string;
  label: string;
  title: string;
}) {
  const text = useDraft(() => view.value[name], [view.value[name]]);
  return (
    <label>
      {word}{' '}
      <input
        id={`chart-${name}`}
        type="text"
        aria-label={label}
        title={title}
        placeholder={name === 'among' ? 'all matches' : ''}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        enterkeyhint="search"
        value={text.value}
        onInput={({ currentTarget }) => {
          text.value = currentTarget.value;
        }}
        onChange={() => go({ [name]: text.value.trim() })}
      />
    </label>
  );
}

interface FieldMenuProps {
  readonly id: string;
  readonly word: string;
  readonly label: string;
  readonly groups: Readonly<Record<string, readonly string[]>>;
  readonly chosen: string;
  /** The name of the empty choice, if there is one. */
  readonly nothing?: string;
  readonly onChoose: (name: string) => void;
}

function FieldMenu({ id, word, label, groups, chosen, nothing, onChoose }: FieldMenuProps) {
  const option = (name: string) => (
    <option key={name} value={name}>
      {inOrder(name)}
    </option>
  );
  const value = chosen === nothing ? '' : chosen;
  const offered = Object.entries(groups).map(
    ([title, names]) => [title, names.filter((name) => name !== nothing)] as const,
  );
  return (
    <label>
      {word}{' '}
      <select
        id={id}
        aria-label={label}
        value={value}
        onChange={({ currentTarget }) => onChoose(currentTarget.value)}
      >
        {nothing !== undefined && <option value="">{nothing}</option>}
        {value !== '' && !offered.some(([, names]) => names.includes(value)) && option(value)}
        {offered.map(
          ([title, names]) =>
            names.length > 0 && (
              <optgroup key={title} label={title}>
                {names.map(option)}
              </optgroup>
            ),
        )}
      </select>
    </label>
  );
}
