// Loads what surrounds the rows: the chart, the table of the tab, and the sidebar. They fill while a long count goes on. While live
// they are renewed, the less often the longer they take.
import { isFinal, loggerNow, Refused } from './api.js';
import { loadChart } from './chart-data.js';
import { isCaveat } from './coverage.js';
import { byId, say, sleep } from './dom.js';
import { clearHints, showHints } from './hints.js';
import { showPlot } from './histogram.js';
import { currentView } from './navigation.js';
import { loadChanges, loadPatterns, showPatterns } from './patterns.js';
import { SLOW_MS, showEnded, showRunning, showStopped } from './progress.js';
import { onScreen } from './shown-period.js';
import { clearSidebar, loadSidebar } from './sidebar.js';
import { loadTable, showChoices, showTable } from './statistics.js';
import { loadTrouble } from './trouble.js';

/** @import { SearchProgress } from '../contract/search.ts' */
/** @import { Loading } from './search.js' */
/** @import { View } from './view.js' */

const RENEWAL_MS = 5000;
const CLEARERS = {
  chart: () => showPlot(null),
  table: () => showTable(null, currentView()),
  patterns: () => showPatterns(null),
  changes: () => {},
  sidebar: clearSidebar,
};
/** @typedef {keyof typeof CLEARERS} Part */
const PARTS = /** @type {Part[]} */ (Object.keys(CLEARERS));

let summarizing = new AbortController();
/** The list of trouble has a time limit, so Stop and a failed count leave it alone. */
let checking = new AbortController();
/** The parts that still show another search. @type {Set<Part>} */
let outdated = new Set();

export function endSummaries() {
  summarizing.abort();
  checking.abort();
  showEnded('Counting');
}

export function clearSummaries() {
  endSummaries();
  for (const part of PARTS) CLEARERS[part]();
  say(byId('chart-error'), '');
}

/** Numbers of this search stay, and say how far they reach. */
function halt() {
  summarizing.abort();
  for (const part of outdated) CLEARERS[part]();
}

/** @param {View} view */
function stop(view) {
  halt();
  showStopped('Counting', () => summarize(view, true));
}

/** @param {View} view @param {SearchProgress} [progress] */
const showCounting = (view, progress) => showRunning('Counting', { stop: () => stop(view), progress });

/** @param {number} startMs */
const pauseAfter = (startMs) => Math.max(RENEWAL_MS, 10 * (performance.now() - startMs));

/** @param {View} view @param {boolean} [isSlow] Offers Stop at once. */
export async function summarize(view, isSlow = false) {
  summarizing.abort();
  summarizing = new AbortController();
  checking.abort();
  checking = new AbortController();
  let { signal } = summarizing;
  outdated = new Set(PARTS);
  clearHints('rows');
  showChoices();
  say(byId('chart-error'), '');
  if (isSlow) showCounting(view);
  else showEnded('Counting');
  for (let isRenewed = false; !signal.aborted;) {
    const startMs = performance.now();
    let pauseMs = RENEWAL_MS;
    onScreen.countedAtMs = loggerNow();
    loadTrouble(view, isRenewed, checking.signal);
    try {
      await loadAll(view, isRenewed, signal);
      if (signal.aborted) return;
      showEnded('Counting');
      say(byId('chart-error'), '');
      if (!view.live) return;
      isRenewed = true;
      pauseMs = pauseAfter(startMs);
    } catch (error) {
      if (signal.aborted) return;
      halt();
      if (!isRenewed) say(byId('chart-error'), error instanceof Refused ? error.message : '');
      if (isFinal(error)) return showEnded('Counting');
      summarizing = new AbortController();
      signal = summarizing.signal;
    }
    await sleep(pauseMs * (document.hidden ? 5 : 1));
  }
}

/** @param {View} view @param {boolean} isRenewed @param {AbortSignal} signal */
async function loadAll(view, isRenewed, signal) {
  /** @type {Map<Part, SearchProgress>} */
  const unfinished = new Map();
  const report = () => {
    if (!signal.aborted) showCounting(view, PARTS.map((part) => unfinished.get(part)).find(Boolean));
  };
  const onBusy = (/** @type {string} */ reason) => {
    if (!signal.aborted) say(byId('chart-error'), reason);
  };
  /** @param {Part} part @param {(view: View, loading: Loading) => Promise<void>} loader @param {Promise<void>} [turn] */
  const load = async (part, loader, turn) => {
    const onPart = (/** @type {SearchProgress} */ progress) => {
      outdated.delete(part);
      unfinished.set(part, progress);
      report();
      return turn;
    };
    /** @type {Loading['onHints']} */
    const onHints = (hints = []) => {
      // The sidebar asks wider questions than the user has.
      if (!signal.aborted && part !== 'sidebar') showHints(part, hints.filter(isCaveat));
    };
    await loader(view, { signal, isRenewed, onPart, onHints, onBusy });
    if (!signal.aborted) outdated.delete(part);
    unfinished.delete(part);
  };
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
