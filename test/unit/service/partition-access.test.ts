import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appendTo } from '../../support/service.ts';
import { TestLogger } from '../../support/test-logger.ts';

const LIMITS = { maxRecords: 1, maxBytes: 1e6 };

async function withRecords(origin: 'http' | 'kafka') {
  const { service } = await TestLogger.open({ appendTimeoutMs: 1000 });
  await service.topics.create('state', { origin });
  const partition = service.topics.named('state').partition(0);
  await appendTo(partition, [{ value: Buffer.from('a'), createTimeMs: 5 }], null);
  return { service, partition };
}

test('a read that a deletion overtakes is refused, because its gaps are no longer known', async () => {
  const { service, partition } = await withRecords('http');
  const readBatches = partition.readBatches.bind(partition);
  partition.readBatches = async (...request) => {
    const batches = await readBatches(...request);
    await service.topics.delete('state');
    return batches;
  };
  await assert.rejects(partition.read(0, LIMITS), { code: 'unknown-topic' });
});

for (const origin of ['http', 'kafka'] as const)
  test(`a search by time does not take a deleted topic from ${origin} for an empty one`, async () => {
    const { service, partition } = await withRecords(origin);
    await service.topics.delete('state');
    await assert.rejects(partition.firstAtOrAfter(0), { code: 'unknown-topic' });
    await assert.rejects(partition.latestByTime(), { code: 'unknown-topic' });
  });
