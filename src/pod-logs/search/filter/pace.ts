// Keeps a costly query from stalling the other searches. A match takes time in proportion to the record times the query, which can be
// minutes, and it cannot yield. So a match that may be long runs under a time limit. If a short limit does not suffice, its search waits
// for the slow lane, where one search at a time gets a long limit. If that does not suffice either, this search fails.
import { setTimeout as sleep } from 'node:timers/promises';
import { createContext, Script } from 'node:vm';
import { LoggerError } from '../../../common/errors.ts';
import { queueOf } from '../../../common/memory/queues.ts';
import { dropPrograms } from '../../../common/regexp/expression.ts';
import type { Entry } from '../fields/entry.ts';
import { LazyEntry } from '../fields/lazy-entry.ts';

/** Characters times instructions. Setting a limit starts a thread, so less work runs without one. */
export const UNLIMITED_STEPS_MAX = 1_000_000;
const SHORT_MS = 50;
const LONG_MS = 1000;
const SHARE_MIN = 0.5;
/** Well below the time after which the thread is taken to hang. */
const WAITED_MS_MAX = 4000;

const script = new Script('work()');
let context: { work?: (() => boolean) | null } | null = null;

/** Null if `work` was interrupted. */
function within(timeout: number, work: () => boolean): boolean | null {
  context ??= createContext({});
  context.work = work;
  try {
    return script.runInContext(context, { timeout }) as boolean;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    dropPrograms();
    return null;
  } finally {
    context.work = null;
  }
}

export function processorMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

/** Returns whether the thread has worked so long since the first call. The clock would also count the time in which others run. */
export function allowanceOf(ms: number): () => boolean {
  let endMs: number | null = null;
  let earliestMs = 0;
  return () => {
    // The clock is far cheaper to read, and never runs slower.
    if (performance.now() < earliestMs) return false;
    endMs ??= processorMs() + ms;
    const leftMs = endMs - processorMs();
    earliestMs = performance.now() + leftMs;
    return leftMs < 0;
  };
}

const tooCostly = (): LoggerError =>
  new LoggerError(
    'query-too-costly',
    'the query takes too long on one large record: simplify its regular expressions, or add a word or a time that excludes the record',
  );

function withinLongLimit(work: () => boolean): boolean {
  const startMs = processorMs();
  let result = within(LONG_MS, work);
  // On a busy machine, the thread gets only a share of that time.
  const share = (processorMs() - startMs) / LONG_MS;
  if (result === null && share < SHARE_MIN)
    result = within(Math.ceil(Math.min(WAITED_MS_MAX, (SHARE_MIN * LONG_MS) / share)), work);
  if (result !== null) return result;
  throw tooCostly();
}

interface Pace {
  isInSlowLane: boolean;
}

class Postponed extends Error {
  readonly pace: Pace;

  constructor(pace: Pace) {
    super('the match must wait for the slow lane');
    this.pace = pace;
  }
}

/** `cost` is the steps that each character may take. Call the result within `paced`. Without the slow lane, it fails at the short limit. */
export function limited(
  matches: (entry: Entry) => boolean,
  cost: number,
  { hasSlowLane = true } = {},
): (entry: Entry) => boolean {
  const pace = { isInSlowLane: false };
  return (entry) => {
    if (entry instanceof LazyEntry && entry.charsMax * cost <= UNLIMITED_STEPS_MAX) return matches(entry);
    let chars = 0;
    for (const value of entry.values) chars += value.length;
    for (const line of entry.jsonLines) chars += line.length;
    if (chars * cost <= UNLIMITED_STEPS_MAX) return matches(entry);
    if (pace.isInSlowLane) return withinLongLimit(() => matches(entry));
    const result = within(SHORT_MS, () => matches(entry));
    if (result === null) throw hasSlowLane ? new Postponed(pace) : tooCostly();
    return result;
  };
}

const slowLane = queueOf('slowMatch');

/** A scan may have several limited matches, such as a query and its named groups. Each can be postponed once. */
async function withLongLimit({ pace }: Postponed, scan: () => void | Promise<void>): Promise<void> {
  pace.isInSlowLane = true;
  try {
    await scan();
  } catch (error) {
    if (!(error instanceof Postponed)) throw error;
    await withLongLimit(error, scan);
  } finally {
    pace.isInSlowLane = false;
  }
}

/** Runs `scan`, and once more in the slow lane if one of its matches was postponed. Rejects with LoggerError: query-too-costly. */
export async function paced(scan: () => void | Promise<void>): Promise<void> {
  try {
    await scan();
  } catch (error) {
    if (!(error instanceof Postponed)) throw error;
    await slowLane.run(async () => {
      const startMs = processorMs();
      try {
        await withLongLimit(error, scan);
      } finally {
        // The other searches get at least half of the thread.
        await sleep(Math.min(LONG_MS, processorMs() - startMs));
      }
    });
  }
}
