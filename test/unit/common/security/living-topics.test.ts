// A topic that is left out here is never reviewed, so a team's search would silently lack it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RENEW_MS, VALID_MS } from '../../../../src/common/security/lease.ts';
import { LISTED_MS, LivingTopics, UNFILTERED_MAX } from '../../../../src/common/security/living-topics.ts';

test('only the topics of namespaces that a recent list lacks are left out', async () => {
  let nowMs = 0;
  let topics = [
    'orders',
    'pods.shop',
    ...Array.from({ length: UNFILTERED_MAX }, (_, at) => `pods.gone-${at}`),
  ];
  const living = new LivingTopics({
    topics: () => topics,
    namespaces: async () => ['shop'],
    lastWriteMs: () => 0,
    now: () => nowMs,
  });
  assert.deepEqual(living.names, topics, 'before the first list');
  await living.refresh();
  assert.deepEqual(living.names, ['orders', 'pods.shop']);
  topics = [...topics, 'pods.new'];
  assert.deepEqual(living.names, ['orders', 'pods.shop', 'pods.new']);
  nowMs += VALID_MS;
  assert.deepEqual(living.names, topics, 'any namespace may have returned');
});

test('namespaces are listed once a minute, and sooner if one that was gone writes again', async () => {
  const topics = Array.from({ length: UNFILTERED_MAX + 1 }, (_, at) => `pods.n${at}`);
  const writesMs = new Map();
  const listedMs = [];
  let nowMs = 0;
  const living = new LivingTopics({
    topics: () => topics,
    async namespaces() {
      listedMs.push(nowMs);
      return ['n0'];
    },
    lastWriteMs: (topic) => writesMs.get(topic) ?? 0,
    now: () => nowMs,
  });
  for (; nowMs <= LISTED_MS; nowMs += RENEW_MS) {
    writesMs.set('pods.n0', nowMs);
    await living.refresh();
    assert.deepEqual(living.names, ['pods.n0']);
  }
  writesMs.set('pods.n1', nowMs);
  await living.refresh();
  assert.deepEqual(listedMs, [0, LISTED_MS, LISTED_MS + RENEW_MS]);
});
