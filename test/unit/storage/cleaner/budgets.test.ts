// Topics that share a budget: the largest gives way, and a flood costs no other topic a record or an append.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { encodeBatch } from '../../../../src/common/batch/index.ts';
import { Cleaner, DEFAULT_SIZES } from '../../../../src/storage/cleaner/index.ts';
import { fairShareOf, sumOf } from '../../../../src/storage/cleaner/policy.ts';
import { FORMAT } from '../../../../src/storage/log/index.ts';
import { cleanedLog } from '../../../support/cleaned-log.ts';
import { SEED } from '../../../support/random.ts';
import { savedLog } from '../../../support/saved-log.ts';

const batchOf = (topic: number, timestampMs: number) =>
  encodeBatch([{ value: Buffer.alloc(4000) }], { timestampMs, producer: null, topic });
/** Sizes below are in records. */
const RECORD_BYTES = batchOf(0, 0).length;
const budget = (records: number) => ({ 'budget.bytes': String(records * RECORD_BYTES) });
const DAY_MS = 86_400_000;
const SHARING = { 'budget.topic': 'pods' };
const [PODS, A, B, C] = [1, 2, 3, 4];

const creationsOf = (topics) => [
  { format: FORMAT.pods },
  ...Object.entries(topics).map(([name, settings], at) => ({
    create: { name, id: name, numbers: [at + 1], settings: Object.entries(settings) },
  })),
];

async function logWith(topics, { logSize = 0, volumeSize = 10_000 } = {}) {
  const cleaned = await cleanedLog({ segmentSizeBytes: 10 * RECORD_BYTES }, volumeSize * RECORD_BYTES);
  const { log, appends, clock, add } = cleaned;
  const sizes = {
    ...DEFAULT_SIZES,
    packBytes: 4 * RECORD_BYTES,
    reclaimMinBytes: RECORD_BYTES,
    restFactor: 0,
  };
  const cleaner = new Cleaner({ ...cleaned, sizes });
  const retention = { maxBytes: logSize * RECORD_BYTES, maxAgeMs: 0 };
  const { command } = appends;
  appends.command = async (...commands) => {
    await command(...commands);
    await log.deleteBelow(log.tables.committed.packs.floor.offset);
  };
  await command(...creationsOf(topics));
  return {
    ...cleaned,
    cleaner,
    async write(number: number, count: number): Promise<void> {
      for (let at = 0; at < count; at += 1) await add(batchOf(number, clock.nowMs));
    },
    async clean(): Promise<void> {
      await cleaner.expire(retention);
      await cleaner.reclaim(retention);
    },
    kept: (...numbers: number[]) =>
      numbers.map((number) => log.tables.commitOf(number) - log.partition(log.tables.placeOf(number)).first),
  };
}

test('the fair share fills the budget, is at least an equal part, and ignores how far the largest exceeds it', async () => {
  const property = fc.property(fc.array(fc.nat(1000), { minLength: 1 }), fc.nat(5000), (sizes, total) => {
    const share = fairShareOf(sizes, total);
    if (sumOf(sizes) <= total) return assert.equal(share, Infinity);
    const kept = sumOf(sizes.map((size) => Math.min(size, share)));
    assert.ok(kept >= total && kept < total + sizes.length && share >= total / sizes.length);
    const flooded = sizes.map((size) => (size > share ? 1e12 : size));
    assert.equal(fairShareOf(flooded, total), share);
  });
  await fc.assert(property, { seed: SEED });
});

test('the largest topics give way, the old history among them, and then the cleaner rests', async () => {
  const { log, write, clean, kept } = await logWith({
    pods: budget(40),
    'pods.a': SHARING,
    'pods.b': SHARING,
  });
  await write(A, 4);
  await write(PODS, 36);
  await clean();
  assert.deepEqual(kept(PODS, A, B), [36, 4, 0]);
  await write(B, 10);
  await clean();
  assert.deepEqual(kept(PODS, A, B), [26, 4, 10]);
  await write(B, 100);
  await clean();
  const { end } = log;
  await clean();
  assert.deepEqual([kept(PODS, A, B), log.end], [[18, 4, 18], end]);
});

test('a flood gets an eighth of the budget, under any leader, and gets its share if it goes on for days', async () => {
  const cleaned = await logWith({ pods: budget(64), 'pods.production': SHARING, 'pods.b': SHARING });
  const { clock, write, clean, kept } = cleaned;
  await write(A, 56);
  await write(B, 4);
  await clean();
  clock.nowMs += 30 * DAY_MS;
  await clean();
  await write(B, 100);
  const successor = new Cleaner({ ...cleaned, sizes: DEFAULT_SIZES });
  await successor.expire({ maxBytes: 0, maxAgeMs: 0 });
  assert.deepEqual(kept(A, B), [52, 12]);
  for (let day = 0; day < 18; day += 1) {
    clock.nowMs += DAY_MS;
    await write(B, 10);
    await clean();
  }
  assert.deepEqual(kept(A, B), [28, 36]);
});

test('a budget that does not fit takes from the others only what it uses', async () => {
  const { write, clean, kept } = await logWith({ other: budget(1000), pods: budget(40) }, { logSize: 100 });
  await write(2, 40);
  await clean();
  assert.deepEqual(kept(1, 2), [0, 40]);
  await write(1, 5);
  await clean();
  assert.deepEqual(kept(1, 2), [5, 35]);
});

test('partitions do not give a topic a larger share', async () => {
  const { appends, write, clean, kept } = await logWith({ pods: budget(20), 'pods.a': SHARING });
  await appends.command({ addPartitions: { id: 'pods.a', from: 1, numbers: [B] } });
  for (const number of [PODS, A, B]) await write(number, 20);
  await clean();
  assert.deepEqual(kept(PODS, A, B), [10, 5, 5]);
});

