// Retried OTLP requests without Dlog-Sender, against the real service and log. test/integration/upgrade/retries.test.ts has real loggers.
import assert from 'node:assert/strict';
import { Agent } from 'node:http';
import { describe, test } from 'node:test';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { LoggerError } from '../../../../../src/common/errors.ts';
import { Tokens } from '../../../../../src/common/security/index.ts';
import { InheritedReceipts } from '../../../../../src/interfaces/http/ingest/repeats/receipts.ts';
import { Senders, type Unnamed } from '../../../../../src/interfaces/http/ingest/repeats/senders.ts';
import { LIMITS, send, startApi, until } from '../../../../support/api.ts';
import {
  numbered,
  requestOf,
  SMALL_BATCHES,
  setUp,
  textsOf,
} from '../../../../support/collector-requests.ts';
import { field, jsonRequest, protobufRequest } from '../../../../support/ingest.ts';
import { push } from '../../../../support/loki.ts';
import { BEGAN_MS } from '../../../../support/test-logger.ts';

const NOW = `${BEGAN_MS}000000`;
const UNNAMED = { 'dlog-sender': '' };
const JSON_BODY = { 'content-type': 'application/json' };
const PROTOBUF = { 'content-type': 'application/x-protobuf' };
const ROUTED = { 'dlog-topic': 'pods.{namespace}' };
const LINE = { timeUnixNano: NOW, body: { stringValue: 'same' } };

async function setUpUnnamed(t, format: string, settings = {}, options = {}) {
  const parts = await setUp(t, format, settings, options);
  const { topics } = parts.api.service;
  /** A text is sent as JSON. */
  const answer = (body, more = {}, { url = parts.api.url, path = '/v1/logs', agent = undefined } = {}) => {
    const headers = { ...(typeof body === 'string' ? JSON_BODY : PROTOBUF), 'dlog-topic': 'pods', ...more };
    return send(url + path, { body, headers, agent });
  };
  return {
    ...parts,
    topics,
    answer,
    store: async (...given: Parameters<typeof answer>) => assert.equal((await answer(...given)).status, 200),
    /** Of the records in all topics. */
    count: () =>
      topics.all.flatMap(({ partitions }) => partitions).reduce((sum, { offsets }) => sum + offsets.end, 0),
    async follower() {
      const follower = await startApi(t);
      follower.logger.follow({ id: 'logger-1', api: parts.api.url });
      return follower;
    },
  };
}

const TIMED = {
  'a pod’s line': requestOf(numbered(1)),
  'a text without a resource': jsonRequest(LINE),
  'only an observed time': jsonRequest({ timeUnixNano: '0', observedTimeUnixNano: NOW, body: LINE.body }),
  'no body': jsonRequest({ timeUnixNano: NOW, eventName: 'click' }),
  'a number as its body': jsonRequest({ timeUnixNano: NOW, body: { intValue: 7 } }),
  'a lone surrogate': jsonRequest({ timeUnixNano: NOW, body: { stringValue: 'a\ud800' } }),
  'a time in 1970': jsonRequest({ ...LINE, timeUnixNano: '7' }),
  'a time in the future': jsonRequest({ ...LINE, timeUnixNano: `${Date.now() + 3_600_000}000000` }),
};

const ZERO_TIME = Buffer.concat([Buffer.of((1 << 3) | 1), Buffer.alloc(8)]);
/** Each has two records. */
const UNTIMED = {
  'in JSON': jsonRequest({ body: LINE.body }, { timeUnixNano: '0', observedTimeUnixNano: '0' }),
  'in protobuf': protobufRequest(field(2, field(5, field(1, 'a'))), field(2)),
  'after a record with one': jsonRequest(LINE, { body: LINE.body }),
  'in protobuf, as a zero': Buffer.concat([requestOf(numbered(1)), protobufRequest(field(2, ZERO_TIME))]),
};

