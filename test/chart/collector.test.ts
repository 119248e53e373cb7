// Tests the collector's objects, its topics and the data sources. test/shippers and test/e2e run its configuration.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { parse } from 'yaml';
import { BOUNDS } from '../../src/interfaces/http/bounds.ts';
import { get, spec, type Workload } from '../support/manifests.ts';
import { chartDirectory, conformityProblems, type Manifest, render, renderText } from '../support/tools.ts';
import { merged, type Values, withBareCollector } from '../support/values.ts';

const NAME = 'distributed-logger';
const GiB = 2 ** 30;
const secure = parse(await readFile(`${chartDirectory}/values-secure.yaml`, 'utf8')) as Values;

const collected = (values: Values = {}) =>
  render({ values: merged({ collector: { enabled: true } }, values) });
const fileOf = (objects: Manifest[], name: string) =>
  parse(Object.values(get(objects, 'ConfigMap', `${NAME}-${name}`).data as object)[0]);
const podOf = (objects: Manifest[]) => spec<Workload>(objects, 'DaemonSet', `${NAME}-collector`).template;
const secretsOf = (objects: Manifest[]) =>
  (podOf(objects).spec.volumes as { secret?: { secretName: string; items: { key: string }[] } }[]).flatMap(
    ({ secret }) => secret?.items.map(({ key }) => `${secret.secretName}/${key}`) ?? [],
  );

