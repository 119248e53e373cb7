// The alert sender in the chart. test/e2e/alerts.test.ts installs it.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { parse } from 'yaml';
import { parseArguments } from '../../src/cli/arguments.ts';
import { find, get } from '../support/manifests.ts';
import { allows } from '../support/network-policy.ts';
import {
  chartDirectory,
  conformityProblems,
  kustomize,
  manifests,
  render,
  renderText,
} from '../support/tools.ts';
import { merged } from '../support/values.ts';

const NAME = 'distributed-logger';
const SENDER = `${NAME}-alerts`;
const valuesIn = async (file: string) => parse(await readFile(`${chartDirectory}/${file}`, 'utf8'));
const [PODS, SECURE] = [await valuesIn('values-pods.yaml'), await valuesIn('values-secure.yaml')];
const ALERTS = { alerts: { alertmanagers: ['http://alertmanager.monitoring.svc:9093'] } };
const COLLECTED = { collector: { enabled: true, events: true } };

const optionsOf = (...all) => ({
  namespace: 'logs',
  values: all.reduce((one, other) => merged(one, other), ALERTS),
});
const rendered = (...all) => render(optionsOf(...all));
const podOf = (objects) => get(objects, 'Deployment', SENDER).spec.template;
const argumentsOf = (objects): string[] => podOf(objects).spec.containers[0].args;

test('it is off by default', async () => {
  assert.doesNotMatch(await renderText({ values: PODS }), /-alerts\b/);
});

test('with values-pods.yaml one value is enough, and the sender can only read pod logs', async () => {
  const text = await renderText(
    optionsOf(PODS, { collector: { namespaceTopics: { 'kube-system': 'system' } } }),
  );
  assert.deepEqual(await conformityProblems(text), []);
  const objects = manifests(text);
  const { secrets } = JSON.parse(
    get(objects, 'Job', `${NAME}-secrets`).spec.template.spec.containers[0].args[0],
  );
  const { volumes, automountServiceAccountToken } = podOf(objects).spec;
  assert.deepEqual(
    volumes.map(({ secret }) => secrets.find(({ name }) => name === secret.secretName).grants),
    [{ 'read.chart-alerts': 'topics=pods,system,pods.*,remote-pods.* groups=chart-alerts' }],
  );
  assert.equal(automountServiceAccountToken, false);
  assert.ok(!objects.some(({ subjects }) => subjects?.some(({ name }) => name === SENDER)));
  const args = argumentsOf(objects).filter((one) => !one.includes('/secrets/'));
  const { options } = parseArguments(args.slice(1), {});
  assert.deepEqual(
    [options.topic, options.sender, options.metricsAddress],
    [['pods*', 'system*', 'remote-pods.*'], `kubernetes/logs/${NAME}`, { host: '', port: 8081 }],
  );
});

test('searches, headers and remote clusters reach the sender as they were given', async () => {
  const query = 'namespace:=shop "card: declined, twice"\n/\\$(HOME)$$/ # {a}\n';
  const alerts = {
    searches: [{ name: 'Declined', query, atLeast: 5_000_000, severity: 'critical' }],
    headers: { 'X-Scope-OrgID': '007', 'X-Team': 'a$b' },
    remoteCauses: ['edge'],
  };
  const remoteClusters = {
    prod: { budgetBytes: '100Mi' },
    twin: { budgetBytes: '100Mi', sameNamespaces: true },
  };
  const args = argumentsOf(await rendered(PODS, { alerts, remoteClusters }))
    .filter((one) => !one.includes('/secrets/'))
    // As the kubelet expands them.
    .map((one) => one.replace(/\$\$|\$\(\w+\)/g, (found) => (found === '$$' ? '$' : 'expanded')));
  assert.partialDeepStrictEqual(parseArguments(args.slice(1), {}).options, {
    search: [{ ...alerts.searches[0], query: query.trim().replace('\n', ' ') }],
    alertmanagerHeader: [
      ['x-scope-orgid', '007'],
      ['x-team', 'a$b'],
    ],
    loggers: `logs/${NAME}`,
  });
  assert.deepEqual(parseArguments(args.slice(1), {}).options.remoteCause, ['edge', 'twin']);
});

