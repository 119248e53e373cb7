import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appendTo } from '../../../support/service.ts';
import { TestLogger } from '../../../support/test-logger.ts';

const LIMITS = { maxRecords: 1, maxBytes: 1e6 };

async function withRecords(type = 'LogAppendTime') {
  const { service } = await TestLogger.open({ appendTimeoutMs: 1000 });
  await service.topics.create('state', { settings: { 'message.timestamp.type': type } });
  const partition = service.topics.named('state').partition(0);
  await appendTo(partition, [{ value: Buffer.from('a'), createTimeMs: 5 }], null);
  return { service, partition };
}

test('a read that a deletion overtakes is refused, because its gaps are no longer known', async () => {
  const { service, partition } = await withRecords();
  const readBatches = partition.readBatches.bind(partition);
  partition.readBatches = async (...request) => {
    const batches = await readBatches(...request);
    await service.topics.delete('state');
    return batches;
  };
  await assert.rejects(partition.read(0, LIMITS), { code: 'unknown-topic' });
});

for (const type of ['LogAppendTime', 'CreateTime'])
  test(`a search by time does not take a deleted topic with ${type} for an empty one`, async () => {
    const { service, partition } = await withRecords(type);
    await service.topics.delete('state');
    await assert.rejects(partition.firstAtOrAfter(0), { code: 'unknown-topic' });
    await assert.rejects(partition.latestByTime(), { code: 'unknown-topic' });
  });
