// The chart's pod for Events, between a fake API server and a real logger. test/e2e/failures.test.ts has a real cluster.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { LogClient } from '../../src/client/index.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventsPod } from '../support/events-pod.ts';
import { eventually } from '../support/eventually.ts';
import { containerStatus, ended, event, FINISHED_AT, KubeObjects, pod } from '../support/kube-objects.ts';
import { Loggers } from '../support/loggers.ts';
import { directoryOf } from './shipping.ts';

const WAIT_MS = 60_000;
const consul = sharedConsul();

async function setUp(t, values = {}, routeTo = async (api: string) => api) {
  const loggers = await Loggers.start(t, {
    consulUrls: consul().urls,
    count: 1,
    environment: { DLOG_TOPICS: 'pods' },
  });
  const { api } = await loggers.inSync();
  const kube = await KubeObjects.start();
  const events = await eventsPod({
    directory: await directoryOf(t),
    kubeConfig: kube.kubeConfig(),
    api: await routeTo(api),
    values,
  });
  t.after(() => events.stop('SIGKILL').then(() => kube[Symbol.dispose]()));
  const search = async (topic: string, q: string) => {
    const text = await (
      await fetch(`${api}/api/v1/topics/${topic}/search?order=oldest&limit=10000&q=${q}`)
    ).text();
    return text
      .trim()
      .split('\n')
      .map((row) => JSON.parse(row))
      .filter((row) => 'value' in row);
  };
  const stored = (count: number, topic = 'pods', query = '*') =>
    eventually(
      `${count} lines are stored`,
      () => search(topic, query).then((rows) => rows.length >= count && rows),
      WAIT_MS,
    );
  return { api, kube, events, stored };
}

const lineOf = ({ value }) => JSON.parse(JSON.parse(value).message);
const crashed = (path: string, more = {}) => pod(path, [containerStatus(0, ended(path, 1))], more);

test('failures and Events become masked lines of their pod and workload', async (t) => {
  const values = { clusterName: 'eu', excludeNamespaces: ['kube-*'], mask: { presets: ['passwords'] } };
  const { kube, events, stored } = await setUp(t, values);
  const labels = { app: 'web', 'example.com/team': 'blue' };
  const failed = ended('a', 3, 'Error', { message: 'cannot log in with password=hunter22' });
  const web = [containerStatus(4, ended('b', 137, 'OOMKilled'), failed)];
  kube.put('pods', crashed('kube-system/dns'));
  kube.put(
    'pods',
    crashed('shop/private', { metadata: { annotations: { 'distributed-logger/collect': 'false' } } }),
  );
  kube.put('pods', pod('shop/web-1', web, { owner: 'ReplicaSet/web-5f6d7c8b9', metadata: { labels } }));
  kube.put('pods', crashed('shop/report-1', { owner: 'Job/report-29500000' }));
  kube.put('events', event('shop/Pod/private', 'Started'));
  const backOff = event('shop/Pod/web-1', 'BackOff', { type: 'Warning', count: 2, message: 'Back-off' });
  kube.put('events', {
    ...backOff,
    involvedObject: { ...backOff.involvedObject, fieldPath: 'spec.containers{app}' },
  });
  const workloads = {
    'Deployment/web': 'Deployment/web',
    'ReplicaSet/web-5f6d7c8b9': 'Deployment/web',
    'ReplicaSet/bare': 'ReplicaSet/bare',
    'StatefulSet/db': 'StatefulSet/db',
    'DaemonSet/agent': 'DaemonSet/agent',
    'CronJob/report': 'CronJob/report',
    'Job/report-29500000': 'CronJob/report',
    'Job/migrate-20260131': 'Job/migrate-20260131',
  };
  for (const [at, about] of Object.keys(workloads).entries())
    kube.put('events', event(`shop/${about}`, `Reason${at}`));
  kube.put('events', event('/Node/node-1', 'Rebooted'));
  events.start();

  const rows = await stored(13);
  const [error, killed, job, warning, ...others] = rows;
  const common = { level: 'error', object: 'Pod/web-1' };
  assert.deepEqual([error, killed, warning].map(lineOf), [
    {
      ...common,
      reason: 'Error',
      msg: 'Error: Container app exited with code 3',
      exit_code: 3,
      restart_count: 3,
      error: 'cannot log in with password=***',
    },
    {
      ...common,
      reason: 'OOMKilled',
      msg: 'OOMKilled: Container app ran out of memory',
      exit_code: 137,
      restart_count: 4,
    },
    { ...common, level: 'warn', reason: 'BackOff', msg: 'BackOff: Back-off', count: 2 },
  ]);
  assert.deepEqual([killed.time, warning.time], [Date.parse(FINISHED_AT) + 999, Date.parse(FINISHED_AT)]);
  const source = {
    cluster: 'eu',
    namespace: 'shop',
    workload: 'web',
    workload_kind: 'Deployment',
    pod: 'web-1',
    container: 'app',
    node: 'node-1',
    stream: 'event',
    service: 'web',
  };
  for (const row of [error, killed, warning]) {
    assert.partialDeepStrictEqual(row.source, source);
    assert.equal(JSON.parse(row.value).resource.attributes['k8s.pod.label.example.com/team'], 'blue');
  }
  assert.equal(JSON.parse(error.value).resource.attributes['k8s.container.restart_count'], '3');
  assert.equal(job.source.workload, 'report');
  assert.deepEqual(
    others.map((row) => [
      lineOf(row).object,
      row.source.namespace && `${row.source.workload_kind}/${row.source.workload}`,
    ]),
    [...Object.entries(workloads), ['Node/node-1', undefined]],
  );
});

