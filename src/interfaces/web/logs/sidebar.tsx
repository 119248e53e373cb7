// The sidebar: the sources, and below them the fields of the matches. A field can become a column or a chart, and a value a filter.
import { useSignal } from '@preact/signals';
import type { TargetedSubmitEvent } from 'preact';
import { inOrder } from '../../../common/display/line.ts';
import { view } from '../address.ts';
import { count } from '../format.ts';
import { FilterSigns, ViewButton } from '../parts/buttons.tsx';
import { CountedValue } from '../parts/text.tsx';
import { chosenTopics, summaries } from '../search/current.ts';
import { countValues, hasPods, isFieldOpen, SAMPLE, toggledFields } from '../search/sidebar.ts';
import type { Fields } from '../search/state.ts';
import { isGroupFilterable } from '../text/filters.ts';
import { addressOf, toggledColumn } from '../view.ts';
import { Sources } from './sources.tsx';

type Field = Fields[number];

/** Every row shows these. */
const HAVE_COLUMNS = ['level', 'service', 'message'];
/** Numbers with so few values are codes, such as HTTP's status: they are counted, not measured. */
const CODES_MAX = 12;
const ENVELOPE_RANK = 5;

export function Sidebar() {
  const typed = useSignal('');
  const wanted = typed.value.toLowerCase();
  return (
    <section id="fields" aria-label="Sources and fields">
      <input
        id="fields-filter"
        type="search"
        aria-label="Find a source or field"
        placeholder="Find a source or field"
        autocomplete="off"
        spellcheck={false}
        value={typed.value}
        onInput={({ currentTarget }) => {
          typed.value = currentTarget.value;
        }}
      />
      <div id="fields-list">
        <Sources wanted={wanted} />
        <LineFields wanted={wanted} />
        <ByOffset />
      </div>
    </section>
  );
}

function LineFields({ wanted }: { wanted: string }) {
  const { fields = [], matches = 0, complete = true } = summaries.value.sample.value ?? {};
  const isEnvelopeOpen = useSignal(false);
  // Below the lists of pods, the service says nothing new, so the lines' own fields come first.
  const commonFrom = hasPods(fields) ? 3 : 0;
  const rankOf = ({ name, envelope }: Field): number => {
    const common = ['service', 'level'].indexOf(name);
    return common >= 0 ? commonFrom + common : envelope ? ENVELOPE_RANK : 2;
  };
  // By name, since an order by frequency would change under the pointer.
  const sorted = fields
    .filter(({ name }) => name.toLowerCase().includes(wanted))
    .toSorted((one, other) => rankOf(one) - rankOf(other) || one.name.localeCompare(other.name, 'en'));
  const { folded = [], listed = [] } = Object.groupBy(sorted, (field) =>
    wanted === '' && rankOf(field) === ENVELOPE_RANK ? 'folded' : 'listed',
  );
  const draw = (field: Field) => (
    <LineField key={field.name} field={field} isOpen={isFieldOpen(field.name, fields)} isCounted={complete} />
  );
  return (
    <>
      <div id="line-fields">
        {listed.map(draw)}
        {folded.length > 0 && (
          <details
            class="envelope"
            open={isEnvelopeOpen.value}
            onToggle={({ currentTarget }) => {
              isEnvelopeOpen.value = currentTarget.open;
            }}
          >
            <summary>{`Labels and envelope (${folded.length})`}</summary>
            {folded.map(draw)}
          </details>
        )}
      </div>
      <p id="fields-note" class="quiet small">
        {!complete &&
          `These fields occur in the last ${count(matches)} matches. Their values are counted over all matches.`}
      </p>
    </>
  );
}

/** `isCounted` says that the sample has all matches. */
function LineField({ field, isOpen, isCounted }: { field: Field; isOpen: boolean; isCounted: boolean }) {
  const { name, type, distinct, exact } = field;
  // The event also follows a change of the prop.
  function onToggle(open: boolean): void {
    if (open === isOpen) return;
    toggledFields.value = new Map(toggledFields.peek()).set(name, open);
    if (open) void countValues(summaries.peek(), name);
  }
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => onToggle(currentTarget.open)}>
      <summary title={inOrder(name)}>
        <bdi>{inOrder(name)}</bdi>
        <span class="quiet">
          {type === 'text' && isCounted
            ? `${count(distinct)}${exact ? '' : '+'} ${distinct === 1 ? 'value' : 'values'}`
            : type}
        </span>
      </summary>
      {isOpen && (
        <ul>
          <Values field={field} isCounted={isCounted} />
        </ul>
      )}
      {isOpen && <Uses {...field} />}
    </details>
  );
}

function Values({ field, isCounted }: { field: Field; isCounted: boolean }) {
  const { name } = field;
  const { values, work } = summaries.value;
  const all = isCounted
    ? { ...field, complete: true }
    : (values.value.get(name) ?? (work.value?.isRunning === false ? 'Not counted' : 'Counting…'));
  if (typeof all === 'string') return <li class="quiet">{all}</li>;
  const isExact = all.exact && all.complete;
  const among = isExact && all.values.length < SAMPLE.values ? all.values.map(({ value }) => value) : null;
  return all.values.map(({ value, count: matches }) => (
    <li key={value}>
      <span class="value">
        <CountedValue value={value} matches={matches} highest={all.values[0]?.count ?? 1} isExact={isExact} />
      </span>
      {isGroupFilterable(name, value) && <FilterSigns name={name} value={value} among={among} />}
    </li>
  ));
}

function Uses({ name, type, distinct }: Field) {
  const isCode = type === 'text' || (type === 'number' && distinct <= CODES_MAX);
  const charted = isCode ? { stat: 'count', field: '', by: [name] } : { stat: 'p95', field: name };
  return (
    <p class="uses">
      {!HAVE_COLUMNS.includes(name) && (
        <ViewButton
          label={`Column ${name}`}
          class="action"
          aria-pressed={view.value.columns.includes(name)}
          change={() => toggledColumn(view.peek(), name)}
        >
          Column
        </ViewButton>
      )}
      <ViewButton label={`Chart ${name}`} class="action" change={() => charted}>
        Chart
      </ViewButton>
      <ViewButton
        label={`Statistics ${name}`}
        class="action"
        change={() => ({ ...charted, show: 'statistics' })}
      >
        Statistics
      </ViewButton>
    </p>
  );
}

function ByOffset() {
  const [topic, other] = chosenTopics.value;
  if (topic === undefined || other !== undefined) return null;
  function onSubmit(event: TargetedSubmitEvent<HTMLFormElement>): void {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    location.hash = addressOf({
      topic: topic?.name ?? null,
      partition: Number(form.get('partition')),
      offset: Number(form.get('offset')),
    });
  }
  return (
    <details id="log-by-offset">
      <summary>Open a record by offset</summary>
      <form id="log-offset-form" class="controls" onSubmit={onSubmit}>
        {topic.partitions.length > 1 && (
          <label>
            Partition{' '}
            <input
              name="partition"
              type="number"
              min={0}
              max={topic.partitions.length - 1}
              defaultValue="0"
            />
          </label>
        )}
        <label>
          Offset{' '}
          <input id="log-offset" name="offset" type="number" min={0} max={999_999_999_999_999} required />
        </label>
        <button type="submit" class="action">
          Open
        </button>
      </form>
    </details>
  );
}