test('each file in the arguments is mounted', async () => {
  for (const login of [{ bearerTokenSecret: { name: 'bearer' } }, { basicAuthSecret: { name: 'login' } }]) {
    const alerts = { tokenSecret: { name: 'reader' }, caSecret: { name: 'ca' }, ...login };
    const { containers, volumes } = podOf(await rendered(SECURE, COLLECTED, { alerts })).spec;
    const mounted = containers[0].volumeMounts.flatMap(({ name, mountPath }) =>
      volumes.find((one) => one.name === name).secret.items.map(({ path }) => `${mountPath}/${path}`),
    );
    assert.deepEqual(
      containers[0].args
        .join(' ')
        .match(/\/secrets\S+/g)
        .sort(),
      mounted.sort(),
    );
  }
});

test('values with which it cannot work give an error that names the remedy', async () => {
  for (const [values, message] of [
    [[], /needs collector.enabled and collector.events/],
    [[{ collector: { enabled: true, events: false } }], /needs collector.enabled and collector.events/],
    [[SECURE, COLLECTED], /alerts.tokenSecret.name must be set/],
    [[SECURE, COLLECTED, { alerts: { tokenSecret: SECURE.api.tokens.clientSecret } }], /can also append/],
    [
      [PODS, { alerts: { bearerTokenSecret: { name: 'a' }, basicAuthSecret: { name: 'b' } } }],
      /cannot be used together/,
    ],
    [
      [PODS, { alerts: { searches: Array(2).fill({ name: 'A', query: 'a' }) } }],
      /two searches with the name A/,
    ],
    [[PODS, { alerts: { searches: [{ name: 'A' }] } }], /query/],
    [[PODS, { alerts: { headers: { Authorization: 'a' } } }], /use alerts.bearerTokenSecret/],
    [[PODS, { alerts: { alertmanagers: ['http://ada:secret@alertmanager'] } }], /alertmanagers/],
  ])
    await assert.rejects(rendered(...values), message);
  assert.ok(find(await rendered(COLLECTED), 'Deployment', SENDER));
});

test('a header value that YAML has read as a number is refused, because 007 would be sent as 7', async () => {
  for (const value of [7, 12_345_678])
    await assert.rejects(
      rendered(PODS, { alerts: { headers: { 'X-Scope-OrgID': value } } }),
      /alerts\.headers\.X-Scope-OrgID must be a string.*quotes/,
    );
});

test('searches are refused without an Alertmanager, which would get their alerts', async () => {
  const alerts = { searches: [{ name: 'Oom', query: 'oom' }] };
  for (const values of [{}, PODS])
    await assert.rejects(
      render({ values: { ...values, alerts } }),
      /alerts\.searches needs alerts\.alertmanagers/,
    );
  assert.match(argumentsOf(await rendered(PODS, { alerts })).join(' '), /--search=name=Oom/);
});

test('links use the external address, if there is one', async () => {
  const ingress = (hosts, tls = []) => ({ ingress: { enabled: true, hosts, tls } });
  const httpRoute = { enabled: true, parentRefs: [{ name: 'gateway' }], hostnames: ['*.test', 'route.test'] };
  for (const [values, expected] of [
    [{}, undefined],
    [ingress([{ host: '*.test' }, { host: 'logs.test', paths: ['/logs/'] }]), 'http://logs.test/logs'],
    [ingress([{ host: 'logs.a.test' }], [{ secretName: 'tls', hosts: ['*.a.test'] }]), 'https://logs.a.test'],
    [ingress([{ host: 'in.test', paths: ['/v1/logs', '/loki', '/logs/api/'] }]), undefined],
    [
      ingress([
        { host: 'in.test', paths: ['/v1/logs'] },
        { host: 'logs.test', paths: ['/api', '/'] },
      ]),
      'http://logs.test',
    ],
    [{ httpRoute }, 'https://route.test'],
    [{ httpRoute: { ...httpRoute, matches: [{ path: { value: '/v1/logs' } }] } }, undefined],
    [{ httpRoute, alerts: { externalUrl: 'http://mine.test' } }, 'http://mine.test'],
  ]) {
    const flag = argumentsOf(await rendered(PODS, values)).find((one) => one.startsWith('--external-url='));
    assert.equal(flag?.split('=')[1], expected);
  }
});

