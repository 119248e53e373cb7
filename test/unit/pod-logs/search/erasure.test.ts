import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Indexes } from '../../../../src/pod-logs/search/blocks/indexes.ts';
import { Searches, stateOf } from '../../../../src/pod-logs/search/index.ts';
import { loggerOf } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';

for (const [what, erased] of [
  ['a trim', { first: 1, localFirst: 1, erasedBelow: 1 }],
  ['tombstones', { keysErasedBy: 7 }],
])
  test(`an erasure of ${what} deletes every file of a partition's index, and counts only after a whole update`, async () => {
    const topic = new ModelTopic(1, 'leak');
    const [partition] = topic.partitions;
    const records = Array.from({ length: 200 }, (_, at) => ({
      value: `line ${at} of the topic with a leak`,
    }));
    partition.append({ records, codec: 'none' }, START_MS);
    using logger = loggerOf(topic);
    await logger.index();
    const before = logger.files();
    assert.ok(before.length > 0);
    const { indexer } = logger.engine;
    const partitions = [{ ...stateOf(partition), ...erased }];
    const update = { partitions, wanted: [topic.topicId], erasure: 7 };
    await indexer.updateIndex({ ...update, isPartial: true });
    assert.equal(indexer.state.erasure, undefined);
    await indexer.updateIndex(update);
    assert.equal(indexer.state.erasure, 7);
    assert.ok(logger.files().length > 0 && logger.files().every((file) => !before.includes(file)));
  });

test('an index that could not be deleted does not count as erased', async (t) => {
  const topic = new ModelTopic(1, 'leak');
  const records = Array.from({ length: 200 }, (_, at) => ({ value: `line ${at} of the topic with a leak` }));
  topic.partitions[0].append({ records, codec: 'none' }, START_MS);
  using logger = loggerOf(topic);
  await logger.index();
  t.mock.method(Indexes.prototype, 'prune', () => []);
  await logger.engine.indexer.updateIndex({ partitions: [], wanted: [], erasure: 7 });
  assert.equal(logger.engine.indexer.state.erasure, undefined);
});

test("a leader without an index on its volume still waits for the bucket's index", async () => {
  for (const isWriter of [false, true]) {
    const searches = new Searches({
      directory: '/nonexistent/search',
      archive: { place: () => ({ isWriter }) },
    });
    const hasErased = searches.hasErased(7);
    await searches.close();
    assert.equal(hasErased, !isWriter);
  }
});
