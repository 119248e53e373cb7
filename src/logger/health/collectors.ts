// Remembers when the leader last heard each collector, for the trouble list. Only collectors with a heartbeat can be missed.

import {
  blindnessText,
  CURRENT_MS,
  deservesWarning,
  type Unheard,
  type UnheardCluster,
  type Unwatched,
} from '../../common/contract/collectors.ts';
import { REMOTE_NODES_MAX } from '../../common/limits.ts';
import type { Sample } from '../../interfaces/http/index.ts';
import type { Check } from './checks.ts';

/** A node's collector sends a heartbeat every minute, and the pod for Events more often. */
const SILENT_MS = 90_000;
/** For a collector to send its backlog. */
const RETURNING_MS = 2 * 60_000;

type Pause = Pick<Unheard, 'state' | 'heardMs'>;

/** The requests of one collector. */
class Contact {
  readonly #startMs: number;
  #heardMs = 0;
  /** The pause from which it has last returned. */
  #former: (Pause & { readonly untilMs: number }) | null = null;

  /** `startMs` is when the leader began to listen. */
  constructor(startMs: number) {
    this.#startMs = startMs;
  }

  get isKnown(): boolean {
    return this.#heardMs > 0;
  }

  #isSilent(nowMs: number): boolean {
    return nowMs - (this.#heardMs || this.#startMs) > SILENT_MS;
  }

