import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, it } from 'node:test';
import { HELLO_BYTES_MAX } from '../../../../src/consensus/peers/limits.ts';
import type { Batches } from '../../../../src/consensus/replica/index.ts';
import { Random, SEED } from '../../../support/random.ts';
import { until } from '../../../support/until.ts';
import { ack, bystander, linked, Node, type Owner } from './nodes.ts';
import { connectTo, helloOf, speak } from './speaker.ts';

describe('links', () => {
  it("tell where Kafka's clients reach the other logger, also after they have ended", async (t) => {
    const kafka = { inside: 'a.logs:9092', outside: '[::1]:9094' };
    const a = await Node.create(t, 'a', { kafka });
    const b = await Node.create(t, 'b');
    a.start(b.address);
    b.start(a.address);
    await linked(a, b);
    assert.deepEqual(b.transport.kafkaAddresses('a'), kafka);
    assert.deepEqual(a.transport.kafkaAddresses('b'), null);
    await a.transport.close();
    await until('b has lost a', () => b.links.size === 0);
    assert.deepEqual(b.transport.kafkaAddresses('a'), kafka);
  });

  it('that a starting logger resets count as waiting for it, not as a warning', async (t) => {
    const server = createServer((socket) => socket.once('data', () => socket.resetAndDestroy()));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    t.after(() => void server.close());
    const waited: string[] = [];
    const say = (_: object, text: string): void => void waited.push(text);
    const a = await Node.create(t, 'a', { waiting: { info: say, warn: say } });
    a.start({ id: 'b', peer: `127.0.0.1:${(server.address() as AddressInfo).port}` });
    await until('the reset is logged', () => waited.length + a.logged.length > 0);
    assert.deepEqual([waited, a.logged], [['a connection ended in its handshake'], []]);
  });

  it('tell for how long a logger has been absent', async (t) => {
    const { a, b } = await bystander(t);
    assert.deepEqual([b.transport.absentMs('a'), b.transport.absentMs('unknown')], [0, Infinity]);
    const beforeMs = performance.now();
    await a.transport.close();
    await until('b has lost a', () => b.transport.absentMs('a') > 0);
    assert.ok(b.transport.absentMs('a') <= performance.now() - beforeMs);
  });

  it('carry a call and its reply', async (t) => {
    const { a, b } = await bystander(t);
    a.transport.calls.serve('await-commit', async ({ commit }) => commit === 1);
    const replies = await Promise.all(
      [1, 2].map((commit) => b.transport.calls.call('a', 'await-commit', { commit })),
    );
    assert.deepEqual(replies, [true, false]);
  });

  it('check the shapes of requests and replies, and allow further fields', async (t) => {
    const { a, b } = await bystander(t);
    const requests = [];
    a.transport.calls.serve('await-commit', async (request) => (requests.push(request) === 1 ? true : 'yes'));
    assert.equal(await b.transport.calls.call('a', 'await-commit', { commit: 1, later: 2 }), true);
    await assert.rejects(b.transport.calls.call('a', 'await-commit', { commit: -1 }), { code: 'internal' });
    assert.deepEqual(requests, [{ commit: 1, later: 2 }, null]);
  });

  it('end the calls that wait when they end, and take no more', async (t) => {
    const { a, b } = await bystander(t);
    const waiting = assert.rejects(b.transport.calls.call('a', 'unknown', {}), { code: 'outcome-unknown' });
    await a.transport.close();
    await waiting;
    await assert.rejects(b.transport.calls.call('a', 'unknown', {}), { code: 'no-leader' });
  });

  it('carry reports to all connected loggers, but no messages of the protocol', async (t) => {
    const { a, b } = await bystander(t);
    const reports: unknown[] = [];
    b.transport.onReport((report) => reports.push(report));
    a.transport.report({ transfer: 'shutdown' });
    await until('it arrives', () => reports.length === 1);
    assert.deepEqual(reports, [{ transfer: 'shutdown' }]);
    assert.equal(b.count('message'), 0);
  });

  it('carry messages in order both ways, large batches among small acknowledgements', async (t) => {
    const [a, b] = [await Node.create(t, 'a'), await Node.create(t, 'b')];
    const large = randomBytes(3 * 1024 * 1024);
    const small = randomBytes(700);
    const count = 10_000;
    const batchesOf = (i: number): Batches => ({
      type: 'batches',
      epoch: 1,
      stream: 1,
      from: i,
      end: i + 2,
      commit: i,
      first: 0,
      batches: i % 500 === 0 ? [small, large] : [small, small.subarray(i % 600)],
    });
    let arrived = 0;
    let wrong = 0;
    b.onMessage = (link, message) => {
      if (message.type !== 'batches' || message.from !== arrived) wrong += 1;
      else if (
        Buffer.compare(Buffer.concat(message.batches), Buffer.concat(batchesOf(arrived).batches)) !== 0
      )
        wrong += 1;
      arrived += 1;
      b.transport.send(link, ack(arrived));
    };
    let acked = 0;
    a.onMessage = (_, message) => {
      if (message.type !== 'ack' || message.position.end !== acked + 1) wrong += 1;
      acked += 1;
    };
    // Only one dials. A second connection could replace the link, and lose what was sent on it.
    a.start(b.address);
    b.start();
    await linked(a, b);
    // In windows, as the interface requires.
    for (let sent = 0; sent < count;) {
      const windowEnd = Math.min(count, sent + 1000);
      for (; sent < windowEnd; sent += 1) a.transport.send(a.to(b), batchesOf(sent));
      await until(`${sent} acknowledgements arrived`, () => acked === sent || wrong > 0);
    }
    assert.deepEqual({ wrong, arrived, acked }, { wrong: 0, arrived: count, acked: count });
    assert.ok(a.traffic.out > 20 * large.length && a.traffic.out <= b.traffic.in + 4096);
  });
});

