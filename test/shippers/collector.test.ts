// A collector with the chart's configuration, on files as a container runtime writes them. test/e2e adds Kubernetes.

import assert from 'node:assert/strict';
import { mkdir, readdir, readFile, readlink, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { run } from '../../scripts/tools/index.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { allWritten, numbered, PART_BYTES, setUp, TIME, written } from './collector-node.ts';
import { directoryOf } from './shipping.ts';

const consul = sharedConsul();

test('lines keep their level and fields, and split lines are joined, also inside a character', async (t) => {
  const node = await setUp(t, consul().urls, { clusterName: 'prod-eu' });
  const long = `${'x'.repeat(PART_BYTES - 1)} and Zoë ${'y'.repeat(2 * PART_BYTES)}`;
  const [first, ...rest] = written(long);
  const lines = [
    '{"level":50,"time":1769860700000,"service":"checkout","msg":"declined","order":7}',
    'ts=2026-01-31T11:58:21Z level=warn msg=slow order=8',
    '\tat indented(Frame.java:1) ',
    ...['', 'a', 'aa'].map((shift) => shift + '日本語'.repeat(6000)),
  ];
  await node.write('shop_web-0', [
    ...lines.flatMap((line) => written(line)),
    first,
    ...written('between', 'stderr'),
    ...rest,
    ...written(Buffer.from('Zo\xeb in Latin-1', 'latin1')),
  ]);
  node.start();
  const expected = [...lines, 'between', long, 'Zo\ufffd in Latin-1'];
  assert.deepEqual((await node.stored('pods', expected.length)).sort(), expected.sort());
  const rows = await node.search(
    'pods',
    'k8s.namespace.name:=shop k8s.pod.name:=web-0 k8s.node.name:=node-1 k8s.cluster.name:=prod-eu order:*',
  );
  assert.deepEqual(
    rows.map(({ level, time, message }) => [level, time, message]),
    [
      ['error', Date.parse(TIME), 'declined'],
      ['warn', Date.parse(TIME), 'slow'],
    ],
  );
  const [between] = await node.search('pods', 'log.iostream:stderr k8s.container.name:=app');
  assert.deepEqual([between.message, between.time], ['between', Date.parse(TIME)]);
  const { attributes, scope } = JSON.parse(between.value);
  assert.deepEqual([attributes, scope], [{ 'log.iostream': 'stderr' }, undefined]);
});

test('namespaces are included, excluded, or sent to a topic that may not exist yet', async (t) => {
  const node = await setUp(t, consul().urls, {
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

test('a logger’s own lines are collected, but no record that it prints or audit line that it stores', async (t) => {
  const node = await setUp(t, consul().urls);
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
  const auditLine = (more) =>
    JSON.stringify({ level: 30, time: 1, id: 'a', event: 'audit', kind: 'search', ...more, msg: 'ok' });
  const [storedAudit, onlyPrinted] = [{ storedIn: '__audit' }, { detail: ',"storedIn":"' }].map(auditLine);
  await node.write(
    'default_distributed-logger-0',
    [...[...lines, storedAudit, onlyPrinted].flatMap((line) => written(line)), ...written('crash', 'stderr')],
    'logger',
  );
  // A pod of another namespace cannot hide a line by looking like a logger.
  await node.write(
    'shop_distributed-logger-0',
    ['another logger', storedAudit].flatMap((line) => written(line)),
    'logger',
  );
  const expected = [...own, onlyPrinted, 'crash', 'another logger', storedAudit];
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
    const node = await setUp(t, consul().urls, { queueBytes: '32Mi' });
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
    assert.deepEqual(await node.stored('pods', lines.length), lines);
  });

test('a short pod is collected while the collector is still reading another’s burst', async (t) => {
  const node = await setUp(t, consul().urls);
  const count = 600_000;
  await node.write('shop_busy', allWritten(numbered('request', count)));
  node.start();
  await node.reaches('exporter_sent_log_records', 2000);
  await node.write('shop_job', written('invoices sent'));
  await eventually(
    'the job’s line is stored',
    async () => (await node.search('pods', 'invoices')).length > 0,
  );
  assert.deepEqual(await node.search('pods', `"request ${count - 1}"`), [], 'the burst was read first');
  // The alert relies on these metrics.
  await node.reaches('fileconsumer_reading_files', 1);
  await node.reaches('exporter_queue_capacity', 1);
});

test('each line is stored once through the kubelet’s compression', async (t) => {
  const node = await setUp(t, consul().urls);
  const file = node.fileOf('shop_web-0');
  const compress = async (stamp: string) => {
    await writeFile(`${file}.tmp`, gzipSync(await readFile(file)));
    await rename(`${file}.tmp`, `${file}.${stamp}.gz`);
    await rm(file);
  };
  const lines = [...numbered('known', 999), 'x'.repeat(2.5 * PART_BYTES), ...numbered('known', 1100, 999)];
  await node.write('shop_web-0', allWritten(lines));
  node.start();
  await node.stored('pods', lines.length);
  await node.stop('SIGTERM');
  for (const [stamp, more] of [
    ['20260131-120000', numbered('unread end', 50)],
    ['20260131-120100', numbered('never seen', 1100)],
  ] as const) {
    await node.write('shop_web-0', allWritten(more));
    await compress(stamp);
    lines.push(...more);
  }
  node.start();
  await node.stored('pods', lines.length);
  await node.write('shop_web-0', written('last'));
  assert.deepEqual((await node.stored('pods', lines.length + 1)).sort(), [...lines, 'last'].sort());
  assert.equal((await node.search('pods', 'k8s.pod.name:=web-0')).length, lines.length + 1);
});

test('only the kubelet’s finished log files are opened', async (t) => {
  const node = await setUp(t, consul().urls);
  const finished = ['0.log', '0.log.20260131-120000', '0.log.20260131-120000.gz'];
  const longest = '0.log.20260131-120000.gz.tmp';
  const beginnings = Array.from(longest.slice(4), (_, at) => longest.slice(0, at + 5));
  const others = [
    ...beginnings.filter((name) => !finished.includes(name)),
    ...['tmp', 'xz', 'gx', 'zst'].map((extension) => `0.log.20260131-120000.${extension}`),
    ...['.1', '.1.gz', '.gz', '-20260131', '-20260131.gz', '~'].map((suffix) => `0.log${suffix}`),
    ...['2026-01-31-1200', '20260131-1769860800'].map((date) => `0.log.${date}`),
  ];
  for (const [at, name] of [...others, ...finished].entries()) {
    const directory = dirname(node.fileOf(`shop_web-${at}`));
    const content = Buffer.concat(written(name));
    await mkdir(directory, { recursive: true });
    await writeFile(join(directory, name), name.endsWith('.gz') ? gzipSync(content) : content);
  }
  node.start();
  assert.deepEqual((await node.stored('pods', finished.length)).sort(), finished);
  // A file that cannot be parsed would show only here. The collector may close a file that it has read.
  const descriptors = `/proc/${node.pid()}/fd`;
  const links = (await readdir(descriptors)).map((fd) => readlink(join(descriptors, fd)).catch(() => ''));
  const open = (await Promise.all(links)).filter((path) => path.includes('shop_web-'));
  const names = new Set(open.map((path) => basename(path)));
  assert.deepEqual(names.difference(new Set(finished)), new Set());
});

test('lines wait in their files while the queue cannot be written', async (t) => {
  const node = await setUp(t, consul().urls);
  const limitFiles = (bytes: string) => run('prlimit', [`--pid=${node.pid()}`, `--fsize=${bytes}:`]);
  const lines = numbered('line', 1500);
  await node.write('shop_web-0', allWritten(lines.slice(0, 1)));
  node.start();
  await node.stored('pods', 1);
  await limitFiles('0');
  await node.write('shop_web-0', allWritten(lines.slice(1)));
  await node.logs('cannot be written');
  await limitFiles('unlimited');
  assert.deepEqual(new Set(await node.stored('pods', lines.length)), new Set(lines));
});

test('Docker’s lines are read through their links, joined, and lose their line break', async (t) => {
  const node = await setUp(t, consul().urls, { multiline: true });
  const docker = (log: string, stream = 'stdout') => `${JSON.stringify({ log, stream, time: TIME })}\n`;
  const long = 'x'.repeat(PART_BYTES);
  const target = join(await directoryOf(t), 'id-json.log');
  const trace = ['failed\n', '\tat Main.run(Main.java:1)\n'].map((line) => docker(line, 'stderr'));
  await writeFile(target, [docker(long), ...trace, docker('end\n'), docker('{"msg":"paid"}\n')]);
  await mkdir(dirname(node.fileOf('shop_web-0')), { recursive: true });
  await symlink(target, node.fileOf('shop_web-0'));
  await node.write('shop_other-0', written('of containerd'));
  node.start();
  const expected = [`${long}end`, 'failed\n\tat Main.run(Main.java:1)', '{"msg":"paid"}', 'of containerd'];
  assert.deepEqual((await node.stored('pods', expected.length)).sort(), expected.sort());
});
