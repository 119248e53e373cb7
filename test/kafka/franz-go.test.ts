// Runs the tests that franz-go has for its own client against real loggers. They expect the behaviour of Kafka's brokers.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { goModule, runGo } from '../../scripts/tools/index.ts';
import { sharedConsul } from '../support/consul.ts';
import { KafkaStack } from './stack.ts';

const FRANZ_GO = {
  path: 'github.com/twmb/franz-go',
  version: 'v1.22.3',
  sum: 'h1:RHe35s34pKefMLyL+ZYJ6mQVtfFZz4zHDHVkTyACur0=',
};

/** Tests that are left out, by what they need. */
const UNSUPPORTED = {
  transactions: ['TestTxnEtl'],
  'several partitions': [
    'TestAddRemovePartitions',
    'TestDirectPartitionPurge',
    'TestIssue337',
    'TestPauseIssue489',
  ],
  'a visible topic __consumer_offsets': ['TestConsumeRegex', 'Test848RegexBrokerResolves'],
};
/** These set `max.message.bytes` for their topic. Here all topics share that limit, so each gets a cluster with its value. */
const LIMITS = {
  TestClient_ProduceLargeMessages: '51200',
  TestIssueFetchLargerThanBrokerMaxReadBytes: '10485760',
};
const consul = sharedConsul();

/** Resolves with the names of the tests that passed. Rejects if one fails. */
async function passed(t: TestContext, selection: string, environment = {}): Promise<string[]> {
  const directory = await goModule(FRANZ_GO);
  const { target } = await KafkaStack.start(t, { consul: consul(), environment });
  const printed = await runGo(
    ['test', '-C', directory, '-v', '-vet=off', '-count=1', selection, './pkg/kgo'],
    {
      KGO_SEEDS: target.bootstrap,
      KGO_TEST_MAX_TOPIC_PARTS: '1',
      KGO_TEST_RECORDS: '20000',
      KGO_LOG_LEVEL: 'none',
    },
  );
  return printed.match(/(?<=^--- PASS: )\w+/gm) ?? [];
}

test("franz-go's own tests pass", async (t) => {
  const others = [...Object.values(UNSUPPORTED).flat(), ...Object.keys(LIMITS)];
  const names = await passed(t, `-skip=^(${others.join('|')})$`);
  t.diagnostic(`${names.length} passed`);
  assert.ok(names.includes('TestGroupETL'));
});

for (const [name, bytes] of Object.entries(LIMITS))
  test(`franz-go's ${name} passes`, async (t) => {
    const limits = { DLOG_BODY_LIMIT_BYTES: bytes, DLOG_RECORD_LIMIT_BYTES: bytes };
    assert.deepEqual(await passed(t, `-run=^${name}$`, limits), [name]);
  });
