// Breaks down the duration of a takeover: when the new leader started to lead (from its own log), when its
// pod got the leader label, and when the Service routed to it alone (both from API server watches). All times
// are in milliseconds after the fault.
import assert from 'node:assert/strict';
import { eventually } from '../support/cluster.ts';
import { RECOVERY_MS } from '../support/kube-stack.ts';
import type { Arena } from './arena.ts';

/**
 * The steps of the election in order, from the winner's log. The time before them is how long it took to
 * notice the loss.
 */
export interface Steps {
  readonly voteMs: number;
  readonly registerMs: number;
  readonly promiseMs: number;
}

export interface Budget {
  /** When a logger started to lead in a new epoch. Null if the kubelet has rotated its log since. */
  readonly leadingMs: number | null;
  /** Null if the log does not contain them. */
  readonly steps: Steps | null;
  /** When its pod got the leader label. */
  readonly labelledMs: number;
  /**
   * When the final state was reached: one pod has the label and is the only one in the Service's
   * EndpointSlice.
   */
  readonly routedMs: number;
  /** Each change of labels or endpoints, which shows whether the loggers or Kubernetes were slow. */
  readonly states: readonly string[];
}

export const routeTimesOf = (arena: Arena, struckMs: number, epoch: number) =>
  eventually(`a leader after epoch ${epoch} is routed to`, RECOVERY_MS, async () => {
    const labelledMs = arena.routes.labelledMs(struckMs, epoch);
    const routedMs = arena.routes.settledMs(struckMs, epoch);
    assert.ok(labelledMs !== null && routedMs !== null, JSON.stringify({ labelledMs, routedMs }));
    return {
      labelledMs: Math.round(labelledMs),
      routedMs: Math.round(routedMs),
      states: arena.routes.statesSince(struckMs),
    };
  });

export async function budgetOf(arena: Arena, struckMs: number, epoch: number): Promise<Budget> {
  const routeTimes = await routeTimesOf(arena, struckMs, epoch);
  const logs = await Promise.all((await arena.loggers()).map(({ name }) => logOf(arena, name, struckMs)));
  const first = firstLeading(logs, struckMs);
  return {
    leadingMs: first === null ? null : Math.round(first.leadingMs),
    steps: first?.steps ?? null,
    ...routeTimes,
  };
}

const logOf = (arena: Arena, pod: string, struckMs: number): Promise<string> =>
  arena.namespace.kubectl(['logs', pod, `--since-time=${new Date(struckMs - 1000).toISOString()}`]);

interface Line extends Steps {
  readonly time: number;
  readonly event: string;
  readonly epoch: number;
}

/** Searches the logs of all loggers, because the first new leader may have been hit by the fault too. */
export function firstLeading(
  logs: readonly string[],
  struckMs: number,
): { leadingMs: number; steps: Steps | null } | null {
  const lines = logs.flatMap((log) =>
    log
      .split('\n')
      .filter((line) => /"event":"(leading|elected)"/.test(line))
      .map((line) => JSON.parse(line) as Line),
  );
  const led = lines.filter(({ event, time }) => event === 'leading' && time >= struckMs);
  const [first] = led.toSorted((a, b) => a.time - b.time);
  if (first === undefined) return null;
  const elected = lines.find(({ event, epoch }) => event === 'elected' && epoch === first.epoch);
  const { voteMs, registerMs, promiseMs } = elected ?? {};
  const steps =
    voteMs === undefined || registerMs === undefined || promiseMs === undefined
      ? null
      : { voteMs, registerMs, promiseMs };
  return { leadingMs: first.time - struckMs, steps };
}
