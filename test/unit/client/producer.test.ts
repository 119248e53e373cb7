import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { type Acknowledgement, ClientError, LogClient, Producer } from '../../../src/client/index.ts';
import { hastyProducer as producerFor } from './batches.ts';
import {
  acknowledge,
  answer,
  problem,
  type Received,
  recordsIn,
  reset,
  ScriptedLogger,
  type Step,
  silence,
  stampIn,
  valuesIn,
} from './scripted-logger.ts';

const failure = async (promise: Promise<unknown>): Promise<ClientError> => {
  const error = await promise.then(
    () => assert.fail('it should have been rejected'),
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof ClientError, String(error));
  return error;
};

/** Lets a test hold a step until it calls `open`. */
function latch(): { readonly opened: Promise<void>; open(): void } {
  const { promise, resolve } = Promise.withResolvers<void>();
  return { opened: promise, open: resolve };
}

test('a record is sent with its stamp and acknowledged with its offset', async (t) => {
  const logger = await ScriptedLogger.start(t, [], acknowledge({ end: 41, epoch: 3 }));
  const { producer } = producerFor(t, logger.url);
  const first = await producer.send('hello');
  assert.deepEqual(first, { offset: 41, count: 1, epoch: 3, attempts: 1 });
  assert.equal((await producer.send(['a', { key: 'k', value: Buffer.from([0xff]) }])).offset, 42);
  const [one, two] = logger.received as [Received, Received];
  assert.deepEqual(stampIn(one), { id: '7', epoch: 0, sequence: 0 });
  assert.deepEqual(stampIn(two), { id: '7', epoch: 0, sequence: 1 });
  assert.equal(one.headers['content-type'], 'application/vnd.distributed-logger.batch');
  assert.deepEqual(
    recordsIn(two).map(({ key, value }) => [key?.toString(), value]),
    [
      [undefined, Buffer.from('a')],
      ['k', Buffer.from([0xff])],
    ],
  );
});

test('sends made while a request is in flight share the next one, in order', async (t) => {
  const held = latch();
  const store = { end: 0 };
  const logger = await ScriptedLogger.start(
    t,
    [async (received) => held.opened.then(() => acknowledge(store)(received))],
    acknowledge(store),
  );
  const { producer } = producerFor(t, logger.url);
  const sent: Promise<Acknowledgement>[] = [producer.send('0')];
  while (logger.received.length === 0) await new Promise(setImmediate);
  for (let number = 1; number < 10; number++) {
    sent.push(producer.send(String(number)));
    await new Promise(setImmediate);
  }
  held.open();
  assert.deepEqual(
    (await Promise.all(sent)).map(({ offset }) => offset),
    [0, 1, 2, 3, 4, 5, 6, 7, 8, 9],
  );
  assert.deepEqual(logger.received.map(valuesIn), [['0'], ['1', '2', '3', '4', '5', '6', '7', '8', '9']]);
  assert.deepEqual(stampIn(logger.received[1] as Received), { id: '7', epoch: 0, sequence: 1 });
});

test('a full batch is sent while another is in flight', async (t) => {
  const held = latch();
  const store = { end: 0 };
  const waits: Step = async (received) => held.opened.then(() => acknowledge(store)(received));
  const logger = await ScriptedLogger.start(t, [acknowledge(store), waits], acknowledge(store));
  const { producer } = producerFor(t, logger.url);
  await producer.send('on a connection that stands');
  const sent = [producer.send('1')];
  while (logger.received.length === 1) await new Promise(setImmediate);
  sent.push(producer.send(Buffer.alloc(600 * 1024)), producer.send('3'));
  while (logger.received.length === 2) await new Promise(setImmediate);
  held.open();
  assert.ok((await Promise.all(sent)).every(({ attempts }) => attempts === 1));
  assert.deepEqual(
    logger.received.map((one) => recordsIn(one).length),
    [1, 1, 1, 1],
  );
});

