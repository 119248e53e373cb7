// The Trouble view, and the one line that leads to it from the Logs view.
import { useSignal } from '@preact/signals';
import type { ComponentChild } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import type { TroubleRow } from '../../../common/contract/trouble.ts';
import { inOrder } from '../../../common/display/line.ts';
import { groupsByCause, othersLabelOf, urgencyLabelOf } from '../../../common/display/trouble-groups.ts';
import { view } from '../address.ts';
import { loggerNow } from '../api.ts';
import { cluster } from '../cluster/state.ts';
import { count, moment, shortMoment } from '../format.ts';
import { ViewButton } from '../parts/buttons.tsx';
import { focusSoon } from '../parts/hooks.ts';
import { ShortLine } from '../parts/text.tsx';
import { search } from '../search/current.ts';
import { nameOf, problemKeyOf, selectsOnlySources } from '../search/trouble.ts';
import { Choices } from '../storage.ts';
import { addressOf, instantOf, type View } from '../view.ts';
import { toggled } from './records.tsx';

/** Of the lines before a cause that is older than the view's range. */
const LEAD_MS = 15 * 60_000;
/** So many workloads with the same cause share one row, until the user unfolds it. */
const FOLDED_MIN = 3;
const NAMED_MAX = 8;
const COLOURS = { critical: 'error', warning: 'warn', none: 'none' };
const CHECKING = 'Checking the workloads…';

/** The problems that the user has hidden. */
const hidden = new Choices('dlog-trouble');

const labelOf = (row: TroubleRow): string => nameOf(row) || '(no workload)';
const sortedOut = (rows: readonly TroubleRow[] = []) =>
  Object.groupBy(rows, (row) => (hidden.has(problemKeyOf(row)) ? 'known' : 'others'));

/** It has its room from the start, so that the lines do not move when the list arrives. */
export function TroubleLine() {
  const {
    trouble,
    refusal,
    view: { q },
  } = search.value;
  if (!selectsOnlySources(q) || refusal.value !== null || cluster.readable.value?.length === 0) return null;
  const list = trouble.value;
  if (list?.isIdle && list.isComplete) return null;
  const { known = [], others = [] } = sortedOut(list?.rows);
  const critical = others.filter((row) => urgencyLabelOf(row) === 'critical').map(labelOf);
  const rest = critical.length > NAMED_MAX ? ` and ${count(critical.length - NAMED_MAX)} more` : '';
  const names = critical.slice(0, NAMED_MAX).join(', ') + rest;
  const colour =
    critical.length > 0 ? 'error' : others.some((row) => urgencyLabelOf(row) === 'warning') ? 'warn' : 'none';
  return (
    <p id="trouble-line" class={`${colour}-level`} aria-busy={list === null} aria-live="polite">
      <a href="#trouble">{list?.title ?? CHECKING}</a>
      {known.length > 0 && <span class="quiet">{`${count(known.length)} hidden`}</span>}
      {critical.length > 0 && <span class="urgency">critical</span>}
      {critical.length > 0 && <bdi title={names}>{names}</bdi>}
      {list !== null && (!list.isComplete || list.rows.length === 0) && (
        <span class={`note ${list.isComplete ? 'quiet' : 'warn'}`} title={list.note}>
          {list.note}
        </span>
      )}
    </p>
  );
}

