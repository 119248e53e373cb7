// Adds new matches to the list. It draws twice a second at most, and skips to the newest records if they arrive faster than
// anybody can read, so neither this tab nor the logger is busy with it.
import { batch } from '@preact/signals';
import { loggerNow, Refused, sleep } from '../api.ts';
import { isListRead } from './reading.ts';
import { findRows, followRows, type Row, slim } from './requests.ts';
import { type Late, PAGE_ROWS, type SearchState } from './state.ts';

const DRAW_MS = 500;
const RETRY_MS = 1000;
/** Rows between two drawings from which on the stream is given up for a new search. */
const FLOOD_ROWS = 500;

/** Equal times keep their order. */
export const newestOf = (all: readonly Row[], max: number): Row[] =>
  all.toSorted((one, other) => other.time - one.time).slice(0, max);

/** Runs until the search ends. Stop leaves it alone. */
export async function follow(search: SearchState, cursor: string): Promise<void> {
  const {
    view,
    ending: { signal },
  } = search;
  search.isFollowing = true;
  /** Among equal times, in stored order. */
  let waiting: Row[] = [];
  let arrived = 0;
  let hasSkipped = false;
  let isConnected = true;
  let problem = '';
  let position = cursor;
  let stream = new AbortController();
  let late: Late | null = null;
  /** All matches that were stored before this time have arrived. */
  let storedUntilMs = Date.parse(search.storedUntil ?? '');
  const shown = (): readonly Row[] => (hasSkipped ? [] : search.listed.peek().rows);

  function noteIfLate({ time }: Row): void {
    if ([...shown(), ...waiting].filter((row) => row.time > time).length < PAGE_ROWS) return;
    const { lines = 0, fromMs = time, toMs = 0 } = late ?? {};
    late = { lines: lines + 1, fromMs: Math.min(fromMs, time), toMs: Math.max(toMs, time + 1) };
  }

  function draw(): void {
    if (arrived > FLOOD_ROWS) stream.abort();
    arrived = 0;
    const isHeld = isListRead();
    search.pace.value = !isConnected ? 'away' : isHeld ? 'held' : stream.signal.aborted ? 'skipping' : 'live';
    search.liveProblem.value = problem;
    if (isHeld) return;
    if (waiting.length > 0) {
      // A late line goes where its time belongs.
      search.showRows(newestOf([...waiting.toReversed(), ...shown()], PAGE_ROWS));
      waiting = [];
      hasSkipped = false;
    }
    search.late.value = late;
    if (Number.isFinite(storedUntilMs)) search.storedUntil = new Date(storedUntilMs).toISOString();
    if (isConnected) search.listedAtMs = loggerNow();
  }

  async function skipToNewest(): Promise<void> {
    const rows: Row[] = [];
    let untilMs = Number.NaN;
    const end = await findRows(view, {
      limit: PAGE_ROWS,
      cursor: null,
      signal,
      onOpen(storedUntil) {
        untilMs = Date.parse(storedUntil ?? '');
      },
      onRow: (row) => rows.push(slim(row)),
    });
    [waiting, position, hasSkipped, storedUntilMs] = [rows.toReversed(), end.follow, true, untilMs];
    stream = new AbortController();
  }

  const drawing = setInterval(() => batch(draw), DRAW_MS);
  while (!signal.aborted) {
    try {
      if (stream.signal.aborted) await skipToNewest();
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
          storedUntilMs = Math.max(storedUntilMs, row.timestamp + 1);
          noteIfLate(row);
          if (waiting.push(row) > 2 * PAGE_ROWS) waiting = newestOf(waiting.reverse(), PAGE_ROWS).reverse();
        },
      });
    } catch (error) {
      isConnected = stream.signal.aborted && error instanceof DOMException;
      problem = error instanceof Refused ? error.message : '';
    }
    if (!signal.aborted) await sleep(RETRY_MS);
  }
  clearInterval(drawing);
}
