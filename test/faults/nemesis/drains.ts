// Node maintenance: drains, and the pods' way back to a node each.
import assert from 'node:assert/strict';
import { historyNow } from '../../../src/tools/verify/index.ts';
import { eventually, run } from '../../support/cluster.ts';
import { RECOVERY_MS } from '../../support/kube-stack.ts';
import type { Arena } from '../arena.ts';
import { type Fault, type Strike, strike } from '../fault.ts';
import { slowWebhook } from './webhooks.ts';

const UNNOTICED = { gapMs: 500, noFailure: true, alwaysRouted: true };
const WEBHOOK_SECONDS = 5;

/** The pods of the load stay, because they hold the recordings. */
export async function drain(node: string, signal?: AbortSignal): Promise<void> {
  const pods = '--pod-selector=app.kubernetes.io/name=distributed-logger';
  const beganMs = historyNow();
  await run('kubectl', ['drain', node, pods, '--ignore-daemonsets', '--timeout=5m'], { signal });
  console.log(`${node} was drained in ${Math.round((historyNow() - beganMs) / 1000)} s`);
}

export const uncordon = async (...nodes: string[]): Promise<void> => {
  await run('kubectl', ['uncordon', ...nodes]);
};

/** The nodes that hold two loggers, or two Consul servers. */
async function sharedNodes(arena: Arena): Promise<string[]> {
  return [await arena.loggers(), await arena.consuls()].flatMap((pods) =>
    pods.map(({ node }) => node).filter((node, at, nodes) => nodes.indexOf(node) !== at),
  );
}

const sharedNodesAreNamed = (arena: Arena) =>
  eventually('the warning names each shared node', RECOVERY_MS, async () => {
    const { warnings } = await arena.stack.status((await arena.leader()).name);
    const { message = '' } = warnings.find(({ code }) => code === 'majority-on-one-node') ?? {};
    const named = [...message.matchAll(/Node (\S+) holds/g)].map(([, node]) => node);
    assert.deepEqual(named, await sharedNodes(arena));
    return true;
  });

const podsSpreadAgain = (arena: Arena) =>
  eventually('the leader has spread the pods', 2 * RECOVERY_MS, async () => {
    await arena.recovered();
    assert.deepEqual(await sharedNodes(arena), []);
    return true;
  });

/** Each drain begins as soon as the one before has ended, so only the PodDisruptionBudgets protect the majorities. */
function drainInTurn(arena: Arena, nodes: readonly string[]): Strike {
  return strike({
    target: nodes.join(', '),
    newLeader: true,
    make: async () => {
      const began = historyNow();
      for (const node of nodes) {
        await drain(node);
        if (node === nodes.at(-1)) await sharedNodesAreNamed(arena);
        await uncordon(node);
      }
      return began;
    },
    during: async () => {
      await podsSpreadAgain(arena);
      await sharedNodesAreNamed(arena);
    },
    heal: () => uncordon(...nodes),
  });
}

const drainAll = async (arena: Arena): Promise<Strike> =>
  drainInTurn(arena, (await arena.loggers()).map(({ node }) => node).sort());

export const DRAINS: readonly Fault[] = [
  {
    name: "node drain, the leader's",
    needs: 'kubectl',
    prepare: async (arena) => drainInTurn(arena, [(await arena.leader()).node]),
  },
  { name: 'nodes drained, all in turn', needs: 'kubectl', prepare: drainAll },
  {
    name: 'webhook delays patches 5 s + all nodes drained in turn',
    needs: 'lab',
    prepare: async (arena) => slowWebhook(arena, WEBHOOK_SECONDS, await drainAll(arena)),
  },
].map((fault) => ({ ...fault, goal: UNNOTICED, alone: true }));
