import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecentStats, type Sampled } from '../../../../src/logger/metrics/stats.ts';

const at = (seconds: number) => ({ timeMs: 1_700_000_000_000 + seconds * 1000, monotonicMs: seconds * 1000 });
const member = { uid: 'u', peer: 'h:1', api: null, connected: true, end: 0 };
const leading = (commit: number): Sampled => ({
  role: 'leader',
  epoch: 3,
  commit,
  records: commit,
  members: [
    { ...member, id: 'logger-0', role: 'leader', lag: 0 },
    { ...member, id: 'logger-1', role: 'follower', lag: 5 },
    { ...member, id: 'logger-2', role: 'follower', lag: null },
  ],
});

test('quantiles are those of the interval', () => {
  const stats = new RecentStats();
  for (let ms = 1; ms <= 1000; ms += 1) stats.appended(ms / 1000);
  for (const seconds of [0, 1e-9, 3600]) stats.synced(seconds);
  for (const second of [0, 2]) stats.sample(leading(0), at(second));
  const [first, second] = stats.since(0).samples;
  const { count, p50Ms, p99Ms, maxMs } = first!.append!;
  assert.equal(count, 1000);
  for (const [found, expected] of [
    [p50Ms, 500],
    [p99Ms, 990],
    [maxMs, 1000],
    [first!.fsync!.maxMs, 3_600_000],
  ] as const)
    assert.ok(Math.abs(found - expected) <= expected / 50, `${found}, not ${expected}`);
  assert.deepEqual([first!.fsync!.count, first!.fsync!.p50Ms], [3, 0.001]);
  assert.equal(second!.append, null, 'what was taken does not count twice');
});

test('a sample covers the time since the previous one', () => {
  const stats = new RecentStats();
  stats.sample(leading(100), at(0));
  stats.stored(4000);
  stats.appended(0.002);
  stats.synced(0.001);
  stats.sample(leading(300), at(2));
  const [, sample] = stats.since(0).samples;
  assert.equal(sample?.recordsPerSecond, 100);
  assert.equal(sample?.bytesPerSecond, 2000);
  assert.equal(sample?.append?.count, 1);
  assert.ok(Math.abs(sample!.fsync!.maxMs - 1) < 0.02);
  assert.deepEqual(sample?.lag, { 'logger-1': 5, 'logger-2': null });
  stats.sample(leading(300), at(4));
  const still = stats.since(0).samples.at(-1);
  assert.deepEqual(
    [still?.recordsPerSecond, still?.bytesPerSecond, still?.append, still?.fsync],
    [0, 0, null, null],
  );
});

test('the rate counts the records of topics, not the commands between them', () => {
  const stats = new RecentStats();
  stats.sample(leading(100), at(0));
  stats.sample({ ...leading(500), records: 110 }, at(2));
  assert.partialDeepStrictEqual(stats.since(0).samples.at(-1), { commit: 500, recordsPerSecond: 5 });
});

test('a follower knows the commit, but not the leader’s bytes and followers', () => {
  const stats = new RecentStats();
  stats.sample({ ...leading(0), role: 'follower' }, at(0));
  stats.sample({ ...leading(50), role: 'follower' }, at(2));
  const sample = stats.since(0).samples.at(-1);
  assert.equal(sample?.recordsPerSecond, 25);
  assert.equal(sample?.bytesPerSecond, null);
  assert.deepEqual(sample?.lag, {});
});

test('the ring is limited, and returns only newer samples', () => {
  const stats = new RecentStats();
  for (let second = 0; second < 1000; second += 2) stats.sample(leading(second), at(second));
  const { samples, maxSamples } = stats.since(0);
  assert.equal(samples.length, maxSamples);
  const last = samples.at(-1)!;
  assert.equal(last.commit, 998);
  assert.deepEqual(stats.since(last.time).samples, []);
  assert.equal(stats.since(last.time - 1).samples.length, 1);
});

test('samples have different times even if the clock is set back', () => {
  const stats = new RecentStats();
  stats.sample(leading(0), at(10));
  stats.sample(leading(0), { timeMs: at(5).timeMs, monotonicMs: 12_000 });
  const [first, second] = stats.since(0).samples;
  assert.equal(second!.time, first!.time + 1);
});
