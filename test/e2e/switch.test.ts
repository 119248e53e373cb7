// An install changes from the chart's collector to an OpenTelemetry Collector of the user's, as the manual describes.
// The steps run in order and share that installation.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { Namespace } from '../support/cluster.ts';
import { loadCollectorImage } from '../support/kube-images.ts';
import { installForPods } from '../support/kube-pods-install.ts';
import { NAME, type Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { readerOf, scriptPod } from './pods/install.ts';

const { LAB } = process.env;
const SECRET = 'correcthorsebattery';
const PRINT_SECRET = `setInterval(() => console.log('logged in with password=${SECRET}'), 200)`;
const OPTED_OUT = { annotations: { 'distributed-logger/collect': 'false' } };
const WAIT = ['--wait', '--timeout=5m'];
const RECIPE = 'docs/how-to/shippers/otel-collector';

describe('an install that changes to the OpenTelemetry Collector', () => {
  const cleanup = new AsyncDisposableStack();
  let stack: Stack;
  let shop: Namespace;
  const step = storySteps(() => stack.namespace.diagnose());
  const kubectl = (...args: string[]) => stack.namespace.kubectl(args);

  before(async () => {
    if (LAB) await loadCollectorImage(LAB);
    const values = {
      producer: { enabled: false },
      logger: { minReadySeconds: 1 },
      consul: { replicas: 1 },
    };
    stack = await installForPods('values-pods.yaml', values, cleanup);
    shop = cleanup.use(await Namespace.create('shop'));
    await shop.apply(scriptPod('masked', PRINT_SECRET), scriptPod('private', PRINT_SECRET, OPTED_OUT));
  });
  after(() => cleanup.disposeAsync());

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
    await shop.apply(scriptPod('own', print));
    const reader = await readerOf(stack);
    const topic = `pods.${shop.name}`;
    await reader.found(topic, 'pod:=own n:49');
    const rows = await reader.search(topic, 'pod:=own container:=app stream:stdout level:error');
    assert.deepEqual(
      rows.map(({ value }) => Number(/n=(\d+)/.exec(value)[1])),
      Array.from({ length: 50 }, (_, n) => n),
    );
    assert.deepEqual(await reader.search(topic, 'pod:=private stream:stdout'), []);
  });
});
