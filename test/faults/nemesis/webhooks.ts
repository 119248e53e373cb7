// Admission webhooks that delay or refuse the calls about one namespace.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Arena } from '../arena.ts';
import type { Strike } from '../fault.ts';

/** For the API server and kube-proxy to apply a change. */
export const APPLY_MS = 3000;

export const webhookOf = (namespace: string, port: number, more: object = {}) => ({
  apiVersion: 'admissionregistration.k8s.io/v1',
  kind: 'MutatingWebhookConfiguration',
  metadata: { name: namespace },
  webhooks: [
    {
      name: 'slow.faults.example',
      clientConfig: { url: `https://127.0.0.1:${port}/` },
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
      rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['UPDATE'], resources: ['pods'] }],
      failurePolicy: 'Ignore',
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
      ...more,
    },
  ],
});

/** Makes another fault while each patch of a pod is delayed. The webhook accepts connections and never answers. */
export function slowWebhook({ namespace }: Arena, timeoutSeconds: number, other: Strike): Strike {
  const server = createServer((socket) =>
    socket
      .on('error', () => {})
      .resume()
      .unref(),
  );
  return {
    ...other,
    make: async () => {
      await once(server.listen(0, '127.0.0.1'), 'listening');
      await namespace.apply(
        webhookOf(namespace.name, (server.address() as AddressInfo).port, { timeoutSeconds }),
      );
      await sleep(APPLY_MS);
      return other.make();
    },
    heal: async () => {
      server.close();
      await namespace.kubectl([
        'delete',
        'mutatingwebhookconfiguration',
        namespace.name,
        '--ignore-not-found',
      ]);
      await other.heal();
    },
  };
}
