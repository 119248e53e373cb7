import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoggerError } from '../../../../../src/common/errors.ts';
import { Permissions } from '../../../../../src/common/security/index.ts';
import { KAFKA_ERRORS } from '../../../../../src/interfaces/kafka/errors.ts';
import { produceHandlers } from '../../../../../src/interfaces/kafka/handlers/produce.ts';
import { ProduceOrder } from '../../../../../src/interfaces/kafka/produce-order.ts';
import { NO_SETTINGS } from '../../../../../src/storage/log/index.ts';
import { batchOf } from '../../../../support/kafka-batches.ts';

test("a producer's batch that fails once its topic is deleted gets its error code", async () => {
  const deleted = {
    settings: NO_SETTINGS,
    offsets: { first: 0, commit: 0, end: 0 },
    appendBatch: () => Promise.reject(new LoggerError('outcome-unknown')),
    producer() {
      throw new LoggerError('unknown-topic');
    },
  };
  const context = {
    version: 12,
    order: new ProduceOrder(),
    limits: { recordBytes: 1000, batchBytes: 1000, messageBytes: 1000, maxRecords: 10 },
    service: {
      topics: { find: () => ({ partitions: [deleted], partition: () => deleted }) },
      cluster: { leadership: () => ({ leading: true }), storesCompressed: true },
    },
    permissions: Permissions.ALL,
    onAppend() {},
  };
  const records = batchOf(['a'], { id: 7n, epoch: 0, sequence: 0 });
  const topicData = [{ name: 'orders', topicId: '', partitionData: [{ index: 0, records }] }];
  const request = { transactionalId: null, acks: -1, timeoutMs: 0, topicData };
  const response = await produceHandlers.Produce(request, context as never);
  assert.equal(
    response?.responses[0]?.partitionResponses[0]?.errorCode,
    KAFKA_ERRORS.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  );
});
