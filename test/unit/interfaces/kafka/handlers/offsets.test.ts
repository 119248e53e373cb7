import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { errorNameOf } from '../../../../../src/interfaces/kafka/errors.ts';
import { batchOf } from '../../../../support/kafka-batches.ts';
import type { KafkaClient } from '../../../../support/kafka-client.ts';
import { servedLog } from '../../../../support/kafka-log.ts';
import { TOPIC } from '../../../../support/kafka-server.ts';
import type { TestLogger } from '../../../../support/test-logger.ts';
import { until } from '../../../../support/until.ts';

/** Stores a batch of two records at each of these times. */
async function fill(kafka: TestLogger, ...timesMs: number[]): Promise<void> {
  for (const timeMs of timesMs) {
    kafka.nowMs = timeMs;
    await kafka.service.topics.default
      .partition(0)
      .appendBatch({ bytes: batchOf(['a', 'b']), count: 2, producer: null });
  }
}

describe('ListOffsets', () => {
  const listed = async (client: KafkaClient, timestamp: number, version = 11) => {
    const partitions = [{ partitionIndex: 0, timestamp }];
    const request = {
      replicaId: -1,
      isolationLevel: 0,
      topics: [{ name: TOPIC.name, partitions }],
      timeoutMs: 0,
    };
    const answer = (await client.ask('ListOffsets', version, request)).topics[0]?.partitions[0];
    assert.ok(answer);
    const { errorCode, offset, leaderEpoch } = answer;
    return errorCode ? errorNameOf(errorCode) : [offset, answer.timestamp, leaderEpoch];
  };

  test('finds the first, the last and the latest record, and the first one from a time on', async (t) => {
    const { connect, kafka } = await servedLog(t);
    await fill(kafka, 100, 200);
    await kafka.leadAgain();
    await fill(kafka, 300);
    const client = await connect();
    assert.deepEqual(await listed(client, -2), [0, -1, -1], 'earliest');
    assert.deepEqual(await listed(client, -4), [0, -1, -1], 'earliest local');
    assert.deepEqual(await listed(client, -1), [6, -1, 2], 'latest');
    assert.deepEqual(await listed(client, -3), [5, 300, 2], 'latest time');
    assert.deepEqual(await listed(client, -5), [-1, -1, -1], 'tiered');
    assert.deepEqual(await listed(client, -6), [-1, -1, -1], 'to be tiered');
    assert.deepEqual(await listed(client, 0), [0, 100, 1]);
    assert.deepEqual(await listed(client, 101), [2, 200, 1]);
    assert.deepEqual(await listed(client, 300), [4, 300, 2]);
    assert.deepEqual(await listed(client, 301), [-1, -1, -1], 'none');
    assert.equal(await listed(client, -7), 'INVALID_REQUEST');
  });

  test('an empty log has no record with a time', async (t) => {
    const client = await (await servedLog(t)).connect();
    assert.deepEqual(await listed(client, -3), [-1, -1, -1]);
    assert.deepEqual(await listed(client, 0), [-1, -1, -1]);
    assert.deepEqual(await listed(client, -1), [0, -1, 1]);
  });

  test('a new leader that does not know its commit yet does not give a lower end', async (t) => {
    const { connect, kafka } = await servedLog(t);
    await fill(kafka, 100);
    kafka.commits = false;
    const filled = fill(kafka, 200);
    await kafka.leadAgain();
    const client = await connect();
    assert.equal(await listed(client, -1), 'OFFSET_NOT_AVAILABLE');
    assert.equal(await listed(client, -1, 4), 'LEADER_NOT_AVAILABLE');
    kafka.commitTo();
    await filled;
    assert.deepEqual(await listed(client, -1), [4, -1, 2]);
  });

  test('only the leader answers', async (t) => {
    const { connect, kafka } = await servedLog(t);
    kafka.follow(null);
    assert.equal(await listed(await connect(), -1), 'NOT_LEADER_OR_FOLLOWER');
  });
});

describe('OffsetForLeaderEpoch', () => {
  test('returns where an epoch ends: the last one at the end of the log, committed or not', async (t) => {
    const { connect, kafka } = await servedLog(t);
    await fill(kafka, 100);
    await kafka.leadAgain();
    await kafka.leadAgain();
    kafka.commits = false;
    const filled = fill(kafka, 200);
    await until('it is stored', () => kafka.log.end === 4);
    const client = await connect();
    const endOf = async (leaderEpoch: number, currentLeaderEpoch = -1): Promise<unknown> => {
      const partitions = [{ partition: 0, currentLeaderEpoch, leaderEpoch }];
      const { topics } = await client.ask('OffsetForLeaderEpoch', 4, {
        topics: [{ topic: TOPIC.name, partitions }],
      });
      const answer = topics[0]?.partitions[0];
      return answer?.errorCode ? errorNameOf(answer.errorCode) : [answer?.leaderEpoch, answer?.endOffset];
    };
    assert.deepEqual(await endOf(0), [0, 0]);
    assert.deepEqual(await endOf(1), [1, 2]);
    assert.deepEqual(await endOf(2), [2, 2]);
    assert.deepEqual(await endOf(3), [3, 4]);
    assert.deepEqual(await endOf(4), [-1, -1]);
    assert.equal(await endOf(1, 2), 'FENCED_LEADER_EPOCH');
    assert.equal(await endOf(1, 4), 'UNKNOWN_LEADER_EPOCH');
    kafka.commitTo();
    await filled;
  });
});