for (const format of ['line', 'json'])
  for (const isFailover of [false, true])
    describe(`OTLP in the form ${format}, at the ${isFailover ? 'next' : 'same'} leader`, () => {
      async function start(t, settings = {}, options = {}) {
        const parts = await setUpUnnamed(t, format, settings, options);
        return { ...parts, between: async () => isFailover && (await parts.failOver()) };
      }

      for (const [what, body] of Object.entries(TIMED))
        test(`a record with ${what} is stored once, also after later requests`, async (t) => {
          const { logger, store, between, count } = await start(t);
          if (what.includes('future')) logger.nowMs = Date.now();
          await store(body);
          await store(requestOf([{ text: 'later' }]));
          await between();
          await store(body);
          assert.equal(count(), 2);
        });

      test('a retry may have another coding, take Loki’s path, or come through a follower', async (t) => {
        const { store, answer, between, follower, count } = await start(t);
        for (const [body, type] of [
          [requestOf(numbered(1)), PROTOBUF],
          [jsonRequest(LINE), JSON_BODY],
        ]) {
          await store(gzipSync(body), { ...type, 'content-encoding': 'gzip' });
          await between();
          await store(zstdCompressSync(body), { ...type, 'content-encoding': 'zstd' }, await follower());
          const tenant = { 'x-scope-orgid': 'pods' };
          assert.equal((await answer(body, tenant, { path: '/otlp/v1/logs' })).status, 204);
        }
        assert.equal(count(), 2);
      });

      test('a retry adds the records that are missing, and reports the same rejected ones', async (t) => {
        const { store, storePartly, answer, between, stored } = await start(t, SMALL_BATCHES);
        // Equal records must not pass for each other.
        const texts = Array.from({ length: 100 }, (_, at) => `line ${at % 3}`);
        const records = texts.map((stringValue) => ({ ...LINE, body: { stringValue } }));
        const large = { ...LINE, body: { stringValue: 'x'.repeat(LIMITS.recordBytes) } };
        const body = jsonRequest(large, ...records.slice(0, 50), large, ...records.slice(50));
        for (const batches of [0, 1, 2]) {
          await storePartly(body, batches, { ...UNNAMED, ...JSON_BODY });
          await store(requestOf([{ text: 'other' }]));
          await between();
        }
        assert.ok((await stored()).length < texts.length);
        for (const _ of ['completes it', 'adds nothing']) {
          assert.equal(JSON.parse((await answer(body)).text).partialSuccess.rejectedLogRecords, '2');
          await between();
        }
        assert.deepEqual(
          (await stored()).filter((text) => text !== 'other'),
          texts,
        );
      });

      test('a retry adds the namespaces that are missing, and those whose topic was deleted', async (t) => {
        const { topics, store, storePartly, between } = await start(t, { 'budget.bytes': '-1' });
        const requestAt = (at: number) =>
          requestOf(['a', 'no name', 'b', 'a', 'c'].map((namespace) => ({ text: 'same', namespace, at })));
        const counts = () =>
          ['pods.a', 'pods.b', 'pods.c', 'pods'].map((name) => topics.named(name).partition(0).offsets.end);
        await store(requestAt(0), ROUTED);
        const body = requestAt(1);
        await storePartly(body, 2, { ...UNNAMED, ...ROUTED });
        await store(requestAt(2), ROUTED);
        assert.deepEqual(counts(), [6, 3, 2, 2]);
        await between();
        await store(body, ROUTED);
        assert.deepEqual(counts(), [6, 3, 3, 3]);
        await topics.delete('pods.b');
        await between();
        await store(body, ROUTED);
        assert.deepEqual(counts(), [6, 1, 3, 3]);
      });

      for (const [where, body] of Object.entries(UNTIMED))
        test(`an equal request is stored whole if a time is missing ${where}`, async (t) => {
          const { store, between, count } = await start(t);
          await store(body);
          await between();
          await store(body);
          assert.equal(count(), 4);
        });

      test('requests that differ in one byte, their pod or their destination are all stored', async (t) => {
        const { topics, store, between, count } = await start(t);
        await topics.create('other');
        await topics.addPartitions('pods', 2);
        const body = requestOf(numbered(1));
        const changed = (from: string, to: string) =>
          Buffer.from(body.toString('latin1').replace(from, to), 'latin1');
        const requests = [
          [body],
          [changed('line 0', 'line 1')],
          [changed('stdout', 'stdouu')],
          [changed('web', 'wed')],
          [body, { 'dlog-topic': 'other' }],
          [body, { 'dlog-partition': '1' }],
          [body, ROUTED],
        ];
        for (const request of requests) {
          await store(...request);
          await between();
        }
        assert.equal(count(), requests.length);
      });

      test('an equal body is stored once for each holder of a token', async (t) => {
        const tokens = new Tokens(['a', 'b'].map((token) => ({ token, holder: token, role: 'produce' })));
        const { store, between, count } = await start(t, {}, { access: { tokens: () => tokens } });
        for (const token of ['a', 'b', 'a', 'b']) {
          await store(jsonRequest(LINE), { authorization: `Bearer ${token}` });
          await between();
        }
        assert.equal(count(), 2);
      });

      test('an equal body is stored once for each address, also behind a follower', async (t) => {
        const { api, store, between, follower, count } = await start(t);
        const counts: number[] = [];
        for (const { url } of [await follower(), api])
          for (const localAddress of ['127.0.0.1', '127.0.0.2']) {
            await store(jsonRequest(LINE), {}, { url, agent: new Agent({ localAddress }) });
            counts.push(count());
            await between();
          }
        assert.deepEqual(counts, [1, 2, 2, 2]);
      });

      test('a request is stored if it was refused, or its records or its topic were deleted', async (t) => {
        const { logger, topics, store, answer, between, count } = await start(t);
        const body = jsonRequest(LINE);
        logger.refusal = new LoggerError('disk-full');
        assert.equal((await answer(body)).status, 503);
        await between();
        await store(body);
        await topics.named('pods').partition(0).deleteBelow(1);
        await between();
        await store(body);
        assert.equal(count(), 2);
        await topics.delete('pods');
        assert.equal((await answer(body)).status, 404);
        await topics.create('pods');
        await between();
        await store(body);
        assert.equal(count(), 1);
      });
    });