test('a restart, a forgotten history and a refused topic neither repeat nor lose a line', async (t) => {
  const { api, kube, events, stored } = await setUp(t, { namespaceTopics: { late: 'late' } });
  const looping = (restarts: number) =>
    pod('shop/loop', [
      containerStatus(restarts, ended(`${restarts}`, 1), restarts ? ended(`${restarts - 1}`, 1) : {}),
    ]);
  for (let n = 0; n < 250; n++) kube.put('pods', pod(`shop/quiet-${n}`));
  kube.put('pods', looping(0));
  kube.put('events', event('shop/Pod/loop', 'First'));
  events.start();
  await stored(2);

  await events.stop('SIGTERM');
  kube.put('pods', looping(1));
  kube.put('pods', crashed('shop/brief'));
  kube.put('pods', crashed('shop/brief'), 'DELETED');
  kube.put('events', event('shop/Pod/loop', 'Second'));
  events.start();
  await stored(5);

  kube.compact(() => {
    kube.put('pods', looping(2));
    kube.put('events', event('shop/Pod/loop', 'Third'));
  });
  await stored(7);

  kube.put('pods', crashed('late/job'));
  const hasFailed = async () =>
    (await events.samples('otelcol_exporter_send_failed_log_records')).some((count) => count > 0);
  await eventually('the refusal is counted', hasFailed, WAIT_MS);
  await events.stop('SIGTERM');
  await using client = new LogClient({ target: api });
  await client.createTopic('late');
  kube.put('pods', crashed('shop/last'));
  kube.put('events', event('shop/Pod/loop', 'Last'));
  events.start();

  const lines = (await stored(9)).map(lineOf);
  assert.deepEqual(
    lines.map(({ object, reason, restart_count }) => `${object} ${restart_count ?? reason}`).sort(),
    [
      'brief 0',
      'last 0',
      'loop 0',
      'loop 1',
      'loop 2',
      'loop First',
      'loop Last',
      'loop Second',
      'loop Third',
    ].map((one) => `Pod/${one}`),
  );
  assert.equal((await stored(1, 'late')).length, 1);
});

test('Events go on after a restore of etcd, and a long absence is reported as a loss', async (t) => {
  const { kube, events, stored } = await setUp(t);
  const now = () => ({ lastTimestamp: new Date().toISOString() });
  const losses = async () =>
    (await events.samples('distributed_logger_collector_losses_total')).reduce((sum, one) => sum + one);
  kube.put('events', event('shop/Service/web', 'InBackup'));
  const backup = kube.version;
  for (let n = 0; n < 10; n++) kube.put('pods', pod(`shop/quiet-${n}`));
  kube.put('events', event('shop/Service/web', 'Before', now()));
  events.start();
  await stored(2);

  kube.restore(backup);
  kube.put('pods', crashed('shop/job'));
  kube.put('events', event('shop/Service/web', 'After', now()));
  await stored(4);

  await events.stop('SIGTERM');
  kube.compact(() => kube.put('events', event('shop/Service/web', 'Rollout', now())));
  events.start();
  const reasons = (await stored(5)).map((row) => lineOf(row).reason);
  assert.deepEqual(
    [reasons.sort(), await losses()],
    [['After', 'Before', 'Error', 'InBackup', 'Rollout'], 0],
  );

  await events.stop('SIGTERM');
  kube.positions.eventsTime = FINISHED_AT;
  kube.compact(() => kube.put('pods', pod('shop/quiet-0')));
  events.start();
  const [notice] = await stored(1, 'pods', 'source:=distributed-logger-collector level:error');
  assert.match(
    notice.value,
    /Log lines were lost: Kubernetes no longer has the changes since 2026-01-31T12:00:00/,
  );
  assert.equal(await losses(), 1);
});

test('an Event about an unknown pod is stored after the watches were cut, although no pod changes', async (t) => {
  const { kube, events, stored } = await setUp(t);
  kube.put('events', event('shop/Service/web', 'Before'));
  events.start();
  await stored(1);
  kube.restore(kube.version);
  kube.put('events', event('shop/Pod/gone', 'Killing'));
  assert.equal(lineOf((await stored(2))[1]).reason, 'Killing');
});