describe('the collector in the chart', () => {
  it('is valid for Kubernetes with every feature on', async () => {
    const values = merged(secure, {
      collector: {
        enabled: true,
        namespace: '123',
        tokenSecret: { name: 'token' },
        caSecret: { name: 'ca' },
      },
      monitoring: { enabled: true, datasource: { enabled: true } },
    });
    assert.deepEqual(await conformityProblems(await renderText({ values })), []);
  });

  it('mounts the loggers’ authority without their key, and the clients’ token', async () => {
    assert.deepEqual(secretsOf(await collected(secure)), [
      `${NAME}-api-tls/ca.crt`,
      `${NAME}-client-token/token`,
    ]);
  });

  it('expects lines from the nodes that get a collector', async () => {
    const expected = async (collector: Values) =>
      get(await collected({ collector }), 'ConfigMap', NAME).data.DLOG_COLLECTED_NODES;
    const affinityOf = (...nodeSelectorTerms: object[]) => ({
      nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } },
    });
    const matchExpressions = [
      { key: 'pool', operator: 'In', values: ['a', 'b'] },
      { key: 'gpu', operator: 'DoesNotExist' },
    ];
    const linux = 'kubernetes.io/os=linux';
    assert.equal(
      await expected({}),
      `${linux},eks.amazonaws.com/compute-type notin (fargate),type notin (virtual-kubelet)`,
    );
    assert.equal(
      await expected({ affinity: affinityOf({ matchExpressions }) }),
      `${linux},pool in (a,b),!gpu`,
    );
    assert.equal(await expected({ affinity: affinityOf({ matchExpressions }, { matchExpressions }) }), '');
  });

  it('tells the loggers which taints the collectors tolerate', async () => {
    const taints = async (tolerations: object[]) =>
      get(await collected({ collector: { tolerations } }), 'ConfigMap', NAME).data.DLOG_COLLECTED_TAINTS;
    assert.equal(await taints([]), 'none');
    assert.equal(
      await taints([
        { key: 'pool', value: 'a' },
        { key: 'gpu' },
        { operator: 'Exists', effect: 'NoExecute' },
      ]),
      'pool=a:*,gpu=:*,*=*:NoExecute',
    );
  });

  it('mounts the directory of Docker’s log files unless that is switched off', async () => {
    const mounted = async (collector: Values) => {
      const { volumes } = get(await collected({ collector }), 'DaemonSet', `${NAME}-collector`).spec.template
        .spec;
      return volumes.find(({ name }) => name === 'docker')?.hostPath.path;
    };
    assert.equal(await mounted({}), '/var/lib/docker/containers');
    assert.equal(await mounted({ dockerPath: '' }), undefined);
    assert.equal(await mounted({ dockerPath: '/docker', hostPath: '' }), '/docker');
  });

  it('mounts and reads the kubelet’s podLogsDir under its own path, which the warnings name', async () => {
    const objects = await collected({ collector: { podLogsDir: '/data/pods/' } });
    const { volumes, containers } = podOf(objects).spec;
    const logsIn = (list) => list.find(({ name }) => name === 'logs');
    const { logsDirectory } = JSON.parse(get(objects, 'ConfigMap', `${NAME}-collector`).data['config.json']);
    assert.deepEqual(
      [logsIn(volumes).hostPath.path, logsIn(containers[0].volumeMounts).mountPath, logsDirectory],
      Array(3).fill('/data/pods'),
    );
  });

  it('tells only a collector without state which rollout has created it', async () => {
    const sourceWith = async (collector) =>
      podOf(await collected({ collector })).spec.containers[0].env.find(
        ({ name }) => name === 'POD_GENERATION',
      )?.valueFrom.fieldRef.fieldPath;
    assert.equal(await sourceWith({ hostPath: '' }), "metadata.labels['pod-template-generation']");
    assert.equal(await sourceWith({}), undefined);
  });

  it('writes to no directory of the node without a hostPath, and keeps a named PriorityClass', async () => {
    const objects = await collected({ collector: { hostPath: '', priority: 5, priorityClassName: 'mine' } });
    const { volumes, priorityClassName } = podOf(objects).spec;
    assert.deepEqual(
      volumes.flatMap(({ hostPath }) => hostPath?.path ?? []),
      ['/var/log/pods'],
    );
    assert.equal(priorityClassName, 'mine');
    assert.ok(!objects.some(({ kind }) => kind === 'PriorityClass'));
  });

  it('fits 480 topics into a ConfigMap for kubectl apply', async () => {
    const names = Array.from({ length: 480 }, (_, at) => [`namespace-${at}`, `topic-${at}`]);
    const objects = await collected({ collector: { namespaceTopics: Object.fromEntries(names) } });
    // `kubectl apply` copies the object into an annotation.
    assert.ok(JSON.stringify(get(objects, 'ConfigMap', `${NAME}-collector`)).length < 256 * 1024);
  });

  it('refuses settings with which it could not send', async () => {
    for (const [collector, complaint] of [
      [{ namespace: 'agents', tokenSecret: { name: 'token' } }, /collector\.caSecret\.name must be set/],
      [{ namespace: 'agents', caSecret: { name: 'ca' } }, /collector\.tokenSecret\.name must be set/],
      [{ queueBytes: '1Mi' }, /collector\.queueBytes is 1Mi: expected 33554432 to/],
      [{ resources: { limits: { memory: '512m' } } }, /collector\.resources\.limits\.memory is 512m/],
      [{ clusterName: '$HOME' }, /clusterName/],
      [{ namespaceTopics: { 'team-*': 'teams' } }, /team-\*/],
    ] as const)
      await assert.rejects(collected(merged(secure, { collector })), complaint);
  });
});

