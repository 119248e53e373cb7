import assert from 'node:assert/strict';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeFrame, FrameReader, MalformedFrame } from '../../../../src/consensus/peers/frames.ts';
import { badHello } from '../../../../src/consensus/peers/handshake.ts';
import { decodeEcho, decodeHeartbeat } from '../../../../src/consensus/peers/heartbeat-messages.ts';
import type { Heartbeat } from '../../../../src/consensus/replica/index.ts';
import { until } from '../../../support/until.ts';
import { blockThread, startChild } from './children.ts';
import { HEARTBEAT_MS, linked, Node, QUIET_HEARTBEAT, SUSPECT_MS } from './nodes.ts';
import { connectTo, helloOf, speak } from './speaker.ts';

const countOf = (node: Node, uid: string): number => node.heartbeats.get(uid)?.count ?? 0;

/** Links to `node` as another logger, whose heartbeat listener calls `welcomed` after each handshake. */
async function listenToHeartbeats(t, node: Node, welcomed: (socket: Socket) => void): Promise<void> {
  const listener = createServer((socket) => {
    t.after(async () => void socket.destroy());
    // The node may reset the connection when it stops.
    socket.on('error', () => {});
    const [hello, welcome] = [helloOf(node, { kind: 'beat' }), { type: 'welcome' }];
    socket.once('data', () => {
      for (const first of [hello, welcome]) for (const part of encodeFrame(first)) socket.write(part);
      welcomed(socket);
    });
  });
  t.after(() => void listener.close());
  await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
  const { port: beatPort } = listener.address() as AddressInfo;
  await speak(t, node, { beatPort });
}

