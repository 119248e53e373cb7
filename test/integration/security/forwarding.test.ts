// Programs that send a token with fetch to the followers of real loggers.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { RawClient, until } from '../../support/api.ts';
import { testConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';
import { lastRelease } from '../../support/releases.ts';

const token = 'token'.padEnd(32, 'x');
const authorization = `Bearer ${token}`;
const json = { 'content-type': 'application/json' };

async function cluster(t: TestContext): Promise<Loggers> {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-tokens-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  for (const role of ['produce', 'read', 'operate']) await writeFile(join(directory, role), token);
  const environment = { DLOG_API_TOKENS_DIR: directory, DLOG_PRINT_RECORDS: 'false' };
  const { urls } = await testConsul(t);
  return Loggers.make(t, { consulUrls: urls, environment, access: { token } });
}

async function call({ api }, method: string, path: string, body?: string, fields = {}) {
  const response = await fetch(`${api}/api/v1${path}`, {
    method,
    body,
    headers: { authorization, ...fields },
  });
  return { status: response.status, text: await response.text() };
}

const append = (logger, sequence: number) =>
  call(logger, 'POST', '/log', String(sequence), {
    'producer-id': '7',
    'producer-epoch': '0',
    'producer-seq': String(sequence),
  });

async function valuesAt(logger, path = '/log'): Promise<string[]> {
  const { status, text } = await call(logger, 'GET', `${path}?consistency=linearizable&limit=100000`);
  assert.equal(status, 200, text);
  return text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line).value]));
}

test('a token works at every follower', async (t) => {
  const loggers = await cluster(t);
  for (const logger of loggers.all) logger.start();
  const leader = await loggers.inSync();
  const followers = loggers.others(leader);
  const [follower] = followers;

  await t.test('with a large body, while another client stalls', async () => {
    assert.equal((await call(follower, 'PUT', '/topics/large')).status, 201);
    const stalled = new RawClient(Number(new URL(follower.api).port));
    stalled.write(
      `POST /api/v1/topics/large/log HTTP/1.1\r\nHost: localhost\r\nAuthorization: ${authorization}\r\nContent-Length: 4\r\n\r\nla`,
    );
    const values = ['a', 'b', 'c', 'd'].map((letter) => letter.repeat(1_000_000));
    assert.equal(
      (await call(follower, 'POST', '/topics/large/log', JSON.stringify(values), json)).status,
      200,
    );
    stalled.write('te');
    await until('the stalled append is answered', () => stalled.answers.length === 1);
    stalled.socket.destroy();
    assert.deepEqual(await valuesAt(follower, '/topics/large/log'), [...values, 'late']);
  });

  await t.test('through a failover, with each record stored once', async () => {
    const sent = Array.from({ length: 60 }, (_, sequence) => String(sequence));
    for (const sequence of sent.keys()) {
      // Either follower may become the leader while it holds the request.
      const answers = Promise.all(followers.map((logger) => append(logger, sequence)));
      if (sequence === 30) await leader.kill();
      for (const { status, text } of await answers) assert.ok([200, 503, 504].includes(status), text);
      await eventually('the append succeeds', async () => (await append(follower, sequence)).status === 200);
    }
    assert.deepEqual(await valuesAt(follower), sent);
  });

  await t.test('without a leader, the response asks for a retry', async () => {
    const next = await loggers.inSync(loggers.all.map(({ id }) => id));
    await next.kill();
    const { status, text } = await append(
      followers.find((one) => one !== next),
      60,
    );
    assert.ok(status === 503 || status === 504, text);
    assert.equal(JSON.parse(text).retryable, true);
  });
});

test('a client with a token that never retries notices no transfer', async (t) => {
  const loggers = await cluster(t);
  for (const logger of loggers.all) logger.start();
  const sent: string[] = [];
  const refusals: string[] = [];
  for (let round = 0; round < 3; round += 1) {
    const leader = await loggers.inSync();
    let isOver = false;
    const clients = [leader, leader, leader, ...loggers.all].map(async (logger) => {
      while (!isOver) {
        const value = String(sent.length);
        sent.push(value);
        const { status, text } = await call(logger, 'POST', '/log', value);
        if (status !== 200) refusals.push(text);
      }
    });
    try {
      await call(leader, 'POST', '/leader/transfer', '{}', json);
      await eventually('another logger leads', async () => (await loggers.inSync()) !== leader);
    } finally {
      isOver = true;
      await Promise.all(clients);
    }
  }
  assert.deepEqual(refusals, []);
  assert.deepEqual((await valuesAt(loggers.all[0])).sort(), sent.sort());
});

test('a follower forwards to a leader of the last release, and redirects its client', async (t) => {
  const release = await lastRelease();
  const loggers = await cluster(t);
  const [follower, ...former] = loggers.all;
  for (const logger of loggers.all) logger.start(logger === follower ? undefined : release.logger);
  await eventually('the last release leads', async () => {
    if ((await loggers.inSync()) !== follower) return true;
    await call(follower, 'POST', '/leader/transfer', JSON.stringify({ to: former[0].id }), json);
    return false;
  });
  for (const sequence of [0, 0, 1]) assert.equal((await append(follower, sequence)).status, 200);
  assert.deepEqual(await valuesAt(follower), ['0', '1']);
  assert.equal(
    (
      await call(follower, 'PUT', '/topics/orders', '{"partitions":2}', {
        'content-type': 'application/json',
      })
    ).status,
    201,
  );
  assert.equal((await call(follower, 'DELETE', '/topics/orders')).status, 204);

  const { Http } = await release.import('client/http.ts');
  const { accessOf } = await release.import('client/settings.ts');
  const http = new Http(5000, accessOf({ token }));
  t.after(() => http.close());
  // That client appends only binary batches.
  const { BATCH_TYPE } = await release.import('contract/index.ts');
  const batch = { headers: { 'content-type': BATCH_TYPE }, body: Buffer.from('a') };
  const request = { method: 'POST', path: '/api/v1/log', ...batch, toLogger: true };
  const limits = { timeoutMs: 30_000, signal: t.signal };
  assert.equal(await http.request(follower.api, request, limits, async ({ status }) => status), 307);
});