test('a stuck pod is in trouble until it recovers or is deleted, and a new watcher repeats only what lasts', async (t) => {
  const { api, kube, events, stored } = await setUp(t, { mask: { presets: ['passwords'] } });
  await using client = new LogClient({ target: api });
  const row = 'cannot start: CreateContainerConfigError: bad password=***';
  const areListed = (names: string[]) =>
    eventually(
      `${names} are listed`,
      async () => {
        const { trouble } = await client.searchTrouble({ topics: ['pods'] });
        const rows = trouble.filter(({ ended }) => ended === undefined);
        return isDeepStrictEqual(
          rows.map(({ workload, problem, cause }) => `${workload} ${problem}: ${cause}`).sort(),
          names.map((name) => `${name} ${row}`),
        );
      },
      WAIT_MS,
    );
  const waiting = { reason: 'CreateContainerConfigError', message: 'bad password=hunter22' };
  const podOf = (name: string, isReady = false) =>
    pod(`shop/${name}-0`, [containerStatus(0, isReady ? { running: {} } : { waiting })], {
      owner: `StatefulSet/${name}`,
      status: {
        conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: FINISHED_AT }],
      },
    });
  const names = ['gone', 'gone-unseen', 'mended', 'mended-unseen', 'stuck'];
  for (const name of names) kube.put('pods', podOf(name));
  kube.put('pods', podOf('well', true));
  const lastTimestamp = new Date(Date.now() - 60_000).toISOString();
  kube.put('events', event('shop/Pod/well-0', 'FailedMount', { type: 'Warning', lastTimestamp }));
  events.start();
  await stored(1);
  await areListed(names);

  kube.put('pods', podOf('gone'), 'DELETED');
  kube.put('pods', podOf('mended', true));
  await areListed(['gone-unseen', 'mended-unseen', 'stuck']);

  await events.stop('SIGTERM');
  const stoppedMs = Date.now();
  kube.compact(() => {
    kube.put('pods', podOf('gone-unseen'), 'DELETED');
    kube.put('pods', podOf('mended-unseen', true));
  });
  events.start();
  // The records of the other two expire.
  const renewed = await stored(1, 'pods', `pod_state:open&podStates=true&since=${stoppedMs}`);
  assert.deepEqual(
    renewed.map(({ source }) => source.workload),
    ['stuck'],
  );
  const found = await stored(1);
  assert.deepEqual(
    found.map((one) => lineOf(one).reason),
    ['FailedMount'],
    'a search finds no state',
  );
});

test('a Job that fails and is deleted while no watcher runs is critical', async (t) => {
  const { api, kube, events } = await setUp(t);
  await using client = new LogClient({ target: api });
  const jobOf = (status: object) => ({ metadata: { namespace: 'shop', name: 'payout' }, spec: {}, status });
  kube.put('jobs', jobOf({ active: 1 }));
  events.start();
  await eventually('the position of Jobs is saved', () => kube.positions?.jobs, WAIT_MS);
  await events.stop('SIGTERM');

  const failure = { type: 'Failed', status: 'True', reason: 'DeadlineExceeded', message: 'It took too long' };
  const failed = jobOf({ failed: 1, conditions: [{ ...failure, lastTransitionTime: new Date() }] });
  kube.put('jobs', failed);
  kube.put('jobs', failed, 'DELETED');
  events.start();
  const row = await eventually(
    'the Job is listed',
    async () => (await client.searchTrouble({ topics: ['pods'] })).trouble[0],
    WAIT_MS,
  );
  assert.deepEqual(
    [row.workload, row.urgency, row.problem, row.cause],
    ['payout', 'critical', 'the Job failed', 'DeadlineExceeded: It took too long'],
  );
});

test('a storm survives an API server outage, and a restart with a request in flight', async (t) => {
  const COUNT = 3000;
  let losesResponses = true;
  const { kube, events, stored } = await setUp(t, {}, async (api) => {
    const proxy = createServer((client) => {
      const logger = connect(Number(new URL(api).port), '127.0.0.1');
      client.on('error', () => {}).pipe(logger.on('error', () => {}));
      if (losesResponses) logger.resume();
      else logger.pipe(client);
    });
    t.after(() => proxy.close());
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  });
  let failures = 0;
  kube.faults.push(() => (failures-- > 0 ? 503 : null));
  const reasons = Array.from({ length: COUNT }, (_, at) => `Reason${at}`);
  for (const reason of reasons) kube.put('events', event('shop/Pod/gone', reason));
  failures = 2;
  events.start();
  await stored(1);

  failures = 2;
  const stopping = events.stop('SIGTERM');
  // Only the retry after the request's timeout gets a response.
  losesResponses = false;
  await stopping;
  events.start();
  await stored(COUNT);
  kube.put('events', event('shop/Pod/gone', 'Last'));
  await stored(1, 'pods', 'Last');
  const found = (await stored(COUNT)).map((row) => lineOf(row).reason);
  assert.deepEqual(found, [...reasons, 'Last']);
});
