// When a follower copies the leader's blocks, and when it builds its own.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { test } from 'node:test';
import { stateOf } from '../../../../src/pod-logs/search/index.ts';
import { loggerOf, rows } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';

/** A block has about 400 lines, the tails may have about 130, and the leader is behind by 1,000. */
const SIZES = { blockBytes: 8000, tailBytes: 40, partBytes: 2000, firstRows: 5, unindexedRows: 8000 };
const COUNT = {
  query: 'paid',
  output: { kind: 'counts', by: { field: 'level', limit: 9 }, buckets: 1, span: [] },
};

const namesOf = (logger) => logger.files().map((path) => basename(path));
const lagOf = (logger): number => logger.engine.indexer.state.lag;

function clusterOf(t, partitions = 1, sizes = {}) {
  let nowMs = 1000;
  t.mock.method(performance, 'now', () => nowMs);
  const topic = new ModelTopic(partitions);

  function memberOf(ownSizes = {}) {
    const counts = { requests: 0, copiedRows: 0, parsedReads: 0 };
    // The check of a copy reads one batch, and a build asks for more.
    const read = (id, index, offset, maxBytes) => {
      if (maxBytes > 1) counts.parsedReads += 1;
      return topic.read(id, index, offset, maxBytes);
    };
    async function copyBlock(wanted) {
      if (cluster.leader === member) return null;
      counts.requests += 1;
      const part = (await cluster.leader?.engine.blockPart(wanted, 0)) ?? null;
      if (part === null || part === 'later') return part;
      counts.copiedRows += part.to - part.from;
      return cluster.change(Buffer.from(part.base64, 'base64'));
    }
    const logger = loggerOf(Object.assign(Object.create(topic), { read }), {
      sizes: { ...SIZES, ...sizes, ...ownSizes },
      copyBlock,
    });
    t.after(() => logger[Symbol.dispose]());
    const member = Object.assign(logger, {
      counts,
      wanted: [topic.topicId],
      update: (more = {}) =>
        logger.engine.indexer.updateIndex({
          partitions: topic.partitions.map(stateOf),
          wanted: member.wanted,
          isFollower: cluster.leader !== member,
          ...more,
        }),
    });
    return member;
  }

  const cluster = {
    topic,
    memberOf,
    leader: memberOf(),
    follower: memberOf(),
    change: (bytes) => bytes,
    append(lines, { only = topic.partitions.keys(), isCompacted = false } = {}) {
      const records = Array.from({ length: lines }, (_, at) => ({
        value: 'the order was paid',
        isCompacted: isCompacted && at === 1,
      }));
      for (const partition of only) topic.append([{ partition, laterMs: 1000, codec: 'none', records }]);
    },
    /** In each second, every partition gets so many lines. */
    async run(seconds, lines = 0, members = [cluster.leader, cluster.follower]) {
      for (let second = 0; second < seconds; second += 1) {
        nowMs += 1000;
        if (lines > 0) cluster.append(lines);
        for (const member of members) await member.update();
      }
    },
    /** Until the follower has the leader's blocks. It has built only its first ones. */
    async begin() {
      await cluster.run(3, 20);
      await cluster.run(10 + partitions);
      for (const key of Object.keys(cluster.follower.counts)) cluster.follower.counts[key] = 0;
      return cluster;
    },
    async assertWhole(member = cluster.follower) {
      await cluster.run(10 + partitions, 0, [cluster.leader, member].filter(Boolean));
      assert.partialDeepStrictEqual(member.engine.indexer.state, { lag: 0, problem: null });
      const matches = topic.partitions.flatMap(({ records }) => records).length;
      assert.partialDeepStrictEqual(await member.search(COUNT), { matches, readBytes: 0 });
    },
  };
  return cluster;
}

test('a follower parses no new line, and copies the index of each fewer than three times', async (t) => {
  const { leader, follower, run, assertWhole } = await clusterOf(t).begin();
  await run(100, 20);
  await assertWhole();
  assert.equal(follower.counts.parsedReads, 0);
  assert.deepEqual(namesOf(follower).slice(-3), namesOf(leader).slice(-3));
  assert.ok(follower.counts.copiedRows < 3 * 2000, `${follower.counts.copiedRows}`);
});

test('the tails of all partitions together stay small', async (t) => {
  const { leader, follower, run } = await clusterOf(t, 6).begin();
  for (let second = 0; second < 12; second += 1) {
    await run(1, 30);
    assert.ok(lagOf(follower) - lagOf(leader) <= 150, `${lagOf(follower)}`);
  }
  assert.equal(follower.counts.parsedReads, 0);
});

