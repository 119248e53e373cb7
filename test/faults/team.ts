// A team's account that may read two namespaces: its own, and that of the printing pods. On the lab, each review of the second is slow, so
// a logger that is new to the team first answers without that namespace.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { AUDIENCE } from '../../src/common/contract/rbac.ts';
import { eventually, Namespace, run } from '../support/cluster.ts';
import { IMAGE, RECOVERY_MS } from '../support/kube-stack.ts';
import type { Arena } from './arena.ts';

/** Longer than a search waits for a review, and shorter than a logger does. */
const REVIEW_SECONDS = 4;

/** The team's own pod prints this, which moves the cursors while the other namespace is under review. */
export const TICK = 'tick';

const TICKER = {
  apiVersion: 'apps/v1',
  kind: 'ReplicaSet',
  metadata: { name: 'ticker' },
  spec: {
    selector: { matchLabels: { app: 'ticker' } },
    template: {
      metadata: { labels: { app: 'ticker' } },
      spec: {
        terminationGracePeriodSeconds: 1,
        containers: [
          {
            name: 'ticker',
            image: IMAGE,
            imagePullPolicy: 'IfNotPresent',
            args: ['-e', `setInterval(console.log, 300, '${TICK}')`],
          },
        ],
      },
    },
  },
};

/** Resolves with the team's token. */
export async function createTeam(arena: Arena, cleanup: AsyncDisposableStack): Promise<string> {
  const own = cleanup.use(await Namespace.create('team'));
  await own.apply(TICKER);
  await own.kubectl(['create', 'serviceaccount', 'reader']);
  for (const namespace of [own, arena.lines.namespace])
    await namespace.kubectl([
      'create',
      'rolebinding',
      'reader',
      '--clusterrole=view',
      `--serviceaccount=${own.name}:reader`,
    ]);
  if (arena.lab !== null)
    await delayReviews(`system:serviceaccount:${own.name}:reader`, arena.lines.namespace.name, cleanup);
  return (
    await own.kubectl(['create', 'token', 'reader', `--audience=${AUDIENCE}`, '--duration=24h'])
  ).trim();
}

/** An admission webhook that never answers holds each review until its timeout. The lab's API server runs on this machine. */
async function delayReviews(user: string, namespace: string, cleanup: AsyncDisposableStack): Promise<void> {
  let calls = 0;
  const server = createServer((socket) => {
    calls += 1;
    socket
      .on('error', () => {})
      .resume()
      .unref();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanup.defer(() => void server.close());
  const create = (object: object) =>
    run('kubectl', ['create', '--filename=-'], { input: JSON.stringify(object) });
  const expression = `object.spec.user == "${user}" && object.spec.?resourceAttributes[?"namespace"].orValue("") == "${namespace}"`;
  await create({
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: namespace },
    webhooks: [
      {
        name: 'reviews.faults.example',
        clientConfig: { url: `https://127.0.0.1:${(server.address() as AddressInfo).port}/` },
        rules: [
          {
            apiGroups: ['authorization.k8s.io'],
            apiVersions: ['v1'],
            operations: ['CREATE'],
            resources: ['subjectaccessreviews'],
          },
        ],
        matchConditions: [{ name: 'team', expression }],
        timeoutSeconds: REVIEW_SECONDS,
        failurePolicy: 'Ignore',
        sideEffects: 'None',
        admissionReviewVersions: ['v1'],
      },
    ],
  });
  cleanup.defer(
    async () => void (await run('kubectl', ['delete', 'validatingwebhookconfiguration', namespace])),
  );
  await eventually('reviews are slow', RECOVERY_MS, async () => {
    const spec = { user, resourceAttributes: { namespace, verb: 'get', resource: 'pods' } };
    await create({ apiVersion: 'authorization.k8s.io/v1', kind: 'SubjectAccessReview', spec });
    assert.ok(calls > 0, 'the API server does not call the webhook');
    return true;
  });
}
