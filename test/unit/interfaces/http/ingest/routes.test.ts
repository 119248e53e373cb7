import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { isCompressed, plainBatch } from '../../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../../src/common/errors.ts';
import { RECORDS_PER_APPEND_MAX } from '../../../../../src/common/limits.ts';
import { Tokens } from '../../../../../src/common/security/index.ts';
import {
  assertProblem,
  LIMITS,
  post,
  type RunningApi,
  rowsOf,
  send,
  startApi,
  until,
} from '../../../../support/api.ts';
import { Authority } from '../../../../support/authority.ts';
import { field, jsonRequest, protobufRequest } from '../../../../support/ingest.ts';

type Fields = Record<string, string>;
const JSON_BODY = { 'content-type': 'application/json' };
const PROTOBUF = { 'content-type': 'application/x-protobuf' };
const PRODUCER = { 'producer-id': '7', 'producer-epoch': '0', 'producer-seq': '0' };
const LARGE = { limits: { bodyBytes: 2 ** 22 }, pending: { maxPendingBytes: 2 ** 22 } };

const lines = ({ url }: RunningApi, body: string | Buffer, headers: Fields = {}) =>
  send(`${url}/api/v1/lines`, { body, headers });
const logs = ({ url }: RunningApi, body: string | Buffer, headers: Fields) =>
  send(`${url}/v1/logs`, { body, headers });
const rows = async ({ url }: RunningApi) => rowsOf(await send(`${url}/api/v1/log`));
const values = async (api: RunningApi) => (await rows(api)).map(({ value }) => value);

test('lines are taken with any content type, and in several members or frames', async (t) => {
  const api = await startApi(t);
  await lines(api, 'a', { 'content-type': 'application/vnd.anything' });
  await lines(api, Buffer.concat([gzipSync('b\n'), gzipSync('c')]), { 'content-encoding': 'gzip' });
  const answer = await lines(api, Buffer.concat([zstdCompressSync('d\n'), zstdCompressSync('e')]), {
    'content-encoding': 'zstd',
  });
  assert.deepEqual(JSON.parse(answer.text), { offset: 3, count: 2, epoch: 1, truncated: 0 });
  assert.deepEqual(await values(api), [...'abcde']);
});

test('a body without lines succeeds', async (t) => {
  const api = await startApi(t);
  for (const body of ['', '\r\n', '[]']) assert.equal(JSON.parse((await lines(api, body)).text).count, 0);
});

test('the body limit applies after decompression', async (t) => {
  const body = gzipSync('a\n'.repeat(LIMITS.bodyBytes));
  assertProblem(await lines(await startApi(t), body, { 'content-encoding': 'gzip' }), 'body-too-large');
});

test("a Collector's default batch is stored through a follower, although it exceeds the limit of other routes", async (t) => {
  const sizes = {
    limits: { bodyBytes: 2 ** 17, pendingBytes: 2 ** 21 },
    pending: { maxPendingBytes: 2 ** 21 },
  };
  const [leader, follower] = [await startApi(t, sizes), await startApi(t, sizes)];
  follower.logger.follow({ id: 'logger-1', api: leader.url });
  const batchOf = (bytes) =>
    protobufRequest(...Array(8192).fill(field(2, field(5, field(1, 'x'.repeat(bytes))))));
  const gzipped = { ...PROTOBUF, 'content-encoding': 'gzip' };
  assertProblem(await lines(leader, batchOf(100)), 'body-too-large');
  assert.equal((await logs(follower, gzipSync(batchOf(100)), gzipped)).status, 200);
  assert.equal((await logs(leader, gzipSync(batchOf(130)), gzipped)).status, 413);
  assert.equal((await send(`${leader.url}/api/v1/log?limit=1`)).headers['log-commit'], '8192');
});

test('a cut line is marked with its size, and counted in the answer', async (t) => {
  const api = await startApi(t);
  assert.equal(JSON.parse((await lines(api, `${'x'.repeat(20_000)}\nnext`)).text).truncated, 1);
  const [cut, next] = await rows(api);
  assert.deepEqual(cut?.headers, [{ key: 'dlog-truncated', value: '20000' }]);
  assert.equal(cut?.value, 'x'.repeat(LIMITS.recordBytes - 'dlog-truncated20000'.length));
  assert.equal(next?.value, 'next');
});

