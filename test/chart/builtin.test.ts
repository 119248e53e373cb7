// What the chart renders for the collector, and which values it rejects. test/shippers runs that configuration.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { RE2JS } from 're2js';
import { parse } from 'yaml';
import type { Settings } from '../../src/pod-logs/shipping/settings.ts';
import { adviceFor, MORE_THAN_CLASSES, ONLY_CLASSES } from '../support/excluded-lines.ts';
import { get, onlyContainer } from '../support/manifests.ts';
import { chartDirectory, conformityProblems, render, renderText } from '../support/tools.ts';
import { merged, OPEN, type Values } from '../support/values.ts';

const NAME = 'distributed-logger';
const ARM = { 'kubernetes.io/arch': 'arm64' };

const valuesIn = async (file: string, collector = {}) =>
  merged(parse(await readFile(`${chartDirectory}/${file}`, 'utf8')), {
    collector,
  });
const pods = await valuesIn('values-pods.yaml');
const secure = await valuesIn('values-secure.yaml', { enabled: true });
const remote = await valuesIn('values-remote.yaml', {
  endpoint: 'https://logs.test:8443/central/',
  clusterName: 'prod',
  tokenSecret: { name: 'token' },
});

const podsOf = (objects) => [
  get(objects, 'DaemonSet', `${NAME}-collector`).spec.template,
  get(objects, 'Deployment', `${NAME}-events`).spec.template,
];
const settingsOf = async (values: Values): Promise<Settings> =>
  JSON.parse(get(await render({ values }), 'ConfigMap', `${NAME}-collector`).data['config.json']);

