import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfigError } from '../../../../src/common/lib/settings.ts';
import { matcherOf } from '../../../../src/pod-logs/collector/excluded-lines.ts';
import { createMetrics } from '../../../../src/pod-logs/shipping/metrics.ts';
import { topic } from '../../../simulation/collector/node.ts';
import { adviceFor, MORE_THAN_CLASSES, ONLY_CLASSES } from '../../../support/excluded-lines.ts';

test('an expression that is only a character class is refused, with the right spelling', async () => {
  for (const [source, spelling] of ONLY_CLASSES)
    await assert.rejects(matcherOf(['healthz', source]), adviceFor(source, spelling));
  await matcherOf(ONLY_CLASSES.flatMap(([source, spelling]) => [spelling, `(${source})`]));
});

test('an expression with more than a class passes', async () => {
  const isExcluded = (await matcherOf(MORE_THAN_CLASSES))('shop');
  assert.deepEqual(['[DEBUG] a', '7', 'ERROR card declined'].map(isExcluded), [true, true, false]);
});

test('an expression that does not compile is a mistake in the settings', () =>
  assert.rejects(matcherOf(['(?<=a)b']), ConfigError));

test('a dropped line counts for the first expression that matches it', async () => {
  const backlog = { containers: () => 0, queuedBytes: () => 0 };
  const metrics = createMetrics({ topics: [topic('pods', ['*'])], queueBytes: 1 }, backlog);
  const isExcluded = (await matcherOf(['"GET', String.raw`\[DEBUG\]`, 'never', '"GET'], metrics))('shop');
  for (const line of ['"GET /"', '[DEBUG] "GET /"', '[DEBUG] a', 'ERROR']) isExcluded(line);
  await metrics.scrape();
  assert.deepEqual((await metrics.scrape()).body.match(/(?<=^\w+_excluded_lines_total).*/gm), [
    String.raw`{expression="\"GET"} 2`,
    String.raw`{expression="\\[DEBUG\\]"} 1`,
    '{expression="never"} 0',
  ]);
});

test('an entry with namespaces drops lines only there, and gets the same checks', async () => {
  const excludedIn = await matcherOf(['ping', { expression: 'debug', namespaces: ['shop', 'team-*'] }]);
  const dropped = (namespace) => ['ping', 'debug', 'paid'].filter(excludedIn(namespace)).join();
  assert.deepEqual(['shop', 'team-a', 'shop-2', 'team'].map(dropped), [
    'ping,debug',
    'ping,debug',
    'ping',
    'ping',
  ]);
  await assert.rejects(
    matcherOf([{ expression: '[DEBUG]', namespaces: ['shop'] }]),
    /only a character class/,
  );
});
