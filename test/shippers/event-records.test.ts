// The pod for Events stores the same Events and failures as the last release's, and each continues from the other's positions.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { POD_STATE_LABEL } from '../../src/common/contract/pod-states.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventsPod } from '../support/events-pod.ts';
import { eventually } from '../support/eventually.ts';
import { containerStatus, ended, event, FINISHED_AT, KubeObjects, pod } from '../support/kube-objects.ts';
import { Loggers } from '../support/loggers.ts';
import { lastRelease, type Release } from '../support/releases.ts';
import { directoryOf } from './shipping.ts';

const WAIT_MS = 60_000;
const consul = sharedConsul();
const TOPICS = ['pods', 'money'];
const VALUES = {
  clusterName: 'eu',
  excludeNamespaces: ['kube-*'],
  namespaceTopics: { bank: 'money' },
  mask: { presets: ['passwords'], fields: ['card'], expressions: ['ticket-\\d+'] },
};

/** Leaves out the times of sending, and the order of the attributes. */
function comparable(value: string): string {
  const { time, observedTime, resource, ...rest } = JSON.parse(value);
  const attributes = Object.entries(resource.attributes).sort();
  return JSON.stringify({ time: /^(2026-01-31|1970)/.test(time) && time, attributes, ...rest });
}

async function setUp(t) {
  const environment = { DLOG_TOPICS: TOPICS.join() };
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, count: 1, environment });
  const { api } = await loggers.inSync();
  const kube = await KubeObjects.start();
  t.after(() => kube[Symbol.dispose]());
  async function read(topic: string): Promise<string[]> {
    const text = await (await fetch(`${api}/api/v1/topics/${topic}/log?offset=earliest`)).text();
    // The versions record different states: see test/compat/watcher.test.ts.
    const rows = (text.match(/.*"value".*/g) ?? []).filter((row) => !row.includes(POD_STATE_LABEL));
    return rows.map((row) => `${topic} ${comparable(JSON.parse(row).value)}`);
  }
  /** Runs the pod of a release, or today's, until `count` records are stored in all, and returns those of each topic. */
  async function run(count: number, release?: Release): Promise<string[][]> {
    const place = { directory: await directoryOf(t), kubeConfig: kube.kubeConfig(), api };
    const events = await eventsPod({ ...place, values: VALUES, release });
    t.after(() => events.stop('SIGKILL'));
    events.start();
    const readAll = () => Promise.all(TOPICS.map(read));
    await eventually(`${count} records`, async () => (await readAll()).flat().length >= count, WAIT_MS);
    await events.stop('SIGTERM');
    return readAll();
  }
  return { kube, run };
}

const TEXTS = [
  '',
  'a <b> & "c" \\b \\\b \u2028\u2029 é 日本 😀 \ufffd \u007f',
  String.fromCharCode(...Array(32).keys()),
  'login with password=hunter22&user=me, card: 4111 and ticket-17',
  '{"password":"hunter22","n":1}',
  'x'.repeat(200_000),
];
const OWNERS = [
  '',
  'ReplicaSet/web-5f6d7c8b9',
  'ReplicaSet/bare',
  'Job/report-29500000',
  'Job/once',
  'StatefulSet/db',
  'DaemonSet/agent',
  'Node/node-1',
];

/** Returns the number of records. */
function fill(kube: KubeObjects): number {
  let count = 0;
  const put = (resource: string, object, records = 1) => {
    kube.put(resource, object);
    count += records;
  };
  const metadata = {
    labels: { app: 'web', 'example.com/team': 'blue' },
    annotations: { 'distributed-logger/collect': 'true' },
  };
  for (const [at, owner] of OWNERS.entries()) {
    const runs = [containerStatus(2, ended(`a${at}`, 137, 'OOMKilled'), ended(`b${at}`, 3))];
    put('pods', pod(`shop/owned-${at}`, runs, { owner, metadata }), 2);
    put('events', event(`shop/Pod/owned-${at}`, 'BackOff', { type: 'Warning', count: at }));
    put('events', event(`shop/${owner || 'Service/web'}`, 'Changed'));
  }
  const odd = [{ reason: undefined }, { finishedAt: null }, { finishedAt: '1970-01-01T00:00:00Z' }];
  for (const [at, more] of [...odd, ...TEXTS.map((message) => ({ message }))].entries())
    put('pods', pod(`bank/failed-${at}`, [containerStatus(0, ended(`c${at}`, -1, 'StartError', more))]));
  const variants = [
    ...TEXTS.map((message) => ({ message })),
    { reason: undefined },
    { reason: undefined, message: 'no reason' },
    { eventTime: '2026-01-31T12:00:01.123456Z', lastTimestamp: null },
    { eventTime: '2026-01-31T12:00:01.123456Z', lastTimestamp: '2026-01-31T12:00:02Z' },
    {
      lastTimestamp: FINISHED_AT,
      count: 5,
      series: { count: 5, lastObservedTime: '2026-01-31T12:00:03.000001Z' },
    },
    { involvedObject: {} },
    { involvedObject: { kind: 'Pod', namespace: 'other', name: 'owned-1' }, type: 'Warning' },
    ...['spec.containers{app}', 'spec.initContainers{a}{b}', 'spec.containers{}', 'spec.volumes{a}'].map(
      (fieldPath) => ({ involvedObject: { kind: 'Pod', namespace: 'shop', name: 'owned-1', fieldPath } }),
    ),
  ];
  for (const [at, more] of variants.entries()) put('events', event('shop/Pod/gone', `Variant${at}`, more));
  put('events', event('/Node/node-1', 'Rebooted'));
  put('events', event('kube-system/Pod/dns', 'Started'), 0);
  put(
    'pods',
    pod('shop/private', [], { metadata: { annotations: { 'distributed-logger/collect': 'false' } } }),
    0,
  );
  put('events', event('shop/Pod/private', 'Started'), 0);
  return count;
}

test('both versions store the same records', async (t) => {
  const { kube, run } = await setUp(t);
  const count = fill(kube);
  const theirs = await run(count, await lastRelease());
  kube.positions = undefined;
  const both = await run(2 * count);
  const ours = both.map((records, at) => records.slice(theirs[at].length));
  assert.equal(theirs.flat().length, count);
  assert.deepEqual(ours.flat().sort(), theirs.flat().sort());
});

test('each version continues where the other one has stopped', async (t) => {
  const { kube, run } = await setUp(t);
  const last = await lastRelease();
  for (const [at, release] of [last, undefined, last].entries()) {
    kube.put('pods', pod(`shop/job-${at}`, [containerStatus(0, ended(`${at}`, 1))]));
    kube.put('events', event(`shop/Pod/job-${at}`, 'Started'));
    const [records] = await run(2 * at + 2, release);
    assert.equal(new Set(records).size, 2 * at + 2);
    assert.equal(records.length, 2 * at + 2);
  }
});
