// Expiry among topics with different limits: each goes by its own, and a failure in the middle of a round costs none a record.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch } from '../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../src/common/errors.ts';
import { FORMAT } from '../../../../src/storage/log/index.ts';
import { FailingCall } from '../../../support/failing-calls.ts';
import { keptLog, MINUTE_MS } from '../../../support/kept-log.ts';
import { savedLog } from '../../../support/saved-log.ts';

const RECORDS = 6;
/** Between two rounds. The bucket is then asked again, and the budgets' allowances apply. */
const REST_MS = 20_000;
const batchOf = (topic: number, timestampMs: number) =>
  encodeBatch([{ value: Buffer.alloc(4000) }], { timestampMs, producer: null, topic });
const records = (count: number): string => String(count * batchOf(0, 0).length);

/** Each topic gets six records, which are six minutes to one minute old. The number is how many it loses. */
const TOPICS = {
  aged: [{ 'retention.ms': String(5 * MINUTE_MS + 59_000) }, 1],
  sized: [{ 'retention.bytes': records(4) }, 2],
  forever: [{ 'retention.ms': '-1' }, 0],
  small: [{ 'budget.bytes': records(6) }, 3],
  'small.a': [{ 'budget.topic': 'small' }, 3],
  large: [{ 'budget.bytes': records(10) }, 1],
  'large.a': [{ 'budget.topic': 'large' }, 1],
  // These two fit, although one has more than an equal part.
  roomy: [{ 'budget.bytes': records(8) }, 0],
  'roomy.quiet': [{ 'budget.topic': 'roomy' }, 0],
  unlimited: [{ 'budget.bytes': '-1' }, 0],
  'unlimited.a': [{ 'budget.topic': 'unlimited', 'retention.bytes': records(2) }, 4],
  tight: [{ 'budget.bytes': records(4), 'retention.bytes': records(1) }, 5],
};
const LOST = Object.values(TOPICS).map(([, lost]) => lost);
const NUMBERS = LOST.map((_, at) => at + 1);
/** It gets only the first record. */
const QUIET = Object.keys(TOPICS).indexOf('roomy.quiet') + 1;

/** `afterEach` follows each round of records. */
async function fill({ log, command, append, pass, afterEach = async () => {} }) {
  const creations = Object.entries(TOPICS).map(([name, [settings]], at) => ({
    create: { name, id: name, numbers: [at + 1], settings: Object.entries(settings) },
  }));
  await command({ format: FORMAT.pods }, ...creations);
  for (let round = 0; round < RECORDS; round += 1) {
    for (const number of NUMBERS) if (number !== QUIET || round === 0) await append(number);
    await afterEach();
    pass(MINUTE_MS);
  }
  return () => NUMBERS.map((number) => log.partition(log.tables.placeOf(number)).first);
}

async function onVolume(failing: FailingCall) {
  const kept = await keptLog();
  const { log, clock, appends, add } = kept;
  const pass = (ms: number) => (clock.nowMs += ms);
  const lost = await fill({
    log,
    command: appends.command,
    append: (number) => add(batchOf(number, clock.nowMs)),
    pass,
  });
  const partition = log.partition.bind(log);
  log.partition = (place) =>
    failing.in(partition(place), ['read', 'readStored', 'bytesFrom', 'offsetAtTime']);
  Object.defineProperty(log, 'layout', { value: failing.in(log.layout, ['bytesFrom', 'offsetKeeping']) });
  return { lost, expire: () => kept.expire(), rest: () => pass(REST_MS) };
}

async function inBucket(failing: FailingCall) {
  const { log, clock, command, appendBatch, save, cleaner } = await savedLog();
  const pass = (ms: number) => (clock.ms += ms);
  const lost = await fill({
    log,
    command,
    append: (number) => appendBatch(batchOf(number, clock.ms)),
    pass,
    afterEach: save,
  });
  const partition = log.partition.bind(log);
  log.partition = (place) => failing.in(partition(place), ['savedStart', 'savedBytes']);
  const expire = () => cleaner.expireSaved({ maxBytes: 0, maxAgeMs: 0, bucketAgeMs: 0 });
  return { lost, expire, rest: () => pass(REST_MS) };
}

for (const [where, open, error, isReported] of [
  ['on the volume', onVolume, new Error('unreadable'), true],
  ['in a bucket that is away', inBucket, new LoggerError('bucket-unavailable'), true],
  // The bucket reports damage itself.
  ['in a damaged bucket', inBucket, new LoggerError('bucket-damaged'), false],
])
  test(`${where}, no failed read costs a record, and the next round does the rest`, async () => {
    for (let calls = 0; ; calls += 1) {
      const failing = new FailingCall(error);
      const { lost, expire, rest } = await open(failing);
      failing.left = calls;
      const failure = await expire().catch((thrown) => thrown);
      if (!failing.hasFailed) {
        assert.deepEqual([failure, lost()], [undefined, LOST]);
        assert.ok(calls > NUMBERS.length);
        break;
      }
      assert.equal(failure, isReported ? error : undefined);
      assert.ok(
        lost().every((count, at) => count <= LOST[at]),
        `call ${calls} failed, and they lost ${lost()}`,
      );
      rest();
      await expire();
      assert.deepEqual(lost(), LOST, `call ${calls} had failed`);
    }
  });
