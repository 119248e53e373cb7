// A node switches from the OpenTelemetry Collector of 0.11.0's chart to the built-in collector, and back. Both are real, and share their state directory.
import assert from 'node:assert/strict';
import { readdir, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { localPod } from '../support/collector-pod.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { KubeObjects, pod } from '../support/kube-objects.ts';
import { Loggers } from '../support/loggers.ts';
import { formerCollectorObjects, numbered, PodFiles, withoutReaderAll } from '../support/switching.ts';
import { render } from '../support/tools.ts';
import { withBareCollector } from '../support/values.ts';
import { directoryOf } from './shipping.ts';

const WAIT_MS = 120_000;
/** Each line of a container's first thousand is queued by both readers. */
const READERS = 2;
const consul = sharedConsul();

async function setUp(t) {
  const environment = { DLOG_TOPICS: 'pods' };
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, count: 1, environment });
  const { api } = await loggers.inSync();
  const nowhere = `http://127.0.0.1:${await freePorts(1)}`;
  let running = null;
  t.after(() => running?.stop('SIGKILL'));
  const directory = await directoryOf(t);
  const files = new PodFiles(directory);
  let output = '';

  const linesOf = async (name: string): Promise<string[]> => {
    const query = new URLSearchParams({ q: `pod:=${name}`, order: 'oldest', limit: '100000' });
    const text = await (await fetch(`${api}/api/v1/topics/pods/search?${query}`)).text();
    const rows = text
      .trim()
      .split('\n')
      .map((row) => JSON.parse(row));
    return rows.filter((row) => 'value' in row).map(({ value }) => JSON.parse(value).message);
  };
  const reaches = (what: string, least: number, count: () => Promise<number>) =>
    eventually(what, async () => (await count()) >= least, WAIT_MS);
  const sumOf = async (metric: string): Promise<number> =>
    (await running.samples(metric)).reduce((sum, value) => sum + value, 0);
  return {
    directory,
    files,
    linesOf,
    output: () => output,
    async start(which: 'builtin' | 'opentelemetry', { isCutOff = false, values = {}, ...place } = {}) {
      const objects =
        which === 'builtin' ? await render({ values: withBareCollector(values) }) : formerCollectorObjects();
      const onOutput = (text: string) => {
        output += text;
      };
      output = '';
      running = await localPod(objects, 'collector', {
        directory,
        api: isCutOff ? nowhere : api,
        onOutput,
        ...place,
      });
      running.start();
    },
    stop: (signal = 'SIGTERM') => running.stop(signal),
    /** For the Collector. If it is stopped while it still reads a file, it keeps the old position and the lines are repeated. */
    async hasQueued(records: number) {
      const accepted = () => sumOf('otelcol_receiver_accepted_log_records');
      await reaches(`${records} records are queued`, records, accepted);
      const isIdle = async () => {
        const counts = await running.samples('otelcol_fileconsumer_reading_files');
        return counts.length > 0 && counts.every((count) => count === 0);
      };
      await eventually('no file is being read', isIdle, WAIT_MS);
    },
    isDrained: () =>
      eventually(
        'the queue is empty',
        async () => (await sumOf('otelcol_exporter_queue_size')) === 0,
        WAIT_MS,
      ),
    /** Resolves with a pod's stored lines, once that one is among them. */
    async storedUpTo(name: string, line: string): Promise<string[]> {
      await eventually(`"${line}" is stored`, async () => (await linesOf(name)).includes(line), WAIT_MS);
      return linesOf(name);
    },
  };
}

/** Each line is stored once, except that the first `copies` lines are stored once more, because both readers had them. */
async function assertStored(node, name: string, count: number, copies = 0, text = name): Promise<void> {
  const expected = [...numbered(text, 0, count), ...numbered(text, 0, copies)];
  await node.storedUpTo(name, `${text} ${count - 1}`);
  await eventually(
    'all are stored',
    async () => (await node.linesOf(name)).length >= expected.length,
    WAIT_MS,
  );
  const stored = await node.linesOf(name);
  assert.deepEqual(stored.toSorted(), expected.sort());
  if (copies === 0) assert.deepEqual(stored, numbered(text, 0, count));
}

test('with healthy loggers, the switch loses and repeats no line', async (t) => {
  const node = await setUp(t);
  const { files } = node;
  await node.start('opentelemetry');
  files.write('shop_old', numbered('old', 0, 2500));
  files.write('shop_young', numbered('young', 0, 10));
  await assertStored(node, 'old', 2500, 1000);
  files.compress(files.rotate('shop_old'));
  files.write('shop_old', numbered('old', 2500, 2600));
  await assertStored(node, 'old', 2600, 1000);
  await node.hasQueued(2600 + 1000 + READERS * 10);
  await node.isDrained();
  await node.stop();

  files.write('shop_old', numbered('old', 2600, 2700));
  files.compress(files.rotate('shop_old'));
  files.write('shop_old', numbered('old', 2700, 2800));
  files.write('shop_young', numbered('young', 10, 20));
  files.write('shop_new', numbered('new', 0, 10));
  await node.start('builtin');
  await assertStored(node, 'old', 2800, 1000);
  await assertStored(node, 'young', 20, 10);
  await assertStored(node, 'new', 10);
  assert.doesNotMatch(node.output(), /cannot|lost/);
});