test('batches are compressed', async (t) => {
  const api = await startApi(t);
  await lines(api, 'a line\n'.repeat(200));
  assert.deepEqual((await api.logger.batches()).map(isCompressed), [true]);
  assert.deepEqual(await values(api), Array(200).fill('a line'));
});

test("lines fit a topic's max.message.bytes even without compression", async (t) => {
  const api = await startApi(t);
  await api.service.topics.configure('test', { 'max.message.bytes': '1000' });
  const answer = await lines(api, `${'a line\n'.repeat(500)}${'x'.repeat(1000)}`);
  assert.deepEqual(JSON.parse(answer.text), { offset: 0, count: 501, epoch: 1, truncated: 1 });
  for (const batch of await api.logger.batches())
    assert.ok((isCompressed(batch) ? await plainBatch(batch) : batch).length <= 1000);
});

test('the partition is chosen by a parameter, and for OTLP by a header field', async (t) => {
  const api = await startApi(t);
  const only = api.logger.partition;
  const partition = t.mock.method(api.service.topics.default, 'partition', () => only);
  await send(`${api.url}/api/v1/lines?partition=2`, { body: 'a' });
  await logs(api, jsonRequest({}), { ...JSON_BODY, 'dlog-partition': '3' });
  assert.deepEqual(
    partition.mock.calls.map((call) => call.arguments),
    [[2], [3]],
  );
});

test("a producer's request of which only a part was stored is not refused, but completed", async (t) => {
  const api = await startApi(t, LARGE);
  const append = t.mock.method(api.logger.partition, 'appendBatch');
  append.mock.mockImplementationOnce(() => Promise.reject(new LoggerError('disk-full')), 1);
  const { status } = await lines(api, 'a\n'.repeat(RECORDS_PER_APPEND_MAX + 1), PRODUCER);
  assert.deepEqual([status, api.logger.partition.offsets.commit], [200, RECORDS_PER_APPEND_MAX + 1]);
});

test('a producer cannot send more batches at once than the log remembers', async (t) => {
  const api = await startApi(t, LARGE);
  const problem = assertProblem(
    await lines(api, 'a\n'.repeat(5 * RECORDS_PER_APPEND_MAX + 1), PRODUCER),
    'body-too-large',
  );
  assert.equal(problem.limitRecords, 5 * RECORDS_PER_APPEND_MAX);
  assert.equal(api.logger.partition.offsets.end, 0);
});

test('/log names the cause and the lines route', async (t) => {
  const answer = await post(await startApi(t), '{"level":30,"msg":"a"}\n', {
    'content-type': 'application/x-ndjson',
  });
  assert.match(
    assertProblem(answer, 'invalid-record').detail,
    /^line 1 has the unknown field "level".* \/api\/v1\/lines$/,
  );
});

test('OTLP is answered in the encoding of its request', async (t) => {
  const api = await startApi(t);
  const json = await logs(api, jsonRequest({ body: { stringValue: 'a' } }), JSON_BODY);
  const binary = await logs(api, protobufRequest(field(2, field(5, field(1, 'b')))), PROTOBUF);
  assert.deepEqual(
    [json.status, json.headers['content-type'], json.text],
    [200, JSON_BODY['content-type'], '{}'],
  );
  assert.deepEqual(
    [binary.status, binary.headers['content-type'], binary.text],
    [200, PROTOBUF['content-type'], ''],
  );
  assert.deepEqual(await values(api), ['{"message":"a"}', '{"message":"b"}']);
});

test('an oversized log record is a partial success', async (t) => {
  const api = await startApi(t);
  const answer = await logs(
    api,
    jsonRequest({ body: { stringValue: 'x'.repeat(LIMITS.recordBytes) } }, {}),
    JSON_BODY,
  );
  assert.equal(answer.status, 200);
  assert.equal(JSON.parse(answer.text).partialSuccess.rejectedLogRecords, '1');
  assert.deepEqual(await values(api), ['{}']);
});

