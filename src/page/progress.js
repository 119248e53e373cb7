// How far a long search has got, and the button that stops or continues it. Rows and counts run separately, and share both.
import { loggerNow } from './api.js';
import { reachOf } from './coverage.js';
import { byId, onClick, say } from './dom.js';
import { currentView } from './navigation.js';
import { fixedPeriod } from './view.js';

/** @import { SearchProgress } from '../contract/search.ts' */
/** @typedef {'Searching' | 'Counting'} Work */
/** @typedef {{ stop: () => void, progress?: SearchProgress | undefined, isForward?: boolean }} Running */

/** Most searches are over sooner, and their progress would only flicker. */
export const SLOW_MS = 1000;

const button = byId('log-stop');
const bar = byId('log-progress-bar', HTMLProgressElement);
/** @type {Map<Work, Running>} */
const running = new Map();
/** How to continue each. @type {Map<Work, () => void>} */
const stopped = new Map();

export function makeProgress() {
  onClick('log-stop', () => {
    const actions = running.size > 0 ? [...running.values()].map(({ stop }) => stop) : [...stopped.values()];
    for (const act of actions) act();
  });
}

/** @param {Work} work @param {Running} state */
export function showRunning(work, state) {
  stopped.delete(work);
  running.set(work, state);
  draw();
}

/** @param {Work} work @param {() => void} resume */
export function showStopped(work, resume) {
  running.delete(work);
  stopped.set(work, resume);
  draw();
}

/** @param {Work} work */
export function showEnded(work) {
  running.delete(work);
  stopped.delete(work);
  draw();
}

function draw() {
  const work = running.has('Searching') ? 'Searching' : 'Counting';
  const { progress, isForward } = running.get(work) ?? {};
  const isOver = running.size + stopped.size === 0;
  if (isOver && document.activeElement === button) byId('log-scroll').focus();
  byId('log-progress').hidden = isOver;
  say(button, running.size > 0 ? 'Stop' : 'Continue');
  say(
    byId('log-reach'),
    running.size > 0 ? `${work}… ${progress ? reachOf(progress, isForward) : ''}` : 'Stopped',
  );
  bar.hidden = running.size === 0;
  bar.value = progress ? shareOf(progress, isForward) : 0;
}

/** Of the period, if the view has one: `total` also counts the records outside it. @param {SearchProgress} progress */
function shareOf({ searched, total, reachedTime }, isForward = false) {
  const { since, until } = fixedPeriod(currentView(), loggerNow());
  const [sinceMs, untilMs] = [Date.parse(since), Date.parse(until)];
  if (reachedTime === undefined || !(sinceMs < untilMs)) return searched / Math.max(1, total);
  return (isForward ? reachedTime - sinceMs : untilMs - reachedTime) / (untilMs - sinceMs);
}