describe('the collector’s topics', () => {
  const topics = async (values: Values) =>
    fileOf(await collected(merged(withBareCollector(), values)), 'topics');
  const LOG_TIME = { 'message.timestamp.type': 'LogAppendTime' };
  const keeping = (name: string, bytes: number) => ({
    name,
    settings: { ...LOG_TIME, 'retention.bytes': String(bytes) },
  });

  it('share half of a volume', async () => {
    const namespaceTopics = { a: 'teams', b: 'teams', c: 'pods' };
    assert.deepEqual(await topics({ collector: { namespaceTopics } }), [
      keeping('pods', 2 * GiB),
      keeping('teams', 2 * GiB),
    ]);
  });

  it('leave what they do not use to the namespaces’ budget, unless the user has declared a size', async () => {
    const collector = { topicPerNamespace: true, namespaceTopics: { a: 'a', b: 'b', c: 'c' } };
    const budgetWith = async (...declared: object[]) => {
      const all = await topics({ collector, logger: { topics: declared } });
      const settingsOf = (topic: string) => all.find(({ name }) => name === topic).settings;
      assert.deepEqual(settingsOf('a'), keeping('a', GiB).settings);
      return [Number(settingsOf('pods.*')['budget.bytes']), settingsOf('pods.*')['budget.yields.to']];
    };
    assert.deepEqual(await budgetWith(), [4 * GiB, 'a,b,c']);
    assert.deepEqual(await budgetWith(keeping('b', -1)), [3 * GiB, 'a,c']);
    assert.deepEqual(await budgetWith(keeping('pods', 2 * GiB)), [2 * GiB, undefined]);
    assert.deepEqual(await budgetWith({ name: 'pods.*', settings: { 'budget.bytes': 5000 } }), [
      5000,
      undefined,
    ]);
  });

  it('keep less than the half of the log’s retention at which appends are refused', async () => {
    assert.deepEqual(await topics({ logger: { retentionBytes: '5GB' } }), [keeping('pods', 2e9)]);
  });

  it('leave the retention to a bucket', async () => {
    assert.deepEqual(await topics({ bucket: { url: 's3://logs/a' } }), [
      { name: 'pods', settings: LOG_TIME },
    ]);
  });

  it('keep what logger.topics declares for them', async () => {
    const own = { name: 'b', settings: { 'retention.bytes': -1 } };
    const logger = { topics: ['orders', 'a', own, { name: 'pods', settings: { 'retention.ms': '7d' } }] };
    assert.deepEqual(await topics({ logger, collector: { namespaceTopics: { a: 'a', b: 'b', c: 'c' } } }), [
      'orders',
      keeping('a', GiB),
      { name: 'b', settings: { ...LOG_TIME, ...own.settings } },
      { name: 'pods', settings: { ...LOG_TIME, 'retention.ms': '7d', 'retention.bytes': String(GiB) } },
      keeping('c', GiB),
    ]);
  });
});

describe('Grafana’s data sources', () => {
  const monitoring = { datasource: { enabled: true } };

  it('are one for the default topic without the collector', async () => {
    for (const [open, credentials] of [
      [true, {}],
      [false, { basicAuthPassword: '$LOGS_TOKEN' }],
    ]) {
      const objects = await render({ values: { monitoring, api: { open } } });
      const [only, ...others] = fileOf(objects, 'datasource').datasources;
      assert.deepEqual(
        [only.type, only.url, only.secureJsonData, others],
        ['loki', `http://${NAME}.default.svc:8080`, credentials, []],
      );
    }
  });

  it('are one for each of the collector’s topics, with credentials from Grafana’s environment', async () => {
    const values = merged(secure, { monitoring, collector: { namespaceTopics: { shop: 'sales' } } });
    const [pods, sales] = fileOf(await collected(values), 'datasource').datasources;
    assert.notEqual(pods.uid, sales.uid);
    assert.deepEqual([pods.name, sales.name], [`default/${NAME}/pods`, `default/${NAME}/sales`]);
    assert.deepEqual([sales.url, sales.basicAuth], [`https://${NAME}.default.svc:8080`, true]);
    assert.ok(1000 * sales.jsonData.timeout > BOUNDS.lokiQueryMs);
    assert.equal(sales.jsonData.httpHeaderName1, 'X-Scope-OrgID');
    assert.deepEqual(sales.secureJsonData, {
      httpHeaderValue1: 'sales',
      basicAuthPassword: '$LOGS_TOKEN',
      tlsCACert: '$LOGS_CA',
    });
  });
});