for (const code of [
  'producer-fenced',
  'producer-moved',
  'sequence-gap',
  'sequence-conflict',
  'unknown-producer',
] as const)
  test(`${code} ends the epoch: nothing is sent until resume, which begins the next one`, async (t) => {
    const logger = await ScriptedLogger.start(t, [acknowledge(), problem(code)]);
    const { producer } = producerFor(t, logger.url);
    await producer.send('a');
    const [b, c] = [failure(producer.send('b')), failure(producer.send('c'))];
    assert.equal((await b).code, code);
    assert.equal((await c).code, code);
    const later = await failure(producer.send('d'));
    assert.deepEqual([later.code, later.outcome], [code, 'refused']);
    logger.script.push(answer(200, { id: '7', epoch: 4, lastSequence: 9, lastOffset: 99 }));
    assert.deepEqual(await producer.resume(), { id: '7', epoch: 4, lastSequence: 9, lastOffset: 99 });
    await producer.send('e');
    assert.equal(logger.received.at(-2)?.url, '/api/v1/producers/7');
    assert.deepEqual(stampIn(logger.received.at(-1) as Received), { id: '7', epoch: 5, sequence: 0 });
  });

test('only the first batch after a resume names the batch that the resume found', async (t) => {
  const known = { id: '7', epoch: 4, lastSequence: 9, lastOffset: 99 };
  const logger = await ScriptedLogger.start(t, [answer(200, known), problem('unauthorized')]);
  const { producer } = producerFor(t, logger.url);
  await producer.resume();
  assert.equal((await failure(producer.send('refused'))).outcome, 'refused');
  await producer.send('first');
  await producer.send('second');
  assert.deepEqual(
    logger.appends().map(({ headers }) => headers['producer-after']),
    ['4/9', '4/9', undefined],
  );
});

test('resuming a producer without records in the log begins its own next epoch', async (t) => {
  const logger = await ScriptedLogger.start(t, [
    problem('unknown-producer'),
    acknowledge(),
    problem('unknown-producer'),
  ]);
  const { producer } = producerFor(t, logger.url);
  assert.equal(await producer.resume(), null);
  assert.equal(producer.epoch, 0);
  await producer.send('a');
  assert.equal(logger.appends()[0]?.headers['producer-after'], 'none');
  assert.equal(await producer.resume(), null);
  assert.equal(producer.epoch, 1);
});

test('a refused record does not fail the others of its request', async (t) => {
  const store = { end: 0 };
  const refuseBad: Step = (received) =>
    valuesIn(received).includes('bad') ? problem('record-too-large')(received) : acknowledge(store)(received);
  const logger = await ScriptedLogger.start(t, [], refuseBad);
  const { producer } = producerFor(t, logger.url);
  const sent = ['a', 'b', 'bad', 'c', 'd'].map((text) => producer.send(text));
  assert.deepEqual(
    (await Promise.allSettled(sent)).map((result) =>
      result.status === 'fulfilled' ? result.value.offset : (result.reason as ClientError).code,
    ),
    [0, 1, 'record-too-large', 2, 3],
  );
  const stored = logger.received.filter((received) => !valuesIn(received).includes('bad'));
  assert.deepEqual(stored.flatMap(valuesIn), ['a', 'b', 'c', 'd']);
  // Refused batches do not use up sequences.
  let next = 0;
  for (const received of stored) {
    assert.equal(stampIn(received).sequence, next);
    next += valuesIn(received).length;
  }
});

test('a send aborted in flight has an unknown outcome, and the next epoch fences it', async (t) => {
  const logger = await ScriptedLogger.start(t, [silence]);
  const { producer } = producerFor(t, logger.url);
  const giveUp = new AbortController();
  const sent = failure(producer.send('a', { signal: giveUp.signal }));
  while (logger.received.length === 0) await new Promise(setImmediate);
  giveUp.abort(new Error('enough'));
  const error = await sent;
  assert.deepEqual([error.code, error.outcome], ['aborted', 'unknown']);
  await producer.send('b');
  assert.deepEqual(stampIn(logger.received[1] as Received), { id: '7', epoch: 1, sequence: 0 });
});

test('a send aborted before any request has the outcome refused, and the epoch continues', async (t) => {
  const giveUp = new AbortController();
  const { producer } = producerFor(t, 'http://127.0.0.1:9', {
    onRetry: () => giveUp.abort(new Error('enough')),
  });
  const error = await failure(producer.send('a', { signal: giveUp.signal }));
  assert.deepEqual([error.code, error.outcome], ['aborted', 'refused']);
  assert.equal(producer.epoch, 0);
});

