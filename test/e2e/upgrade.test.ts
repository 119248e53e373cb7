// Installs each release with its own image and chart, upgrades it under load with --reuse-values, and rolls back. The producer
// must keep sending, each number must be in the log once and in order, the loggers must be replaced one at a time and keep
// their identity. Consul restarts meanwhile, because its pod changes.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { CONSUL_VERSION } from '../../scripts/tools/index.ts';
import { eventually } from '../support/cluster.ts';
import { loadReleaseImage } from '../support/kube-images.ts';
import { assertExactlyOnce, longestGapMs, numbersOf } from '../support/kube-numbers.ts';
import {
  CHART,
  CONSUL,
  defaults,
  IMAGE,
  LOGGERS,
  RECOVERY_MS,
  RELEASE,
  Stack,
} from '../support/kube-stack.ts';
import { RELEASES, release } from '../support/releases.ts';

const PROGRESS = 40;
const WATCH_EVERY_MS = 500;
const MAJORITY = 2;
const WAIT = ['--wait', '--timeout', '5m'];
/** A stopping Consul server of 0.7.0 or 0.9.0 keeps its vote, and one of 0.8.0 gives it up. */
const WITH_THREE_SERVERS = ['d237e23e', '42ef1807', 'ad96d2f7', 'ba114533'];

interface Pod {
  readonly spec: { readonly containers: readonly { readonly image: string }[] };
}

/** Runs helm and waits for the rollout. Resolves with the lowest number of loggers that were ready at any time. */
async function watched(stack: Stack, args: readonly string[]): Promise<number> {
  let [fewest, over] = [Number.POSITIVE_INFINITY, false];
  const watch = (async () => {
    while (!over) {
      fewest = Math.min(fewest, (await stack.loggers()).filter(({ ready }) => ready).length);
      await sleep(WATCH_EVERY_MS);
    }
  })();
  try {
    await stack.namespace.helm(args);
    await stack.rolledOut();
  } finally {
    over = true;
    await watch;
  }
  return fewest;
}

/** Waits until the producer has sent this number, and checks the logs. */
async function stateAt(stack: Stack, number: number) {
  const { name } = await stack.agreedLeader();
  await eventually(`number ${number} is in the log`, RECOVERY_MS, async () =>
    (numbersOf(await stack.log(name)).at(-1) ?? 0) >= number ? true : undefined,
  );
  // A first start may settle for two members, and add the third later.
  const members = await eventually('all three are members', RECOVERY_MS, async () => {
    const { members } = await stack.status(name);
    return members.length === 3 ? members : undefined;
  });
  const logs = await stack.logs();
  return {
    count: assertExactlyOnce(logs),
    rows: logs.get(name) ?? [],
    members: members.map(({ uid }) => uid).sort(),
    images: (await stack.namespace.pods<Pod>(LOGGERS)).map(({ spec }) => spec.containers[0]?.image),
  };
}

async function change(stack: Stack, args: readonly string[], image: string): Promise<void> {
  try {
    const before = await stateAt(stack, PROGRESS);
    const fewest = await watched(stack, args);
    assert.ok(fewest >= MAJORITY, `only ${fewest} loggers were ready at a time`);
    if ((await stack.namespace.pods(CONSUL)).length > 1) await stack.consulWhole();
    const { count } = await stateAt(stack, 0);
    const now = await stateAt(stack, count + PROGRESS);
    assert.deepEqual(now.images, [image, image, image]);
    assert.deepEqual(now.rows.slice(0, before.rows.length), before.rows);
    assert.deepEqual(now.members, before.members, 'no logger has set its log aside');
    const longest = longestGapMs(now.rows.slice(before.rows.length));
    console.log(
      `${image}: numbers 1 to ${now.count}, each once and in order; longest time between two: ${longest} ms`,
    );
  } catch (error) {
    await stack.namespace.diagnose();
    throw error;
  }
}

for (const name of RELEASES)
  describe(`an installation of ${name} under load`, () => {
    let stack: Stack;
    let releasedImage: string;
    before(async () => {
      const released = await release(name);
      const image = await loadReleaseImage(released);
      releasedImage = `${image.repository}:${image.tag}`;
      const replicas = WITH_THREE_SERVERS.includes(name) ? 3 : 1;
      const consul = { ...defaults.consul, replicas, image: { tag: CONSUL_VERSION } };
      stack = await Stack.install({ image, consul }, { chart: released.chart });
    });
    after(async () => {
      await stack?.[Symbol.asyncDispose]();
    });

    test('is upgraded with --reuse-values', async () => {
      const { repository, tag } = defaults.image;
      const image = ['--set-string', `image.repository=${repository},image.tag=${tag}`];
      await change(stack, ['upgrade', RELEASE, CHART, '--reuse-values', ...image, ...WAIT], IMAGE);
      const own = JSON.parse(await stack.namespace.helm(['get', 'values', RELEASE, '--output', 'json']));
      assert.deepEqual(
        Object.keys(own).sort(),
        Object.keys(defaults).sort(),
        'no default has become a value of the user',
      );
    });

    test('is rolled back', () => change(stack, ['rollback', RELEASE, '1', ...WAIT], releasedImage));
  });
