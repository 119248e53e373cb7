import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recordsOf } from '../../../../../src/common/batch/index.ts';
import type { Log } from '../../../../../src/storage/log/index.ts';
import {
  appendMany,
  assertBytes,
  count,
  freshLog,
  hold,
  nextBatch,
  openOn,
  readAll,
} from '../../../../support/log-fixture.ts';

/** Forty batches in five segments. The last two or three segments are in memory. */
async function longLog() {
  const { log, disk } = await freshLog();
  const batches = appendMany(log, 40, 6000);
  await log.sync();
  assert.equal(log.segmentCount, 4);
  assert.equal(log.readRecent(30, { maxBytes: 1, below: 40 }), null);
  return { log, disk, batches };
}

const offsetsOf = (buffers: readonly Buffer[]): number[] =>
  [...recordsOf(buffers)].map(({ offset }) => offset);

test('reads start at any offset, in memory or on disk, and continue from there', async () => {
  const { log, batches } = await longLog();
  for (let offset = 0; offset < 40; offset += 1) {
    const read = await log.read(offset, { maxBytes: 1, below: 40 });
    assertBytes(read, batches.slice(offset, offset + 1));
  }
  assertBytes(await readAll(log), batches);
});

test('a read returns whole batches: at least one, up to about maxBytes, none above `below`', async () => {
  const { log } = await longLog();
  const read = async (maxBytes: number, below: number) => offsetsOf(await log.read(3, { maxBytes, below }));
  assert.deepEqual(await read(1, 40), [3]);
  assert.deepEqual(await read(12_200, 40), [3, 4]);
  assert.deepEqual(await read(1e6, 40), [3, 4, 5, 6, 7, 8, 9], 'up to the end of the segment');
  assert.deepEqual(await read(1e6, 6), [3, 4, 5]);
  assert.deepEqual(await read(1e6, 3), []);
});

test('a batch with many records is found by any of its offsets, and is returned whole or not at all', async () => {
  const { log } = await freshLog({ recentBytes: 0 });
  appendMany(log, 2);
  log.append([nextBatch(log, { values: ['a', 'b', 'c', 'd'] })]);
  appendMany(log, 2);
  await log.sync();
  for (const offset of [2, 3, 5]) {
    assert.deepEqual(offsetsOf(await log.read(offset, { maxBytes: 1, below: 8 })), [2, 3, 4, 5]);
    assert.deepEqual(await log.read(offset, { maxBytes: 1e6, below: 5 }), []);
  }
});

test('batches larger than a chunk are returned whole', async () => {
  const { log } = await freshLog({ recentBytes: 0, segmentSizeBytes: 2 ** 20 });
  const batches = appendMany(log, 10, 100_000);
  await log.sync();
  for (const offset of [0, 4, 9]) {
    const read = await log.read(offset, { maxBytes: 1, below: 10 });
    assertBytes(read, batches.slice(offset, offset + 1));
  }
  assert.deepEqual(offsetsOf(await log.read(2, { maxBytes: 350_000, below: 10 })), [2, 3, 4]);
});

test('a large batch is found without reading the one before it', async () => {
  const { log, disk } = await freshLog({ recentBytes: 0, segmentSizeBytes: 2 ** 20 });
  const values = ['a', 'b'].map((letter) => letter.repeat(50_000));
  for (let batch = 0; batch < 8; batch += 1) log.append([nextBatch(log, { values })]);
  await log.sync();
  const reads = count(disk, 'read', '.log');
  assert.deepEqual(offsetsOf(await log.read(6, { maxBytes: 250_000, below: 16 })), [6, 7, 8, 9]);
  assert.equal(reads(), 1);
});

test('large and small batches in any order are found', async () => {
  const { log } = await freshLog({ recentBytes: 0, segmentSizeBytes: 2 ** 20 });
  const sizes = [10, 50_000, 10, 10, 50_000, 50_000, 10, 5000, 10, 50_000, 10];
  const batches = sizes.flatMap((sizeBytes) => appendMany(log, 1, sizeBytes));
  await log.sync();
  for (const [offset, batch] of batches.entries())
    assertBytes(await log.read(offset, { maxBytes: 1, below: log.end }), [batch]);
});

test('unwritten batches are read from memory', async () => {
  const { log, disk } = await freshLog({ recentBytes: 0 });
  const write = hold(disk, 'write', '.log');
  const batches = appendMany(log, 5);
  await write.arrived;
  assertBytes(await log.read(0, { maxBytes: 1e6, below: 5 }), batches);
  assertBytes(log.readRecent(2, { maxBytes: 1e6, below: 5 }) ?? [], batches.slice(2));
  write.release();
  await log.sync();
  assert.equal(log.readRecent(2, { maxBytes: 1e6, below: 5 }), null);
});

