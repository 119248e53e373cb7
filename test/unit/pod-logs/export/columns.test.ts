import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parquetMetadata } from 'hyparquet';
import { stampTime } from '../../../../src/common/batch/index.ts';
import { podOf, randomLines, storedLines } from '../../../support/collected-lines.ts';
import { NOON_MS } from '../../../support/format-lines.ts';
import { Random } from '../../../support/random.ts';
import { exportedLog } from './table.ts';

const nanos = BigInt(NOON_MS) * 1_000_000n - 123_456n;

async function tableOf(lines, areCompact = true) {
  const log = await exportedLog({ nowMs: NOON_MS + 777 });
  for (const batch of storedLines(lines, areCompact)) {
    stampTime(batch, log.clock.ms, 0);
    log.appendBatch(batch);
  }
  await log.saveAndRun();
  return log;
}

test("a pod's line has its source, its fields and its bytes", async () => {
  const line = '{"level":"WARN","msg":"slow ✓","http":{"status":504},"tags":["a","b"],"pod":"forged"}';
  const resource = { ...podOf('shop', 'cart-0'), 'k8s.pod.label.app': 'cart' };
  const traceId = 'ab'.repeat(16);
  const [{ labels, fields, key, value, ...row }] = await (
    await tableOf([{ resource, nanos, line, more: { traceId } }])
  ).rows();
  assert.deepEqual(row, {
    time: nanos / 1000n,
    level: 'warn',
    message: 'slow ✓',
    cluster: null,
    namespace: 'shop',
    workload: null,
    workload_kind: null,
    pod: 'cart-0',
    container: 'main',
    node: 'node-of-cart-0',
    stream: 'stdout',
    service: 'cart',
    release: 'c',
    partition: 0,
    offset: 0n,
  });
  assert.deepEqual(JSON.parse(labels), resource);
  assert.deepEqual(fields, {
    traceId,
    level: 'WARN',
    'http.status': '504',
    tags: '["a","b"]',
    pod_extracted: 'forged',
  });
  assert.deepEqual(
    [key, value].map((bytes) => Buffer.from(bytes).toString()),
    ['shop/cart-0/main', line],
  );
});

test("compact lines give the same columns as OTLP's JSON form", async () => {
  const lines = randomLines(new Random(1), 600);
  const rowsOf = async (areCompact) =>
    (await (await tableOf(lines, areCompact)).rows()).map(({ key, value, ...row }) => row);
  const [compact, json] = [await rowsOf(true), await rowsOf(false)];
  assert.equal(compact.length, lines.length);
  for (const [at, row] of compact.entries()) assert.deepEqual(row, json[at]);
});

test('binary, empty and null values stay as they are', async () => {
  const log = await exportedLog();
  const values = [Buffer.from([0xff, 0, 0xc3]), Buffer.alloc(0), null];
  log.appendRecords(values.map((value) => ({ key: value, value })));
  await log.saveAndRun();
  for (const column of ['key', 'value'])
    assert.deepEqual(
      (await log.rows()).map((row) => row[column] && Buffer.from(row[column])),
      values,
    );
});

test("the topic's pattern gives fields", async () => {
  const log = await exportedLog();
  await log.command({ format: 7 });
  await log.configure({ 'search.pattern': '^(?P<user>\\w+) ~ (?P<level>\\w+)' });
  log.append('ann ~ error');
  await log.saveAndRun();
  assert.partialDeepStrictEqual(await log.rows(), [{ level: 'error', fields: { user: 'ann' } }]);
});

test('the statistics of a row group rule out other pods and times', async () => {
  const line = 'word '.repeat(4000);
  const log = await tableOf(
    Array.from({ length: 300 }, (_, at) => ({ resource: podOf('shop', `cart-${at % 10}`), nanos, line })),
  );
  const groups = parquetMetadata(log.bytesOf(log.keys()[0])).row_groups.map(({ columns }) =>
    Object.fromEntries(columns.map(({ meta_data }) => [meta_data.path_in_schema[0], meta_data.statistics])),
  );
  assert.ok(groups[0].pod.max_value <= groups[1].pod.min_value);
  assert.equal(groups[0].time.max_value.getTime(), NOON_MS - 1);
});
