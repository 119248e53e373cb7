// One topic of the log: follows the newest records, shows a page of older ones, or what a search has found. The page reads at most twice a
// second and skips records that arrive faster than it can show them, so neither this tab nor the logger is busy with it.
import { readRecords } from './api.js';
import { byId, count, element, fill, records, say } from './format.js';
import { recordInAddress } from './record.js';
import { addRows, isFollowing, isHeld, MAX_ROWS, makeRows, matches, showRows, textWanted } from './rows.js';
import { continueSearch, isDone, newSearch } from './search.js';

const POLL_MS = 500;
const HIDDEN_POLL_MS = 5000;
const WAIT_SECONDS = 20;
const MAX_READ = 1000;
const RETRY_MS = 1000;

/** The topic that is shown: its id, name (null for the default one), first and committed offset. Null before the first answer. */
let topic = null;
let topics = [];
/** What the table shows, before the filter. */
let loaded = [];
/** Ends what the log is doing: following, reading a page or searching. */
let running = new AbortController();
let search = null;
let isSearching = false;

export function makeLog() {
  makeRows();
  byId('log-follow').addEventListener('click', () => {
    if (!isFollowing()) return follow();
    begin();
    state('Stopped.', 'warn');
  });
  byId('log-topic').addEventListener('change', ({ target }) => choose(target.value));
  byId('log-earlier').addEventListener('click', () => showPage(Math.max(topic.first, edge(0) - MAX_ROWS)));
  byId('log-later').addEventListener('click', () => {
    const next = edge(-1) + 1;
    return next < topic.commit ? showPage(next) : follow();
  });
  byId('log-filter').addEventListener('input', () => {
    if (search !== null) endSearch();
    showRows(loaded);
  });
  onSubmit('log-search-form', () => (isSearching ? running.abort() : searchAll()));
  onSubmit('log-offset-form', () => {
    const text = byId('log-offset').value.trim();
    if (/^\d{1,15}$/.test(text)) showPage(Number(text));
    else state('The offset must be a whole number.', 'bad');
  });
}

const onSubmit = (id, work) =>
  byId(id).addEventListener('submit', (event) => {
    event.preventDefault();
    if (topic !== null) work();
  });

/** The offset of the first or last record in the table, or the end of the log if there is none. */
const edge = (at) => loaded.at(at)?.offset ?? topic.commit;

/** Called every few seconds with all topics, the default one first. */
export function logSees(present) {
  topics = present.map((one, at) => ({ ...one, name: at === 0 ? null : one.name }));
  byId('log-topics').hidden = topics.length < 2;
  fill(
    byId('log-topic'),
    present.map(({ id, name }) => element('option', { value: id }, name)),
  );
  const linked = recordInAddress()?.topic ?? null;
  choose(topic === null ? topics.find(({ name }) => name === linked)?.id : topic.id);
}

/** Shows a topic, or the default one if it was deleted. */
function choose(id) {
  const former = topic;
  topic = topics.find((one) => one.id === id) ?? topics[0];
  byId('log-topic').value = topic.id;
  if (topic.id !== former?.id) follow();
}

/** Ends what the log was doing before. */
function begin(follows = false) {
  endSearch();
  running = new AbortController();
  byId('log-follow').setAttribute('aria-pressed', String(follows));
  return running.signal;
}

function endSearch() {
  running.abort();
  search = null;
  isSearching = false;
  say(byId('log-search'), 'Search all');
}

async function follow() {
  const signal = begin(true);
  state('Following.');
  let next = Math.max(topic.first, topic.commit - MAX_ROWS);
  let skipped = 0;
  loaded = [];
  showRows(loaded);
  const skipTo = (offset) => {
    skipped += offset - next;
    next = offset;
  };
  while (!signal.aborted) {
    try {
      const { rows, commit } = await readRecords(next, {
        topic: topic.name,
        limit: MAX_READ,
        waitSeconds: WAIT_SECONDS,
        signal,
      });
      await released(signal);
      if (signal.aborted) return;
      // A search that begins now must include what is shown.
      topic.commit = Math.max(topic.commit, commit);
      next += rows.length;
      loaded = [...loaded, ...rows].slice(-MAX_ROWS);
      addRows(rows);
      if (commit - next > MAX_READ) skipTo(commit - MAX_ROWS);
      state(skipped === 0 ? 'Following.' : `Following; ${records(skipped)} skipped to keep up.`);
      await sleep(document.hidden ? HIDDEN_POLL_MS : POLL_MS);
    } catch (error) {
      if (signal.aborted) return;
      if (error.code === 'offset-gone' && error.first > next) skipTo(error.first);
      else state(error.status === undefined ? 'Not connected; trying again.' : error.message, 'warn');
      await sleep(RETRY_MS);
    }
  }
}

async function released(signal) {
  while (isHeld() && !signal.aborted) {
    state('Waiting while a record is selected. Esc continues.', 'warn');
    await sleep(POLL_MS);
  }
}

async function showPage(from) {
  const signal = begin();
  try {
    const { rows, commit } = await readRecords(from, { topic: topic.name, limit: MAX_ROWS, signal });
    loaded = rows;
    showRows(loaded);
    byId('log-scroll').scrollTop = 0;
    if (rows.length === 0) state('There are no records.');
    else state(`Offsets ${count(edge(0))} to ${count(edge(-1))} of ${count(commit)}.`);
  } catch (error) {
    if (!signal.aborted) state(error.message, 'warn');
  }
}

/** Searches for the text of the filter, or continues the last search for it. */
async function searchAll() {
  const text = textWanted();
  if (text === '') return state('Enter the text to search for.', 'warn');
  const mine = search === null || isDone(search) ? newSearch(text, topic) : search;
  const signal = begin();
  search = mine;
  isSearching = true;
  const show = () => {
    if (mine !== search) return;
    if (loaded !== mine.found) showRows(mine.found);
    loaded = mine.found;
    sayOfSearch();
  };
  show();
  let problem = null;
  try {
    await continueSearch(mine, { matches, max: MAX_ROWS, signal, onProgress: show });
  } catch (error) {
    if (!signal.aborted) problem = error.message;
  }
  if (mine !== search) return;
  isSearching = false;
  sayOfSearch();
  if (problem !== null) state(`The search stopped: ${problem}`, 'warn');
}

function sayOfSearch() {
  const { at, first, end, found } = search;
  say(byId('log-search'), isSearching ? 'Stop' : isDone(search) ? 'Search all' : 'Continue');
  state(`Searched ${count(end - at)} of ${records(end - first)}, ${count(found.length)} found.`);
}

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

function state(text, kind = 'quiet') {
  const node = byId('log-state');
  node.className = `small ${kind}`;
  say(node, text);
}
