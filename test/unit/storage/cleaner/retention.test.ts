// Which records each setting of a topic or of the log lets go, and who may decide that.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoggerError } from '../../../../src/common/errors.ts';
import { FORMAT } from '../../../../src/storage/log/index.ts';
import { keptLog, MINUTE_MS, overtake } from '../../../support/kept-log.ts';

const FOR_EVER = { 'retention.ms': '-1' };
const SEGMENTS = { segmentSizeBytes: 1000 };
const ROUNDS = 6;

/** Two records a minute, the last ones a minute ago. Another topic makes the cleaner decide. */
async function agedLog(settings, options = {}) {
  const kept = await keptLog(settings, options);
  await kept.create(1, FOR_EVER);
  let batchBytes = 0;
  for (let round = 0; round < ROUNDS; round += 1) {
    batchBytes = await kept.put(['a', 'b'], { valueBytes: 400 });
    kept.clock.nowMs += MINUTE_MS;
  }
  return Object.assign(kept, { batchBytes });
}

const minutes = (count: number) => ({ 'retention.ms': String(count * MINUTE_MS) });
const BOTH = { 'cleanup.policy': 'compact,delete' };
const LOG_AGE = { maxAgeMs: 2 * MINUTE_MS };

for (const [rule, settings, retention, first] of [
  ['retention.ms removes what is older, and no record of exactly that age', minutes(2), {}, 8],
  ['retention.ms of 0 removes everything', minutes(0), {}, 12],
  ['retention.bytes of 0 removes everything', { 'retention.bytes': '0' }, {}, 12],
  [
    'the stricter of two limits holds, if that is the size',
    { ...minutes(4), 'retention.bytes': '1' },
    {},
    11,
  ],
  [
    'the stricter of two limits holds, if that is the age',
    { ...minutes(1), 'retention.bytes': '4000' },
    {},
    10,
  ],
  ["a topic's retention.ms replaces the log's age", minutes(4), LOG_AGE, 4],
  ["a topic's retention.ms replaces the log's size", minutes(4), { maxBytes: 1 }, 4],
  ['retention.ms of -1 keeps everything', FOR_EVER, { ...LOG_AGE, maxBytes: 1 }, 0],
  ["a topic with only retention.bytes has the log's age", { 'retention.bytes': '-1' }, LOG_AGE, 8],
  ['a topic with only retention.bytes has no age if the log has none', { 'retention.bytes': '-1' }, {}, 0],
  ["a compacted topic does not have the log's age", BOTH, LOG_AGE, 0],
  ['a topic that compacts and deletes has its own age', { ...BOTH, ...minutes(2) }, {}, 8],
  [
    'a topic that only compacts has no limits',
    { 'cleanup.policy': 'compact', ...minutes(0), 'retention.bytes': '0' },
    {},
    0,
  ],
  ['a topic without settings keeps everything if the log does', {}, {}, 0],
  ["a topic without settings loses the segments that are beyond the log's age", {}, LOG_AGE, 7],
  ["a topic without settings loses the segments that are beyond the log's size", {}, { maxBytes: 2000 }, 7],
])
  test(rule, async () => {
    const kept = await agedLog(settings, SEGMENTS);
    await kept.expire(retention);
    assert.equal(kept.partition().first, first);
    const { end } = kept.log;
    await kept.expire(retention);
    assert.equal(kept.log.end, end, 'a second round appends nothing');
  });

for (const [where, packedBelow] of [
  ['segments', 0],
  ['packs and segments', 7],
  ['packs', 12],
])
  test(`retention.bytes keeps the fewest batches that have that size, in ${where}`, async () => {
    const kept = await keptLog(FOR_EVER, SEGMENTS);
    const batches = await kept.write(12, 200);
    const { length } = batches[0];
    for (let from = 0; from < packedBelow; from += 4) {
      const to = Math.min(from + 4, packedBelow);
      const copies = batches.slice(from, to).map((batch, at) => {
        const copy = Buffer.from(batch);
        copy.writeBigInt64BE(BigInt(from + at));
        return copy;
      });
      await kept.pack(from, to, copies);
    }
    for (let count = 12; count > 0; count -= 1)
      for (const sizeBytes of [count * length, (count - 1) * length + 1]) {
        await kept.configure({ 'retention.bytes': String(sizeBytes) });
        await kept.expire();
        assert.equal(kept.partition().first, 12 - count, `${sizeBytes} bytes`);
      }
  });

