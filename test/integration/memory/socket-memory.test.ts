// Real connections and the kernel's real buffers. Only the size of the process is given.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { fstatSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, type TestContext, test } from 'node:test';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { Arbiters, type Eviction } from '../../../src/common/memory/arbiter.ts';
import { MemoryBudget } from '../../../src/common/memory/memory-budget.ts';
import { SocketMemory } from '../../../src/common/memory/socket-memory.ts';
import { type Kernel, openKernel, tcpHandleOf } from '../../../src/common/memory/socket-table.ts';
import { Authority } from '../../support/authority.ts';
import { queuedBytesAt, WITHOUT_TABLES } from '../../support/socket-queues.ts';
import { until } from '../../support/until.ts';

const MiB = 2 ** 20;
const LIMIT_BYTES = 512 * MiB;
/** Sizes of the process: one that leaves much room, one that leaves the least (24 MiB), and one at the limit. */
const [SMALL, LARGE, FULL] = [0, 350 * MiB, 500 * MiB];
const CHUNK = Buffer.alloc(64 * 1024, 'x');

interface Pair {
  readonly client: Socket;
  readonly served: Socket;
}

/** The clients connect before the accounting begins. So they are not counted, like the sockets of another container in the pod. */
async function sceneOf(t: TestContext, count: number, residentBytes: number, isTls = false) {
  const authority = isTls ? await Authority.make('sockets') : null;
  const server = authority ? createTlsServer(await authority.certificate('server')) : createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const pairs: Pair[] = [];
  const open = async (): Promise<Pair> => {
    const accepted = once(server, isTls ? 'secureConnection' : 'connection');
    const at = { port, host: '127.0.0.1' };
    const client = authority ? connectTls({ ...at, ca: authority.ca }) : connect(at);
    const [served] = (await accepted) as [Socket];
    for (const socket of [client, served]) socket.on('error', () => {});
    pairs.push({ client, served });
    return { client, served };
  };
  while (pairs.length < count) await open();
  const state = { residentBytes, tables: 0, isBroken: false, machineBytes: null };
  const real = openKernel() as Kernel;
  const kernel: Kernel = {
    ...real,
    machineBytes: () => state.machineBytes ?? real.machineBytes(),
    queues(families) {
      state.tables += 1;
      if (state.isBroken) throw new Error('EMFILE');
      return real.queues(families);
    },
  };
  const arbiters = new Arbiters();
  const evictions: Eviction[] = [];
  arbiters.onEviction = (eviction) => evictions.push(eviction);
  const memory = new SocketMemory({
    limitBytes: LIMIT_BYTES,
    kernel,
    arbiters,
    residentBytes: () => state.residentBytes,
  });
  t.after(() => {
    for (const { client, served } of pairs) for (const socket of [client, served]) socket.destroy();
    memory[Symbol.dispose]();
    server.close();
  });
  return {
    pairs: [...pairs],
    open,
    memory,
    arbiters,
    evictions,
    state,
    queuedBytes: () => queuedBytesAt(port),
    govern(some: readonly Pair[]): void {
      for (const { served } of some) memory.govern(served);
    },
    /** Waits for this many further readings of the tables. */
    async tables(more: number): Promise<void> {
      const goal = state.tables + more;
      await until('the tables are read', () => state.tables >= goal);
    },
  };
}

/** Writes as fast as the socket allows, which at first is within one turn of the event loop. */
function pour(socket: Socket, sizeBytes = Number.POSITIVE_INFINITY, then = (): void => {}): void {
  let leftBytes = sizeBytes;
  const more = (): void => {
    while (leftBytes > 0 && !socket.destroyed) {
      leftBytes -= CHUNK.length;
      socket.write(CHUNK);
      if (socket.writableLength > 0) return void socket.once('drain', more);
    }
    then();
  };
  more();
}

async function bytesUntilEnd(socket: Socket): Promise<number> {
  let sizeBytes = 0;
  for await (const chunk of socket) sizeBytes += chunk.length;
  return sizeBytes;
}

async function transfer({ client, served }: Pair, sizeBytes: number): Promise<void> {
  pour(served, sizeBytes, () => served.end());
  assert.equal(await bytesUntilEnd(client), sizeBytes);
}

/** The result tells whether the socket's file descriptor is still open. */
function watchDescriptor(socket: Socket): () => boolean {
  const fd = tcpHandleOf(socket)?.fd as number;
  const { ino } = fstatSync(fd);
  return () => {
    try {
      return fstatSync(fd).ino === ino;
    } catch {
      return false;
    }
  };
}