test('a budget spares topics that have not joined it or only compact, and an own retention holds within it', async () => {
  const { clock, write, clean, kept } = await logWith({
    pods: budget(5),
    'pods.a': {},
    'pods.b': { ...SHARING, 'cleanup.policy': 'compact' },
    'pods.c': { ...SHARING, 'retention.ms': '1000' },
  });
  for (const number of [A, B, C]) await write(number, 10);
  await clean();
  assert.deepEqual(kept(A, B, C), [10, 10, 5]);
  clock.nowMs += 1100;
  await clean();
  assert.deepEqual(kept(A, B, C), [10, 10, 0]);
});

for (const [where, pods, sizes] of [
  ['a volume of twice the budget', budget(80), { volumeSize: 160 }],
  ['a log with a retention by size', budget(30), { logSize: 100 }],
  ['a log that is smaller than the budget', budget(1000), { logSize: 100 }],
])
  test(`in ${where}, a flood evicts only itself, its space is freed, and nothing is refused`, async () => {
    const topics = { pods, 'pods.a': SHARING, 'pods.b': SHARING, audit: { 'retention.ms': '-1' } };
    const { log, cleaner, write, clean, kept } = await logWith(topics, sizes);
    for (const number of [0, A, C]) await write(number, 3);
    for (let round = 0; round < 40; round += 1) {
      await write(B, sizes.logSize && round % 20 === 0 ? 150 : 10);
      await clean();
      for (const number of [A, B, C]) assert.equal(cleaner.lackOfRoom(number), null);
    }
    assert.deepEqual(kept(0, A, C), [3, 3, 3]);
    assert.ok(log.sizeBytes < 160 * RECORD_BYTES);
  });

test('space behind quiet topics is freed before the volume is tight', async () => {
  const topics = { pods: budget(160), 'pods.a': SHARING, 'pods.b': SHARING };
  const { log, write, clean } = await logWith(topics, { volumeSize: 320 });
  for (const number of [PODS, A]) await write(number, 50);
  for (let round = 0; round < 30; round += 1) {
    await write(B, 5);
    assert.equal(log.isTight, false);
    await clean();
  }
});

test('a topic that keeps too much is refused, and those in a budget are not', async () => {
  const { cleaner, write, clean } = await logWith(
    { pods: budget(30), audit: { 'retention.ms': '-1' } },
    { logSize: 100 },
  );
  await write(PODS, 30);
  await write(A, 25);
  await clean();
  assert.deepEqual([cleaner.lackOfRoom(PODS), cleaner.lackOfRoom(A)?.code], [null, 'disk-full']);
});

test("with a bucket, the budget counts what is saved, and the log's size does not lower it", async () => {
  const valueBytes = 300_000;
  const { log, command, append, save, clean } = await savedLog({ sizes: { segmentSizeBytes: valueBytes } });
  const pods = { 'budget.bytes': String(3.5 * valueBytes) };
  await command(...creationsOf({ pods, 'pods.a': SHARING, 'pods.b': SHARING }));
  for (const number of [A, B, B, B, B, B]) {
    append('.'.repeat(valueBytes), number);
    await save();
  }
  await clean({ maxBytes: 1 });
  assert.deepEqual(
    [A, B].map((number) => log.partition(log.tables.placeOf(number)).first),
    [0, 2],
  );
});

test('with a bucket, a flood gives way first too', async () => {
  const valueBytes = 300_000;
  const { log, clock, command, append, save, clean } = await savedLog({
    sizes: { segmentSizeBytes: valueBytes },
  });
  const pods = { 'budget.bytes': String(5.5 * valueBytes) };
  await command(...creationsOf({ pods, 'pods.a': SHARING, 'pods.b': SHARING }));
  for (const number of [A, B]) {
    for (let at = 0; at < 4; at += 1) {
      append('.'.repeat(valueBytes), number);
      await save();
    }
    await clean();
    clock.ms += DAY_MS;
  }
  assert.deepEqual(
    [A, B].map((number) => log.partition(log.tables.placeOf(number)).first),
    [0, 2],
  );
});

test('a budget has the room that the topics to which it yields do not use', async () => {
  const { write, clean, kept } = await logWith({
    pods: { ...budget(100), 'budget.yields.to': 'system,system,unlimited,pods.a,gone' },
    'pods.a': { ...SHARING, 'retention.bytes': String(1000 * RECORD_BYTES) },
    system: { 'retention.bytes': String(50 * RECORD_BYTES) },
    unlimited: { 'retention.bytes': '-1' },
  });
  const keptAfter = async (number: number, count: number) => {
    await write(number, count);
    await clean();
    return kept(A, B);
  };
  assert.deepEqual(await keptAfter(A, 150), [100, 0]);
  assert.deepEqual(await keptAfter(C, 30), [100, 0]);
  assert.deepEqual(await keptAfter(B, 20), [80, 20]);
  assert.deepEqual(await keptAfter(B, 200), [50, 50]);
});

test('a budget does not yield the size that its topic had before the pattern', async () => {
  const { write, clean, kept } = await logWith({
    pods: {
      ...budget(100),
      'budget.yields.to': 'system',
      'pattern.retention.bytes': String(80 * RECORD_BYTES),
    },
    system: { 'retention.bytes': String(50 * RECORD_BYTES) },
  });
  await write(PODS, 100);
  await write(A, 50);
  await clean();
  assert.deepEqual(kept(PODS, A), [80, 50]);
});
