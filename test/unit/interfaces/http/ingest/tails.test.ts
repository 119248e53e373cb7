// How much of earlier leaders' records a leader reads in order to find repeated lines.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch } from '../../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../../src/common/errors.ts';
import { Tails } from '../../../../../src/interfaces/http/ingest/repeats/tails.ts';

const INHERITED = 100;
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, at) => from + at);

function batchAt(offset: number): Buffer {
  const batch = encodeBatch([{ value: Buffer.from('line') }], { timestampMs: 1000 * offset, producer: null });
  batch.writeBigInt64BE(BigInt(offset));
  return batch;
}

/** One record a second. Those from INHERITED on are of the present epoch. */
const logWith = (changed = {}) => ({
  localFirst: 0,
  offsets: { commit: INHERITED + 10 },
  endOfEpoch: async () => ({ end: INHERITED }),
  offsetAt: async (timeMs: number) => Math.ceil(timeMs / 1000),
  readBatches: async (offset: number) => range(offset, offset + 7).map(batchAt),
  ...changed,
});

/** Gives the offsets that are read for a line of some second. Each batch counts as one byte. */
function readerWith(budget = {}) {
  const offsets: number[] = [];
  async function add({ baseOffset }): Promise<number> {
    offsets.push(baseOffset);
    return 1;
  }
  const tails = new Tails(2, { records: 1000, bytes: 1000, ...budget }, () => ({ add, finish: () => null }));
  return async (log, second: number): Promise<number[]> => {
    await tails.load(log, 1000 * second);
    return offsets.splice(0);
  };
}

test("each inherited record is read once, far enough back for a node's clock that is 20 s ahead", async () => {
  const log = logWith();
  const readFor = readerWith();
  assert.deepEqual(await readFor(log, 90), range(60, INHERITED));
  assert.deepEqual(await readFor(log, 80), []);
  assert.deepEqual(await readFor(log, 79), range(49, 60));
});

test('records that may still be cut off are not read, and not given up', async () => {
  const log = logWith({ offsets: { commit: INHERITED - 1 } });
  const readFor = readerWith();
  await assert.rejects(readFor(log, 90), { code: 'not-ready' });
  log.offsets.commit = INHERITED;
  assert.deepEqual(await readFor(log, 90), range(60, INHERITED));
});

test('the partitions share the budget', async () => {
  const fewRecords = readerWith({ records: 20 });
  assert.deepEqual(await fewRecords(logWith(), 90), range(90, INHERITED));
  assert.deepEqual(await fewRecords(logWith(), 90), range(95, INHERITED));
  const fewBytes = readerWith({ bytes: 3 });
  assert.equal((await fewBytes(logWith(), 90)).length, 3);
  assert.deepEqual(await fewBytes(logWith(), 90), []);
});

test('new lines wait neither for a bucket nor for lost records', async () => {
  assert.deepEqual(await readerWith()(logWith({ localFirst: 97 }), 90), range(97, INHERITED));
  const readBatches = () => Promise.reject(new LoggerError('offset-gone'));
  assert.deepEqual(await readerWith()(logWith({ readBatches }), 90), []);
});