test("OTLP's errors are a Status, and a full disk has a status that clients repeat", async (t) => {
  const api = await startApi(t);
  const malformed = await logs(api, '{', JSON_BODY);
  assert.equal(malformed.status, 400);
  assert.match(JSON.parse(malformed.text).message, /^invalid-request: /);
  assert.equal((await logs(api, 'a', { 'content-type': 'text/plain' })).status, 415);
  t.mock.method(api.logger.partition, 'appendBatch', () => Promise.reject(new LoggerError('disk-full')));
  const full = await logs(api, protobufRequest(field(2)), PROTOBUF);
  assert.deepEqual([full.status, full.headers['retry-after']], [503, '1']);
  assert.equal(full.text, field(2, 'disk-full: The disk is full').toString());
});

test('Dlog-Retry-Refusals turns refusals that may end into 503, also through a follower', async (t) => {
  const tokens = new Tokens([{ token: 'writer', role: 'produce' }]);
  const access = { tokens: () => tokens, metricsNeedToken: false };
  const leader = await startApi(t, { access });
  for (const api of [leader, await followerOf(t, leader.url, { access })]) {
    const answer = async (body: string, more: object) => {
      const usual = { ...JSON_BODY, authorization: 'Bearer writer', 'dlog-retry-refusals': 'true' };
      const { status, headers } = await logs(api, body, { ...usual, ...more });
      return `${status} ${headers['dlog-error']}`;
    };
    const missing = { 'dlog-topic': 'missing' };
    assert.equal(await answer(jsonRequest({}), missing), '503 unknown-topic');
    assert.equal(await answer(jsonRequest({}), { authorization: 'Bearer other' }), '503 unauthorized');
    assert.equal(await answer('{', {}), '400 invalid-request');
    assert.equal(
      await answer(jsonRequest({}), { ...missing, 'dlog-retry-refusals': 'false' }),
      '404 unknown-topic',
    );
    const asLines = async (topic: string, token: string, retry: string) => {
      const headers = { authorization: `Bearer ${token}`, 'dlog-retry-refusals': retry };
      return (await send(`${api.url}/api/v1/topics/${topic}/lines`, { body: 'a', headers })).status;
    };
    for (const [topic, token, status] of [
      ['missing', 'writer', 404],
      ['test', 'other', 401],
    ])
      assert.deepEqual(
        [await asLines(topic, token, 'true'), await asLines(topic, token, 'false')],
        [503, status],
      );
  }
});

test('a heartbeat names its node and is not stored', async (t) => {
  const api = await startApi(t);
  const from = (key: string) => ({
    resource: { attributes: [{ key, value: { stringValue: 'true' } }] },
    scopeLogs: [{ logRecords: [{ body: { stringValue: key } }] }],
  });
  for (const keys of [['dlog.heartbeat'], ['dlog.heartbeat', 'other']])
    await logs(api, JSON.stringify({ resourceLogs: keys.map(from) }), { ...JSON_BODY, 'dlog-node': 'a' });
  await until('both are counted', () => api.appends.length === 2);
  assert.deepEqual(
    api.appends.map(({ code, node, records }) => [code, node, records]),
    [
      ['ok', 'a', 0],
      ['ok', 'a', 1],
    ],
  );
});

test('a follower passes the node on, since a collector stays connected to an earlier leader', async (t) => {
  const leader = await startApi(t);
  const follower = await startApi(t);
  follower.logger.follow({ id: 'leader', api: leader.url });
  await logs(follower, jsonRequest({}), { ...JSON_BODY, 'dlog-node': 'a' });
  await until('the leader counts the request', () => leader.appends.length === 1);
  assert.equal(leader.appends[0].node, 'a');
});

test('OTLP needs the role produce, and a follower passes the token on', async (t) => {
  const tokens = new Tokens([
    { token: 'writer', role: 'produce' },
    { token: 'reader', role: 'read' },
  ]);
  const access = { tokens: () => tokens, metricsNeedToken: false };
  const leader = await startApi(t, { access });
  const follower = await followerOf(t, leader.url, { access });
  const statuses = [];
  for (const token of ['other', 'reader', 'writer'])
    statuses.push(
      (await logs(follower, jsonRequest({}), { ...JSON_BODY, authorization: `Bearer ${token}` })).status,
    );
  assert.deepEqual(statuses, [401, 403, 200]);
  assert.equal(leader.logger.partition.offsets.end, 1);
});