test('a partition that fitted its size is looked at again when it grows', async () => {
  const kept = await keptLog({ 'retention.bytes': '1' });
  for (const first of [0, 1, 2]) {
    await kept.put(['a']);
    await kept.expire();
    assert.equal(kept.partition().first, first);
  }
});

test('a smaller retention.bytes holds, although it arrived while a round went by the larger one', async () => {
  const kept = await keptLog({ 'retention.bytes': '100000' });
  await kept.create(1, { 'retention.bytes': '100000' });
  for (const topic of [0, 1]) await kept.put(['a', 'b'], { topic });
  const configure = { id: '1', settings: [['retention.bytes', '1']], replace: true };
  overtake(kept.log.layout, 'bytesFrom', () => kept.appends.command({ configure }));
  await kept.expire();
  await kept.expire();
  assert.equal(kept.partition(1).first, 1);
});

for (const [whose, settings, retention] of [
  ["a topic's", minutes(2), {}],
  ["the log's", {}, LOG_AGE],
])
  test(`${whose} age is measured by the time that has certainly come`, async () => {
    const kept = await agedLog(settings, SEGMENTS);
    kept.lag.certainMs = ROUNDS * MINUTE_MS;
    await kept.expire(retention);
    assert.equal(kept.partition().first, 0);
  });

test('a record that is not committed does not expire, and does not push out a committed one', async () => {
  for (const [settings, first] of [
    [minutes(0), 2],
    [{ 'retention.bytes': '0' }, 2],
  ]) {
    const kept = await keptLog(settings);
    await kept.put(['a', 'b']);
    kept.putUncommitted('c');
    kept.clock.nowMs += MINUTE_MS;
    await kept.expire();
    assert.equal(kept.partition().first, first);
  }
});

for (const [when, change] of [
  ['is not committed yet', (kept, configure) => kept.runUncommitted({ configure })],
  [
    'overtakes the round',
    (kept, configure) => overtake(kept.appends, 'command', () => kept.appends.command({ configure })),
  ],
])
  test(`nothing expires by the old retention if a longer one ${when}`, async () => {
    const kept = await agedLog(minutes(1));
    change(kept, { id: null, settings: Object.entries(FOR_EVER), replace: true });
    await kept.expire();
    assert.equal(kept.partition().first, 0);
  });

test("the age of a deleted partition's records does not count for the next one with its number", async () => {
  const kept = await keptLog();
  await kept.create(1, minutes(60));
  await kept.put(['a'], { topic: 1 });
  await kept.expire();
  await kept.appends.command({ delete: '1' });
  await kept.create(1, minutes(60), 'next');
  await kept.put(['b'], { topic: 1 });
  await kept.expire();
  assert.deepEqual(await kept.found(1), ['0 b']);
  kept.clock.nowMs += 61 * MINUTE_MS;
  await kept.expire();
  assert.deepEqual(await kept.found(1), []);
});

for (const [limit, retention] of [
  ['age', LOG_AGE],
  ['size', { maxBytes: 2500 }],
])
  test(`the packs of a topic that gives up its settings go by the log's ${limit}`, async () => {
    const kept = await keptLog({ 'cleanup.policy': 'compact' }, SEGMENTS);
    await kept.put(['a', 'a', 'b']);
    await kept.compactAfter(MINUTE_MS);
    await kept.configure({});
    await kept.expire(retention);
    assert.deepEqual(await kept.found(), ['1 a', '2 b']);
    kept.clock.nowMs += 1.5 * MINUTE_MS;
    await kept.create(1, FOR_EVER);
    await kept.put([...'abcdefgh'], { topic: 1, valueBytes: 400 });
    await kept.expire(retention);
    assert.deepEqual(await kept.found(), []);
  });