test('without a memory limit, no socket is touched', () => {
  const budget = new MemoryBudget();
  budget.limitSockets(Number.POSITIVE_INFINITY);
  assert.equal(budget.sockets, null);
});

describe('socket buffers under a memory limit', { skip: WITHOUT_TABLES }, () => {
  test('readers that stall at once fill only the room, and a healthy one is served meanwhile', async (t) => {
    const { pairs, govern, queuedBytes, arbiters, evictions } = await sceneOf(t, 61, LARGE);
    const [healthy, ...stalled] = pairs as [Pair, ...Pair[]];
    arbiters.pollMs = 2 ** 30;
    govern(pairs);
    for (const { served } of stalled) pour(served);
    assert.ok(queuedBytes() < 25 * MiB, `${queuedBytes()} bytes before any poll`);
    await transfer(healthy, 32 * MiB);
    assert.ok(queuedBytes() < 37 * MiB, `${queuedBytes()} bytes in the end`);
    assert.deepEqual(evictions, []);
  });

  for (const isTls of [false, true]) {
    const how = isTls ? 'with TLS' : 'without TLS';

    test(`stalled readers stay until the process needs their memory, and only some go, ${how}`, async (t) => {
      const { pairs, govern, queuedBytes, evictions, state, arbiters, tables } = await sceneOf(
        t,
        40,
        SMALL,
        isTls,
      );
      govern(pairs);
      for (const { served } of pairs) pour(served, 2 * MiB);
      await until('the buffers are full', () => queuedBytes() > 50 * MiB);
      // The room is 90 MiB.
      state.residentBytes = 268 * MiB;
      await until('all have stalled', () => arbiters.all[0]?.stalledCount === pairs.length);
      // They now exceed the room, but nobody needs it, and the container is less than 85 % full.
      state.residentBytes = 340 * MiB;
      await tables(3);
      assert.deepEqual(evictions, []);
      state.residentBytes = 430 * MiB;
      await until('their buffers are freed', () => queuedBytes() <= 12 * MiB);
      assert.ok(evictions.every(({ resource }) => resource === 'sockets'));
      const spared = pairs.filter(({ served }) => !served.destroyed);
      assert.equal(spared.length, pairs.length - evictions.length);
      assert.ok(spared.length > 0);
    });

    test(`a closed socket delivers all its data and its end, and then frees its descriptor, ${how}`, async (t) => {
      const { pairs, govern, tables } = await sceneOf(t, 2, SMALL, isTls);
      govern(pairs);
      for (const [at, { client, served }] of pairs.entries()) {
        const isOpen = watchDescriptor(served);
        served.write(Buffer.alloc(MiB), () => (at === 0 ? served.destroy() : served.destroySoon()));
        await once(served, 'close');
        await tables(1);
        assert.ok(isOpen());
        assert.equal(await bytesUntilEnd(client), MiB);
        await until('the descriptor is closed', () => !isOpen());
      }
    });

    test(`the unsent data of closed sockets counts, and is dropped when memory is short, ${how}`, async (t) => {
      const { pairs, govern, queuedBytes, state } = await sceneOf(t, 40, SMALL, isTls);
      govern(pairs);
      for (const { served } of pairs) pour(served, MiB, () => served.destroySoon());
      await until('all are closed', () => pairs.every(({ served }) => served.closed));
      assert.ok(queuedBytes() > 24 * MiB);
      state.residentBytes = FULL;
      await until('their buffers are freed', () => queuedBytes() <= 12 * MiB);
    });

    test(`a socket that is destroyed within a response leaves nothing in the kernel, ${how}`, async (t) => {
      const { pairs, govern, queuedBytes } = await sceneOf(t, 1, SMALL, isTls);
      const [{ served }] = pairs as [Pair];
      govern(pairs);
      served.write(Buffer.alloc(64 * MiB));
      await until('the buffer fills', () => queuedBytes() > MiB);
      await once(served.destroy(), 'close');
      assert.equal(queuedBytes(), 0);
    });
  }

  test('readers that pause beyond the room stay while another reader is served, and get all their data', async (t) => {
    const { pairs, govern, queuedBytes, evictions, state, arbiters, tables } = await sceneOf(t, 41, SMALL);
    const [healthy, ...stalled] = pairs as [Pair, ...Pair[]];
    govern(pairs);
    for (const { served } of stalled) pour(served, 2 * MiB, () => served.end());
    await until('the buffers are full', () => queuedBytes() > 50 * MiB);
    state.residentBytes = 320 * MiB;
    await until('they have stalled', () => arbiters.all[0]?.stalledCount === stalled.length);
    await transfer(healthy, 32 * MiB);
    await tables(1);
    assert.deepEqual(evictions, []);
    for (const { client } of stalled) assert.equal(await bytesUntilEnd(client), 2 * MiB);
  });

  test('a short connection keeps its descriptor after the close only if the machine has large buffers', async (t) => {
    const { pairs, govern, state } = await sceneOf(t, 2, SMALL);
    govern(pairs);
    const kept: boolean[] = [];
    for (const [at, { client, served }] of pairs.entries()) {
      state.machineBytes = [MiB, 20 * MiB][at];
      const isOpen = watchDescriptor(served);
      served.write(CHUNK, () => served.destroy());
      await once(served, 'close');
      kept.push(isOpen());
      assert.equal(await bytesUntilEnd(client), CHUNK.length);
    }
    assert.deepEqual(kept, [false, true]);
  });

  test('senders that are not read count, and are disconnected only at the limit', async (t) => {
    const { pairs, memory, queuedBytes, evictions, state, tables } = await sceneOf(t, 500, LARGE);
    const stalls = new Set<string>();
    for (const { client, served } of pairs) {
      memory.govern(served, (stall) => stalls.add(stall));
      served.pause();
      client.write(Buffer.alloc(256 * 1024));
    }
    await until('they count', () => memory.heldBytes > 36 * MiB);
    await tables(2);
    assert.deepEqual(evictions, []);
    state.residentBytes = FULL;
    await until('their buffers are freed', () => queuedBytes() <= 24 * MiB);
    assert.deepEqual([...stalls], ['slow-sender']);
  });

  test('connections to other loggers count, but are neither held back nor closed', async (t) => {
    const { open, memory, evictions, tables, queuedBytes } = await sceneOf(t, 0, FULL);
    const links: Pair[] = [];
    while (links.length < 30) links.push(await open());
    for (const { served } of links) pour(served, 2 * MiB);
    await until('they count', () => memory.heldBytes > 50 * MiB);
    await tables(2);
    assert.ok(queuedBytes() > 36 * MiB);
    assert.deepEqual([evictions, links.filter(({ served }) => served.destroyed)], [[], []]);
  });

  test('the buffers of other containers in the network namespace do not count', async (t) => {
    const { pairs, govern, memory, evictions, tables } = await sceneOf(t, 31, FULL);
    const [own, ...others] = pairs as [Pair, ...Pair[]];
    govern([own]);
    for (const { served } of others) pour(served, 2 * MiB);
    pour(own.served, MiB);
    await tables(2);
    assert.ok(memory.heldBytes > 0 && memory.heldBytes <= MiB, `${memory.heldBytes} bytes`);
    assert.deepEqual(evictions, []);
  });

  test('a reader may pause after the close for as long as the kernel would wait, but not forever', async (t) => {
    const { pairs, govern, tables } = await sceneOf(t, 2, SMALL);
    const [paused, gone] = pairs as [Pair, Pair];
    const isOpen = watchDescriptor(gone.served);
    govern(pairs);
    for (const { served } of pairs) pour(served, MiB, () => served.destroySoon());
    await until('both are closed', () => pairs.every(({ served }) => served.closed));
    await tables(1);
    const now = performance.now.bind(performance);
    let skippedMs = 6 * 60_000;
    t.mock.method(performance, 'now', () => now() + skippedMs);
    await tables(1);
    assert.equal(await bytesUntilEnd(paused.client), MiB);
    assert.ok(isOpen());
    // The client's kernel may take a little more at any time, and that begins the wait again.
    while (isOpen()) {
      assert.ok(skippedMs < 120 * 60_000, 'the other descriptor is still open');
      skippedMs += 11 * 60_000;
      await tables(1);
    }
  });

  test('a closed socket frees its descriptor and loses no data while the tables cannot be read', async (t) => {
    const { pairs, govern, state } = await sceneOf(t, 1, SMALL);
    const [{ client, served }] = pairs as [Pair];
    const isOpen = watchDescriptor(served);
    govern(pairs);
    state.isBroken = true;
    pour(served, MiB, () => served.destroySoon());
    await until('the descriptor is closed', () => !isOpen());
    assert.equal(await bytesUntilEnd(client), MiB);
  });

  test('writes do not wait while the tables cannot be read', async (t) => {
    const { pairs, govern, state, arbiters } = await sceneOf(t, 30, LARGE);
    arbiters.pollMs = 2 ** 30;
    govern(pairs);
    let written = 0;
    for (const { served } of pairs)
      pour(served, 2 * MiB, () => {
        written += 1;
      });
    assert.ok(written < pairs.length);
    state.isBroken = true;
    await until('all is written', () => written === pairs.length);
  });
});
