// Loads what surrounds the rows: the chart, the table of the tab, and the sidebar. They fill while a long count goes on. While live
// they are renewed, the less often the longer they take.
import { batch } from '@preact/signals';
import type { SearchProgress } from '../../../common/contract/search.ts';
import { isFinal, loggerNow, Refused, sleep } from '../api.ts';
import type { View } from '../view.ts';
import { loadChart } from './chart-data.ts';
import { isCaveat } from './coverage.ts';
import { loadChanges, loadPatterns } from './patterns.ts';
import type { Loading, Scope } from './requests.ts';
import { loadSidebar } from './sidebar.ts';
import { PARTS, type Part, type SearchState, SLOW_MS, Summaries } from './state.ts';
import { loadTable } from './statistics.ts';

const RENEWAL_MS = 5000;

type Loader = (summaries: Summaries, scope: Scope, loading: Loading) => Promise<void>;
type Report = (progress?: SearchProgress) => void;

/** Replaces the summaries of a search. With `isSlow`, Stop is offered at once. */
export function summarize(
  search: SearchState,
  view: View,
  { isSlow = false, keepsFormer = true } = {},
): void {
  const former = search.summaries.peek();
  former.ending.abort();
  const summaries = new Summaries(view, keepsFormer ? former : undefined);
  search.summaries.value = summaries;
  if (!search.isCounting) return;
  const stop = (): void =>
    batch(() => {
      summaries.ending.abort();
      summaries.clearOutdated();
      summaries.work.value = { isRunning: false, toggle: () => summarize(search, view, { isSlow: true }) };
    });
  const report: Report = (progress) => {
    summaries.work.value = { isRunning: true, toggle: stop, progress };
  };
  if (isSlow) report();
  summaries.scope = search.countedScope();
  void keepCounting(summaries, summaries.scope, report);
}

async function keepCounting(summaries: Summaries, scope: Scope, report: Report): Promise<void> {
  const { signal } = summaries.ending;
  for (let isRenewed = false; !signal.aborted;) {
    const startMs = performance.now();
    const attempt = new AbortController();
    let pauseMs = RENEWAL_MS;
    summaries.countedAtMs = loggerNow();
    try {
      await loadAll(summaries, scope, isRenewed, AbortSignal.any([signal, attempt.signal]), report);
      if (signal.aborted) return;
      summaries.work.value = null;
      summaries.error.value = '';
      if (!scope.live) return;
      isRenewed = true;
      pauseMs = Math.max(RENEWAL_MS, 10 * (performance.now() - startMs));
    } catch (error) {
      if (signal.aborted) return;
      attempt.abort();
      summaries.clearOutdated();
      if (!isRenewed) summaries.error.value = error instanceof Refused ? error.message : '';
      if (isFinal(error)) {
        summaries.work.value = null;
        return summaries.ending.abort();
      }
    }
    await sleep(pauseMs * (document.hidden ? 5 : 1));
  }
}

async function loadAll(
  summaries: Summaries,
  scope: Scope,
  isRenewed: boolean,
  signal: AbortSignal,
  onProgress: Report,
): Promise<void> {
  const unfinished = new Map<Part, SearchProgress>();
  const report = (): void => {
    if (!signal.aborted) onProgress(PARTS.map((part) => unfinished.get(part)).find(Boolean));
  };
  const onBusy = (reason: string): void => {
    if (!signal.aborted) summaries.error.value = reason;
  };
  async function load(part: Part, loader: Loader, turn?: Promise<void>): Promise<void> {
    const onPart: Loading['onPart'] = (progress) => {
      summaries.markCurrent(part);
      unfinished.set(part, progress);
      report();
      return turn;
    };
    const onHints: Loading['onHints'] = (hints = []) => {
      // The sidebar asks wider questions than the user has.
      if (part !== 'sidebar')
        summaries.hints.value = { ...summaries.hints.peek(), [part]: hints.filter(isCaveat) };
    };
    await loader(summaries, scope, { signal, isRenewed, onPart, onHints, onBusy });
    if (!signal.aborted) summaries.markCurrent(part);
    unfinished.delete(part);
  }
  const timer = isRenewed ? undefined : setTimeout(report, SLOW_MS);
  // The logger remembers which lines matched, so a count that waits for the chart does not scan them again.
  const chart = load('chart', loadChart);
  try {
    await Promise.all([
      chart,
      load('table', loadTable),
      load('patterns', loadPatterns, chart),
      load('changes', loadChanges, chart),
      load('sidebar', loadSidebar, chart),
    ]);
  } finally {
    clearTimeout(timer);
  }
}
