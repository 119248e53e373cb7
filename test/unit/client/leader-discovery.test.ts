import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hastyProducer as producerFor } from './batches.ts';
import {
  acknowledge,
  type Owner,
  type Received,
  reset,
  ScriptedLogger,
  silence,
  stampIn,
} from './scripted-logger.ts';

test('a frozen leader is replaced by the one that another logger names, long before the deadline', async (t) => {
  const store = { end: 1, epoch: 2 };
  const next = await ScriptedLogger.start(t, [], acknowledge(store));
  const frozen = await ScriptedLogger.start(t, [acknowledge({ end: 0, epoch: 1 })], silence);
  next.status = { id: 'b', role: 'leader', epoch: 1, leader: { id: 'a', api: frozen.url } };
  const { producer, retries } = producerFor(t, [frozen.url, next.url], { requestTimeoutMs: 600_000 });
  await producer.send('a');
  const sent = producer.send('b');
  while (frozen.appends().length < 2) await new Promise(setImmediate);
  next.status = { id: 'b', role: 'leader', epoch: 2, leader: { id: 'b', api: next.url } };
  assert.deepEqual(await sent, { offset: 1, count: 1, epoch: 2, attempts: 2 });
  assert.deepEqual(
    retries.map(({ reason }) => reason),
    ['superseded'],
  );
  assert.deepEqual(stampIn(next.received[0] as Received), { id: '7', epoch: 0, sequence: 1 });
});

/** The status of a logger in a cluster of two. */
const statusOf = (epoch: number, leader: string | null, loggers: readonly string[]) => ({
  id: 'a',
  role: 'leader',
  epoch,
  leader: leader === null ? null : { id: 'a', api: leader },
  members: loggers.map((api, index) => ({ id: `logger-${index}`, api })),
});

/** A Service as the only target, with the leader behind it, and another logger that only a status names. */
async function behindService(t: Owner, silent: boolean) {
  const store = { end: 1, epoch: 2 };
  const next = await ScriptedLogger.start(t, [], acknowledge(store));
  const service = await ScriptedLogger.start(
    t,
    [acknowledge({ end: 0, epoch: 1 })],
    silent ? silence : reset,
  );
  const loggers = ['http://127.0.0.1:1', next.url];
  service.status = statusOf(1, service.url, loggers);
  next.status = statusOf(1, service.url, loggers);
  return { service, next, loggers };
}

for (const [how, silent] of [
  ['does not respond', true],
  ['breaks every connection', false],
] as const)
  test(`the only address ${how}: the next leader is found with the addresses from a status`, async (t) => {
    const { service, next, loggers } = await behindService(t, silent);
    const { producer } = producerFor(t, service.url, { requestTimeoutMs: 600_000, retryMaxMs: 600_000 });
    await producer.send('a');
    while (producer.client.connection.knownAddresses.length < 3) await new Promise(setImmediate);
    service.status = null;
    const sent = producer.send('b');
    while (service.appends().length < 2) await new Promise(setImmediate);
    next.status = statusOf(2, next.url, loggers);
    assert.equal((await sent).epoch, 2);
    assert.deepEqual(stampIn(next.appends()[0] as Received), { id: '7', epoch: 0, sequence: 1 });
  });

test('a logger that knows no new leader holds the request until it does', async (t) => {
  const { service, next, loggers } = await behindService(t, false);
  next.held = [];
  const { producer } = producerFor(t, service.url, { requestTimeoutMs: 600_000, retryMaxMs: 600_000 });
  await producer.send('a');
  while (producer.client.connection.knownAddresses.length < 3) await new Promise(setImmediate);
  service.status = null;
  const sent = [producer.send('b'), producer.send('c')];
  while (next.held.length === 0) await new Promise(setImmediate);
  await new Promise((resolve) => setTimeout(resolve, 150));
  assert.deepEqual(next.asked, ['/api/v1/status', '/api/v1/status?wait=250ms&epoch-above=1']);
  next.status = statusOf(2, next.url, loggers);
  for (const answer of next.held) answer();
  assert.deepEqual(
    (await Promise.all(sent)).map(({ epoch }) => epoch),
    [2, 2],
  );
});

test('a logger that rejects the wait is polled instead', async (t) => {
  const { service, next, loggers } = await behindService(t, false);
  next.refusesWaits = true;
  const { producer } = producerFor(t, service.url, { requestTimeoutMs: 600_000, retryMaxMs: 600_000 });
  await producer.send('a');
  while (producer.client.connection.knownAddresses.length < 3) await new Promise(setImmediate);
  service.status = null;
  const sent = producer.send('b');
  while (next.asked.length < 2) await new Promise(setImmediate);
  next.status = statusOf(2, next.url, loggers);
  assert.equal((await sent).epoch, 2);
});

test('invalid addresses in a status are ignored', async (t) => {
  const logger = await ScriptedLogger.start(t);
  const members = [null, {}, { api: null }, { api: 'ftp://a' }];
  logger.status = { id: 'a', role: 'leader', epoch: 1, leader: { api: 7 }, members };
  const { producer } = producerFor(t, logger.url);
  await producer.send('a');
  // The client does not return such a status either: it repeats the call until the caller aborts.
  await assert.rejects(producer.client.status({ signal: AbortSignal.timeout(200) }), { code: 'aborted' });
  assert.deepEqual(producer.client.connection.knownAddresses, [logger.url]);
});
