// Consul stores its management token and its gossip key on its volumes. A new value in the Secret would not revoke the old one, and a
// server with an empty volume and a new key could not join the others.
//
// The check looks at pods, not at volumes: from outside, the volumes of an open install look the same as those that were restored without
// their Secrets. In doubt, the Job continues, and the chart's consul-acl.mjs warns if Consul has other values.
import type { V1Pod } from '@kubernetes/client-node';
import type { SecretName, SecretStore } from './generate.ts';

export interface Stored {
  readonly secrets: readonly SecretName[];
  /** Selects the pods of the Consul servers. */
  readonly selector: string;
  readonly advice: string;
}

/** `kubectl apply` creates the pods together with the Job, so a pending pod may be waiting for the first value of the Secret. */
function runsWith({ metadata, spec, status }: V1Pod, secret: string): boolean {
  if (status?.phase === 'Pending' || metadata?.deletionTimestamp) return false;
  return JSON.stringify(spec).includes(`"${secret}"`);
}

/** Resolves with the reason why the upgrade must stop, or with null. */
export async function storedProblem(
  { secrets, selector, advice }: Stored,
  store: Pick<SecretStore, 'read'>,
  listPods: (selector: string) => Promise<readonly V1Pod[]>,
): Promise<string | null> {
  for (const secret of secrets) {
    if ((await store.read(secret)) !== null) continue;
    const servers = await listPods(selector);
    if (servers.some((pod) => runsWith(pod, secret.name))) return `The Secret ${secret.name} ${advice}`;
  }
  return null;
}
