// The list of the workloads in trouble, and the chart's marks. The loggers decide the rows, so dlog and MCP show the same.

import { inOrder } from '../display/line.js';
import { groupsByCause, othersLabelOf, urgencyLabelOf } from '../display/trouble-groups.js';
import { loggerNow, messageOf } from './api.js';
import { shortenedLine } from './cells.js';
import { isCaveat } from './coverage.js';
import { byId, element, fill, onClick, say } from './dom.js';
import { count, moment, shortMoment } from './format.js';
import { showHints } from './hints.js';
import { showMarks } from './histogram.js';
import { currentView, viewButton } from './navigation.js';
import { nameOf } from './patterns.js';
import { isHeld } from './rows.js';
import { summaryOf } from './search.js';
import { keyOf, saveSettings, settings } from './trouble-settings.js';
import { addressOf, fixedPeriod } from './view.js';

/** @import { SearchTrouble, TroubleRow } from '../contract/trouble.ts' */
/** @import { View } from './view.js' */

const RENEWAL_MS = 30_000;
/** A renewal takes the answer that another page has got meanwhile. */
const MAX_AGE = { first: '2s', renewed: '29s' };
const SOURCE_WORD =
  /^(?:|AND|OR|NOT|-?(?:cluster|namespace|workload|workload_kind|pod|container|node|service):.+)$/;
/** Of the lines before a cause that is older than the view's range. */
const LEAD_MS = 15 * 60_000;
/** So many workloads with the same cause share one row, until the user unfolds it. */
const FOLDED_MIN = 3;
const COLOURS = { critical: 'error', warning: 'warn', none: 'none' };

/** @typedef {{ title: string, note: string, isComplete: boolean, rows: readonly TroubleRow[] }} List */
/** @type {List} */
const LOADING = { title: 'Checking the workloads…', note: '', isComplete: true, rows: [] };

const list = byId('trouble');
/** Null if the search has no list. @type {List | null} */
let shown = null;
let showsAll = false;
/** Of the last list, also before a reload. The next one reserves this much room while it loads. @type {number} */
let rowCount = history.state?.troubleRows ?? 100;
let showsHidden = false;
/** The keys of the rows whose groups the user has unfolded. @type {Set<string>} */
const unfolded = new Set();
let dueMs = 0;
/** The search that gave the marks. They stay while its query is narrowed, since rollouts do not match a query for lines. */
let marked = { topic: '', q: '' };

export function makeTrouble() {
  onClick('trouble-title', () => {
    saveSettings({ isFolded: !settings().isFolded });
    draw();
  });
  onClick('trouble-all', () => {
    showsAll = !showsAll;
    draw();
  });
  onClick('trouble-hidden', () => {
    showsHidden = !showsHidden;
    saveSettings({ isFolded: false });
    draw();
    list.scrollTop = 0;
  });
}

/** @param {View} view */
const selectsOnlySources = ({ q }) => q.split(/[\s()]+/).every((word) => SOURCE_WORD.test(word));

/** Empties the list but keeps its room, so that the lines do not move when the next one arrives. @param {View} view */
export const expectTrouble = (view) => show(selectsOnlySources(view) ? LOADING : null);

export const clearTrouble = () => show(null);

/** Does not reject. @param {View} view @param {boolean} isRenewed @param {AbortSignal} signal */
export async function loadTrouble(view, isRenewed, signal) {
  if (view.topic !== marked.topic || !view.q.startsWith(marked.q)) showMarks([]);
  if (!selectsOnlySources(view)) return clearTrouble();
  if (isRenewed && (Date.now() < dueMs || isHeld())) return;
  dueMs = Date.now() + RENEWAL_MS;
  try {
    const maxAge = isRenewed ? MAX_AGE.renewed : MAX_AGE.first;
    // The rules need a period, and count a day in any case.
    const scope = view.since === 'all' && !view.until ? { ...view, since: '24h' } : view;
    const answer = await summaryOf('trouble', scope, { timeout: '20s', maxAge }, signal);
    const isComplete = answer.complete && !answer.unwatched?.some(({ blind }) => blind);
    if (answer.matches === 0 && isComplete) clearTrouble();
    else
      show({
        title: titleOf(answer),
        note: answer.checked,
        isComplete,
        rows: answer.trouble,
      });
    showHints('trouble', answer.hints?.filter(isCaveat) ?? []);
    marked = view;
    showMarks(answer.events);
  } catch (error) {
    if (signal.aborted) return;
    show({ title: 'Trouble is unknown', note: messageOf(error), isComplete: false, rows: shown?.rows ?? [] });
  }
}

