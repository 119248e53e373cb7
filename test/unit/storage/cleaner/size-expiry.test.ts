// Merging, packing and compaction make no record expire earlier than it would without them, and do not fill the volume.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch } from '../../../../src/common/batch/index.ts';
import { Cleaner, DEFAULT_SIZES } from '../../../../src/storage/cleaner/index.ts';
import { FORMAT } from '../../../../src/storage/log/index.ts';
import { cleanedLog } from '../../../support/cleaned-log.ts';
import { Random, SEED } from '../../../support/random.ts';

const SEGMENT_BYTES = 64_000;
const MAX_BYTES = 16 * SEGMENT_BYTES;
const PACK_BYTES = 32_000;
const SIZES = {
  ...DEFAULT_SIZES,
  packBytes: PACK_BYTES,
  reclaimMinBytes: PACK_BYTES,
  mergedBytes: PACK_BYTES / 2,
  mergeMinBytes: PACK_BYTES / 2,
  compactionLagMs: 0,
  restFactor: 0,
};
const NOISE = new Random(0).bytes(500_000);
const MERGE = { afterMs: 0, getsLines: () => false };
const ZSTD = { 'compression.type': 'zstd' };
const TOPICS = [
  { name: 'plain' },
  { name: 'quiet' },
  { name: 'merged', settings: ZSTD },
  { name: 'compacted', settings: { 'cleanup.policy': 'compact' }, isKept: true },
  { name: 'for ever', settings: { 'retention.ms': '-1' }, isKept: true },
  { name: 'short', settings: { 'retention.ms': '20000' }, isKept: true },
].map((topic, at) => ({ settings: {}, ...topic, number: at + 1 }));
const [PLAIN, QUIET, MERGED] = TOPICS;

/** A log with all these topics, and a list of what clients have appended. */
async function sharedLog(random: Random, maxAgeMs = 0) {
  const { log, clock, replicated, appends, add } = await cleanedLog({ segmentSizeBytes: SEGMENT_BYTES });
  await appends.command({ format: FORMAT.packs });
  for (const { number, settings } of TOPICS) {
    const [id, entries] = [String(number), Object.entries(settings)];
    await appends.command({ create: { name: id, id, numbers: [number], settings: entries } });
  }
  const retention = { maxBytes: MAX_BYTES, maxAgeMs };
  const cleaner = new Cleaner({ log, replicated, appends, sizes: SIZES });
  const appended = [];
  const firstOf = ({ number }) => log.partition(log.tables.placeOf(number)).first;
  const free = async (): Promise<void> => {
    await log.deleteBelow(log.tables.committed.packs.floor.offset);
    await log.measureCapacity();
  };
  const jobs = {
    merge: () => cleaner.merge(MERGE, retention),
    compact: () => cleaner.compact(retention),
    expire: () => cleaner.expire(retention),
    reclaim: () => cleaner.reclaim(retention),
  };
  // As in a logger, a segment goes soon after the command that allows it, also in the middle of a round.
  const { command } = appends;
  appends.command = (...commands) => command(...commands).then(free);
  return {
    log,
    cleaner,
    jobs,
    firstOf,
    /** `noise` is the share of the value that does not compress. */
    async append(topic, noise: number): Promise<number> {
      clock.nowMs += 100;
      const value = Buffer.alloc(2000 + random.below(5000), '.');
      const from = random.below(NOISE.length - value.length);
      NOISE.copy(value, 0, from, from + Math.floor(noise * value.length));
      const record = { key: Buffer.from(String(random.below(20))), value };
      const offset = log.tables.endOf(topic.number);
      const { length } = await add(
        encodeBatch([record], { timestampMs: clock.nowMs, producer: null, topic: topic.number }),
      );
      appended.push({ topic, offset, sizeBytes: length, timeMs: clock.nowMs });
      return length;
    },
    /** Without rewriting, a record goes once it is too old, or newer records and those that other topics still keep fill the limit. */
    earlyLoss(): string | null {
      const firsts = new Map(TOPICS.map((topic) => [topic, firstOf(topic)]));
      const isGone = ({ topic, offset }) => offset < firsts.get(topic);
      const isYoung = ({ timeMs }) => maxAgeMs === 0 || timeMs >= clock.nowMs - maxAgeMs;
      const at = appended.findLastIndex((one) => !one.topic.isKept && isGone(one) && isYoung(one));
      const counted = appended.filter((one, index) => index > at || (one.topic.isKept && !isGone(one)));
      const sizeBytes = counted.reduce((sum, one) => sum + one.sizeBytes, 0);
      if (at < 0 || sizeBytes >= MAX_BYTES) return null;
      return `record ${appended[at].offset} of "${appended[at].topic.name}" went for ${sizeBytes} bytes`;
    },
  };
}

