import assert from 'node:assert/strict';
import { test } from 'node:test';
import { realClock } from '../../../src/lib/clock.ts';
import { appendTo } from '../../support/service.ts';
import { TestLogger } from '../../support/test-logger.ts';

test('the rate is that of the last minute, also when a flood has lost a part of it', async () => {
  let nowMs = 0;
  const logger = await TestLogger.open({ clock: { ...realClock, now: () => nowMs } });
  const { topics } = logger.service;
  const usage = async () => {
    nowMs += 10_000;
    return (await topics.usage()).get(topics.default);
  };
  assert.deepEqual(await usage(), { storedBytes: 0, recordsPerSecond: 0, oldestTime: null });
  for (logger.nowMs = 10_000; logger.nowMs < 130_000; logger.nowMs += 10_000)
    await appendTo(logger.partition, Array(30).fill({ value: Buffer.from('a line') }));
  const storedBytes = logger.log.sizeBytes;
  assert.deepEqual(await usage(), { storedBytes, recordsPerSecond: 3, oldestTime: 10_000 });
  await logger.partition.deleteBelow(300);
  assert.deepEqual(await usage(), { storedBytes: storedBytes / 6, recordsPerSecond: 3, oldestTime: 110_000 });
});
