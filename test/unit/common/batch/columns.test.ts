import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ColumnsWriter,
  encodeBatch,
  isMergeable,
  recordsOf,
  stampProducer,
  thinned,
  unmerged,
} from '../../../../src/common/batch/index.ts';
import { LineReader } from '../../../../src/common/batch/lines.ts';
import { offsetSince } from '../../../../src/common/batch/merged.ts';
import { atOnce } from '../../../../src/common/lib/turns.ts';
import { columnsOf, podOf, randomLines, storedLines } from '../../../support/collected-lines.ts';
import { NOON_MS } from '../../../support/format-lines.ts';
import { Random, SEED } from '../../../support/random.ts';

const random = new Random(SEED);
const batches = storedLines(randomLines(random, 2400));
const merged = await columnsOf(batches);
const lineAt = (timeMs: number, line: string) => ({
  resource: podOf('shop', 'a'),
  nanos: BigInt(timeMs) * 1_000_000n,
  line,
});
const batchOf = (records): Buffer => encodeBatch(records, { timestampMs: NOON_MS, producer: null });
const [first, second] = recordsOf(storedLines([lineAt(NOON_MS, 'one'), lineAt(NOON_MS, 'two')]));

test('readers get the original batches, from any offset or time', async () => {
  assert.ok((await unmerged(merged)).equals(Buffer.concat(batches)));
  assert.deepEqual(await unmerged(merged, 95, 1), batches[3]);
  assert.equal(await offsetSince(merged, NOON_MS + 601), 90);
});

test('a batch that has lost its first records comes back so', async () => {
  const rest = [await thinned(batches[0], ({ offset }) => offset > 10), batches[2]];
  assert.deepEqual(await unmerged(await columnsOf(rest)), Buffer.concat(rest));
});

test('whatever looks like a clock comes back, at any time', async () => {
  const digits = (count: number): string =>
    Array.from({ length: count }, () => random.pick([...'00123455699:/'])).join('');
  const clock = (): string =>
    `${' '.repeat(random.below(110))}${digits(2)}:${digits(2)}${random.pick([...'.,'])}${digits(random.whole(2, 4))}`;
  const stored = storedLines(
    Array.from({ length: 900 }, () => lineAt(random.whole(1e12, 1e13 - 1), clock())),
  );
  assert.ok((await unmerged(await columnsOf(stored))).equals(Buffer.concat(stored)));
});

test("a line's own time takes almost no space", async () => {
  const times = Array.from({ length: 600 }, (_, at) => NOON_MS + 900 * at + random.below(900));
  const sizeOf = async (textOf): Promise<number> =>
    (await columnsOf(storedLines(times.map((ms) => lineAt(ms, `${textOf(ms)} done`))))).length;
  assert.ok((await sizeOf((ms) => new Date(ms).toISOString())) < 100 + (await sizeOf(() => '')));
});

test('a batch that would not come back exactly is left out', async () => {
  const value = Buffer.from('x');
  const withAttributes = batchOf([{ value }]);
  withAttributes[62] = 1;
  const unusual = {
    'a key alone': batchOf([{ key: Buffer.alloc(0), value }]),
    'a tombstone': batchOf([{ value: null }]),
    'the byte that ends a line': batchOf([{ value: Buffer.of(0xff) }]),
    "a producer's time": batchOf([{ value, createTimeMs: 5 }]),
    "a record's attributes": withAttributes,
    'repeated labels': batchOf([first, first]),
    'a gap': await thinned(batches[0], ({ offset }) => offset !== 10),
  };
  const writer = new ColumnsWriter();
  for (const [name, batch] of Object.entries(unusual)) assert.equal(atOnce(writer.add(batch)), false, name);
  assert.deepEqual([atOnce(writer.add(batchOf([first, second, { value }]))), writer.count], [true, 3]);
});

test('a copied line does not get the labels of another source', () => {
  const reader = new LineReader(batchOf([first, second, { ...second, key: Buffer.from('shop/b/main') }]), 61);
  assert.deepEqual(
    [0, 1, 2].map(() => reader.next() && reader.labels !== null),
    [true, true, false],
  );
});

test('damage is found', async () => {
  for (let count = 0; count < 50; count += 1) {
    const damaged = Buffer.from(merged);
    damaged[random.whole(61, merged.length - 1)] ^= 1;
    await assert.rejects(unmerged(damaged), RangeError);
  }
});

test('of batches with one changed byte, each comes back exactly or leaves no trace', async () => {
  const outcomes = new Set<boolean>();
  for (let run = 0; run < 150; run += 1) {
    const changed = Buffer.from(batches[1]);
    changed[random.whole(61, changed.length - 1)] = random.pick([0, 2, 0x80, 0xff]);
    stampProducer(changed, { id: 5n, epoch: 0, sequence: 0 });
    if (!isMergeable(changed)) continue;
    const writer = new ColumnsWriter();
    const taken = [batches[0], changed, batches[2]].filter((batch) => atOnce(writer.add(batch)));
    outcomes.add(taken.includes(changed));
    assert.ok((await unmerged(await writer.finish())).equals(Buffer.concat(taken)), `run ${run}`);
  }
  assert.equal(outcomes.size, 2);
});