test('NetworkPolicies let it reach the loggers and Alertmanager, and let Prometheus reach it', async () => {
  const alerts = { alertmanagers: ['https://alertmanager.test'], tokenSecret: { name: 'reader' } };
  const objects = [
    ...(await rendered(SECURE, COLLECTED, { alerts })),
    ...manifests(await kustomize('k8s/monitoring')),
  ];
  const at = (namespace: string, pod = {}) => ({
    pod,
    namespace,
    namespaceLabels: { 'kubernetes.io/metadata.name': namespace },
  });
  const own = (kind: string, name: string) =>
    at('logs', get(objects, kind, name).spec.template.metadata.labels);
  const sender = own('Deployment', SENDER);
  const vmalert = get(manifests(await kustomize('docs/how-to/alerts')), 'Deployment', 'vmalert');
  const bundled = own('Deployment', `${NAME}-prometheus`);
  for (const [from, to, port, expected] of [
    [sender, own('StatefulSet', NAME), 8080, true],
    [sender, own('StatefulSet', NAME), 9090, false],
    [sender, own('StatefulSet', `${NAME}-consul`), 8501, false],
    [sender, { pod: null, namespace: '', address: '192.0.2.1' }, 443, true],
    [sender, at('monitoring'), 9093, true],
    [sender, at('shop'), 5432, false],
    [at('monitoring'), sender, 8081, true],
    [at('shop'), sender, 8081, false],
    [sender, bundled, 9093, true],
    [at('logs', vmalert.spec.template.metadata.labels), bundled, 9093, true],
    [at('logs'), bundled, 9093, false],
  ])
    assert.equal(allows(objects, 'logs', { from, to, port }), expected, `${JSON.stringify(to.pod)} ${port}`);
});

test('Prometheus scrapes it, and expects it only if it is enabled', async () => {
  const monitoring = { enabled: true, rules: { enabled: true } };
  for (const replicas of [0, 1]) {
    const objects = await rendered(
      PODS,
      { monitoring },
      replicas === 0 ? { alerts: { alertmanagers: [] } } : {},
    );
    const { rules } = get(objects, 'PrometheusRule', NAME).spec.groups[0];
    assert.ok(
      rules.find(({ alert }) => alert.endsWith('SenderDown')).expr.includes(`vector(${replicas}) > 0`),
    );
    const job = find(objects, 'PodMonitor', SENDER)?.spec.podMetricsEndpoints[0].relabelings[0].replacement;
    assert.equal(job, replicas === 0 ? undefined : SENDER);
  }
});

test('alerts.distinctNames, which upgraded installs still have, changes nothing', async () => {
  const usual = argumentsOf(await rendered(PODS));
  for (const distinctNames of [true, false, null]) {
    const values = merged(ALERTS, { ...COLLECTED, alerts: { distinctNames } });
    assert.deepEqual(argumentsOf(await rendered(PODS, values)), usual);
  }
});

test('the sender knows its loggers, and sends the causes of a remote cluster with the same namespaces', async () => {
  const remoteClusters = {
    twin: { budgetBytes: '100Mi', sameNamespaces: true },
    other: { budgetBytes: '100Mi' },
  };
  assert.deepEqual(
    argumentsOf(await rendered(PODS, { remoteClusters })).filter((one) =>
      /^--(loggers|remote-cause)=/.test(one),
    ),
    [`--loggers=logs/${NAME}`, '--remote-cause=twin'],
  );
});
