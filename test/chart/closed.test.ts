// Every install is closed unless a value opens it. running.test.ts has the upgrade of an open one.
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { describe, it } from 'node:test';
import { loggerSettings, readConfig } from '../../src/common/config.ts';
import { environment, find, get, onlyContainer, pods } from '../support/manifests.ts';
import { lastRelease } from '../support/releases.ts';
import { chartDirectory, kustomize, type Manifest, manifests, render, runHelm } from '../support/tools.ts';
import { OPEN, type Values } from '../support/values.ts';
import { jobOf, secretsOf } from './secrets-job.ts';

const NAME = 'distributed-logger';
const COLLECTOR = { collector: { enabled: true } };
const OPEN_API = { api: { open: true } };
const CLOSED = { api: true, replication: true, consulTls: true, consulAcl: true, gossip: true };

const template = (chart: string, ...parameters: string[]): Promise<string> =>
  runHelm(['template', NAME, chart, '--namespace=logs', ...parameters]);
const settingsOf = (objects: Manifest[]) => get(objects, 'ConfigMap', NAME).data;

function protectionsOf(objects: Manifest[]) {
  const settings = settingsOf(objects);
  const consul = JSON.parse(get(objects, 'ConfigMap', `${NAME}-consul`).data['server.json']);
  return {
    api: 'DLOG_API_TOKENS_DIR' in settings,
    replication: 'DLOG_PEER_TLS_CA_FILE' in settings,
    consulTls: consul.tls?.defaults.verify_incoming === true,
    consulAcl: consul.acl?.default_policy === 'deny',
    gossip: JSON.stringify(get(objects, 'StatefulSet', `${NAME}-consul`)).includes('-encrypt='),
  };
}

/** A pod cannot start without a Secret that it mounts, and the Job must be allowed to read each that it plans. */
function assertGeneratesWhatPodsUse(objects: Manifest[], namespace: string): void {
  const { secrets, directory } = jobOf(objects, namespace).plan;
  const planned = [...secrets, directory ?? []].flat().map(({ name }) => name);
  const used = JSON.stringify(pods(objects)).match(/[\w-]+-generated-[\w-]+/g);
  for (const name of used) assert.ok(planned.includes(name), name);
  const { rules } = get(objects, 'Role', `${NAME}-secrets`);
  assert.deepEqual(rules.flatMap(({ resourceNames = [] }) => resourceNames).sort(), planned.sort());
}

describe('an install without values', () => {
  it('is closed', async () => {
    const objects = await render();
    assert.deepEqual(protectionsOf(objects), CLOSED);
    assertGeneratesWhatPodsUse(objects, 'default');
  });

  it('renders the same objects every time, and none of them is a Secret or cluster-wide', async () => {
    const text = await template(chartDirectory);
    assert.equal(await template(chartDirectory), text);
    assert.equal(await template(chartDirectory, '--is-upgrade'), text);
    for (const { kind, metadata } of manifests(text)) {
      assert.doesNotMatch(kind, /^(Secret|Cluster.*|PriorityClass)$/);
      assert.equal(metadata.namespace, 'logs', `${kind}/${metadata.name}`);
    }
  });

  it('tells dlog --kube which Secret has its token', async () => {
    const { annotations } = get(await render(), 'StatefulSet', NAME).spec.template.metadata;
    assert.equal(annotations['distributed-logger/token-secret'], `${NAME}-generated-admin-token`);
  });
});

describe('the values that open an install', () => {
  it('api.open opens only the API', async () => {
    for (const values of [OPEN_API, { ...OPEN_API, ...COLLECTOR }]) {
      const objects = await render({ values });
      assert.deepEqual(protectionsOf(objects), { ...CLOSED, api: false });
      assertGeneratesWhatPodsUse(objects, 'default');
      assert.ok(jobOf(objects, 'default').plan.secrets.every(({ grants }) => grants === undefined));
    }
  });

  it('api.open is refused beside values that need tokens', async () => {
    for (const [api, complaint] of [
      [{ tokens: { secretName: 'mine' } }, /api\.open contradicts api\.tokens\.secretName/],
      [{ tokens: { forMetrics: true } }, /needs an API that requires tokens/],
      [{ kubernetesAccess: true }, /remove api\.open/],
    ] as const) {
      await assert.rejects(render({ values: { api: { ...api, open: true } } }), complaint);
      await render({ values: { api } });
    }
  });

  it('secrets.generate=false opens everything, and runs no Job', async () => {
    const objects = await render({ values: OPEN });
    assert.ok(!Object.values(protectionsOf(objects)).includes(true));
    assert.equal(find(objects, 'Job', `${NAME}-secrets`), undefined);
  });
});

