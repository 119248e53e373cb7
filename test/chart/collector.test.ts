// Tests the collector's objects, its topics and the data sources. test/shippers and test/e2e run its configuration.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { parse } from 'yaml';
import { COLLECTOR_MODULE } from '../../scripts/tools/index.ts';
import { BOUNDS } from '../../src/api/bounds.ts';
import { LEVEL_NAMES } from '../../src/search/fields/levels.ts';
import { get, onlyContainer, spec, type Workload } from '../support/manifests.ts';
import { chartDirectory, conformityProblems, type Manifest, render, renderText } from '../support/tools.ts';
import { merged, type Values } from '../support/values.ts';

const NAME = 'distributed-logger';
const GiB = 2 ** 30;
const HEARTBEAT = ['file_log/heartbeat:print', 'file_log/heartbeat:read'];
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

  it('runs the version that the tests build', async () => {
    const [, version] =
      /collector\/otelcol v(\S+)/.exec(await readFile(`${COLLECTOR_MODULE}/go.mod`, 'utf8')) ?? [];
    for (const image of [{}, { tag: '' }]) {
      const pod = podOf(await collected({ collector: { image } }));
      assert.equal(onlyContainer(pod).image, `otel/opentelemetry-collector-k8s:${version}`);
    }
  });

  it('knows the same names of levels as the loggers', async () => {
    const template = await readFile(`${chartDirectory}/templates/opentelemetry/_indented.tpl`, 'utf8');
    const listed = (list: string) => new RegExp(`\\$${list} := "(.+)"`).exec(template)[1].split('|');
    const known = (...levels: string[]) =>
      [...LEVEL_NAMES].flatMap(([name, level]) => (levels.includes(level) ? name.toUpperCase() : []));
    assert.deepEqual(new Set(listed('quiet')), new Set(known('trace', 'debug', 'info')));
    assert.deepEqual(new Set(listed('loud')), new Set(known('warn', 'error', 'fatal')));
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

  it('applies extraConfig to both readers of a topic', async () => {
    const extraConfig = {
      receivers: {
        'file_log/pods': { exclude: ['/var/log/pods/*/secret/*'] },
        'file_log/own': { include: ['/a'] },
      },
      service: { pipelines: { 'logs/pods': { receivers: ['file_log/pods', 'file_log/own'] } } },
    };
    const collector = { extraConfig, namespaceTopics: { shop: 'sales' } };
    const { receivers, service } = fileOf(await collected({ collector }), 'collector');
    assert.deepEqual(receivers['file_log/pods:first-lines'].exclude, ['/var/log/pods/*/secret/*']);
    assert.deepEqual(
      Object.values(service.pipelines).map((pipeline) => pipeline.receivers),
      [
        HEARTBEAT,
        ['file_log/pods', 'file_log/own', 'file_log/pods:first-lines'],
        ['file_log/sales', 'file_log/sales:first-lines'],
      ],
    );
  });

  it('walks the directories once per reader, and excludes none of the files that extraConfig includes', async () => {
    const readersOf = async (custom) => {
      const extraConfig = { receivers: { 'file_log/pods': custom } };
      const { receivers } = fileOf(await collected({ collector: { extraConfig } }), 'collector');
      return [receivers['file_log/pods'], receivers['file_log/pods:first-lines']];
    };
    for (const { include } of await readersOf({})) assert.deepEqual(include, ['/var/log/pods/*_*/*/*.log*']);
    for (const { exclude } of await readersOf({ include: ['/var/log/pods/*/*/*.log.1'] }))
      assert.equal(exclude, undefined);
  });

  it('sends the second reader’s lines only where one copy is stored', async () => {
    const [all, first] = ['file_log/pods', 'file_log/pods:first-lines'];
    const extraConfig = {
      receivers: { otlp: {}, 'file_log/own': '$FILE' },
      exporters: { debug: {}, 'otlp_http/second': { headers: [{ name: 'dlog-sender', value: 'a' }] } },
      connectors: { 'forward/loggers': {}, 'forward/a': {}, 'forward/b': {} },
      service: {
        pipelines: {
          logs: { receivers: [all, first], exporters: ['debug', 'otlp_http/second'] },
          'logs/pods': { exporters: ['forward/loggers', 'forward/a'] },
          'logs/loggers': { receivers: ['forward/loggers'], exporters: ['otlp_http/pods'] },
          'logs/a': { receivers: ['forward/a'], exporters: ['forward/b'] },
          'logs/b': { receivers: ['forward/b'], exporters: ['debug'] },
          'logs/own': { receivers: [all], exporters: ['debug'] },
        },
      },
    };
    const { receivers, service } = fileOf(await collected({ collector: { extraConfig } }), 'collector');
    const ofFirst = Object.values(service.pipelines).filter((one) => one.receivers.includes(first));
    assert.deepEqual(
      ofFirst.map(({ exporters }) => exporters),
      [['otlp_http/second'], ['forward/loggers']],
    );
    assert.deepEqual(ofFirst[1].processors, service.pipelines['logs/pods'].processors);
    assert.deepEqual([receivers.otlp, receivers['file_log/own']], [{}, '$FILE']);
  });

  it('fits 70 topics into a ConfigMap for kubectl apply, and refuses too many', async () => {
    const withTopics = async (length: number) => {
      const names = Array.from({ length }, (_, at) => [`namespace-${at}`, `topic-${at}`]);
      const collector = {
        namespaceTopics: Object.fromEntries(names),
        multiline: true,
        mask: { presets: ['passwords', 'tokens'] },
      };
      return get(await collected({ collector }), 'ConfigMap', `${NAME}-collector`);
    };
    // `kubectl apply` copies the object into an annotation.
    assert.ok(JSON.stringify(await withTopics(70)).length < 256 * 1024);

    await assert.rejects(withTopics(480), /a ConfigMap holds 1 MiB: .*collector\.namespaceTopics/);
  });

  it('gives a user’s own operators every line, as text of uncompressed files', async () => {
    const operators = [{ type: 'container' }];
    const extraConfig = { receivers: { 'file_log/pods': { operators } } };
    const { receivers } = fileOf(await collected({ collector: { extraConfig } }), 'collector');
    assert.deepEqual(Object.keys(receivers), [...HEARTBEAT, 'file_log/pods']);
    assert.deepEqual(receivers['file_log/pods'].operators, operators);
    assert.doesNotMatch(JSON.stringify(receivers), /\.gz|utf-8-raw|record_number/);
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
  const topics = async (values: Values) => fileOf(await collected(values), 'topics');
  const keeping = (name: string, bytes: number) => ({ name, settings: { 'retention.bytes': String(bytes) } });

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
    assert.deepEqual(await topics({ bucket: { url: 's3://logs/a' } }), [{ name: 'pods', settings: {} }]);
  });

  it('keep what logger.topics declares for them', async () => {
    const own = { name: 'b', settings: { 'retention.bytes': -1 } };
    const logger = { topics: ['orders', 'a', own, { name: 'pods', settings: { 'retention.ms': '7d' } }] };
    assert.deepEqual(await topics({ logger, collector: { namespaceTopics: { a: 'a', b: 'b', c: 'c' } } }), [
      'orders',
      keeping('a', GiB),
      own,
      { name: 'pods', settings: { 'retention.ms': '7d', 'retention.bytes': String(GiB) } },
      keeping('c', GiB),
    ]);
  });
});

describe('Grafana’s data sources', () => {
  const monitoring = { datasource: { enabled: true } };

  it('are one for the default topic without the collector', async () => {
    const [only, ...others] = fileOf(await render({ values: { monitoring } }), 'datasource').datasources;
    assert.deepEqual(
      [only.type, only.url, only.secureJsonData, others],
      ['loki', `http://${NAME}.default.svc:8080`, {}, []],
    );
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
