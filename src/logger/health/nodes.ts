// Finds the nodes whose lines do not arrive. Each collector prints a heartbeat every minute, and sends it on from its log file.
import type { V1Node, V1Taint } from '@kubernetes/client-node';
import { type ApiClient, pagesOf } from '../../common/kubernetes/index.ts';
import { CONDITION_TAINTS } from '../placement/nodes.ts';

const LIST_EVERY_MS = 60_000;
/** Enough for a new node to start its collector. */
const SILENT_MS = 5 * 60_000;
/** A remote cluster lists its nodes every 15 s. One that is cut off has its own alert, and its nodes may be gone. */
const REMOTE_LIST_VALID_MS = 2 * 60_000;
/** A warning is short, and one cluster must leave room for the others. */
const REMOTE_NAMES_MAX_CHARS = 100;

/** The nodes of one cluster that should send. */
class ExpectedNodes {
  listedMs = Number.NEGATIVE_INFINITY;
  #nodes = new Map<string, { readonly firstListedMs: number; heardMs: number | null }>();

  get size(): number {
    return this.#nodes.size;
  }

  list(names: readonly string[], nowMs: number): void {
    this.#nodes = new Map(
      names.map((name) => [name, this.#nodes.get(name) ?? { firstListedMs: nowMs, heardMs: null }]),
    );
  }

  hear(name: string, nowMs: number): void {
    const node = this.#nodes.get(name);
    if (node) node.heardMs = nowMs;
  }

  silent(nowMs: number): string[] {
    return [...this.#nodes]
      .filter(([, { heardMs, firstListedMs }]) => nowMs - (heardMs ?? firstListedMs) > SILENT_MS)
      .map(([name]) => name);
  }

  /** How long ago each node was heard; null if it was not in this leadership. */
  silences(nowMs: number): [node: string, ms: number | null][] {
    return [...this.#nodes].map(([name, { heardMs }]) => [name, heardMs === null ? null : nowMs - heardMs]);
  }
}

export type NodesCheck = ReturnType<typeof nodesCheck>;
export type RemoteNodesCheck = ReturnType<typeof remoteNodesCheck>;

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
  let nodes = new ExpectedNodes();

  async function find(): Promise<string | null> {
    if (api === null || selector === '' || !leads()) nodes = new ExpectedNodes();
    else if (now() - nodes.listedMs >= LIST_EVERY_MS) {
      nodes.listedMs = now();
      const names = await collectedNodes(api, selector, tolerated);
      nodes.list(names, now());
    }
    const silent = nodes.silent(now());
    const message = `No lines arrive from ${silent.length} of ${nodes.size} nodes: ${silent.join(', ')}`;
    return silent.length > 0 ? message : null;
  }

  const hear = (name: string): void => nodes.hear(name, now());
  const silences = () => nodes.silences(now());
  return { code: 'node-silent', runbook: 'collector-behind.md', find, hear, silences } as const;
}

/** The same for remote clusters, whose pods for Events list the nodes. The cluster of a request comes from its token. */
export function remoteNodesCheck(leads: () => boolean, now: () => number) {
  const clusters = new Map<string, ExpectedNodes>();

  function find(): string | null {
    const parts: string[] = [];
    for (const [cluster, nodes] of clusters) {
      if (!leads() || now() - nodes.listedMs > REMOTE_LIST_VALID_MS) {
        clusters.delete(cluster);
        continue;
      }
      const silent = nodes.silent(now());
      const all = silent.join(', ');
      const names = all.length > REMOTE_NAMES_MAX_CHARS ? `${all.slice(0, REMOTE_NAMES_MAX_CHARS)}…` : all;
      if (silent.length > 0) parts.push(`${silent.length} of ${nodes.size} nodes of ${cluster}: ${names}`);
    }
    return parts.length > 0 ? `No lines arrive from ${parts.join('; and from ')}` : null;
  }

  function list(cluster: string, names: readonly string[]): void {
    const nodes = clusters.getOrInsertComputed(cluster, () => new ExpectedNodes());
    nodes.listedMs = now();
    nodes.list(names, now());
  }

  const hear = (cluster: string, name: string): void => clusters.get(cluster)?.hear(name, now());
  const silences = () =>
    [...clusters].flatMap(([cluster, nodes]) =>
      nodes.silences(now()).map(([node, ms]) => [cluster, node, ms] as const),
    );
  return {
    code: 'remote-node-silent',
    runbook: 'remote-cluster-silent.md',
    find,
    list,
    hear,
    silences,
  } as const;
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
