import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { Tokens } from '../../../../../src/common/security/index.ts';
import { OPERATIONS } from '../../../../../src/interfaces/kafka/changes.ts';
import { errorNameOf } from '../../../../../src/interfaces/kafka/errors.ts';
import { describeTopic } from '../../../../../src/interfaces/kafka/settings.ts';
import { SETTINGS, settingsOf as settingsFrom } from '../../../../../src/storage/log/index.ts';
import {
  alter,
  configsOf,
  createTopic,
  settingsOf,
  TOPIC_RESOURCE,
} from '../../../../support/kafka-admin.ts';
import type { KafkaClient } from '../../../../support/kafka-client.ts';
import { servedLog } from '../../../../support/kafka-log.ts';
import { ADMIN_SOURCE, TOPIC } from '../../../../support/kafka-server.ts';

const BROKER_RESOURCE = 4;
const [OF_TOPIC, OF_BROKER, DEFAULT] = [1, 4, 5];
const { set, append, subtract } = OPERATIONS;

async function withOrders(t: TestContext, settings = {}): Promise<KafkaClient> {
  const client = await (await servedLog(t)).connect();
  assert.equal(await createTopic(client, 'orders', { configs: configsOf(settings) }), 'NONE');
  return client;
}

const givenTo = async (client: KafkaClient) =>
  Object.values(await settingsOf(client, 'orders'))
    .filter(({ configSource }) => configSource === OF_TOPIC)
    .map(({ name, value }) => `${name}=${value}`);

describe('DescribeConfigs', () => {
  test('shows where each value comes from, and what it hides', async (t) => {
    const settings = await settingsOf(await withOrders(t, { 'segment.bytes': '1000' }), 'orders');
    assert.partialDeepStrictEqual(settings, {
      'cleanup.policy': { value: 'delete', configSource: DEFAULT, readOnly: false },
      'retention.ms': { value: '-1', configSource: OF_BROKER },
      'segment.bytes': {
        value: '1000',
        configSource: OF_TOPIC,
        synonyms: [
          { name: 'segment.bytes', value: '1000', source: OF_TOPIC },
          { name: 'log.segment.bytes', value: '4096', source: OF_BROKER },
        ],
      },
    });
  });

  test('shows the type of timestamps that each topic has', async (t) => {
    const client = await withOrders(t);
    const typeOf = async (name: string) => (await settingsOf(client, name))['message.timestamp.type']?.value;
    assert.deepEqual([await typeOf('orders'), await typeOf(TOPIC.name)], ['CreateTime', 'LogAppendTime']);
  });

  for (const [what, given, limits] of [
    ["the log's limits for a topic without its own", {}, ['1000', '5000']],
    ["only the log's age for a topic with its own size", { 'retention.bytes': '7' }, ['1000', '7']],
    ["not the log's size for a topic with its own age", { 'retention.ms': '7' }, ['7', '-1']],
    ['no limits for a compacted topic', { 'cleanup.policy': 'compact,delete' }, ['-1', '-1']],
  ] as const)
    test(`shows ${what}`, () => {
      const source = { ...ADMIN_SOURCE, retentionMs: 1000, retentionBytes: 5000 };
      const context = { limits: { batchBytes: 1, recordBytes: 1 }, replicas: () => [] };
      const settings = describeTopic(settingsFrom(given, 'CreateTime'), source, context as never);
      const valueOfSetting = (name: string) => settings.find((setting) => setting.name === name)?.value;
      assert.deepEqual(['retention.ms', 'retention.bytes'].map(valueOfSetting), limits);
    });

  test('shows a max.message.bytes that a single record may have', async (t) => {
    const settings = await settingsOf(await withOrders(t), 'orders');
    assert.equal(settings['max.message.bytes']?.value, '1000');
  });

  test('shows the settings of the broker that answers', async (t) => {
    assert.partialDeepStrictEqual(await settingsOf(await withOrders(t), '0', BROKER_RESOURCE), {
      'advertised.listeners': {
        value: 'PLAINTEXT://logger-0.logs:9092',
        configSource: OF_BROKER,
        readOnly: true,
      },
      'auto.create.topics.enable': { value: 'false' },
      'message.max.bytes': { value: '1000' },
      'min.insync.replicas': { value: '2' },
    });
  });

  test('answers each resource with its keys or its error', async (t) => {
    const client = await withOrders(t);
    const resources = (
      [
        [TOPIC_RESOURCE, 'orders'],
        [TOPIC_RESOURCE, 'missing'],
        [TOPIC_RESOURCE, 'no spaces'],
        [BROKER_RESOURCE, '1'],
        [BROKER_RESOURCE, ''],
        [99, 'a'],
      ] as const
    ).map(([resourceType, resourceName]) => ({
      resourceType,
      resourceName,
      configurationKeys: ['retention.ms'],
    }));
    const { results } = await client.ask('DescribeConfigs', 4, { resources });
    assert.deepEqual(
      results.map(({ errorCode, configs }) =>
        [errorNameOf(errorCode), ...configs.map(({ name }) => name)].join(' '),
      ),
      [
        'NONE retention.ms',
        'UNKNOWN_TOPIC_OR_PARTITION',
        'INVALID_TOPIC_EXCEPTION',
        'INVALID_REQUEST',
        'NONE',
        'INVALID_REQUEST',
      ],
    );
  });
});

