// The socket guard with a simulated kernel and clock. The container has 512 MiB.
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { ClientSocket } from '../../../../src/common/memory/client-socket.ts';
import { heldBack } from '../../../../src/common/memory/taken-bytes.ts';
import { type Connection, Container, KiB, LIMIT_BYTES, MiB } from '../../../support/simulated-sockets.ts';

/** Sizes of the process in MiB: the usual one, one that leaves the least room (24 MiB), and one at the limit. */
const [USUAL, LARGE, FULL] = [150, 350, 500];
const ALL = Number.POSITIVE_INFINITY;

const inMiB = (sizeBytes: number): string => `${(sizeBytes / MiB).toFixed(2)} MiB`;
const below = (sizeBytes: number, maxBytes: number) => assert.ok(sizeBytes < maxBytes, inMiB(sizeBytes));
const above = (sizeBytes: number, minBytes: number) => assert.ok(sizeBytes > minBytes, inMiB(sizeBytes));
const resetOnes = (all: readonly Connection[]) => all.filter(({ ending }) => ending === 'reset');

/** Links to other loggers hold this much, so no eviction can free it. */
async function crowded(t: TestContext, residentMiB: number, heldMiB: number): Promise<Container> {
  const container = new Container(t, residentMiB);
  container.link().unsentBytes = heldMiB * MiB;
  await container.nextTable();
  return container;
}

/** New clients have used up the reserve, so every further large write waits. */
async function withoutRoom(t: TestContext): Promise<Container> {
  const container = await crowded(t, 420, 24);
  container.arbiters.pollMs = 2 ** 30;
  for (let count = 0; count < 3; count++) container.client().send(4 * MiB);
  return container;
}

describe('readers that pause between batches', () => {
  for (const [count, gapMs, batchMiB, pauseMs] of [
    [130, 100, 3, 5000],
    [130, 0, 3, 5000],
    [130, 100, 12, 5000],
    [130, 100, 3, 40_000],
    [500, 10, 1, 5000],
  ] as const)
    test(`${count} finish, which come every ${gapMs} ms and take ${batchMiB} MiB every ${pauseMs} ms`, async (t) => {
      const container = new Container(t, USUAL);
      const sizeBytes = 3 * batchMiB * MiB;
      const { connections } = container;
      const pausedMs = new Map<Connection, number>();
      const step = (): void => {
        while (connections.length < count && connections.length * gapMs <= container.nowMs)
          container.client(batchMiB * MiB).pour(sizeBytes);
        for (const reader of connections) {
          if (reader.wantedBytes > 0) pausedMs.set(reader, container.nowMs);
          else if (container.nowMs - (pausedMs.get(reader) ?? 0) >= pauseMs)
            reader.wantedBytes = batchMiB * MiB;
        }
      };
      const isDone = () =>
        connections.length === count && connections.every((one) => one.takenBytes === sizeBytes);
      while (!isDone() && container.nowMs < 3 * pauseMs + 30_000) await container.pass(1000, step);
      assert.equal(container.evictions.length, 0);
      assert.ok(isDone());
      below(container.peakBytes, 0.83 * LIMIT_BYTES);
    });

  test('they stay while the container is below 82 %, although a fast reader is delayed', async (t) => {
    const container = new Container(t, USUAL);
    container.stalled(20);
    container.residentBytes = 325 * MiB;
    await container.pass(5000);
    for (let count = 0; count < 3; count++) container.client(ALL).send(4 * MiB);
    const fast = container.client(ALL);
    fast.pour();
    await container.pass(3000);
    assert.deepEqual(container.evictions, []);
    above(fast.takenBytes, 100 * MiB);
  });
});

