// Finds the nodes whose lines do not arrive. Each collector prints a heartbeat every minute, and sends it on from its log file.
import type { KubernetesObject } from '@kubernetes/client-node';
import { type ApiClient, pagesOf } from '../../kubernetes/index.ts';

const LIST_EVERY_MS = 60_000;
/** Enough for a new node to start its collector. */
const SILENT_MS = 5 * 60_000;

/** A check that must be told the node of each stored request. Only the leader gets those. */
export function nodesCheck(api: ApiClient | null, selector: string, leads: () => boolean, now: () => number) {
  /** When each listed node was last heard, or first listed. */
  let heardMs = new Map<string, number>();
  let listedMs = Number.NEGATIVE_INFINITY;
  async function find(): Promise<string | null> {
    if (api === null || selector === '' || !leads()) heardMs.clear();
    else if (now() - listedMs >= LIST_EVERY_MS) {
      listedMs = now();
      const names: string[] = [];
      for await (const { items } of pagesOf<KubernetesObject>(api, 'nodes', selector))
        names.push(...items.flatMap(({ metadata }) => metadata?.name ?? []));
      heardMs = new Map(names.map((name) => [name, heardMs.get(name) ?? now()]));
    }
    const silent = [...heardMs].filter(([, ms]) => now() - ms > SILENT_MS).map(([name]) => name);
    const message = `No lines arrive from ${silent.length} of ${heardMs.size} nodes: ${silent.join(', ')}`;
    return silent.length > 0 ? message : null;
  }
  const hear = (node: string): void => void (heardMs.has(node) && heardMs.set(node, now()));
  return { code: 'node-silent', runbook: 'collector-behind.md', find, hear } as const;
}
