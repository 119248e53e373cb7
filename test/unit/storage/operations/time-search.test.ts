import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch, NO_TIME, recordsOf } from '../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../src/common/errors.ts';
import { TimeSearch } from '../../../../src/storage/operations/time-search.ts';
import { gzipped } from '../../../support/kafka-batches.ts';
import { Random } from '../../../support/random.ts';
import { appendTo } from '../../../support/service.ts';
import { TestLogger } from '../../../support/test-logger.ts';

const timed = (...times: number[]) =>
  times.map((createTimeMs) => ({ value: Buffer.from('x'), createTimeMs }));

async function newTopic(settings = {}) {
  const kafka = await TestLogger.open({ appendTimeoutMs: 1000 });
  await kafka.service.topics.create('events', { settings });
  const log = kafka.service.topics.named('events').partition(0);
  const times = async () => {
    const { batches } = await log.read(0, { maxRecords: 100, maxBytes: 10_000 });
    return Array.from(recordsOf(batches), ({ createTimeMs, timestampMs }) => [createTimeMs, timestampMs]);
  };
  return { kafka, log, times };
}

test("a new topic keeps its producers' times beside the log's, also 0, none and distant ones", async () => {
  const { kafka, log, times } = await newTopic();
  await appendTo(log, timed(0, 4_000_000_000_000, 5), null);
  await appendTo(log, timed(NO_TIME), null);
  const expected = [0, 4_000_000_000_000, 5, NO_TIME].map((time) => [time, kafka.nowMs]);
  assert.deepEqual(await times(), expected);
  assert.equal(kafka.log.lastTimestampMs, kafka.nowMs);
});

test('a compressed batch keeps its times', async () => {
  const { kafka, log, times } = await newTopic();
  const bytes = gzipped(encodeBatch(timed(70, 30), { timestampMs: 70, producer: null }));
  await log.appendBatch({ bytes, count: 2, producer: null });
  assert.deepEqual(
    await times(),
    [70, 30].map((time) => [time, kafka.nowMs]),
  );
  assert.deepEqual(await log.firstAtOrAfter(31), { offset: 0, timestampMs: 70, epoch: 1 });
});

test('each record keeps the type of time that its topic had when it was stored', async () => {
  const { kafka, log, times } = await newTopic({ 'otlp.format': 'json' });
  await appendTo(log, timed(1), null);
  for (const type of ['CreateTime', null]) {
    await kafka.service.topics.configure('events', { 'message.timestamp.type': type });
    await appendTo(log, timed(9000), null);
  }
  assert.deepEqual(
    await times(),
    [undefined, 9000, undefined].map((time) => [time, kafka.nowMs]),
  );
  assert.equal((await log.firstAtOrAfter(kafka.nowMs + 1))?.offset, 1);
  assert.equal((await log.latestByTime())?.offset, 1);
});

test('a repeated batch with times is stored once', async () => {
  const { kafka, log } = await newTopic();
  const stamp = { id: 7n, epoch: 0, sequence: 0 };
  await appendTo(log, timed(5, 6), stamp);
  kafka.nowMs += 1000;
  assert.equal((await appendTo(log, timed(5, 6), stamp)).offset, 0);
  assert.equal(log.offsets.end, 2);
});

test('a search agrees with a look at every record, while records come and go', async () => {
  const { log } = await newTopic();
  const random = new Random(1);
  const times: number[] = [];
  let first = 0;
  const source = {
    get offsets() {
      return { ...log.offsets, first };
    },
    read: (offset: number, limits: { maxRecords: number; maxBytes: number }) =>
      offset < first ? Promise.reject(new LoggerError('offset-gone')) : log.read(offset, limits),
  };
  const search = new TimeSearch(source, { readBytes: 100, blocks: 4, searchBytes: 1e9 });
  for (let round = 0; round < 150; round += 1) {
    const added = Array.from({ length: 1 + random.below(4) }, () => random.below(1000));
    times.push(...added);
    await appendTo(log, timed(...added), null);
    if (round % 10 === 9) first += random.below(times.length - first);
    const wantedMs = 800 + random.below(220);
    const expected = times.findIndex((time, at) => at >= first && time >= wantedMs);
    assert.equal((await search.firstAtOrAfter(wantedMs))?.offset ?? -1, expected);
    if (round % 3 > 0) continue;
    assert.equal((await search.latest())?.offset, times.indexOf(Math.max(...times.slice(first)), first));
  }
});

test('a search of a long partition is refused for now, and the next one goes on where it ended', async () => {
  const { log } = await newTopic();
  for (let time = 0; time < 6; time += 1) await appendTo(log, timed(time), null);
  const search = new TimeSearch(log, { readBytes: 1, blocks: 100, searchBytes: 250 });
  await assert.rejects(search.latest(), { code: 'not-ready' });
  assert.equal((await search.latest())?.offset, 5);
});

test('after a batch that exceeds the read limit, a search asks for single batches', async () => {
  const { log } = await newTopic();
  for (const count of [50, 50, 50, 1, 1, 1]) await appendTo(log, timed(...Array(count).fill(5)), null);
  const asked: number[] = [];
  const read = (offset: number, limits: { maxRecords: number; maxBytes: number }) => {
    asked.push(limits.maxBytes);
    return log.read(offset, limits);
  };
  const search = new TimeSearch(
    { offsets: log.offsets, read },
    { readBytes: 200, blocks: 100, searchBytes: 1e9 },
  );
  assert.equal(await search.firstAtOrAfter(6), null);
  assert.deepEqual(asked, [200, 1, 1, 1, 200]);
});
