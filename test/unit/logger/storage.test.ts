// Every job that deletes goes by the settings of a majority of the members, and not by those of its own logger.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch } from '../../../src/common/batch/index.ts';
import { realClock } from '../../../src/common/lib/clock.ts';
import { keepSettingsOf, MemberProfiles } from '../../../src/logger/agreements/member-settings.ts';
import { Storage } from '../../../src/logger/storage.ts';
import { NO_SETTINGS } from '../../../src/storage/log/index.ts';
import { leaderIn } from '../../support/bucket-leader.ts';
import { MemoryBucket } from '../../support/memory-bucket.ts';

const limits = (scale: number) => ({
  maxBytes: scale,
  maxAgeMs: 2 * scale,
  bucketAgeMs: 3 * scale,
  historyMs: 4 * scale,
});
const [SHORT, USUAL] = [1, 1000];
const ALL = { ...limits(0), historyMs: Infinity };

function settingsOf(scale: number, bucketUrl = 's3://logs/a') {
  const { maxBytes, maxAgeMs, bucketAgeMs, historyMs } = limits(scale);
  const config = {
    retentionBytes: maxBytes,
    retentionMs: maxAgeMs,
    bucketRetentionMs: bucketAgeMs,
    bucketHistoryMs: historyMs,
    bucketUrl,
  };
  return keepSettingsOf(config, bucketUrl === 'off' ? undefined : bucketUrl, {});
}

/** The leader of a log with a bucket. It is the first of the members; those without settings have not been heard. */
async function leaderAmong(t, settings) {
  const { log, parts } = await leaderIn(new MemoryBucket());
  const profiles = new MemberProfiles('0', () => Object.keys(settings));
  for (const [id, keeps] of Object.entries(settings)) if (keeps) profiles.heard(id, { maxFormat: 7, keeps });
  const replicated = { ...parts.replicated, retain: t.mock.fn() };
  const storage = new Storage(
    {
      log,
      replicated,
      clock: realClock,
      own: settings[0],
      members: () => profiles.keepSettings,
      mergeAfterMs: () => null,
      report() {},
    },
    t.signal,
  );
  const { cleaner, appends } = storage;
  const spies = {
    retain: replicated.retain,
    fitSegmentsTo: t.mock.method(log, 'fitSegmentsTo'),
    raiseFormat: t.mock.method(appends, 'raiseFormat', async () => {}),
    command: t.mock.method(appends, 'command', async () => {}),
  };
  for (const name of ['expire', 'expireSaved', 'reclaim', 'compact', 'merge'])
    spies[name] = t.mock.method(cleaner, name, async () => {});
  for (const job of storage.jobs()) await job.work();
  return { storage, given: (name: string) => spies[name].mock.calls.map((call) => call.arguments.at(-1)) };
}

for (const [what, scales, expected] of [
  ['one logger with short limits deletes by those of the others', [SHORT, USUAL, USUAL], limits(USUAL)],
  ['one logger with long limits deletes by those of the others', [USUAL, SHORT, SHORT], limits(SHORT)],
  ['a logger that has heard nobody deletes nothing', [SHORT, null, null], ALL],
  ['members that were not heard count as keeping all', [SHORT, SHORT, USUAL, null, null], limits(USUAL)],
])
  test(what, async (t) => {
    const { storage, given } = await leaderAmong(
      t,
      scales.map((scale) => scale && settingsOf(scale)),
    );
    for (const name of ['retain', 'expire', 'expireSaved', 'reclaim', 'compact', 'merge'])
      assert.deepEqual(given(name), [expected], name);
    assert.deepEqual(given('fitSegmentsTo'), [expected.maxBytes]);
    assert.equal(storage.bucketParts.historyMs(), expected.historyMs);
  });

test('the log leaves its bucket only once every member has been heard to want that', async (t) => {
  const off = settingsOf(USUAL, 'off');
  const commandsBeside = async (third) => (await leaderAmong(t, [off, off, third])).given('command');
  assert.deepEqual([await commandsBeside(null), await commandsBeside(settingsOf(USUAL))], [[], []]);
  assert.deepEqual(await commandsBeside(off), [{ leaveBucket: true }]);
});

test("a logger's bucket counts only if a majority has been heard to have it", async (t) => {
  const [own, other] = [settingsOf(USUAL), settingsOf(USUAL, 's3://other')];
  const countsBeside = async (...others) => {
    const { isWanted, isSharedStore } = (await leaderAmong(t, [own, ...others])).storage.bucketParts;
    return [isWanted(), isSharedStore()];
  };
  assert.deepEqual(await countsBeside(own, null), [true, true]);
  assert.deepEqual(await countsBeside(null, null), [false, false]);
  assert.deepEqual(await countsBeside(other, other), [false, false]);
});

test('with thousands of partitions the cleaner leaves out rounds, but not during a flood or on a tight volume', async (t) => {
  const { log, parts, command } = await leaderIn(new MemoryBucket());
  for (let from = 512; from < 3012; from += 500) {
    const numbers = Array.from({ length: 500 }, (_, at) => from + at);
    await command({ format: 9, create: { name: `t${from}`, id: `t${from}`, numbers } });
  }
  const more = {
    own: settingsOf(USUAL),
    members: () => [],
    limits: { appendTimeoutMs: 60_000 },
    onAppended() {},
  };
  const replicated = { ...parts.replicated, propose: async () => ({}) };
  const storage = new Storage({ log, replicated, clock: realClock, ...more }, t.signal);
  const { mock } = t.mock.method(storage.cleaner, 'expire', async () => {});
  const { work } = storage.jobs().find(({ name }) => name === 'Expiry');
  const runsIn = async (rounds: number): Promise<number> => {
    mock.resetCalls();
    for (let round = 0; round < rounds; round += 1) await work();
    return mock.callCount();
  };
  assert.equal(await runsIn(6), 2);
  const bytes = encodeBatch([{ value: Buffer.alloc(8 * 1024 * 1024) }], { timestampMs: 1, producer: null });
  await storage.appends.appendBatch({ bytes, count: 1, producer: null }, 512, NO_SETTINGS);
  assert.deepEqual([await runsIn(1), await runsIn(2)], [1, 0]);
  Object.defineProperty(log, 'isTight', { value: true });
  assert.equal(await runsIn(3), 3);
});
