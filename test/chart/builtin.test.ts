// Which collector the chart chooses, and what it renders for the built-in one. test/shippers runs that configuration.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { parse } from 'yaml';
import type { Settings } from '../../src/shipping/settings.ts';
import { get, onlyContainer } from '../support/manifests.ts';
import { chartDirectory, conformityProblems, render, renderText, runHelm } from '../support/tools.ts';
import { merged, type Values } from '../support/values.ts';

const NAME = 'distributed-logger';
const ARM = { 'kubernetes.io/arch': 'arm64' };

const valuesIn = async (file: string, collector = {}) =>
  merged(parse(await readFile(`${chartDirectory}/${file}`, 'utf8')), {
    collector,
  });
const pods = await valuesIn('values-pods.yaml');
const secure = await valuesIn('values-secure.yaml', { enabled: true, builtin: true });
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
  it('runs from our image alone, with the mounts and privileges of the OpenTelemetry Collector', async () => {
    for (const values of [pods, remote]) {
      const objects = await render({ values });
      const before = await render({ values: merged(values, { collector: { builtin: false } }) });
      const names = (all) => all.map(({ kind, metadata }) => `${kind}/${metadata.name}`);
      assert.deepEqual(names(objects), names(before));
      assert.deepEqual(await conformityProblems(await renderText({ values })), []);
      for (const [index, pod] of podsOf(objects).entries()) {
        const old = podsOf(before)[index];
        const container = onlyContainer(pod);
        assert.match(container.image, /^distributed-logger:/);
        assert.deepEqual({ ...pod.spec, containers: [] }, { ...old.spec, containers: [] });
        for (const field of ['name', 'ports', 'resources', 'securityContext', 'volumeMounts'])
          assert.deepEqual(container[field], old.spec.containers[0][field], field);
      }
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
      excludeLines: ['^$', '"GET /healthz\\b', '^\\p{Lu}+$'],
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
      namespace: '123',
      loggers: { namespace: 'default', name: NAME },
    };
    assert.deepEqual(await settingsOf(merged(secure, { collector })), expected);
  });

  it('gets empty settings for values that are unset', async () => {
    const collector = { enabled: true, builtin: true, flushInterval: '2500ms' };
    const unset = { mask: null, clusterName: null, excludeLines: null, proxy: null, resources: null };
    const settings = await settingsOf({ collector: { ...collector, ...unset } });
    assert.deepEqual(settings, await settingsOf({ collector }));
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
    [pods, { excludeLines: ['^\\p{Letter}+$'] }, /excludeLines: .* short category/],
    [pods, { excludeLines: ['(?P<a>x)|(?P<a>y)'] }, /excludeLines: .* repeats a group name/],
    [pods, { mask: { expressions: ['a*'] } }, /matches the empty text/],
    [pods, { queueBytes: '1Mi' }, /collector\.queueBytes is 1Mi/],
    [pods, { proxy: 'http://proxy.test' }, /collector\.proxy needs collector\.endpoint/],
    [remote, { proxy: 'http://user:secret@proxy.test' }, /proxy/],
    [remote, { builtin: false, proxy: 'http://proxy.test' }, /proxy needs the built-in .*builtin is false/],
    [pods, { builtin: false, excludeLines: ['a'] }, /excludeLines needs the built-in .*builtin is false/],
    [pods, { image: { tag: '1' }, excludeContainers: ['a'] }, /excludeContainers needs .*image is changed/],
    [pods, { builtin: 'always', extraConfig: { a: 1 } }, /always contradicts collector\.extraConfig/],
  ] as const)
    it(`rejects ${JSON.stringify(collector)}`, () =>
      assert.rejects(render({ values: merged(base, { collector }) }), message));
});

