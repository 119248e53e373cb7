// A real collector and a real logger store a container's lines once and in order.

import assert from 'node:assert/strict';
import { rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { recordOf } from '../support/printers.ts';
import { setUp, written } from './collector-node.ts';

const consul = sharedConsul();
const WAIT_MS = 240_000;

const recordsOf = (run: string, count: number) => Array.from({ length: count }, (_, n) => recordOf(run, n));
const linesOf = (records: string[]) => records.flatMap((record) => record.split('\n'));

const RUNTIMES = {
  containerd: (line: string) => written(line, 'stdout', new Date().toISOString()),
  Docker: (line: string) => [
    Buffer.from(`${JSON.stringify({ log: `${line}\n`, stream: 'stdout', time: new Date() })}\n`),
  ],
};

/** Waits for the last record, and compares a pod's records in the order of their offsets. */
async function assertStored(node, pod: string, expected: string[]): Promise<void> {
  const query = `k8s.pod.name:=${pod}`;
  const last = `${query} "${linesOf(expected.slice(-1))[0]}"`;
  await eventually(last, async () => (await node.search('pods', last)).length > 0, WAIT_MS);
  const rows = (await node.search('pods', query)).sort((one, other) => one.offset - other.offset);
  const stored = rows.map(({ value }) => JSON.parse(value).message);
  const at = expected.findIndex((record, index) => record !== stored[index]);
  assert.deepEqual([at, stored[at], stored.length], [-1, undefined, expected.length]);
}

for (const [runtime, format] of Object.entries(RUNTIMES))
  test(`traces of ${runtime} stay whole and in order, across a rotation`, async (t) => {
    const node = await setUp(t, consul().urls, { multiline: true });
    const write = (lines: string[]) => node.write('shop_web', lines.flatMap(format));
    const records = [...Array(9).fill('starting'), ...recordsOf('job', 12_000)];
    const lines = linesOf(records);
    const rotatedAt = lines.indexOf('ERROR failed run=job n=10500') + 2;
    await write(lines.slice(0, 3000));
    node.start();
    await node.stored('pods', 1800);
    // The collector finds a long unread end and its successor in the same poll.
    process.kill(node.pid(), 'SIGSTOP');
    const file = node.fileOf('shop_web');
    await write(lines.slice(3000, rotatedAt));
    await rename(file, `${file}.20260131-120000`);
    await write(lines.slice(rotatedAt));
    process.kill(node.pid(), 'SIGCONT');
    await assertStored(node, 'web', records);
  });

test('equal lines with one time of CRI-O both stay, through a new leader and a rotation', async (t) => {
  const node = await setUp(t, consul().urls, { clusterName: '007' });
  const time = new Date().toISOString().replace('Z', '000000+00:00');
  const write = (lines: string[]) =>
    node.write(
      'shop_web',
      lines.flatMap((line) => written(line, 'stdout', time)),
    );
  await write(['starting', 'same']);
  node.start();
  await node.stored('pods', 2);
  await node.reaches('exporter_sent_log_records', 2);
  await node.logger.kill();
  node.logger.start();
  const file = node.fileOf('shop_web');
  await rename(file, `${file}.20260131-120000`);
  await write(['same', 'done']);
  await node.reaches('exporter_sent_log_records', 4);
  await assertStored(node, 'web', ['starting', 'same', 'same', 'done']);
  const [first, , , last] = (await node.search('pods')).map(({ value }) => JSON.parse(value));
  assert.equal(first.resource.attributes['k8s.cluster.name'], '007');
  assert.deepEqual(first.resource, last.resource);
  assert.deepEqual(first.attributes, { 'log.iostream': 'stdout' });
});

test('Jobs beside a flood are stored once, through a frozen and a killed logger', async (t) => {
  const node = await setUp(t, consul().urls);
  const write = (pod: string, lines: string[]) =>
    node.write(`shop_${pod}`, lines.flatMap(RUNTIMES.containerd));
  const flood = recordsOf('flood', 60_000);
  const job = recordsOf('flood-job', 1500);
  await write('busy', flood.slice(0, 50_000));
  node.start();
  await node.reaches('exporter_sent_log_records', 3000);
  await write('gone', job.slice(0, 10));
  await write('stays', job);
  await assertStored(node, 'gone', job.slice(0, 10));
  await rm(dirname(node.fileOf('shop_gone')), { recursive: true });
  // The collector gives up after 10 s, and sends its request again.
  process.kill(node.logger.pid, 'SIGSTOP');
  await write('busy', flood.slice(50_000));
  await sleep(12_000);
  process.kill(node.logger.pid, 'SIGCONT');
  await node.search('pods', 'k8s.pod.name:=gone');
  await node.logger.kill();
  node.logger.start();
  await node.reaches('exporter_sent_log_records', flood.length + job.length);
  await assertStored(node, 'busy', flood);
  await assertStored(node, 'stays', job);
  await assertStored(node, 'gone', job.slice(0, 10));
});
