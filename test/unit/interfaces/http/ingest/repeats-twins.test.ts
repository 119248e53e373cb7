// Two lines or requests that differ in exactly one part of what identifies them are both stored.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { InheritedReceipts } from '../../../../../src/interfaces/http/ingest/repeats/receipts.ts';
import { requestOf, type Sent, setUp } from '../../../../support/collector-requests.ts';

const LINE: Sent = { text: 'same' };

/** The parts of the first twin, and those of the second. */
const LINE_TWINS: Record<string, Partial<Sent>[]> = {
  namespace: [{}, { namespace: 'bank' }],
  pod: [{}, { pod: 'worker' }],
  'pod’s uid': [{}, { uid: '0b' }],
  container: [{}, { container: 'proxy' }],
  'restart count': [{}, { restarts: '1' }],
  'restart count as a number': [{ restarts: 0 }, { restarts: 1 }],
  'border between two names': [
    { namespace: 'a/b', pod: 'c' },
    { namespace: 'a', pod: 'b/c' },
  ],
  text: [{}, { text: 'sane' }],
  millisecond: [{}, { at: 1e6 }],
  nanosecond: [{}, { at: 1 }],
  'time, by the modulus of its hash': [{}, { at: 1_048_573 }],
  'time, by 2³² nanoseconds': [{}, { at: 2 ** 32 }],
};

const HEADER_TWINS = {
  sender: { 'dlog-sender': 'b' },
  topic: { 'dlog-topic': 'other' },
  routing: { 'dlog-topic': 'pods.{namespace}' },
  partition: { 'dlog-partition': '1' },
};

const copiesOf = (one: Partial<Sent> = {}, other = one) =>
  [one, other].map((parts) => requestOf([{ ...LINE, ...parts }]));
const repeated = () => Array(2).fill(requestOf([LINE]));

for (const format of ['line', 'json']) {
  /** Returns the number of records in all partitions. `headers` go with the second request. */
  async function countAfter(t, isFailover: boolean, [one, other]: Buffer[], headers = {}) {
    const { api, post, failOver } = await setUp(t, format);
    const { topics } = api.service;
    await topics.create('other', { settings: { 'otlp.format': format } });
    await topics.addPartitions('pods', 2);
    assert.equal(await post(one), 200);
    if (isFailover) await failOver();
    assert.equal(await post(other, headers), 200);
    const partitions = ['pods', 'other'].flatMap((name) => topics.named(name).partitions);
    return partitions.reduce((sum, { offsets }) => sum + offsets.commit, 0);
  }

  for (const isFailover of [false, true])
    describe(`requests with one body in the form ${format}, at the ${isFailover ? 'next' : 'same'} leader`, () => {
      test('are stored once if they differ in nothing', async (t) => {
        assert.equal(await countAfter(t, isFailover, repeated()), 1);
      });

      for (const [part, headers] of Object.entries(HEADER_TWINS))
        test(`both stay if they differ in the ${part}`, async (t) => {
          assert.equal(await countAfter(t, isFailover, repeated(), headers), 2);
        });
    });

  describe(`lines in the form ${format} whose request has the receipt of an earlier leader’s request`, () => {
    function countAfterCollision(t, requests: Buffer[], headers = {}) {
      t.mock.method(InheritedReceipts.prototype, 'read', () => Infinity);
      return countAfter(t, true, requests, headers);
    }

    for (const parts of [{}, { restarts: 1, stream: 'stderr' }])
      test(`are stored once if they differ in nothing, with ${JSON.stringify(parts)}`, async (t) => {
        assert.equal(await countAfterCollision(t, copiesOf(parts)), 1);
      });

    for (const [part, twins] of Object.entries(LINE_TWINS))
      test(`both stay if they differ in the ${part}`, async (t) => {
        assert.equal(await countAfterCollision(t, copiesOf(...twins)), 2);
      });

    for (const [part, headers] of Object.entries(HEADER_TWINS))
      test(`both stay if they differ in the ${part}`, async (t) => {
        assert.equal(await countAfterCollision(t, copiesOf(), headers), 2);
      });
  });
}

test('a topic that is created again gets a body that its predecessor had', async (t) => {
  const { api, post, stored } = await setUp(t, 'json');
  const body = requestOf([LINE]);
  await post(body);
  await api.service.topics.delete('pods');
  await api.service.topics.create('pods');
  await post(body);
  assert.deepEqual(await stored(), [LINE.text]);
});