test('an earlier leader’s receipt drops only the records that the log has', async (t) => {
  const { store, failOver, count } = await setUpUnnamed(t, 'json');
  const observed = { observedTimeUnixNano: NOW, body: { intValue: 7 } };
  await store(jsonRequest(LINE, observed));
  await failOver();
  t.mock.method(InheritedReceipts.prototype, 'read', () => Infinity);
  await store(jsonRequest(observed, LINE));
  assert.equal(count(), 2);
  const later = `${BEGAN_MS}000001`;
  const others = [{ body: { stringValue: 'sane' } }, { timeUnixNano: later }].map((one) => ({
    ...LINE,
    ...one,
  }));
  await store(jsonRequest(...others, { ...observed, observedTimeUnixNano: later }));
  assert.equal(count(), 5);
});

test('a retry waits for a running attempt, but other requests and equal ones without times do not', async (t) => {
  const { api, logger, store, count } = await setUpUnnamed(t, 'json');
  logger.commits = false;
  const [timed, untimed] = [jsonRequest(LINE), jsonRequest({})];
  const requests = [timed, timed, timed, requestOf(numbered(1)), untimed, untimed].map((body) => store(body));
  await until('four are appended', () => count() === 4);
  assert.deepEqual(api.appends, []);
  logger.commitTo();
  await Promise.all(requests);
  assert.equal(count(), 4);
});

test('a retry is not acknowledged while its first attempt may still be lost', async (t) => {
  const pending = { appendTimeoutMs: 100 };
  const { logger, answer, failOver, stored } = await setUpUnnamed(t, 'line', {}, { pending });
  const body = requestOf(numbered(2));
  const post = async () => (await answer(body)).status;
  logger.commits = false;
  assert.deepEqual([await post(), await post()], [504, 503]);
  await failOver();
  assert.equal(await post(), 503);
  logger.commitTo();
  assert.equal(await post(), 200);
  assert.deepEqual(await stored(), textsOf(numbered(2)));
});