describe('invalid data', () => {
  const messages: [string, object, Buffer[]][] = [
    ['a message of unknown type', { type: 'nack' }, []],
    ['a field of a wrong kind', { type: 'confirm', claim: { epoch: 1, incarnation: 'i' }, round: '1' }, []],
    ['payload where none belongs', ack(1), [Buffer.from('more')]],
    ['a second hello', { type: 'hello' }, []],
    [
      'payload of another size',
      { type: 'restart', epoch: 1, stream: 1, first: 0, pairs: [], producers: 9 },
      [],
    ],
  ];
  for (const [what, header, payload] of messages)
    it(`on a link closes it: ${what}`, async (t) => {
      const { a, b } = await bystander(t);
      const speaker = await speak(t, a);
      await until('the stranger is linked', () => a.links.has('uid-stranger'));
      speaker.say(header, payload);
      await until('its link ends', () => a.count('disconnected') === 1 && speaker.ended());
      assert.deepEqual(a.endings, ['malformed']);
      assert.equal(a.count('message'), 0);
      const told = a.logged.find(({ fields }) => fields.reason === 'malformed');
      assert.equal(typeof told?.fields.detail, 'string');
      b.transport.send(b.to(a), ack(3));
      await until('others go on', () => a.count('message') === 1);
    });

  it('instead of a hello does no harm', async (t) => {
    const { a, b } = await bystander(t);
    const random = new Random(SEED);
    const hello = Object.entries(helloOf(a));
    for (let round = 0; round < 100; round += 1) {
      const speaker = await connectTo(t, a);
      if (round === 0) speaker.socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
      else if (round === 1) speaker.say({ ...helloOf(a), id: 'x'.repeat(HELLO_BYTES_MAX) });
      else if (round % 3 === 0)
        speaker.socket.write(Buffer.concat([random.bytes(20), Buffer.alloc(5000, 0xff)]));
      else if (round % 3 === 1)
        speaker.say(Object.fromEntries(hello.filter((_, i) => i !== round % hello.length)));
      else {
        const value = random.pick([null, -1, 'x y', 1e300, [], {}, 'x'.repeat(2000)]);
        speaker.say({ ...helloOf(a), [hello[round % hello.length]![0]]: value });
      }
      await until(
        `the connection of round ${round} (SEED=${SEED}) is closed`,
        () => speaker.ended() || a.links.has('uid-stranger'),
      );
      // The random value may be valid for its field.
      speaker.socket.destroy();
      await until('its link is gone', () => !a.links.has('uid-stranger'));
    }
    assert.equal(a.count('message'), 0);
    b.transport.send(b.to(a), ack(3));
    await until('others go on', () => a.count('message') === 1);
    assert.ok(a.logged.length < 500, 'the log is bounded');
  });
});

