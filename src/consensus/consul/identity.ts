// The identity of a logger in Consul's catalog, and how to distinguish a restarted logger from a second one with the same
// name. These are pure functions of what was read; node-claim.ts makes the calls.
//
// The node's meta holds the data directory's uid, a token of the process and its API address. A node under our name is
//   ours       it has this process's token;
//   free       there is none, or it is from an earlier run of this logger: it has our uid and this process has not claimed it
//              yet (only one process at a time can use the data directory), or our API address, which only we can answer on;
//   foreign    no logger of this cluster and id wrote it: a Consul agent's node, or "a" + "b-c" against "a-b" + "c";
//   contested  another process of the same name wrote it; ask its API whether it is alive.

import type { CatalogNode, NodeEntry } from './client.ts';

export interface Identity {
  readonly cluster: string;
  readonly id: string;
  /** Of the data directory. */
  readonly uid: string;
  /** New at each start of the process. */
  readonly process: string;
  /** Base URL of the HTTP API. */
  readonly api: string;
}

export type Standing =
  { readonly kind: 'ours' | 'free' | 'foreign' } | { readonly kind: 'contested'; readonly other: Identity };

export const nodeName = ({ cluster, id }: Pick<Identity, 'cluster' | 'id'>): string => `${cluster}-${id}`;

/** `external-*` is how Consul's own tools mark nodes without an agent; nothing probes them. */
const metaOf = (own: Identity): Record<string, string> => ({
  'external-node': 'true',
  'external-probe': 'false',
  'distributed-logger-cluster': own.cluster,
  'distributed-logger-id': own.id,
  'distributed-logger-uid': own.uid,
  'distributed-logger-process': own.process,
  'distributed-logger-api': own.api,
});

export const nodeEntry = (own: Identity, modifyIndex: number): NodeEntry => ({
  Node: nodeName(own),
  Address: addressOf(own.api).host,
  Meta: metaOf(own),
  ModifyIndex: modifyIndex,
});

/** Host (an IPv6 address without its brackets) and port of a base URL. */
export function addressOf(api: string): { host: string; port: number } {
  const { hostname, port, protocol } = new URL(api);
  const defaultPort = protocol === 'https:' ? 443 : 80;
  return { host: hostname.replace(/^\[|\]$/g, ''), port: port === '' ? defaultPort : Number(port) };
}

/** `claimed`: this process has had the node before. Then a node with another token is not ours, even with our uid. */
export function standing(node: CatalogNode | null, own: Identity, claimed: boolean): Standing {
  if (node === null) return { kind: 'free' };
  const other = identityIn(node);
  if (other === null || other.cluster !== own.cluster || other.id !== own.id) return { kind: 'foreign' };
  if (other.process === own.process) return { kind: 'ours' };
  if (other.uid === own.uid && !claimed) return { kind: 'free' };
  if (other.api === own.api) return { kind: 'free' };
  return { kind: 'contested', other };
}

function identityIn({ meta }: CatalogNode): Identity | null {
  const field = (name: string): string => meta[`distributed-logger-${name}`] ?? '';
  const identity = {
    cluster: field('cluster'),
    id: field('id'),
    uid: field('uid'),
    process: field('process'),
    api: field('api'),
  };
  return Object.values(identity).includes('') ? null : identity;
}