test('recent batches are read without the disk', async () => {
  const { log, disk } = await longLog();
  const reads = count(disk, 'read');
  assert.deepEqual(offsetsOf(await log.read(39, { maxBytes: 1e6, below: 40 })), [39]);
  assert.equal(reads(), 0);
});

test('a read at the end returns nothing; a read beyond it or below the first offset fails', async () => {
  const { log } = await longLog();
  const limits = { maxBytes: 1, below: 100 };
  assert.deepEqual(log.readRecent(40, limits), []);
  assert.deepEqual(await log.read(40, limits), []);
  await assert.rejects(log.read(41, limits), { code: 'offset-out-of-range' });
  assert.throws(() => log.readRecent(41, limits), { code: 'offset-out-of-range' });
  await log.deleteBelow(10);
  await assert.rejects(log.read(9, limits), { code: 'offset-gone', extra: { first: 10 } });
  assert.throws(() => log.readRecent(9, limits), { code: 'offset-gone' });
});

test('a segment that is deleted during a read is reported as gone, not as damaged', async () => {
  const { log, disk } = await longLog();
  const open = hold(disk, 'open', '.log');
  const read = log.read(2, { maxBytes: 1, below: 40 });
  await open.arrived;
  await log.deleteBelow(20);
  open.release();
  await assert.rejects(read, { code: 'offset-gone' });
});

test('reads of a segment share an open file, and only a few files stay open', async () => {
  const { log, disk } = await freshLog({ recentBytes: 0 });
  appendMany(log, 120, 6000);
  await log.sync();
  const [opens, closes] = [count(disk, 'open', '.log'), count(disk, 'close', '.log')];
  await readAll(log);
  assert.deepEqual([log.segmentCount, opens(), closes()], [12, 12, 4]);
});

const ENDINGS = {
  retention: (log) => log.deleteBelow(20),
  truncation: (log) => log.truncate(5),
  closing: (log) => log.close(),
};

for (const [name, end] of Object.entries(ENDINGS))
  test(`${name} leaves no file of a read open, whether that read has ended or not`, async () => {
    const { log, disk } = await longLog();
    const [opens, closes] = [count(disk, 'open', '10.log'), count(disk, 'close', '10.log')];
    const limits = { maxBytes: 1, below: 40 };
    const held = hold(disk, 'read', '10.log');
    const slow = log.read(12, limits).catch(() => {});
    await held.arrived;
    await log.read(12, limits);
    await end(log);
    held.release();
    await slow;
    assert.deepEqual([opens(), closes()], [2, 2]);
  });

test('damaged bytes are not returned', async () => {
  const { log, disk } = await longLog();
  disk.flipBit('/data/log/00000000000000000000.log', 6100);
  const limits = { maxBytes: 1, below: 40 };
  assert.deepEqual(offsetsOf(await log.read(0, limits)), [0]);
  await assert.rejects(log.read(1, limits), { code: 'log-damaged' });
  assert.deepEqual(offsetsOf(await log.read(2, limits)), [2]);
});

test('with a missing or wrong index, reads still succeed', async () => {
  const { disk, batches } = await longLog();
  const index = '/data/log/00000000000000000000.index';
  const entry = disk.content(index).readInt32BE(4);
  for (const position of [entry + 1, entry + 6069, 61_000]) {
    const misleading = Buffer.alloc(8);
    misleading.writeInt32BE(1, 0);
    misleading.writeInt32BE(position, 4);
    disk.overwrite(index, misleading);
    disk.kill();
    const again = await openOn(disk);
    assertBytes(await readAll(again.log), batches);
    assert.equal(await again.log.offsetAt(4), 3);
  }
});

/** Finds the first record at or after a timestamp by a linear search. */
async function linearSearchIn(log: Log): Promise<(timestampMs: number) => number> {
  const records = [...recordsOf([await readAll(log)])];
  return (timestampMs) => records.find((record) => record.timestampMs >= timestampMs)?.offset ?? log.end;
}

test('a timestamp leads to the first record at or after it', async () => {
  for (const recentBytes of [0, 16 * 1024, 2 ** 30]) {
    const { log, disk } = await freshLog({ recentBytes });
    for (let index = 0; index < 60; index += 1) {
      const timestampMs = 10 * Math.floor(index / 3);
      log.append([nextBatch(log, { timestampMs, values: ['a', 'x'.repeat(4500)] })]);
    }
    for (const state of ['unwritten', 'written', 'opened'] as const) {
      if (state === 'written') await log.sync();
      if (state === 'opened') disk.kill();
      const subject = state === 'opened' ? (await openOn(disk)).log : log;
      const slowOffsetAt = await linearSearchIn(subject);
      for (let timestampMs = -5; timestampMs <= 200; timestampMs += 5)
        assert.equal(await subject.offsetAt(timestampMs), slowOffsetAt(timestampMs), `${timestampMs} ms`);
    }
  }
});

test('an empty log has no timestamps', async () => {
  const { log } = await freshLog();
  assert.equal(await log.offsetAt(0), 0);
});
