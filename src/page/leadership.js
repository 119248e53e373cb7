// Who led when, and why that changed: a banner for a minute after each change, the outcome of a transfer, and the table of the
// last epochs.

import { loggerNow } from './api.js';
import { byId, element, fill, say } from './dom.js';
import { count, milliseconds, moment, shortMoment, zone } from './format.js';

/** @import { LeadershipEpoch, Status } from '../contract/index.ts' */

const BANNER_MS = 60_000;
/** A leader gives a transfer up after about 3 s, and its status does not say so. */
const TRANSFER_MS = 8000;
/** Other codes explain themselves. @type {Readonly<Record<string, string>>} */
const REASONS = {
  start: 'after a start',
  shutdown: 'planned shutdown',
  silent: 'no heartbeats',
  unfit: 'unhealthy leader',
};

/** The transfer that this page has begun, until it succeeds. @type {{ to: string, epoch: number, atMs: number } | null} */
let transfer = null;

/** @param {{ to: string, epoch: number }} begun */
export function watchTransfer(begun) {
  transfer = { ...begun, atMs: Date.now() };
  sayTransfer(`Transferring leadership to ${begun.to}…`, 'quiet');
}

/** The API only answers that a transfer has begun, so the status tells how it ends. A success has the banner. @param {Status} status */
export function showTransfer({ leader, epoch }) {
  if (transfer === null) return;
  const { to, atMs } = transfer;
  const agoMs = Date.now() - atMs;
  const isDecided = leader !== null && epoch >= transfer.epoch;
  if ((isDecided && leader.id === to) || agoMs > TRANSFER_MS + BANNER_MS) {
    transfer = null;
    byId('transfer-state').hidden = true;
  } else if (isDecided || agoMs > TRANSFER_MS) {
    const now = leader === null ? 'there is no leader' : `${leader.id} leads in epoch ${epoch}`;
    sayTransfer(`The transfer to ${to} did not complete: ${now}.`, 'bad');
  }
}

/** @param {string} text @param {'quiet' | 'bad'} kind */
function sayTransfer(text, kind) {
  const node = byId('transfer-state');
  node.hidden = false;
  node.className = `notice ${kind}`;
  say(node, text);
}

/** @param {LeadershipEpoch} epoch */
function reasonOf({ reason, fault }) {
  const code = fault ?? reason;
  return code ? (REASONS[code] ?? code.replaceAll('-', ' ')) : null;
}

/**
 * The latest change in a sentence; null if there was none in the last minute.
 * @param {readonly LeadershipEpoch[]} epochs @param {number} nowMs
 */
export function changeText([latest, earlier], nowMs) {
  if (latest === undefined || earlier === undefined) return null;
  const agoMs = nowMs - (latest.time ?? Number.NEGATIVE_INFINITY);
  if (agoMs > BANNER_MS || latest.leader === null) return null;
  const seconds = Math.max(0, Math.floor(agoMs / 1000));
  const from = earlier.leader === null ? '' : `${earlier.leader} → `;
  const reason = reasonOf(latest);
  const { withoutLeaderMs, withoutWritesMs } = latest;
  const pauses = [
    ...(withoutLeaderMs === null ? [] : [`no leader for ${milliseconds(withoutLeaderMs)}`]),
    ...(withoutWritesMs === null ? [] : [`writes resumed after ${milliseconds(withoutWritesMs)}`]),
  ].join(', ');
  const change = `Leader changed ${seconds} s ago: ${from}${latest.leader}${reason === null ? '' : ` (${reason})`}.`;
  return pauses === '' ? change : `${change} ${pauses.charAt(0).toUpperCase()}${pauses.slice(1)}.`;
}

/**
 * Returns whether the leader has just changed, so that more may become known about it soon.
 * @param {readonly LeadershipEpoch[]} epochs
 */
export function showChange(epochs) {
  const text = changeText(epochs, loggerNow());
  byId('change').hidden = text === null;
  say(byId('change'), text ?? '');
  return text !== null;
}

/**
 * `present` is the epoch of the present leader; null if there is none.
 * @param {readonly LeadershipEpoch[]} epochs @param {number | null} present
 */
export function showHistory(epochs, present) {
  const rows = epochs.map((epoch) => epochRow(epoch, epoch.epoch === present));
  if (epochs.some(({ time, seen }) => time !== null && !seen)) rows.push(note());
  fill(byId('history-rows'), rows);
  const { scrollHeight, clientHeight } = byId('history-scroll');
  const hint = scrollHeight > clientHeight ? '; scroll for older epochs' : '';
  say(byId('history-hint'), `Times in ${zone(loggerNow())}${hint}`);
}

/** @param {LeadershipEpoch} one @param {boolean} isPresent */
function epochRow(one, isPresent) {
  const { epoch, leader, start, time, seen, withoutLeaderMs, withoutWritesMs } = one;
  const when = time === null ? 'unknown' : shortMoment(time);
  const title = time === null ? '' : `${moment(time)}${seen ? '' : ', the time of its first record'}`;
  return element(
    'tr',
    {},
    element('th', { scope: 'row' }, String(epoch)),
    element('td', { className: isPresent ? 'leads' : '' }, leader ?? 'not seen'),
    element('td', { title }, time === null || seen ? when : `${when} *`),
    element('td', {}, reasonOf(one) ?? '–'),
    duration(withoutLeaderMs, 'widest'),
    duration(withoutWritesMs),
    element('td', { className: 'number widest' }, count(start)),
  );
}

/** @param {number | null} ms */
const duration = (ms, width = '') =>
  element(
    'td',
    { className: `number ${width} ${ms === null ? 'unknown' : ''}` },
    ms === null ? '–' : milliseconds(ms),
  );

const note = () =>
  element(
    'tr',
    {},
    element('td', { colSpan: 7, className: 'quiet small' }, '* The time of the first record in the epoch'),
  );
