// Collectors' requests against the real service and log. test/shippers/order.test.ts has a real collector.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { describe, test } from 'node:test';
import { batchesOf, readHeader, SEQUENCE_MODULUS } from '../../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../../src/common/errors.ts';
import { Recent } from '../../../../../src/interfaces/http/ingest/repeats/recent.ts';
import { Senders } from '../../../../../src/interfaces/http/ingest/repeats/senders.ts';
import { startApi, until } from '../../../../support/api.ts';
import {
  numbered,
  requestOf,
  SMALL_BATCHES,
  setUp,
  textsOf,
} from '../../../../support/collector-requests.ts';

/** Two requests with different lines, whose hashes agree in the 31 bits of a receipt. It takes about 60,000 tries. */
function requestsWithOneReceipt(): Buffer[] {
  const template = requestOf([{ text: '########' }]);
  const textAt = template.indexOf('########');
  const bodyOf = (number: number) => {
    const body = Buffer.from(template);
    body.write(String(number), textAt);
    return body;
  };
  const seen = new Map<number, number>();
  for (let number = 0; ; number += 1) {
    const bits = Number.parseInt(hash('sha256', bodyOf(number)).slice(0, 8), 16) % SEQUENCE_MODULUS;
    if (seen.has(bits)) return [seen.get(bits), number].map(bodyOf);
    seen.set(bits, number);
  }
}

for (const format of ['line', 'json']) {
  describe(`a repeated request, in the form ${format}`, () => {
    test('is stored once: at the same time, after later ones, and through a follower', async (t) => {
      const { api, post, store, stored, batches } = await setUp(t, format);
      const follower = await startApi(t);
      follower.logger.follow({ id: 'logger-1', api: api.url });
      const body = requestOf(numbered(2));
      assert.deepEqual(await Promise.all([post(body), post(body)]), [200, 200]);
      await store([{ text: 'later' }]);
      assert.equal(await post(body, {}, follower), 200);
      assert.deepEqual(await stored(), ['line 0', 'line 1', 'later']);
      assert.ok(readHeader((await batches())[0], 0).producer);
    });

    test('is stored once if it reaches a later leader after many later ones', async (t) => {
      const { post, store, stored, failOver } = await setUp(t, format, SMALL_BATCHES);
      const lines = numbered(60).map((line) => ({ ...line, stream: line.at % 2 ? 'stderr' : 'stdout' }));
      const body = requestOf(lines.slice(0, 40));
      await post(body);
      for (const line of lines.slice(40)) {
        if (line.at % 7 === 0) await failOver();
        await store([line]);
      }
      assert.equal(await post(body), 200);
      assert.deepEqual(await stored(), textsOf(lines));
    });

    test('differs from an older request with the same receipt', async (t) => {
      const { post, store, stored, batches, failOver } = await setUp(t, format);
      const [older, newer] = requestsWithOneReceipt();
      await post(older);
      await store([{ text: 'between' }]);
      await failOver();
      await post(newer);
      assert.equal((await stored()).length, 3);
      const receipts = Array.from(batchesOf(Buffer.concat(await batches())), ({ header }) => header.producer);
      assert.deepEqual(receipts[2], receipts[0]);
    });

    test('differs from equal lines that were read again, or that another or no sender names', async (t) => {
      const { post, store, stored, failOver } = await setUp(t, format);
      const body = requestOf(numbered(1));
      for (const sender of ['a', 'b', '']) await post(body, { 'dlog-sender': sender });
      await failOver();
      await store(numbered(1));
      assert.equal((await stored()).length, 4);
    });

    for (const isFailover of [true, false])
      test(`adds what is missing, at the ${isFailover ? 'next' : 'same'} leader`, async (t) => {
        const { post, store, storePartly, stored, failOver } = await setUp(t, format, SMALL_BATCHES);
        const lines = numbered(100);
        for (const line of lines.slice(0, 10)) await store([line]);
        const body = requestOf(lines.slice(10));
        for (const count of [0, 1, 2, Infinity]) {
          assert.ok((await stored()).length < lines.length);
          await storePartly(body, count);
          if (isFailover) await failOver();
        }
        assert.equal(await post(body), 200);
        assert.deepEqual(await stored(), textsOf(lines));
      });

    test('is not acknowledged while its first attempt may still be lost', async (t) => {
      const { logger, post, stored, failOver } = await setUp(t, format);
      const body = requestOf(numbered(1));
      logger.commits = false;
      const first = post(body);
      await until('it is appended', () => logger.log.end > logger.commit);
      await failOver();
      assert.deepEqual([await first, await post(body)], [504, 503]);
      assert.equal(await post(requestOf(numbered(1))), 503);
      logger.commitTo();
      assert.equal(await post(body), 200);
      assert.deepEqual(await stored(), ['line 0']);
    });

    test('is stored if its first attempt was refused', async (t) => {
      const { logger, post, stored } = await setUp(t, format);
      const body = requestOf(numbered(2));
      logger.refusal = new LoggerError('disk-full');
      assert.deepEqual([await post(body), await post(body)], [503, 200]);
      assert.deepEqual(await stored(), ['line 0', 'line 1']);
    });
  });
}