describe('the choice of the collector', () => {
  /** The reasons in the notes. The release must run the built-in collector exactly if there are none. */
  async function reasonsFor(values: Values): Promise<string[]> {
    const settings = Object.entries(values).map(
      ([name, value]) => `--set-json=${name}=${JSON.stringify(value)}`,
    );
    const output = await runHelm(['install', NAME, chartDirectory, '--dry-run=client', ...settings]);
    const [manifests, notes] = output.split(/^NOTES:$/m);
    const reasons =
      /OpenTelemetry Collector instead.*\n((- .*\n)+)/.exec(notes)?.[1].trim().split('\n') ?? [];
    assert.doesNotMatch(notes, /\n{3}/);
    assert.equal(manifests.includes('dist/collector/main.js'), reasons.length === 0);
    assert.equal(manifests.includes('config.json'), reasons.length === 0);
    return reasons;
  }

  const armOnly = {
    nodeAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: {
        nodeSelectorTerms: [
          { matchExpressions: [{ key: 'kubernetes.io/arch', operator: 'In', values: ['arm64'] }] },
        ],
      },
    },
  };
  const pullSecrets = { imagePullSecrets: [{ name: 'registry' }] };
  const profile = { seccompProfile: { type: 'Localhost', localhostProfile: 'otel.json' } };

  for (const [values, reason] of [
    [{ collector: { extraConfig: { processors: { batch: {} } } } }, /collector\.extraConfig is set/],
    [{ collector: { image: { repository: 'mirror.test/otel' } } }, /collector\.image is changed/],
    [{ collector: { image: { tag: '0.166.0' } } }, /collector\.image is changed/],
    [{ image: { tag: '0.10.0' } }, /image\.tag is 0\.10\.0/],
    [{ image: { tag: '0.10.0-patched' } }, /image\.tag is 0\.10\.0-patched/],
    [{ collector: { mask: { expressions: ['(?P<key>a)|(?<key>b)'] } } }, /mask\.expressions has \(\?P<key>/],
    [{ collector: { mask: { expressions: ['pin=\\p{Letter}+'] } } }, /mask\.expressions has pin=/],
    [{ image: { pullPolicy: 'Never' } }, /image\.pullPolicy is Never/],
    [{ collector: { resources: { limits: { memory: '200M' } } } }, /memory is 200M, .* needs 256Mi/],
    [{ collector: { podSecurityContext: { runAsUser: null } } }, /no runAsUser/],
    [{ collector: { podSecurityContext: profile } }, /custom seccomp or AppArmor profile/],
    [{ logger: { nodeSelector: ARM } }, /CPU architecture/],
    [{ logger: { affinity: armOnly } }, /CPU architecture/],
    [{ ...pullSecrets, collector: { namespace: 'agents', events: false } }, /imagePullSecrets/],
  ] as const)
    it(`keeps the OpenTelemetry Collector with ${JSON.stringify(values)}`, async () => {
      const reasons = await reasonsFor(merged(pods, values));
      assert.equal(reasons.length, 1);
      assert.match(reasons[0], reason);
    });

  for (const values of [
    {},
    { global: { imageRegistry: 'mirror.test' }, image: { tag: '0.11.0' }, collector: { image: { tag: '' } } },
    { collector: { resources: { limits: { memory: '256Mi' } } } },
    { collector: { mask: { expressions: ['(?P<a>\\pL)(?P<b>\\P{Nd})', '<a>C:\\\\pin<a>'] } } },
    { collector: { podSecurityContext: { seLinuxOptions: { type: 'spc_t' } } } },
    { logger: { nodeSelector: ARM }, collector: { nodeSelector: ARM } },
    { logger: { nodeSelector: ARM }, collector: { builtin: 'always' } },
    { ...pullSecrets, collector: { namespace: 'agents' } },
  ])
    it(`takes the built-in collector with ${JSON.stringify(values)}`, async () => {
      assert.deepEqual(await reasonsFor(merged(pods, values)), []);
    });

  it('is explained in a remote cluster too, where our image already runs on every node', async () => {
    assert.deepEqual(await reasonsFor(merged(remote, { image: { pullPolicy: 'Never' } })), []);
    assert.deepEqual(await reasonsFor(merged(remote, { collector: { image: { tag: '1' } } })), [
      '- collector.image is changed.',
    ]);
  });
});
