// Runs the tests that franz-go has for its own client against real loggers. They expect the behaviour of Kafka's brokers.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { goModule, runGo } from '../../scripts/tools/index.ts';
import { sharedConsul } from '../support/consul.ts';
import { KafkaStack } from './stack.ts';

const FRANZ_GO = {
  path: 'github.com/twmb/franz-go',
  version: 'v1.22.6',
  sum: 'h1:jcKpJq+Vr1yKHyng0neftDKT09DN8wQLmm+CCbVVU4w=',
};

/** Tests that are left out, by what they need. */
const UNSUPPORTED = {
  transactions: ['TestTxnEtl'],
  'a visible topic __consumer_offsets': ['TestConsumeRegex', 'Test848RegexBrokerResolves'],
};
const consul = sharedConsul();

/** Resolves with the names of the tests that passed. Rejects if one fails. */
async function passed(t: TestContext, selection: string): Promise<string[]> {
  const directory = await goModule(FRANZ_GO);
  const stack = await KafkaStack.start(t, { consul: consul() });
  await stack.restartLeader('SIGKILL');
  const printed = await runGo(
    ['test', '-C', directory, '-v', '-vet=off', '-count=1', selection, './pkg/kgo'],
    {
      KGO_SEEDS: stack.target.bootstrap,
      KGO_TEST_RECORDS: '20000',
      KGO_LOG_LEVEL: 'none',
    },
  );
  return printed.match(/(?<=^--- PASS: )\w+/gm) ?? [];
}

test("franz-go's own tests pass", async (t) => {
  const others = Object.values(UNSUPPORTED).flat();
  const names = await passed(t, `-skip=^(${others.join('|')})$`);
  t.diagnostic(`${names.length} passed`);
  assert.ok(names.includes('TestGroupETL'));
});