test('a small tail is copied after five minutes, although lines keep arriving', async (t) => {
  const { follower, run } = await clusterOf(t, 1, { tailBytes: 200 }).begin();
  await run(299, 1);
  assert.deepEqual([follower.counts.requests, lagOf(follower)], [0, 299]);
  await run(1, 1);
  assert.ok(lagOf(follower) <= 60 && follower.counts.parsedReads === 0);
});

test('a follower makes few requests in vain, however many partitions wait for the leader', async (t) => {
  const { follower, append, run, assertWhole } = await clusterOf(t, 30).begin();
  append(10);
  await run(10, 0, [follower]);
  assert.equal(follower.counts.requests, 80);
  await assertWhole();
  assert.equal(follower.counts.parsedReads, 0);
});

test('a live tail makes a follower copy at once, but not build', async (t) => {
  const { leader, follower, run } = await clusterOf(t).begin();
  await run(1, 40);
  assert.equal(lagOf(follower), 40);
  for (let second = 0; second < 20; second += 1) {
    await follower.search({ query: '', output: rows(1), isBackward: false });
    const { parsedReads } = follower.counts;
    await run(1, 40);
    assert.deepEqual([follower.counts.parsedReads, lagOf(follower)], [parsedReads, lagOf(leader)]);
  }
});

test('a follower that is searched builds its newest blocks, until five minutes after the last search', async (t) => {
  const { follower, run, assertWhole } = await clusterOf(t).begin();
  await follower.search(COUNT);
  await run(1, 3, [follower]);
  assert.deepEqual([lagOf(follower), follower.counts.requests], [0, 0]);
  await run(300);
  follower.counts.parsedReads = 0;
  await run(1, 3, [follower]);
  assert.deepEqual([lagOf(follower), follower.counts.parsedReads], [3, 0]);
  await assertWhole();
});

for (const [what, disturb] of Object.entries({
  'there is no leader': (cluster) => Object.assign(cluster, { leader: null }),
  'the leader does not index the topic': ({ leader }) => Object.assign(leader, { wanted: [] }),
  "the leader's volume is full": ({ leader }) => Object.assign(leader.volume, { freeBytes: 0 }),
  'the leader has stepped down': ({ leader }) => {
    const { update } = leader;
    leader.update = () => update({ isFollower: true, partitions: [] });
  },
}))
  test(`a follower builds its blocks if ${what}`, async (t) => {
    const cluster = await clusterOf(t).begin();
    disturb(cluster);
    await cluster.run(20, 40, [cluster.leader, cluster.follower].filter(Boolean));
    assert.equal(lagOf(cluster.follower), 0);
    await cluster.assertWhole();
  });

test('a follower waits for a slow leader, but not for one that is far behind', async (t) => {
  const { follower, run, assertWhole } = await clusterOf(t).begin();
  await run(10, 100, [follower]);
  assert.deepEqual([lagOf(follower), follower.counts.parsedReads], [1000, 0]);
  await run(1, 100, [follower]);
  assert.equal(lagOf(follower), 0);
  await run(60);
  await run(10, 100);
  await run(11);
  follower.counts.parsedReads = 0;
  await run(10, 100);
  assert.equal(follower.counts.parsedReads, 0);
  await assertWhole();
});

test('a follower builds the blocks that the leader has deleted for lack of room', async (t) => {
  const { leader, follower, run, assertWhole } = await clusterOf(t).begin();
  await run(10, 200);
  const { length } = leader.files();
  leader.volume.sizeBytes = 4 * leader.engine.indexer.state.sizeBytes;
  leader.volume.freeBytes = 0;
  await run(1);
  assert.ok(leader.files().length < length);
  follower.wipe();
  await assertWhole();
});

test('a block that is of no use is copied once in five minutes', async (t) => {
  const cluster = await clusterOf(t).begin();
  cluster.change = (bytes) => bytes.subarray(0, -1);
  await cluster.run(10, 200);
  assert.deepEqual([cluster.follower.counts.requests, lagOf(cluster.follower)], [1, 0]);
  cluster.change = (bytes) => bytes;
  await cluster.run(300);
  await cluster.run(1, 200);
  assert.ok(cluster.follower.counts.requests > 1);
  await cluster.assertWhole();
});

