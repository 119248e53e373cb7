// Random schedules for the label. Throughout, api-server.ts checks that no patch of a lower epoch takes the label from the leader.
import assert from 'node:assert/strict';
import type { Cluster } from '../cluster.ts';
import type { Schedule } from '../schedules.ts';
import { handOver, leaderOf, others, until } from '../stage.ts';
import { install, type SimulatedKubernetes } from './kubernetes.ts';

/** The limit in docs/internals/failover.md. */
const WEBHOOK_MAX_MS = 5000;
/** A keeper waits for up to 35 s for a response that is lost. */
const HEALED_MS = 45_000;

function onlyLeaderIsLabelled({ machines }: Cluster, { api }: SimulatedKubernetes): boolean {
  const leader = machines.find(({ isLeader }) => isLeader);
  if (leader === undefined || api.proxied.join() !== leader.id) return false;
  return (
    api.pods.labelled.join() === leader.id &&
    api.pods.list().every(({ epoch }) => epoch === leader.driver?.role.epoch)
  );
}

/** Leadership moves faster than the patches arrive. */
const randomLatePatches: Schedule = async (cluster) => {
  const { machines, world } = cluster;
  const { random } = world;
  const { kubernetes } = await install(cluster);
  const { api } = kubernetes;
  api.heldShare = random.pick([0.2, 0.4]);
  api.webhookMs = random.pick([0, 0, 300, 2500]);
  api.endpointsLagMaxMs = 3000;
  for (let step = 0; step < 40; step += 1) {
    const machine = random.pick(machines);
    const leader = machines.find(({ isLeader }) => isLeader);
    const pause = () => {
      machine.pause();
      world.after(random.whole(100, 4000), null, () => machine.resume());
    };
    const restart = () => {
      machine.crash(false, false);
      world.after(random.whole(100, 2000), null, () => cluster.start(machine));
    };
    random.weighted([
      [14, () => leader?.driver?.transfer(machine.id).catch(() => {})],
      [3, () => kubernetes.strike('terminating', machine)],
      [2, () => api.pods.update(machine.id)],
      [1, () => kubernetes.deletePod(machine)],
      [1, pause],
      [1, restart],
    ])();
    await cluster.runFor(random.whole(0, 1500));
  }
  kubernetes.heal();
  await until(cluster, 'new pods', () => !kubernetes.isDeleting, HEALED_MS);
  await until(
    cluster,
    'only the leader to have the label',
    () => api.isProxyCurrent && onlyLeaderIsLabelled(cluster, kubernetes),
    HEALED_MS,
  );
  const isDisturbed = await cluster.runUntil(() => !onlyLeaderIsLabelled(cluster, kubernetes), 10_000);
  assert.ok(!isDisturbed, 'the label stays');
};

/** Transfers and deletions of the leader's pod, with the chart's Service. */
const randomPlannedTransfers: Schedule = async (cluster) => {
  const { machines, world } = cluster;
  const { random } = world;
  const { kubernetes } = await install(cluster, 'chart');
  const { api } = kubernetes;
  api.endpointsLagMaxMs = 1500;
  const runChecked = (done: () => boolean, ms: number) =>
    cluster.runUntil(() => {
      assert.ok(api.proxied.length > 0, 'the Service has no endpoint');
      const closed = machines.find(({ id, process }) => process === null && api.proxied.includes(id));
      assert.ok(!closed, `the Service routes to the closed port of ${closed?.id}`);
      return done();
    }, ms);
  for (let round = 0; round < 3; round += 1) {
    api.webhookMs = random.chance(0.6) ? WEBHOOK_MAX_MS : random.whole(0, WEBHOOK_MAX_MS);
    if (random.chance(0.6)) void kubernetes.deletePod(await leaderOf(cluster));
    else
      for (let count = random.whole(1, 3); count > 0; count -= 1) {
        await handOver(cluster, random.pick(others(cluster, await leaderOf(cluster))));
        await runChecked(() => false, random.whole(0, 2 * api.webhookMs));
      }
    const isAtRest = () => !kubernetes.isDeleting && onlyLeaderIsLabelled(cluster, kubernetes);
    assert.ok(await runChecked(isAtRest, 90_000), 'only the leader has the label');
    await runChecked(() => false, 4000);
  }
};

export const LABEL_SCHEDULES = { randomLatePatches, randomPlannedTransfers };