async function followerOf(t: TestContext, url: string | null, options: Parameters<typeof startApi>[1] = {}) {
  const follower = await startApi(t, { bounds: { leaderWaitMs: 200, leaderCheckMs: 20 }, ...options });
  follower.logger.follow(url === null ? null : { id: 'logger-1', api: url });
  return follower;
}

/** A leader that takes requests and does with them what `listener` does. */
async function faultyLeader(t: TestContext, listener: RequestListener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const PATIENT = { bounds: { leaderWaitMs: 10_000, leaderCheckMs: 20 } };

test("a follower answers with the leader's answer", async (t) => {
  const leader = await startApi(t);
  const follower = await followerOf(t, leader.url);
  const answer = await lines(follower, gzipSync('a\nb'), { ...PRODUCER, 'content-encoding': 'gzip' });
  assert.deepEqual(JSON.parse(answer.text), { offset: 0, count: 2, epoch: 1, truncated: 0 });
  assertProblem(await lines(follower, 'c\nd', PRODUCER), 'sequence-conflict');
  assert.equal((await logs(follower, jsonRequest({}), JSON_BODY)).text, '{}');
  assert.equal((await logs(follower, '', PROTOBUF)).status, 200);
  assert.deepEqual(await values(leader), ['a', 'b', '{}']);
});

test("a follower checks the leader's certificate", async (t) => {
  const authority = await Authority.make('loggers');
  const pair = await authority.certificate('logger', { names: ['127.0.0.1'] });
  const leader = await startApi(t, { tls: () => pair });
  for (const trusted of [authority.ca, pair.cert])
    assert.equal(
      (await lines(await followerOf(t, leader.url, { leaderTrust: () => trusted }), 'a')).status,
      200,
    );
  const problem = assertProblem(await lines(await followerOf(t, leader.url), 'a'), 'no-leader');
  assert.match(problem.detail, /DLOG_API_TLS_CA_FILE/);
  assert.equal(leader.logger.partition.offsets.end, 2);
});

test('a request is not passed on twice', async (t) => {
  const leader = await startApi(t);
  const first = await followerOf(t, (await followerOf(t, leader.url)).url);
  assertProblem(await lines(first, 'a'), 'no-leader');
  assert.equal(leader.logger.partition.offsets.end, 0);
});

test('a request waits for a leader, and its body counts as pending meanwhile', async (t) => {
  const follower = await followerOf(t, null, {
    ...PATIENT,
    limits: { pendingBytes: 10 },
    pending: { maxPendingBytes: 10 },
  });
  const waiting = lines(follower, '12345678');
  await until('the body is pending', () => follower.service.admission.refusal(3) !== null);
  assertProblem(await lines(follower, 'abc'), 'overloaded');
  await follower.logger.leadAgain();
  assert.equal((await waiting).status, 200);
});

test('a request with an unknown outcome is repeated only with producer header fields', async (t) => {
  const url = await faultyLeader(t, (incoming) =>
    incoming.resume().on('end', async () => {
      await follower.logger.leadAgain();
      incoming.socket.destroy();
    }),
  );
  const follower = await followerOf(t, url, PATIENT);
  assertProblem(await lines(follower, 'a'), 'outcome-unknown');
  follower.logger.follow({ id: 'logger-1', api: url });
  assert.equal((await lines(follower, 'b', PRODUCER)).status, 200);
  assert.deepEqual(await values(follower), ['b']);
});

test('a frozen leader is given up once another one leads', async (t) => {
  const follower: RunningApi = await followerOf(
    t,
    await faultyLeader(t, (incoming) => incoming.resume().on('end', () => follower.logger.leadAgain())),
    PATIENT,
  );
  assertProblem(await lines(follower, 'a'), 'outcome-unknown');
});

test('a follower lets go of a request whose client has left', async (t) => {
  let isClosed = false;
  const url = await faultyLeader(t, (incoming) => {
    incoming.socket.on('close', () => {
      isClosed = true;
    });
    incoming.resume().on('end', () => client.socket?.resetAndDestroy());
  });
  const follower = await followerOf(t, url, { ...PATIENT, pending: { maxPendingRequests: 1 } });
  const client = request(`${follower.url}/api/v1/lines`, { method: 'POST' }).on('error', () => {});
  client.end('a');
  await until('the request is over', () => isClosed && follower.service.admission.refusal(0) === null);
});
