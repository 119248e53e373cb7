// When compaction, merging and reclaiming rest, on a clock where each pack takes the same time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cleaner, DEFAULT_SIZES } from '../../../../src/storage/cleaner/index.ts';
import { keptLog, MINUTE_MS, NO_RETENTION } from '../../../support/kept-log.ts';

const SIZES = {
  ...DEFAULT_SIZES,
  packBytes: 8192,
  mergedBytes: 2048,
  mergeMinBytes: 1024,
  reclaimMinBytes: 1,
};
const PACK_MS = 10;
const KEYS = Array.from({ length: 200 }, (_, at) => `key-${at % 150}`);

/** An expired topic makes it pay to move the records of the default one. */
const reclaiming = (maxBytes: number) => [
  { 'retention.ms': '-1' },
  async (cleaner, kept) => {
    await kept.create(1, { 'retention.ms': '1' });
    await kept.put(KEYS, { topic: 1, valueBytes: 1500 });
    kept.clock.nowMs += MINUTE_MS;
    await cleaner.reclaim({ ...NO_RETENTION, maxBytes });
  },
];

const WORKS = {
  reclaiming: reclaiming(0),
  compaction: [{ 'cleanup.policy': 'compact' }, (cleaner) => cleaner.compact()],
  merging: [{ 'compression.type': 'zstd' }, (cleaner) => cleaner.merge({ afterMs: 1 })],
};

/** Clients append `appendedBytes` during each pack. */
async function rewrite([settings, work], appendedBytes: number, { isTight = false, packMs = PACK_MS } = {}) {
  const kept = await keptLog(settings);
  const { log, replicated, appends } = kept;
  await kept.put(KEYS, { valueBytes: 500 });
  kept.clock.nowMs += MINUTE_MS;
  Object.defineProperty(log, 'isTight', { value: isTight });
  const seen = { packs: 0, restsMs: [] };
  const clock = {
    now: () => seen.restsMs.reduce((sum, ms) => sum + ms, seen.packs * packMs),
    after(ms, resume) {
      seen.restsMs.push(ms);
      resume();
    },
  };
  const pack = (...given) => {
    seen.packs += 1;
    cleaner.noteAppend(appendedBytes);
    return appends.pack(...given);
  };
  const cleaner = new Cleaner({ log, replicated, appends: { ...appends, pack }, sizes: SIZES }, clock);
  await work(cleaner, kept);
  assert.ok(seen.packs > 0);
  return seen;
}

for (const [name, work] of Object.entries(WORKS)) {
  test(`beside a few appends, ${name} rests three times as long as each pack took, but at most a second`, async () => {
    const { packs, restsMs } = await rewrite(work, 10);
    assert.deepEqual(restsMs, Array(packs).fill(3 * PACK_MS));
    assert.deepEqual(new Set((await rewrite(work, 10, { packMs: MINUTE_MS })).restsMs), new Set([1000]));
  });

  test(`${name} does not rest without appends, if they could outrun it, or if space is short`, async () => {
    assert.deepEqual((await rewrite(work, 0)).restsMs, []);
    assert.deepEqual((await rewrite(work, 100_000)).restsMs, []);
    assert.deepEqual((await rewrite(work, 10, { isTight: true })).restsMs, []);
  });
}

test('reclaiming does not rest while the log is above its size', async () => {
  assert.deepEqual((await rewrite(reclaiming(100_000), 10)).restsMs, []);
});
