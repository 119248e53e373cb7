// A real logger without tokens: the addresses that it listens on, and the host names that it accepts.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import { test } from 'node:test';
import { testConsul } from '../../support/consul.ts';
import { Loggers } from '../../support/loggers.ts';

const LISTEN = '0A';
const LOOPBACK = '0100007F';

/** The addresses of the sockets that listen on a port, as Linux lists them. */
const listenersOn = (port: number): string[] =>
  ['tcp', 'tcp6']
    .flatMap((table) => readFileSync(`/proc/net/${table}`, 'utf8').trim().split('\n').slice(1))
    .map((line) => line.trim().split(/[\s:]+/))
    .filter(([, , local, , , state]) => state === LISTEN && Number.parseInt(local, 16) === port)
    .map(([, address]) => address);

const statusUnder = (api: string, host: string) =>
  new Promise((resolve, reject) => {
    const options = { headers: { host }, agent: false };
    get(`${api}/api/v1/topics`, options, (answer) => resolve(answer.resume().statusCode)).on('error', reject);
  });

test('a logger without tokens', async (t) => {
  const consul = await testConsul(t);
  const environment = { DLOG_API_HOST: '', DLOG_PEER_HOST: '' };
  const loggers = await Loggers.start(t, { consulUrls: consul.urls, count: 1, kafka: true, environment });
  const logger = await loggers.inSync();

  await t.test('listens only on this machine', { skip: process.platform !== 'linux' }, async () => {
    const [{ peer }] = (await logger.status()).members;
    for (const address of [logger.api, logger.kafka, peer])
      assert.deepEqual(new Set(listenersOn(Number(address.split(':').at(-1)))), new Set([LOOPBACK]), address);
  });

  await t.test('refuses the name of a web site, also on all addresses as under Compose', async () => {
    await logger.terminate();
    logger.start(undefined, {
      DLOG_API_HOST: '::',
      DLOG_API_HOST_NAMES: 'logger-0',
      DLOG_API_URL: logger.api,
    });
    await loggers.inSync();
    assert.equal(await statusUnder(logger.api, 'rebound.test:8081'), 403);
    for (const host of ['logger-0:8081', 'logger-1.localhost:8082', 'localhost:8081', '172.18.0.2:8081'])
      assert.equal(await statusUnder(logger.api, host), 200, host);
  });
});
