// A namespace outlives its lines: its topic stays, and if that is deleted after all, the next one reuses no offset.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PARTITIONS_MAX } from '../../../../src/storage/log/index.ts';
import { keepTopics } from '../../../../src/storage/operations/index.ts';
import { READY_PARTITIONS, SPARE_PARTITIONS, UNUSED_MS } from '../../../../src/storage/operations/routing.ts';
import { patternLogger } from '../../../support/patterns.ts';
import { appendTo } from '../../../support/service.ts';

const PATTERN = [{ name: 'pods.*', settings: { 'budget.bytes': '-1' } }];
const write = (partition, count = 1) =>
  appendTo(partition, Array(count).fill({ value: Buffer.from('a line') }));

async function namespaces(emptyMax: number) {
  const all = await patternLogger(PATTERN, { emptyMax });
  return {
    ...all,
    /** The namespace writes, and its lines expire. */
    async visit(key: string, lines = 1): Promise<void> {
      all.logger.nowMs += 1000;
      const partition = (await all.route(key)).partition(0);
      await write(partition, lines);
      await partition.deleteBelow(partition.offsets.commit);
    },
    async idle(): Promise<void> {
      assert.deepEqual([await all.keep(), await all.keep(UNUSED_MS)], [[], []]);
    },
    commit: (key: string, offset: number) =>
      all.logger.command({
        commitOffsets: {
          group: 'archiver',
          offsets: [{ topic: `pods.${key}`, offset, leaderEpoch: -1, metadata: '' }],
        },
      }),
  };
}

test('by default an empty topic stays', async () => {
  const { service, visit, idle, route } = await namespaces(Infinity);
  await visit('nightly', 5);
  await idle();
  await keepTopics(async () => PATTERN, service, assert.fail);
  assert.equal((await write((await route('nightly')).partition(0))).offset, 5);
});

test("beyond the limit, the topics go that have been silent longest, but none with a group's offset", async () => {
  const { logger, visit, idle, commit, names } = await namespaces(2);
  for (const key of ['read', 'a', 'b', 'c', 'd', 'a']) await visit(key);
  await commit('read', 1);
  await idle();
  assert.deepEqual(names(), ['pods', 'pods.read', 'pods.a', 'pods.d']);
  assert.equal(logger.log.tables.committed.groups.offset('archiver', 'pods.read').offset, 1);
});

test("when partitions are scarce, just enough empty topics go, those with a group's offset last", async () => {
  const { topics, visit, idle, commit, names } = await namespaces(Infinity);
  for (const key of ['a', 'b', 'c']) await visit(key);
  await commit('a', 1);
  await commit('b', 1);
  for (let left = PARTITIONS_MAX - SPARE_PARTITIONS - READY_PARTITIONS - 2; left > 0; left -= 500)
    await topics.create(`filler-${left}`, { partitions: Math.min(500, left) });
  await idle();
  assert.deepEqual(names().slice(0, 3), [
    'pods',
    'pods.b',
    names().find((name) => name.startsWith('filler')),
  ]);
});

test('after a deletion, a reader that continues gets every new line, or an error', async () => {
  const { topics, visit, idle, route, names } = await namespaces(0);
  await visit('long', 5);
  await visit('short', 2);
  await idle();
  assert.deepEqual(names(), ['pods']);
  const [long, short] = [(await route('long')).partition(0), (await route('short')).partition(0)];
  assert.deepEqual(long.offsets, { first: 5, commit: 5, end: 5 });
  for (const partition of [long, short]) await write(partition, 8);
  assert.equal((await long.readBatches(5, 1000)).length, 1);
  assert.deepEqual(long.offsets, { first: 5, commit: 13, end: 13 });
  await assert.rejects(short.readBatches(2, 1000), { code: 'offset-gone' });
  // Kafka's clients take an epoch that ends below their offset for a truncation.
  assert.deepEqual(await long.endOfEpoch(0), { epoch: 0, end: 5 });
  await topics.addPartitions('pods.long', 2);
  assert.equal(topics.named('pods.long').partition(1).offsets.first, 5);
  assert.equal((await topics.create('orders')).topic.partition(0).offsets.commit, 0);
});

test('a topic stays while any of its partitions has a record', async () => {
  const { topics, idle, route, names } = await namespaces(0);
  for (const index of [0, 1]) {
    const topic = await route(`in${index}`);
    await topics.addPartitions(topic.name, 2);
    await write(topic.partition(index));
  }
  await idle();
  assert.deepEqual(names(), ['pods', 'pods.in0', 'pods.in1']);
});

for (const isSeen of [true, false])
  test(`the idle time restarts with a record that the leader ${isSeen ? 'has seen' : 'has missed'}`, async () => {
    const { keep, route, names } = await namespaces(0);
    const partition = (await route('shop')).partition(0);
    await keep();
    await write(partition);
    if (isSeen) await keep(UNUSED_MS);
    await partition.deleteBelow(1);
    await keep(UNUSED_MS);
    await keep(UNUSED_MS - 1);
    assert.deepEqual(names(), ['pods', 'pods.shop']);
    await keep(1);
    assert.deepEqual(names(), ['pods']);
  });
