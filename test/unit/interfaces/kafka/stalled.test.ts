// Producers and consumers that stall or leave, beside healthy ones.
import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { recordsOf } from '../../../../src/common/batch/index.ts';
import { MemoryBudget } from '../../../../src/common/memory/memory-budget.ts';
import { ResponseMemory } from '../../../../src/interfaces/kafka/response-memory.ts';
import { batchOf } from '../../../support/kafka-batches.ts';
import type { KafkaClient } from '../../../support/kafka-client.ts';
import { producing, servedLog } from '../../../support/kafka-log.ts';
import { TOPIC } from '../../../support/kafka-server.ts';
import {
  fetchOf,
  STALLED_READERS,
  STALLED_SENDERS,
  StalledClients,
} from '../../../support/stalled-clients.ts';
import { until } from '../../../support/until.ts';

const MiB = 2 ** 20;

/** Its requests may hold 1 MiB together. */
async function logOf(t: TestContext, budgetBytes = 0) {
  const limits = { recordBytes: MiB, batchBytes: MiB, messageBytes: MiB };
  const log = await servedLog(t, { maxPendingBytes: MiB, budgetBytes, limits });
  log.service.memory.arbiters.pollMs = 20;
  return log;
}

async function produce(client: KafkaClient, sizeBytes: number) {
  const { responses } = await client.ask('Produce', 9, producing(batchOf(['x'.repeat(sizeBytes)])));
  return responses[0]?.partitionResponses[0]?.errorCode;
}

async function firstOffset(client: KafkaClient, offset: number) {
  const { responses } = await client.ask('Fetch', 12, fetchOf(TOPIC.name, offset));
  const [record] = recordsOf([responses[0]?.partitions[0]?.records as Buffer]);
  return record?.offset;
}

test('a request counts with the bytes that have arrived, not with those that it announces', async (t) => {
  const { port, service, connect, closed } = await logOf(t);
  using _ = new StalledClients(port, 3, STALLED_SENDERS['kafka-head'](MiB - 100));
  await until('they have begun', () => service.memory.heldBytes === 3 * 11);
  assert.equal(await produce(await connect(), 900_000), 0);
  assert.deepEqual(closed, []);
});

test('a stalled producer delays no small request, and gives way to a large one', async (t) => {
  const { port, service, connect, closed } = await logOf(t);
  using _ = new StalledClients(port, 1, STALLED_SENDERS['kafka-producer'](MiB));
  await until('it holds the memory', () => service.memory.heldBytes >= MiB - 1);
  const client = await connect();
  assert.deepEqual([await produce(client, 1000), closed], [0, []]);
  assert.deepEqual([await produce(client, 900_000), closed], [0, ['slow-sender']]);
});

test('producers that need ten times the memory together are all served', async (t) => {
  const { connect, closed, service } = await logOf(t);
  service.memory.arbiters.pollMs = 1000;
  const codes = await Promise.all(Array.from({ length: 25 }, async () => produce(await connect(), 400_000)));
  assert.deepEqual([codes, closed], [Array(25).fill(0), []]);
});

test('a stalled consumer delays no consumer of new records, and gives way to one of old records', async (t) => {
  const { port, service, kafka, connect, closed } = await logOf(t, 4 * MiB);
  kafka.fill(...Array(8).fill('x'.repeat(1_000_000)), 'new');
  await until('the first record has left memory', () => kafka.partition.sourceOf(0) === 'volume');
  using _ = new StalledClients(port, 1, STALLED_READERS['kafka-consumer'](TOPIC.name));
  await until('it has stalled', () => service.memory.of('responses').arbiter.stalledCount === 1);
  const client = await connect();
  assert.deepEqual([await firstOffset(client, 8), closed], [8, []]);
  assert.deepEqual([await firstOffset(client, 0), closed], [0, ['slow-reader']]);
});

