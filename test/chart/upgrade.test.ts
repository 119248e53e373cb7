// Compares the chart with its earlier versions: for the same values, fields that Kubernetes refuses to change
// must be equal. test/e2e/upgrade.test.ts runs the upgrade under load.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { earlierCharts } from '../support/earlier-charts.ts';
import { find, onlyContainer, spec, type Workload } from '../support/manifests.ts';
import { chartDirectory, type Manifest, manifests, runHelm } from '../support/tools.ts';

/** Fields that an API server refuses to change, by kind. */
const FIXED: Readonly<Record<string, readonly string[]>> = {
  StatefulSet: ['selector', 'serviceName', 'volumeClaimTemplates', 'podManagementPolicy'],
  Deployment: ['selector'],
  Service: ['clusterIP'],
};

/** Kubernetes adds these two fields to a claim template that lacks them, so adding them changes nothing. */
const CLAIM = { apiVersion: 'v1', kind: 'PersistentVolumeClaim' };
const fixed = (object: Manifest, field: string): unknown => {
  const value = (object.spec as Workload)[field];
  return field === 'volumeClaimTemplates'
    ? (value as object[]).map((claim) => ({ ...CLAIM, ...claim }))
    : value;
};

const template = async (chart: string, parameters: readonly string[]): Promise<Manifest[]> =>
  manifests(await runHelm(['template', 'demo', chart, '--no-hooks', ...parameters]));

for (const [name, earlier] of await earlierCharts())
  describe(`an upgrade from the chart of ${name}`, () => {
    const cases: readonly string[][] = [
      [],
      ['--set', 'logger.persistence.storageClass=fast,consul.replicas=5,monitoring.enabled=true'],
      ['--set', 'consul.enabled=false,consul.externalUrls={http://consul:8500},consul.tokenSecret.name=acl'],
      ['--set', 'fullnameOverride=audit,leaderService.type=NodePort'],
    ];
    for (const parameters of cases)
      it(`changes no immutable field and loses no object: ${parameters.join(' ') || 'no values'}`, async () => {
        const [before, after] = await Promise.all(
          [earlier, chartDirectory].map((chart) => template(chart, parameters)),
        );
        assert.ok(before && after && before.length > 8);
        for (const old of before) {
          const now = find(after, old.kind, old.metadata.name);
          assert.ok(now, `${old.kind} ${old.metadata.name} is gone`);
          assert.equal(now.apiVersion, old.apiVersion);
          for (const field of FIXED[old.kind] ?? [])
            assert.deepEqual(
              fixed(now, field),
              fixed(old, field),
              `${old.kind} ${old.metadata.name}: ${field}`,
            );
        }
      });

    it('changes nothing in Consul’s pods but their scripts, /tmp and how they rejoin, if Consul’s version stays the same', async () => {
      const [before, after] = await Promise.all(
        [earlier, chartDirectory].map((chart) => template(chart, ['--set', 'consul.image.tag=1.19.2'])),
      );
      const pod = (objects: readonly Manifest[] = []) =>
        spec<Workload>(objects, 'StatefulSet', 'demo-distributed-logger-consul').template;
      for (const template of [pod(before), pod(after)]) {
        const container = onlyContainer(template);
        Object.assign(container, { command: null, lifecycle: null });
        // The command now names that folder's files.
        container.args = container.args.filter((word) => word !== '-config-dir=/consul/config');
        container.env = container.env.filter(({ name }) => name !== 'POD_NAMESPACE');
        container.readinessProbe.exec = null;
        container.volumeMounts = container.volumeMounts.filter(({ mountPath }) => mountPath !== '/tmp');
        template.spec.volumes = template.spec.volumes.filter(({ name }) => name !== 'temporary');
        template.spec.initContainers = template.spec.initContainers?.find(
          ({ name }) => name !== 'create-tmp',
        );
        for (const key of ['checksum/config', 'kubectl.kubernetes.io/default-container'])
          delete template.metadata.annotations[key];
      }
      const config = (objects) => ({
        ...JSON.parse(find(objects, 'ConfigMap', 'demo-distributed-logger-consul').data['server.json']),
        retry_join: null,
        reconnect_timeout: null,
      });
      assert.deepEqual(config(after), config(before));
      assert.deepEqual(pod(after), pod(before));
    });
  });
