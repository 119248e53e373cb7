// Picks clusters, namespaces, workloads and pods. A list's picks are one term of the query, and each count is the number of matches that a
// click gives.
import { type Signal, useSignal } from '@preact/signals';
import type { SearchValues } from '../../../common/contract/search.ts';
import { inOrder } from '../../../common/display/line.ts';
import { draft, go, view } from '../address.ts';
import { count } from '../format.ts';
import { FilterButton, ViewButton } from '../parts/buttons.tsx';
import { mediaSignal } from '../parts/hooks.ts';
import { type Amount, CountedValue } from '../parts/text.tsx';
import { summaries } from '../search/current.ts';
import { SOURCE_VALUES_MAX, widened } from '../search/sidebar.ts';
import { type Among, isGroupFilterable, requiredIn, withPicks } from '../text/filters.ts';
import { toggled } from './records.tsx';

type Names = Signal<ReadonlySet<string>>;

/** In a low window, longer lists would push the lines' own fields out of sight. */
const isLow = mediaSignal('(max-height: 860px)');

const picksIn = (query: string, name: string): string[] => requiredIn(query, name)?.values ?? [];

export function Sources({ wanted }: { wanted: string }) {
  // A list keeps its state while a search has none of its values.
  const [closed, expanded]: [Names, Names] = [useSignal(new Set()), useSignal(new Set())];
  return (
    <div id="sources">
      {Array.from(summaries.value.sources.value, ([name, answer]) => (
        <SourceList
          key={name}
          part={name.includes(wanted) ? '' : wanted}
          {...{ name, answer, closed, expanded }}
        />
      ))}
    </div>
  );
}

interface ListProps {
  readonly name: string;
  readonly answer: SearchValues;
  /** Only the values that contain it are shown. */
  readonly part: string;
  readonly closed: Names;
  /** The lists that show all their values. */
  readonly expanded: Names;
}

function SourceList({ name, answer: { values, exact, complete }, part, closed, expanded }: ListProps) {
  const picked = picksIn(view.value.q, name);
  // A pick without matches stays in its list, so that it can be taken back.
  const missing = picked
    .filter((pick) => !values.some(({ value }) => value === pick))
    .map((value) => ({ value, count: 0 }));
  const all = [...values, ...missing].filter(({ value }) => value.toLowerCase().includes(part));
  if (all.length === 0) return null;
  const first = isLow.value ? 3 : 6;
  const [isLong, isExpanded, isCut] = [
    all.length > first + 1,
    expanded.value.has(name),
    values.length === SOURCE_VALUES_MAX,
  ];
  const shown = all.filter(({ value }, at) => !isLong || isExpanded || at < first || picked.includes(value));
  const among = complete && exact && !isCut ? values.map(({ value }) => value) : null;
  const isOpen = !closed.value.has(name);
  return (
    <details
      open={isOpen}
      onToggle={({ currentTarget }) => {
        if (currentTarget.open !== isOpen) closed.value = toggled(closed.value, name);
      }}
    >
      <summary>
        <bdi>{name}</bdi>
        <span class="quiet">{`${count(values.length)}${isCut || !complete ? '+' : ''}`}</span>
      </summary>
      <ul>
        {shown.map(({ value, count: matches }) => (
          <Source
            key={value}
            isPicked={picked.includes(value)}
            highest={values[0]?.count || 1}
            isExact={exact && complete && !(isCut && matches === 0)}
            {...{ name, value, among, matches }}
          />
        ))}
      </ul>
      {isLong && (
        <button
          type="button"
          id={`more-${name}`}
          class="name leads-on more-values"
          onClick={() => {
            expanded.value = toggled(expanded.value, name);
          }}
        >
          {isExpanded ? 'Fewer' : `${count(all.length - shown.length)} more`}
        </button>
      )}
    </details>
  );
}

/** As in the menu of topics, the name chooses this value alone, and the box adds it to the others. */
function Source({
  name,
  value,
  isPicked,
  among,
  ...amount
}: Amount & { name: string; value: string; isPicked: boolean; among: Among }) {
  const text = <CountedValue value={value} {...amount} />;
  if (!isGroupFilterable(name, value))
    return (
      <li>
        <span class="value">{text}</span>
      </li>
    );
  const picking = (values: readonly string[]) => ({
    q: withPicks(widened(draft.peek(), name), name, values, among),
  });
  const others = (): string[] => picksIn(draft.peek(), name).filter((one) => one !== value);
  const label = `${name} ${value}`;
  return (
    <li>
      <input
        type="checkbox"
        checked={isPicked}
        aria-label={inOrder(label)}
        onChange={() => go(picking(isPicked ? others() : [...others(), value]))}
      />
      {/* Without a label, screen readers get the count too. */}
      <ViewButton
        label={label}
        class="name value"
        aria-label={undefined}
        aria-pressed={isPicked}
        change={() => picking(isPicked && others().length === 0 ? [] : [value])}
      >
        {text}
      </ViewButton>
      {!isPicked && (
        <FilterButton filter={{ name, value, isExcluded: true, among }} class="sign">
          −
        </FilterButton>
      )}
    </li>
  );
}
