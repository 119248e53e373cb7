// No rule changes or deletes a user's topic.
import assert from 'node:assert/strict';
import type { TopicInfo } from '../../../src/common/contract/index.ts';
import type { Check, World } from '../world.ts';

export function topicsCheck({ model, installation }: World): Check {
  const ids = new Map<string, string>();
  return async () => {
    const topics: TopicInfo[] = JSON.parse(await installation.succeed('/api/v1/topics')).topics;
    for (const expected of model.userTopics.values()) {
      const found = topics.find(({ name }) => name === expected.name);
      assert.ok(found, `the user's topic ${expected.name} is gone`);
      const { name, id, partitions, settings } = found;
      assert.deepEqual({ name, partitions: partitions.length, settings }, expected);
      assert.equal(id, ids.get(name) ?? id, `the user's topic ${name} was replaced`);
      ids.set(name, id);
    }
  };
}
