// Finds the nodes whose lines do not arrive. Each collector prints a heartbeat every minute, and sends it on from its log file.
import type { V1Node, V1Taint } from '@kubernetes/client-node';
import { type ApiClient, pagesOf } from '../../kubernetes/index.ts';
import { CONDITION_TAINTS } from '../placement/nodes.ts';

const LIST_EVERY_MS = 60_000;
/** Enough for a new node to start its collector. */
const SILENT_MS = 5 * 60_000;

interface ExpectedNode {
  readonly firstListedMs: number;
  heardMs: number | null;
}

export type NodesCheck = ReturnType<typeof nodesCheck>;

/**
 * A check that must be told the node of each stored request. Only the leader gets those.
 * `selector` and `tolerated` are DLOG_COLLECTED_NODES and DLOG_COLLECTED_TAINTS.
 */
export function nodesCheck(
  api: ApiClient | null,
  selector: string,
  leads: () => boolean,
  now: () => number,
  tolerated = '*=*:*',
) {
  let nodes = new Map<string, ExpectedNode>();
  let listedMs = Number.NEGATIVE_INFINITY;

  async function find(): Promise<string | null> {
    if (api === null || selector === '' || !leads()) {
      nodes.clear();
      listedMs = Number.NEGATIVE_INFINITY;
    } else if (now() - listedMs >= LIST_EVERY_MS) {
      listedMs = now();
      const names = await collectedNodes(api, selector, tolerated);
      nodes = new Map(
        names.map((name) => [name, nodes.get(name) ?? { firstListedMs: now(), heardMs: null }]),
      );
    }
    const silent = [...nodes]
      .filter(([, { heardMs, firstListedMs }]) => now() - (heardMs ?? firstListedMs) > SILENT_MS)
      .map(([name]) => name);
    const message = `No lines arrive from ${silent.length} of ${nodes.size} nodes: ${silent.join(', ')}`;
    return silent.length > 0 ? message : null;
  }

  function hear(name: string): void {
    const node = nodes.get(name);
    if (node) node.heardMs = now();
  }

  /** How long ago each expected node was heard; null if it was not in this leadership. */
  const silences = (): [node: string, ms: number | null][] =>
    [...nodes].map(([name, { heardMs }]) => [name, heardMs === null ? null : now() - heardMs]);

  return { code: 'node-silent', runbook: 'collector-behind.md', find, hear, silences } as const;
}

async function collectedNodes(api: ApiClient, selector: string, tolerated: string): Promise<string[]> {
  const names: string[] = [];
  for await (const { items } of pagesOf<V1Node>(api, 'nodes', selector))
    for (const { metadata, spec } of items) {
      const hasCollector = (spec?.taints ?? []).every((taint) => admitsCollector(taint, tolerated));
      if (hasCollector && metadata?.name) names.push(metadata.name);
    }
  return names;
}

function admitsCollector({ key, value = '', effect }: V1Taint, tolerated: string): boolean {
  // The taints of a node's conditions evict no pod of a DaemonSet.
  if (effect === 'PreferNoSchedule' || key.startsWith(CONDITION_TAINTS)) return true;
  return tolerated.split(',').some((toleration) => {
    const patterns = toleration.split(/[=:]/);
    return [key, value, effect].every((part, at) => patterns[at] === '*' || patterns[at] === part);
  });
}