describe('a link', () => {
  it('is closed if the other side stops reading and too many bytes are unsent', async (t) => {
    const a = (await Node.create(t, 'a', { uid: 'uid-a', sendBufferBytesMax: 8 * 1024 * 1024 })).start();
    const speaker = await speak(t, a);
    await until('it is linked', () => a.links.has('uid-stranger'));
    speaker.socket.pause();
    const batch = Buffer.alloc(1024 * 1024);
    const link = a.to('uid-stranger');
    // The kernel buffers a few MiB.
    for (let i = 0; i < 64; i += 1) {
      a.transport.send(link, {
        type: 'batches',
        epoch: 1,
        stream: 1,
        from: i,
        end: i + 1,
        commit: 0,
        first: 0,
        batches: [batch],
      });
      await new Promise(setImmediate);
    }
    await until('it is given up', () => a.count('disconnected') === 1);
    assert.deepEqual(a.endings, ['overflow']);
  });

  it('sends keepalives when idle, and closes if nothing is received', async (t) => {
    const a = (await Node.create(t, 'a', { uid: 'uid-a' })).start();
    const mute = await speak(t, a);
    const alive = await speak(t, a, { id: 'other', uid: 'uid-other' });
    const saying = setInterval(() => alive.say({ type: 'keepalive' }), 100);
    t.after(() => clearInterval(saying));
    await until('both are linked', () => a.links.size === 2);
    await until('the mute one is given up', () => a.count('disconnected') === 1);
    assert.deepEqual([a.endings, a.links.has('uid-other')], [['silent'], true]);
    assert.ok(mute.heard.some(({ type }) => type === 'keepalive'));
  });
});

/** A proxy to `port`. While `cut` is true it drops every byte, like a failed network. */
async function cuttable(t: Owner, port: number): Promise<{ port: number; cut: boolean }> {
  const state = { port: 0, cut: false };
  const sockets = new Set<Socket>();
  const server = createServer((near) => {
    const far = connect(port, '127.0.0.1');
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      sockets.add(from);
      from.on('data', (chunk) => {
        if (!state.cut) to.write(chunk);
      });
      from.on('error', () => {});
      from.on('close', () => {
        if (!state.cut) to.destroy();
      });
    }
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  state.port = (server.address() as AddressInfo).port;
  t.after(async () => {
    for (const socket of sockets) socket.destroy();
    await new Promise((resolve) => server.close(resolve));
  });
  return state;
}

it('two loggers reconnect after a network failure that neither side noticed', async (t) => {
  const b = (await Node.create(t, 'b')).start();
  const network = await cuttable(t, b.transport.address().port);
  const a = (await Node.create(t, 'a')).start({ id: 'b', peer: `127.0.0.1:${network.port}` });
  await linked(a, b);
  network.cut = true;
  await until('both give the link up', () => a.links.size === 0 && b.links.size === 0);
  assert.deepEqual([a.endings, b.endings], [['silent'], ['silent']]);
  network.cut = false;
  await linked(a, b);
  a.transport.send(a.to(b), ack(1));
  await until('messages arrive', () => b.count('message') === 1);
});
