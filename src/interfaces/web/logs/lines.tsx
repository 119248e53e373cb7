// The table of matches, in the order of their events or of a numeric column.
import { computed } from '@preact/signals';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { fieldsNamed, inOrder } from '../../../common/display/line.ts';
import { go, view } from '../address.ts';
import { token } from '../api.ts';
import { ViewButton } from '../parts/buttons.tsx';
import { useKeptFocus } from '../parts/hooks.ts';
import { Scroll } from '../parts/tables.tsx';
import { deletedBefore, noMatchText } from '../search/coverage.ts';
import { chosenTopics, search, summaries } from '../search/current.ts';
import { stopReading } from '../search/reading.ts';
import { loadFurther } from '../search/session.ts';
import { PAGE_ROWS } from '../search/state.ts';
import { measurable } from '../search/statistics.ts';
import { withTracesUpright } from '../text/trace.ts';
import { isRanked } from '../view.ts';
import { Records, timeTitleOf, toggled, walkRows } from './records.tsx';

/** The columns of these fields can be sorted. */
const numeric = computed(() =>
  measurable(view.value.q, summaries.value.fields.value).map((name) => ({ name, value: '' })),
);

/** Lets a paused live list go on. */
export function resume(): void {
  stopReading();
  search.peek().opened.value = new Set();
}

function toggleRow(key: string): void {
  const { opened } = search.peek();
  opened.value = toggled(opened.peek(), key);
}

export function Lines() {
  const { listed, rows, opened } = search.value;
  const { anchor, view: found } = listed.value;
  const shown = useMemo(() => (isRanked(found) ? rows.value : withTracesUpright(rows.value)), [rows.value]);
  const box = useRef<HTMLDivElement>(null);
  useKeptFocus(box);
  useLayoutEffect(() => box.current?.scrollTo({ top: 0 }), [anchor]);
  const onKeyDown = (event: KeyboardEvent): void => (event.key === 'Escape' ? resume() : walkRows(event));
  return (
    <Scroll
      id="log-scroll"
      class={view.value.live ? 'live' : ''}
      label="Matches"
      hintId="log-hint"
      hidden={view.value.show !== 'lines'}
      boxRef={box}
      onKeyDown={onKeyDown}
    >
      <p id="log-hint" hidden>
        The arrow keys select a record, Enter opens it, and Escape closes all open records.
      </p>
      <Records
        id="log"
        rows={shown}
        opened={opened.value}
        onToggle={toggleRow}
        // The head of an empty sorted list leads back to the order by time.
        hidden={shown.length === 0 && !isRanked(view.value)}
        timeHead={<TimeHead title={timeTitleOf(shown)} />}
        Title={ColumnTitle}
      />
      {shown.length === 0 && <Nothing />}
      <Further />
    </Scroll>
  );
}

function TimeHead({ title }: { title: string }) {
  const isByTime = !isRanked(view.value);
  const isNewest = view.value.order === 'newest';
  const order = isNewest ? 'oldest' : 'newest';
  return (
    <th scope="col" class="time" aria-sort={isByTime ? (isNewest ? 'descending' : 'ascending') : undefined}>
      <ViewButton
        id="log-order"
        class="name"
        label={`${title}: show the ${order} first`}
        change={() => ({ order })}
      >
        {isByTime ? `${title} ${isNewest ? '↓' : '↑'}` : title}
      </ViewButton>
    </th>
  );
}

/** A button if the column can be sorted. The first click shows the highest values. */
function ColumnTitle({ name }: { name: string }) {
  const { order, sort, columns } = view.value;
  const text = inOrder(name);
  if (name !== sort && fieldsNamed({ fields: numeric.value }, name).length === 0) return <bdi>{text}</bdi>;
  const next = name === sort && order === 'highest' ? 'lowest' : 'highest';
  return (
    <ViewButton
      id={`log-sort-${columns.indexOf(name)}`}
      class="name"
      label={`${text}: show the ${next} first`}
      change={() => ({ order: next, sort: name })}
    >
      {`${text} ${name !== sort ? '↕' : order === 'highest' ? '↓' : '↑'}`}
    </ViewButton>
  );
}

/** What the table says when it has no rows, and what to do next. */
function Nothing() {
  const outcome = search.value.outcome.value;
  if (outcome === null || outcome.incomplete !== '' || outcome.summary !== '') return null;
  const { q, since, until } = view.value;
  const topics = chosenTopics.value;
  const areEmpty = topics.every(({ partitions }) =>
    partitions.every(({ first, commit }) => first === commit),
  );
  if (areEmpty && topics[0] !== undefined && deletedBefore(outcome.hints) === undefined) {
    const url = new URL(`api/v1/topics/${encodeURIComponent(topics[0].name)}/lines`, location.href);
    const header = token() === null ? '' : ' -H "Authorization: Bearer $TOKEN"';
    return (
      <div id="log-empty" class="nothing">
        <p>
          <b>This topic has no records.</b> Send it lines of JSON, logfmt or text:
        </p>
        <p
          id="log-example"
          class="lines"
        >{`echo 'level=info service=demo msg=hello' | curl${header} --data-binary @- ${url}`}</p>
        <p class="quiet">OpenTelemetry exporters can send to /v1/logs on any logger.</p>
      </div>
    );
  }
  return (
    <div id="log-no-match" class="nothing">
      <p>
        <b>{noMatchText(outcome.hints)}</b>
      </p>
      <p class="quiet">
        The time range applies to the time in each line. A word matches whole words: <code>*timeout*</code>{' '}
        also finds “SocketTimeoutException”.
      </p>
      <p class="actions">
        {(since !== 'all' || until !== '') && (
          <button type="button" onClick={() => go({ since: 'all', until: '' })}>
            Search all time
          </button>
        )}
        {q !== '' && (
          <button type="button" onClick={() => go({ q: '' })}>
            Clear the query
          </button>
        )}
      </p>
    </div>
  );
}

function Further() {
  const {
    outcome,
    running,
    pace,
    rows,
    isFrozen,
    view: { order },
  } = search.value;
  const isFull = rows.value.length >= PAGE_ROWS;
  // While a frozen list loads, the button keeps its place and the focus.
  const isOffered = (outcome.value?.hasMore ?? (isFrozen && isFull)) || (pace.value !== null && isFull);
  const isBusy = running.value !== null;
  return (
    isOffered && (
      <button
        type="button"
        id="log-further"
        class="further"
        aria-disabled={isBusy}
        onClick={() => isBusy || loadFurther()}
      >
        {outcome.value?.incomplete
          ? 'Search further'
          : order === 'newest'
            ? 'Older records'
            : 'Newer records'}
      </button>
    )
  );
}
