// OpenTelemetry's Collector with the chart's configuration, on files as a container runtime writes them. test/e2e adds Kubernetes.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, mkdir, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { buildCollector } from '../../scripts/tools/index.ts';
import { guardChild } from '../../src/stack/child.ts';
import { freePorts } from '../../src/stack/ports.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { Loggers } from '../support/loggers.ts';
import { get, onlyContainer, spec, type Workload } from '../support/manifests.ts';
import { render } from '../support/tools.ts';
import { directoryOf } from './shipping.ts';

const NAME = 'distributed-logger-collector';
const TIME = '2026-01-31T12:00:00.000000001Z';
const PART_CHARS = 16_384;
const WAIT_MS = 240_000;
const program = await buildCollector();
const consul = sharedConsul();

/** The lines that the runtime writes for one line of a container. */
function written(line: string, stream = 'stdout'): string[] {
  const parts = line.match(new RegExp(`.{1,${PART_CHARS}}`, 'g')) ?? [''];
  return parts.map((part, at) => `${TIME} ${stream} ${at < parts.length - 1 ? 'P' : 'F'} ${part}\n`);
}

/** One logger, and the chart's Collector for it, without the processor that needs Kubernetes. */
async function setUp(t, values = {}) {
  const environment = { DLOG_TOPICS: 'pods', DLOG_PRINT_RECORDS: 'true', DLOG_PRINT_RATE: '5' };
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, count: 1, environment });
  const logger = await loggers.inSync();
  await eventually('the topic exists', async () => (await fetch(`${logger.api}/api/v1/topics/pods`)).ok);
  const [port] = await freePorts(1);
  const objects = await render({ values: { collector: { enabled: true, ...values } } });
  const { args } = onlyContainer(spec<Workload>(objects, 'DaemonSet', NAME).template);
  let child = null;
  const stop = async (signal) => {
    if (child?.kill(signal)) await once(child, 'close');
  };
  t.after(() => stop('SIGKILL'));
  const directory = await directoryOf(t);
  const config = parse(
    get(objects, 'ConfigMap', NAME)
      .data['config.yaml'].replaceAll('/var/log/pods', directory)
      .replaceAll('http://distributed-logger-leader.default.svc:8080', logger.api),
  );
  config.extensions.file_storage.directory = directory;
  config.service.telemetry.metrics.readers[0].pull.exporter.prometheus = { host: '127.0.0.1', port };
  config.processors = {};
  for (const pipeline of Object.values(config.service.pipelines)) pipeline.processors = [];
  await writeFile(join(directory, 'config.yaml'), JSON.stringify(config));

  const fileOf = (pod: string, container = 'app') => join(directory, `${pod}_0a-1b`, container, '0.log');
  const search = async (topic: string, q = '') => {
    const query = new URLSearchParams({ q, order: 'oldest', limit: '100000' });
    const text = await (await fetch(`${logger.api}/api/v1/topics/${topic}/search?${query}`)).text();
    const rows = text.trim().split('\n');
    return rows.map((row) => JSON.parse(row)).filter((row) => 'value' in row);
  };
  return {
    logger,
    stop,
    fileOf,
    search,
    start() {
      const flags = args.map((arg) => arg.replace('/config/', `${directory}/`));
      child = spawn(program, flags, { env: { NODE_NAME: 'node-1' }, stdio: ['ignore', 'ignore', 'inherit'] });
      guardChild(child);
    },
    async write(pod: string, lines: string[], container = 'app') {
      await mkdir(dirname(fileOf(pod, container)), { recursive: true });
      await appendFile(fileOf(pod, container), lines.join(''));
    },
    /** Resolves with the stored lines, once there are so many different ones. */
    stored: (topic: string, count: number) =>
      eventually(
        `${count} lines are in ${topic}`,
        async () => {
          const lines = (await search(topic)).map(({ value }) => JSON.parse(value).message);
          return new Set(lines).size >= count && lines;
        },
        WAIT_MS,
      ),
    /** Resolves once a metric of the Collector has reached a value. */
    reaches: (metric: string, least: number) =>
      eventually(
        `${metric} reaches ${least}`,
        async () => {
          const text = await fetch(`http://127.0.0.1:${port}/metrics`).then(
            (answer) => answer.text(),
            String,
          );
          return Number(new RegExp(`^otelcol_${metric}\\S* (\\S+)$`, 'm').exec(text)?.[1]) >= least;
        },
        WAIT_MS,
      ),
  };
}

