// The period of a search: the menu of ranges, and the fields From and To.
import { loggerNow } from './api.js';
import { byId, onSubmit, say } from './dom.js';
import { shifted, zone } from './format.js';
import { chartStart } from './histogram.js';
import { currentView, go } from './navigation.js';
import { timeIn } from './pasted-time.js';
import { onScreen } from './shown-period.js';
import { fixedPeriod } from './view.js';

const range = byId('log-range', HTMLSelectElement);
const from = byId('log-from', HTMLInputElement);
const to = byId('log-to', HTMLInputElement);

export function makePeriod() {
  range.addEventListener('change', () => {
    const { live, until } = currentView();
    if (range.value !== 'custom') return go({ since: range.value, until: '', live: live || until !== '' });
    byId('log-times').hidden = false;
    showTimes();
  });
  onSubmit('log-times', apply);
  for (const input of [from, to]) {
    input.addEventListener('input', () => complain(null, ''));
    input.addEventListener('paste', (event) => paste(input, event));
  }
}

export function showPeriod() {
  const { since, until } = currentView();
  const isOffered = until === '' && [...range.options].some(({ value }) => value === since);
  range.value = isOffered ? since : 'custom';
  range.title = isOffered ? '' : `${since} – ${until || 'now'}`;
  byId('log-times').hidden = isOffered;
  showTimes();
}

/** Fills From and To with the period in view. */
export function showTimes() {
  const { fromMs, toMs } = periodInView();
  from.value = textOf(fromMs);
  to.value = textOf(toMs);
  say(byId('log-zone'), zone(fromMs ?? Date.now()));
  complain(null, '');
}

function periodInView() {
  const view = currentView();
  const nowMs = wholeSecondFrom(view.live ? loggerNow() : onScreen.listedAtMs);
  const { since, until } = fixedPeriod(view, nowMs);
  // The API reads the times of an address as UTC.
  const defaults = { isUtc: true, nowMs };
  return { fromMs: since === 'all' ? chartStart() : timeIn(since, defaults), toMs: timeIn(until, defaults) };
}

/** @param {number} ms */
const wholeSecondFrom = (ms) => 1000 * Math.ceil(ms / 1000);

/** @param {number | null} ms */
const textOf = (ms) =>
  ms === null
    ? ''
    : shifted(ms)
        .toISOString()
        .replace('T', ' ')
        .replace(/(?:\.000)?Z$/, '');

/** A time, an age such as 15m, or `now`. @param {string} text */
function read(text) {
  const nowMs = loggerNow();
  const { since } = fixedPeriod({ since: text.trim().replace(/^now-/, ''), until: '' }, nowMs);
  return timeIn(since, { isUtc: currentView().zone === 'utc', nowMs, dayMs: periodInView().toMs ?? nowMs });
}

/** A pasted time replaces the whole field, which then shows how it was read. @param {HTMLInputElement} input @param {ClipboardEvent} event */
function paste(input, event) {
  const ms = read(event.clipboardData?.getData('text/plain') ?? '');
  if (ms === null) return;
  event.preventDefault();
  // The end of a period is excluded, but the pasted line belongs in it.
  input.value = textOf(input === to ? wholeSecondFrom(ms + 1) : ms);
  complain(null, '');
}

/** An empty field leaves its end of the period open. */
function apply() {
  const wrong = [from, to].find(({ value }) => value.trim() !== '' && read(value) === null);
  if (wrong !== undefined)
    return complain(wrong, 'Enter a time such as 2026-01-31 14:02, or an age such as 15m.');
  const fromMs = read(from.value);
  const toMs = read(to.value);
  if (fromMs !== null && toMs !== null && toMs <= fromMs)
    return complain(to, 'The “To” time must be later than the “From” time.');
  go({
    since: fromMs === null ? 'all' : new Date(fromMs).toISOString(),
    until: toMs === null ? '' : new Date(toMs).toISOString(),
    live: false,
  });
}

/** @param {HTMLInputElement | null} wrong @param {string} reason */
function complain(wrong, reason) {
  for (const input of [from, to]) input.ariaInvalid = input === wrong ? 'true' : null;
  say(byId('log-times-error'), reason);
  wrong?.focus();
}
