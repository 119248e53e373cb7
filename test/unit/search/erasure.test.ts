import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stateOf } from '../../../src/search/index.ts';
import { loggerOf } from '../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../support/search-model.ts';

test("an erasure deletes every file of a partition's index, and counts only after a whole update", async () => {
  const topic = new ModelTopic(1, 'leak');
  const [partition] = topic.partitions;
  const records = Array.from({ length: 200 }, (_, at) => ({ value: `line ${at} of the topic with a leak` }));
  partition.append({ records, codec: 'none' }, START_MS);
  using logger = loggerOf(topic);
  await logger.index();
  const before = logger.files();
  assert.ok(before.length > 0);
  const { indexer } = logger.engine;
  const partitions = [{ ...stateOf(partition), first: 1, localFirst: 1, erasedBelow: 1 }];
  const update = { partitions, wanted: [topic.topicId], erasure: 7 };
  await indexer.updateIndex({ ...update, isPartial: true });
  assert.equal(indexer.state.erasure, undefined);
  await indexer.updateIndex(update);
  assert.equal(indexer.state.erasure, 7);
  assert.ok(logger.files().length > 0 && logger.files().every((file) => !before.includes(file)));
});
