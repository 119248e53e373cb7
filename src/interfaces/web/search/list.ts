// Loads the rows of a search, and begins the counts and the live lines at the right moment.
import { batch } from '@preact/signals';
import { Refused } from '../api.ts';
import { reachOf } from './coverage.ts';
import { follow, newestOf } from './live.ts';
import { keyOf, PAGE_ROWS, type SearchState, SLOW_MS, Summaries } from './state.ts';
import { summarize } from './summaries.ts';
import { watchTrouble } from './trouble.ts';

const DRAW_MS = 250;

/** Shows the next matches as they come, and the live ones beside a slow search or after a quick one. */
export async function loadRows(search: SearchState, isResumed = false): Promise<void> {
  const { finder } = search;
  const stopping = new AbortController();
  const signal = AbortSignal.any([search.ending.signal, stopping.signal]);
  const isForward = search.view.order === 'oldest';
  const slowAtMs = performance.now() + (isResumed ? 0 : SLOW_MS);
  let problem = '';
  const stop = (): void => {
    stopping.abort();
    const reach = finder.progress ? ` after it had searched ${reachOf(finder.progress, isForward)}` : '';
    showEnd(search, `you stopped it${reach}`);
    search.work.value = { isRunning: false, toggle: () => void loadRows(search, true) };
  };
  const draw = (): void => {
    if (signal.aborted) return;
    const isSlow = performance.now() >= slowAtMs;
    search.running.value = { isSlow, problem };
    search.work.value = isSlow
      ? { isRunning: true, toggle: stop, progress: finder.progress, isForward }
      : null;
    if (isSlow) showFound(search, true);
  };
  const onConnection = (text: string): void => {
    problem = text;
  };
  const onOpen = (storedUntil: string | null): void => {
    search.hasResponse = true;
    if (storedUntil !== null && !search.isFollowing) search.storedUntil = storedUntil;
  };
  draw();
  const drawing = setInterval(draw, DRAW_MS);
  try {
    showEnd(search, await finder.run({ signal, onOpen, onConnection }));
  } catch (error) {
    if (signal.aborted) return;
    if (!(error instanceof Refused)) throw error;
    showRefusal(search, error);
  } finally {
    clearInterval(drawing);
  }
}

function showFound(search: SearchState, isRunning: boolean): void {
  const { finder, view } = search;
  const { rows: shown, anchor } = search.listed.peek();
  let { rows } = finder;
  if (search.isFollowing) {
    const present = new Set(shown.map(keyOf));
    rows = newestOf([...shown, ...rows.filter((row) => !present.has(keyOf(row)))], PAGE_ROWS);
  }
  const isSame =
    anchor === search.anchor && rows.length === shown.length && rows.every((row, at) => row === shown[at]);
  // A frozen list keeps its rows, and so the place of its reader, until it has found them again.
  if (!isSame && !(search.isFrozen && isRunning && rows.length < shown.length)) search.showRows(rows);
  // The counts begin after a quick search, which they would only delay, and beside a slow one. With Live off, they need `storedUntil`.
  if (!search.isCounting && (view.live || search.hasResponse)) {
    search.isCounting = true;
    summarize(search, search.summaries.peek().view, { isSlow: isRunning });
    watchTrouble(search);
  }
  if (view.live && !search.isFollowing && finder.follow !== undefined) void follow(search, finder.follow);
}

/** `interruption` says why the search has ended early, or is empty. */
function showEnd(search: SearchState, interruption: string): void {
  const { missing, hasMore, hints, summary } = search.finder;
  const why = (interruption || missing).replace(/\.$/, '');
  const gaps = missing ? ' Matches may be missing between the rows shown.' : '';
  batch(() => {
    showFound(search, false);
    if (!search.isCounting) search.summaries.peek().clearOutdated();
    search.running.value = null;
    search.work.value = null;
    search.outcome.value = {
      incomplete: why && `This search is incomplete: ${why}.${gaps}`,
      hasMore,
      hints,
      summary,
      wasEmpty: search.rows.value.length === 0,
    };
  });
}

function showRefusal(search: SearchState, refusal: Refused): void {
  const former = search.summaries.peek();
  search.end();
  search.isCounting = false;
  const summaries = new Summaries(former.view, former);
  summaries.clearOutdated();
  batch(() => {
    search.showRows([]);
    search.summaries.value = summaries;
    search.running.value = null;
    search.work.value = null;
    search.outcome.value = null;
    search.refusal.value = refusal;
  });
}
