import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createServer } from 'node:tls';
import { watchCertificateExpiry } from '../../../../src/consensus/consul/certificate-expiry.ts';
import { Authority, type Pair } from '../../../support/authority.ts';
import { until } from '../../../support/until.ts';
import { deadUrl } from './scripted-server.ts';

const INTERVAL_MS = 10;
const authority = await Authority.make('consul authority');
const valid = await authority.certificate('valid');
const expired = await authority.certificate('expired', { expired: true });
const expiryOf = ({ cert }: Pair) => new X509Certificate(cert).validToDate.getTime();

async function serverWith(t: TestContext, pair: Pair) {
  const server = createServer(pair, (socket) => socket.on('error', () => {}).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return { server, url: `https://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

function watch(t: TestContext, urls: string[]) {
  const reports: number[] = [];
  const stop = watchCertificateExpiry(urls, (expiresMs) => reports.push(expiresMs), INTERVAL_MS);
  t.after(stop);
  return { reports, stop };
}

test('the earliest expiry of the servers that respond is reported, and so is a renewal', async (t) => {
  const [first, late, last] = await Promise.all([valid, expired, valid].map((pair) => serverWith(t, pair)));
  const dead = (await deadUrl()).replace('http:', 'https:');
  const { reports } = watch(t, [dead, first.url, late.url, last.url]);
  await until('the first check ends', () => reports.length > 0);
  assert.equal(reports[0], expiryOf(expired));
  late.server.setSecureContext(valid);
  await until('the renewal is reported', () => reports.at(-1) === expiryOf(valid));
});

test('a chain expires with its first certificate to expire', async (t) => {
  const { url } = await serverWith(t, { ...valid, cert: valid.cert + expired.cert });
  const { reports } = watch(t, [url]);
  await until('the first check ends', () => reports.length > 0);
  assert.equal(reports[0], expiryOf(expired));
});

test('nothing is reported for http://, without a response, or after the stop', async (t) => {
  const { url } = await serverWith(t, valid);
  const plain = watch(t, [url.replace('https:', 'http:')]);
  const dead = watch(t, [(await deadUrl()).replace('http:', 'https:')]);
  const stopped = watch(t, [url]);
  await until('three checks end', () => stopped.reports.length >= 3);
  stopped.stop();
  const count = stopped.reports.length;
  await sleep(20 * INTERVAL_MS);
  assert.deepEqual([plain.reports, dead.reports, stopped.reports.length], [[], [], count]);
});