describe('stalled readers', () => {
  for (const [name, writeBytes] of [
    ['small', 64 * KiB],
    ['large', 4 * MiB],
  ] as const)
    test(`an endless series with ${name} writes cannot fill the container, or stop a healthy reader`, async (t) => {
      const container = new Container(t, 300);
      const healthy = container.client(ALL);
      healthy.pour();
      await container.pass(15_000, () => {
        if (writeBytes > MiB && container.nowMs % 200 !== 0) return;
        const client = container.client(128 * KiB);
        if (writeBytes > MiB) client.send(writeBytes);
        else client.pour();
      });
      below(container.peakBytes, 0.88 * LIMIT_BYTES);
      assert.ok(container.evictions.length > 0);
      assert.equal(healthy.ending, null);
      above(healthy.takenBytes, 200 * MiB);
    });

  test('without room, a new one gets a single write', async (t) => {
    const container = await crowded(t, USUAL, 210);
    const [client] = container.stalled(1);
    await container.pass(1000);
    assert.equal(client.unsentBytes, 64 * KiB);
  });

  test('some go when a client that keeps up must wait, and no more once it is served', async (t) => {
    const container = new Container(t, 0);
    const stalled = container.stalled(25);
    container.residentBytes = 322 * MiB;
    await container.pass(5000);
    assert.deepEqual(container.evictions, []);
    const readers = Array.from({ length: 4 }, () => container.client(ALL));
    for (const reader of readers) reader.send(4 * MiB);
    await container.pass(500);
    assert.ok(readers.every(({ takenBytes }) => takenBytes === 4 * MiB));
    // Of 112 MiB, 36 fit into 70 % of the limit.
    assert.equal(resetOnes(stalled).length, 19);
    container.residentBytes = 380 * MiB;
    await container.pass(5000);
    assert.equal(resetOnes(stalled).length, 19);
  });

  test('above 82 %, they go for a single fast reader, which would otherwise stay slow', async (t) => {
    const container = new Container(t, 0);
    container.stalled(25);
    container.residentBytes = 322 * MiB;
    await container.pass(5000);
    container.client(ALL).pour();
    await container.pass(1000);
    below(container.residentBytes + container.queuedBytes, 0.71 * LIMIT_BYTES);
  });

  test('above 85 %, only as many go as necessary, and 12 MiB may always stay', async (t) => {
    const container = new Container(t, 0);
    const stalled = container.stalled(25);
    container.residentBytes = 330 * MiB;
    await container.pass(5000);
    container.residentBytes = 355 * MiB;
    await container.pass(500);
    assert.equal(resetOnes(stalled).length, 5);
    container.residentBytes = FULL * MiB;
    await container.pass(2000);
    assert.equal(resetOnes(stalled).length, 22);
    assert.equal(container.evictions.length, 22);
  });

  test('a client without a backlog is not stalled', async (t) => {
    const container = await crowded(t, FULL, 50);
    container.client().send(16 * KiB);
    await container.pass(5000);
    assert.deepEqual(container.evictions, []);
  });

  test('they no longer count as stalled once the tables are not needed', async (t) => {
    const container = new Container(t, LARGE);
    container.stalled(4);
    await container.pass(5000);
    assert.equal(container.arbiters.all[0].stalledCount, 4);
    container.residentBytes = USUAL * MiB;
    await container.pass(2000);
    assert.equal(container.arbiters.all[0].stalledCount, 0);
  });
});