describe('IncrementalAlterConfigs', () => {
  const before = { 'cleanup.policy': 'compact,delete', 'segment.ms': '5' };
  const unchanged = ['cleanup.policy=compact,delete', 'segment.ms=5'];

  for (const [what, edits, error, given] of [
    ['sets', [['segment.ms', set, '6']], 'NONE', ['cleanup.policy=compact,delete', 'segment.ms=6']],
    ['deletes', [['segment.ms', OPERATIONS.delete, null]], 'NONE', ['cleanup.policy=compact,delete']],
    [
      'ignores the deletion of an unknown setting',
      [
        ['of.a.later.kafka', OPERATIONS.delete, null],
        ['segment.ms', set, '6'],
      ],
      'NONE',
      ['cleanup.policy=compact,delete', 'segment.ms=6'],
    ],
    ['refuses a value for an unknown setting', [['of.a.later.kafka', set, '1']], 'INVALID_CONFIG', unchanged],
    [
      'subtracts',
      [['cleanup.policy', subtract, 'delete']],
      'NONE',
      ['cleanup.policy=compact', 'segment.ms=5'],
    ],
    ['appends only to a list', [['segment.ms', append, '6']], 'INVALID_CONFIG', unchanged],
    [
      'changes nothing if one value is wrong',
      [
        ['segment.ms', set, '6'],
        ['flush.ms', set, 'x'],
      ],
      'INVALID_CONFIG',
      unchanged,
    ],
    [
      'refuses a setting that is named twice',
      [
        ['segment.ms', set, '6'],
        ['segment.ms', set, '7'],
      ],
      'INVALID_REQUEST',
      unchanged,
    ],
    ['refuses null as a value', [['segment.ms', set, null]], 'INVALID_REQUEST', unchanged],
    ['refuses an unknown operation', [['segment.ms', 4, '6']], 'INVALID_REQUEST', unchanged],
  ] as [string, [string, number, string | null][], string, string[]][])
    test(what, async (t) => {
      const client = await withOrders(t, before);
      assert.equal(await alter(client, 'orders', ...edits), error);
      assert.deepEqual(await givenTo(client), given);
    });

  test('takes all settings of 500 topics in one request, which needs room like an append', async (t) => {
    const { connect, service } = await servedLog(t);
    const begin = t.mock.method(service.admission, 'begin');
    const client = await connect();
    const configs = Array.from(SETTINGS, ([name, kind]) => ({
      name,
      configOperation: OPERATIONS.delete,
      value: kind.default,
    }));
    const resources = Array.from({ length: 500 }, (_, at) => ({
      resourceType: TOPIC_RESOURCE,
      resourceName: at === 0 ? TOPIC.name : `missing-${at}`,
      configs,
    }));
    const { responses } = await client.ask('IncrementalAlterConfigs', 1, { resources, validateOnly: false });
    assert.deepEqual([responses.length, responses[0]?.errorCode], [500, 0]);
    await alter(client, TOPIC.name, ['segment.ms', set, '6']);
    assert.deepEqual([begin.mock.callCount(), service.memory.heldBytes], [1, 0]);
  });

  test('appends to the default of a list', async (t) => {
    const client = await withOrders(t);
    assert.equal(await alter(client, 'orders', ['cleanup.policy', append, 'compact']), 'NONE');
    assert.deepEqual(await givenTo(client), ['cleanup.policy=delete,compact']);
  });

  test('needs the operate role', async (t) => {
    const token = 'r'.repeat(32);
    const tokens = new Tokens([{ token, role: 'read' }]);
    const client = await (await servedLog(t, { tokens: () => tokens })).connect();
    await client.ask('SaslAuthenticate', 2, { authBytes: Buffer.from(`\0user\0${token}`) });
    assert.equal(await alter(client, TOPIC.name, ['segment.ms', set, '6']), 'TOPIC_AUTHORIZATION_FAILED');
  });
});

describe('AlterConfigs', () => {
  for (const [what, validateOnly, given] of [
    ['takes back the settings that it does not name', false, ['flush.ms=1']],
    ['changes nothing if it only validates', true, ['segment.ms=5']],
  ] as const)
    test(what, async (t) => {
      const client = await withOrders(t, { 'segment.ms': '5' });
      const resources = [
        { resourceType: TOPIC_RESOURCE, resourceName: 'orders', configs: configsOf({ 'flush.ms': '1' }) },
      ];
      const { responses } = await client.ask('AlterConfigs', 2, { resources, validateOnly });
      assert.equal(responses[0]?.errorCode, 0);
      assert.deepEqual(await givenTo(client), given);
    });
});

test('ListConfigResources lists the brokers and the topics', async (t) => {
  const client = await withOrders(t);
  const namesOf = async (...resourceTypes: number[]) =>
    (await client.ask('ListConfigResources', 1, { resourceTypes })).configResources.map(
      ({ resourceName }) => resourceName,
    );
  assert.deepEqual([await namesOf(), await namesOf(BROKER_RESOURCE)], [['0', TOPIC.name, 'orders'], ['0']]);
});