test('a backlog with a deleted pod is stored, also if the import is killed', async (t) => {
  const node = await setUp(t);
  const text = `gone ${'x'.repeat(1000)}`;
  const gone = numbered(text, 0, 8000);
  node.files.write('shop_gone', gone);
  node.files.write('shop_web', numbered('web', 0, 100));
  await node.start('opentelemetry', { isCutOff: true });
  await node.hasQueued(gone.length + 1000 + READERS * 100);
  await node.stop();
  node.files.delete('shop_gone');
  node.files.write('shop_web', numbered('web', 100, 200));

  await node.start('builtin');
  const own = join(node.directory, 'state/node-1/builtin');
  const hasBatch = async () => (await readdir(own).catch(() => [])).some((name) => name.endsWith('.batch'));
  while (!(await hasBatch())) await sleep(5, null, t);
  await node.stop('SIGKILL');
  await node.start('builtin');
  await assertStored(node, 'web', 200, 100);
  await assertStored(node, 'gone', gone.length, 1000, text);
});

test('the lines that only the reader `first` has sent or queued are stored', async (t) => {
  const node = await setUp(t);
  node.files.write('shop_web', numbered('web', 0, 100));
  await node.start('opentelemetry');
  await node.hasQueued(READERS * 100);
  await node.isDrained();
  await node.stop();
  node.files.write('shop_web', numbered('web', 100, 200));
  node.files.write('shop_long', numbered('long', 0, 3000));
  await node.start('opentelemetry', { editYaml: withoutReaderAll });
  await node.hasQueued(100 + 1000);
  await node.isDrained();
  await node.stop();
  node.files.write('shop_web', numbered('web', 200, 300));
  node.files.write('shop_job', numbered('job', 0, 100));
  await node.start('opentelemetry', { editYaml: withoutReaderAll, isCutOff: true });
  await node.hasQueued(100 + 100);
  await node.stop();
  node.files.delete('shop_job');
  node.files.write('shop_web', numbered('web', 300, 400));

  await node.start('builtin');
  await assertStored(node, 'web', 400, 300);
  await assertStored(node, 'long', 3000, 1000);
  await assertStored(node, 'job', 100);
});

test('a damaged state gives a warning, and the files are read from the start', async (t) => {
  const node = await setUp(t);
  node.files.write('shop_web', numbered('web', 0, 100));
  await node.start('opentelemetry', { isCutOff: true });
  await node.hasQueued(READERS * 100);
  await node.stop();
  await truncate(join(node.directory, 'state/node-1/exporter_otlp_http_pods_logs'), 8192);
  await node.start('builtin');
  await assertStored(node, 'web', 100);
  assert.match(
    node.output(),
    /exporter_otlp_http_pods_logs: it is too short.*cannot use the OpenTelemetry Collector's state/,
  );
});

test('a rollback and a second upgrade lose no line, also of the built-in queue', async (t) => {
  const node = await setUp(t);
  const { files } = node;
  files.write('shop_web', numbered('web', 0, 2100));
  await node.start('opentelemetry');
  await node.hasQueued(2100 + 1000);
  await node.isDrained();
  await node.stop();

  files.write('shop_web', numbered('web', 2100, 2200));
  await node.start('builtin');
  await assertStored(node, 'web', 2200, 1000);
  await node.stop();
  await node.start('builtin', { isCutOff: true });
  files.write('shop_job', numbered('job', 0, 100));
  await eventually('the lines wait', () => node.output().includes('cannot send log lines'), WAIT_MS);
  await node.stop();
  files.delete('shop_job');

  files.write('shop_web', numbered('web', 2200, 2300));
  await node.start('opentelemetry');
  await node.storedUpTo('web', 'web 2299');
  await node.isDrained();
  await node.stop();

  files.write('shop_web', numbered('web', 2300, 2400));
  await node.start('builtin');
  await assertStored(node, 'job', 100);
  // The Collector has continued from its own positions.
  const expected = [...numbered('web', 2100, 2200), ...numbered('web', 2100, 2400)];
  assert.deepEqual((await node.storedUpTo('web', 'web 2399')).slice(2100 + 1000), expected);
});

test('masks, namespace filters and the opt-out annotation apply from the first line', async (t) => {
  const node = await setUp(t);
  const write = (name: string, line: string) => node.files.write(name, [line]);
  write('shop_web', 'queued password=hunter2');
  write('kube-system_dns', 'queued');
  await node.start('opentelemetry', { isCutOff: true });
  await node.hasQueued(READERS * 2);
  await node.stop();
  for (const name of ['kube-system_dns', 'shop_private', 'shop_web']) write(name, 'read password=hunter2');

  using kube = await KubeObjects.start();
  const annotations = { 'distributed-logger/collect': 'false' };
  kube.put('pods', pod('shop/private', [], { metadata: { uid: '0a-1b', annotations } }));
  for (const path of ['shop/web', 'kube-system/dns'])
    kube.put('pods', pod(path, [], { metadata: { uid: '0a-1b' } }));
  const KUBECONFIG = join(node.directory, 'kubeconfig');
  await writeFile(KUBECONFIG, kube.kubeConfig());
  const values = { excludeNamespaces: ['kube-*'], mask: { presets: ['passwords'] } };
  await node.start('builtin', { values, environment: { KUBECONFIG } });
  await node.storedUpTo('web', 'read password=***');
  write('shop_web', 'last');
  assert.deepEqual(await node.storedUpTo('web', 'last'), [
    ...Array(READERS).fill('queued password=***'),
    'read password=***',
    'last',
  ]);
  assert.deepEqual([await node.linesOf('dns'), await node.linesOf('private')], [[], []]);
});
