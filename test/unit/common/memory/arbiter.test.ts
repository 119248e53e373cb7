import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';
import { Arbiters, POLL_MS, STALL_MS } from '../../../../src/common/memory/arbiter.ts';
import { RESOURCES } from '../../../../src/common/memory/queues.ts';
import { isPauseConfirmed, takenBytesOf } from '../../../../src/common/memory/taken-bytes.ts';
import { until } from '../../../support/until.ts';

/** Enough for a first look at a holder, and for its time to run out. */
const STALLED_MS = STALL_MS + POLL_MS;

function resourceOf(t: TestContext, capacity: number) {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const arbiters = new Arbiters();
  const arbiter = arbiters.add('responses');
  const evicted: unknown[] = [];
  arbiters.onEviction = ({ client }) => evicted.push(client);
  let used = 0;
  const ask = (address: string, held: number) => {
    const leaving = new AbortController();
    const client = {
      address,
      held,
      movedBytes: 0 as number | null,
      state: 'waiting',
      giveUp: () => leaving.abort(),
      evict() {
        used -= held;
        arbiter.forget(client);
        arbiter.wake();
      },
    };
    const attempt = () => {
      if (used + held > capacity) return used + held - capacity;
      used += held;
      client.state = 'holding';
      arbiter.watch(client);
      return 0;
    };
    if (!arbiter.take(attempt))
      void arbiter
        .wait(attempt, leaving.signal)
        .then((has) => has || Object.assign(client, { state: 'refused' }));
    return client;
  };
  const pass = (ms: number, each = () => {}) => {
    for (let left = ms; left > 0; left -= POLL_MS) {
      each();
      t.mock.timers.tick(POLL_MS);
    }
  };
  return { arbiter, evicted, ask, pass };
}

test('room that is returned goes to the waiting requests in their order', (t) => {
  const { ask } = resourceOf(t, 10);
  const [first, large, small] = [ask('first', 8), ask('large', 5), ask('small', 1)];
  assert.deepEqual([large.state, small.state], ['waiting', 'waiting']);
  first.evict();
  assert.deepEqual([large.state, small.state], ['holding', 'holding']);
});

test('a request that gives up lets the next one in, and gets nothing later', async (t) => {
  const { ask } = resourceOf(t, 10);
  const [first, gone, next] = [ask('first', 8), ask('gone', 8), ask('next', 2)];
  gone.giveUp();
  assert.equal(next.state, 'holding');
  first.evict();
  await turn();
  assert.equal(gone.state, 'refused');
});

test('a wait ends at its deadline', async (t) => {
  const { ask, pass, evicted } = resourceOf(t, 1);
  ask('served', 1).movedBytes = null;
  const late = ask('late', 1);
  pass(RESOURCES.responses.waitMs);
  await turn();
  assert.equal(late.state, 'waiting');
  pass(POLL_MS);
  await turn();
  assert.deepEqual([late.state, evicted], ['refused', []]);
});

test('stalled holders stay until their room is needed, and only as many go as that takes', (t) => {
  const { arbiter, ask, pass, evicted } = resourceOf(t, 3);
  for (const name of ['a', 'b', 'c']) {
    ask(name, 1);
    pass(STALLED_MS);
  }
  assert.deepEqual([arbiter.stalledCount, evicted], [3, []]);
  assert.equal(ask('healthy', 2).state, 'holding');
  assert.deepEqual([arbiter.stalledCount, evicted], [1, ['a', 'b']]);
});

test('nobody is evicted in vain, or if it has continued since the last poll', (t) => {
  const { ask, pass, evicted } = resourceOf(t, 10);
  ask('served', 9).movedBytes = null;
  const stalled = ask('stalled', 1);
  pass(STALLED_MS);
  ask('large', 5).giveUp();
  stalled.movedBytes = 1;
  assert.deepEqual([ask('small', 1).state, evicted], ['waiting', []]);
});