/** @param {List | null} next */
function show(next) {
  shown = next;
  draw();
}

function draw() {
  const { isFolded, hidden } = settings();
  const { known = [], others = [] } = Object.groupBy(shown?.rows ?? [], (row) =>
    hidden.includes(keyOf(row)) ? 'known' : 'others',
  );
  if (known.length === 0) showsHidden = false;
  const listed = groupsByCause(others).flatMap(rowsOfGroup);
  const rows = showsHidden ? [...known.map((row) => rowOf(row, true)), ...listed] : listed;
  const isLoading = shown === LOADING;
  fill(list, rows);
  list.ariaBusy = String(isLoading);
  list.style.setProperty('--rows', String(rowCount));
  const length = isFolded ? 0 : isLoading ? rowCount : rows.length;
  list.hidden = length === 0;
  byId('trouble-box').hidden = shown === null;
  byId('trouble-box').classList.toggle('brief', isFolded || (length > 0 && !showsAll));
  if (shown === null) return;
  if (!isLoading) {
    rowCount = listed.length;
    history.replaceState({ troubleRows: rowCount }, '');
  }
  drawHeading(shown, isFolded, known.length);
}

/** @param {List} heading @param {boolean} isFolded @param {number} hiddenCount */
function drawHeading({ title, note, isComplete }, isFolded, hiddenCount) {
  say(byId('trouble-title'), title);
  byId('trouble-title').ariaExpanded = String(!isFolded);
  say(byId('trouble-hidden'), `${count(hiddenCount)} hidden`);
  byId('trouble-hidden').hidden = hiddenCount === 0;
  byId('trouble-hidden').ariaExpanded = String(showsHidden);
  say(byId('trouble-note'), note);
  byId('trouble-note').title = note;
  byId('trouble-note').className = isComplete ? 'quiet' : 'warn';
  say(byId('trouble-all'), showsAll ? 'Show less' : 'Show all');
  byId('trouble-all').hidden = list.hidden;
}

/** @param {SearchTrouble} answer */
const titleOf = ({ title, trouble, troubleCount }) =>
  troubleCount > trouble.length ? `${title}: the worst ${count(trouble.length)}` : title;

/** The range grows if it lacks the cause, as that of a Job which failed in the night. @param {TroubleRow} row @returns {Partial<View>} */
function viewOf({ query, example }) {
  const sinceMs = Date.parse(fixedPeriod(currentView(), loggerNow()).since);
  const isEarlier = example !== undefined && example.time < sinceMs;
  return {
    q: query,
    show: 'lines',
    ...(isEarlier && { since: new Date(example.time - LEAD_MS).toISOString() }),
  };
}

/** @param {TroubleRow} row */
function causeOf({ cause, example }) {
  if (cause === undefined) return element('p', {}, 'The search for the cause timed out.');
  const lines = cause.split('\n').map(inOrder);
  const text = element('span', {}, ...lines.map((line) => element('bdi', {}, ...shortenedLine(line))));
  if (example === undefined) return element('a', { title: lines.join('\n') }, text);
  const href = `${addressOf({ ...example, topic: example.topic ?? null })}&context`;
  const title = `${lines.join('\n')}\n\nShow the surrounding lines`;
  return element('a', { href, title }, text);
}

