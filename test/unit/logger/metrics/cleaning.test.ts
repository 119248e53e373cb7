import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createInstruments } from '../../../../src/common/lib/metrics.ts';
import { budgetMetrics } from '../../../../src/logger/metrics/cleaning.ts';
import { appendTo } from '../../../support/service.ts';
import { TestLogger } from '../../../support/test-logger.ts';

test('only the leader shows the figures of topics, and only of those in a budget', async () => {
  const logger = await TestLogger.open();
  const { topics } = logger.service;
  logger.nowMs = 100_000;
  const all = { pods: { 'budget.bytes': '-1' }, 'pods.shop': { 'budget.topic': 'pods' }, 'pods-archive': {} };
  for (const [name, settings] of Object.entries(all)) {
    await topics.create(name, { settings });
    await appendTo(topics.named(name).partition(0), Array(120).fill({ value: Buffer.from('a line') }));
  }
  const instruments = createInstruments({ version: '0', node: '0' });
  budgetMetrics(instruments, logger.service);
  const shown = async () =>
    (await instruments.registry.metrics()).match(/(?<=^distributed_logger_)topic_.*/gm);
  const storedBytes = await topics.named('pods').partition(0).storedBytes();
  assert.deepEqual(
    await shown(),
    [
      ['stored_bytes', storedBytes],
      ['records_per_second', 2],
      ['oldest_timestamp_seconds', 100],
    ].flatMap(([name, value]) =>
      ['pods', 'pods.shop'].map((topic) => `topic_${name}{topic="${topic}"} ${value}`),
    ),
  );
  logger.role = { kind: 'follower', epoch: 2, leader: null };
  assert.equal(await shown(), null);
});
