import assert from 'node:assert/strict';
import { test } from 'node:test';
import { realClock } from '../../../../src/common/lib/clock.ts';
import { DEFAULT_TOPIC } from '../../../../src/storage/log/index.ts';
import { TopicTable } from '../../../../src/storage/log/tables/topic-table.ts';
import { Topics } from '../../../../src/storage/log/tables/topics.ts';
import { TopicWaiters } from '../../../../src/storage/operations/waiters.ts';

test('a reset wakes the readers of the default topic that it has passed', async () => {
  const topics = new Topics();
  const leaving = new AbortController();
  const woken = new TopicWaiters(topics, realClock).wait(DEFAULT_TOPIC, 3, leaving.signal);
  topics.restart(new TopicTable(), 10);
  leaving.abort();
  assert.equal(await woken, true);
});
