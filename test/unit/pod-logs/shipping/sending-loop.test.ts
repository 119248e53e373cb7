import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';
import { encodeRequests, encodeResource, entriesOf } from '../../../../src/pod-logs/shipping/otlp.ts';
import { SendingLoop } from '../../../../src/pod-logs/shipping/sending-loop.ts';
import { topic } from '../../../simulation/collector/node.ts';

const STORED = { kind: 'stored', rejected: 0 };
const LONG_MS = 60_000;
const BOUNDED = { timeout: 20_000 };

/** A text is also its record's namespace. */
const requestOf = (...texts: string[]) =>
  encodeRequests(
    texts.map((text) => ({
      resource: encodeResource({ 'k8s.namespace.name': text }),
      attributes: [],
      seconds: 1,
      nanos: 0,
      text,
    })),
    0,
  )[0];

/** Each request waits until the test responds to it. A null in a queue is a damaged request. */
function setUp(t, queues) {
  const sent = [];
  const sending = (how: string) => (address, request, signal) =>
    new Promise((respond, reject) => {
      const texts = entriesOf(request).map(({ text }) => text);
      sent.push({ shown: `${how} ${address.topic}: ${texts}`, respond, signal });
      signal.addEventListener('abort', () => reject(signal.reason));
    }) as never;
  const [countLosses, warn] = [t.mock.fn(), t.mock.fn()];
  const loop = new SendingLoop(
    {
      isEmpty: (name) => queues[name].length === 0,
      isPartlySent: () => false,
      async next(name) {
        const [request] = queues[name];
        return request ? { address: { topic: name, sender: 'a' }, request } : queues[name].shift();
      },
      settle: async (name, sequel) => void queues[name].splice(0, 1, ...sequel),
    },
    'log lines',
    {
      settings: { topics: [topic('pods', ['*'], ['system']), topic('other', ['system'])] },
      sender: { send: sending('send'), sendUnlessRefused: sending('try') },
      metrics: { countLosses },
      warn,
    },
  );
  return {
    loop,
    sent,
    countLosses,
    warn,
    /** Gives these responses in turn, and resolves with all requests so far. */
    async respond(...outcomes): Promise<string[]> {
      await settled();
      for (const outcome of outcomes) {
        sent.at(-1).respond(outcome);
        await settled();
      }
      return sent.map(({ shown }) => shown);
    },
  };
}

test('each topic has one request under way, which stays queued until it is stored', async (t) => {
  const queues = { pods: [requestOf('a'), requestOf('b')], other: [requestOf('system')] };
  const { loop, respond, warn } = setUp(t, queues);
  for (const name of ['other', 'pods', 'pods']) loop.start(name);
  assert.deepEqual(await respond(), ['send other: system', 'send pods: a']);
  assert.equal(queues.pods.length, 2);
  assert.deepEqual((await respond(STORED, STORED)).slice(2), ['send pods: b']);
  assert.deepEqual([queues.pods, warn.mock.callCount()], [[], 0]);
});

test('a topic is sent again after its queue was empty or damaged', async (t) => {
  const queues = { pods: [] };
  const { loop, respond } = setUp(t, queues);
  for (const requests of [[], [null], [null, requestOf('a')]]) {
    queues.pods.push(...requests);
    loop.start('pods');
    await respond();
  }
  assert.deepEqual(await respond(), ['send pods: a']);
});

test('a request that is too large is halved in order, and only rejected records are losses', async (t) => {
  const { loop, respond, countLosses, warn } = setUp(t, { pods: [requestOf('a', 'b', 'c'), requestOf('d')] });
  loop.start('pods');
  const shown = await respond({ kind: 'too-large' }, { kind: 'stored', rejected: 2 }, STORED, STORED, STORED);
  assert.deepEqual(
    shown.map((text) => text.slice('send pods: '.length).replaceAll(/level=error [^,]*/g, 'notice')),
    ['a,b,c', 'a,b', 'notice,notice', 'c', 'd'],
  );
  assert.deepEqual(
    countLosses.mock.calls.map((call) => call.arguments),
    [['rejected', 2]],
  );
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments[1]),
    ['2 for pods'],
  );
});

test('the requests of a former topic go to the current ones only if the loggers refuse them', async (t) => {
  const queues = { typo: [requestOf('a'), requestOf('b', 'system')] };
  const { loop, respond } = setUp(t, queues);
  loop.start('typo');
  assert.deepEqual(await respond(STORED, null, null, STORED, null, STORED), [
    'try typo: a',
    'try typo: b,system',
    'try typo: b',
    'send pods: b',
    'try typo: system',
    'send other: system',
  ]);
  assert.deepEqual(queues.typo, []);
});

test('a stop sends the queue while there is time, and ends as soon as that is empty', BOUNDED, async (t) => {
  const { loop, respond } = setUp(t, { pods: [requestOf('a'), requestOf('b')] });
  loop.start('pods');
  const stopped = loop.stop({ sendingMs: LONG_MS, responseMs: LONG_MS });
  assert.deepEqual(await respond(STORED, STORED), ['send pods: a', 'send pods: b']);
  await stopped;
});

test(
  'a stop abandons a request without a response, keeps it queued, and begins no other',
  BOUNDED,
  async (t) => {
    const queues = { pods: [requestOf('a')], other: [requestOf('system')] };
    const { loop, sent, respond } = setUp(t, queues);
    loop.start('pods');
    await loop.stop({ sendingMs: 1, responseMs: 2 });
    loop.start('other');
    assert.deepEqual(await respond(), ['send pods: a']);
    assert.deepEqual([sent[0].signal.aborted, queues.pods.length], [true, 1]);
  },
);
