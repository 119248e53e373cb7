// The lines before and after a record, from the same source, in a dialog. Its address is that of the record with `&context`.
import { useSignal } from '@preact/signals';
import { useCallback, useLayoutEffect, useRef } from 'preact/hooks';
import { SEARCH_PARAMETERS } from '../../../common/contract/search-terms.ts';
import { inOrder } from '../../../common/display/line.ts';
import { leaveDialog, view } from '../address.ts';
import { messageOf, type Place } from '../api.ts';
import { Dialog } from '../parts/dialog.tsx';
import { Head, Scroll } from '../parts/tables.tsx';
import { findContextByTime } from '../search/requests.ts';
import { Records, timeTitleOf, toggled, walkRows } from './records.tsx';

const FIRST_LINES = 25;
const MORE_LINES = 50;
const LINES_MAX = SEARCH_PARAMETERS.context.max;

interface Wanted {
  readonly before: number;
  readonly after: number;
  readonly isAnySource: boolean;
}

type Found = Awaited<ReturnType<typeof findContextByTime>> & { readonly wanted: Wanted };

function sourceText({ end }: Found): string {
  const source = end.source.map(({ name, value }) => `${name}=${value}`).join(' ');
  return source === '' ? 'All lines of the partition' : inOrder(`From ${source}`);
}

function gapIn({ end, lacksEvents }: Found): string {
  if (!end.complete) return `Lines may be missing: ${end.error?.detail ?? 'the search timed out'}.`;
  return lacksEvents ? 'Only the nearest Events are shown.' : '';
}

export function ContextDialog({ place }: { place: Place }) {
  const wanted = useSignal<Wanted>({ before: FIRST_LINES, after: FIRST_LINES, isAnySource: false });
  const found = useSignal<Found | null>(null);
  const problem = useSignal('');
  const opened = useSignal<ReadonlySet<string>>(new Set());
  const onToggle = useCallback((key: string) => {
    opened.value = toggled(opened.peek(), key);
  }, []);
  useLayoutEffect(() => {
    const ending = new AbortController();
    const asked = wanted.value;
    problem.value = '';
    findContextByTime(place, { ...asked, q: view.peek().q, signal: ending.signal }).then(
      (answer) => {
        if (!ending.signal.aborted) found.value = { ...answer, wanted: asked };
      },
      (error) => {
        if (!ending.signal.aborted) problem.value = messageOf(error);
      },
    );
    return () => ending.abort();
  }, [wanted.value]);

  // New sources scroll to the record. After more lines, those in sight stay there.
  const box = useRef<HTMLDivElement>(null);
  const hitRow = (): Element | null | undefined => box.current?.querySelector('.hit');
  const formerTop = hitRow()?.getBoundingClientRect().top ?? 0;
  useLayoutEffect(
    () => box.current?.scrollBy(0, (hitRow()?.getBoundingClientRect().top ?? 0) - formerTop),
    [found.value],
  );
  useLayoutEffect(() => {
    hitRow()?.scrollIntoView({ block: 'center' });
    if (document.activeElement?.id !== 'context-any') hitRow()?.querySelector('button')?.focus();
  }, [found.value?.wanted.isAnySource]);

  const shown = found.value;
  const rows = shown?.rows ?? [];
  const at = rows.findIndex(
    ({ partition, offset }) => partition === place.partition && offset === place.offset,
  );
  const more = (side: 'before' | 'after', lines: number, text: string) =>
    shown !== null &&
    lines >= shown.wanted[side] &&
    shown.wanted[side] < LINES_MAX && (
      <button
        type="button"
        class="further"
        onClick={() => {
          wanted.value = { ...wanted.value, [side]: Math.min(LINES_MAX, wanted.value[side] + MORE_LINES) };
        }}
      >
        {text}
      </button>
    );
  const isCurrent = shown?.wanted === wanted.value;
  return (
    <Dialog id="context" onClose={leaveDialog}>
      <div class="title">
        <div>
          <h2 id="context-title">{`Lines around record ${place.offset}${place.topic ? ` of ${place.topic}` : ''}`}</h2>
          <p id="context-source" class="quiet small" role="status">
            {isCurrent ? sourceText(shown) : !problem.value && 'Searching…'}
          </p>
        </div>
        <div class="actions">
          <label
            id="context-sources"
            hidden={shown === null || (shown.end.source.length === 0 && !shown.wanted.isAnySource)}
          >
            <input
              id="context-any"
              type="checkbox"
              checked={wanted.value.isAnySource}
              onChange={({ currentTarget }) => {
                wanted.value = { ...wanted.value, isAnySource: currentTarget.checked };
              }}
            />{' '}
            All sources
          </label>
          <button type="button" class="primary" autofocus onClick={leaveDialog}>
            Close
          </button>
        </div>
      </div>
      <p id="context-error" class="error" role="alert">
        {problem.value || (isCurrent && gapIn(shown))}
      </p>
      <Scroll id="context-scroll" label="Lines, the oldest first" boxRef={box} onKeyDown={walkRows}>
        {more('before', at, 'Earlier lines')}
        <Records
          id="context-rows"
          rows={rows}
          hidden={rows.length === 0}
          opened={opened.value}
          onToggle={onToggle}
          timeHead={<Head class="time">{timeTitleOf(rows)}</Head>}
          hit={rows[at]}
        />
        {more('after', rows.length - 1 - at, 'Later lines')}
      </Scroll>
    </Dialog>
  );
}