test('all senders and routes take one entry of the producer table for a partition', async (t) => {
  const { topics, store } = await setUpUnnamed(t, 'line');
  await store(requestOf(numbered(1)));
  await store(requestOf(numbered(1)), ROUTED, { agent: new Agent({ localAddress: '127.0.0.2' }) });
  assert.equal([...topics.named('pods').partition(0).producers()].length, 1);
});

test('OTLP to a busy topic leaves a new leader able to recognize a push', async (t) => {
  const { api, topics, store, failOver } = await setUpUnnamed(t, 'line');
  const pushed = () => push(api.url, [{ stream: { app: 'web' }, values: [[NOW, 'a']] }]);
  await pushed();
  // More than a new leader reads in search of receipts.
  const records = Array(Math.floor(2 ** 21 / LIMITS.recordBytes)).fill('x'.repeat(LIMITS.recordBytes));
  for (let count = 0; count < 36; count += 1) {
    const sent = { body: JSON.stringify(records), headers: JSON_BODY };
    assert.equal((await send(`${api.url}/api/v1/topics/pods/log`, sent)).status, 200);
  }
  await failOver();
  await store(jsonRequest(LINE));
  assert.equal((await pushed()).status, 204);
  assert.equal(topics.default.partition(0).offsets.end, 1);
});

test('a flood of OTLP requests pushes out only the receipts of OTLP requests', async () => {
  const senders = new Senders();
  const offsets = { first: 0, commit: 1, end: 0 };
  /** Resolves with whether the leader has a receipt for the request, and then stores it. */
  const isKnown = (sender: Unnamed) =>
    senders.onceUnnamed(sender, Buffer.of(1), 1, async ({ parts: { id, receiptIn, onProposed } }) => {
      const log = { topicId: 'a', offsets, producer: () => ({ lastSequence: id.hash, lastOffset: 0 }) };
      if (receiptIn(log) !== null) return true;
      onProposed([log]);
      return false;
    });
  const otlp = (number: number) => isKnown({ format: 'otlp', name: `${number}` });
  const others = () =>
    Promise.all([
      isKnown({ format: 'loki', name: 'a' }),
      senders.once('a', Buffer.of(1), 1, async () => false).then((result) => result === null),
    ]);
  assert.deepEqual(await others(), [false, false]);
  for (let number = 0; number < 32_000; number += 1) await otlp(number);
  assert.deepEqual([await others(), await otlp(22_000), await otlp(0)], [[true, true], true, false]);
});

test('equal requests of an exporter are all stored if they come sooner than a retry would', async (t) => {
  const { store, count, follower } = await setUpUnnamed(t, 'json');
  const { url } = await follower();
  let nowMs = performance.now();
  const clock = t.mock.method(performance, 'now', () => nowMs);
  const agent = { 'user-agent': 'OTel-OTLP-Exporter-JavaScript/0.208.0' };
  for (const [pauseMs, expected] of [
    [0, 2],
    [400, 4],
    [400, 6],
    [800, 6],
  ]) {
    nowMs += pauseMs;
    await store(jsonRequest(LINE, LINE), agent, { url });
    assert.equal(count(), expected);
  }
  // A stall of the leader or the network must not drop a record that was exported alone.
  for (const expected of [7, 8, 9]) {
    nowMs += 800;
    await store(jsonRequest(LINE), agent, { url });
    assert.equal(count(), expected);
  }
  clock.mock.restore();
});

test('equal requests are all stored if a follower of 0.12.0 hides their clients', async (t) => {
  const { store, count } = await setUpUnnamed(t, 'json');
  for (const _ of [1, 2]) await store(jsonRequest(LINE), { 'dlog-forwarded': '1' });
  assert.equal(count(), 2);
});
