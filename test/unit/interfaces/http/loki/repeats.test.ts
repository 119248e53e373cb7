// Retried pushes against the real service and log.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plainBatches, recordsOf } from '../../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../../src/common/errors.ts';
import { LIMITS, send, startApi, until } from '../../../../support/api.ts';
import { requestOf, setUp as setUpCollector } from '../../../../support/collector-requests.ts';
import { field } from '../../../../support/ingest.ts';
import { ask, nanos, protobufEntry, push, snappy } from '../../../../support/loki.ts';
import { BEGAN_MS } from '../../../../support/test-logger.ts';

const streamOf = (lines: string[], time = nanos(1), stream = { app: 'web' }) => [
  { stream, values: lines.map((line) => [time, line]) },
];

async function setUp(t, settings = {}, options = {}) {
  const api = await startApi(t, options);
  const { logger, service } = api;
  await service.topics.create('app', { settings });
  const log = service.topics.named('app').partition(0);
  const post = async (streams, { url } = api) =>
    (await push(url, streams, { 'x-scope-orgid': 'app' })).status;
  return {
    api,
    logger,
    log,
    post,
    async stored(): Promise<string[]> {
      const batches = await plainBatches(await log.readBatches(log.offsets.first, 2 ** 24), Infinity);
      return Array.from(recordsOf(batches, log.offsets.first), ({ value }) => String(value));
    },
    async failOver() {
      logger.follow(null);
      await logger.leadAgain();
    },
    /** The push's first batches reach the log, but its sender gets no success. */
    async storePartly(streams, count: number) {
      const { propose, proposeAll } = logger.replicated;
      const fail = async (all: readonly Buffer[]) => {
        if (count > 0) await proposeAll(all.slice(0, count));
        throw new LoggerError('outcome-unknown');
      };
      Object.assign(logger.replicated, { propose: (batch) => fail([batch]), proposeAll: fail });
      assert.equal(await post(streams), 504);
      Object.assign(logger.replicated, { propose, proposeAll });
    },
  };
}

test('a retried push is stored once: at the same time, after later ones, and through a follower', async (t) => {
  const { api, post, stored } = await setUp(t);
  const follower = await startApi(t);
  follower.logger.follow({ id: 'logger-1', api: api.url });
  const streams = streamOf(['a', 'b']);
  assert.deepEqual(await Promise.all([post(streams), post(streams)]), [204, 204]);
  await post(streamOf(['later']));
  assert.equal(await post(streams, follower), 204);
  assert.deepEqual(await stored(), ['a', 'b', 'later']);
});

test('a retried push in protobuf is counted once', async (t) => {
  const { url, logger } = await startApi(t);
  const body = snappy(field(1, protobufEntry(1, 7, 'a'), field(1, '{app="web"}')));
  const post = async () => assert.equal((await send(`${url}/loki/api/v1/push`, { body })).status, 204);
  await post();
  await post();
  logger.follow(null);
  await logger.leadAgain();
  await post();
  const { data } = await ask(url, 'query', { query: 'sum(count_over_time({}[1h]))', time: nanos(60) });
  assert.equal(data.result[0].value[1], '1');
});

for (const [what, time] of [
  ['old', nanos(1)],
  ['future', `${Date.now() + 3_600_000}000000`],
])
  test(`a push with ${what} times and a cut line is stored once after failovers and later pushes`, async (t) => {
    const { logger, post, stored, failOver } = await setUp(t);
    logger.nowMs = Date.now();
    const streams = streamOf(['a', 'a', 'x'.repeat(LIMITS.recordBytes)], time);
    await post(streams);
    for (const line of ['one', 'two', 'three']) {
      await failOver();
      await post(streamOf([line], time));
      assert.equal(await post(streams), 204);
    }
    assert.deepEqual(
      (await stored()).map((line) => line.slice(0, 5)),
      ['a', 'a', 'xxxxx', 'one', 'two', 'three'],
    );
  });

