// The Logs view: runs the search that the page's address describes, and gives its answers to the parts that show them.
import { loggerNow, messageOf, Refused } from './api.js';
import { completeIn, makeCompletion } from './completion.js';
import { makeContext, showContext } from './context.js';
import { makeControls, offerTopics, showControls, showHints, showLayout, showMistake } from './controls.js';
import { coverageOf, isAboutCoverage } from './coverage.js';
import { byId, onClick, say, sleep } from './dom.js';
import { makeDownloads } from './download.js';
import { makeFolding } from './folding.js';
import { makeHistogram, showPlot } from './histogram.js';
import { copyLink, lastSearch } from './link.js';
import { tail } from './live.js';
import { currentView, go, landOn, whenViewChanges } from './navigation.js';
import { loadChanges, loadPatterns, showPatterns } from './patterns.js';
import { addFurther, drawRows, makeRows, release, rowCount, showEmpty, showRows } from './rows.js';
import { findRows, slim } from './search.js';
import { clearSidebar, loadSidebar, makeSidebar } from './sidebar.js';
import { showSources } from './sources.js';
import { loadChart, loadTable, makeStatistics, showChoices, showTable } from './statistics.js';
import { clearTrouble, expectTrouble, loadTrouble, makeTrouble } from './trouble.js';
import { ALL_PODS, hasNamespaceTopics, PODS_TOPIC } from './view.js';

/** @import { TopicInfo } from '../contract/index.ts' */
/** @import { SearchEnd } from '../contract/search.ts' */
/** @import { Row } from './search.js' */

const PAGE_ROWS = 100;
const MAX_ROWS = 1000;
const RETRY_MS = 2000;
const GAPS = ['shared-topic', 'access-unavailable'];
/** The hints that are shown although there are rows. */
const BESIDE_ROWS = ['higher-level', 'longer-word', 'audit-topic'];
const SUMMARY_MS = 5000;
/** A change of only these properties of the view keeps the rows. */
const PRESENTATION = ['columns', 'show', 'stat', 'field', 'by', 'zone'];
const LIVE_TEXTS = {
  live: 'Live',
  skipping: 'Live, skipping records to keep up',
  held: 'Paused while you read',
  away: 'Not connected; trying again',
};

const further = byId('log-further', HTMLButtonElement);
const resume = byId('log-resume');
/** @type {readonly TopicInfo[]} */
let topics = [];
let searching = new AbortController();
let summarizing = new AbortController();
let firstRows = PAGE_ROWS;
/** Where further matches continue. @type {string | null} */
let cursor = null;
/** Why the rows lack some topics. @type {string | undefined} */
let gap;

/** With the name of the topic that an empty one stands for. */
const named = () => ({ ...currentView(), topic: currentView().topic || (topics[0]?.name ?? '') });

function chosenTopics() {
  const wanted = named().topic.split(',');
  return topics.filter(({ name }) =>
    wanted.some((one) => (one.endsWith('*') ? name.startsWith(one.slice(0, -1)) : name === one)),
  );
}

export function makeLogs() {
  for (const make of [
    makeFolding,
    makeRows,
    makeControls,
    makeCompletion,
    makeHistogram,
    makeSidebar,
    makeStatistics,
    makeContext,
    makeTrouble,
  ])
    make();
  makeDownloads(named);
  whenViewChanges((changed) => {
    showLayout(currentView());
    showContext();
    if (changed.some((name) => !PRESENTATION.includes(name))) return void searchAgain();
    drawRows();
    summarize();
  });
  onClick('log-all-time', () => go({ since: 'all', until: '' }));
  onClick('log-clear', () => go({ q: '' }));
  onClick('log-resume', release);
  onClick('log-link', () => copyLink('', byId('download-note')));
  onClick('log-further', () => {
    if (!currentView().live) return void load(PAGE_ROWS, searching.signal);
    // The live list has dropped its oldest rows, so its cursor no longer continues it.
    firstRows = 2 * PAGE_ROWS;
    go({ live: false });
  });
  showControls(currentView());
  showLayout(currentView());
  showChoices();
}

/** Called every few seconds. @param {readonly TopicInfo[]} present */
export function logsSee(present) {
  const ids = () =>
    chosenTopics()
      .map(({ id }) => id)
      .join();
  const [formerIds, isFirst] = [ids(), topics.length === 0];
  topics = present;
  if (topics.length === 0) state('There are no logs yet that you may read');
  if (isFirst && hasNamespaceTopics(topics)) landOn(ALL_PODS);
  else if (isFirst && topics.some(({ name }) => name === PODS_TOPIC)) landOn(PODS_TOPIC);
  offerTopics(topics, chosenTopics(), named().topic);
  // Namespaces come and go all the time, which must not replace the rows that somebody reads. A live search finds new topics itself.
  const keepsRows = named().topic === ALL_PODS && rowCount() > 0;
  if (isFirst || (ids() !== formerIds && !keepsRows)) searchAgain();
}