for (const [who, step] of [
  ['the leader', problem('outcome-unknown')],
  ['a proxy', answer(504, 'gateway timeout')],
] as const)
  test(`a send aborted after a 504 of ${who} has an unknown outcome`, async (t) => {
    const logger = await ScriptedLogger.start(t, [step]);
    const giveUp = new AbortController();
    const { producer } = producerFor(t, logger.url, { onRetry: () => giveUp.abort(new Error('enough')) });
    const error = await failure(producer.send('a', { signal: giveUp.signal }));
    assert.deepEqual([error.code, error.outcome], ['aborted', 'unknown']);
  });

test('aborting one send does not abort the others of its batch', async (t) => {
  const held = latch();
  const logger = await ScriptedLogger.start(t, [
    async (received) => held.opened.then(() => acknowledge()(received)),
  ]);
  const { producer } = producerFor(t, logger.url);
  const giveUp = new AbortController();
  const a = failure(producer.send('a', { signal: giveUp.signal }));
  const b = producer.send('b');
  while (logger.received.length === 0) await new Promise(setImmediate);
  giveUp.abort();
  assert.equal((await a).outcome, 'unknown');
  held.open();
  assert.equal((await b).offset, 1);
});

test('a full queue rejects sends, and room waits', async (t) => {
  const held = latch();
  const logger = await ScriptedLogger.start(t, [
    async (received) => held.opened.then(() => acknowledge()(received)),
  ]);
  const { producer } = producerFor(t, logger.url, { maxQueuedRecords: 2 });
  const sent = [producer.send('a'), producer.send('b')];
  assert.equal((await failure(producer.send('c'))).code, 'queue-full');
  let hasRoom = false;
  const room = producer.room().then(() => {
    hasRoom = true;
  });
  while (logger.received.length === 0) await new Promise(setImmediate);
  assert.equal(hasRoom, false);
  held.open();
  await Promise.all([...sent, room]);
  await producer.send('c');
});

test('close settles earlier sends and rejects new ones', async (t) => {
  const logger = await ScriptedLogger.start(t, [reset]);
  const { producer } = producerFor(t, logger.url);
  const sent = producer.send('a');
  await producer.close();
  assert.equal((await sent).offset, 0);
  assert.equal((await failure(producer.send('b'))).code, 'closed');
});

test('`await using` closes a producer after its sends are settled', async (t) => {
  const logger = await ScriptedLogger.start(t, [], acknowledge());
  const sent: Promise<Acknowledgement>[] = [];
  {
    await using producer = new Producer({ target: logger.url });
    sent.push(producer.send('a'));
  }
  assert.equal(valuesIn(logger.received[0] as Received)[0], 'a');
  assert.equal((await sent[0])?.offset, 0);
});

test('the signal of close aborts the remaining sends', async (t) => {
  const logger = await ScriptedLogger.start(t, [], silence);
  const { producer } = producerFor(t, logger.url);
  const flying = failure(producer.send('a'));
  while (logger.received.length === 0) await new Promise(setImmediate);
  const waiting = failure(producer.send('b'));
  await producer.close({ signal: AbortSignal.abort(new Error('no time')) });
  assert.deepEqual([(await flying).outcome, (await waiting).outcome], ['unknown', 'refused']);
});

test('an idle producer does not keep its program running', async (t) => {
  const { url } = await ScriptedLogger.start(t);
  const client = new URL('../../../src/client/index.ts', import.meta.url).href;
  const program = `
    import { Producer } from ${JSON.stringify(client)};
    await new Producer({ target: ${JSON.stringify(url)} }).send('a');
  `;
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program], { stdio: 'inherit' });
  const timer = setTimeout(() => child.kill(), 20_000);
  const [code] = await once(child, 'exit');
  clearTimeout(timer);
  assert.equal(code, 0);
});

test('invalid records are rejected before anything is sent', async (t) => {
  const { producer } = producerFor(t, 'http://127.0.0.1:9');
  await assert.rejects(producer.send([]), TypeError);
  await assert.rejects(producer.send('\ud800'), /surrogate/);
  await assert.rejects(producer.send({ value: 5 as unknown as string }), TypeError);
});

test('invalid options are rejected at once', () => {
  assert.throws(() => new LogClient({}), /"target" or "consul" is required/);
  assert.throws(() => new LogClient({ target: 'logger-0:8080' }), /base URL/);
  assert.throws(() => new LogClient({ target: 'http://a', requestTimeoutMs: 0 }), /requestTimeoutMs/);
  assert.throws(() => new LogClient({ consul: { urls: [] } }), /consul\.urls/);
});