describe('collector.enabled alone', () => {
  const alone = () => template(chartDirectory, '--set=collector.enabled=true');

  it('equals values-pods.yaml, also that of the last release', async () => {
    for (const chart of [chartDirectory, (await lastRelease()).chart])
      assert.equal(await template(chartDirectory, `--values=${chart}/values-pods.yaml`), await alone());
  });

  it('gives the objects, settings and topics that the last release had with that file', async () => {
    const { chart } = await lastRelease();
    const before = manifests(await template(chart, `--values=${chart}/values-pods.yaml`));
    const after = manifests(await alone());
    for (const { kind, metadata } of before) get(after, kind, metadata.name);
    assert.partialDeepStrictEqual(settingsOf(after), settingsOf(before));
    for (const part of ['collector', 'events', 'topics']) {
      const fileIn = (objects) =>
        JSON.parse(Object.values<string>(get(objects, 'ConfigMap', `${NAME}-${part}`).data)[0]);
      assert.partialDeepStrictEqual(fileIn(after), fileIn(before));
    }
  });

  it('turns on RBAC and the audit, if the API needs tokens and no value says otherwise', async () => {
    const ownTokens = { tokens: { secretName: 'mine', clientSecret: { name: 'client' } } };
    const cases: [Values, string[]][] = [
      [{}, []],
      [COLLECTOR, ['KUBERNETES_ACCESS', 'AUDIT']],
      [{ ...COLLECTOR, ...OPEN, api: ownTokens }, ['KUBERNETES_ACCESS', 'AUDIT']],
      [{ ...COLLECTOR, ...OPEN }, []],
      [{ ...COLLECTOR, ...OPEN_API }, []],
      [{ ...COLLECTOR, api: { audit: false } }, ['KUBERNETES_ACCESS']],
      [{ ...COLLECTOR, api: { kubernetesAccess: false } }, ['AUDIT']],
      [{ api: { kubernetesAccess: true } }, ['KUBERNETES_ACCESS']],
      [{ api: { open: true, audit: true } }, ['AUDIT']],
    ];
    for (const [values, expected] of cases) {
      const settings = settingsOf(await render({ values }));
      const on = ['KUBERNETES_ACCESS', 'AUDIT'].filter((name) => settings[`DLOG_${name}`] === 'true');
      assert.deepEqual(on, expected, JSON.stringify(values));
    }
  });
});

describe('k8s/base', async () => {
  const objects = manifests(await kustomize('k8s/base'));

  it('is closed, and has the Job, which Argo CD runs before it changes anything', () => {
    assert.deepEqual(protectionsOf(objects), CLOSED);
    assertGeneratesWhatPodsUse(objects, 'shop');
    const waves = ['ServiceAccount', 'Role', 'RoleBinding', 'Job'].map((kind) => {
      const { annotations } = get(objects, kind, `${NAME}-secrets`).metadata;
      assert.equal(annotations['argocd.argoproj.io/hook'], 'PreSync');
      return annotations['argocd.argoproj.io/sync-wave'];
    });
    assert.deepEqual(waves, ['-2', '-2', '-1', '0']);
  });

  it('works in any namespace: its certificates have the names that the pods call there', async () => {
    const fields = { 'metadata.name': `${NAME}-0`, 'metadata.namespace': 'shop', 'status.podIP': '10.0.0.1' };
    const seenBy = (kind: string, name: string) =>
      environment(objects, onlyContainer(get(objects, kind, name).spec.template), fields);
    const secrets = await secretsOf(jobOf(objects, 'shop').plan);
    for (const name of secrets.keys()) assert.match(name, /^shop\//);
    const assertNames = (purpose: string, urls: readonly string[]): void => {
      const certificate = new X509Certificate(secrets.get(`shop/${NAME}-generated-${purpose}`)['tls.crt']);
      for (const url of urls) assert.ok(certificate.checkHost(new URL(url).hostname), url);
    };
    const { peerAddress, peers, consulUrls } = readConfig(loggerSettings, seenBy('StatefulSet', NAME));
    assertNames(
      'peer-tls',
      [peerAddress, ...peers.map(({ peer }) => peer)].map((peer) => `tls://${peer}`),
    );
    assertNames('consul-tls', [...consulUrls, ...seenBy('Deployment', `${NAME}-acl`).CONSUL_URLS.split(',')]);
    const others = objects.filter(({ kind }) => kind !== 'ConfigMap');
    assert.doesNotMatch(JSON.stringify([others, seenBy('StatefulSet', NAME)]), /\.default\.svc|"default"/);
  });
});
