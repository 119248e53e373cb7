// The logger's service entry in Consul's catalog, for people, DNS and service discovery. The election does not depend on it.
// The wanted and the actual entry are compared on each change and every few seconds, and differences are repaired.

import { messageOf } from '../../common/errors.ts';
import { backoffMs, pause } from '../../common/lib/backoff.ts';
import type { CatalogNode, ConsulClient, ServiceEntry } from './client.ts';
import { IdentityTaken } from './errors.ts';
import { addressOf, type Identity } from './identity.ts';
import type { NodeClaim } from './node-claim.ts';
import type { CatalogEntry } from './types.ts';

const serviceName = 'distributed-logger';
const writeTimeoutMs = 1000;

export interface CatalogTimings {
  /** How often the entry is compared with the wanted one. */
  readonly resyncMs: number;
  readonly retryFirstMs: number;
  readonly retryMaxMs: number;
}

const defaultTimings: CatalogTimings = { resyncMs: 10_000, retryFirstMs: 250, retryMaxMs: 5000 };

export interface CatalogParts {
  readonly client: ConsulClient;
  readonly claim: NodeClaim;
  readonly own: Identity;
  readonly warn: (message: string) => void;
  readonly onTaken: (error: IdentityTaken) => void;
  readonly timings?: CatalogTimings | undefined;
}

export class ConsulCatalogEntry implements CatalogEntry {
  readonly #parts: CatalogParts;
  readonly #timings: CatalogTimings;
  readonly #removed = new AbortController();
  #wanted: 'leader' | 'follower' = 'follower';
  #changed = new AbortController();
  #loop: Promise<void> | null = null;
  #failing = false;

  constructor(parts: CatalogParts) {
    this.#parts = parts;
    this.#timings = parts.timings ?? defaultTimings;
  }

  set(role: 'leader' | 'follower'): void {
    if (this.#removed.signal.aborted) return;
    this.#wanted = role;
    this.#changed.abort();
    this.#loop ??= this.#keep();
  }

  /** Stops the comparison and removes node and entry. Tries once; if that fails, the entry remains. */
  async remove(): Promise<void> {
    if (this.#removed.signal.aborted) return;
    this.#removed.abort();
    this.#changed.abort();
    await this.#loop;
    try {
      await this.#parts.claim.remove();
    } catch (error) {
      this.#parts.warn(`cannot remove this logger from the Consul catalog: ${messageOf(error)}`);
    }
  }

  async #keep(): Promise<void> {
    const { resyncMs, retryFirstMs: firstMs, retryMaxMs: maxMs } = this.#timings;
    let failures = 0;
    while (!this.#removed.signal.aborted) {
      this.#changed = new AbortController();
      const agreed = await this.#mend(this.#wanted);
      failures = agreed ? 0 : failures + 1;
      const waitMs = agreed ? resyncMs : backoffMs(failures, { firstMs, maxMs });
      await pause(waitMs, this.#changed.signal);
    }
  }

  async #mend(role: 'leader' | 'follower'): Promise<boolean> {
    try {
      const node = await this.#parts.claim.verify();
      const wanted = this.#entry(role);
      if (!holds(node, wanted)) await this.#write(wanted);
      this.#failing = false;
      return true;
    } catch (error) {
      if (error instanceof IdentityTaken) this.#parts.onTaken(error);
      else if (!this.#failing)
        this.#parts.warn(
          `cannot update this logger in the Consul catalog, trying again: ${messageOf(error)}`,
        );
      this.#failing = true;
      return false;
    }
  }

  async #write(entry: ServiceEntry): Promise<void> {
    const outcome = await this.#parts.client.transact(
      [{ Service: { Verb: 'set', Node: this.#parts.claim.node, Service: entry } }],
      { operation: 'catalog_write', timeoutMs: writeTimeoutMs },
    );
    if (outcome.kind === 'rolled-back') throw new Error(outcome.errors.map(({ what }) => what).join('; '));
  }

  #entry(role: 'leader' | 'follower'): ServiceEntry {
    const { cluster, id, api } = this.#parts.own;
    const { host, port } = addressOf(api);
    return {
      ID: serviceName,
      Service: serviceName,
      Tags: [role, cluster],
      Address: host,
      Port: port,
      Meta: { cluster, id, api },
    };
  }
}

/** True if the node already has the wanted entry. */
function holds(node: CatalogNode | null, wanted: ServiceEntry): boolean {
  const found = node?.services.find(({ ID }) => ID === wanted.ID);
  if (!found) return false;
  const picked = ({ Tags, Address, Port, Meta }: ServiceEntry) =>
    JSON.stringify([[...(Tags ?? [])], Address, Port, Object.entries(Meta ?? {}).sort()]);
  return picked(found) === picked(wanted);
}
