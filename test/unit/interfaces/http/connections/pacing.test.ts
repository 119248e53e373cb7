// Requests that a client pipelines on one connection, and bodies in tiny chunks.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeBatch } from '../../../../../src/common/batch/index.ts';
import { BATCH_TYPE } from '../../../../../src/common/contract/index.ts';
import { loopShare } from '../../../../../src/common/lib/loop-share.ts';
import { Pieces } from '../../../../../src/interfaces/http/request/body.ts';
import { type RunningApi, startApi } from '../../../../support/api.ts';

const LAST = 'GET /livez HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n';
const STATUS = 'GET /api/v1/status HTTP/1.1\r\nHost: a\r\n\r\n';
const post = (fields: string, body: Buffer | string): Buffer =>
  Buffer.concat([
    Buffer.from(`POST /api/v1/log HTTP/1.1\r\nHost: a\r\n${fields}\r\n\r\n`),
    Buffer.from(body),
  ]);

async function statusesOf({ port }: RunningApi, ...requests: (Buffer | string)[]): Promise<string[]> {
  const socket = connect(port, '127.0.0.1');
  socket.write(Buffer.concat([...requests, LAST].map((request) => Buffer.from(request))));
  return (await text(socket)).match(/(?<=HTTP\/1\.1 )\d+/g)?.slice(0, -1) ?? [];
}

/** All work pauses wherever it can. */
function keepLoopBusy(t: TestContext) {
  t.mock.method(loopShare, 'spent', () => true);
  return t.mock.method(loopShare, 'turn', () => sleep(1));
}

test('pipelined requests are served one per turn of the event loop', async (t) => {
  const api = await startApi(t);
  const status = api.service.cluster.status();
  let inThisTurn = 0;
  let most = 0;
  api.service.cluster.status = () => {
    inThisTurn += 1;
    most = Math.max(most, inThisTurn);
    setImmediate(() => {
      inThisTurn = 0;
    });
    return status;
  };
  assert.deepEqual(await statusesOf(api, STATUS.repeat(200)), Array(200).fill('200'));
  assert.ok(most <= 2, `${most} in one turn`);
});

test('busy connections take turns, and each is served', async (t) => {
  const api = await startApi(t, { bounds: { connectionsPerTurn: 2 } });
  const sockets = Array.from({ length: 40 }, () => connect(api.port, '127.0.0.1'));
  const ask = async (socket, times) => {
    for (let count = 0; count < times; count += 1) {
      socket.write(STATUS.replace('GET', 'HEAD'));
      await once(socket, 'data');
    }
  };
  await Promise.all(sockets.map((socket) => ask(socket, 1)));
  const status = api.service.cluster.status();
  const turns: number[] = [];
  let inThisTurn = 0;
  api.service.cluster.status = () => {
    inThisTurn += 1;
    if (inThisTurn === 1)
      setImmediate(() => {
        turns.push(inThisTurn);
        inThisTurn = 0;
      });
    return status;
  };
  await Promise.all(sockets.map((socket) => ask(socket, 6)));
  for (const socket of sockets) socket.destroy();
  // Idle connections are not held, so the first requests come together.
  assert.ok(turns.length >= 50 && Math.max(...turns.slice(-40)) <= 8, `requests by turn: ${turns}`);
});

test('a connection with too many waiting requests is closed', async (t) => {
  const api = await startApi(t, { bounds: { maxWaitingRequests: 5 } });
  const socket = connect(api.port, '127.0.0.1').on('error', () => {});
  socket.resume().write(STATUS.repeat(7));
  await once(socket, 'close');
  assert.ok(api.requests.length <= 1);
});

test('more pipelined appends than may be in progress are all stored, in order', async (t) => {
  const api = await startApi(t);
  const values = Array.from({ length: 5000 }, (_, index) => String(index));
  await statusesOf(api, ...values.map((value) => post(`Content-Length: ${value.length}`, value)));
  assert.deepEqual(await api.logger.values(), values);
});

test('a small batch does not overtake a large one that is still checked', async (t) => {
  const api = await startApi(t, { limits: { bodyBytes: 1_000_000 } });
  keepLoopBusy(t);
  const requests = [
    [0, 60_000],
    [60_000, 1],
  ].map(([sequence = 0, count]) => {
    const producer = { id: 7n, epoch: 0, sequence };
    const batch = encodeBatch(Array(count).fill({ value: null }), { timestampMs: 0, producer });
    return post(`Content-Type: ${BATCH_TYPE}\r\nContent-Length: ${batch.length}`, batch);
  });
  assert.deepEqual(await statusesOf(api, ...requests), ['200', '200']);
});

test('a body in chunks of one byte is stored whole, with pauses', async (t) => {
  const api = await startApi(t);
  const turn = keepLoopBusy(t);
  const value = '0123456789'.repeat(1600);
  const chunks = `${value.replace(/./g, '1\r\n$&\r\n')}0\r\n\r\n`;
  assert.deepEqual(await statusesOf(api, post('Transfer-Encoding: chunked', chunks)), ['200']);
  assert.deepEqual(await api.logger.values(), [value]);
  assert.ok(turn.mock.callCount() >= 2);
});

test('tiny pieces of a body share a few buffers', () => {
  const pieces = new Pieces();
  const sent = Array.from({ length: 20_000 }, (_, index) =>
    Buffer.alloc(index % 9999 === 5 ? 5000 : 1, index),
  );
  for (const piece of sent) pieces.add(piece);
  assert.ok(pieces.all().length <= 12);
  assert.deepEqual(Buffer.concat(pieces.all()), Buffer.concat(sent));
});