export function TroubleView() {
  const {
    trouble,
    refusal,
    view: { q },
  } = search.value;
  const list = trouble.value;
  const showsKnown = useSignal(false);
  /** The keys of the rows whose groups the user has unfolded. */
  const unfolded = useSignal<ReadonlySet<string>>(new Set());
  useLayoutEffect(() => hidden.refresh(), [list]);
  const { known = [], others = [] } = sortedOut(list?.rows);
  const unsearched =
    cluster.readable.value?.length === 0
      ? 'there are no logs yet that you have permission to read'
      : refusal.value?.message;

  function rowsOf(group: readonly TroubleRow[]): ComponentChild[] {
    const keys = group.map(problemKeyOf);
    const folds = group.length >= FOLDED_MIN;
    const isOpen = !folds || keys.some((key) => unfolded.value.has(key));
    const toggle = (): void => {
      unfolded.value = keys
        .filter((key) => unfolded.value.has(key) === isOpen)
        .reduce(toggled, unfolded.value);
    };
    const fold = folds && (
      <button
        type="button"
        class="action same"
        title={group.slice(1).map(nameOf).join('\n')}
        aria-expanded={isOpen}
        onClick={toggle}
      >
        {othersLabelOf(group)}
      </button>
    );
    return (isOpen ? group : group.slice(0, 1)).map((row, at) => (
      <Trouble key={keys[at]} row={row} class={at > 0 ? 'alike' : ''} fold={at === 0 && fold} />
    ));
  }

  const rows = [
    ...(showsKnown.value ? known : []).map((row) => (
      <Trouble key={problemKeyOf(row)} row={row} class="known" />
    )),
    ...groupsByCause(others).flatMap(rowsOf),
  ];
  return (
    <section
      id="trouble-view"
      aria-labelledby="trouble-title"
      aria-busy={list === null && unsearched === undefined}
      tabIndex={-1}
    >
      <div class="title">
        <h2 id="trouble-title" aria-live="polite">
          {unsearched === undefined ? (list?.title ?? CHECKING) : `Nothing was checked: ${unsearched}`}
        </h2>
        {known.length > 0 && (
          <button
            type="button"
            id="trouble-hidden"
            class="action"
            aria-expanded={showsKnown.value}
            onClick={() => {
              showsKnown.value = !showsKnown.value;
            }}
          >{`${count(known.length)} hidden`}</button>
        )}
      </div>
      <p id="trouble-note" class={list?.isComplete === false ? 'warn' : 'quiet'}>
        {list?.note}
      </p>
      {list !== null && !selectsOnlySources(q) && (
        <p id="trouble-scope" class="quiet">
          This list ignores the query, because that selects lines. A query such as{' '}
          <code>namespace:=shop</code> narrows it.
        </p>
      )}
      {rows.length > 0 && (
        <ul id="trouble" aria-labelledby="trouble-title">
          {rows}
        </ul>
      )}
    </section>
  );
}

/** The range grows if it lacks the cause, as that of a Job which failed in the night. */
function viewOf({ query, example }: TroubleRow): Partial<View> {
  const isEarlier = example !== undefined && example.time < (instantOf(view.peek().since, loggerNow()) ?? 0);
  return {
    q: query,
    show: 'lines',
    ...(isEarlier && { since: new Date(example.time - LEAD_MS).toISOString() }),
  };
}

function Trouble({ row, class: looks, fold }: { row: TroubleRow; class: string; fold?: ComponentChild }) {
  const { kind, problem, since, orEarlier, partial, ended, rollout, urgency, silentSince } = row;
  const name = labelOf(row);
  const isHidden = looks === 'known';
  const start = orEarlier
    ? `before ${shortMoment(since)}`
    : shortMoment(since) + (partial ? ' or earlier' : '');
  function toggle({ currentTarget }: MouseEvent): void {
    // The focus would be lost with this button.
    const at = [...document.querySelectorAll('#trouble .hide')].indexOf(currentTarget as Element);
    hidden.toggle(problemKeyOf(row));
    focusSoon(`#trouble li:nth-child(${at + 1}) .hide`, '#trouble-view');
  }
  return (
    <li class={`${looks} ${isHidden ? 'none' : COLOURS[urgency]}-level`}>
      <p class="states">
        <span class="urgency">{urgencyLabelOf(row)}</span>
        {ended === undefined && row.new && <span class="new">new</span>}
        {row.limited && (
          <span class="urgency" title="A limit drops some of its lines, so its counts are too low">
            limited
          </span>
        )}
      </p>
      <div class="workload-facts">
        <ViewButton label={`Show the lines of ${name}`} class="name" change={() => viewOf(row)}>
          {name}
        </ViewButton>
        <b class={kind}>{problem}</b>
        <p class="quiet">
          {ended === undefined ? `since ${start}` : `${start} to ${shortMoment(ended)}`}
          {silentSince !== undefined && (
            <span
              class="no-data"
              title="Its collector sends nothing, so this is the last known state"
            >{`no data since ${shortMoment(silentSince)}`}</span>
          )}
          {rollout !== undefined && (
            <span
              class="rollout"
              title={`After the rollout at ${moment(rollout)}`}
            >{`rollout ${shortMoment(rollout)}`}</span>
          )}
        </p>
        {fold}
      </div>
      <Cause {...row} />
      <button
        type="button"
        class="action hide"
        title={isHidden ? '' : 'Hide this kind of problem for this workload, in this browser only'}
        aria-label={`${isHidden ? 'Unhide' : 'Hide'} ${name}`}
        onClick={toggle}
      >
        {isHidden ? 'Unhide' : 'Hide'}
      </button>
    </li>
  );
}

function Cause({ cause, example }: TroubleRow) {
  if (cause === undefined) return <p class="why quiet">The search for the cause timed out.</p>;
  const lines = cause.split('\n').map((line) => <ShortLine text={inOrder(line)} />);
  if (example === undefined) return <p class="why">{lines}</p>;
  return (
    <a
      class="why"
      href={`${addressOf({ ...example, topic: example.topic ?? null })}&context`}
      title="Show the surrounding lines"
    >
      {lines}
    </a>
  );
}
