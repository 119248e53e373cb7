// Adds new matches to the list. It draws twice a second at most, and skips to the newest records if they arrive faster than
// anybody can read, so neither this tab nor the logger is busy with it.

import { loggerNow, Refused } from './api.js';
import { byId, say, sleep } from './dom.js';
import { count } from './format.js';
import { go } from './navigation.js';
import { addLive, isHeld, newestOf, showRows } from './rows.js';
import { findRows, followRows, slim } from './search.js';
import { onScreen } from './shown-period.js';
import { between } from './view.js';

/** @import { Row } from './search.js' */
/** @typedef {'live' | 'skipping' | 'held' | 'away'} LiveState */

const LIVE_ROWS = 100;
const DRAW_MS = 500;
const RETRY_MS = 1000;
/** Rows between two drawings from which on the stream is given up for a new search. */
const FLOOD_ROWS = 500;

/** Tells of the new lines that the list has no place for, and leads to them. @param {{ lines: number, fromMs: number, toMs: number }} late */
function showLate({ lines, fromMs, toMs }) {
  const button = byId('log-late');
  button.hidden = lines === 0;
  button.onclick = () => go(between(fromMs, toMs));
  say(button, `${count(lines)} new ${lines === 1 ? 'line is' : 'lines are'} older than these rows`);
}

/**
 * Runs until `signal` aborts.
 * @param {import('./view.js').View} view
 * @param {{ cursor: string, signal: AbortSignal, onState: (state: LiveState, problem: string) => void }} options
 */
export async function tail(view, { cursor, signal, onState }) {
  /** Among equal times, in stored order. @type {Row[]} */
  let waiting = [];
  let arrived = 0;
  let hasSkipped = false;
  let isConnected = true;
  let problem = '';
  let position = cursor;
  let stream = new AbortController();
  const late = { lines: 0, fromMs: Number.POSITIVE_INFINITY, toMs: 0 };
  const noteIfLate = (/** @type {Row} */ { time }) => {
    const known = hasSkipped ? waiting : [...onScreen.rows, ...waiting];
    if (known.filter((row) => row.time > time).length < LIVE_ROWS) return;
    late.lines += 1;
    late.fromMs = Math.min(late.fromMs, time);
    late.toMs = Math.max(late.toMs, time + 1);
  };

  const drawing = setInterval(() => {
    if (arrived > FLOOD_ROWS) stream.abort();
    arrived = 0;
    const held = isHeld();
    if (!held && waiting.length > 0) {
      if (hasSkipped) showRows([]);
      addLive(waiting, LIVE_ROWS);
      waiting = [];
      hasSkipped = false;
    }
    if (!held) showLate(late);
    if (!held && isConnected) onScreen.listedAtMs = loggerNow();
    onState(!isConnected ? 'away' : held ? 'held' : stream.signal.aborted ? 'skipping' : 'live', problem);
  }, DRAW_MS);
  signal.addEventListener('abort', () => {
    clearInterval(drawing);
    showLate({ ...late, lines: 0 });
  });

  while (!signal.aborted) {
    try {
      if (stream.signal.aborted) {
        /** @type {Row[]} */
        const rows = [];
        const end = await findRows(view, {
          limit: LIVE_ROWS,
          cursor: null,
          signal,
          onRow: (row) => rows.push(slim(row)),
        });
        [waiting, position, hasSkipped] = [rows.toReversed(), end.follow, true];
        stream = new AbortController();
      }
      await followRows(view, {
        cursor: position,
        signal: AbortSignal.any([signal, stream.signal]),
        onOpen() {
          isConnected = true;
          problem = '';
        },
        onGap(detail) {
          problem = detail && `lines are missing. ${detail}`;
        },
        onRow(row, next) {
          position = next;
          arrived += 1;
          noteIfLate(row);
          if (waiting.push(row) > 2 * LIVE_ROWS) waiting = newestOf(waiting.reverse(), LIVE_ROWS).reverse();
        },
      });
    } catch (error) {
      isConnected = stream.signal.aborted && error instanceof DOMException;
      problem = error instanceof Refused ? error.message : '';
    }
    await sleep(RETRY_MS);
  }
}