test('room from an eviction goes to the newest request', (t) => {
  const { ask, pass } = resourceOf(t, 1);
  const clients = ['stalled', 'also stalled', 'healthy'].map((name) => ask(name, 1));
  pass(STALL_MS);
  assert.equal(clients[2]?.state, 'waiting');
  pass(POLL_MS);
  assert.deepEqual([clients[1]?.state, clients[2]?.state], ['waiting', 'holding']);
});

test('a slow client keeps its room, but a trickle does not keep megabytes', (t) => {
  const { ask, pass, evicted } = resourceOf(t, 2e6);
  const [slow, trickling] = [ask('slow', 1e6), ask('trickling', 1e6)];
  for (const name of ['one', 'two']) ask(name, 1e6).movedBytes = null;
  pass(4 * STALL_MS, () => {
    slow.movedBytes! += 200;
    trickling.movedBytes! += 1;
  });
  assert.deepEqual(evicted, ['trickling']);
});

test('a client that has continued after a pause may pause for longer', (t) => {
  const { ask, pass, evicted } = resourceOf(t, 1);
  const slow = ask('slow', 1);
  pass(STALLED_MS);
  slow.movedBytes = 1;
  ask('other', 1);
  pass(3 * STALL_MS);
  assert.deepEqual(evicted, []);
  pass(POLL_MS);
  assert.deepEqual(evicted, ['slow']);
});

test('a pause counts only once it is confirmed', (t) => {
  const { ask, pass, evicted } = resourceOf(t, 1);
  const reader = Object.assign(ask('reader', 1), { isPauseConfirmed: false });
  ask('other', 1);
  pass(2 * STALL_MS);
  assert.deepEqual(evicted, []);
  reader.isPauseConfirmed = true;
  pass(POLL_MS);
  assert.deepEqual(evicted, ['reader']);
});

test('a trickle that never lets its pause be confirmed does not keep megabytes', (t) => {
  const { ask, pass, evicted } = resourceOf(t, 1e6);
  const reader = Object.assign(ask('reader', 1e6), { isPauseConfirmed: false });
  pass(30_000 + POLL_MS, () => {
    reader.movedBytes! += 1;
  });
  assert.deepEqual([ask('other', 1).state, evicted], ['holding', ['reader']]);
});

test("a reader's progress shows within one long write", async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1').pause();
  const [socket] = await once(server, 'connection');
  t.after(() => {
    for (const end of [socket, client]) end.destroy();
    server.close();
  });
  assert.equal(takenBytesOf(socket), null);
  socket.write(Buffer.alloc(2 ** 26));
  const before = takenBytesOf(socket) as number;
  client.on('data', () => client.bytesRead > before && client.pause()).resume();
  await until('it has moved', () => (takenBytesOf(socket) ?? 0) > before);
  assert.equal(socket.writableLength, 2 ** 26);
});

for (const host of ['127.0.0.1', '::ffff:127.0.0.1'])
  test(`a reader's progress shows before the kernel accepts more (${host})`, {
    skip: process.platform !== 'linux',
  }, async (t) => {
    const server = createServer().listen(0, host);
    if (!(await once(server, 'listening').catch(() => false))) return t.skip('no IPv6');
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1').pause();
    const [socket] = await once(server, 'connection');
    t.after(() => {
      for (const end of [socket, client]) end.destroy();
      server.close();
    });
    socket.write(Buffer.alloc(2 ** 26));
    let before = takenBytesOf(socket) as number;
    assert.equal(isPauseConfirmed(socket), false);
    while (!isPauseConfirmed(socket)) {
      await sleep(POLL_MS);
      before = takenBytesOf(socket) as number;
    }
    // A second of a steady download, and much less than a third of the send buffer.
    client.on('data', () => client.bytesRead >= 512 * 1024 && client.pause()).resume();
    await until('it has moved', () => (takenBytesOf(socket) ?? 0) > before);
  });
