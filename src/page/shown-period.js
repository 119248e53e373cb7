// The period of what is on the screen, as fixed times. Links and downloads use it, however long ago the search ran.
import { loggerNow } from './api.js';
import { fixedPeriod } from './view.js';

/** @import { Row } from './search.js' */
/** @import { View } from './view.js' */

/** `loggerNow` may be this far behind. */
const CLOCK_ERROR_MS = 2000;

/** When the list and the tables were last brought up to date, and the rows of the list. */
export const onScreen = {
  listedAtMs: loggerNow(),
  countedAtMs: loggerNow(),
  /** @type {readonly Row[]} */
  rows: [],
};

/** @param {View} view */
export function shownPeriod(view) {
  const isList = view.show === 'lines';
  const atMs = isList ? onScreen.listedAtMs : onScreen.countedAtMs;
  const period = fixedPeriod(view, atMs);
  const times = onScreen.rows.map(({ time }) => time);
  // A live list keeps rows that have grown older than its period.
  const oldestMs = Math.min(...times);
  if (isList && view.live && period.since !== view.since && oldestMs < Date.parse(period.since))
    period.since = new Date(oldestMs).toISOString();
  if (view.until !== '') return period;
  // An open period includes lines that are dated ahead. Only a list that begins with the newest line shows where they end.
  const endMs = isList && view.order === 'newest' ? atMs : atMs + CLOCK_ERROR_MS;
  return { ...period, until: new Date(Math.max(endMs, ...times.map((time) => time + 1))).toISOString() };
}

/** A record that was stored after this time is not part of the list, whatever time its line has. */
export const listedUntilMs = () =>
  Math.max(onScreen.listedAtMs + CLOCK_ERROR_MS, ...onScreen.rows.map(({ timestamp }) => timestamp));