/** Appends three times the limit to a random mix of topics, between random jobs. */
async function churn(shared, random: Random, check: () => void): Promise<void> {
  const noise = random.pick([0.05, 0.5, 0.8]);
  const weights = [random.below(30), 1, random.pick([0, 5, 60]), random.below(10), 1, random.below(30)];
  const lots = TOPICS.flatMap((topic, at) => Array(weights[at]).fill(topic));
  for (let sentBytes = 0; sentBytes < 3 * MAX_BYTES;) {
    for (let count = random.below(8); count >= 0; count -= 1)
      sentBytes += await shared.append(random.pick(lots), noise);
    const { merge, compact, expire, reclaim } = shared.jobs;
    for (const job of [...[merge, compact, expire].filter(() => random.chance(0.4)), reclaim]) {
      await job();
      check();
    }
  }
}

const seeds = (count: number): number[] =>
  Array.from({ length: Number(process.env.SEEDS ?? count) }, (_, at) => SEED + 5 * at);

for (const seed of seeds(3))
  test(`no record expires early, and the files stay near the limit (SEED=${seed} SEEDS=1)`, async () => {
    const random = new Random(seed);
    const shared = await sharedLog(random, random.pick([0, 0, 40_000]));
    await churn(shared, random, () => {
      assert.equal(shared.earlyLoss(), null);
      const { sizeBytes } = shared.log;
      assert.ok(sizeBytes < (8 / 7) * MAX_BYTES + 4 * SEGMENT_BYTES, `the log has ${sizeBytes} bytes`);
    });
    assert.ok(shared.cleaner.figures.packedBytes > 0);
  });

for (const seed of seeds(1))
  test(`a volume with little room for copies refuses no append (SEED=${seed} SEEDS=1)`, async () => {
    const random = new Random(seed);
    const shared = await sharedLog(random);
    shared.log.limitToFollowers(MAX_BYTES + 5 * SEGMENT_BYTES);
    await churn(shared, random, () => assert.equal(shared.log.full, false));
    assert.ok(shared.cleaner.figures.packedBytes > 0);
  });

for (const [volume, spareBytes] of [
  ['a large volume', Infinity],
  ['a volume with little room for copies', 5 * SEGMENT_BYTES],
])
  for (const [whose, every] of [
    ['most', 1],
    ['a few', 6],
  ])
    test(`on ${volume}, merging ${whose} of the records of a log below its size deletes none`, async () => {
      const shared = await sharedLog(new Random(SEED));
      const { log, jobs, append, cleaner, firstOf } = shared;
      for (let count = 0; log.sizeBytes < 0.99 * MAX_BYTES; count += 1)
        await append(count % 10 === 0 ? QUIET : count % every === 0 ? MERGED : PLAIN, 0.75);
      log.limitToFollowers(MAX_BYTES + spareBytes);
      for (let round = 0; round < 20; round += 1)
        for (const job of [jobs.merge, jobs.expire, jobs.reclaim]) await job();
      assert.ok(cleaner.figures.mergeSavedBytes > 0);
      assert.deepEqual(TOPICS.map(firstOf), [0, 0, 0, 0, 0, 0]);
    });
