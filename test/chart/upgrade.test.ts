// Compares the chart with that of the last release. For the same values, fields that Kubernetes refuses to change must be equal, and
// the collector must find its state. test/e2e/upgrade.test.ts runs the upgrade under load.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { find, get } from '../support/manifests.ts';
import { lastRelease } from '../support/releases.ts';
import { chartDirectory, type Manifest, manifests, runHelm } from '../support/tools.ts';

const NAME = 'demo-distributed-logger';
const { chart: last } = await lastRelease();

/** Fields that an API server refuses to change, by kind. */
const FIXED: Readonly<Record<string, readonly string[]>> = {
  StatefulSet: ['selector', 'serviceName', 'volumeClaimTemplates', 'podManagementPolicy'],
  Deployment: ['selector'],
  DaemonSet: ['selector'],
  Service: ['clusterIP'],
  RoleBinding: ['roleRef'],
  ClusterRoleBinding: ['roleRef'],
  PriorityClass: ['value'],
};

const template = async (chart: string, parameters: readonly string[]): Promise<Manifest[]> =>
  manifests(await runHelm(['template', 'demo', chart, '--no-hooks', ...parameters]));

function assertReplaceable(before: readonly Manifest[], after: readonly Manifest[]): void {
  assert.ok(before.length > 8);
  for (const old of before) {
    const now = get(after, old.kind, old.metadata.name);
    assert.equal(now.apiVersion, old.apiVersion);
    for (const field of FIXED[old.kind] ?? [])
      assert.deepEqual(
        (now.spec ?? now)[field],
        (old.spec ?? old)[field],
        `${old.kind} ${old.metadata.name}: ${field}`,
      );
  }
}

const file = (name: string): string => `--values=${last}/${name}`;
const PODS = [file('values-pods.yaml')];
const REMOTE = [
  file('values-remote.yaml'),
  '--set=collector.endpoint=https://logs.test,collector.clusterName=prod,collector.tokenSecret.name=token',
];

describe('an upgrade from the last release', () => {
  for (const parameters of [
    [],
    ['--set=logger.persistence.storageClass=fast,consul.replicas=5,monitoring.enabled=true'],
    ['--set=consul.enabled=false,consul.externalUrls={http://consul:8500},consul.tokenSecret.name=acl'],
    ['--set=fullnameOverride=audit,leaderService.type=NodePort'],
    PODS,
    REMOTE,
    [file('values-one-node.yaml')],
    [file('values-secure.yaml')],
    ['--set=secrets.generate=false'],
    [...PODS, '--set=collector.builtin=true'],
    [file('values.yaml')],
    [file('values.yaml'), ...PODS],
  ])
    it(`changes no immutable field and loses no object: ${parameters.join(' ').replaceAll(`${last}/`, '') || 'no values'}`, async () => {
      assertReplaceable(await template(last, parameters), await template(chartDirectory, parameters));
    });

  it('keeps the runbook links of an install that sets their URL', async () => {
    const linksOf = async (chart: string) => {
      const rules =
        '--set=monitoring.rules.enabled=true,monitoring.rules.runbooks=https://runbooks.test/logs/';
      const { groups } = get(await template(chart, [rules]), 'PrometheusRule', NAME).spec;
      return new Map(groups[0].rules.map(({ alert, annotations }) => [alert, annotations.runbook_url]));
    };
    const [before, after] = [await linksOf(last), await linksOf(chartDirectory)];
    assert.ok(before.size > 30);
    for (const [alert, link] of before) assert.equal(after.get(alert), link);
  });

  it('restarts no Consul server, if Consul’s version stays the same', async () => {
    const podOf = async (chart: string, parameters: readonly string[]) =>
      get(
        await template(chart, ['--set=consul.image.tag=1.22.7', ...parameters]),
        'StatefulSet',
        `${NAME}-consul`,
      ).spec.template;
    assert.deepEqual(await podOf(chartDirectory, PODS), await podOf(last, PODS));
    const open = ['--set=secrets.generate=false'];
    assert.deepEqual(await podOf(chartDirectory, open), await podOf(last, open));
  });

  for (const [name, parameters] of Object.entries({ local: PODS, remote: REMOTE })) {
    // builtin.test.ts has the watcher's account and the rights of both.
    it(`changes only the version, the rights and two settings of a ${name} built-in collector`, async () => {
      const collectorOf = async (chart: string) => {
        const objects = (await template(chart, [...parameters, '--set=image.tag=custom']))
          .filter(({ metadata }) => metadata.labels['app.kubernetes.io/component'] === 'collector')
          .filter(({ kind }) => !/Role|ServiceAccount/.test(kind));
        for (const { kind, metadata, data, spec } of objects) {
          metadata.labels = null;
          if (data)
            data['config.json'] = data['config.json']
              .replace('  "hasWatcher": true,\n', '')
              .replace('  "rateLimits": [],\n', '');
          if (spec?.template) spec.template.metadata.annotations['checksum/config'] = null;
          if (kind === 'Deployment') spec.template.spec.serviceAccountName = null;
        }
        return objects;
      };
      const before = await collectorOf(last);
      assert.ok(find(before, 'DaemonSet', `${NAME}-collector`));
      assert.deepEqual(await collectorOf(chartDirectory), before);
    });
  }
});
