// What clients ask of any logger, on real loggers: followers pass changes on to the leader, and leave out a logger that is down.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OPERATIONS } from '../../../src/interfaces/kafka/changes.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { alter, createTopic, metadataOf, settingsOf } from '../../support/kafka-admin.ts';
import { KafkaClient } from '../../support/kafka-client.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();

test('a follower', async (t) => {
  const environment = { DLOG_AUTO_CREATE_TOPICS: 'true' };
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, kafka: true, environment });
  const connect = async ({ kafka }: LoggerProcess): Promise<KafkaClient> => {
    const client = await eventually('the port is open', () =>
      KafkaClient.connect(Number(kafka.split(':')[1])).catch(() => null),
    );
    t.after(() => client.socket.destroy());
    return client;
  };
  const leader = await loggers.inSync();
  const [follower, other] = loggers.others(leader);
  const client = await connect(follower!);

  await t.test('has the leader create a missing topic', async () => {
    await eventually('the topic exists', async () => Array.isArray(await metadataOf(client, 'orders', true)));
    assert.equal(
      (await settingsOf(await connect(leader), 'orders'))['message.timestamp.type']?.value,
      'CreateTime',
    );
  });

  await t.test('has the leader change a setting, and then shows it', async () => {
    assert.equal(await alter(client, 'orders', ['segment.ms', OPERATIONS.set, '5']), 'NONE');
    assert.equal((await settingsOf(client, 'orders'))['segment.ms']?.value, '5');
  });

  await t.test("passes the leader's refusal on", async () => {
    assert.equal(
      await alter(client, 'orders', ['min.insync.replicas', OPERATIONS.set, '3']),
      'INVALID_CONFIG',
    );
  });

  await t.test('leaves out a logger that is down, which still counts as a replica', async () => {
    const brokers = async () => (await client.ask('DescribeCluster', 0, {} as never)).brokers.length;
    await eventually('the followers are connected', async () => (await brokers()) === 3);
    await other!.kill();
    await eventually('two brokers are left', async () => (await brokers()) === 2);
    assert.equal(await createTopic(await connect(leader), 'late', { replicationFactor: 3 }), 'NONE');
  });
});
