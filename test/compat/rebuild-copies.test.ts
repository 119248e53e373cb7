// What a follower copies from a leader whose blocks are outdated.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clockOf, filesOf, memberOf, RECUT_SIZES, topicOf } from './rebuild/members.ts';

/** Both have outdated blocks, which they have cut at different offsets. The leader gets each request with `changes` applied. */
async function pairOf(t, changes = {}) {
  const topic = topicOf();
  const sent = { blocks: 0 };
  const leader = memberOf(topic);
  const follower = memberOf(topic, undefined, async (wanted) => {
    const part = await leader.engine.blockPart({ ...wanted, ...changes }, 0);
    if (part === null || part === 'later') return part;
    sent.blocks += 1;
    return Buffer.from(part.base64, 'base64');
  });
  for (const member of [leader, follower]) t.after(() => member[Symbol.dispose]());
  Object.assign(leader.sizes, { firstRows: 1 });
  Object.assign(follower.sizes, RECUT_SIZES);
  leader.inherit('0.11.0');
  follower.inherit('0.11.0', 'recut');
  await leader.start();
  await follower.start();
  const advance = clockOf(t);
  async function follow(updates: number) {
    for (let count = 0; count < updates; count += 1) {
      advance(1000);
      const update = follower.updateOf({ wanted: [topic.topicId], isFollower: true });
      await follower.engine.indexer.updateIndex(update);
      await follower.engine.rebuilder.update(update);
    }
  }
  return { topic, leader, follower, follow, sent };
}

test('a follower keeps its outdated blocks until the leader has rebuilt them, and then copies them', async (t) => {
  const { leader, follower, follow } = await pairOf(t);
  const before = filesOf(follower);
  await follow(10);
  assert.deepEqual(filesOf(follower), before);
  await leader.rebuild();
  await follow(10);
  assert.deepEqual(filesOf(follower), filesOf(leader));
  assert.deepEqual(await follower.check(), []);
});

test('a follower rebuilds its blocks if the leader is too strained for that', async (t) => {
  const { leader, follower, follow, sent } = await pairOf(t);
  await leader.rebuild({ isStrained: true });
  await follow(1);
  assert.deepEqual([await follower.check(), sent.blocks], [[], 0]);
});

test('a follower builds its blocks if the leader sends one of another revision, after one useless copy', async (t) => {
  const { topic, leader, follower, follow, sent } = await pairOf(t, { revision: undefined });
  for (let round = 0; round < 3; round += 1) {
    topic.append([{ partition: 0, laterMs: 1000, codec: 'none', records: [{ value: 'KeyError: 3' }] }]);
    await leader.index();
    await follow(10);
  }
  assert.deepEqual([await follower.check(), sent.blocks], [[], 1]);
});
