// A leader that the Service does not route to hands over to a member that it can route to, and otherwise stays. A client appends throughout,
// so the checker sees each handover.
import assert from 'node:assert/strict';
import type { Machine } from '../machine.ts';
import type { Schedule } from '../schedules.ts';
import { handOver, leaderOf, until } from '../stage.ts';
import { install, NODE_GRACE_MS, POD_FAULTS, SETTLE_MS } from './kubernetes.ts';
import { LABEL_SCHEDULES } from './label-schedules.ts';

const unroutedLeader: Schedule = async (cluster) => {
  const { kubernetes, leader, followers, routedWithin } = await install(cluster, 'ready-only');
  const [unfit, fit] = followers;
  kubernetes.strike(cluster.world.random.pick(['unready', 'terminating']), leader, unfit);
  await routedWithin(3000);
  assert.deepEqual([fit.isLeader, kubernetes.leaderships], [true, 1]);
};

const slowProbe: Schedule = async (cluster) => {
  const { kubernetes, followers, routedWithin } = await install(cluster, 'chart');
  const [busy] = followers;
  kubernetes.api.endpointsLagMaxMs = 3000;
  kubernetes.api.webhookMs = cluster.world.random.pick([0, 1500]);
  kubernetes.strike('unready-as-leader', busy);
  await handOver(cluster, busy);
  await cluster.runFor(25_000);
  assert.ok(busy.isLeader && kubernetes.routes, 'the Service still routes to it');
  await leaderOf(cluster, [busy]);
  await routedWithin(8000);
  assert.equal(kubernetes.leaderships, 2);
};

const transferToRoutable: Schedule = async (cluster) => {
  const { kubernetes, leader, followers } = await install(cluster);
  const [unfit, fit] = followers;
  kubernetes.strike(cluster.world.random.pick(['unready', 'terminating', 'cut', 'hung']), unfit);
  await cluster.runFor(10_000);
  void leader.driver?.transfer(null);
  assert.equal((await leaderOf(cluster, [leader])).id, fit.id);
};

const hungKubelets: Schedule = async (cluster) => {
  const { kubernetes, leader } = await install(cluster);
  kubernetes.strike('hung', ...cluster.machines);
  await cluster.runFor(NODE_GRACE_MS + 3000);
  kubernetes.heal();
  await cluster.runFor(2 * SETTLE_MS);
  assert.equal(kubernetes.leaderships, 0, 'nobody could do better');
  kubernetes.strike('hung', leader);
  await until(cluster, 'an early handover', () => kubernetes.routes && !leader.isLeader, NODE_GRACE_MS / 2);
};

const cutFromApiServer: Schedule = async (cluster) => {
  const { kubernetes, followers, routedWithin } = await install(cluster, 'ready-only');
  kubernetes.strike('cut', followers[0]);
  await handOver(cluster, followers[0]);
  await routedWithin(9000);
  kubernetes.heal();
  await cluster.runFor(5000);
  const labelled = await leaderOf(cluster);
  kubernetes.strike('cut', labelled);
  await cluster.runFor(10_000);
  assert.ok(labelled.isLeader, 'the Service still routes to it');
  // Only its followers can see this.
  kubernetes.strike('unready', labelled);
  await routedWithin(6000);
};

const noBetterLeader: Schedule = async (cluster) => {
  const { kubernetes, leader, followers, routedWithin } = await install(cluster);
  kubernetes.strike('cut', ...cluster.machines);
  await handOver(cluster, followers[0]);
  await cluster.runFor(15_000);
  kubernetes.heal();
  await routedWithin(3000);
  kubernetes.api.webhookMs = 12_000;
  await handOver(cluster, leader);
  // The first attempt ends after 2 s.
  await routedWithin(15_000);
  assert.equal(kubernetes.leaderships, 2, 'only the ordered transfers');
};

const faultFollowsLeader: Schedule = async (cluster) => {
  const { kubernetes } = await install(cluster, 'ready-only');
  kubernetes.strike('unready-as-leader', ...cluster.machines);
  await cluster.runFor(40_000);
  assert.ok(kubernetes.leaderships <= 9, `${kubernetes.leaderships} leaderships`);
  kubernetes.heal();
};

const randomPodFaults: Schedule = async (cluster) => {
  const { kubernetes } = await install(cluster);
  const { machines, world } = cluster;
  for (let count = world.random.whole(2, 6); count > 0; count -= 1) {
    const target = world.random.chance(0.5) ? await leaderOf(cluster) : world.random.pick(machines);
    kubernetes.strike(world.random.pick(POD_FAULTS), target);
    await cluster.runFor(world.random.whole(0, 4000));
  }
  await cluster.runFor(NODE_GRACE_MS + 30_000);
  const { leaderships } = kubernetes;
  await cluster.runFor(40_000);
  assert.equal(kubernetes.leaderships, leaderships, 'leadership has come to rest');
  const isRoutable = (one: Machine) =>
    POD_FAULTS.every((fault) => fault === 'damaged' || !kubernetes.has(one, fault));
  if (machines.some(isRoutable)) assert.ok(kubernetes.routes, 'the Service routes to the leader');
};

export const ROUTE_SCHEDULES = {
  unroutedLeader,
  slowProbe,
  transferToRoutable,
  hungKubelets,
  cutFromApiServer,
  noBetterLeader,
  faultFollowsLeader,
  randomPodFaults,
  ...LABEL_SCHEDULES,
};
