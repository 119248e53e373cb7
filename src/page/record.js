// One record in a dialog. The page's address names it (#offset=123 or #topic=orders&partition=2&offset=123), so that it can be sent to others
// and the browser's back button works.

import { messageOf, readRecord } from './api.js';
import { byId, element, fill, onClick, say } from './dom.js';
import { count, exactMoment, laidOut } from './format.js';
import { copy, copyLink } from './link.js';
import { addressOf, placeIn } from './view.js';

/** @import { Row } from './api.js' */

/** A browser takes many seconds to lay out megabytes of text. */
const SHOWN_CHARACTERS_MAX = 1_048_576;

/** @type {Row | null} */
let shown = null;

export function makeRecord() {
  const dialog = byId('record', HTMLDialogElement);
  addEventListener('hashchange', showRecord);
  byId('record-close').addEventListener('click', () => dialog.close());
  dialog.addEventListener('close', () => {
    if (recordInAddress() !== null) history.replaceState(null, '', location.pathname + location.search);
  });
  onClick('record-copy', () =>
    copy(shown?.value ?? shown?.base64 ?? '', byId('record-note'), 'Value copied.'),
  );
  onClick('record-link', () => copyLink(location.hash, byId('record-note')));
  showRecord();
}

const recordInAddress = () => (location.hash.endsWith('&context') ? null : placeIn(location.hash));

/** Shows the record that the page's address names. Also called after a token was entered. */
async function showRecord() {
  const dialog = byId('record', HTMLDialogElement);
  const wanted = recordInAddress();
  if (wanted === null) return dialog.close();
  const { topic, partition, offset } = wanted;
  const { hash } = location;
  say(
    byId('record-title'),
    `Record ${offset}${topic === null ? '' : ` of ${topic}`}${partition === 0 ? '' : `, partition ${partition}`}`,
  );
  say(byId('record-note'), '');
  byId('record-context', HTMLAnchorElement).href = `${addressOf(wanted)}&context`;
  byId('record-earlier', HTMLAnchorElement).href = addressOf({ ...wanted, offset: Math.max(0, offset - 1) });
  byId('record-later', HTMLAnchorElement).href = addressOf({ ...wanted, offset: offset + 1 });
  if (!dialog.open) dialog.showModal();
  let row = null;
  let problem = '';
  try {
    row = await readRecord(wanted);
    if (row === null) problem = 'This record does not exist yet.';
  } catch (error) {
    problem = messageOf(error);
  }
  // Another one may have been chosen meanwhile.
  if (location.hash !== hash) return;
  if (row !== null && row.offset !== offset) {
    problem = `Compaction has removed this record. The next one is ${row.offset}.`;
    byId('record-later', HTMLAnchorElement).href = addressOf({ ...wanted, offset: row.offset });
    row = null;
  }
  shown = row;
  say(byId('record-error'), problem);
  byId('record-copy', HTMLButtonElement).disabled = row === null;
  fill(byId('record-facts'), row === null ? [] : facts(row));
  const value = row?.value ?? row?.base64 ?? '';
  const isCut = value.length > SHOWN_CHARACTERS_MAX;
  if (isCut) say(byId('record-note'), 'Only the beginning is shown. “Copy value” copies the whole value.');
  say(byId('record-value'), isCut ? value.slice(0, SHOWN_CHARACTERS_MAX) : (laidOut(row?.value) ?? value));
}

/** @param {Row} row */
function facts({ timestamp, createTime = -1, epoch, key, keyBase64, value, base64, headers = [] }) {
  const named = headers.map((header) => `${header.key}: ${header.value ?? header.base64 ?? 'no value'}`);
  return [
    ['Time', `${exactMoment(timestamp)} · ${new Date(timestamp).toISOString()}`],
    ...(createTime < 0 ? [] : [['Created', exactMoment(createTime)]]),
    ['Epoch', String(epoch)],
    ['Key', key ?? (keyBase64 === undefined ? 'none' : `${keyBase64} (base64)`)],
    ['Headers', named.join('\n') || 'none'],
    ['Value', kindOf(value, base64)],
  ].map(([name = '', text = '']) => element('div', {}, element('dt', {}, name), element('dd', {}, text)));
}

/** @param {Row['value']} value @param {Row['base64']} base64 */
function kindOf(value, base64) {
  if (base64 !== undefined) return `${count(atob(base64).length)} bytes, binary: shown as base64`;
  if (typeof value !== 'string') return 'none';
  const size = new TextEncoder().encode(value).length;
  return `${count(size)} ${size === 1 ? 'byte' : 'bytes'}${laidOut(value) === null ? '' : ', JSON'}`;
}
