// The Logs view: runs the search that the page's address describes, and gives its answers to the parts that show them.
import { loggerNow, Refused } from './api.js';
import { ALL_CLUSTERS, hasRemoteTopics, isAllPods, noteClusters } from './clusters.js';
import { completeIn, makeCompletion } from './completion.js';
import { makeContext, showContext } from './context.js';
import { makeControls, offerTopics, showControls, showLayout, showMistake } from './controls.js';
import { isCaveat, reachOf } from './coverage.js';
import { byId, onClick, say } from './dom.js';
import { makeDownloads } from './download.js';
import { makeFolding } from './folding.js';
import { showHints } from './hints.js';
import { makeHistogram } from './histogram.js';
import { copyLink } from './link.js';
import { tail } from './live.js';
import { currentView, go, landOn, whenViewChanges } from './navigation.js';
import { makeProgress, SLOW_MS, showEnded, showRunning, showStopped } from './progress.js';
import { RankedSearch } from './ranked-search.js';
import { RowSearch } from './row-search.js';
import { addStored, drawRows, makeRows, release, rowCount, showEmpty, showRows, updateRows } from './rows.js';
import { onScreen } from './shown-period.js';
import { makeSidebar } from './sidebar.js';
import { showSources } from './sources.js';
import { makeStatistics, showChoices } from './statistics.js';
import { clearSummaries, endSummaries, summarize } from './summaries.js';
import { clearTrouble, expectTrouble, makeTrouble } from './trouble.js';
import { ALL_PODS, hasNamespaceTopics, isRanked, PODS_TOPIC, withoutAges } from './view.js';

/** @import { TopicInfo } from '../contract/index.ts' */
/** @typedef {RowSearch | RankedSearch} Search */

const PAGE_ROWS = 100;
const DRAW_MS = 250;
/** The hints about the query that are shown although there are rows. */
const BESIDE_ROWS = ['higher-level', 'longer-word', 'audit-topic', 'ignored-groups'];
/** A change of only these properties of the view keeps the rows. */
const PRESENTATION = ['columns', 'show', 'stat', 'field', 'share', 'by', 'zone'];
const LIVE_TEXTS = {
  live: 'Live',
  skipping: 'Skipping records to keep up',
  held: 'Paused while you read',
  away: 'Not connected; trying again',
};

