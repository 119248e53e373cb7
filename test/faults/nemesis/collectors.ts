// Killed and replaced collectors. The check of the pods' lines after each fault finds any that is lost, repeated or reordered.
import assert from 'node:assert/strict';
import { historyNow } from '../../../src/tools/verify/index.ts';
import { eventually } from '../../support/cluster.ts';
import { RECOVERY_MS } from '../../support/kube-stack.ts';
import type { Arena, Placed } from '../arena.ts';
import { type Fault, type Strike, strike } from '../fault.ts';

/** Healing replaces the pods once they have restarted. That tests a graceful stop too, and ends the kubelet's growing restart delay. */
export function killCollectors(arena: Arena, pods: readonly Placed[]): Strike {
  const names = pods.map(({ name }) => name);
  const isBack = (all: readonly Placed[], { node, name, restarts }: Placed): boolean =>
    all.some((one) => one.node === node && one.ready && (one.name !== name || one.restarts > restarts));
  const untilBack = () =>
    eventually('the collectors run again', RECOVERY_MS, async () => {
      const all = await arena.collectors();
      assert.deepEqual(
        pods.filter((pod) => !isBack(all, pod)),
        [],
      );
      return true;
    });
  let areKilled = false;
  return strike({
    target: names.join(', '),
    async make() {
      const began = historyNow();
      await Promise.all(names.map((name) => arena.signal(name, 'collector', 'SIGKILL')));
      areKilled = true;
      return began;
    },
    async heal() {
      if (!areKilled) return;
      await untilBack();
      await arena.namespace.kubectl(['delete', 'pod', ...names]);
      await untilBack();
    },
  });
}

export const COLLECTORS: readonly Fault[] = [
  {
    name: 'collectors killed and then replaced, on all nodes',
    needs: 'kubectl',
    alone: true,
    prepare: async (arena) => killCollectors(arena, await arena.collectors()),
  },
];
