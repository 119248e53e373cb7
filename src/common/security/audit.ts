// The audit lines: who did what to which topics, and with which outcome. The logger's output and the audit's topic get the same fields,
// which contain neither a token nor the text of a query.
import { LRUCache } from 'lru-cache';
import type { Logger } from 'pino';
import { type AUDIT_PARTITIONS, AUDIT_TOPIC } from '../contract/rbac.ts';
import { PARTITIONS_MAX } from '../limits.ts';
import { digestKeyOf, storedDetailOf } from './audit-reads.ts';
import type { Identity } from './permissions.ts';

/** A `deletion` is a change that can delete records. A `use` reads or writes records by offset, which clients do all the time. */
export type AuditKind = 'search' | 'use' | 'login' | 'refusal' | 'change' | 'deletion';

export interface AuditEntry {
  readonly kind: AuditKind;
  readonly identity: Identity | null;
  readonly address: string;
  /** The client's address according to a follower. A client can forge it, so it never replaces `address`. */
  readonly forwardedFor?: string | undefined;
  /** The id of an operation of the HTTP API, or the name of one of Kafka's APIs. */
  readonly action: string;
  readonly topics: readonly string[];
  /** What is changed. It must not contain a query. */
  readonly detail?: string | undefined;
  /** The parameters of an HTTP request that say what it reads. */
  readonly asked?: URLSearchParams;
  /** `ok`, or the code of the error. */
  readonly outcome: string;
}

const TOPICS_MAX = 32;
const NAME_CHARS_MAX = 256;
const DETAIL_CHARS_MAX = 4096;
/** Anybody can cause refusals. The next line counts those that were left out. */
export const REFUSALS_PER_SECOND = 100;
/** The same use by the same client is logged once in this time. */
export const USE_PERIOD_MS = 10 * 60_000;
const USES_MAX = 4096;
/** The topics of all remembered uses. Enough for eight clients that each use every topic. */
const USED_TOPICS_MAX = 8 * (PARTITIONS_MAX + 1);

export interface AuditStore {
  /** `line` has the fields to store, or is null if the entry is only counted. Returns false if the log has no topic for the audit. */
  add(entry: AuditEntry, line: object | null): boolean;
}

export function partitionOf({ kind, identity, action }: AuditEntry): (typeof AUDIT_PARTITIONS)[number] {
  if (kind === 'refusal') return identity?.name ? 'refusals' : 'strangers';
  // Every reader may change its groups, and consumers do so all the time.
  return (kind === 'change' || kind === 'deletion') && !/Group|Offset/.test(action) ? 'changes' : 'uses';
}

export class Audit {
  /** If false, only deletions are logged. */
  readonly isOn: boolean;
  readonly #log: Pick<Logger, 'info'>;
  readonly #now: () => number;
  readonly #store: AuditStore | undefined;
  readonly #digestKey: Buffer;
  /** By client, action and outcome: when each topic was last logged. */
  readonly #usedMs = new LRUCache<string, Map<string, number>>({ max: USES_MAX, maxSize: USED_TOPICS_MAX });
  /** Those without a user are counted apart, so that strangers cannot hide the refusals of users. */
  readonly #refusals = { known: { second: 0, count: 0 }, unknown: { second: 0, count: 0 } };
  #refusalsLeftOut = 0;

  /** `secret` keys the digests of queries. Without it, they are comparable only within this process. */
  constructor(
    log: Pick<Logger, 'info'>,
    isOn: boolean,
    now: () => number,
    store?: AuditStore,
    secret?: string,
  ) {
    this.isOn = isOn;
    this.#log = log;
    this.#now = now;
    this.#store = store;
    this.#digestKey = digestKeyOf(secret);
  }

  record(entry: AuditEntry): void {
    const { kind, identity, address, action, topics: all, outcome } = entry;
    if (!this.isOn && kind !== 'deletion') return;
    const user = identity?.requester ?? identity?.name ?? null;
    const topics = kind === 'use' ? this.#newlyUsed(`${user} ${address} ${action} ${outcome}`, all) : all;
    if (kind === 'use' && topics.length === 0) return;
    if (kind === 'refusal' && !this.#admitsRefusal(user)) return void this.#store?.add(entry, null);
    // A stranger could make each entry large.
    const isStranger = partitionOf(entry) === 'strangers';
    const fields = {
      event: 'audit',
      kind,
      user,
      proxy: identity?.requester ? identity.name : identity?.proxy?.name,
      address,
      forwardedFor: entry.forwardedFor,
      action,
      topics: isStranger ? [] : topics.slice(0, TOPICS_MAX).map((topic) => topic.slice(0, NAME_CHARS_MAX)),
      moreTopics: topics.length > TOPICS_MAX ? topics.length - TOPICS_MAX : undefined,
      detail: isStranger ? undefined : this.#detailOf(entry),
      outcome,
    };
    const msg = `${action} by ${user ?? address}: ${outcome}`;
    // The chart's collector leaves out the lines that have this field.
    const storedIn = this.#store?.add(entry, { ...fields, msg }) ? AUDIT_TOPIC : undefined;
    this.#log.info({ ...fields, refusalsLeftOut: this.#refusalsLeftOut || undefined, storedIn }, msg);
    this.#refusalsLeftOut = 0;
  }

  #detailOf(entry: AuditEntry): string | undefined {
    if (entry.asked && partitionOf(entry) !== 'changes') return storedDetailOf(entry.asked, this.#digestKey);
    return entry.detail?.slice(0, DETAIL_CHARS_MAX);
  }

  #newlyUsed(use: string, topics: readonly string[]): string[] {
    const nowMs = this.#now();
    const usedMs = this.#usedMs.get(use) ?? new Map<string, number>();
    const added: string[] = [];
    for (const topic of topics) {
      // No topic has such a long name, and a slice would keep all of it in memory.
      const key = topic.length > NAME_CHARS_MAX ? '' : topic;
      if (nowMs - (usedMs.get(key) ?? -Infinity) < USE_PERIOD_MS) continue;
      usedMs.set(key, nowMs);
      added.push(topic);
    }
    if (added.length === 0) return added;
    // The cache takes the size only of a new entry.
    this.#usedMs.delete(use);
    this.#usedMs.set(use, usedMs, { size: usedMs.size });
    return added;
  }

  #admitsRefusal(user: string | null): boolean {
    const refusals = this.#refusals[user === null ? 'unknown' : 'known'];
    const second = Math.floor(this.#now() / 1000);
    refusals.count = second === refusals.second ? refusals.count + 1 : 1;
    refusals.second = second;
    if (refusals.count > REFUSALS_PER_SECOND) this.#refusalsLeftOut += 1;
    return refusals.count <= REFUSALS_PER_SECOND;
  }
}