test('what a quiet topic keeps is copied each time its segment goes, and stays the same', async () => {
  const kept = await keptLog({}, SEGMENTS);
  for (const topic of [1, 2]) await kept.create(topic, FOR_EVER);
  const expected: string[] = [];
  for (let round = 0; round < 4; round += 1) {
    for (const topic of [1, 2]) await kept.put([`k${round}`], { topic });
    expected.push(`${round} k${round}`);
    const { end } = kept.log;
    await kept.write(20, 400);
    await kept.reclaim({ maxBytes: 3000 });
    assert.ok(kept.log.first >= end, `the log begins at ${kept.log.first}, below ${end}`);
    assert.deepEqual([await kept.found(1), await kept.found(2)], [expected, expected]);
  }
});

test('a log whose records are all wanted is not copied, whether they are in packs or not', async () => {
  const kept = await keptLog(
    { 'cleanup.policy': 'compact' },
    { segmentSizeBytes: 10_000, sizes: { reclaimMinBytes: 2000 } },
  );
  await kept.put([...'abcdefghijklmnopqrstuvwxyz'], { valueBytes: 2000 });
  await kept.reclaim({ maxBytes: 1 });
  assert.equal(kept.log.first, 0);
  await kept.compactAfter(MINUTE_MS);
  await kept.reclaim();
  const { end } = kept.log;
  await kept.reclaim();
  assert.equal(kept.log.end, end);
  assert.equal((await kept.found()).length, 26);
});

test('reclaiming ends, although its own commands fill the segments', async ({ mock }) => {
  const kept = await keptLog({}, { segmentSizeBytes: 4000, sizes: { reclaimMinBytes: 1000 } });
  await kept.appends.command({ format: FORMAT.namespaces });
  await kept.create(2000, FOR_EVER);
  await kept.put(['a'], { topic: 2000 });
  await kept.write(20, 400);
  const { command } = kept.appends;
  const commands = mock.method(kept.appends, 'command', (...given) => {
    assert.ok(commands.mock.callCount() < 20, 'it does not end');
    return command.apply(kept.appends, given);
  });
  await kept.reclaim({ maxBytes: 1 });
  assert.ok(kept.log.first > 0);
  assert.deepEqual(await kept.found(2000), ['0 a']);
});

for (const [who, change] of [
  ['a follower', { role: { kind: 'follower' } }],
  ['a leader that has not committed in its epoch', { catchUp: 'behind' }],
])
  test(`${who} appends nothing`, async () => {
    const kept = await agedLog({ ...BOTH, ...minutes(2) }, SEGMENTS);
    Object.assign(kept.replicated, change);
    const { end } = kept.log;
    await kept.expire();
    await kept.reclaim({ maxBytes: 1 });
    await kept.compactAfter(MINUTE_MS);
    assert.equal(kept.log.end, end);
  });

test("a log whose topics have no settings is left to the log's retention, and gets no command", async () => {
  const kept = await keptLog({}, SEGMENTS);
  await kept.write(10, 400);
  const { end } = kept.log;
  await kept.expire({ maxBytes: 1 });
  await kept.reclaim({ maxBytes: 1 });
  assert.equal(kept.log.end, end);
});

test('topics may keep half of the log, and one that keeps little may go on up to three quarters', async () => {
  const kept = await keptLog();
  for (const topic of [1, 2]) await kept.create(topic, FOR_EVER);
  await kept.write(50);
  const sizeBytes = await kept.put([...'abcdefghi'], { topic: 1 });
  await kept.put(['a'], { topic: 2 });
  const refused = async (batches: number): Promise<number[]> => {
    await kept.expire({ maxBytes: batches * sizeBytes });
    return [0, 1, 2].filter((number) => kept.cleaner.lackOfRoom(number) instanceof LoggerError);
  };
  assert.deepEqual(
    [await refused(0), await refused(20), await refused(19), await refused(13)],
    [[], [], [1], [1, 2]],
  );
  await kept.appends.command({ delete: '1' });
  await kept.create(1, FOR_EVER, 'next');
  assert.equal(kept.cleaner.lackOfRoom(1), null, 'the number has passed on');
});
