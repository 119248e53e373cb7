// The test server takes records of 1,000 bytes and batches of 100,000, up to 300,000 by a topic's setting, and 4 MiB when plain.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { encodeBatch } from '../../../../src/common/batch/index.ts';
import { errorNameOf } from '../../../../src/interfaces/kafka/errors.ts';
import { batchOf, compressed, gzipped, withAttributes } from '../../../support/kafka-batches.ts';
import { producing, servedLog } from '../../../support/kafka-log.ts';
import { TOPIC } from '../../../support/kafka-server.ts';

async function topicWith(t: TestContext, settings: Record<string, string>, limits = {}) {
  const served = await servedLog(t, { limits });
  await served.kafka.service.topics.configure(TOPIC.name, settings);
  const client = await served.connect();
  const send = async (batch: Buffer) => {
    const answer = (await client.ask('Produce', 11, producing(batch))).responses[0]!.partitionResponses[0]!;
    const bad = answer.recordErrors.map(({ batchIndex }) => batchIndex);
    return { error: errorNameOf(answer.errorCode), message: answer.errorMessage ?? '', bad };
  };
  return { ...served, send };
}

const ofSize = (sizeBytes: number) => batchOf(['a'.repeat(sizeBytes)]);

test('a batch counts with its size on the wire, and what it expands to has its own limit', async (t) => {
  const { send } = await topicWith(t, {}, { plainBytes: 6_000_000 });
  assert.equal((await send(gzipped(batchOf(Array(100).fill('a'.repeat(1000)))))).error, 'NONE');
  assert.equal((await send(gzipped(ofSize(500_000)))).error, 'NONE');
  assert.equal((await send(compressed(ofSize(5_000_000), 'zstd'))).error, 'NONE');
  assert.match((await send(compressed(ofSize(6_000_000), 'zstd'))).message, /more than 6000000 bytes/);
});

test("max.message.bytes replaces the logger's limits, up to one that the refusal and the log name", async (t) => {
  const { send, lines } = await topicWith(t, { 'max.message.bytes': '2147483647' });
  assert.equal((await send(ofSize(299_000))).error, 'NONE');
  const { error, message } = await send(ofSize(300_000));
  assert.equal(error, 'MESSAGE_TOO_LARGE');
  assert.match(message, /no topic accepts more than 300000/);
  assert.match(lines.join(), /kafka-request-refused.*MESSAGE_TOO_LARGE.*more than 300000/);
});

test('a lower max.message.bytes applies to the compressed batch', async (t) => {
  const { send } = await topicWith(t, { 'max.message.bytes': '5000' });
  assert.equal((await send(gzipped(ofSize(2_000_000)))).error, 'NONE');
  assert.match((await send(ofSize(5000))).message, /max.message.bytes of the topic is 5000/);
});

for (const [form, encode] of [
  ['plain', (batch: Buffer) => batch],
  ['compressed', gzipped],
] as const) {
  test(`a ${form} batch for a compacted topic is refused with its records that have no key`, async (t) => {
    const { send } = await topicWith(t, { 'cleanup.policy': 'compact' });
    const records = ['a', null, 'b', null].map((key) => ({ key: key && Buffer.from(key), value: null }));
    const { error, bad } = await send(encode(encodeBatch(records, { timestampMs: 5, producer: null })));
    assert.deepEqual([error, bad], ['INVALID_RECORD', [1, 3]]);
  });

  test(`the timestamps of a ${form} batch must lie within the topic's limits, unless it is a repeat`, async (t) => {
    const { send, kafka } = await topicWith(t, {
      'message.timestamp.type': 'CreateTime',
      'message.timestamp.difference.max.ms': '100',
      'message.timestamp.after.max.ms': '10',
    });
    kafka.nowMs = 5000;
    const at = (times: number[], producer = null) =>
      encode(
        encodeBatch(
          times.map((createTimeMs) => ({ value: null, createTimeMs })),
          { timestampMs: 5, producer },
        ),
      );
    const first = () => at([5000, 4900, 5010, -1], { id: 7n, epoch: 0, sequence: 0 });
    assert.equal((await send(first())).error, 'NONE');
    const { error, bad } = await send(at([5000, 4899, 5000, 5011]));
    assert.deepEqual([error, bad], ['INVALID_TIMESTAMP', [1, 3]]);
    kafka.nowMs = 9000;
    assert.equal((await send(first())).error, 'NONE');
    await kafka.service.topics.configure(TOPIC.name, { 'message.timestamp.type': 'LogAppendTime' });
    assert.equal((await send(at([1]))).error, 'NONE');
  });
}

test('a malformed record is named', async (t) => {
  const { send } = await topicWith(t, {});
  const batch = batchOf(['a', 'b']);
  // The attributes of the second record.
  batch[batch.length - 7] = 1;
  assert.deepEqual((await send(withAttributes(batch, 0))).bad, [1]);
});
