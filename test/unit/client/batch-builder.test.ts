import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BatchBuilder } from '../../../src/client/batch-builder.ts';
import { encodeBatch, judgeOffered, recordsOf } from '../../../src/common/batch/index.ts';

const STAMP = { id: 7n, epoch: 3, sequence: 9 };
const LIMITS = { recordBytes: 2 ** 20, maxRecords: 65_536 };

const valuesOf = (batch: Buffer): string[] => [...recordsOf([batch])].map(({ value }) => value!.toString());

test("the batch equals that of the loggers' own encoder", () => {
  const builder = new BatchBuilder();
  builder.add([
    'é😀',
    Buffer.from([0xff]),
    { key: 'k', value: '' },
    { key: Buffer.alloc(9), value: 'x'.repeat(9000) },
    { key: null, value: null, headers: [] },
    {
      value: 'with headers',
      headers: [
        { key: 'ü', value: 'text'.repeat(100) },
        { key: '', value: Buffer.from([0xfe]) },
        { key: 'none', value: null },
      ],
    },
  ]);
  const expected = encodeBatch(
    [
      { value: Buffer.from('é😀') },
      { value: Buffer.from([0xff]) },
      { key: Buffer.from('k'), value: Buffer.alloc(0) },
      { key: Buffer.alloc(9), value: Buffer.from('x'.repeat(9000)) },
      { value: null },
      {
        value: Buffer.from('with headers'),
        headers: [
          { key: 'ü', value: Buffer.from('text'.repeat(100)) },
          { key: '', value: Buffer.from([0xfe]) },
          { key: 'none', value: null },
        ],
      },
    ],
    { timestampMs: 0, producer: STAMP },
  );
  assert.deepEqual(builder.seal(STAMP), expected);
});

test('a batch with thousands of records, whose offset deltas take two bytes, is valid', async () => {
  const builder = new BatchBuilder();
  for (let number = 0; number < 20_000; number += 1) builder.add(`record ${number}`);
  const batch = builder.seal(STAMP);
  assert.equal((await judgeOffered(batch, LIMITS)).kind, 'good');
  assert.equal(valuesOf(batch)[19_999], 'record 19999');
});

test('a send with an invalid record adds nothing to the batch', () => {
  const builder = new BatchBuilder();
  builder.add('a');
  const withHeader = (header: unknown) => [{ value: 'c', headers: [header] }];
  for (const bad of [
    ...[['b', 7], ['b', '\ud800'], [], [{ key: 1, value: 'c' }], [{ key: 'c' }]],
    ...[
      withHeader({ key: 1, value: 'c' }),
      withHeader({ key: '\ud800', value: 'c' }),
      withHeader({ key: 'c' }),
    ],
  ])
    assert.throws(() => builder.add(bad as never), TypeError);
  assert.throws(
    () => builder.add({ some: 'object' } as never),
    /neither a string nor bytes.*JSON\.stringify/,
  );
  builder.add('d');
  assert.deepEqual(valuesOf(builder.seal(STAMP)), ['a', 'd']);
});

test('sends are copied to another batch unchanged', async () => {
  const source = new BatchBuilder();
  const spans = Array.from({ length: 200 }, (_, number) => ({
    from: source.sizeBytes,
    count: source.add([{ key: `k${number}`, value: `v${number}` }, Buffer.alloc(number)]),
  }));
  const target = new BatchBuilder();
  for (const [number, span] of spans.entries()) if (number % 3 === 0) target.copy(source, span);
  const batch = target.seal(STAMP);
  assert.equal((await judgeOffered(batch, LIMITS)).kind, 'good');
  const records = [...recordsOf([batch])];
  assert.equal(records.length, 134);
  assert.deepEqual(
    records.filter(({ key }) => key !== null).map(({ key, value }) => `${key} ${value}`),
    spans.flatMap((_, number) => (number % 3 === 0 ? [`k${number} v${number}`] : [])),
  );
});
