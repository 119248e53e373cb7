// The table of records: shows those that match the filter, the last hundred at most, and opens one of them.
import { byId, clockMs, element, moment } from './format.js';
import { addressOf } from './record.js';

export const MAX_ROWS = 100;
const MAX_SHOWN_CHARACTERS = 2000;

let isPressed = false;

export function makeRows() {
  const scroll = byId('log-scroll');
  const body = byId('log').tBodies[0];
  scroll.addEventListener('keydown', (event) => {
    if (event.key === 'Escape') scroll.focus();
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const links = [...body.querySelectorAll('a')];
    if (step === undefined || links.length === 0) return;
    event.preventDefault();
    const at = links.indexOf(document.activeElement);
    const next = at === -1 ? links.length - 1 : Math.min(Math.max(0, at + step), links.length - 1);
    links[next].focus();
  });
  // Rows wrap in a narrower window, which would look as if the user had scrolled up.
  new ResizeObserver(() => {
    if (isFollowing() && !isHeld()) scroll.scrollTop = scroll.scrollHeight;
  }).observe(scroll);
  body.addEventListener('pointerdown', () => {
    isPressed = true;
  });
  // A mouse does not move the focus to a row, which would hold the rows.
  body.addEventListener('mousedown', (event) => {
    if (event.target.closest('a')) event.preventDefault();
  });
  for (const type of ['pointerup', 'pointercancel'])
    addEventListener(type, () => {
      isPressed = false;
    });
  // A click anywhere in a row opens its record, unless it ends the selection of a text.
  body.addEventListener('click', ({ target }) => {
    const link = target.closest('tr')?.querySelector('a');
    if (link && !target.closest('a') && getSelection().isCollapsed) location.hash = link.hash;
  });
}

export const isFollowing = () => byId('log-follow').getAttribute('aria-pressed') === 'true';

/** Rows must not move away while one of them is pressed or has the focus. */
export const isHeld = () => isPressed || byId('log').tBodies[0].contains(document.activeElement);

export const textWanted = () => byId('log-filter').value.trim().toLowerCase();

/** `text` is in lower case. */
export const matches = ({ key = '', value }, text) =>
  text === '' || value?.toLowerCase().includes(text) || key.toLowerCase().includes(text);

/** Shows these records instead of the present ones. */
export function showRows(rows) {
  byId('log').tBodies[0].replaceChildren();
  addRows(rows);
}

/** Adds rows at the end, and scrolls there unless the user has scrolled up. */
export function addRows(rows) {
  const wanted = textWanted();
  const matching = rows.filter((row) => matches(row, wanted)).slice(-MAX_ROWS);
  const body = byId('log').tBodies[0];
  byId('log-no-match').hidden = wanted === '' || body.rows.length + matching.length > 0;
  if (matching.length === 0) return;
  const scroll = byId('log-scroll');
  const atEnd = scroll.scrollHeight - scroll.scrollTop - scroll.clientHeight < 40;
  const surplus = body.rows.length + matching.length - MAX_ROWS;
  for (const row of [...body.rows].slice(0, Math.max(0, surplus))) row.remove();
  body.append(...matching.map((row) => rowOf(row, wanted)));
  if (atEnd) scroll.scrollTop = scroll.scrollHeight;
}

const shown = (text, base64) => text ?? (base64 === undefined ? 'no value' : `base64:${base64}`);

function rowOf(row, wanted) {
  const { topic, offset, timestamp, epoch, key, keyBase64, value, base64 } = row;
  const text = element('td');
  if (key !== undefined || keyBase64 !== undefined)
    text.append(element('span', { className: 'key' }, ...marked(`${shown(key, keyBase64)}: `, wanted)));
  text.append(...marked(shown(value, base64).slice(0, MAX_SHOWN_CHARACTERS), wanted));
  const link = element('a', { href: addressOf({ topic, offset }), tabIndex: -1 }, String(offset));
  return element(
    'tr',
    {},
    element('td', { className: 'number' }, link),
    element('td', { title: moment(timestamp) }, clockMs(timestamp)),
    element('td', { className: 'number wide' }, String(epoch)),
    text,
  );
}

function marked(text, wanted) {
  if (wanted === '') return [text];
  const parts = [];
  const lower = text.toLowerCase();
  let from = 0;
  for (let at = lower.indexOf(wanted); at !== -1; at = lower.indexOf(wanted, from)) {
    parts.push(text.slice(from, at), element('mark', {}, text.slice(at, at + wanted.length)));
    from = at + wanted.length;
  }
  return [...parts, text.slice(from)];
}
