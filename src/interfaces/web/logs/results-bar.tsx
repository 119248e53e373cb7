// The bar above the results: the tabs, the layout, how far the search has got, and the ways to hand it on.
import { useSignal } from '@preact/signals';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import type { SearchProgress } from '../../../common/contract/search.ts';
import { go, view } from '../address.ts';
import { messageOf } from '../api.ts';
import { cluster } from '../cluster/state.ts';
import { counted, span, zones } from '../format.ts';
import { copyLink } from '../link.ts';
import { Menu } from '../parts/menu.tsx';
import { reachOf } from '../search/coverage.ts';
import { search, summaries } from '../search/current.ts';
import { canDownload, downloadOf, type Format } from '../search/download.ts';
import { instantsOf } from '../search/period.ts';
import { gapOf, stateOf } from '../search/status.ts';
import { between } from '../view.ts';
import { hasSidebar, layout, toggleSidebar } from './layout.ts';
import { resume } from './lines.tsx';

const TAB_NAMES = { lines: 'Lines', patterns: 'Patterns', statistics: 'Statistics' };
const PACE_TEXTS: Partial<Record<string, string>> = {
  skipping: 'Skipping records to keep up',
  held: 'Paused while you read',
};
const FORMATS: readonly { format: Format; name: string; content: string }[] = [
  { format: 'text', name: 'Text', content: 'the lines as they were written' },
  { format: 'ndjson', name: 'NDJSON', content: 'for programs' },
  { format: 'csv', name: 'CSV', content: 'for spreadsheets' },
];

export function ResultsBar() {
  const { show } = view.value;
  const { note } = search.value;
  return (
    <div id="results-bar">
      <p class="tabs">
        {Object.entries(TAB_NAMES).map(([tab, name]) => (
          <button
            key={tab}
            type="button"
            id={`show-${tab}`}
            aria-pressed={tab === show}
            onClick={() => go({ show: tab })}
          >
            {name}
          </button>
        ))}
      </p>
      <p id="folds">
        <button
          type="button"
          class="action"
          id="fields-toggle"
          aria-expanded={hasSidebar()}
          aria-controls="fields"
          title="Show or hide the sidebar"
          onClick={toggleSidebar}
        >
          Filters
        </button>
        <button
          type="button"
          class="action"
          id="chart-toggle"
          aria-expanded={!layout.has('no-chart')}
          aria-controls="plot"
          title="Show or hide the chart"
          onClick={() => layout.toggle('no-chart')}
        >
          Chart
        </button>
        {show === 'lines' && (
          <button
            type="button"
            class="action"
            id="log-wrap"
            aria-pressed={layout.has('wrapped')}
            title="Show up to eight lines of each record"
            onClick={() => layout.toggle('wrapped')}
          >
            Wrap
          </button>
        )}
      </p>
      <State />
      <Progress />
      <Step />
      <p id="download-note" role="status">
        {note.value}
      </p>
      <button
        type="button"
        id="log-link"
        class="action"
        title="Copy a link to this search, with a fixed time range. The link does not grant your access"
        onClick={() => {
          note.value = copyLink('');
        }}
      >
        Copy link
      </button>
      <Downloads />
      <Gap />
    </div>
  );
}

const Gap = () => (
  <p id="log-incomplete" class="warn" role="alert">
    {gapOf(search.value)}
  </p>
);

function State() {
  const { pace, late } = search.value;
  const hasNoTopics = cluster.readable.value?.length === 0;
  const [text, kind] = hasNoTopics
    ? ['There are no logs yet that you have permission to read', 'quiet']
    : stateOf(search.value);
  const paceText = PACE_TEXTS[pace.value ?? ''];
  const { lines = 0, fromMs = 0, toMs = 0 } = late.value ?? {};
  return (
    <>
      <p id="log-state" class={kind} role="status">
        {text}
      </p>
      <p id="log-pace" class="warn" hidden={paceText === undefined}>
        <span role="status">{paceText}</span>
        {pace.value === 'held' && (
          <button type="button" id="log-resume" class="action" onClick={resume}>
            Resume
          </button>
        )}
      </p>
      {lines > 0 && (
        <button
          type="button"
          id="log-late"
          class="action"
          title="Show the time range of these lines"
          onClick={() => go(between(fromMs, toMs))}
        >
          {`${counted(lines, 'new line is', 'new lines are')} older than these rows`}
        </button>
      )}
    </>
  );
}

