// Kafka's quick start, whose last step is Connect, and Connect's distributed mode. The settings are those in Kafka's config directory,
// except for addresses, paths and the login.
import assert from 'node:assert/strict';
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileConnectorJar, kafkaJars } from '../../scripts/tools/index.ts';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import {
  Cluster,
  propertiesFile,
  startJava,
  temporaryDirectory,
  topicsCreatedBy,
  withPrefix,
} from './programs.ts';
import { tool } from './tool.ts';

const JSON_CONVERTER = 'org.apache.kafka.connect.json.JsonConverter';
const consul = sharedConsul();

/** A file that a source connector copies into a topic, and a sink connector into another file. */
async function pipeline(t: TestContext, { bootstrap }: Cluster, topic: string) {
  const directory = await temporaryDirectory(t);
  const [input, output] = [join(directory, 'test.txt'), join(directory, 'test.sink.txt')];
  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  await writeFile(input, 'foo\nbar\n');
  return {
    directory,
    url,
    worker: {
      'bootstrap.servers': bootstrap,
      'key.converter': JSON_CONVERTER,
      'value.converter': JSON_CONVERTER,
      'offset.flush.interval.ms': 10_000,
      'plugin.path': await fileConnectorJar(),
      // The default also scans every class, which takes longer than the test.
      'plugin.discovery': 'service_load',
      listeners: url,
    },
    connectors: [
      { name: 'local-file-source', 'connector.class': 'FileStreamSource', file: input, topic },
      { name: 'local-file-sink', 'connector.class': 'FileStreamSink', file: output, topics: topic },
    ],
    add: (line: string) => appendFile(input, `${line}\n`),
    async copied(expected: string): Promise<void> {
      const last = expected.split('\n').at(-2) as string;
      const read = () => readFile(output, 'utf8').catch(() => '');
      await eventually(`the sink has written "${last}"`, async () => (await read()).includes(`${last}\n`));
      assert.equal(await read(), expected);
    },
  };
}

const startConnect = async (t: TestContext, mode: string, ...files: string[]) =>
  startJava(t, `${await kafkaJars()}/*`, `org.apache.kafka.connect.cli.Connect${mode}`, ...files);

test("Kafka's quick start, through kills of the leader", async (t) => {
  const cluster = await Cluster.start(t, consul());
  const on = (topic: string) => ['--topic', topic, '--bootstrap-server', cluster.bootstrap];
  const consume = (topic: string, count: number) =>
    tool('consumer.ConsoleConsumer', [...on(topic), '--from-beginning', '--max-messages', String(count)]);

  await t.test('creates a topic, writes events and reads them', async () => {
    const events = 'This is my first event\nThis is my second event\n';
    assert.match(
      await tool('TopicCommand', ['--create', ...on('quickstart-events')]),
      /^Created topic quickstart-events/,
    );
    assert.match(
      await tool('TopicCommand', ['--describe', ...on('quickstart-events')]),
      /PartitionCount: 1\s/,
    );
    await tool('ConsoleProducer', on('quickstart-events'), events);
    await cluster.killLeader();
    assert.equal(await consume('quickstart-events', 2), events);
  });

  await t.test('copies a file with Connect, into a topic that nobody has created', async (part) => {
    const { directory, worker, connectors, add, copied } = await pipeline(part, cluster, 'connect-test');
    const standalone = { ...worker, 'offset.storage.file.filename': join(directory, 'connect.offsets') };
    const files = await Promise.all(
      [standalone, ...connectors].map((settings) => propertiesFile(part, settings)),
    );
    await startConnect(part, 'Standalone', ...files);
    await copied('foo\nbar\n');
    await cluster.killLeader();
    await add('Another line');
    await copied('foo\nbar\nAnother line\n');
    assert.match(
      await consume('connect-test', 1),
      /^\{"schema":\{"type":"string","optional":false\},"payload":"foo"\}\n/,
    );
  });
});

test('distributed Connect keeps its connectors and offsets through a kill of the leader and its own restart', async (t) => {
  const creates = await topicsCreatedBy('Kafka Connect');
  const cluster = await Cluster.startClosed(t, consul(), { uses: ['lines'], creates });
  await cluster.create('lines', 1);
  const { url, worker, connectors, add, copied } = await pipeline(t, cluster, 'lines');
  const storage = Object.entries({ offset: 'offsets', config: 'configs', status: 'status' }).flatMap(
    ([kind, name]) => [
      [`${kind}.storage.topic`, `connect-${name}`],
      [`${kind}.storage.replication.factor`, 1],
    ],
  );
  const file = await propertiesFile(t, {
    ...worker,
    ...cluster.login,
    ...withPrefix('producer.', cluster.login),
    ...withPrefix('consumer.', cluster.login),
    'group.id': 'connect-cluster',
    ...Object.fromEntries(storage),
  });
  const { running } = await startConnect(t, 'Distributed', file);
  for (const connector of connectors) {
    const request = {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(connector),
    };
    const put = () => fetch(`${url}/connectors/${connector.name}/config`, request).catch(() => null);
    await eventually(`the worker has ${connector.name}`, async () => (await put())?.ok);
  }
  await copied('foo\nbar\n');
  await cluster.killLeader();
  await add('after the kill');
  await copied('foo\nbar\nafter the kill\n');
  // The second start checks that its topics are compacted, and reads its state from them.
  await running.stop('SIGTERM');
  await add('after the restart');
  await startConnect(t, 'Distributed', file);
  await copied('foo\nbar\nafter the kill\nafter the restart\n');
});