test('a copy that a search finds damaged is built, and not copied again', async (t) => {
  const cluster = await clusterOf(t).begin();
  cluster.change = (bytes) => bytes.fill(1, 220);
  await cluster.run(3, 200);
  await cluster.run(10);
  const { copiedRows } = cluster.follower.counts;
  assert.equal((await cluster.follower.search(COUNT)).matches, 660);
  await cluster.assertWhole();
  assert.equal(cluster.follower.counts.copiedRows, copiedRows);
});

test("a block beyond the follower's commit is not sent until the follower has its records", async (t) => {
  const { topic, leader, follower, append, run, assertWhole } = await clusterOf(t).begin();
  append(200);
  const partitions = topic.partitions.map(stateOf);
  await run(1, 10, [leader]);
  await follower.update({ partitions });
  assert.deepEqual(follower.counts, { requests: 1, copiedRows: 0, parsedReads: 0 });
  await assertWhole();
});

test('a follower builds the blocks of compacted records', async (t) => {
  const { topic, append, run, follower } = await clusterOf(t).begin();
  append(200, { isCompacted: true });
  topic.partition(0).compact();
  await run(10);
  assert.deepEqual([lagOf(follower), follower.counts.copiedRows], [0, 0]);
  assert.equal((await follower.search(COUNT)).matches, 259);
});

test('a new leader whose blocks are cut at other offsets costs a follower at most two of its own', async (t) => {
  const cluster = await clusterOf(t).begin();
  const { follower, run } = cluster;
  await run(15, 200);
  const before = namesOf(follower);
  cluster.leader = cluster.memberOf({ blockBytes: 5000 });
  await run(15, 200);
  await cluster.assertWhole();
  assert.deepEqual(namesOf(follower).slice(0, before.length - 2), before.slice(0, -2));
  assert.deepEqual(namesOf(follower).slice(-5), namesOf(cluster.leader).slice(-5));
});

test('a follower that becomes the leader indexes its tail', async (t) => {
  const cluster = await clusterOf(t).begin();
  await cluster.run(2, 40);
  cluster.leader = cluster.follower;
  await cluster.run(1, 0, [cluster.follower]);
  assert.equal(lagOf(cluster.follower), 0);
});

for (const [what, fields] of Object.entries({
  'an erasure of lines': { keysErasedBy: 7 },
  'a new pattern': { settings: { given: { 'search.pattern': String.raw`(?<service>\w+)` } } },
}))
  test(`after ${what}, a follower deletes its index at once, and copies the new one`, async (t) => {
    const { topic, leader, follower, run, assertWhole } = await clusterOf(t).begin();
    await run(10, 200);
    const before = follower.files();
    Object.assign(topic.partition(0), fields);
    // The leader stalls after its first block.
    const stall = Promise.withResolvers<void>();
    const stalled = Promise.withResolvers<void>();
    const { read } = topic;
    topic.read = async (id, index, offset, maxBytes) => {
      if (offset < 2055) await stall.promise.finally(stalled.resolve());
      return read(id, index, offset, maxBytes);
    };
    const rebuilding = leader.update();
    await stalled.promise;
    follower.counts.parsedReads = 0;
    await follower.update({ erasure: 7 });
    assert.partialDeepStrictEqual(follower.engine.indexer.state, { erasure: 7, lag: 2055 });
    assert.ok(!follower.files().some((path) => before.includes(path)));
    stall.resolve();
    await rebuilding;
    await assertWhole();
    assert.equal(follower.counts.parsedReads, 1);
  });

test('a wiped follower copies all but its first block, also in quiet partitions', async (t) => {
  const { follower, run, assertWhole } = await clusterOf(t, 3).begin();
  await run(1, 5);
  await run(10);
  follower.wipe().counts.parsedReads = 0;
  await assertWhole();
  assert.equal(follower.counts.parsedReads, 3);
});

test("retention and a full volume reach a follower's index with the next update", async (t) => {
  const { topic, follower, run } = await clusterOf(t).begin();
  await run(10, 200);
  const [oldest] = follower.files();
  topic.partition(0).offsets.first = 1000;
  await run(1, 1, [follower]);
  assert.throws(() => readFileSync(oldest), { code: 'ENOENT' });
  await follower.update({ reservedBytes: Number.MAX_SAFE_INTEGER });
  assert.deepEqual(follower.files(), []);
  assert.equal(follower.engine.indexer.state.problem, 'the volume is nearly full');
});