const further = byId('log-further', HTMLButtonElement);
const pace = byId('log-pace');
/** @type {readonly TopicInfo[]} */
let topics = [];
let searching = new AbortController();
let firstRows = PAGE_ROWS;
/** @type {Search | null} */
let search = null;
/** The search whose rows are in the table. @type {Search | null} */
let shown = null;
/** Ends the live lines, which Stop leaves alone. Null until they begin. @type {AbortController | null} */
let following = null;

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
    makeProgress,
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
    summarize(named());
  });
  onClick('log-all-time', () => go({ since: 'all', until: '' }));
  onClick('log-clear', () => go({ q: '' }));
  onClick('log-resume', release);
  onClick('log-link', () => copyLink('', byId('download-note')));
  onClick('log-further', () => {
    if (search !== null && following === null) {
      search.left ||= PAGE_ROWS;
      return void load(search);
    }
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
  if (topics.length === 0) state('There are no logs yet that you have permission to read');
  if (isFirst && hasRemoteTopics(topics)) landOn(ALL_CLUSTERS);
  else if (isFirst && hasNamespaceTopics(topics)) landOn(ALL_PODS);
  else if (isFirst && topics.some(({ name }) => name === PODS_TOPIC)) landOn(PODS_TOPIC);
  offerTopics(topics, chosenTopics(), named().topic);
  // Namespaces come and go all the time, which must not replace the rows that somebody reads, or restart a long search.
  // A live search finds new topics itself.
  const keepsRows = isAllPods(named().topic) && (rowCount() > 0 || (search === shown && search?.hasMore));
  if (isFirst || (ids() !== formerIds && !keepsRows)) searchAgain();
}

async function searchAgain() {
  searching.abort();
  endSummaries();
  showEnded('Searching');
  search = null;
  following?.abort();
  following = null;
  const limit = firstRows;
  firstRows = PAGE_ROWS;
  onScreen.listedAtMs = loggerNow();
  showControls(currentView());
  showChoices();
  // A pick shows at once, before its counts arrive.
  showSources();
  if (topics.length === 0) return clearTrouble();
  noteClusters(chosenTopics());
  expectTrouble(named());
  offerTopics(topics, chosenTopics(), named().topic);
  completeIn(named());
  further.hidden = true;
  pace.hidden = true;
  showEmpty(null);
  say(byId('download-note'), '');
  // The logger would count ages from its own moment, which a link or a download could not repeat.
  const view = withoutAges(named(), onScreen.listedAtMs);
  search = isRanked(view) ? new RankedSearch(view, limit) : new RowSearch(view, limit);
  await load(search);
}

/** Shows the next matches as they come, and the live ones beside a slow search or after a quick one. @param {Search} wanted @param {boolean} [isResumed] */
async function load(wanted, isResumed = false) {
  searching.abort();
  searching = new AbortController();
  const { signal } = searching;
  const isForward = currentView().order === 'oldest';
  const slowAtMs = performance.now() + (isResumed ? 0 : SLOW_MS);
  let problem = '';
  const stop = () => {
    searching.abort();
    showEnd(
      wanted,
      `you stopped it${wanted.progress ? ` after it had searched ${reachOf(wanted.progress, isForward)}` : ''}`,
    );
    showStopped('Searching', () => load(wanted, true));
    follow(wanted);
  };
  const draw = () => {
    if (signal.aborted) return;
    const isSlow = performance.now() >= slowAtMs;
    const retrying = problem && `${problem}; trying again`;
    if (following !== null) say(byId('log-incomplete'), retrying);
    else state(retrying || (isSlow ? '' : 'Searching…'), problem ? 'warn' : 'quiet');
    if (!isSlow) return;
    showFound(wanted, true);
    showRunning('Searching', { stop, progress: wanted.progress, isForward });
    follow(wanted);
  };
  const onConnection = (/** @type {string} */ text) => {
    problem = text;
  };
  further.disabled = true;
  say(byId('log-incomplete'), '');
  draw();
  const drawing = setInterval(draw, DRAW_MS);
  try {
    showEnd(wanted, await wanted.run({ signal, onConnection }));
  } catch (error) {
    if (signal.aborted) return;
    if (!(error instanceof Refused)) throw error;
    showRefusal(error);
  } finally {
    clearInterval(drawing);
  }
  showEnded('Searching');
  await follow(wanted);
}

/** The counts begin after a quick search, which they would only delay, and beside a slow one. @param {Search} found @param {boolean} isSlow */
function showFound(found, isSlow) {
  if (following !== null) return addStored(found.rows, PAGE_ROWS);
  if (shown === found) return updateRows(found.rows);
  shown = found;
  showRows(found.rows);
  summarize(named(), isSlow);
}

/** Begins the live lines once, when an answer has said where. @param {Search} found */
async function follow(found) {
  const cursor = found.follow;
  if (following !== null || cursor === undefined || !currentView().live) return;
  following = new AbortController();
  const { signal } = following;
  let wasEmpty = rowCount() === 0;
  await tail(named(), {
    cursor,
    signal,
    onState(now, problem) {
      // A logger that refuses has answered.
      const lost = problem ? `${problem}; trying again` : LIVE_TEXTS.away;
      const live = LIVE_TEXTS.live + (problem ? `: ${problem}` : '');
      state(now === 'away' ? lost : live, now === 'live' && !problem ? 'good' : 'warn');
      pace.hidden = now !== 'held' && now !== 'skipping';
      say(byId('log-pace-text'), pace.hidden ? '' : LIVE_TEXTS[now]);
      byId('log-resume').hidden = now !== 'held';
      if (wasEmpty && rowCount() > 0) {
        wasEmpty = false;
        showEmpty(null);
        showHints(
          'rows',
          found.hints.filter(({ code }) => code === 'deleted-period'),
        );
      }
      if (rowCount() >= PAGE_ROWS) further.hidden = false;
    },
  });
}

/** @param {Search} found @param {string} interruption Why it has ended early, or empty. */
function showEnd(found, interruption) {
  const { missing, hasMore, hints, summary } = found;
  showFound(found, false);
  const why = (interruption || missing).replace(/\.$/, '');
  const gaps = missing ? ' Matches may be missing between the rows shown.' : '';
  say(byId('log-incomplete'), why && `This search is incomplete: ${why}.${gaps}`);
  say(further, why ? 'Search further' : currentView().order === 'newest' ? 'Older records' : 'Newer records');
  further.hidden = !hasMore;
  further.disabled = false;
  showEmpty(rowCount() === 0 && !why && !summary ? chosenTopics() : null, hints);
  showHints(
    'rows',
    hints.filter((hint) => rowCount() === 0 || isCaveat(hint) || BESIDE_ROWS.includes(hint.code)),
  );
  if (following === null) state(summary);
}

/** @param {Refused} error */
function showRefusal({ message, position }) {
  search = null;
  showRows([]);
  clearTrouble();
  clearSummaries();
  say(byId('log-incomplete'), '');
  state(position === null ? message : '', 'bad');
  if (position !== null) showMistake(currentView().q, position, message);
}

/** @param {string} text */
function state(text, kind = 'quiet') {
  const node = byId('log-state');
  node.className = kind;
  say(node, text);
}