describe('writes that wait', () => {
  test('a reader that lags gets only what it has recently taken', async (t) => {
    const container = await crowded(t, USUAL, 110);
    const slow = container.client(ALL);
    slow.bytesPerSecond = 200 * KiB;
    slow.pour();
    await container.pass(25_000);
    below(slow.unsentBytes, 256 * KiB);
    above(slow.takenBytes, 4900 * KiB);
  });

  test('a reader that has paused begins with a single write, until it has kept up for 30 s', async (t) => {
    const container = await crowded(t, USUAL, 110);
    const [reader] = container.stalled(1, MiB);
    await container.pass(2000);
    reader.wantedBytes = ALL;
    await container.pass(27_000);
    reader.pour(128 * KiB);
    assert.equal(reader.unsentBytes, 64 * KiB);
    await container.pass(35_000);
    reader.pour(MiB);
    assert.equal(reader.unsentBytes, MiB);
  });

  test('beside stalled readers, a new reader soon has its full speed', async (t) => {
    const container = await crowded(t, USUAL, 240);
    const reader = container.client(ALL);
    reader.pour();
    await container.pass(1000);
    above(reader.takenBytes, 80 * MiB);
  });

  test('a long past does not give a slow reader a large backlog', async (t) => {
    const container = await crowded(t, USUAL, 210);
    const reader = container.client(ALL);
    reader.pour(100 * MiB);
    await container.pass(5000);
    assert.equal(reader.takenBytes, 100 * MiB);
    reader.wantedBytes = 0;
    reader.pour();
    await container.pass(1000);
    below(reader.unsentBytes, MiB);
  });

  test('small responses pass, but not an endless series of them', async (t) => {
    const container = await withoutRoom(t);
    const [probe, large] = [container.client(), container.client()];
    large.send(5000);
    for (let count = 0; count < 100; count++) probe.send(4 * KiB);
    assert.deepEqual([probe.unsentBytes, large.unsentBytes], [20 * KiB, 0]);
  });

  test('small writes of a fast reader pass only up to 64 KiB', async (t) => {
    const container = await crowded(t, 420, 24);
    const reader = container.client(ALL);
    reader.send(MiB);
    await container.nextTable();
    for (let count = 0; count < 3; count++) container.client().send(4 * MiB);
    for (let count = 0; count < 100; count++) reader.send(4 * KiB);
    assert.equal(reader.unsentBytes, 64 * KiB);
  });

  test('a backlog of 16 KiB is allowed while any memory is free', async (t) => {
    const container = await crowded(t, 420, 24);
    for (const sizeMiB of [4, 4, 3]) container.client().send(sizeMiB * MiB);
    const client = container.client();
    for (let count = 0; count < 10; count++) client.send(8 * KiB);
    assert.equal(client.unsentBytes, 24 * KiB);
  });

  test('corked writes wait too', async (t) => {
    const client = (await withoutRoom(t)).client();
    client.cork();
    client.send(MiB);
    client.send(MiB);
    client.uncork();
    assert.equal(client.unsentBytes, 0);
  });

  test('clients that keep up share 12 MiB, however much the others hold, and the oldest goes first', async (t) => {
    const container = await withoutRoom(t);
    const clients = Array.from({ length: 4 }, () => container.client());
    for (const client of clients) client.send(4 * MiB);
    const backlogs = () => clients.map(({ unsentBytes }) => unsentBytes / MiB);
    container.residentBytes = 400 * MiB;
    await container.pass(1500);
    assert.deepEqual(backlogs(), [0, 0, 0, 0]);
    await container.pass(1000);
    assert.deepEqual(backlogs(), [4, 4, 4, 0]);
  });

  test('what a closed client held can be used at once', async (t) => {
    const container = await withoutRoom(t);
    await container.nextTable();
    container.connections[1].destroy(new Error('ECONNRESET'));
    const client = container.client();
    client.send(MiB);
    assert.equal(client.unsentBytes, MiB);
  });

  test('what stalled clients held does not add to the 12 MiB', async (t) => {
    const container = await withoutRoom(t);
    await container.pass(5000);
    for (const stalled of container.connections.slice(1)) stalled.destroy(new Error('ECONNRESET'));
    const clients = Array.from({ length: 6 }, () => container.client());
    for (const client of clients) client.send(4 * MiB);
    assert.equal(clients.filter(({ unsentBytes }) => unsentBytes > 0).length, 3);
  });

  test('a client that was idle gets its write soon after the others have made room', async (t) => {
    const container = await crowded(t, 330, 80);
    const idle = container.client(ALL);
    await container.pass(5000);
    await container.nextTable();
    const others = Array.from({ length: 3 }, () => container.client());
    for (const client of [...others, idle]) client.send(4 * MiB);
    await container.pass(50);
    assert.equal(idle.takenBytes, 0);
    for (const client of others) client.wantedBytes = ALL;
    await container.pass(100);
    assert.equal(idle.takenBytes, 4 * MiB);
  });

  test('the room is at least 24 MiB', async (t) => {
    const container = new Container(t, FULL);
    const [client] = container.stalled(1);
    await container.pass(1000);
    assert.equal(client.unsentBytes, 4 * MiB);
    assert.equal(container.tables.length, 0);
  });

  test('a client that waits for the guard does not look stalled, unless it has a backlog', async (t) => {
    const container = await withoutRoom(t);
    const client = container.client();
    client.send(MiB);
    assert.ok(heldBack.has(client.socket));
    container.residentBytes = 300 * MiB;
    await container.nextTable();
    assert.ok(!heldBack.has(client.socket));
    client.send(MiB);
    assert.equal(client.writableLength, MiB);
    await container.nextTable();
    assert.ok(!heldBack.has(client.socket));
  });

  test('a waiting write fails when its socket closes, and the client gets a reset instead of half a response', async (t) => {
    const container = await crowded(t, LARGE, 24);
    const client = container.client();
    const errors: unknown[] = [];
    client.send(MiB);
    client.send(MiB, (error) => errors.push(error?.message));
    client.destroy();
    await container.pass(10);
    assert.deepEqual([errors, client.ending], [['the socket is closed'], 'reset']);
  });
});

