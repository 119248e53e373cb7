import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  batchesOf,
  compressedBatch,
  encodeBatch,
  hasColumns,
  LineReader,
  mergedBatch,
  recordsOf,
  unmerged,
} from '../../../../src/common/batch/index.ts';
import { ERASED_LINE } from '../../../../src/pod-logs/topics/erased-line.ts';
import { overwritten as overwrittenBy } from '../../../../src/storage/cleaner/erased-batch.ts';
import { columnsOf, podOf, randomLines, storedLines } from '../../../support/collected-lines.ts';
import { holds, plain } from '../../../support/erasure.ts';
import { NOON_MS } from '../../../support/format-lines.ts';
import { Random, SEED } from '../../../support/random.ts';

const overwritten = (batch, hasErased) => overwrittenBy(batch, hasErased, ERASED_LINE);

const among = (offsets: number[]) => (from: number, to: number) =>
  offsets.some((offset) => from <= offset && offset < to);

/** Each record with the labels that a reader gets. */
async function read(stored: Buffer) {
  const rows = [];
  for (const { bytes } of batchesOf(await unmerged(stored))) {
    const batch = await plain(bytes);
    const lines = new LineReader(batch, 61);
    for (const { offset, key, value, timestampMs } of recordsOf([batch])) {
      lines.next();
      const { labels, timeMs, nanos } = lines;
      const line = labels && {
        timeMs,
        nanos,
        resource: String(labels.resource),
        fields: String(labels.fields),
      };
      rows.push({ offset, key: String(key), value: String(value), timestampMs, line });
    }
  }
  return rows;
}

const FORMS = {
  plain: async (batches) => batches,
  zstd: (batches) => Promise.all(batches.map((batch) => compressedBatch(batch, 1))),
  merged: async (batches) => [await mergedBatch(batches)],
  columns: async (batches) => [await columnsOf(batches)],
};

for (const [name, form] of Object.entries(FORMS))
  test(`in ${name} batches, erased lines keep only their place and source, and the others keep everything`, async () => {
    const random = new Random(SEED);
    for (let round = 0; round < 15; round += 1)
      for (const batch of await form(storedLines(randomLines(random, 90)))) {
        const before = await read(batch);
        const share = random.pick([0, 0.05, 0.5, 1]);
        const offsets = before.map(({ offset }) => offset).filter(() => random.chance(share));
        const result = await overwritten(batch, among(offsets));
        assert.equal(result === batch, offsets.length === 0);
        assert.equal(hasColumns(result), hasColumns(batch));
        const after = await read(result);
        assert.equal(after.length, before.length);
        for (const [at, was] of before.entries()) {
          const stream = /"log.iostream":"(\w+)"/.exec(was.line?.fields ?? was.value)?.[1];
          const rest = stream ? { attributes: { 'log.iostream': stream } } : {};
          if (!offsets.includes(was.offset)) assert.deepEqual(after[at], was);
          else if (was.line) {
            const line = { ...was.line, fields: JSON.stringify(rest) };
            assert.deepEqual(after[at], { ...was, value: '[erased]', line });
          } else {
            const { time, service, resource } = JSON.parse(was.value);
            const { observedTime, severityNumber, ...now } = JSON.parse(after[at].value);
            assert.deepEqual(
              now,
              JSON.parse(JSON.stringify({ time, service, message: '[erased]', ...rest, resource })),
            );
          }
        }
        assert.equal(await overwritten(result, among(offsets)), result, 'a repetition changes nothing');
      }
  });

const withUser = (user: string, count: number) =>
  Array.from({ length: count }, (_, at) => ({
    resource: podOf('shop', 'cart-0'),
    nanos: BigInt(NOON_MS + at) * 1_000_000n,
    line: 'paid',
    more: { attributes: [{ key: 'user', value: { stringValue: user } }] },
  }));

test('an attribute goes with the last line that has it, and not before', async () => {
  const [batch] = storedLines(withUser('hunter2', 3));
  assert.equal(await holds(await overwritten(batch, among([0, 1])), 'hunter2'), true);
  assert.equal(await holds(await overwritten(batch, among([0, 1, 2])), 'hunter2'), false);
});

test('lines that share large fields with erased ones cannot make a batch unreadable', async () => {
  const batch = await columnsOf(storedLines(withUser('u'.repeat(16_000), 4500)));
  const result = await overwritten(batch, (from, to) => to - from > 1 || from % 2 === 1);
  // With its own copy of the fields for each remaining line, the batch would grow by 36 MB.
  const grownBytes = (await unmerged(result)).length - (await unmerged(batch)).length;
  assert.ok(grownBytes < 9 * 1024 * 1024, `${grownBytes}`);
  const rows = await read(result);
  assert.deepEqual([rows.length, rows.filter(({ value }) => value === '[erased]').length], [4500, 2250]);
  assert.ok(rows.every(({ offset, line }) => offset % 2 === 1 || line.fields.length > 16_000));
});

test('a Loki entry keeps its time and labels, and another record only its key', async () => {
  const header = (key: string, value: string) => ({ key, value: Buffer.from(value) });
  const kept = [header('loki.time', '1700000000000000000'), header('loki.label.app', 'cart')];
  const batch = encodeBatch(
    [
      {
        value: Buffer.from('{"resource":{"attributes":{"a":"hunter2"}}}'),
        headers: [...kept, header('loki.metadata.user', 'hunter2')],
      },
      {
        key: Buffer.from('k'),
        value: Buffer.from('{"resource":"hunter2"}'),
        headers: [header('a', 'hunter2')],
      },
      { key: Buffer.from('gone'), value: null },
    ],
    { timestampMs: NOON_MS, producer: null },
  );
  const records = [...recordsOf([await overwritten(batch, () => true)])];
  assert.deepEqual(
    records.map(({ key, value, headers }) => [key && String(key), value && String(value), headers]),
    [
      [null, '[erased]', kept],
      ['k', '[erased]', []],
      ['gone', null, []],
    ],
  );
});

for (const [what, members] of Object.entries({
  'a stream with an unknown name': {
    attributes: { 'log.iostream': 'hunter2' },
    resource: { attributes: {} },
  },
  'a resource without attributes': { resource: { password: 'hunter2' } },
}))
  test(`${what} is the program's own text, and is erased`, async () => {
    const value = Buffer.from(JSON.stringify(members));
    const batch = encodeBatch([{ value }], { timestampMs: NOON_MS, producer: null });
    assert.equal(await holds(await overwritten(batch, () => true), 'hunter2'), false);
  });
