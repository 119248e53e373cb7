import assert from 'node:assert/strict';
import { mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { Producer } from '../../../src/client/index.ts';
import transport from '../../../src/client/pino.ts';
import { RotatingToken } from '../../../src/client/rotating-token.ts';
import { acknowledge, answer, problem, ScriptedLogger, stampIn, valuesIn } from './scripted-logger.ts';

const [OLD, NEW] = ['old-', 'new-'].map((part) => part.repeat(6));

/** A volume as the kubelet keeps it: `put` writes a new directory, and swaps the link `..data`. */
function mounted(t, content: string) {
  const volume = mkdtempSync(join(tmpdir(), 'distributed-logger-token-'));
  t.after(() => rmSync(volume, { recursive: true }));
  const put = (text: string | null): void => {
    const version = mkdtempSync(join(volume, '..version-'));
    if (text !== null) writeFileSync(join(version, 'token'), text);
    symlinkSync(basename(version), join(volume, '..next'));
    renameSync(join(volume, '..next'), join(volume, '..data'));
  };
  put(content);
  symlinkSync('..data/token', join(volume, 'token'));
  return { tokenFile: join(volume, 'token'), put };
}

/** A logger that accepts only the token `valid`, and a producer with a token file. */
async function setUp(t, content: string, accept = acknowledge()) {
  const volume = mounted(t, content);
  const state = { valid: OLD };
  const logger = await ScriptedLogger.start(t, [], (received) =>
    (received.headers.authorization === `Bearer ${state.valid}` ? accept : problem('unauthorized'))(received),
  );
  const options = { target: logger.url, tokenFile: volume.tokenFile };
  const producer = new Producer(options);
  t.after(() => producer.close());
  const sent = () => logger.received.map(({ headers }) => headers.authorization.replace('Bearer ', ''));
  return { ...volume, state, options, producer, sent };
}

test('the file is read again after a second, and not for each request', (t) => {
  let nowMs = 5000;
  t.mock.method(performance, 'now', () => nowMs);
  const { tokenFile, put } = mounted(t, `${OLD}\n`);
  const token = new RotatingToken(tokenFile);
  put(NEW);
  nowMs += 999;
  assert.equal(token.current(), OLD);
  nowMs += 1;
  assert.equal(token.current(), NEW);
  for (const unusable of ['', null]) {
    put(unusable);
    nowMs += 1000;
    assert.equal(token.current(), NEW);
  }
});

test('batches in flight are stored once and in order when the old token ends at the swap', async (t) => {
  const stored = [];
  const store = acknowledge();
  const inSequence = (received) => {
    if (stampIn(received).sequence !== stored.length) return problem('sequence-gap')(received);
    stored.push(...valuesIn(received));
    return store(received);
  };
  const { producer, put, state, sent } = await setUp(t, OLD, inSequence);
  const values = Array.from({ length: 200 }, (_, at) => `record ${at}`);
  const sends = [];
  for (const [at, value] of values.entries()) {
    if (at === 100) {
      await sends[50];
      put(NEW);
      state.valid = NEW;
    }
    sends.push(producer.send(value));
    await new Promise(setImmediate);
  }
  await Promise.all(sends);
  assert.deepEqual(stored, values);
  assert.equal(sent().at(-1), NEW);
});

test('of two tokens in the file, the client keeps the one that the loggers accept', async (t) => {
  const { producer, state, sent } = await setUp(t, `${NEW} topics=a\n${OLD} topics=a\n`);
  await producer.send('a');
  await producer.send('b');
  state.valid = NEW;
  await producer.send('c');
  assert.deepEqual(sent(), [NEW, OLD, OLD, OLD, NEW]);
});

test('a call fails after each token was rejected once', async (t) => {
  const { producer, state, sent } = await setUp(t, `${OLD}\n${NEW}\n`);
  state.valid = 'another';
  await assert.rejects(producer.send('a'), { code: 'unauthorized', outcome: 'refused' });
  assert.deepEqual(sent(), [OLD, NEW]);
});

test('a rejection names the problem of a file that has become unusable', async (t) => {
  const { producer, put, state } = await setUp(t, OLD);
  put('\n');
  state.valid = NEW;
  await assert.rejects(producer.send('a'), {
    code: 'unauthorized',
    outcome: 'refused',
    message: /; the token file is unusable: .*token contains no token$/,
  });
});

test('an unusable file is an error at the start, which shows no token', (t) => {
  const { tokenFile, put } = mounted(t, OLD);
  const options = { target: 'http://127.0.0.1:1', tokenFile };
  assert.throws(() => new Producer({ ...options, token: NEW }), /"token" and "tokenFile" cannot be used/);
  for (const [content, expected] of [
    [null, /ENOENT.*token'$/],
    ['', /token contains no token$/],
    [`"${OLD}"`, /token, line 1: a token must have/],
  ] as const) {
    put(content);
    assert.throws(
      () => new Producer(options),
      (error) => error instanceof TypeError && expected.test(error.message) && !error.message.includes(OLD),
    );
  }
});

test('the pino transport follows the file', async (t) => {
  const { options, put, state, sent } = await setUp(
    t,
    OLD,
    answer(200, { count: 1, epoch: 1, truncated: 0 }),
  );
  const stream = transport(options);
  stream.write('{"msg":"a"}\n');
  await new Promise((resolve) => stream.flush(resolve));
  put(NEW);
  state.valid = NEW;
  await new Promise((resolve) => stream.end('{"msg":"b"}\n', resolve));
  assert.deepEqual(new Set(sent()), new Set([OLD, NEW]));
});
