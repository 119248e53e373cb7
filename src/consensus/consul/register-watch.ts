// Watches the register by blocking queries. We do not use the loop of the package `consul`, which waits up to 30 s after
// failures and stops for good on status 400. Without a watch, a logger would never learn of its successor.

import { messageOf } from '../../common/errors.ts';
import { backoffMs, pause } from '../../common/lib/backoff.ts';
import type { ConsulClient } from './client.ts';
import { RegisterMalformed } from './errors.ts';
import type { RegisterSnapshot, WatchHandlers } from './types.ts';

export interface WatchTimings {
  /** How long Consul may hold a query. Short, because a frozen server is noticed only after this time plus the grace. */
  readonly waitMs: number;
  /** Added to the deadline, because Consul extends the wait by up to a sixteenth, and the answer needs time to arrive. */
  readonly graceMs: number;
  readonly retryFirstMs: number;
  readonly retryMaxMs: number;
  /** Pause after an answer without a change, so that a faulty server cannot make this loop spin. */
  readonly idleMs: number;
}

const defaultTimings: WatchTimings = {
  waitMs: 5000,
  graceMs: 1000,
  retryFirstMs: 50,
  retryMaxMs: 1000,
  idleMs: 20,
};

/** Throws RegisterMalformed. */
type Parse = (answer: Awaited<ReturnType<ConsulClient['key']>>) => RegisterSnapshot;

/** Runs until `signal` aborts; see Register.watch. */
export async function watchRegister(
  client: ConsulClient,
  key: string,
  parse: Parse,
  handlers: WatchHandlers,
  signal: AbortSignal,
  { waitMs, graceMs, retryFirstMs: firstMs, retryMaxMs: maxMs, idleMs }: WatchTimings = defaultTimings,
): Promise<void> {
  const report = reporter(handlers);
  let last: RegisterSnapshot | null = null;
  let index = 0;
  let failures = 0;
  while (!signal.aborted) {
    try {
      const answer = await client.key(key, {
        operation: 'register_watch',
        timeoutMs: index === 0 ? graceMs : Math.ceil(waitMs * (17 / 16)) + graceMs,
        signal,
        ...(index === 0 ? {} : { wait: { index, ms: waitMs } }),
      });
      if (signal.aborted) return;
      // A lower index means that Consul was restored or reset (its HTTP API, "Blocking Queries"). The same index may mean that
      // too: in 1.8.7 and 1.19.2 a restore ends a query with the value and the index from before it. A query for that index
      // would then block, so the next one reads without blocking.
      index = answer.index <= index ? 0 : answer.index;
      const snapshot = parse(answer);
      report(null);
      failures = 0;
      if (last !== null && same(last, snapshot)) await pause(idleMs, signal);
      else {
        last = snapshot;
        handlers.onChange(snapshot);
      }
    } catch (error) {
      if (signal.aborted) return;
      // Consul may return with other data, so the next query must not block.
      if (!(error instanceof RegisterMalformed)) index = 0;
      report(error as Error);
      failures += 1;
      await pause(backoffMs(failures, { firstMs, maxMs }), signal);
    }
  }
}

/** Reports each change of reachability once, and again if the error changes. */
function reporter({ onReachable }: WatchHandlers): (failure: Error | null) => void {
  let reported: string | null = null;
  return (failure) => {
    const now = failure === null ? 'reachable' : failure.name + messageOf(failure);
    if (now === reported) return;
    reported = now;
    if (failure === null) onReachable(true);
    else onReachable(false, failure);
  };
}

/** Every write and every loss of the lock changes ModifyIndex. The other checks detect a Consul restored from a backup. */
const same = (a: RegisterSnapshot, b: RegisterSnapshot): boolean =>
  a.index === b.index &&
  a.session === b.session &&
  a.value?.leader.incarnation === b.value?.leader.incarnation &&
  a.value?.revision === b.value?.revision;
