// `npm run test:faults -- --failovers N`: many failovers under one load, each as soon as the last has healed. A run of a fault takes half
// a minute, which is too long for percentiles.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { historyNow } from '../../src/tools/verify/index.ts';
import { eventually } from '../support/cluster.ts';
import { RECOVERY_MS } from '../support/kube-stack.ts';
import type { Arena, Placed } from './arena.ts';
import { routeTimesOf } from './budget.ts';
import { deletePods, kill, LEADER_DELETED, LEADER_KILLED } from './nemesis/pods.ts';
import { CALM_MS, type Outcome, outcomeOf, type Run, type Struck, startLoad } from './run-fault.ts';

/** Keeps the gap of one failover out of the span of the one before. */
const BETWEEN_MS = 300;

export async function runFailovers(arena: Arena, { name, directory, strikes }: Run): Promise<Outcome> {
  await arena.whole();
  // One node's clients are enough, and leave more processor time for the logger that restarts.
  const load = await startLoad(arena, name, arena.nodes.slice(0, 1));
  try {
    await sleep(CALM_MS);
    const struck: Struck[] = [];
    while (struck.length < strikes) {
      const one = await failOver(arena);
      const seconds = ((one.span.untilMs - one.span.sinceMs) / 1000).toFixed(1);
      console.log(`${struck.push(one)}: ${one.fault}, healed after ${seconds} s`);
      await sleep(BETWEEN_MS);
    }
    return await outcomeOf(arena, struck, await load.end(directory));
  } catch (error) {
    await load.remove();
    throw error;
  }
}

/** The kubelet restarts only a pod's first container at once. So each pod is killed once, and deleted the next time. */
async function failOver(arena: Arena): Promise<Struck> {
  const leader = await eventually('the Service routes to one leader', RECOVERY_MS, async () =>
    (await arena.stack.loggers()).find(({ name }) => name === arena.routes.agreed),
  );
  const old = await arena.pod(leader.name);
  const isKilled = old.restarts === 0;
  const plan = await (isKilled ? kill(arena, old.name, true) : deletePods(arena, [old.name], true));
  const sinceMs = await plan.make();
  await eventually(`another logger leads, and ${old.name} is back`, RECOVERY_MS, async () => {
    assert.notEqual(arena.routes.settledMs(sinceMs, leader.epoch), null);
    assert.ok(hasRestarted(old, await arena.pod(old.name)));
    return await arena.inSync(arena.routes.agreed as string);
  });
  return {
    fault: isKilled ? LEADER_KILLED : LEADER_DELETED,
    plan,
    span: { sinceMs, untilMs: historyNow() },
    emptied: arena.routes.emptiedSince(sinceMs),
    budget: { leadingMs: null, steps: null, ...(await routeTimesOf(arena, sinceMs, leader.epoch)) },
  };
}

const hasRestarted = (before: Placed, now: Placed): boolean =>
  now.ready && now.containers.get('logger') !== before.containers.get('logger');