for (const isFailover of [true, false])
  test(`a retry adds what is missing, at the ${isFailover ? 'next' : 'same'} leader`, async (t) => {
    const { post, storePartly, stored, failOver } = await setUp(t, { 'max.message.bytes': '1024' });
    // Equal entries must not pass for each other.
    const lines = Array.from({ length: 100 }, (_, at) => `line ${at % 3}`);
    for (const count of [0, 1, 2, Infinity]) {
      await storePartly(streamOf(lines), count);
      await post(streamOf([`other ${count}`]));
      if (isFailover) await failOver();
    }
    assert.equal(await post(streamOf(lines)), 204);
    assert.deepEqual(
      (await stored()).filter((line) => line.startsWith('line')),
      lines,
    );
  });

test('different pushes do not wait for each other, and a retry is not acknowledged before the commit', async (t) => {
  const { logger, log, post, stored } = await setUp(t, {}, { pending: { appendTimeoutMs: 200 } });
  logger.commits = false;
  const first = [post(streamOf(['a'])), post(streamOf(['b']))];
  await until('both are appended', () => log.offsets.end === 2);
  assert.deepEqual(await Promise.all(first), [504, 504]);
  const retry = () => Promise.all([post(streamOf(['a'])), post(streamOf(['b']))]);
  assert.deepEqual(await retry(), [503, 503]);
  logger.commitTo();
  assert.deepEqual(await retry(), [204, 204]);
  assert.deepEqual((await stored()).sort(), ['a', 'b']);
});

for (const isFailover of [true, false])
  test(`equal lines are all kept unless their push is equal${isFailover ? ', through failovers' : ''}`, async (t) => {
    const { api, post, stored, failOver } = await setUp(t);
    const pushes = [
      streamOf(['a']),
      streamOf(['a', 'a']),
      streamOf(['a'], nanos(1, 1)),
      streamOf(['a'], nanos(1), { app: 'db' }),
      // The leader gives these their times.
      streamOf(['a'], '0'),
      streamOf(['a'], '0'),
    ];
    for (const streams of pushes) {
      assert.equal(await post(streams), 204);
      if (isFailover) await failOver();
    }
    assert.deepEqual(await stored(), Array(7).fill('a'));
    await push(api.url, pushes[0]);
    assert.equal(api.service.topics.default.partition(0).offsets.commit, 1, 'another tenant');
  });

test('a push is stored if its first attempt was refused, or its records were deleted', async (t) => {
  const { api, logger, post, stored } = await setUp(t);
  logger.refusal = new LoggerError('disk-full');
  assert.deepEqual([await post(streamOf(['a'])), await post(streamOf(['a']))], [507, 204]);
  await send(`${api.url}/api/v1/topics/app/records?below=1`, { method: 'DELETE' });
  assert.equal(await post(streamOf(['a'])), 204);
  assert.deepEqual(await stored(), ['a']);
});

test("a push to a busy topic leaves a new leader able to recognize a collector's late request", async (t) => {
  const { api, post, store, failOver } = await setUpCollector(t, 'line');
  const late = requestOf([{ text: 'first' }]);
  await post(late);
  await store([{ text: 'second' }]);
  // More than a new leader reads in search of receipts.
  const records = Array(Math.floor(2 ** 21 / LIMITS.recordBytes)).fill('x'.repeat(LIMITS.recordBytes));
  for (let count = 0; count < 36; count += 1) {
    const sent = { body: JSON.stringify(records), headers: { 'content-type': 'application/json' } };
    assert.equal((await send(`${api.url}/api/v1/log`, sent)).status, 200);
  }
  await failOver();
  assert.equal((await push(api.url, streamOf(['a'], `${BEGAN_MS}000000`))).status, 204);
  assert.equal(await post(late), 200);
  assert.equal(api.service.topics.named('pods').partition(0).offsets.commit, 2);
});
