// On the README's install with a real Alertmanager: what is down alerts, although Kubernetes has marked or deleted its pods.
import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Lab } from '../faults/lab.ts';
import { startAlertmanager } from '../support/alertmanager.ts';
import { eventually, Namespace } from '../support/cluster.ts';
import { S3_HOST as HOST } from '../support/kube-bucket.ts';
import { installForPods } from '../support/kube-pods-install.ts';
import { RECOVERY_MS, type Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { scriptPod } from './pods/install.ts';

/** Kubernetes notices a dead node within a minute, and marks its pods five minutes later. */
const MARKED_MS = 10 * 60_000;
/** Two rounds of the sender, and Alertmanager's group_wait. */
const NOTIFIED_MS = 100_000;

function workload(kind: string, name: string, replicas: number, more: object) {
  const labels = { app: name };
  const { spec } = scriptPod(name, 'setInterval(() => console.log("serving"), 5000)', {
    restartPolicy: 'Always',
  });
  // Without a grace period, Kubernetes would remove a pod without waiting for its node.
  const template = { metadata: { labels }, spec: { ...spec, terminationGracePeriodSeconds: 30, ...more } };
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name },
    spec: { replicas, selector: { matchLabels: labels }, template },
  };
}

describe('alerts on what is down', { skip: !process.env.LAB && 'only the lab can kill a node' }, () => {
  const cleanup = new AsyncDisposableStack();
  const step = storySteps(() => stack.namespace.diagnose());
  let stack: Stack;
  let shop: Namespace;
  let alertmanager: Awaited<ReturnType<typeof startAlertmanager>>;
  const notifications = () =>
    alertmanager.notified
      .filter(({ labels }) => labels.namespace === shop.name)
      .map(({ labels, status }) => `${labels.workload} ${labels.severity} ${status}`);
  const notifies = (text: string) =>
    eventually(text, RECOVERY_MS, async () => notifications().includes(text) || undefined);

  before(async () => {
    const folder = cleanup.use(await mkdtempDisposable(join(tmpdir(), 'distributed-logger-alerts-')));
    const route = { group_wait: '30s', group_interval: '10s' };
    alertmanager = await startAlertmanager({ after: (end) => cleanup.defer(end) }, folder.path, {
      host: HOST,
      route,
    });
    const alerts = { alertmanagers: [`http://${alertmanager.address}`] };
    stack = await installForPods('values-pods.yaml', { alerts }, cleanup);
    shop = cleanup.use(await Namespace.create('shop'));
  });
  after(async () => {
    console.log(
      alertmanager.notified
        .map(({ status, labels, annotations }) => `${status} ${labels.alertname}: ${annotations.summary}`)
        .join('\n'),
    );
    await cleanup.disposeAsync();
  });

  step('a Job that fails and is deleted at once notifies', async () => {
    const { spec } = scriptPod('migrate', 'console.error("Error: no such table"); process.exit(1)');
    await shop.apply({
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata: { name: 'migrate' },
      spec: { backoffLimit: 0, ttlSecondsAfterFinished: 0, template: { spec } },
    });
    await notifies('migrate critical firing');
    assert.equal(await shop.kubectl(['get', 'job', '--output=name']).then((text) => text.trim()), '');
  });

  step(
    'a StatefulSet on a dead node is critical until the node returns, and a Deployment is not',
    async () => {
      // The other nodes keep the watcher and the sender running.
      const needed = [
        ...(await stack.namespace.pods('distributed-logger/collects=events')),
        ...(await stack.namespace.pods('app.kubernetes.io/component=alerts')),
      ];
      assert.equal(needed.length, 2);
      const { node } = (await stack.loggers()).findLast((one) =>
        needed.every(({ spec }) => spec.nodeName !== one.node),
      );
      await shop.apply(
        workload('StatefulSet', 'db', 1, { nodeSelector: { 'kubernetes.io/hostname': node } }),
      );
      const spread = {
        maxSkew: 1,
        topologyKey: 'kubernetes.io/hostname',
        whenUnsatisfiable: 'ScheduleAnyway',
      };
      const topologySpreadConstraints = [{ ...spread, labelSelector: { matchLabels: { app: 'web' } } }];
      await shop.apply(workload('Deployment', 'web', 6, { topologySpreadConstraints }));
      for (const name of ['statefulset/db', 'deployment/web'])
        await shop.kubectl(['rollout', 'status', name, '--timeout=3m']);
      assert.ok((await shop.pods('app=web')).some(({ spec }) => spec.nodeName === node));

      const lab = Lab.fromEnvironment();
      await lab.node('kill', node);
      try {
        await eventually('the pod is marked for deletion', MARKED_MS, async () => {
          await sleep(5000);
          return (await shop.get('pod', 'db-0')).metadata.deletionTimestamp;
        });
        await notifies('db critical firing');
        await sleep(NOTIFIED_MS);
        assert.deepEqual(
          notifications().filter((one) => !one.startsWith('migrate')),
          ['db critical firing'],
        );
      } finally {
        await lab.node('start', node);
      }
      await notifies('db critical resolved');
    },
  );
});