describe('the built-in collector in the chart', () => {
  it('runs from our image alone', async () => {
    for (const values of [pods, remote]) {
      assert.deepEqual(await conformityProblems(await renderText({ values })), []);
      for (const pod of podsOf(await render({ values })))
        assert.match(onlyContainer(pod).image, /^distributed-logger:/);
    }
  });

  it('gets every value in its settings', async () => {
    const collector = {
      namespace: '123',
      clusterName: 'eu',
      topicPerNamespace: true,
      namespaceTopics: { shop: 'sales' },
      includeNamespaces: ['team-*'],
      excludeNamespaces: ['team-x'],
      excludeContainers: ['istio-*'],
      excludeLines: ['^$', '"GET /healthz\\b', { expression: '^\\p{Lu}+$', namespaces: ['team-*'] }],
      rateLimits: [
        { pods: 'shop/db-0', bytesPerMinute: 0 },
        { pods: 'shop/*', bytesPerMinute: '1.5Mi' },
        { pods: '*/*', bytesPerMinute: 20_000_000 },
      ],
      multiline: true,
      multilineExcludePods: ['shop/web-*'],
      mask: { presets: ['tokens'], fields: ['iban'], expressions: ['<pin>\\d+$'] },
      queueBytes: '5Gi',
      tokenSecret: { name: 'token', key: 'pods' },
      caSecret: { name: 'ca' },
    };
    const expected: Settings = {
      endpoint: `https://${NAME}-leader.default.svc:8080`,
      proxy: '',
      tokenFile: '/secrets/token/pods',
      caFile: '/secrets/api-ca/ca.crt',
      clusterName: 'eu',
      hasWatcher: true,
      topics: [
        {
          name: 'pods',
          header: 'pods.{namespace}',
          included: ['team-*'],
          excluded: ['team-x', 'shop'],
          flushMs: 1000,
        },
        { name: 'sales', header: 'sales', included: ['shop'], excluded: ['team-x'], flushMs: 200 },
      ],
      mask: collector.mask,
      metricsPort: 8888,
      logsDirectory: '/var/log/pods',
      stateDirectory: '/state',
      queueBytes: 5 * 2 ** 30,
      multiline: true,
      multilineExcludePods: ['shop/web-*'],
      excludeContainers: ['istio-*'],
      excludeLines: collector.excludeLines,
      rateLimits: [
        { pods: 'shop/db-0', bytesPerMinute: 0 },
        { pods: 'shop/*', bytesPerMinute: 1.5 * 2 ** 20 },
        { pods: '*/*', bytesPerMinute: 20_000_000 },
      ],
      namespace: '123',
      loggers: { namespace: 'default', name: NAME },
    };
    assert.deepEqual(await settingsOf(merged(secure, { collector })), expected);
  });

  it('gets empty settings for values that are unset', async () => {
    const collector = { enabled: true, flushInterval: '2500ms' };
    const empty = { mask: { presets: [] }, clusterName: '' };
    const unset = {
      mask: null,
      clusterName: null,
      excludeLines: null,
      rateLimits: null,
      proxy: null,
      resources: null,
    };
    const settings = await settingsOf({ ...OPEN, collector: { ...collector, ...unset } });
    assert.deepEqual(settings, await settingsOf({ ...OPEN, collector: { ...collector, ...empty } }));
    assert.deepEqual([settings.tokenFile, settings.caFile, settings.topics[0].flushMs], ['', '', 2500]);
  });

  it('sends from a remote cluster to the endpoint, or to the proxy that its NetworkPolicy allows', async () => {
    for (const [proxy, port] of [
      ['', 8443],
      ['http://proxy.test:3128', 3128],
      ['http://proxy.test/', 80],
    ] as const) {
      const values = merged(remote, {
        networkPolicy: { enabled: true },
        collector: { proxy, caSecret: { name: 'ca' } },
      });
      const settings = await settingsOf(values);
      assert.deepEqual(
        [settings.endpoint, settings.proxy, settings.caFile, settings.topics[0].header],
        [
          'https://logs.test:8443/central',
          proxy,
          '/secrets/endpoint-ca/ca.crt',
          'remote-pods.prod.{namespace}',
        ],
      );
      const { egress } = get(await render({ values }), 'NetworkPolicy', `${NAME}-collector`).spec;
      assert.deepEqual(egress[2], { ports: [{ port }] });
    }
  });

  it('has its alerts in a remote cluster too', async () => {
    const objects = await render({ values: merged(remote, { monitoring: { rules: { enabled: true } } }) });
    assert.deepEqual(
      get(objects, 'PrometheusRule', NAME).spec.groups[0].rules.map(({ alert }) => alert),
      ['DistributedLoggerCollectorBehind', 'DistributedLoggerCollectorLostLines'],
    );
  });

  for (const [base, collector, message] of [
    [pods, { excludeLines: ['(?<=a)b'] }, /error parsing regexp/],
    [pods, { excludeLines: ['healthz|'] }, /would drop every line/],
    [pods, { excludeLines: [{ expression: 'a|', namespaces: ['shop'] }] }, /would drop every line/],
    [pods, { excludeLines: [{ expression: 'a', namespace: 'shop' }] }, /excludeLines\/0.*namespace/],
    [pods, { excludeLines: [{ expression: 'a', namespaces: [] }] }, /excludeLines\/0\/namespaces/],
    [
      pods,
      { rateLimits: [{ pods: 'shop/*', bytesPerMinute: 1000 }] },
      /rateLimits\[0\].*shop\/\*, is 1000: expected 64Ki/,
    ],
    [pods, { rateLimits: [{ pods: 'shop/*', bytesPerMinute: '1m' }] }, /rateLimits\/0\/bytesPerMinute/],
    [pods, { rateLimits: [{ pods: 'mailer', bytesPerMinute: '1Mi' }] }, /rateLimits\/0\/pods/],
    [pods, { rateLimits: [{ pods: 'shop/*' }] }, /rateLimits\/0.*bytesPerMinute/],
    [pods, { mask: { expressions: ['a*'] } }, /matches the empty string/],
    [pods, { queueBytes: '1Mi' }, /collector\.queueBytes is 1Mi/],
    [pods, { proxy: 'http://proxy.test' }, /collector\.proxy needs collector\.endpoint/],
    [remote, { proxy: 'http://user:secret@proxy.test' }, /proxy/],
  ] as const)
    it(`rejects ${JSON.stringify(collector)}`, () =>
      assert.rejects(render({ values: merged(base, { collector }) }), message));
});

