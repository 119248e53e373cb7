// When the collector's process is ready, and when it stops, beside a fake API server and a receiver in place of the loggers.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { entriesOf } from '../../src/pod-logs/shipping/otlp.ts';
import { localPod } from '../support/collector-pod.ts';
import { eventually } from '../support/eventually.ts';
import { KubeObjects, pod } from '../support/kube-objects.ts';
import { render } from '../support/tools.ts';
import { withBareCollector } from '../support/values.ts';
import { written } from './collector-node.ts';
import { directoryOf } from './shipping.ts';

const WAIT_MS = 120_000;
/** Less than the 25 s for which it collects if its pod stays. */
const PROMPT_MS = 20_000;
const podOf = (path: string, metadata = {}) => pod(path, [], { metadata: { uid: '0a', ...metadata } });
const DELETING = podOf('default/collector-x', { deletionTimestamp: '2026-01-31T12:00:30Z' });

async function setUp(t, environment = {}) {
  const state = { output: '', texts: [], isDown: false };
  const receiver = createServer(async (request, response) => {
    const body = await buffer(request).catch(() => null);
    if (body === null || state.isDown) return void response.writeHead(503).end();
    state.texts.push(...entriesOf({ body }).map(({ text }) => text));
    response.writeHead(200, { 'content-type': 'application/x-protobuf' }).end();
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  const api = await KubeObjects.start();
  t.after(async () => {
    await collector.stop('SIGKILL');
    api[Symbol.dispose]();
    receiver.close().closeAllConnections();
  });
  const directory = await directoryOf(t);
  for (const path of ['default/collector-x', 'shop/web']) api.put('pods', podOf(path));
  const KUBECONFIG = join(directory, 'kubeconfig');
  writeFileSync(KUBECONFIG, api.kubeConfig());
  const collector = await localPod(await render({ values: withBareCollector({}) }), 'collector', {
    directory,
    api: `http://127.0.0.1:${receiver.address().port}`,
    environment: { KUBECONFIG, ...environment },
    onOutput(text) {
      state.output += text;
    },
  });
  const { metricsPort } = JSON.parse(readFileSync(collector.configFile, 'utf8'));
  const node = Object.assign(state, {
    api,
    collector,
    print(text: string, container = 'shop_web_0a/app') {
      const file = join(directory, 'pods', container, '0.log');
      mkdirSync(dirname(file), { recursive: true });
      appendFileSync(file, Buffer.concat(written(text, 'stdout', new Date().toISOString())));
      return file;
    },
    arrives: (text: string) => eventually(`${text} arrives`, async () => state.texts.includes(text), WAIT_MS),
    says: (pattern: RegExp) =>
      eventually(`it logs ${pattern}`, async () => pattern.test(state.output), WAIT_MS),
    readiness: async () => (await fetch(`http://127.0.0.1:${metricsPort}/readyz`)).status,
    metrics: async () => (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text(),
    async start() {
      node.print('first');
      collector.start();
      await node.arrives('first');
      return node;
    },
    deafenWatch: () => api.faults.push(({ url }) => (url.searchParams.has('watch') ? 'hang' : null)),
  });
  return node;
}

async function assertPrompt(stopping: Promise<void>) {
  assert.notEqual(await Promise.race([stopping, sleep(PROMPT_MS, 'late', { ref: false })]), 'late');
}

describe('the collector’s process', { concurrency: 2 }, () => {
  test('collects for 25 s after SIGTERM if the API server does not respond, and then exits', async (t) => {
    const node = await (await setUp(t)).start();
    node.api.faults.push(() => 'hang');
    const stopping = node.collector.stop('SIGTERM');
    await node.says(/stopping as soon as this pod is being deleted/);
    await sleep(2000);
    node.print('last');
    await node.arrives('last');
    await stopping;
  });

  test('collects after SIGTERM until the watch reports its deletion', async (t) => {
    const node = await (await setUp(t)).start();
    const stopping = node.collector.stop('SIGTERM');
    await node.says(/stopping as soon as this pod is being deleted/);
    await sleep(2000);
    node.print('last');
    await node.arrives('last');
    node.api.put('pods', DELETING);
    await assertPrompt(stopping);
  });

  test('asks for a new pod, and for its own deletion, if the watch is silent', async (t) => {
    const node = await setUp(t);
    node.deafenWatch();
    await node.start();
    node.api.put('pods', podOf('shop/secret', { annotations: { 'distributed-logger/collect': 'false' } }));
    node.api.put('pods', podOf('shop/job'));
    node.print('private', 'shop_secret_0a/app');
    node.print('of job', 'shop_job_0a/app');
    await node.arrives('of job');
    node.api.put('pods', DELETING);
    await assertPrompt(node.collector.stop('SIGTERM'));
    assert.deepEqual(node.texts, ['first', 'of job']);
  });

  test('without state, stores a notice for a Job that came and went since a rollout created its pod', async (t) => {
    const node = await setUp(t, { POD_GENERATION: '2' });
    const minutesAgo = (minutes: number) => new Date(Date.now() - minutes * 60_000);
    node.api.put('pods', podOf('default/collector-x', { creationTimestamp: minutesAgo(10).toISOString() }));
    utimesSync(node.print('collected', 'shop_earlier_0a/app'), new Date(), minutesAgo(11));
    utimesSync(node.print('unread', 'shop_job_0a/app'), new Date(), minutesAgo(9));
    const doubtful = node.print('', 'shop_last_0a/app');
    writeFileSync(doubtful, Buffer.concat(written('collected', 'stdout', minutesAgo(10.2).toISOString())));
    utimesSync(doubtful, new Date(), minutesAgo(10.2));
    await node.start();
    await eventually('the notices arrive', async () => node.texts.length > 2, WAIT_MS);
    assert.match(
      node.texts.toSorted().join('\n'),
      /^first\n.*Log lines may have been lost: [^=]*\n.*Log lines were lost: the pod was deleted.* lost_bytes=\d+$/,
    );
    assert.match(await node.metrics(), /losses_total\{reason="deleted"\} 1$/m);
    await node.says(/"pod":"job".*log lines were lost/);
    assert.doesNotMatch(node.output, /"pod":"earlier"/);
  });

  test('stops at once outside a pod', async (t) => {
    const node = await (await setUp(t, { POD_NAME: '' })).start();
    assert.equal(await node.readiness(), 200);
    node.api.faults.push(() => 'hang');
    await assertPrompt(node.collector.stop('SIGTERM'));
  });

  test('is ready only with its own log, and stops at once after SIGINT, naming what is unsent', async (t) => {
    const node = await (await setUp(t)).start();
    await node.says(/pods\/default_collector-x_\*\/collector has no log file.*cannot read its own log/);
    assert.equal(await node.readiness(), 503);
    node.print('own', 'default_collector-x_0a/collector');
    await eventually('it is ready', async () => (await node.readiness()) === 200, WAIT_MS);
    node.isDown = true;
    node.print('unsent');
    await assertPrompt(node.collector.stop('SIGINT'));
    assert.match(node.output, /[1-9]\d* bytes are in the queue.*stops with unsent lines/);
  });
});