test('lines keep their level, time and fields, and split lines are joined', async (t) => {
  const node = await setUp(t);
  const long = `${'x'.repeat(PART_CHARS - 1)} and Zoë ${'y'.repeat(2 * PART_CHARS)}`;
  const [first, ...rest] = written(long);
  const lines = [
    '{"level":50,"time":1769860700000,"service":"checkout","msg":"declined","order":7}',
    'ts=2026-01-31T11:58:21Z level=warn msg=slow order=8',
    '\tat indented(Frame.java:1) ',
  ];
  await node.write('shop_web-0', [
    ...lines.flatMap((line) => written(line)),
    first,
    ...written('between', 'stderr'),
    ...rest,
  ]);
  node.start();
  assert.deepEqual((await node.stored('pods', 5)).sort(), [...lines, 'between', long].sort());
  const rows = await node.search(
    'pods',
    'k8s.namespace.name:=shop k8s.pod.name:=web-0 k8s.node.name:=node-1 order:*',
  );
  assert.deepEqual(
    rows.map(({ level, time, message }) => [level, time, message]),
    [
      ['error', 1769860700000, 'declined'],
      ['warn', 1769860701000, 'slow'],
    ],
  );
  assert.equal(rows[0].service, 'checkout');
  const [between] = await node.search('pods', 'log.iostream:stderr k8s.container.name:=app');
  assert.deepEqual([between.message, between.time], ['between', Date.parse(TIME)]);
  const { attributes, scope } = JSON.parse(between.value);
  assert.deepEqual([attributes, scope], [{ 'log.iostream': 'stderr' }, undefined]);
});

test('namespaces are included, excluded, or sent to a topic that may not exist yet', async (t) => {
  const node = await setUp(t, {
    includeNamespaces: ['team-*'],
    excludeNamespaces: ['team-secret'],
    namespaceTopics: { 'team-b': 'other', shop: 'other' },
  });
  for (const namespace of ['team-a', 'team-b', 'team-secret', 'shop', 'shop-2'])
    await node.write(`${namespace}_web-0`, written(namespace));
  node.start();
  await node.stored('pods', 1);
  await eventually('the topic is missed', async () =>
    node.logger.lines.some((line) => line.includes('missing-topic')),
  );
  const json = { headers: { 'content-type': 'application/json' }, body: '{}' };
  assert.ok((await fetch(`${node.logger.api}/api/v1/topics/other`, { method: 'PUT', ...json })).ok);
  assert.deepEqual((await node.stored('other', 2)).sort(), ['shop', 'team-b']);
  assert.deepEqual(await node.stored('pods', 1), ['team-a']);
});

test('a logger’s own lines are collected, but no record that it prints', async (t) => {
  const node = await setUp(t);
  const append = (path: string, body: string | Buffer) =>
    fetch(`${node.logger.api}/api/v1/${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/octet-stream' },
      body,
    });
  await append('log', `record ${'{"level":'.repeat(80_000)}`);
  await append('log', Buffer.from([0xff]));
  await append('topics/pods/lines', 'record\n'.repeat(20));
  const { lines } = node.logger;
  await eventually('the rest is summarized', async () => lines.some((line) => line.includes('not-printed')));
  const own = lines.filter((line) => !/"msg":"Received |not-printed/.test(line));
  assert.ok(own.length > 0 && lines.length >= own.length + 4);
  await node.write(
    'default_distributed-logger-0',
    [...lines.flatMap((line) => written(line)), ...written('crash', 'stderr')],
    'logger',
  );
  await node.write('shop_web-0', written('another logger'), 'logger');
  const expected = [...own, 'crash', 'another logger'];
  node.start();
  const stored = await eventually('the last lines are stored', async () => {
    const rows = await node.search('pods', 'k8s.container.name:logger');
    const found = rows.map(({ value }) => JSON.parse(value).message);
    return expected.every((line) => found.includes(line)) && found;
  });
  assert.deepEqual(stored.sort(), expected.sort());
});

for (const signal of ['SIGTERM', 'SIGKILL'])
  test(`no line is lost through an outage that fills the queue, a ${signal} and a rotation`, async (t) => {
    const node = await setUp(t, { queueBytes: '32Mi' });
    const lines = [];
    const write = (count: number, chars = 0) => {
      const more = Array.from({ length: count }, (_, at) => `line ${lines.length + at} `.padEnd(chars, '.'));
      lines.push(...more);
      return node.write(
        'shop_web-0',
        more.flatMap((line) => written(line)),
      );
    };
    await write(300);
    node.start();
    await node.stored('pods', lines.length);
    await node.logger.kill();
    await write(2400, 15_000);
    await node.reaches('exporter_queue_size', 30 * 2 ** 20);
    await node.stop(signal);
    await write(300);
    await rename(node.fileOf('shop_web-0'), `${node.fileOf('shop_web-0')}.20260131-120000`);
    await write(300);
    node.logger.start(undefined, { DLOG_PRINT_RECORDS: 'false' });
    node.start();
    await node.reaches('exporter_sent_log_records', 3000);
    const stored = await node.stored('pods', lines.length);
    assert.deepEqual(new Set(stored), new Set(lines));
    t.diagnostic(`${stored.length - lines.length} duplicates`);
  });