  hear(nowMs: number): void {
    if (this.#isSilent(nowMs))
      this.#former = { state: 'returning', heardMs: this.#heardMs, untilMs: nowMs + RETURNING_MS };
    else if (!this.isKnown)
      this.#former = { state: 'unknown', heardMs: 0, untilMs: this.#startMs + RETURNING_MS };
    this.#heardMs = nowMs;
  }

  pauseAt(nowMs: number): Pause | null {
    const [heardMs, former] = [this.#heardMs, this.#former];
    if (this.#isSilent(nowMs)) return { state: 'silent', heardMs };
    if (!this.isKnown) return { state: 'unknown', heardMs };
    if (former !== null && nowMs < former.untilMs) return { state: former.state, heardMs: former.heardMs };
    return nowMs - heardMs > CURRENT_MS ? { state: 'late', heardMs } : null;
  }
}

class Cluster {
  readonly #startMs: number;
  readonly #anyNode: Contact;
  readonly #watcher: Contact;
  #nodes = new Map<string, Contact>();
  /** The nodes that should send. Without this list, a silent node cannot be told from one that has left. */
  #listed: readonly string[] | null = null;
  /** Senders without a heartbeat: other shippers, and a local pod for Events before 0.12.0. */
  readonly #hasOthers = { lines: false, events: false };
  /** When the watcher last reported that all its watches work. */
  #watchedMs: number | null = null;
  /** What the nodes' collectors report. Those of 0.12.0 and other shippers do not. */
  #hasWatcher: boolean | undefined;

  constructor(startMs: number) {
    this.#startMs = startMs;
    this.#anyNode = new Contact(startMs);
    this.#watcher = new Contact(startMs);
  }

  list(names: readonly string[], nowMs: number): void {
    const startMs = this.#listed === null ? this.#startMs : nowMs;
    this.#nodes = new Map(names.map((name) => [name, this.#nodes.get(name) ?? new Contact(startMs)]));
    this.#listed = names;
  }

  hear({ node, remoteNode, remoteNodes, watcher, isWatching, hasWatcher }: Sample, nowMs: number): void {
    this.#hasWatcher = hasWatcher ?? this.#hasWatcher;
    if (isWatching) this.#watchedMs = nowMs;
    const name = node || remoteNode;
    if (remoteNodes) this.list(remoteNodes, nowMs);
    if (name) this.#hearNode(name, nowMs);
    else if (remoteNodes || watcher === 'heartbeat' || (watcher && this.#watcher.isKnown))
      this.#watcher.hear(nowMs);
    else this.#hasOthers[watcher ? 'events' : 'lines'] = true;
  }

  #hearNode(name: string, nowMs: number): void {
    // A node may be heard before the first list has it.
    if (this.#listed === null && !this.#nodes.has(name) && this.#nodes.size < REMOTE_NODES_MAX)
      this.#nodes.set(name, new Contact(this.#startMs));
    this.#nodes.get(name)?.hear(nowMs);
    this.#anyNode.hear(nowMs);
  }

  /** A cluster has a watcher if its collectors say so, or else if this leader has heard one. */
  unwatchedAt(nowMs: number): Omit<Unwatched, 'cluster'> | null {
    const since = this.#watchedMs ?? this.#startMs;
    if (nowMs - since <= SILENT_MS) return this.#watchedMs === null ? { blind: false, since } : null;
    return (this.#hasWatcher ?? this.#watcher.isKnown) ? { blind: true, since } : null;
  }

  unheardAt(nowMs: number): Omit<UnheardCluster, 'remote'> {
    const expected: [Unheard['of'], Contact][] = [];
    const isOurs = this.#anyNode.isKnown || !this.#hasOthers.lines;
    if (this.#listed !== null) for (const [node, contact] of this.#nodes) expected.push([{ node }, contact]);
    else if (isOurs) expected.push(['nodes', this.#anyNode]);
    if (this.#watcher.isKnown || (isOurs && !this.#hasOthers.events))
      expected.push(['events', this.#watcher]);
    const collectors = expected.flatMap(([of, contact]) => {
      const pause = contact.pauseAt(nowMs);
      return pause === null ? [] : { of, ...pause };
    });
    const silent = collectors.filter(({ state }) => state === 'silent');
    return {
      collectors,
      isSilent: silent.length === expected.length && silent.some(({ of }) => of !== 'events'),
    };
  }
}

export interface CollectorsParts {
  /** Null unless this logger leads. Only the leader gets the requests. */
  readonly epoch: () => number | null;
  /** The clusters that have collectors: null for the local one, and the names of remote ones. */
  readonly clusters: () => readonly (string | null)[];
  /** The local nodes that have a collector. It is empty until Kubernetes has listed them. */
  readonly localNodes: () => readonly string[];
  readonly dateMs: () => number;
}

export class Collectors {
  readonly #parts: CollectorsParts;
  readonly #clusters = new Map<string | null, Cluster>();
  #epoch: number | null = null;
  #startMs = 0;

  constructor(parts: CollectorsParts) {
    this.#parts = parts;
  }

  #clusterOf(remote: string | null): Cluster | null {
    const epoch = this.#parts.epoch();
    if (epoch !== this.#epoch) {
      this.#clusters.clear();
      [this.#epoch, this.#startMs] = [epoch, this.#parts.dateMs()];
    }
    if (epoch === null) return null;
    return this.#clusters.getOrInsertComputed(remote, () => new Cluster(this.#startMs));
  }

  /** For each append that has succeeded. */
  hear(sample: Sample): void {
    // Any program can append to the local cluster's loggers, so that says nothing about its collectors.
    if (sample.cluster || sample.node || sample.watcher)
      this.#clusterOf(sample.cluster ?? null)?.hear(sample, this.#parts.dateMs());
  }

  /** Once a second, so that the times of a new leadership and of a new node do not depend on requests. */
  refresh(): void {
    const local = this.#clusterOf(null);
    const names = this.#parts.localNodes();
    if (names.length > 0) local?.list(names, this.#parts.dateMs());
  }

  unheard(): UnheardCluster[] {
    return this.#parts.clusters().flatMap((remote) => {
      const found = this.#clusterOf(remote)?.unheardAt(this.#parts.dateMs());
      return found?.collectors.length ? { remote, ...found } : [];
    });
  }

  unwatched(): Unwatched[] {
    return this.#parts.clusters().flatMap((remote) => {
      const found = this.#clusterOf(remote)?.unwatchedAt(this.#parts.dateMs());
      return found ? { ...(remote !== null && { cluster: remote }), ...found } : [];
    });
  }

  /** Makes a check for silent nodes also report the blind clusters: the local one, or the remote ones. */
  withWatchers(check: Check, place: 'local' | 'remote'): Check {
    const find = async (): Promise<string | null> => {
      const ofNodes = await check.find();
      const blind = this.unwatched().filter(
        (one) => (one.cluster ? 'remote' : 'local') === place && deservesWarning(one, this.#parts.dateMs()),
      );
      if (blind.length === 0) return ofNodes;
      return ofNodes === null ? blindnessText(blind) : `${ofNodes}. ${blindnessText(blind)}`;
    };
    return { ...check, find };
  }
}