describe('near the limit', () => {
  test('the largest backlogs go at once, but not that of a fast reader, and only as many as necessary', async (t) => {
    const container = new Container(t, 0);
    container.foreignBytes = 1000 * MiB;
    const fast = container.client(ALL);
    fast.pour();
    const small = container.stalled(20, MiB);
    const large = container.stalled(20, 3 * MiB);
    await container.pass(500);
    container.residentBytes = 420 * MiB;
    await container.pass(750);
    assert.deepEqual([fast.ending, resetOnes(small).length, resetOnes(large).length], [null, 0, 11]);
    assert.equal(container.evictions.length, 11);
  });

  test('36 MiB may stay until their readers have stalled', async (t) => {
    const container = new Container(t, 0);
    const clients = container.stalled(12);
    container.residentBytes = FULL * MiB;
    await container.pass(1500);
    assert.equal(resetOnes(clients).length, 3);
  });

  test('a socket is not reset while its FIN is on the way, because that would leak its descriptor', async (t) => {
    const container = new Container(t, 0);
    container.link().unsentBytes = 50 * MiB;
    const [ending, closing] = container.stalled(2, MiB);
    for (const client of [ending, closing]) client.delaysShutdown = true;
    ending.end();
    closing.destroy();
    container.residentBytes = FULL * MiB;
    await container.pass(5000);
    assert.deepEqual([ending.ending, closing.ending, container.evictions], [null, null, []]);
    for (const client of [ending, closing]) client.delaysShutdown = false;
    await container.pass(1500);
    assert.deepEqual([ending.ending, closing.ending], ['reset', 'reset']);
  });
});

describe('measurements', () => {
  test('a fast reader alone causes none', async (t) => {
    const container = new Container(t, LARGE);
    container.foreignBytes = 1000 * MiB;
    await container.nextTable();
    const count = container.tables.length;
    container.client(ALL).pour();
    await container.pass(900);
    assert.equal(container.tables.length, count);
  });

  test('stalled readers cause one in a second, but a client that waits without a backlog does not wait for that', async (t) => {
    const container = new Container(t, LARGE);
    container.stalled(10);
    await container.pass(5000);
    const count = container.tables.length;
    await container.pass(10_000);
    assert.equal(container.tables.length - count, 10);
    const reader = container.client(ALL);
    await container.pass(3000);
    await container.nextTable();
    reader.pour(256 * KiB);
    await container.pass(100);
    assert.equal(reader.takenBytes, 256 * KiB);
  });

  for (const [name, cause] of Object.entries({
    'a socket that is no longer read': (container: Container) => container.client().pause(),
    'writes of 12 MiB': (container: Container) => container.stalled(3),
  }))
    test(`the next one comes early after ${name}`, async (t) => {
      const container = new Container(t, LARGE);
      container.foreignBytes = 1000 * MiB;
      await container.nextTable();
      await container.pass(3000);
      await container.nextTable();
      container.link().unreadBytes = 100 * MiB;
      cause(container);
      await container.pass(250);
      above(container.memory.heldBytes, 100 * MiB);
    });

  test('buffers that grow without any write are followed closely', async (t) => {
    const container = new Container(t, 400);
    const senders = Array.from({ length: 100 }, () => container.client());
    senders[0].pause();
    await container.pass(1000, () => {
      for (const sender of senders) if (sender.ending === null) sender.unreadBytes += 40 * KiB;
    });
    below(container.peakBytes, 0.92 * LIMIT_BYTES);
  });

  test('dialed connections count once they are connected, and closed ones are forgotten', async (t) => {
    const container = await crowded(t, LARGE, 20);
    const link = container.link('net.client.socket');
    link.connecting = true;
    await container.nextTable();
    Object.assign(link, { connecting: false, localFamily: 'IPv6', unsentBytes: MiB });
    await container.nextTable();
    assert.equal(container.memory.heldBytes, 21 * MiB);
    link.destroy();
    await container.nextTable();
    assert.deepEqual(container.tables.at(-1), ['IPv4']);
  });

  test('a client that was reset by other code is forgotten', async (t) => {
    const container = await crowded(t, LARGE, 20);
    const client = container.client();
    client.send(MiB);
    await container.nextTable();
    client._handle.reset();
    client.destroy();
    await container.pass(10);
    assert.equal(container.memory.heldBytes, 20 * MiB);
  });

  test('a client that has gone before the guard sees it is left alone', (t) => {
    const container = new Container(t, USUAL);
    const gone = container.link();
    Object.assign(gone, { _handle: null });
    assert.doesNotThrow(() => container.memory.govern(gone.socket));
  });

  for (const call of ['machineBytes', 'queues'] as const)
    test(`while ${call} fails, no write waits and no client goes, and then the guard works again`, async (t) => {
      const container = new Container(t, LARGE);
      const clients = container.stalled(10, 4 * MiB);
      await container.pass(5000);
      container.failing = [call];
      await container.pass(2000);
      assert.ok(clients.every(({ unsentBytes }) => unsentBytes === 4 * MiB));
      assert.deepEqual([container.evictions, container.arbiters.all[0].stalledCount], [[], 0]);
      container.failing = [];
      container.residentBytes = FULL * MiB;
      await container.pass(20_000);
      assert.equal(container.queuedBytes, 12 * MiB);
    });
});