describe('heartbeats', () => {
  it('drop unknown fields, however deeply nested', () => {
    const claim = { epoch: 5, incarnation: 'i' };
    const deep = JSON.parse('['.repeat(1000) + ']'.repeat(1000));
    const beat = { promisedEpoch: 5, claim: { ...claim, deep }, established: true, deep };
    const frame = { header: { type: 'beat', beat, echoMs: null, deep }, payload: Buffer.alloc(0) };
    assert.deepEqual(decodeHeartbeat(frame), {
      type: 'beat',
      beat: { promisedEpoch: 5, claim, established: true },
      echoMs: null,
    });
  });

  it('are exchanged in the form that the last release knows', async (t) => {
    const header =
      '{"type":"beat","beat":{"promisedEpoch":5,"claim":{"epoch":5,"incarnation":"i"},"established":true},"echoMs":null}';
    const recorded = Buffer.from(`\0\0\0}\0\0\0q\0\0\0\0\x02\x90\xed\x10${header}`, 'latin1');
    const beat: Heartbeat = { promisedEpoch: 5, claim: { epoch: 5, incarnation: 'i' }, established: true };
    const a = (await Node.create(t, 'a')).start();
    a.transport.setHeartbeat(beat);
    const received: Buffer[] = [];
    await listenToHeartbeats(t, a, (socket) => socket.on('data', (chunk) => received.push(chunk)));
    await until('a sends the recorded frame', () => Buffer.concat(received).includes(recorded));

    const other = await connectTo(t, a, { port: a.transport.address().beatPort });
    other.say(helloOf(a, { kind: 'beat' }));
    await until('a accepts heartbeats', () => other.heard.some(({ type }) => type === 'welcome'));
    other.socket.write(recorded);
    await until('a reads the recorded frame', () => countOf(a, 'uid-stranger') === 1);
    assert.deepEqual(a.heartbeats.get('uid-stranger')?.heartbeat, beat);
  });

  it('repeat the latest state to every linked logger, and are echoed', async (t) => {
    const nodes = [await Node.create(t, 'a'), await Node.create(t, 'b'), await Node.create(t, 'c')] as const;
    for (const node of nodes) {
      node.start(...nodes.map(({ address }) => address));
      node.transport.setHeartbeat(QUIET_HEARTBEAT);
    }
    const [a, b, c] = nodes;
    await until('all heartbeats arrive', () =>
      nodes.every((node) => nodes.every((other) => other === node || countOf(node, `uid-${other.id}`) > 3)),
    );
    const claim = { epoch: 5, incarnation: 'i' };
    a.transport.setHeartbeat({ promisedEpoch: 5, claim, established: true });
    for (const node of [b, c])
      await until('the change arrives', () => node.heartbeats.get('uid-a')?.heartbeat.established === true);
    assert.deepEqual(b.heartbeats.get('uid-a')?.heartbeat, { promisedEpoch: 5, claim, established: true });
    assert.deepEqual([...a.heartbeats.keys()].sort(), ['uid-b', 'uid-c'], 'none of the logger itself');
    await until('round trips are measured', () => a.roundTripsMs.length >= 4);
    for (const ms of a.roundTripsMs) assert.ok(ms > 0 && ms < 10_000);
  });

  it('of a follower are half as frequent as those of a leader', async (t) => {
    const a = (await Node.create(t, 'a')).start();
    const b = (await Node.create(t, 'b')).start(a.address);
    const startMs = performance.now();
    b.transport.setHeartbeat(QUIET_HEARTBEAT);
    await until('heartbeats arrive', () => countOf(a, 'uid-b') >= 20);
    // The first ones are sent at once, and a timer may be a millisecond early.
    const leastMs = 16 * 2 * (HEARTBEAT_MS - 1);
    assert.ok(performance.now() - startMs >= leastMs, `${performance.now() - startMs} ms`);
  });

  it('report the clocks of other loggers, starting with the hello', async (t) => {
    const a = (await Node.create(t, 'a')).start();
    const b = (await Node.create(t, 'b')).start(a.address);
    const beganMs = Date.now();
    await linked(a, b);
    assert.deepEqual(
      [a, b].map((node) => node.clocks.map(({ uid }) => uid)),
      [['uid-b'], ['uid-a']],
      'before anything else can be heard',
    );
    for (const node of [a, b]) node.transport.setHeartbeat(QUIET_HEARTBEAT);
    await until('their echoes tell them again', () => [a, b].every(({ clocks }) => clocks.length > 3));
    for (const { wallMs, agoMs } of [...a.clocks, ...b.clocks]) {
      assert.ok(agoMs >= 0 && agoMs < Date.now() - beganMs + 1000);
      assert.ok(wallMs > beganMs - 1000 && wallMs <= Date.now() - agoMs + 1, `${wallMs}, ${agoMs} ms ago`);
    }
  });

  it('report no clock from an echo that has waited through a pause', async (t) => {
    const a = (await Node.create(t, 'a')).start();
    a.transport.setHeartbeat(QUIET_HEARTBEAT);
    const wallMs = 1_800_000_000_000;
    await listenToHeartbeats(t, a, (socket) => {
      const reader = new FrameReader();
      socket.on('data', (chunk) => {
        for (const frame of reader.read(chunk)) {
          const { echoMs } = decodeHeartbeat(frame);
          if (echoMs === null) continue;
          for (const pauseMs of [3_600_000, 60_000, 0]) {
            const echo = { type: 'echo', echoMs: echoMs - pauseMs, wallMs: wallMs - pauseMs };
            for (const part of encodeFrame(echo)) socket.write(part);
          }
        }
      });
    });
    // The first one is from the hello.
    await until('a reports a clock', () => a.clocks.length > 1);
    assert.equal(a.clocks[1].wallMs, wallMs);
  });

  it('report the log time of a logger that has one, in its hello', async (t) => {
    const [a, b] = [await Node.create(t, 'a'), await Node.create(t, 'b')];
    a.logTimeMs = 1234;
    await linked(a.start(), b.start(a.address));
    assert.deepEqual([a.clocks[0]?.logTimeMs, b.clocks[0]?.logTimeMs], [undefined, 1234]);
  });

  it('report no missing or invalid clocks', () => {
    const payload = Buffer.alloc(0);
    assert.throws(() => decodeEcho({ header: { type: 'echo', echoMs: 1 }, payload }), MalformedFrame);
    const hello = {
      magic: 'distributed-logger',
      version: 1,
      cluster: 'c',
      id: 'i',
      uid: 'u',
      boot: 'b',
      to: 't',
    };
    const whole = { ...hello, peer: 'h:1', kind: 'data', beatPort: 1 };
    assert.equal(badHello(whole), null);
    assert.equal(badHello({ ...whole, wallMs: -1 }), null, 'a clock may say a time before 1970');
    for (const wallMs of [null, '1', 1e16, -1e16]) {
      assert.equal(badHello({ ...whole, wallMs }), 'wallMs');
      assert.throws(
        () => decodeEcho({ header: { type: 'echo', echoMs: 1, wallMs }, payload }),
        MalformedFrame,
      );
    }
  });

  it('continue while the main thread is busy', async (t) => {
    const suspectMs = 3000;
    const a = (await Node.create(t, 'a', { suspectMs })).start();
    const child = await startChild(t, 'b', { peers: [a.address], suspectMs });
    await until('heartbeats arrive', () => countOf(a, 'uid-b') > 3);
    let before = 0;
    await child.block(2400, () => {
      before = countOf(a, 'uid-b');
    });
    // 120 are due. Even with a tenth of the processor time the thread sends 12.
    assert.ok(countOf(a, 'uid-b') - before >= 12, `${countOf(a, 'uid-b') - before} heartbeats in 2.4 s`);
    assert.equal(a.count('disconnected'), 0, 'the link lasts as long as a turn may');
  });

  it('continue while one turn of the main thread handles many events', async (t) => {
    const a = (await Node.create(t, 'a')).start();
    const child = await startChild(t, 'b', { peers: [a.address], suspectMs: SUSPECT_MS });
    await until('heartbeats arrive', () => countOf(a, 'uid-b') > 3);
    const blockMs = 4 * SUSPECT_MS;
    let before = 0;
    const blocking = (): void => {
      before = countOf(a, 'uid-b');
    };
    await child.block(blockMs, blocking, true);
    const during = countOf(a, 'uid-b') - before;
    // A stuck main thread allows only those of the first `suspectMs`.
    assert.ok(during > (1.5 * SUSPECT_MS) / HEARTBEAT_MS, `${during} heartbeats of a busy logger`);
  });

  it('stop while the main thread is stuck', async (t) => {
    const a = (await Node.create(t, 'a')).start();
    const child = await startChild(t, 'b', { peers: [a.address], suspectMs: SUSPECT_MS });
    await until('heartbeats arrive', () => countOf(a, 'uid-b') > 3);
    const blockMs = 4 * SUSPECT_MS;
    let before = 0;
    await child.block(blockMs, () => {
      before = countOf(a, 'uid-b');
    });
    const during = countOf(a, 'uid-b') - before;
    assert.ok(during < blockMs / HEARTBEAT_MS / 2, `${during} heartbeats of a stuck logger`);
    const after = countOf(a, 'uid-b');
    await until('heartbeats arrive again', () => countOf(a, 'uid-b') > after + 3);
  });

  it('stop with a paused process, whose link closes; both return when it resumes', async (t) => {
    const a = (await Node.create(t, 'a')).start();
    const child = await startChild(t, 'b', { peers: [a.address], suspectMs: SUSPECT_MS });
    a.transport.setPeers([child]);
    await until('heartbeats arrive', () => countOf(a, 'uid-b') > 3);
    child.process.kill('SIGSTOP');
    const missed = a.missed.length;
    await until('the link is given up', () => a.count('disconnected') === 1);
    assert.deepEqual(a.endings, ['silent']);
    assert.ok(a.missed.length > missed, 'its heartbeats are missed meanwhile');
    assert.deepEqual([...new Set(a.missed)], ['b']);
    const stopped = countOf(a, 'uid-b');
    await sleep(10 * HEARTBEAT_MS);
    assert.equal(countOf(a, 'uid-b'), stopped, 'a frozen logger says nothing');
    child.process.kill('SIGCONT');
    await until('it is linked again', () => a.links.has('uid-b'));
    await until('heartbeats arrive again', () => countOf(a, 'uid-b') > stopped + 3);
  });

  it('are kept for a stuck main thread, one per logger', async (t) => {
    const a = (await Node.create(t, 'a')).start();
    await startChild(t, 'b', { peers: [a.address], suspectMs: SUSPECT_MS });
    await until('heartbeats arrive', () => countOf(a, 'uid-b') > 3);
    const before = countOf(a, 'uid-b');
    const blockMs = 3.5 * SUSPECT_MS;
    blockThread(blockMs);
    await sleep(0);
    await until('heartbeats arrive again', () => countOf(a, 'uid-b') > before);
    const waited = countOf(a, 'uid-b') - before;
    assert.ok(waited < (blockMs / HEARTBEAT_MS) * 0.7, `${waited} heartbeats waited`);
    await linkedStill(a);
  });
});

/** After a pause of this process, the silence of the others means nothing. */
async function linkedStill(a: Node): Promise<void> {
  const before = countOf(a, 'uid-b');
  await until('more heartbeats arrive', () => countOf(a, 'uid-b') > before + 3);
  assert.equal(a.count('disconnected'), 0);
}

describe('a killed process', () => {
  it('is noticed at once, since the kernel closes its connections', async (t) => {
    const a = (await Node.create(t, 'a')).start();
    const child = await startChild(t, 'b', { peers: [a.address], suspectMs: SUSPECT_MS });
    await until('it is linked', () => a.links.has('uid-b'));
    const c = (await Node.create(t, 'c')).start(a.address);
    await linked(a, c);
    child.process.kill('SIGKILL');
    await until('it is missed', () => a.count('disconnected') === 1);
    assert.match(a.endings.join(), /^(closed|error)$/, 'told by the kernel, not by silence');
    assert.ok(a.links.has('uid-c'));
  });
});
