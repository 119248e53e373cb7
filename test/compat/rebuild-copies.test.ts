// What a follower copies from a leader whose blocks are outdated, or that runs the last release.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clockOf, filesOf, LAST, memberOf, topicOf } from './rebuild/members.ts';

/** Both have indexed the topic with the last release, and have cut their blocks at different offsets. */
async function pairOf(t, leaderVersion = undefined) {
  const topic = topicOf();
  const sent = { blocks: 0 };
  const leader = memberOf(topic);
  const follower = memberOf(topic, undefined, async (wanted) => {
    const part = await leader.engine.blockPart(wanted, 0);
    if (part === null || part === 'later') return part;
    sent.blocks += 1;
    return Buffer.from(part.base64, 'base64');
  });
  for (const member of [leader, follower]) t.after(() => member[Symbol.dispose]());
  Object.assign(leader.sizes, { firstRows: 1 });
  Object.assign(follower.sizes, { blockBytes: 700 });
  await follower.start(LAST);
  await leader.start(LAST);
  await leader.start(leaderVersion);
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

test('a follower builds its blocks beside a leader of the last release, after one useless copy', async (t) => {
  const { topic, leader, follower, follow, sent } = await pairOf(t, LAST);
  for (let round = 0; round < 3; round += 1) {
    topic.append([{ partition: 0, laterMs: 1000, codec: 'none', records: [{ value: 'KeyError: 3' }] }]);
    await leader.index();
    await follow(10);
  }
  assert.deepEqual([await follower.check(), sent.blocks], [[], 1]);
});
