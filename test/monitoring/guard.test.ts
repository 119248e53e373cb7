// Who can use the Alertmanager, Prometheus and Grafana of k8s/monitoring, if no network plugin enforces its NetworkPolicy.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { createGuard, refuseOtherPods, refuseOtherSites } from '../../k8s/monitoring/files/guard.mjs';
import { startAlertmanager } from '../support/alertmanager.ts';

const CAUSE = 'a line of a log';
const ALERT = JSON.stringify([{ labels: { alertname: 'Crash' }, annotations: { cause: CAUSE } }]);

async function alertmanagerPort(t): Promise<number> {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-guard-'));
  const { address } = await startAlertmanager(t, directory);
  t.after(() => rm(directory, { recursive: true, force: true }));
  return Number(address.split(':')[1]);
}

async function guarded(t, innerPort, refusalOf): Promise<number> {
  const server = createGuard(innerPort, refusalOf).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close().closeAllConnections());
  return server.address().port;
}

/** The statuses of a write and a read, and whether the read shows the cause. Unlike `fetch`, it sends any header field. */
async function use(port, fields = {}) {
  const ask = async (method, body) => {
    const headers = { 'content-type': 'application/json', ...fields };
    const options = { host: '127.0.0.1', port, path: '/api/v2/alerts', method, headers };
    const [response] = await once(request(options).end(body), 'response');
    return { status: response.statusCode, body: await text(response) };
  };
  const written = await ask('POST', ALERT);
  const read = await ask('GET');
  return [written.status, read.status, read.body.includes(CAUSE)];
}
const ALLOWED = [200, 200, true];
const REFUSED = [403, 403, false];

const pod = (ip, phase = 'Running', spec = {}) => ({ spec, status: { phase, podIPs: [{ ip }] } });

test('a forwarded port serves localhost and its own pages, but no other site', async (t) => {
  const inner = await alertmanagerPort(t);
  const port = await guarded(t, inner, refuseOtherSites);
  const rebound = { host: 'site.test:9093', origin: 'http://site.test:9093' };
  assert.deepEqual(await use(inner, rebound), ALLOWED, 'Alertmanager itself accepts any host name');
  for (const fields of [{}, { host: 'localhost:1234', origin: 'http://localhost:1234' }])
    assert.deepEqual(await use(port, fields), ALLOWED);
  for (const fields of [
    rebound,
    { host: 'localhost.site.test' },
    { origin: 'http://site.test' },
    { origin: 'null' },
  ])
    assert.deepEqual(await use(port, fields), REFUSED);
});

test('of all pods, only the senders reach Alertmanager, also while Kubernetes is down', async (t) => {
  t.mock.method(console, 'error', () => {});
  let senders = null;
  const listPods = async () => senders ?? Promise.reject(new Error('down'));
  const port = await guarded(t, await alertmanagerPort(t), refuseOtherPods(listPods, 0));
  for (const [pods, expected] of [
    [null, REFUSED],
    [[pod('127.0.0.1')], ALLOWED],
    [null, ALLOWED],
    [[pod('192.0.2.1'), { spec: {}, status: { phase: 'Pending' } }], REFUSED],
    [[pod('127.0.0.1', 'Failed')], REFUSED],
    [[pod('127.0.0.1', 'Running', { hostNetwork: true })], REFUSED],
  ]) {
    senders = pods;
    assert.deepEqual(await use(port, { host: 'localhost' }), expected, JSON.stringify(pods));
  }
});

test('many requests cause one list for each kind of sender', async (t) => {
  const listPods = t.mock.fn(async () => []);
  const refusalOf = refuseOtherPods(listPods, 60_000);
  const incoming = { socket: { remoteAddress: '192.0.2.1' } };
  await Promise.all([refusalOf(incoming), refusalOf(incoming)]);
  await refusalOf(incoming);
  assert.equal(listPods.mock.callCount(), 2);
});

test('the programs listen only inside their pod, and Grafana only answers to localhost', async () => {
  const objects = parseAllDocuments(await readFile('k8s/monitoring/prometheus.yaml', 'utf8'));
  const [prometheus, grafana, alertmanager] = objects.at(-1).toJS().spec.template.spec.containers;
  assert.ok(prometheus.args.includes('--web.listen-address=127.0.0.1:19090'));
  assert.ok(alertmanager.args.includes('--web.listen-address=127.0.0.1:19093'));
  const setting = (name) => grafana.env.find((one) => one.name === `GF_SERVER_${name}`).value;
  assert.deepEqual(['HTTP_ADDR', 'DOMAIN', 'ENFORCE_DOMAIN'].map(setting), [
    '127.0.0.1',
    'localhost',
    'true',
  ]);
});
