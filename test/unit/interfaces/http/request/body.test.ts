// Bodies with a content coding. They must be stored decoded, refused if they are invalid, and never decoded
// beyond the limit of a body.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { constants, deflateRawSync, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { assertProblem, LIMITS, post, RawClient, send, startApi, until } from '../../../../support/api.ts';
import { eventually } from '../../../../support/eventually.ts';

const TEXT = 'text/plain';
const NDJSON = 'application/x-ndjson';
const CODINGS = { gzip: gzipSync, 'x-gzip': gzipSync, zstd: zstdCompressSync, deflate: deflateSync } as const;

/**
 * An append whose parts reach the decoder separately, because Node's HTTP parser passes on each chunk
 * unchanged.
 */
const inChunks = (parts: readonly Buffer[], coding: string): Buffer =>
  Buffer.concat([
    Buffer.from(
      `POST /api/v1/log HTTP/1.1\r\nHost: x\r\nContent-Type: ${TEXT}\r\nContent-Encoding: ${coding}\r\nTransfer-Encoding: chunked\r\n\r\n`,
    ),
    ...parts
      .filter(({ length }) => length > 0)
      .flatMap((part) => [Buffer.from(`${part.length.toString(16)}\r\n`), part, Buffer.from('\r\n')]),
    Buffer.from('0\r\n\r\n'),
  ]);

for (const [coding, encode] of Object.entries(CODINGS)) {
  const fields = (type: string) => ({ 'content-type': type, 'content-encoding': coding });

  test(`${coding}: records are stored decoded`, async (t) => {
    const api = await startApi(t);
    const bytes = Buffer.from(Array.from({ length: 5000 }, (_, index) => index % 251));
    assert.equal((await post(api, encode(bytes), fields(TEXT))).status, 200);
    assert.equal((await post(api, encode(Buffer.from('"a"\n"b"\n')), fields(NDJSON))).status, 200);
    const chunked = { ...fields(TEXT), 'transfer-encoding': 'chunked' };
    assert.equal((await post(api, encode(Buffer.from('c')), chunked)).status, 200);
    assert.deepEqual(await api.logger.values(), [bytes.toString(), 'a', 'b', 'c']);
  });

  test(`${coding}: consecutive frames are one body, however the network splits them`, async (t) => {
    const api = await startApi(t);
    const client = new RawClient(api.port);
    const body = Buffer.concat(['a', '', 'b'].map((text) => encode(Buffer.from(text))));
    const splits = Array.from({ length: body.length }, (_, at) => [body.subarray(0, at), body.subarray(at)]);
    for (const [count, parts] of splits.entries()) {
      client.write(inChunks(parts, coding));
      await until('it is answered', () => client.answers.length > count);
    }
    assert.deepEqual(
      await api.logger.values(),
      splits.map(() => 'ab'),
    );
  });

  test(`${coding}: truncated, continued and invalid bodies are refused`, async (t) => {
    const api = await startApi(t);
    const whole = encode(Buffer.from('hello '.repeat(1000)));
    const bad = [
      Buffer.from('hello'),
      whole.subarray(0, -5),
      Buffer.concat([whole, Buffer.alloc(20)]),
      Buffer.concat([whole, Buffer.from('hello')]),
      Buffer.concat([whole, whole.subarray(0, -5)]),
      Buffer.concat([whole, whole.subarray(0, 2)]),
    ];
    for (const body of bad) assertProblem(await post(api, body, fields(TEXT)), 'invalid-request');
    assert.deepEqual(await api.logger.values(), []);
  });

  test(`${coding}: a decompression bomb is decoded only up to the body limit`, async (t) => {
    const api = await startApi(t);
    const bomb = encode(Buffer.alloc(32 * 1024 * 1024));
    assert.ok(bomb.length < LIMITS.bodyBytes, `the bomb itself has ${bomb.length} bytes`);
    const before = process.memoryUsage().arrayBuffers;
    assertProblem(await post(api, bomb, fields(TEXT)), 'record-too-large');
    assertProblem(await post(api, bomb, fields(NDJSON)), 'body-too-large');
    const grown = process.memoryUsage().arrayBuffers - before;
    assert.ok(grown < 16 * 1024 * 1024, `${grown} bytes more are held`);
    assert.deepEqual(api.service.admission.pending, { requests: 0, bytes: 0 });
  });
}

test('a body that decodes to nothing cannot go on forever', async (t) => {
  const api = await startApi(t);
  // A gzip header followed by empty blocks.
  const head = gzipSync(Buffer.alloc(0)).subarray(0, 10);
  const empty = deflateRawSync(Buffer.alloc(0), { finishFlush: constants.Z_SYNC_FLUSH });
  const body = Buffer.concat([head, ...Array.from({ length: LIMITS.bodyBytes }, () => empty)]);
  const answer = await send(`${api.url}/api/v1/log`, {
    body,
    headers: { 'content-type': NDJSON, 'content-encoding': 'gzip', 'transfer-encoding': 'chunked' },
  });
  assertProblem(answer, 'body-too-large');
});

