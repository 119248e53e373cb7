// For tests in which one short deadline must end some calls, but not others. After a stall of the process, Node runs all overdue
// timers before it reads the answers that have arrived.
import { after, before } from 'node:test';

const STEP_MS = 10;
/** A step that took longer was a stall. */
const COUNTED_MAX_MS = 2 * STEP_MS;
/** Longer timers outlast a stall by themselves. */
const SHORT_MS = 5000;

const real = { setTimeout, timeout: AbortSignal.timeout };

/** In this file's tests, the global `setTimeout` and `AbortSignal.timeout` count only the time in which the event loop turns. */
export function ignoreStalls(): void {
  before(() => {
    globalThis.setTimeout = timerInSteps as typeof setTimeout;
    AbortSignal.timeout = signalInSteps;
  });
  after(() => {
    globalThis.setTimeout = real.setTimeout;
    AbortSignal.timeout = real.timeout;
  });
}

function timerInSteps(run: (...args: unknown[]) => void, ms = 0, ...args: unknown[]): NodeJS.Timeout {
  if (ms <= STEP_MS || ms > SHORT_MS) return real.setTimeout(run, ms, ...args);
  let leftMs = ms;
  let beganMs = performance.now();
  const timer = real.setTimeout(() => {
    leftMs -= Math.min(performance.now() - beganMs, COUNTED_MAX_MS);
    if (leftMs > 0) step();
    else run(...args);
  }, STEP_MS);
  const refresh = timer.refresh.bind(timer);
  const step = (): NodeJS.Timeout => {
    beganMs = performance.now();
    return refresh();
  };
  timer.refresh = () => {
    leftMs = ms;
    return step();
  };
  return timer;
}

function signalInSteps(ms: number): AbortSignal {
  const late = new AbortController();
  const reason = new DOMException('The operation was aborted due to timeout', 'TimeoutError');
  timerInSteps(() => late.abort(reason), ms).unref();
  return late.signal;
}
