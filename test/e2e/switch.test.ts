// An install of the last release that runs the OpenTelemetry Collector is upgraded with a backlog, while a pod on each node prints numbered
// lines. It then changes to a Collector of the user's, as the manual describes. The steps run in order and share that installation.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { loadCollectorImage, loadReleaseImage } from '../support/kube-images.ts';
import { assertAsPrinted, Lines } from '../support/kube-lines.ts';
import { installForPods } from '../support/kube-pods-install.ts';
import { IMAGE, LOGGERS, NAME, RELEASE, type Stack, UPGRADE } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { lastRelease } from '../support/releases.ts';
import { readerOf, scriptPod } from './pods/install.ts';

const { LAB } = process.env;
const SECRET = 'correcthorsebattery';
const PRINT_SECRET = `setInterval(() => console.log('logged in with password=${SECRET}'), 200)`;
const OPTED_OUT = { annotations: { 'distributed-logger/collect': 'false' } };
const WAIT = ['--wait', '--timeout=5m'];
const RECIPE = 'docs/how-to/shippers/otel-collector';

describe('an install with the OpenTelemetry Collector', () => {
  const cleanup = new AsyncDisposableStack();
  let stack: Stack;
  let lines: Lines;
  let oldChart: string;
  const step = storySteps(() => stack.namespace.diagnose());
  const kubectl = (...args: string[]) => stack.namespace.kubectl(args);

  before(async () => {
    const released = await lastRelease();
    oldChart = released.chart;
    const [image] = await Promise.all([loadReleaseImage(released), LAB && loadCollectorImage(LAB)]);
    const values = {
      image,
      producer: { enabled: false },
      logger: { minReadySeconds: 1 },
      consul: { replicas: 1 },
      collector: { builtin: false },
    };
    stack = await installForPods('values-pods.yaml', values, cleanup, { chart: oldChart });
    lines = await Lines.start(stack, cleanup);
    await lines.namespace.apply(
      scriptPod('masked', PRINT_SECRET),
      scriptPod('private', PRINT_SECRET, OPTED_OUT),
    );
  });
  after(() => cleanup.disposeAsync());

  async function collectorImage(): Promise<string> {
    await kubectl('rollout', 'status', `daemonset/${NAME}-collector`, '--timeout=5m');
    return (await stack.namespace.get('daemonset', `${NAME}-collector`)).spec.template.spec.containers[0]
      .image;
  }

  async function counted() {
    await stack.rolledOut();
    await stack.agreedLeader();
    const counts = await lines.check();
    console.log(JSON.stringify(counts));
    assert.ok(counts.inOrder > 0);
    return counts;
  }

  step('is not upgraded while its values ask for the Collector', async () => {
    await assert.rejects(stack.namespace.helm(UPGRADE), /collector\.builtin/);
    assert.match(await collectorImage(), /opentelemetry/);
    assertAsPrinted(await counted());
  });

  step('loses no line in an upgrade with a backlog, not even of a deleted pod', async () => {
    const [{ node }] = await stack.loggers();
    await stack.namespace.helm(['upgrade', RELEASE, oldChart, '--reuse-values', '--set=logger.replicas=0']);
    await kubectl('wait', '--for=delete', 'pod', `--selector=${LOGGERS}`, '--timeout=3m');
    await lines.runJob(node);
    await stack.namespace.helm([...UPGRADE, '--set=collector.builtin=true']);
    assert.equal(await collectorImage(), IMAGE);
    await stack.upgrade(['--set=logger.replicas=3', ...WAIT]);
    const { lost, changed } = await counted();
    assert.deepEqual({ lost, changed }, { lost: 0, changed: 0 });
    assertAsPrinted(await counted());
  });

  step('has stored no secret, and no line of a pod that has opted out', async () => {
    const reader = await readerOf(stack);
    await reader.found('pods*', 'pod:=masked "logged in"');
    assert.deepEqual(await reader.search('pods*', `${SECRET} OR (pod:=private stream:stdout)`), []);
  });

  step("can collect with the manual's DaemonSet instead", async () => {
    await stack.upgrade(['--set=collector.nodeSelector.chart-collector=nowhere', ...WAIT]);
    // The pod that collects Events has the same component, but not the label of a DaemonSet's pods.
    const collectors = '--selector=app.kubernetes.io/component=collector,pod-template-generation';
    await kubectl('wait', '--for=delete', 'pod', collectors, '--timeout=3m');
    await kubectl('create', 'configmap', 'otel-collector', `--from-file=${RECIPE}.yaml`);
    const manifest = await readFile(`${RECIPE}-daemonset.yaml`, 'utf8');
    const ofRelease = manifest
      .replaceAll(/distributed-logger(?!\/)/g, NAME)
      // The lab's nodes share this machine's folders.
      .replace(/hostPath: \{ path: \/var\/lib\/otelcol.*?\}/, 'emptyDir: {}');
    await stack.namespace.apply(...parseAllDocuments(ofRelease).map((document) => document.toJS()));
    await kubectl('rollout', 'status', 'daemonset/otel-collector', '--timeout=3m');

    const print = `for (let n = 0; n < 50; n++) console.log('level=error n=' + n); setTimeout(() => {}, 1e6)`;
    await lines.namespace.apply(scriptPod('own', print));
    const reader = await readerOf(stack);
    const topic = `pods.${lines.namespace.name}`;
    await reader.found(topic, 'pod:=own n:49');
    const rows = await reader.search(topic, 'pod:=own container:=app stream:stdout level:error');
    assert.deepEqual(
      rows.map(({ value }) => Number(/n=(\d+)/.exec(value)[1])),
      Array.from({ length: 50 }, (_, n) => n),
    );
    assert.deepEqual(await reader.search(topic, 'pod:=private stream:stdout'), []);
  });
});