test('the lines of both readers of 0.11.0’s OpenTelemetry Collector are stored', async (t) => {
  const { store, stored } = await setUp(t, 'line');
  const by = (reader: string, count: number) =>
    numbered(count).map((line) => ({ ...line, attributes: { 'dlog.reader': reader } }));
  await store(by('first', 2), by('all', 1));
  assert.deepEqual(await stored(), ['line 0', 'line 1', 'line 0']);
});

test('a repeat adds the namespaces that are missing, also if it routes them elsewhere', async (t) => {
  const { api, post, storePartly, stored, failOver } = await setUp(t, 'line');
  const { topics } = api.service;
  for (const name of ['pods.a', 'pods.b']) await topics.create(name);
  topics.route = async (parent, key) => topics.find({ name: `pods.${key}` }) ?? parent;
  const body = requestOf(['none', 'a', 'b'].map((namespace) => ({ text: namespace, namespace })));
  const routed = { 'dlog-topic': 'pods.{namespace}' };
  await storePartly(body, 1, routed);
  await failOver();
  await topics.delete('pods.b');
  assert.equal(await post(body, routed), 200);
  assert.deepEqual([await stored(), topics.named('pods.a').partition(0).offsets.commit], [['none', 'b'], 1]);
});

test('a request that outlasts its epoch is not stored after its retry', async (t) => {
  const { api, post, stored, failOver } = await setUp(t, 'line');
  const route = t.mock.method(api.service.topics, 'route');
  const body = requestOf(numbered(3));
  const send = () => post(body, { 'dlog-topic': 'pods.{namespace}' });
  // The logger loses and regains the leadership while the request waits for a namespace's topic.
  route.mock.mockImplementationOnce(async (parent) => {
    await failOver();
    assert.equal(await send(), 200);
    return parent;
  });
  route.mock.mockImplementation(async (parent) => parent);
  assert.equal(await send(), 200);
  assert.deepEqual([api.service.cluster.epoch, await stored()], [2, textsOf(numbered(3))]);
});

test('the leader’s memory is bounded, and keeps the latest entries', () => {
  const recent = new Recent<number>(100, (size) => size);
  const keys = textsOf(numbered(1002));
  for (const key of keys) recent.set(key, 10);
  for (let again = 0; again < 100; again += 1) recent.set(keys.at(-1), 10);
  assert.deepEqual(
    keys.filter((key) => recent.get(key)),
    keys.slice(-7),
  );
});

test('a sender’s last request is recognized after more requests of others than the leader remembers', async () => {
  const senders = new Senders();
  const once = (name: string, body: number) =>
    senders.once(name, Buffer.from(String(body)), 1, async () => 'stored');
  for (let body = 0; body < 10; body += 1) await once('paused', body);
  for (let body = 0; body < 22_000; body += 1) await once('busy', body);
  assert.deepEqual([await once('paused', 9), await once('paused', 0)], [null, 'stored']);
});
