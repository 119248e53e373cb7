import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { KafkaForwarder } from '../../../../src/interfaces/kafka/forwarder.ts';
import { KafkaClient } from '../../../support/kafka-client.ts';
import { kafkaServer, TOPIC } from '../../../support/kafka-server.ts';

test('every response names local ports, each of which leads to the address that it replaces', async (t) => {
  const records = Buffer.alloc(100_000, 'r');
  const partitions = [
    { partitionIndex: 0, errorCode: 0, highWatermark: 1, abortedTransactions: [], records: [records] },
  ];
  const Fetch = () => ({
    errorCode: 0,
    responses: [{ topic: TOPIC.name, topicId: TOPIC.id, partitions }],
    nodeEndpoints: [{ nodeId: 0, host: 'moved.logs', port: 9092 }],
  });
  const server = await kafkaServer(t, { handlers: { Fetch } });
  const dialled: string[] = [];
  const forwarder = new KafkaForwarder({
    bootstrap: ['down', 'up'].map((host) => ({ host, port: 9092 })),
    async dial({ host }) {
      if (host === 'down') throw new Error('refused');
      dialled.push(host);
      return connect(server.port, '127.0.0.1');
    },
    onFailure: assert.ifError,
  });
  t.after(() => forwarder.close());
  const client = await KafkaClient.connect(await forwarder.listen(0));
  const metadata = async (from: KafkaClient) =>
    (await from.ask('Metadata', 12, { topics: [] } as never)).brokers[0]!;
  const { host, port } = await metadata(client);
  assert.equal(host, '127.0.0.1');
  assert.equal((await metadata(await KafkaClient.connect(port))).port, port);
  const asked = { key: 'group', coordinatorKeys: ['group'] };
  assert.partialDeepStrictEqual(await client.ask('FindCoordinator', 2, asked), { host, port });
  assert.partialDeepStrictEqual((await client.ask('FindCoordinator', 6, asked)).coordinators, [
    { host, port },
  ]);
  const fetched = await client.ask('Fetch', 16, {
    maxWaitMs: 0,
    minBytes: 0,
    topics: [],
    forgottenTopicsData: [],
  });
  assert.partialDeepStrictEqual(fetched.nodeEndpoints, [{ host, port }]);
  assert.ok(records.equals(fetched.responses[0]!.partitions[0]!.records!));
  await metadata(await KafkaClient.connect(port));
  assert.deepEqual(dialled, ['up', 'logger-0.logs', 'moved.logs']);
});
