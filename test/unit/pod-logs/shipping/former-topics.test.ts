import assert from 'node:assert/strict';
import { test } from 'node:test';
import { redirect } from '../../../../src/pod-logs/shipping/former-topics.ts';
import { encodeRequests, encodeResource, entriesOf } from '../../../../src/pod-logs/shipping/otlp.ts';
import { topic } from '../../../simulation/collector/node.ts';

const settings = { topics: [topic('pods', ['*'], ['system', 'secret']), topic('other', ['system'])] };
const entryOf = (text: string) => ({
  resource: encodeResource({ 'k8s.namespace.name': text || undefined }),
  attributes: [],
  seconds: 1,
  nanos: 0,
  text,
});
const redirected = (...namespaces: string[]) =>
  redirect({ topic: 'typo', sender: 'a' }, encodeRequests(namespaces.map(entryOf), 0)[0], settings, 0);

test('a request for one topic keeps its bytes, and gets a sender of its own', () => {
  assert.deepEqual(redirected('system', 'system'), { topic: 'other', sender: 'a/typo' });
});

test('any other is divided by topic, without heartbeats and excluded namespaces', () => {
  const texts = redirected('shop', 'system', '', 'secret', 'cart').map((request) =>
    entriesOf(request).map(({ text }) => text),
  );
  assert.deepEqual(texts, [['shop', 'cart'], ['system']]);
  assert.deepEqual(redirected('secret'), []);
});