describe('closed sockets', () => {
  test('a table from before the close does not end the wait for the client', async (t) => {
    const container = new Container(t, USUAL);
    const [first] = container.stalled(1, MiB);
    first.destroy();
    await container.nextTable();
    const [second] = container.stalled(1, MiB);
    second.destroy();
    await container.pass(50);
    // This poll reads no table.
    container.failing = ['machineBytes'];
    container.client().pause();
    await container.pass(50);
    container.failing = [];
    assert.equal(second.ending, null);
    second.wantedBytes = ALL;
    await container.pass(2000);
    assert.deepEqual([second.ending, second.takenBytes], ['close', MiB]);
  });

  test('the ten minutes count from the close, and from each progress', async (t) => {
    const container = new Container(t, USUAL);
    const [client] = container.stalled(1, MiB);
    const wait = async (minutes: number): Promise<void> => {
      container.nowMs += minutes * 60_000;
      await container.pass(2000);
    };
    await wait(9);
    client.destroy();
    await wait(9);
    client.wantedBytes = 100 * KiB;
    await wait(0);
    await wait(9);
    assert.equal(client.ending, null);
    await wait(2);
    assert.equal(client.ending, 'reset');
  });

  test('at most 2,048 keep their descriptors at a time', async (t) => {
    const container = new Container(t, 0);
    container.foreignBytes = 20 * MiB;
    await container.pass(3000);
    const clients = container.stalled(2100, 64 * KiB).map((one) => one.destroy());
    const openCount = () => clients.filter(({ ending }) => ending === null).length;
    assert.equal(openCount(), 2048);
    await container.pass(20);
    for (const client of clients) client.wantedBytes = ALL;
    await container.pass(300);
    assert.equal(openCount(), 0);
    assert.equal(container.stalled(1, MiB)[0].destroy().ending, null);
  });

  test('512 of them are checked without waiting for the regular table', async (t) => {
    const container = new Container(t, 0);
    container.foreignBytes = 20 * MiB;
    container.stalled(1, MiB)[0].destroy();
    await container.nextTable();
    const clients = container.stalled(512, 64 * KiB);
    for (const client of clients) client.wantedBytes = ALL;
    for (const client of clients.slice(2)) client.destroy();
    await container.pass(50);
    clients[1].destroy();
    await container.pass(50);
    assert.ok(clients.slice(2).every(({ ending }) => ending === 'close'));
  });

  test('an eviction that comes during a shutdown does nothing', async (t) => {
    const container = new Container(t, USUAL);
    const connection = container.link();
    const client = new ClientSocket(connection.socket, {
      admits: () => true,
      keeps: () => true,
      forget() {},
    });
    connection.delaysShutdown = true;
    connection.end();
    await container.pass(10);
    client.evict();
    assert.equal(connection.destroyed, false);
  });

  test('none is kept after an error, without a backlog, or if the machine cannot be measured', (t) => {
    const container = new Container(t, USUAL);
    container.foreignBytes = 20 * MiB;
    const [failed, unmeasured] = [...container.stalled(1, MiB), ...container.stalled(1, 64 * KiB)];
    const small = container.client();
    small.send(16 * KiB);
    failed.destroy(new Error('ETIMEDOUT'));
    small.destroy();
    container.failing = ['machineBytes'];
    unmeasured.destroy();
    assert.deepEqual([failed.ending, small.ending, unmeasured.ending], ['close', 'close', 'close']);
  });

  test('a descriptor is closed only after its FIN was sent', async (t) => {
    const container = new Container(t, USUAL);
    const [client] = container.stalled(1, MiB);
    Object.assign(client, { delaysShutdown: true, wantedBytes: ALL });
    client.destroy();
    await container.pass(2000);
    container.failing = ['queues'];
    await container.pass(2000);
    assert.equal(client.ending, null);
  });

  test('a logger that stops leaves their data to the kernel, and measures no more', async (t) => {
    const container = await crowded(t, LARGE, 20);
    const client = container.client();
    client.send(MiB);
    client.destroy();
    await container.pass(100);
    container.memory[Symbol.dispose]();
    assert.deepEqual([client.ending, client.unsentBytes], ['close', MiB]);
    const count = container.tables.length;
    container.client().pause();
    await container.pass(3000);
    assert.equal(container.tables.length, count);
  });
});
