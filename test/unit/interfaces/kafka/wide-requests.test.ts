// Requests that name thousands of partitions.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { loopShare } from '../../../../src/common/lib/loop-share.ts';
import { PARTITIONS_MAX } from '../../../../src/common/limits.ts';
import { Audit } from '../../../../src/common/security/audit.ts';
import { errorCodeIn } from '../../../../src/interfaces/kafka/errors.ts';
import { ProduceOrder } from '../../../../src/interfaces/kafka/produce-order.ts';
import { gatherMsOf, waitMsOf } from '../../../../src/interfaces/kafka/wide-fetch.ts';
import { batchOf } from '../../../support/kafka-batches.ts';
import { servedLog } from '../../../support/kafka-log.ts';
import { until } from '../../../support/until.ts';

const INDEXES = Array.from({ length: 500 }, (_, index) => index);
const NAMES = Array.from({ length: 11 }, (_, at) => `wide-${at}`);
const COUNT = NAMES.length * INDEXES.length;

async function wideLog(t: TestContext, options = {}) {
  const served = await servedLog(t, options);
  for (const name of NAMES) await served.service.topics.create(name, { partitions: INDEXES.length });
  return served;
}

const fetching = (maxWaitMs: number, names = NAMES) => ({
  maxWaitMs,
  minBytes: 1,
  topics: names.map((topic) => ({
    topic,
    topicId: '',
    partitions: INDEXES.map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1000 })),
  })),
  forgottenTopicsData: [],
});

const producing = (names: readonly string[], indexes: readonly number[]) => ({
  acks: -1,
  timeoutMs: 0,
  topicData: names.map((name) => ({
    name,
    topicId: '',
    partitionData: indexes.map((index) => ({ index, records: [batchOf(['a'])] })),
  })),
});

test('a wide Fetch waits outside the memory of appends, and leaves nothing behind', async (t) => {
  const { connect, service } = await wideLog(t, { budgetBytes: 1_000_000 });
  const account = service.memory.of('wideFetches');
  const clients = [await connect(), await connect()];
  const first = clients[0].send('Fetch', 12, fetching(30_000));
  await until('it waits', () => service.waitingReads === COUNT);
  assert.equal(service.admission.pending.bytes, 0);
  const second = clients[1].send('Fetch', 12, fetching(30_000));
  await until('the next one waits for memory', () => account.arbiter.waitingCount === 1);
  await (await connect()).ask('Produce', 9, producing(['wide-7'], [123]));
  for (const { responses } of [await first(), await second()])
    assert.ok(responses[7]?.partitions[123]?.records?.length);
  assert.equal(account.heldBytes, 0);
  for (const { socket } of clients) socket.destroy();
  await until('nothing is left', () => service.memory.heldBytes + service.waitingReads === 0);
});

test('a wide Fetch looks at only a few partitions in each step', async (t) => {
  const { connect, service } = await wideLog(t);
  let looks = 0;
  let most = 0;
  const look = () => {
    looks += 1;
    most = Math.max(most, looks);
  };
  for (const log of NAMES.flatMap((name) => service.topics.named(name).partitions)) {
    const { offsets } = log;
    Object.defineProperty(log, 'offsets', { get: () => look() ?? offsets });
    log.watchCommit = () => look() ?? look;
  }
  t.mock.method(loopShare, 'spent', () => {
    looks = 0;
    return false;
  });
  assert.equal(errorCodeIn(await (await connect()).ask('Fetch', 12, fetching(1))), 0);
  assert.ok(most > 0 && most < 200, `${most} partitions in one step`);
});

test('a Fetch never waits longer than it asks for, and a wide one for 5 s at most', () => {
  assert.equal(waitMsOf(500, PARTITIONS_MAX), 500);
  assert.equal(waitMsOf(60_000, PARTITIONS_MAX), 5000);
  assert.equal(waitMsOf(60_000, 1000), 30_000);
});

test('records gather only for a wide Fetch, soon after a response, and within the wait that it asks for', () => {
  assert.equal(gatherMsOf(500, PARTITIONS_MAX, 50), 200);
  assert.equal(gatherMsOf(10, PARTITIONS_MAX, 50), 10);
  assert.equal(gatherMsOf(500, PARTITIONS_MAX, 300), 0);
  assert.equal(gatherMsOf(500, 1000, 0), 0);
});

test('short reads of many partitions overlap, and fill a response above 1 MiB', async (t) => {
  const { connect, service } = await wideLog(t, { limits: { recordBytes: 20_000 } });
  const client = await connect();
  const written = INDEXES.slice(0, 120);
  const textOf = (index: number) => `line ${index} `.padEnd(10_000, '.');
  let running = 0;
  let most = 0;
  for (const index of written) {
    const request = producing(['wide-0'], [index]);
    request.topicData[0].partitionData[0].records = [batchOf([textOf(index)])];
    await client.ask('Produce', 9, request);
    const log = service.topics.named('wide-0').partition(index);
    const read = log.readBatches.bind(log);
    log.recentBytes = () => null;
    log.readBatches = async (offset, maxBytes) => {
      running += 1;
      most = Math.max(most, running);
      await loopShare.turn();
      running -= 1;
      return read(offset, maxBytes);
    };
  }
  const request = fetching(0);
  for (const partition of request.topics[0].partitions) partition.partitionMaxBytes = 2 ** 20;
  const [{ partitions }] = (await client.ask('Fetch', 12, request)).responses;
  for (const index of written) assert.ok(partitions[index].records?.includes(textOf(index)), `${index}`);
  assert.ok(most > 1 && most <= 9, `${most} reads at once`);
});

test('a wide Produce is stored, and the next request does not overtake it', async (t) => {
  const client = await (await wideLog(t)).connect();
  const wide = client.send('Produce', 9, producing(NAMES.slice(0, 6), INDEXES));
  const next = client.send('Produce', 9, producing(['wide-5'], [499]));
  const answers = (await wide()).responses.flatMap(({ partitionResponses }) => partitionResponses);
  assert.equal(
    answers.filter(({ errorCode, baseOffset }) => errorCode === 0 && baseOffset === 0).length,
    3000,
  );
  assert.equal((await next()).responses[0]?.partitionResponses[0]?.baseOffset, 1);
});

test("a producer's refused batch is remembered in every partition", () => {
  const order = new ProduceOrder();
  for (let at = 0; at <= PARTITIONS_MAX; at += 1) order.note('topic', at, { id: 1n, epoch: 0, sequence: 0 });
  assert.equal(order.note('topic', 0, { id: 1n, epoch: 0, sequence: 1 }).mayBeFirst, false);
});

test('a consumer of all topics has one audit line, not one for each Fetch', () => {
  const lines: object[] = [];
  const audit = new Audit({ info: (line: object) => lines.push(line) } as never, true, () => 0);
  const topics = Array.from({ length: PARTITIONS_MAX }, (_, at) => `pods.${at}`);
  for (let fetch = 0; fetch < 3; fetch += 1)
    audit.record({ kind: 'use', identity: null, address: '', action: 'Fetch', topics, outcome: 'ok' });
  assert.equal(lines.length, 1);
});