/** Of the period, if the view has one: `total` also counts the records outside it. */
function shareOf({ searched, total, reachedTime }: SearchProgress, isForward = false): number {
  const { fromMs, toMs } = instantsOf(search.value);
  if (reachedTime === undefined || fromMs === null || toMs === null || fromMs >= toMs)
    return searched / Math.max(1, total);
  return (isForward ? reachedTime - fromMs : toMs - reachedTime) / (toMs - fromMs);
}

/** Rows and counts run separately, and share the bar and the button that stops or continues them. */
function Progress() {
  const [searching, counting] = [search.value.work.value, summaries.value.work.value];
  const all = [searching, counting].filter((work) => work !== null);
  const running = all.filter(({ isRunning }) => isRunning);
  const { progress, isForward } = running[0] ?? {};
  const button = useRef<HTMLButtonElement>(null);
  const losesFocus = all.length === 0 && document.activeElement === button.current;
  useLayoutEffect(() => {
    if (losesFocus) document.querySelector<HTMLElement>('#results > .scroll:not([hidden])')?.focus();
  });
  function toggle(): void {
    for (const work of running.length > 0 ? running : all) work.toggle();
  }
  return (
    <p id="log-progress" hidden={all.length === 0}>
      <button
        type="button"
        ref={button}
        id="log-stop"
        class="action"
        aria-describedby="log-reach"
        onClick={toggle}
      >
        {running.length > 0 ? 'Stop' : 'Continue'}
      </button>
      <progress
        id="log-progress-bar"
        aria-labelledby="log-reach"
        hidden={running.length === 0}
        value={progress ? shareOf(progress, isForward) : 0}
      />
      <span id="log-reach">
        {running.length === 0
          ? 'Stopped'
          : `${searching?.isRunning ? 'Searching' : 'Counting'}… ${progress ? reachOf(progress, isForward) : ''}`}
      </span>
    </p>
  );
}

function Step() {
  const { times = [], stepMs = 0, isStacked } = summaries.value.plot.value?.plot ?? {};
  const [fromMs, lastMs = 0] = [times[0], times.at(-1)];
  return (
    <p id="histogram-step" class="quiet">
      {fromMs !== undefined && `${span(stepMs)} per ${isStacked ? 'bar' : 'point'}, ${zones(fromMs, lastMs)}`}
    </p>
  );
}

function Downloads() {
  const isRunning = useSignal(false);
  const saved = useSignal<{ href: string; name: string } | null>(null);
  const link = useRef<HTMLAnchorElement>(null);
  const href = saved.value?.href;
  useEffect(() => {
    if (href === undefined) return undefined;
    link.current?.click();
    return () => URL.revokeObjectURL(href);
  }, [href]);
  async function save(format: Format): Promise<void> {
    if (isRunning.value) return;
    isRunning.value = true;
    const say = (text: string): void => {
      search.peek().note.value = text;
    };
    say('Downloading…');
    try {
      const { file, note } = await downloadOf(search.peek(), format);
      saved.value = { href: URL.createObjectURL(file), name: file.name };
      say(note);
    } catch (error) {
      say(`The download failed: ${messageOf(error)}`);
    }
    isRunning.value = false;
  }
  const offered = FORMATS.filter(({ format }) => format !== 'text' || view.value.show === 'lines');
  const disabled = !cluster.readable.value?.length || !canDownload(search.value);
  return (
    <>
      <Menu
        id="downloads"
        label="Formats"
        edge="right"
        button={{ id: 'download', class: 'action', disabled, children: 'Download' }}
      >
        {(close) =>
          offered.map(({ format, name, content }) => (
            <button
              key={format}
              type="button"
              class="name"
              disabled={disabled}
              onClick={() => {
                close();
                void save(format);
              }}
            >
              {name} <span class="quiet">{content}</span>
            </button>
          ))
        }
      </Menu>
      {saved.value && (
        <a ref={link} href={saved.value.href} download={saved.value.name} hidden>
          {saved.value.name}
        </a>
      )}
    </>
  );
}