/** @param {string} key @param {string} name @param {boolean} isHidden */
function hideButton(key, name, isHidden) {
  const text = isHidden ? 'Unhide' : 'Hide';
  const title = isHidden ? '' : 'Hide this kind of problem for this workload, in this browser only';
  const button = element(
    'button',
    { type: 'button', className: 'link', title, ariaLabel: `${text} ${name}` },
    text,
  );
  button.addEventListener('click', () => {
    const at = [...list.children].findIndex((row) => row.contains(button));
    const others = settings().hidden.filter((one) => one !== key);
    saveSettings({ hidden: isHidden ? others : [...others, key] });
    draw();
    // The focus would be lost with this button.
    const next = list.children[at]?.lastElementChild;
    (next instanceof HTMLElement ? next : byId('trouble-title')).focus();
  });
  return button;
}

/** @param {readonly TroubleRow[]} group @param {boolean} isOpen */
function foldButton(group, isOpen) {
  const title = group.slice(1).map(nameOf).join('\n');
  const button = element(
    'button',
    { type: 'button', className: 'link same', title, ariaExpanded: String(isOpen) },
    othersLabelOf(group),
  );
  button.addEventListener('click', () => {
    const at = [...list.children].findIndex((row) => row.contains(button));
    for (const row of group)
      if (isOpen) unfolded.delete(keyOf(row));
      else unfolded.add(keyOf(row));
    draw();
    const drawn = list.children[at]?.querySelector('.same');
    if (drawn instanceof HTMLElement) drawn.focus();
  });
  return button;
}

/** @param {readonly TroubleRow[]} group Workloads with the same cause. */
function rowsOfGroup(group) {
  const folds = group.length >= FOLDED_MIN && !showsAll;
  const isOpen = !folds || group.some((row) => unfolded.has(keyOf(row)));
  const rows = (isOpen ? group : group.slice(0, 1)).map((row) => rowOf(row, false));
  if (folds) rows[0]?.firstElementChild?.append(foldButton(group, isOpen));
  for (const row of rows.slice(1)) row.classList.add('alike');
  return rows;
}

/** @param {TroubleRow} row @param {boolean} isHidden */
function rowOf(row, isHidden) {
  const { kind, problem, since, orEarlier, partial, ended, rollout, urgency, silentSince } = row;
  const name = nameOf(row) || '(no workload)';
  const novelty = ended === undefined && row.new ? element('span', { className: 'new' }, 'new') : '';
  const start = orEarlier
    ? `before ${shortMoment(since)}`
    : shortMoment(since) + (partial ? ' or earlier' : '');
  const when = ended === undefined ? `since ${start}` : `${start} to ${shortMoment(ended)}`;
  const rolloutOf = (/** @type {number} */ time) =>
    element(
      'span',
      { className: 'rollout', title: `After the rollout at ${moment(time)}` },
      `rollout ${shortMoment(time)}`,
    );
  const silenceOf = (/** @type {number} */ time) =>
    element(
      'span',
      { className: 'no-data', title: 'Its collector sends nothing, so this is the last known state' },
      `no data since ${shortMoment(time)}`,
    );
  return element(
    'li',
    { className: isHidden ? 'known' : '' },
    element(
      'div',
      { className: `${isHidden ? 'none' : COLOURS[urgency]}-level` },
      element(
        'span',
        { className: 'states' },
        element('span', { className: 'urgency' }, urgencyLabelOf(row)),
        novelty,
      ),
      viewButton(`Show the lines of ${name}`, name, 'name', () => viewOf(row)),
    ),
    causeOf(row),
    element(
      'p',
      {},
      element('b', { className: kind, title: problem }, problem),
      when,
      silentSince === undefined ? '' : silenceOf(silentSince),
      rollout === undefined ? '' : rolloutOf(rollout),
    ),
    hideButton(keyOf(row), name, isHidden),
  );
}
