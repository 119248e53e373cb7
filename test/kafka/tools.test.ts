// The command line tools that come with Kafka, against real loggers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPage } from '../integration/stack/run-page.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { KafkaStack } from './stack.ts';
import { TIMEOUT_MS, tool } from './tool.ts';

const consul = sharedConsul();

const eventsIn = (printed: string): Record<string, unknown>[] =>
  printed
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));

test("Kafka's command line tools", { timeout: 10 * TIMEOUT_MS }, async (t) => {
  const { target, loggers } = await KafkaStack.start(t, { consul: consul() });
  const { topic, bootstrap } = target;
  const server = ['--bootstrap-server', bootstrap];
  const onTopic = [...server, '--topic', topic];

  await t.test('ConsoleProducer and ConsoleConsumer', async () => {
    await tool('ConsoleProducer', onTopic, 'one\ntwo\nthree\n');
    const limits = ['--partition', '0', '--offset', 'earliest', '--max-messages', '3'];
    assert.equal(await tool('consumer.ConsoleConsumer', [...onTopic, ...limits]), 'one\ntwo\nthree\n');
  });

  await t.test('VerifiableProducer', async () => {
    const printed = await tool('VerifiableProducer', [...onTopic, '--max-messages', '100']);
    const { sent, acked } = eventsIn(printed).find(({ name }) => name === 'tool_data') ?? {};
    assert.deepEqual({ sent, acked }, { sent: 100, acked: 100 });
  });

  await t.test('ProducerPerformance', async () => {
    const load = ['--num-records', '1000', '--record-size', '100', '--throughput', '-1'];
    assert.match(await tool('ProducerPerformance', [...onTopic, ...load]), /^1000 records sent/m);
  });

  await t.test('GetOffsetShell', async () => {
    assert.equal(await tool('GetOffsetShell', [...onTopic, '--time', 'latest']), `${topic}:0:1103\n`);
    assert.equal(await tool('GetOffsetShell', [...onTopic, '--time', 'earliest']), `${topic}:0:0\n`);
  });

  await t.test('TopicCommand', async () => {
    assert.equal(await tool('TopicCommand', [...server, '--list']), `${topic}\n`);
    const described = await tool('TopicCommand', [...onTopic, '--describe']);
    assert.match(described, /PartitionCount: 1\s+ReplicationFactor: 3/);
    assert.match(described, /Partition: 0\s+Leader: \d\s+Replicas: (\d,){2}\d/);
  });

  for (const protocol of ['classic', 'consumer'])
    await t.test(`consumer groups with group.protocol=${protocol}`, async () => {
      const group = ['--group', protocol];
      const read = async (count: number): Promise<string[]> => {
        const limits = ['--from-beginning', '--max-messages', String(count)];
        const own = ['--command-property', `group.protocol=${protocol}`];
        const printed = await tool('consumer.ConsoleConsumer', [...onTopic, ...group, ...own, ...limits]);
        return printed.trimEnd().split('\n');
      };
      assert.deepEqual(await read(2), ['one', 'two']);
      assert.deepEqual(await read(1), ['three']);
      const command = (...args: string[]) =>
        tool('consumer.group.ConsumerGroupCommand', [...server, ...args]);
      assert.match(await command('--list'), new RegExp(`^${protocol}$`, 'm'));
      const described = await command('--describe', ...group);
      assert.match(described, new RegExp(`^${protocol} +${topic} +0 +3 +1103 +1100 `, 'm'));
      const reset = ['--reset-offsets', '--to-earliest', '--execute', '--topic', topic];
      await command(...group, ...reset);
      assert.deepEqual(await read(1), ['one']);
      assert.match(await command('--delete', ...group), /was successful/);
      assert.doesNotMatch(await command('--list'), new RegExp(`^${protocol}$`, 'm'));
    });

  for (const protocol of ['classic', 'consumer'])
    await t.test(`VerifiableConsumer with group.protocol=${protocol}`, async () => {
      const group = ['--group-id', `verifiable-${protocol}`, '--group-protocol', protocol];
      const printed = await tool('VerifiableConsumer', [...onTopic, ...group, '--max-messages', '1103']);
      const { success, offsets } =
        eventsIn(printed).findLast(({ name }) => name === 'offsets_committed') ?? {};
      assert.deepEqual(
        { success, offsets },
        { success: true, offsets: [{ topic, partition: 0, offset: 1103 }] },
      );
    });

  await t.test('EndToEndLatency, on a topic that TopicCommand creates and deletes', async () => {
    const onOrders = [...server, '--topic', 'orders'];
    assert.match(await tool('TopicCommand', [...onOrders, '--create']), /^Created topic orders/m);
    const load = ['--num-records', '200', '--producer-acks', 'all', '--record-size', '100'];
    assert.match(await tool('EndToEndLatency', [...onOrders, ...load]), /^Percentiles: 50th = \d+/m);
    await tool('TopicCommand', [...onOrders, '--delete']);
    assert.equal(await tool('TopicCommand', [...server, '--list']), `${topic}\n`);
  });

  await t.test('BrokerApiVersionsCommand', async () => {
    const printed = await tool('BrokerApiVersionsCommand', server);
    assert.equal(printed.match(/^\S+ \(id: \d /gm)?.length, 3);
    assert.match(printed, /Produce\(0\): 0 to \d+/);
  });

  await t.test('TopicCommand, ConfigCommand and LogDirsCommand on a topic with partitions', async () => {
    const onWide = [...server, '--topic', 'wide'];
    const asEntity = [...server, '--entity-type', 'topics', '--entity-name', 'wide'];
    await tool('TopicCommand', [...onWide, '--create', '--partitions', '2']);
    await tool('TopicCommand', [...onWide, '--alter', '--partitions', '3']);
    await tool('ConfigCommand', [...asEntity, '--alter', '--add-config', 'segment.ms=5000']);
    assert.match(
      await tool('TopicCommand', [...onWide, '--describe']),
      /PartitionCount: 3\s.*segment\.ms=5000/,
    );
    assert.match(await tool('LogDirsCommand', [...server, '--describe']), /"partition":"wide-2"/);
  });

  await t.test('a transactional producer is told at once that there are no transactions', async () => {
    const load = [
      '--num-records',
      '1',
      '--record-size',
      '1',
      '--throughput',
      '-1',
      '--transactional-id',
      'a',
    ];
    await assert.rejects(tool('ProducerPerformance', [...onTopic, ...load]), /has no transactions/);
  });

  await t.test('ConsumerGroupCommand lists the groups while a logger is down', async () => {
    await (await loggers.inSync()).kill();
    await loggers.inSync(loggers.all.map(({ id }) => id));
    await eventually(
      'two brokers are left',
      async () =>
        (await tool('ClusterTool', ['list-endpoints', ...server])).match(/127\.0\.0\.1/g)?.length === 2,
    );
    assert.match(
      await tool('consumer.group.ConsumerGroupCommand', [...server, '--list']),
      /^verifiable-classic$/m,
    );
  });
});

test('docs/internals/on-disk-format.md', async () => {
  // The tool fails at the zeros after the last record, as the page says.
  await assert.rejects(runPage('docs/internals/on-disk-format.md'), ({ message }: Error) => {
    assert.match(message, /^baseOffset: 0 .* isvalid: true$/m);
    assert.match(message, /^\| offset: 0 .* payload: \{"format":9\b/m);
    assert.match(message, /^\| offset: 1 .* payload: Message: 1$/m);
    assert.match(message, /CorruptRecordException: Found record size 0 smaller than minimum record overhead/);
    return true;
  });
});

test('docs/how-to/topics.md', async () => {
  const [, , checked = ''] = await runPage('docs/how-to/topics.md');
  assert.match(checked, /^security\.protocol +PLAINTEXT$/m);
});