test('consumers that wait for the bucket delay nobody else, nor their own other partitions', async (t) => {
  const { kafka, connect, service } = await logOf(t, 4 * MiB);
  kafka.fill(...Array(8).fill('x'.repeat(1_000_000)));
  await service.topics.create('other', {});
  await service.topics
    .named('other')
    .partition(0)
    .appendBatch({ bytes: batchOf(['a']), count: 1, producer: null });
  const { partition } = kafka;
  const read = partition.readBatches.bind(partition);
  Object.defineProperty(partition, 'localFirst', { value: 1 });
  t.mock.method(partition, 'readBatches', (at, max) => (at < 1 ? new Promise(() => {}) : read(at, max)));
  const both = fetchOf(TOPIC.name, 0);
  both.topics.push(...fetchOf('other', 0).topics);
  await until('the second record has left memory', () => partition.sourceOf(1) === 'volume');
  const { responses } = await (await connect()).ask('Fetch', 12, both);
  assert.deepEqual(
    responses.map(({ partitions }) => partitions[0]?.records?.length),
    [0, batchOf(['a']).length],
  );
  for (let count = 0; count < 3; count += 1) (await connect()).send('Fetch', 12, fetchOf(TOPIC.name, 0));
  await until('they wait', () => service.memory.of('bucketResponses').arbiter.waitingCount === 2);
  assert.equal(await firstOffset(await connect(), 1), 1);
});

test('a consumer that finds no memory in time gets an empty response', async (t) => {
  const { kafka, connect, service } = await logOf(t);
  service.memory.arbiters.pollMs = 1;
  kafka.fill('x'.repeat(100_000));
  for (const kind of ['newResponses', 'responses'] as const) service.memory.of(kind).add(1000 * MiB);
  assert.equal(await firstOffset(await connect(), 0), undefined);
});

test('after clients have left at random moments, the budget is back at zero', async (t) => {
  const { port, service, kafka, counts } = await logOf(t, 4 * MiB);
  kafka.fill(...Array(8).fill('x'.repeat(1_000_000)));
  const requests = [
    STALLED_READERS['kafka-consumer'](TOPIC.name),
    STALLED_SENDERS['kafka-producer'](400_000),
  ];
  const visits = await fc.sample(fc.tuple(fc.constantFrom(...requests), fc.nat(30)), {
    seed: 1,
    numRuns: 40,
  });
  const visit = async ([request, turns]: (typeof visits)[number]) => {
    using _ = new StalledClients(port, 1, request);
    for (let left = turns; left >= 0; left -= 1) await turn();
  };
  await Promise.all(visits.map(visit));
  await until('all are gone', () => counts.at(-1) === 0 && service.admission.pending.bytes === 0);
  await until('the budget is at zero', () => service.memory.heldBytes === 0);
  assert.ok(service.memory.arbiters.all.every(({ waitingCount }) => waitingCount === 0));
});

test('a client that leaves just before or after it gets memory keeps none', async () => {
  const steps = fc.array(fc.tuple(fc.nat(3), fc.constantFrom('small', 'large', 'sent', 'leave', 'turn')));
  const property = fc.property(steps, async (script) => {
    const budget = new MemoryBudget(2 * MiB);
    const clients = Array.from({ length: 4 }, () => {
      const leaving = new AbortController();
      const memory = new ResponseMemory(budget, new Socket(), leaving.signal, assert.fail);
      const leave = () => {
        leaving.abort();
        memory.release();
      };
      return { memory, leave, holding: null as Promise<unknown> | null };
    });
    for (const [at, step] of script) {
      const client = clients[at]!;
      if (step === 'turn') await null;
      else if (step === 'leave') client.leave();
      else if (client.holding !== null) continue;
      else if (step === 'sent') client.memory.release();
      else
        client.holding = client.memory.hold(step === 'small' ? 10 : MiB, 'volume').then(() => {
          client.holding = null;
        });
    }
    for (const { leave } of clients) leave();
    // A handler may still ask after its client has left.
    for (const { memory } of clients) await memory.hold(10, 'volume');
    assert.equal(budget.heldBytes, 0);
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});
