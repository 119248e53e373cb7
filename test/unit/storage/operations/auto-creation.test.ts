import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  AUTO_CREATIONS_MAX,
  AutoCreation,
  WARNINGS_PER_PERIOD,
} from '../../../../src/storage/operations/auto-creation.ts';
import { TestLogger } from '../../../support/test-logger.ts';

async function creating(autoCreateTopics: boolean) {
  const kafka = await TestLogger.open({ appendTimeoutMs: 1000 });
  const warnings: string[] = [];
  const timers: (() => void)[] = [];
  const clock = {
    now: () => kafka.nowMs,
    after(_: number, run: () => void) {
      timers.push(run);
      return () => {};
    },
  };
  const auto = new AutoCreation(
    { autoCreateTopics, replicated: kafka.replicated, clock, warn: (_, text) => warnings.push(text) },
    kafka.service.topics,
  );
  return { kafka, auto, warnings, timers };
}

test('many wishes for a topic create it once, with the timestamps of their protocol', async () => {
  const { kafka, auto } = await creating(true);
  const topics = await Promise.all([auto.create('web'), auto.create('web')]);
  assert.deepEqual(
    topics.map((topic) => topic === kafka.service.topics.named('web')),
    [true, true],
  );
  assert.equal(topics[0]?.settings.timestampType, 'CreateTime');
});

test('while nothing is committed, creations are bounded in number and their clients wait only briefly', async () => {
  const { kafka, auto, timers } = await creating(true);
  kafka.commits = false;
  const wishes = Array.from({ length: 2 * AUTO_CREATIONS_MAX }, (_, at) => auto.create(`t${at}`));
  for (const run of timers) run();
  assert.deepEqual(new Set(await Promise.all(wishes)), new Set([null]));
  assert.equal(kafka.log.tables.atEnd.list().length, AUTO_CREATIONS_MAX);
  kafka.commitTo();
});

test('when it is off, a missing topic is named once a minute, with the remedy', async () => {
  const { kafka, auto, warnings } = await creating(false);
  for (const laterMs of [0, 1000, 60_000]) {
    kafka.nowMs += laterMs;
    await assert.rejects(auto.create('web'), { code: 'unknown-topic' });
  }
  assert.equal(warnings.length, 2);
  assert.match(warnings[0] as string, /topic web.*dlog topics create web.*DLOG_AUTO_CREATE_TOPICS/);
});

test('many missing names do not flood the log', async () => {
  const { auto, warnings } = await creating(false);
  for (let at = 0; at < 100; at += 1) await assert.rejects(auto.create(`t${at}`));
  assert.equal(warnings.length, WARNINGS_PER_PERIOD);
});

test('a name that no topic can have is refused without a warning', async () => {
  const { auto, warnings } = await creating(false);
  await assert.rejects(auto.create('a\nb'), { code: 'invalid-request' });
  assert.deepEqual(warnings, []);
});
