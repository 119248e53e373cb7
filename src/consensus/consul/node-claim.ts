// The logger's external node in Consul's catalog, which holds its sessions and its service entry. The node is claimed by
// compare-and-set, so if two processes start under one name at the same time, one of them notices the other. It then asks
// the other's API whether it is alive.

import type { IncomingMessage } from 'node:http';
import { get as httpsGet } from 'node:https';
import { deadlineSignal } from '../../common/lib/deadline.ts';
import { get as httpGet } from '../../common/lib/node-http.ts';
import type { CallOptions, CatalogNode, ConsulClient } from './client.ts';
import { ConsulError, IdentityTaken, rolledBackFor } from './errors.ts';
import { type Identity, nodeEntry, nodeName, standing } from './identity.ts';

/** An attempt fails only if another process has written the node in between. */
const maxAttempts = 3;
const probeTimeoutMs = 1000;
const probeAttempts = 2;
const answerLimitBytes = 256 * 1024;

export interface NodeClaimParts {
  readonly client: ConsulClient;
  readonly own: Identity;
  readonly timeoutMs: number;
  /** Whether a logger of that identity answers at its address. */
  readonly answersAs: (other: Identity) => Promise<boolean>;
}

export class NodeClaim {
  readonly node: string;
  readonly #parts: NodeClaimParts;
  /** True once this process has had the node; see `standing`. */
  #claimed = false;
  #valid = false;
  #running: Promise<CatalogNode | null> | null = null;

  constructor(parts: NodeClaimParts) {
    this.#parts = parts;
    this.node = nodeName(parts.own);
  }

  /** Resolves once the node is ours, at once if it was at the last check. Rejects with ConsulError or IdentityTaken. */
  async ensure(): Promise<void> {
    if (!this.#valid) await this.verify();
  }

  /** Makes the next `ensure` check again. */
  forget(): void {
    this.#valid = false;
  }

  /** Reads the node, and claims it if it is not ours. Resolves with the node as read, or null if there was none. */
  verify(): Promise<CatalogNode | null> {
    this.#running ??= this.#verify().finally(() => {
      this.#running = null;
    });
    return this.#running;
  }

  /** Removes the node and everything under it, if it is still ours. This ends any open session on it. */
  async remove(): Promise<void> {
    const { client, own } = this.#parts;
    this.#valid = false;
    const node = await client.node(this.node, this.#call('catalog_read'));
    if (node === null || standing(node, own, true).kind !== 'ours') return;
    const entry = nodeEntry(own, node.modifyIndex);
    // A rollback means that another process has claimed the node, so we must not remove it.
    await client.transact([{ Node: { Verb: 'delete-cas', Node: entry } }], this.#call('catalog_write'));
  }

  async #verify(): Promise<CatalogNode | null> {
    const { client, own } = this.#parts;
    for (let attempt = 0; attempt < maxAttempts; attempt++) {
      const node = await client.node(this.node, this.#call('catalog_read'));
      const mine = await this.#judge(node);
      const entry = nodeEntry(own, node?.modifyIndex ?? 0);
      if (mine || (await this.#write(entry))) {
        this.#claimed = true;
        this.#valid = true;
        return node;
      }
    }
    throw new ConsulError('rejected', `the Consul node ${this.node} is being changed by another client`);
  }

  /** True if the node is ours already, false if it may be claimed. */
  async #judge(node: CatalogNode | null): Promise<boolean> {
    const found = standing(node, this.#parts.own, this.#claimed);
    if (found.kind === 'foreign') {
      throw this.#taken(
        `the Consul node ${this.node} does not belong to this logger: give the logger another id or cluster name`,
      );
    }
    if (found.kind === 'contested' && (await this.#parts.answersAs(found.other))) {
      const { id, cluster, uid, api } = found.other;
      throw this.#taken(
        `another logger with the id ${id} is running in cluster ${cluster} at ${api} (data directory ${uid}): give one of them another id`,
      );
    }
    return found.kind === 'ours';
  }

  #taken(message: string): IdentityTaken {
    this.#valid = false;
    return new IdentityTaken(message);
  }

  async #write(entry: ReturnType<typeof nodeEntry>): Promise<boolean> {
    const outcome = await this.#parts.client.transact(
      [{ Node: { Verb: 'cas', Node: entry } }],
      this.#call('catalog_write'),
    );
    if (outcome.kind === 'committed') return true;
    if (outcome.errors.some(({ what }) => what.includes('index is stale'))) return false;
    throw rolledBackFor(outcome.errors);
  }

  #call(operation: CallOptions['operation']): CallOptions {
    return { operation, timeoutMs: this.#parts.timeoutMs };
  }
}

/**
 * True when a logger of this cluster and id answers at its address. Only a clear yes counts: a pod that is gone answers
 * nothing, and another program may answer at its address by now. This uses Node's own client, because undici takes about
 * 15 MB of memory in every logger, and few ever ask.
 */
export async function answersAs(other: Identity): Promise<boolean> {
  for (let attempt = 0; attempt < probeAttempts; attempt++) {
    const found = await readIdentity(other.api);
    if (found !== null) return found.id === other.id && found.cluster === other.cluster;
  }
  return false;
}

/** Null if there is no answer, or not one of a logger. The caller needs no distinction. */
async function readIdentity(api: string): Promise<{ id?: unknown; cluster?: unknown } | null> {
  try {
    const signal = deadlineSignal(probeTimeoutMs);
    const response = await get(`${api}/livez`, signal);
    const text = await readBounded(response);
    const answer: unknown = response.statusCode === 200 ? JSON.parse(text) : null;
    return typeof answer === 'object' ? answer : null;
  } catch {
    return null;
  }
}

/**
 * The certificate is not verified. We send nothing secret, and a false yes only prevents this logger from starting, which anyone
 * who controls an address in Consul could do anyway.
 */
function get(url: string, signal: AbortSignal): Promise<IncomingMessage> {
  const send = url.startsWith('https:') ? httpsGet : httpGet;
  return new Promise((resolve, reject) => {
    send(url, { signal, agent: false, rejectUnauthorized: false }, resolve).on('error', reject);
  });
}

async function readBounded(body: AsyncIterable<Uint8Array>): Promise<string> {
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const chunk of body) {
    sizeBytes += chunk.length;
    if (sizeBytes > answerLimitBytes) throw new Error('the answer is too large');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}
