// Collectors' requests against the real service and log. test/shippers/order.test.ts has the real Collector.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { describe, test } from 'node:test';
import { Recent } from '../../../../src/api/ingest/repeats/recent.ts';
import { Senders } from '../../../../src/api/ingest/repeats/senders.ts';
import { batchesOf, plainBatches, readHeader, SEQUENCE_MODULUS } from '../../../../src/batch/index.ts';
import { LoggerError } from '../../../../src/errors.ts';
import { startApi, until } from '../../../support/api.ts';
import {
  by,
  numbered,
  requestOf,
  SMALL_BATCHES,
  setUp,
  textsOf,
} from '../../../support/collector-requests.ts';
import { Random, SEED } from '../../../support/random.ts';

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
      for (const sender of ['a', 'b', '', '']) await post(body, { 'dlog-sender': sender });
      await failOver();
      await store(numbered(1));
      assert.equal((await stored()).length, 5);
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

    for (const reader of ['first', ''])
      test(`is not acknowledged while its first attempt may still be lost, with ${reader ? 'two readers' : 'one'}`, async (t) => {
        const { logger, post, stored, failOver } = await setUp(t, format);
        const body = requestOf(by(reader, numbered(1)));
        logger.commits = false;
        const first = post(body);
        await until('it is appended', () => logger.log.end > logger.commit);
        await failOver();
        assert.deepEqual([await first, await post(body)], [504, 503]);
        assert.equal(await post(requestOf(by('all', numbered(1)))), 503);
        logger.commitTo();
        assert.equal(await post(body), 200);
        assert.deepEqual(await stored(), ['line 0']);
      });
  });

  describe(`two readers, in the form ${format}`, () => {
    test('keep equal lines with equal times, and their name is not stored', async (t) => {
      const { store, stored, batches } = await setUp(t, format);
      const same = (count: number) => Array(count).fill({ text: 'same' });
      await store(by('first', same(2)), by('all', same(3)), by('first', same(1)));
      // After a rotation, only one reader sends.
      await store(by('all', same(2)));
      await store(
        by('first', [
          { text: 'same', pod: 'other' },
          { text: 'same', stream: 'stderr' },
          { text: 'same', at: 1 },
        ]),
      );
      assert.equal((await stored()).length, 8);
      assert.ok(!Buffer.concat(await plainBatches(await batches(), Infinity)).includes('dlog.reader'));
    });

    test("cannot be imitated by the attributes of a program's own records", async (t) => {
      const { store, stored } = await setUp(t, format);
      for (const line of [{ text: 'collected' }, { text: 'own', sdk: 'opentelemetry' }])
        await store(by('first', [line]), by('all', [line]));
      assert.deepEqual(await stored(), ['collected', 'own', 'own']);
    });

    test('lose nothing to a copy that was refused', async (t) => {
      const { logger, post, store, stored } = await setUp(t, format);
      const lines = numbered(3);
      await store(by('first', lines.slice(0, 1)));
      logger.refusal = new LoggerError('disk-full');
      assert.equal(await post(requestOf(by('first', lines.slice(1)))), 503);
      await store(by('all', lines));
      assert.deepEqual(await stored(), textsOf(lines));
    });

    test('may divide a trace differently', async (t) => {
      const whole = [{ text: 'failed\n at a\n\n at b' }];
      const parts = ['failed', ' at a', ' at b'].map((text, at) => ({ text, at }));
      for (const [ahead, expected] of [
        [0, textsOf(whole)],
        [1, ['failed', ' at a\n\n at b']],
        [3, textsOf(parts)],
      ] as const) {
        const { store, stored } = await setUp(t, format);
        await store(by('first', parts.slice(0, ahead)), by('all', whole), by('first', parts.slice(ahead)));
        assert.deepEqual(await stored(), expected);
      }
    });

    test('keep a line that equals one of the former leader', async (t) => {
      const { store, stored, failOver } = await setUp(t, format);
      const [once, twice, late] = ['once', 'twice', 'late'].map((text, at) => ({ text, at }));
      const before = [once, twice, twice, late];
      await store(by('first', before), by('all', before));
      await failOver();
      await store(by('first', [once]), by('all', [once]));
      const rotated = [twice, { ...late, text: 'new' }, late];
      await store(by('all', rotated));
      assert.deepEqual(await stored(), textsOf([...before, once, ...rotated]));
    });

    test('keep each of thousands of equal texts that one of them sends after a failover', async (t) => {
      const { store, stored, failOver } = await setUp(t, format);
      const random = new Random(SEED);
      const pings = numbered(11_000).map(({ at }) => ({ text: 'ping', at: at * 1e6 + random.below(1e6) }));
      await store(pings.slice(0, 10_000));
      await failOver();
      await store(by('all', pings.slice(10_000)));
      assert.equal((await stored()).length, pings.length, `SEED=${SEED}`);
    });

    for (const reader of ['first', 'all'])
      test(`keep the equal lines of a write that a failover divides, if only ${reader} sends them`, async (t) => {
        const { store, stored, failOver, batches } = await setUp(t, format);
        const same = { text: 'same', isTimeShared: true };
        const overtaking = [
          { text: '{}', at: 1 },
          { text: 'other stream', at: 2, stream: 'stderr' },
        ];
        await store(by(reader, [same, ...overtaking]));
        await failOver();
        await store(by(reader, [same]));
        assert.deepEqual(await stored(), textsOf([same, ...overtaking, same]));
        assert.ok(!Buffer.concat(await plainBatches(await batches(), Infinity)).includes('dlog.'));
      });

    test('repeat only the last write before a failover, where lines share their time', async (t) => {
      const { store, stored, failOver } = await setUp(t, format);
      const lines = numbered(3).map((line) => ({ ...line, isTimeShared: true }));
      await store(by('first', lines));
      await failOver();
      await store(by('all', lines));
      assert.deepEqual(await stored(), [...textsOf(lines), 'line 2']);
    });

    test('leave a container to one once that is past the first lines', async (t) => {
      const { store, stored } = await setUp(t, format);
      const lines = numbered(1020);
      await store(
        by('all', lines.slice(0, 1005)),
        by('first', lines.slice(1010)),
        by('all', lines.slice(1005)),
      );
      assert.deepEqual(await stored(), textsOf(lines));
    });

    test('keep equal texts whose times agree in their low bits or remainders', async (t) => {
      const { store, stored } = await setUp(t, format);
      const later = [2 ** 20, 2 ** 32, 1_048_573, 1e6, 1e9].map((at) => ({ text: 'same', at }));
      await store(by('first', [{ text: 'same' }]), by('all', later));
      assert.equal((await stored()).length, 1 + later.length);
    });

    for (const failures of [0, 1])
      test(`cancel nothing with a line that the former leader has paired, in repeat ${failures + 1}`, async (t) => {
        const { post, store, storePartly, stored, failOver } = await setUp(t, format, SMALL_BATCHES);
        const same = (count: number) => Array(count).fill({ text: 'same', isTimeShared: true });
        await store(by('all', same(5)));
        const body = requestOf(by('first', same(100)));
        await storePartly(body, 1);
        await failOver();
        if (failures > 0) await storePartly(body, 1);
        assert.equal(await post(body), 200);
        await store(by('all', same(195)));
        const missing = 200 - (await stored()).length;
        assert.ok(missing <= 0, `${missing} lines are missing`);
      });

    for (const at of [0, 2])
      test(`keep the rest of a write behind the second copy of one with ${at ? 'a later' : 'an earlier'} time`, async (t) => {
        const { store, stored, failOver } = await setUp(t, format);
        const old = { text: 'old', at, isTimeShared: true };
        const same = { text: 'same', at: 1, isTimeShared: true };
        await store(by('first', [old, old, same]));
        await failOver();
        await store(by('all', [old]));
        await failOver();
        await store(by('first', [same]));
        assert.deepEqual(await stored(), textsOf([old, old, same, old, same]));
      });
  });
}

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

test('a request that outlasts its epoch is paired with the other reader’s copy', async (t) => {
  const { api, post, stored, failOver } = await setUp(t, 'line');
  const route = t.mock.method(api.service.topics, 'route');
  // The logger loses and regains the leadership while the request waits for a namespace's topic.
  route.mock.mockImplementationOnce(async (parent) => {
    await failOver();
    return parent;
  });
  const lines = numbered(3);
  for (const reader of ['first', 'all'])
    assert.equal(await post(requestOf(by(reader, lines)), { 'dlog-topic': 'pods.{namespace}' }), 200);
  assert.deepEqual([api.service.cluster.epoch, await stored()], [2, textsOf(lines)]);
});

test('the lines of an oversized request are stored without comparing them', async (t) => {
  const { store, stored } = await setUp(t, 'line');
  const lines = Array(110).fill({ text: 'x'.repeat(15_000) });
  await store(by('first', lines), by('all', lines));
  assert.equal((await stored()).length, 2 * lines.length);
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