describe('the collector’s regular expressions', () => {
  const valuesWith = (expression: string) => [
    merged(pods, { collector: { excludeLines: [expression] } }),
    merged(pods, { collector: { mask: { expressions: [expression] } } }),
  ];

  it('may not exclude lines by a character class alone', async () => {
    const excluding = (excludeLines) => render({ values: merged(pods, { collector: { excludeLines } }) });
    for (const [source, spelling] of ONLY_CLASSES)
      await assert.rejects(excluding(['healthz', source]), adviceFor(source, spelling));
    await excluding(MORE_THAN_CLASSES);
  });

  it('pass if the collector can compile them', async () => {
    const expression = String.raw`(?P<a>\pL)(?P<b>\P{Nd})<a>C:\\pin\(?P<a>\Q\p{Letter}\E\p{Han}[\p{^Greek}]\p{Any}`;
    RE2JS.compile(expression);
    for (const values of valuesWith(expression)) await render({ values });
  });

  for (const [expression, message] of [
    ['(?P<key>a)|(?<key>b)', /repeats a group name/],
    ['pin=\\p{Letter}+', /does not know the class \\p\{Letter\} .* short category/],
    ['\\P{Uppercase_Letter}', /does not know the class/],
    ['\\p{greek}', /does not know the class/],
    ['\\pl', /does not know the class/],
  ] as const)
    it(`fail with ${expression}, which only Go accepts`, async () => {
      assert.throws(() => RE2JS.compile(expression));
      for (const values of valuesWith(expression)) await assert.rejects(render({ values }), message);
    });
});

describe('values from an install with the OpenTelemetry Collector', () => {
  const image = {
    repository: 'otel/opentelemetry-collector-k8s',
    tag: '0.165.0',
    pullPolicy: 'IfNotPresent',
  };
  const extraConfig = { processors: { batch: {} } };
  const mirrored = { image: { repository: 'mirror.test/otel' } };
  const small = { resources: { limits: { memory: '200M' } } };
  const withoutUser = { podSecurityContext: { runAsUser: null } };

  for (const [collector, message] of [
    [{ extraConfig }, /collector\.extraConfig .* docs\/how-to\/shippers\/otel-collector\.yaml/],
    [{ builtin: 'always', extraConfig }, /collector\.extraConfig=null/],
    [small, /memory is 200M, .* Raise the limit to 256Mi/],
    [withoutUser, /Set collector\.podSecurityContext\.runAsUser/],
  ] as const)
    it(`fail with the step for ${JSON.stringify(collector)}, unless the collector is off`, async () => {
      for (const base of [pods, remote])
        await assert.rejects(render({ values: merged(base, { collector }) }), message);
      await render({ values: { collector } });
    });

  const profile = { seccompProfile: { type: 'Localhost', localhostProfile: 'otel.json' } };
  for (const values of [
    { collector: { builtin: true, image, extraConfig: {} } },
    { collector: { builtin: null, image: null, extraConfig: null } },
    { collector: { builtin: false, ...mirrored } },
    { valuesRevision: 1 },
    { collector: { builtin: 'always', ...mirrored, ...small, ...withoutUser } },
    { collector: { resources: { limits: { memory: '256Mi' } } } },
    { collector: { ...withoutUser, hostPath: '' } },
    { collector: { ...withoutUser, containerSecurityContext: { runAsUser: 10001 } } },
    { collector: { podSecurityContext: profile } },
    { image: { pullPolicy: 'Never' } },
    { logger: { nodeSelector: ARM } },
    { imagePullSecrets: [{ name: 'registry' }], collector: { namespace: 'agents', events: false } },
  ])
    it(`install with ${JSON.stringify(values)}`, async () => {
      const objects = await render({ values: merged(pods, values) });
      const { command } = onlyContainer(get(objects, 'DaemonSet', `${NAME}-collector`).spec.template);
      assert.deepEqual(command, ['node', 'dist/collector/main.js']);
    });
});

it("the watcher has its own account, and the nodes' collectors may only read pods", async () => {
  const objects = await render({ values: pods });
  const rightsOf = ({ spec }) =>
    objects
      .filter(({ subjects }) => subjects?.some(({ name }) => name === spec.serviceAccountName))
      .flatMap(({ roleRef }) => get(objects, roleRef.kind, roleRef.name).rules)
      .map(({ verbs, resources }) => `${verbs} ${resources}`)
      .sort();
  assert.deepEqual(podsOf(objects).map(rightsOf), [
    ['get,list,watch pods'],
    [
      'get,patch configmaps',
      'list,watch deployments,statefulsets,daemonsets',
      'list,watch jobs',
      'list,watch pods,events',
    ],
  ]);
});
