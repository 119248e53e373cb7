// The README's install of the last release is upgraded, rolled back and upgraded again, while the producer and a pod on each node print
// numbers. Each number must be stored once and in order. The loggers must be replaced one at a time, and keep their identity.
import assert from 'node:assert/strict';
import { after, before, describe } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, Namespace } from '../support/cluster.ts';
import { loadReleaseImage } from '../support/kube-images.ts';
import { assertAsPrinted, Lines } from '../support/kube-lines.ts';
import { assertExactlyOnce, longestGapMs, numbersOf } from '../support/kube-numbers.ts';
import { installForPods } from '../support/kube-pods-install.ts';
import { IMAGE, NAME, RECOVERY_MS, RELEASE, type Stack, UPGRADE } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { lastRelease } from '../support/releases.ts';
import { readerOf, scriptPod } from './pods/install.ts';

const PROGRESS = 10;
const WATCH_EVERY_MS = 500;
const MAJORITY = 2;
const WAIT = ['--wait', '--timeout=5m'];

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
    await stack.namespace.helm([...args, ...WAIT]);
    await stack.rolledOut();
    await stack.namespace.kubectl(['rollout', 'status', `daemonset/${NAME}-collector`, '--timeout=5m']);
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
  };
}

describe("the README's install of the last release", () => {
  const cleanup = new AsyncDisposableStack();
  let stack: Stack;
  let lines: Lines;
  let releasedImage: string;
  const step = storySteps(() => stack.namespace.diagnose());

  before(async () => {
    const released = await lastRelease();
    const image = await loadReleaseImage(released);
    releasedImage = `${image.repository}:${image.tag}`;
    // An install that has switched from the OpenTelemetry Collector still has this value.
    const collector = { builtin: true };
    const values = { image, collector, logger: { minReadySeconds: 1 }, producer: { rate: 5 } };
    stack = await installForPods('values-pods.yaml', values, cleanup, { chart: released.chart });
    lines = await Lines.start(stack, cleanup);
  });
  after(() => cleanup.disposeAsync());

  async function change(args: readonly string[], image: string): Promise<void> {
    const before = await stateAt(stack, PROGRESS);
    const fewest = await watched(stack, args);
    assert.ok(fewest >= MAJORITY, `only ${fewest} loggers were ready at a time`);
    await stack.consulWhole();
    const { count } = await stateAt(stack, 0);
    const now = await stateAt(stack, count + PROGRESS);
    assert.deepEqual(now.rows.slice(0, before.rows.length), before.rows);
    assert.deepEqual(now.members, before.members, 'no logger has set its log aside');
    const pods = await stack.namespace.pods('app.kubernetes.io/component in (logger, collector)');
    assert.deepEqual(new Set(pods.map(({ spec }) => spec.containers[0].image)), new Set([image]));
    const counts = await lines.check();
    const longestGap = longestGapMs(now.rows.slice(before.rows.length));
    console.log(JSON.stringify({ image, numbers: now.count, longestGapMs: longestGap, lines: counts }));
    assert.ok(counts.inOrder > 0);
    assertAsPrinted(counts);
  }

  step('is upgraded', () => change(UPGRADE, IMAGE));
  step('is rolled back', () => change(['rollback', RELEASE, '1'], releasedImage));
  step('is upgraded again', () => change(UPGRADE, IMAGE));

  step('gives a new namespace a topic', async () => {
    await using later = await Namespace.create('later');
    await later.apply(scriptPod('web', `console.log('after the upgrade')`));
    await (await readerOf(stack)).found(`pods.${later.name}`, '"after the upgrade"');
  });
});
