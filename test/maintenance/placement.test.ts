// A Node is deleted and comes back, on the README's install with volumes that can move.
import assert from 'node:assert/strict';
import { after, before, describe } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../support/cluster.ts';
import { RECOVERY_MS } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { Maintenance, NEEDS_LAB } from './maintenance.ts';
import { Rules } from './rules.ts';

/** Twice as long as the leader waits before an eviction. */
const NO_EVICTION_MS = 30_000;

describe('an install that has lost its spread', NEEDS_LAB, () => {
  let maintenance: Maintenance;
  let rules: Rules;
  let lost: string;
  const step = storySteps(() => maintenance.arena.namespace.diagnose());

  before(async () => {
    maintenance = await Maintenance.open('movable');
    rules = new Rules(maintenance);
  });
  after(() => maintenance?.[Symbol.asyncDispose]());

  async function upgrade(values: string): Promise<void> {
    const { stack, namespace } = maintenance.arena;
    await stack.upgrade(['--set', values]);
    await namespace.kubectl(['rollout', 'status', stack.loggerSet, '--timeout=5m']);
  }

  const healthSays = (code: number, text: RegExp) =>
    eventually(`dlog health says ${text}`, 2 * RECOVERY_MS, async () => {
      const result = await rules.health();
      assert.match(result.output + result.errors, text);
      assert.equal(result.code, code);
      console.log(result.output + result.errors);
      return true;
    });

  async function evictions(): Promise<string[]> {
    const { items } = await maintenance.arena.namespace.get('events', '--field-selector=reason=PodEvicted');
    return items.map(({ message }) => message);
  }

  step('is not healthy after a Node was deleted, although all pods run', async () => {
    const { arena } = maintenance;
    lost = (await arena.leader()).node;
    await maintenance.powerOff(lost);
    await maintenance.deleteNode(lost);
    await eventually('all pods run on the other nodes', 2 * RECOVERY_MS, async () => {
      const pods = [...(await arena.loggers()), ...(await arena.consuls())];
      assert.equal(pods.filter(({ ready, node }) => ready && node !== lost).length, 6);
      return true;
    });
    await healthSays(1, /holds 2 loggers.*holds 2 Consul servers.*majority-on-one-node\.md/s);
  });

  step('is healthy once its owner intends fewer nodes', async () => {
    await upgrade('placement.fewerNodes=true,placement.evict=false');
    await healthSays(0, /^healthy: .*a majority depends on node/);
  });

  step('only names the pod to delete while the eviction is off', async () => {
    await maintenance.boot(lost);
    await healthSays(1, /holds 2 Consul servers.*delete the pod/);
    await sleep(NO_EVICTION_MS);
    assert.deepEqual(await evictions(), []);
  });

  step('spreads again with the eviction, and records an Event', async () => {
    await upgrade('placement.evict=true');
    await rules.nothingIsLost();
    await healthSays(0, /^healthy: .*writes survive one more loss$/m);
    assert.match((await evictions()).join('\n'), /Evicted \S+-consul-\d, so that no majority depends on/);
  });
});
