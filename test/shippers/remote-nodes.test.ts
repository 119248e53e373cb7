// The pod for Events of values-remote.yaml lists its cluster's nodes to real loggers. The unit tests and the alert's cases cover the waits.
import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { REMOTE_NODES_MAX } from '../../src/common/limits.ts';
import { send } from '../support/api.ts';
import { localPod } from '../support/collector-pod.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { collectedRequest } from '../support/ingest.ts';
import { KubeObjects, pod } from '../support/kube-objects.ts';
import { Loggers } from '../support/loggers.ts';
import { PodStory, storyRequestOf } from '../support/pod-story.ts';
import { chartDirectory, render } from '../support/tools.ts';
import { merged } from '../support/values.ts';
import { directoryOf } from './shipping.ts';

const consul = sharedConsul();
const tokenOf = (name: string): string => `token-of-${name}-0123456789`;
const as = (name: string) => ({ authorization: `Bearer ${tokenOf(name)}` });
const collectorOn = (nodeName: string, namespace = 'default') =>
  pod(`${namespace}/on-${nodeName}`, [], {
    owner: 'DaemonSet/distributed-logger-collector',
    spec: { nodeName },
  });

async function startCentral(t) {
  const directory = await directoryOf(t);
  const [local, remote] = [join(directory, 'local'), join(directory, 'remote')];
  for (const path of [local, remote]) await mkdir(path);
  for (const role of ['read', 'produce']) await writeFile(join(local, role), tokenOf(role));
  for (const name of ['prod', 'staging']) await writeFile(join(remote, name), tokenOf(name));
  const environment = {
    DLOG_API_TOKENS_DIR: local,
    DLOG_REMOTE_TOKENS_DIR: remote,
    DLOG_TOPICS: 'remote-pods.prod,remote-pods.staging',
  };
  const access = { token: tokenOf('read') };
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, environment, access });
  const leader = await loggers.inSync();
  const hasTopics = async () => (await get(leader.api, '/api/v1/topics')).includes('remote-pods.staging');
  await eventually('the topics exist', hasTopics);
  return { loggers, leader };
}

async function startEventsPod(t, kube: KubeObjects, endpoint: string) {
  const directory = await directoryOf(t);
  const KUBECONFIG = join(directory, 'kubeconfig');
  await writeFile(KUBECONFIG, kube.kubeConfig());
  await writeFile(join(directory, 'token'), tokenOf('prod'));
  const placeholder = 'https://central.invalid';
  const collector = {
    endpoint: placeholder,
    clusterName: 'prod',
    tokenSecret: { name: 'token' },
  };
  const file = parse(await readFile(`${chartDirectory}/values-remote.yaml`, 'utf8'));
  const place = { directory, environment: { KUBECONFIG } };
  const events = await localPod(await render({ values: merged(file, { collector }) }), 'events', place);
  await writeFile(
    events.configFile,
    (await readFile(events.configFile, 'utf8')).replace(placeholder, endpoint),
  );
  t.after(() => events.stop('SIGKILL'));
  events.start();
}

const get = async (api: string, path: string) => (await send(api + path, { headers: as('read') })).text;

/** The labels of each series, and whether it has been heard. */
async function heard(api: string, what: 'node' | 'cluster'): Promise<string[]> {
  const series = new RegExp(`^distributed_logger_remote_${what}_heard\\w+{(.*)} (\\S+)`, 'gm');
  return Array.from(
    (await get(api, '/metrics')).matchAll(series),
    ([, labels, seconds]) =>
      `${labels.replaceAll(/\w+=|"/g, '')} ${Number(seconds) > 0 ? 'heard' : 'silent'}`,
  ).sort();
}

function post(api: string, cluster: string, query: string, nodes: string[], more = {}) {
  const resourceOf = (node: string) => ({ 'dlog.heartbeat': 'true', 'k8s.node.name': node });
  const body = collectedRequest(nodes.map((node) => ({ resource: resourceOf(node), nanos: 1n, line: '' })));
  const topic = `remote-pods.${cluster}.{namespace}`;
  const headers = { ...as(cluster), 'content-type': 'application/json', 'dlog-topic': topic, ...more };
  return send(`${api}/v1/logs${query}`, { headers, body });
}

test('the leader expects the nodes that a remote cluster lists', async (t) => {
  const { loggers, leader } = await startCentral(t);
  const follower = loggers.all.find((one) => one !== leader);
  using kube = await KubeObjects.start();
  const matchFields = [{ key: 'metadata.name', operator: 'In', values: ['full'] }];
  const required = { nodeSelectorTerms: [{ matchFields }] };
  const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: required } };
  for (const node of ['a', 'b', 'c']) kube.put('pods', collectorOn(node));
  kube.put('pods', { ...collectorOn('full'), spec: { affinity } });
  kube.put('pods', collectorOn('of-another-release', 'other'));
  await startEventsPod(t, kube, follower.api);
  const shows = (api: string, expected: string[]) =>
    eventually(`the nodes are ${expected}`, async () => `${await heard(api, 'node')}` === `${expected}`);

  await shows(leader.api, ['prod,a silent', 'prod,b silent', 'prod,c silent', 'prod,full silent']);
  assert.deepEqual(
    await heard(leader.api, 'cluster'),
    ['prod silent', 'staging silent'],
    'a list is no heartbeat',
  );

  await post(follower.api, 'prod', '', ['a'], { 'dlog-node': 'a' });
  await post(follower.api, 'staging', '?nodes=true', ['b', 'No <name>']);
  await post(follower.api, 'staging', '', ['b'], { 'dlog-node': 'b' });
  const tooMany = Array.from({ length: REMOTE_NODES_MAX + 1 }, (_, at) => `node-${at}`);
  const refusals = [
    await post(follower.api, 'staging', '?nodes=true', tooMany),
    await post(follower.api, 'staging', '?nodes=true', [], { 'dlog-topic': 'remote-pods.prod.{namespace}' }),
    await post(follower.api, 'prod', '?nodes=true', [], as('produce')),
  ];
  assert.deepEqual(
    refusals.map(({ status }) => status),
    [400, 403, 400],
  );
  await shows(leader.api, [
    'prod,a heard',
    'prod,b silent',
    'prod,c silent',
    'prod,full silent',
    'staging,b heard',
  ]);

  kube.compact(() => kube.put('pods', collectorOn('c'), 'DELETED'));
  await leader.kill();
  const next = await eventually('another logger leads', async () => {
    for (const one of loggers.all.filter((other) => other !== leader))
      if (/^distributed_logger_is_leader\S* 1/m.test(await get(one.api, '/metrics'))) return one;
  });
  await shows(next.api, ['prod,a silent', 'prod,b silent', 'prod,full silent']);
});

test('a new leader does not report a recovery while a collector may still have a backlog', async (t) => {
  const { leader } = await startCentral(t);
  const story = new PodStory('cart', Date.now(), { node: 'a' }).every(
    5,
    900,
    600,
    'ERROR connection refused',
  );
  const topic = 'remote-pods.prod.{namespace}';
  const headers = {
    ...as('prod'),
    'content-type': 'application/json',
    'dlog-topic': topic,
    'dlog-node': 'a',
  };
  await send(`${leader.api}/v1/logs`, { headers, body: storyRequestOf(story.lines) });
  const listOf = async (more = '') =>
    JSON.parse(await get(leader.api, `/api/v1/search/trouble?topic=remote-pods.*${more}`));
  const { complete, checked } = await listOf();
  assert.equal(complete, false);
  assert.match(checked, /the leader is new/);
  assert.equal((await listOf('&until=1m')).complete, true);
});