/** Also called after a token was entered. */
export async function searchAgain() {
  searching.abort();
  summarizing.abort();
  searching = new AbortController();
  const { signal } = searching;
  const limit = firstRows;
  firstRows = PAGE_ROWS;
  lastSearch.atMs = loggerNow();
  showControls(currentView());
  showChoices();
  // A pick shows at once, before its counts arrive.
  showSources();
  if (topics.length === 0) return clearTrouble();
  expectTrouble(named());
  offerTopics(topics, chosenTopics(), named().topic);
  completeIn(named());
  cursor = null;
  further.hidden = true;
  resume.hidden = true;
  showEmpty(null);
  say(byId('download-note'), '');
  const end = await load(limit, signal);
  if (end === null) return;
  summarize();
  if (!currentView().live) return;
  const wasEmpty = rowCount() === 0;
  await tail(named(), {
    cursor: end.follow,
    signal,
    onState(now, problem) {
      state(LIVE_TEXTS[now] + (problem ? `: ${problem}` : ''), now === 'live' && !problem ? 'good' : 'warn');
      resume.hidden = now !== 'held';
      if (wasEmpty && rowCount() > 0) {
        showEmpty(null);
        showHints([]);
      }
      if (rowCount() >= PAGE_ROWS) further.hidden = false;
    },
  });
}

/** Shows the next matches. Null if that was refused or is no longer wanted. @param {number} limit @param {AbortSignal} signal */
async function load(limit, signal) {
  const onProgress = (/** @type {number} */ share) => state(`Searching… ${Math.floor(100 * share)} %`);
  further.disabled = true;
  state('Searching…');
  while (!signal.aborted) {
    try {
      /** @type {Row[]} */
      const rows = [];
      const end = await findRows(named(), {
        limit,
        cursor,
        signal,
        onProgress,
        onRow: (row) => rows.push(slim(row)),
      });
      if (signal.aborted) break;
      if (cursor === null) showRows(rows);
      else addFurther(rows, MAX_ROWS);
      showEnd(end);
      return end;
    } catch (error) {
      if (signal.aborted) break;
      if (isFinal(error)) return showRefusal(error);
      state(`${error instanceof Refused ? error.message : 'Not connected'}; trying again`, 'warn');
      await sleep(RETRY_MS);
    }
  }
  return null;
}

/** Whether the same request would be refused again. @param {unknown} error @returns {error is Refused & { isFinal: true }} */
const isFinal = (error) => error instanceof Refused && error.status < 500 && error.status !== 429;

/** @param {SearchEnd} end */
function showEnd({ reason, cursor: next, searched, total, error, partial = false, hints = [] }) {
  // Topics that join later have no place in the cursor, so only a new search closes the gap.
  gap = hints.find(({ code }) => GAPS.includes(code))?.detail ?? (cursor === null ? undefined : gap);
  cursor = gap !== undefined && searched === total ? null : next;
  const isIncomplete = partial || gap !== undefined || reason === 'timeout' || reason === 'error';
  const percent = Math.floor((100 * searched) / Math.max(1, total));
  const timedOut = `time ran out after ${percent} % of the records. Choose a shorter period or a namespace`;
  const why = error?.detail ?? gap?.replace(/\.$/, '') ?? (coverageOf(hints).replace(/\.$/, '') || timedOut);
  const gaps = partial ? ' Matches may be missing between these.' : '';
  say(byId('log-incomplete'), isIncomplete ? `This search is incomplete: ${why}.${gaps}` : '');
  say(
    further,
    isIncomplete ? 'Search further' : currentView().order === 'newest' ? 'Older records' : 'Newer records',
  );
  further.hidden = cursor === null;
  further.disabled = false;
  showEmpty(rowCount() === 0 && !isIncomplete ? chosenTopics() : null);
  showHints(
    hints
      .filter((hint) => !isAboutCoverage(hint))
      .filter(({ code }) => (rowCount() === 0 ? !GAPS.includes(code) : BESIDE_ROWS.includes(code))),
  );
  state('');
}

/** @param {Refused} error */
function showRefusal({ message, position }) {
  showRows([]);
  clearTrouble();
  clearSummaries();
  say(byId('log-incomplete'), '');
  state(position === null ? message : '', 'bad');
  if (position !== null) showMistake(currentView().q, position, message);
  return null;
}

function clearSummaries(problem = '') {
  showPlot(null);
  showTable(null, currentView());
  showPatterns(null);
  clearSidebar();
  say(byId('chart-error'), problem);
}

/** The chart, the table of the tab, and the sidebar. While live they are renewed, the less often the longer they take. */
async function summarize() {
  summarizing.abort();
  summarizing = new AbortController();
  const { signal } = summarizing;
  const view = named();
  showChoices();
  for (let isRenewed = false; !signal.aborted; ) {
    const startMs = performance.now();
    loadTrouble(view, isRenewed, signal);
    loadChanges(view, isRenewed, signal);
    try {
      await Promise.all([
        loadChart(view, isRenewed, signal),
        loadTable(view, signal),
        loadPatterns(view, isRenewed, signal),
        loadSidebar(view, signal),
      ]);
      say(byId('chart-error'), '');
      if (!view.live) return;
      isRenewed = true;
    } catch (error) {
      if (signal.aborted) return;
      // Those of another search must not stay.
      if (!isRenewed) clearSummaries(error instanceof Refused ? messageOf(error) : '');
      if (isFinal(error)) return;
    }
    await sleep(Math.max(SUMMARY_MS, 10 * (performance.now() - startMs)) * (document.hidden ? 5 : 1));
  }
}

/** @param {string} text */
function state(text, kind = 'quiet') {
  const node = byId('log-state');
  node.className = kind;
  say(node, text);
}
