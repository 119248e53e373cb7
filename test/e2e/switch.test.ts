// The README's install of 0.10.0 switches from the OpenTelemetry Collector to the built-in collector, rolls back, and switches again,
// while a pod on each node prints numbered lines. The steps run in order and share that installation.
import assert from 'node:assert/strict';
import { after, before, describe } from 'node:test';
import { loadCollectorImage, loadReleaseImage } from '../support/kube-images.ts';
import { assertAsPrinted, Lines } from '../support/kube-lines.ts';
import { installForPods } from '../support/kube-pods-install.ts';
import { CHART, defaults, NAME, RELEASE, type Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { release } from '../support/releases.ts';
import { readerOf, scriptPod } from './pods/install.ts';

const { LAB } = process.env;
const SECRET = 'correcthorsebattery';
const PRINT_SECRET = `setInterval(() => console.log('logged in with password=${SECRET}'), 200)`;
const WAIT = ['--wait', '--timeout=5m'];

describe('the switch from the OpenTelemetry Collector', () => {
  const cleanup = new AsyncDisposableStack();
  let stack: Stack;
  let lines: Lines;
  let oldChart: string;
  const step = storySteps(() => stack.namespace.diagnose());

  before(async () => {
    const released = await release('ba114533');
    oldChart = released.chart;
    const [image] = await Promise.all([loadReleaseImage(released), LAB && loadCollectorImage(LAB)]);
    const values = { image, producer: { enabled: false }, logger: { minReadySeconds: 1 } };
    stack = await installForPods('values-pods.yaml', values, cleanup, { chart: oldChart });
    lines = await Lines.start(stack, cleanup);
    const annotations = { 'distributed-logger/collect': 'false' };
    await lines.namespace.apply(
      scriptPod('masked', PRINT_SECRET),
      scriptPod('private', PRINT_SECRET, { annotations }),
    );
  });
  after(() => cleanup.disposeAsync());

  async function assertCollectorsRun(image: RegExp): Promise<void> {
    await stack.namespace.kubectl(['rollout', 'status', `daemonset/${NAME}-collector`, '--timeout=5m']);
    const { spec } = await stack.namespace.get('daemonset', `${NAME}-collector`);
    assert.match(spec.template.spec.containers[0].image, image);
  }

  async function upgrade(): Promise<void> {
    const { repository, tag } = defaults.image;
    const image = `--set-string=image.repository=${repository},image.tag=${tag}`;
    await stack.upgrade([`--values=${CHART}/values-pods.yaml`, image, ...WAIT]);
    await assertCollectorsRun(new RegExp(`:${tag}$`));
  }

  async function counted() {
    await stack.rolledOut();
    await stack.agreedLeader();
    const counts = await lines.check();
    console.log(JSON.stringify(counts));
    assert.ok(counts.inOrder > 0);
    return counts;
  }

  step('an upgrade with healthy loggers loses and repeats no line', async () => {
    assertAsPrinted(await counted());
    await upgrade();
    assertAsPrinted(await counted());
  });

  step('a rollback loses no line', async () => {
    await stack.namespace.helm(['rollback', RELEASE, ...WAIT]);
    await assertCollectorsRun(/opentelemetry/);
    const { lost, changed } = await counted();
    assert.deepEqual({ lost, changed }, { lost: 0, changed: 0 });
  });

  step(
    'the next upgrade sends the queue, with the lines of a deleted pod, and goes on from the newer positions',
    async () => {
      const [{ node }] = await stack.loggers();
      await stack.namespace.helm(['upgrade', RELEASE, oldChart, '--reuse-values', '--set=logger.replicas=0']);
      const loggers = '--selector=app.kubernetes.io/component=logger';
      await stack.namespace.kubectl(['wait', '--for=delete', 'pod', loggers, '--timeout=3m']);
      await lines.runJob(node);
      await upgrade();
      await stack.upgrade(['--set=logger.replicas=3', ...WAIT]);
      assertAsPrinted(await counted());
    },
  );

  step('no secret, and no line of a pod that has opted out, was stored at any time', async () => {
    const reader = await readerOf(stack);
    await reader.found('pods*', 'pod:=masked "logged in"');
    assert.deepEqual(await reader.search('pods*', `${SECRET} OR (pod:=private stream:stdout)`), []);
  });
});
