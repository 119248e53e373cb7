// The controls above the matches: topics, query and time, what is wrong with a query, and the hints.
import { useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import { inOrder } from '../../../common/display/line.ts';
import { draft, isUtc, refine, view } from '../address.ts';
import { cluster } from '../cluster/state.ts';
import { ViewButton } from '../parts/buttons.tsx';
import { Menu } from '../parts/menu.tsx';
import { chosenTopics, search, topicChoice } from '../search/current.ts';
import type { SearchState } from '../search/state.ts';
import { hintKeyOf, hintsOf } from '../search/status.ts';
import { rememberQuery } from '../storage.ts';
import { groupNamesIn, withPicksLast } from '../text/filters.ts';
import { ALL_CLUSTERS, ALL_PODS, hasNamespaceTopics, hasRemoteTopics, TOPICS_SHOWN_MAX } from '../topics.ts';
import type { View } from '../view.ts';
import { QueryBox } from './query-box.tsx';
import { TimeFields } from './time-fields.tsx';

/** A request cannot name more topics. */
const NAMED_MAX = 512;
const RANGES = {
  '5m': 'Last 5 minutes',
  '15m': 'Last 15 minutes',
  '1h': 'Last hour',
  '6h': 'Last 6 hours',
  '24h': 'Last 24 hours',
  '7d': 'Last 7 days',
  all: 'All time',
};

/**
 * A named group gets a column when it enters the query. When it leaves, nothing shows it any more. `ofLines` collects the names that the
 * view showed before a group got them.
 */
function groupChangesFor(
  next: string,
  { q, columns, by, field, sort }: View,
  ofLines: Set<string>,
): Partial<View> {
  const [former, names] = [groupNamesIn(q), groupNamesIn(next)];
  for (const name of [...columns, ...by, field]) if (!former.includes(name)) ofLines.add(name);
  const stays = (name: string): boolean => names.includes(name) || ofLines.has(name);
  return {
    columns: [...columns.filter(stays), ...names.filter((name) => !former.includes(name))],
    by: by.filter(stays),
    field: stays(field) ? field : '',
    sort: stays(sort) ? sort : '',
  };
}

export function SearchBar() {
  const { since, until, live } = view.value;
  const fieldsOfLines = useRef(new Set<string>());
  /** The search during which the user has chosen From and To. */
  const customized = useSignal<SearchState | null>(null);
  const isOffered = until === '' && Object.hasOwn(RANGES, since);
  const isCustom = !isOffered || customized.value === search.value;
  function onSubmit(event: Event): void {
    event.preventDefault();
    const typed = draft.peek();
    rememberQuery(typed);
    refine({ q: withPicksLast(typed), ...groupChangesFor(typed, view.peek(), fieldsOfLines.current) });
  }
  function chooseRange(range: string): void {
    if (range === 'custom') customized.value = search.peek();
    else refine({ since: range, until: '', live: live || until !== '' });
  }
  return (
    <div id="log-bar">
      <search>
        <form id="log-form" class="controls" onSubmit={onSubmit}>
          <TopicMenu />
          <QueryBox />
          <select
            id="log-range"
            aria-label="Time range"
            title={isOffered ? '' : `${since} – ${until || 'now'}`}
            value={isCustom ? 'custom' : since}
            onChange={({ currentTarget }) => chooseRange(currentTarget.value)}
          >
            {Object.entries(RANGES).map(([range, text]) => (
              <option key={range} value={range}>
                {text}
              </option>
            ))}
            <option value="custom">From … to …</option>
          </select>
          <button
            type="button"
            id="log-utc"
            aria-pressed={isUtc.value}
            title="Show times in UTC"
            onClick={() => refine({ zone: isUtc.value ? '' : 'utc' })}
          >
            UTC
          </button>
          <button type="submit" class="primary">
            Search
          </button>
          <button
            type="button"
            id="log-live"
            aria-pressed={live}
            onClick={() => refine(live ? { live: false } : { live: true, until: '', order: 'newest' })}
          >
            Live
          </button>
        </form>
      </search>
      {isCustom && <TimeFields />}
      <Mistake />
      <Hints />
    </div>
  );
}

function TopicMenu() {
  const all = cluster.readable.value ?? [];
  const choice = topicChoice.value;
  const groups = new Map([['*', 'All topics']]);
  const hasRemote = hasRemoteTopics(all);
  if (hasRemote) groups.set(ALL_CLUSTERS, 'All pods');
  if (hasNamespaceTopics(all)) groups.set(ALL_PODS, hasRemote ? 'Local pods' : 'All pods');
  const several = choice.split(',').length;
  const children = [
    <span class="visually-hidden">Topics: </span>,
    <span id="log-topic-names">
      {groups.get(choice) ?? (several > 2 ? `${several} topics` : choice.replace(',', ', '))}
    </span>,
  ];
  return (
    <Menu id="log-topics" label="Topics to search" edge="left" button={{ id: 'log-topic', children }}>
      {(close) => <TopicChoices groups={groups} close={close} />}
    </Menu>
  );
}

/** The name chooses a topic alone, and the box adds it to the others. */
function TopicChoices({ groups, close }: { groups: ReadonlyMap<string, string>; close: () => void }) {
  const [first, ...rest] = cluster.readable.value?.map(({ name }) => name) ?? [];
  const names = first === undefined ? [] : [first, ...rest.slice(-TOPICS_SHOWN_MAX).sort()];
  const chosen = new Set(chosenTopics.value.map(({ name }) => name));
  function toggle(name: string, isChecked: boolean): void {
    if (groups.has(name)) return void refine({ topic: isChecked ? name : '' });
    const others = [...chosen].filter((one) => one !== name);
    refine({ topic: others.length >= NAMED_MAX ? name : (isChecked ? [...others, name] : others).join() });
  }
  function choose(topic: string): void {
    close();
    refine({ topic });
  }
  return [...groups.keys(), ...names].map((name) => {
    const group = groups.get(name);
    const label = group ?? `Only ${name}`;
    return (
      <div key={name}>
        <input
          type="checkbox"
          aria-label={group ?? name}
          checked={group ? topicChoice.value === name : chosen.has(name)}
          onChange={({ currentTarget }) => toggle(name, currentTarget.checked)}
        />
        <button type="button" class="name" title={label} aria-label={label} onClick={() => choose(name)}>
          {group ?? name}
        </button>
      </div>
    );
  });
}

function Mistake() {
  const {
    refusal,
    view: { q },
  } = search.value;
  const { position = null, message } = refusal.value ?? {};
  if (position === null) return null;
  const [wrong = ' '] = q.slice(position);
  return (
    <div id="log-mistake" role="alert">
      <p class="lines">
        {q.slice(0, position)}
        <mark>{wrong}</mark>
        {q.slice(position + wrong.length)}
      </p>
      <p id="log-mistake-reason" class="error">
        {message}
      </p>
    </div>
  );
}

const Hints = () => (
  <div id="log-hints" role="status">
    {hintsOf(search.value).map((hint) => {
      const { detail, query: q } = hint;
      return (
        <p key={hintKeyOf(hint)}>
          <bdi>{inOrder(detail)}</bdi>
          {q !== undefined && (
            <ViewButton label={`Try ${q}`} class="action" change={() => ({ q })}>
              {inOrder(`Try ${q}`)}
            </ViewButton>
          )}
        </p>
      );
    })}
  </div>
);