test('a zstd body has at most 1000 frames', async (t) => {
  const api = await startApi(t);
  const fields = { 'content-type': NDJSON, 'content-encoding': 'zstd' };
  const frames = Array.from({ length: 1000 }, (_, at) => zstdCompressSync(at === 0 ? '"a"' : ''));
  assert.equal((await post(api, Buffer.concat(frames), fields)).status, 200);
  assertProblem(await post(api, Buffer.concat([...frames, zstdCompressSync('')]), fields), 'body-too-large');
  assert.deepEqual(await api.logger.values(), ['a']);
});

test('a zstd window above 8 MiB is refused', async (t) => {
  const api = await startApi(t);
  const body = zstdCompressSync(Buffer.alloc(16 * 1024 * 1024), {
    params: { [constants.ZSTD_c_windowLog]: 24 },
  });
  assertProblem(
    await post(api, body, { 'content-type': TEXT, 'content-encoding': 'zstd' }),
    'invalid-request',
  );
});

test('nothing remains of a compressed body whose client disconnects', async (t) => {
  const api = await startApi(t);
  const client = new RawClient(api.port);
  client.write(
    'POST /api/v1/log HTTP/1.1\r\nHost: x\r\nContent-Encoding: gzip\r\nContent-Type: text/plain\r\nContent-Length: 1000\r\nExpect: 100-continue\r\n\r\n',
  );
  await until('the body is awaited', () => client.text.includes(' 100 '));
  client.write(gzipSync(Buffer.alloc(10_000)).subarray(0, 20));
  client.socket.destroy();
  await until('it is counted', () => api.requests.some(({ route }) => route !== 'none'));
  assert.deepEqual(await api.logger.values(), []);
});

test('the memory of a body is released if its client disconnects while it is decoded', async (t) => {
  const api = await startApi(t, { pending: { maxPendingBytes: LIMITS.bodyBytes } });
  const body = Buffer.from('"a"'.padEnd(LIMITS.bodyBytes, '\n'));
  const coded = gzipSync(body);
  const head = `POST /api/v1/log HTTP/1.1\r\nHost: x\r\nContent-Encoding: gzip\r\nContent-Type: ${NDJSON}\r\nContent-Length: ${coded.length}\r\n\r\n`;
  for (let round = 0; round < 50; round += 1) {
    const client = new RawClient(api.port);
    await once(client.socket, 'connect');
    client.socket.write(Buffer.concat([Buffer.from(head), coded]), () => client.socket.resetAndDestroy());
    await client.closed();
  }
  const hasRoom = async () => (await post(api, body, { 'content-type': NDJSON })).status === 200;
  await eventually('there is room for the largest body', hasRoom, 10_000);
});

test('a body is not stored if its client disconnected while it was decoded', async (t) => {
  const api = await startApi(t);
  const frames = Array.from({ length: 1000 }, (_, at) => zstdCompressSync(at === 0 ? 'a' : ''));
  const client = new RawClient(api.port);
  client.write(inChunks([Buffer.concat(frames)], 'zstd'));
  await until('it arrives', () => api.api.connections === 1);
  await setImmediate();
  client.socket.resetAndDestroy();
  await until('the client has left', () => api.api.connections === 0);
  // Takes as long as the first one, so it ends after it.
  const next = await post(api, Buffer.concat(frames), { 'content-type': TEXT, 'content-encoding': 'zstd' });
  assert.equal(next.status, 200);
  assert.deepEqual(await api.logger.values(), ['a']);
});

test('the content type that curl sends by default counts as none', async (t) => {
  const api = await startApi(t);
  const headers = { 'content-type': 'application/x-www-form-urlencoded' };
  assert.equal((await post(api, 'a=b&c%20d', headers)).status, 200);
  const transfer = await send(`${api.url}/api/v1/leader/transfer`, { body: '{"to":"logger-1"}', headers });
  assert.equal(transfer.status, 202);
  assert.deepEqual(await api.logger.values(), ['a=b&c%20d']);
});

test('a byte order mark is removed from lines and arrays', async (t) => {
  const api = await startApi(t);
  assert.equal((await post(api, '\ufeff"a"\n"b"', { 'content-type': NDJSON })).status, 200);
  assert.equal((await post(api, '\ufeff["c"]', { 'content-type': 'application/json' })).status, 200);
  assert.deepEqual(await api.logger.values(), ['a', 'b', 'c']);
});
