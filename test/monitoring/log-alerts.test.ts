// Runs the rules of docs/how-to/alert.md in a real vmalert, Prometheus and Alertmanager, against a logger that lets Kubernetes decide.
// test/shippers/alerts.test.ts has the rule that must not find its own query.
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { viewIn } from '../../src/interfaces/web/view.ts';
import { startAlertmanager } from '../support/alertmanager.ts';
import { rowsOf, send } from '../support/api.ts';
import { podOf } from '../support/collected-lines.ts';
import { testConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { collectedRequest } from '../support/ingest.ts';
import { Loggers } from '../support/loggers.ts';
import { PODS_SETTINGS } from '../support/namespaces.ts';
import { Prometheus } from '../support/prometheus.ts';
import { RbacDouble } from '../support/rbac.ts';
import { startVmalert } from '../support/vmalert.ts';

const ACCOUNT = 'system:serviceaccount:logs:vmalert';
const ADMIN = { authorization: 'Bearer admin' };
const FAILED = {
  level: 'error',
  reason: 'Error',
  msg: 'Error: Container app exited with code 3',
  exit_code: 3,
};

test("the guide's rules on logs", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-alerts-'));
  const rbac = new RbacDouble({
    admin: ['get pods/log', 'read topics logs', 'produce topics logs', 'operate topics logs'],
    [ACCOUNT]: ['get pods/log'],
  });
  const KUBECONFIG = join(directory, 'kubeconfig');
  using _ = await rbac.serve(KUBECONFIG);
  const loggers = await Loggers.start(t, {
    consulUrls: (await testConsul(t)).urls,
    count: 1,
    access: { token: 'admin' },
    environment: { KUBECONFIG, DLOG_KUBERNETES_ACCESS: 'true', DLOG_AUDIT: 'true' },
  });
  const { api } = await loggers.inSync();
  const json = { ...ADMIN, 'content-type': 'application/json' };
  const body = JSON.stringify({ settings: PODS_SETTINGS });
  const created = await send(`${api}/api/v1/topics/pods`, { method: 'PUT', headers: json, body });
  assert.equal(created.status, 201, created.text);

  async function write(namespace: string, workload: string, stream: string, lines: string[], agoMs = 0) {
    const resource = { ...podOf(namespace, `${workload}-0`), 'k8s.statefulset.name': workload };
    const more = { attributes: [{ key: 'log.iostream', value: { stringValue: stream } }] };
    const nanos = BigInt(Date.now() - agoMs) * 1_000_000n;
    const { status } = await send(`${api}/v1/logs`, {
      headers: { ...json, 'dlog-topic': 'pods.{namespace}' },
      body: collectedRequest(lines.map((line) => ({ resource, nanos, line, more }))),
    });
    assert.equal(status, 200);
  }

  // None of these is a reason for an alert, but checkout has been silent.
  await write('shop', 'checkout', 'stdout', ['level=info msg=last'], 660_000);
  await write('shop', 'checkout', 'event', ['{"level":"info","reason":"Pulled","msg":"Pulled: exit_code"}']);
  await write('shop', 'cart', 'stdout', [JSON.stringify(FAILED), ...Array(100).fill('level=warn msg=slow')]);

  const tokenFile = join(directory, 'token');
  await writeFile(tokenFile, `${ACCOUNT}.first`);
  const { address: alertmanager, notified } = await startAlertmanager(t, directory);
  const rules = 'docs/how-to/alerts/vmalert.yaml';
  const vmalert = await startVmalert(t, { rules, api, tokenFile, alertmanager });
  const prometheus = await Prometheus.start(
    t,
    [{ address: vmalert.address, labels: { job: 'vmalert' } }],
    await readFile('docs/how-to/alerts/prometheus.yaml', 'utf8'),
    alertmanager,
  );
  t.after(() => rm(directory, { recursive: true, force: true }));
  const alert = (name: string) =>
    eventually(name, () => notified.find(({ labels }) => labels.alertname === name));

  /** The messages that the page shows for the link. */
  async function linked({ annotations: { link } }): Promise<string[]> {
    const { topic, q, since, until } = viewIn(new URL(link).search);
    assert.equal(Date.parse(until) - Date.parse(since), 3_600_000, link);
    const found = await send(`${api}/api/v1/search?${new URLSearchParams({ topic, q, since, until })}`, {
      headers: ADMIN,
    });
    assert.equal(found.status, 200, found.text);
    return [...new Set(rowsOf(found).flatMap(({ message }) => message ?? []))];
  }

  await t.test('a silent workload fires, and nothing else', async () => {
    const silent = await alert('WorkloadSilent');
    assert.equal(silent.annotations.summary, 'shop/checkout has written no line for 10 minutes');
    assert.ok((await linked(silent)).includes('last'));
    await vmalert.evaluates(6);
    assert.deepEqual(notified, [silent]);
  });

  await t.test('a failed container fires, in a new namespace and with a renewed token', async () => {
    await writeFile(tokenFile, `${ACCOUNT}.second`);
    await write('bank', 'ledger', 'stderr', ['panic: no database'], 1000);
    await write('bank', 'ledger', 'event', [JSON.stringify(FAILED)], 1000);
    const failed = await alert('ContainerFailed');
    assert.equal(failed.annotations.summary, 'A container of bank/ledger ended with code 3 (Error)');
    assert.deepEqual(await linked(failed), [FAILED.msg, 'panic: no database']);
  });

  await t.test('many errors fire', async () => {
    await write('shop', 'mailer', 'stdout', Array(90).fill('level=fatal msg=refused'), 1000);
    const many = await alert('ManyErrors');
    assert.equal(many.annotations.summary, 'shop/mailer logs 0.3 errors a second');
    assert.deepEqual(await linked(many), ['refused']);
    assert.equal(await vmalert.metric('execution_errors_total'), 0);
  });

  await t.test('a query that fails fires, here because the rights are unknown', async () => {
    rbac.isDown = true;
    await writeFile(tokenFile, `${ACCOUNT}.third`);
    const failing = await alert('LogRuleFails');
    rbac.isDown = false;
    assert.match(failing.annotations.link, /^http:\/\/localhost\/\?topic=pods\*&since=1h&at=\d{10}&q=/);
  });

  await t.test('a vmalert that is gone is noticed', async () => {
    const isPending = async () =>
      (await prometheus.alerts()).some(({ labels }) => labels.alertname === 'LogRulesNotEvaluated');
    assert.equal(await isPending(), false);
    vmalert.child.kill('SIGKILL');
    await eventually('the alert is pending', isPending);
  });
});
