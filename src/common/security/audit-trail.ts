// The entries on their way to the audit's topic. Each partition has its own queue, so a flood of one kind costs only that kind.
// An entry is sent until the leader confirms it, so a failover may store it twice.
import { hash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { AUDIT_PARTITIONS } from '../contract/rbac.ts';
import { messageOf } from '../errors.ts';
import type { Clock } from '../lib/clock.ts';
import { type AuditEntry, type AuditStore, partitionOf, USE_PERIOD_MS } from './audit.ts';
import { readOf } from './audit-reads.ts';

/** For each partition: about 1,500 entries. They fit into one call to the leader, even with three bytes for each character. */
export const WAITING_CHARS_MAX = 512 * 1024;
const READS_MAX = 8192;

interface TrailParts {
  readonly id: string;
  readonly clock: Pick<Clock, 'now' | 'wall'>;
  readonly hasTopic: () => boolean;
  /** Resolves once the lines are committed. */
  readonly append: (partition: number, lines: readonly string[]) => Promise<void>;
  readonly warn: (fields: object, text: string) => void;
}

class Queue {
  readonly lines: string[] = [];
  chars = 0;
  /** Entries that no stored entry accounts for yet. */
  leftOut = 0;
  sending: Promise<void> | null = null;
}

export class AuditTrail implements AuditStore {
  readonly #parts: TrailParts;
  readonly #queues = AUDIT_PARTITIONS.map(() => new Queue());
  /** When a read last got an entry, by the digest of client, topics and read. */
  readonly #storedMs = new LRUCache<string, number>({ max: READS_MAX });
  #obstacle = 'the leader is slow';

  constructor(parts: TrailParts) {
    this.#parts = parts;
  }

  add(entry: AuditEntry, line: object | null): boolean {
    if (!this.#parts.hasTopic()) return false;
    const partition = partitionOf(entry);
    const queue = this.#queues[AUDIT_PARTITIONS.indexOf(partition)] as Queue;
    if (line === null || queue.chars >= WAITING_CHARS_MAX) {
      queue.leftOut += 1;
      if (line !== null)
        this.#warn(
          queue.leftOut,
          'Too many audit entries are waiting to be stored, so new ones are only counted',
        );
    } else if (partition !== 'uses' || this.#isNew(entry)) {
      const text = this.#textOf(line);
      queue.lines.push(text);
      queue.chars += text.length;
    }
    if (partition === 'changes') void this.flush();
    return true;
  }

  /** Sends what waits, and keeps what the leader does not take. Does not reject. */
  async flush(): Promise<void> {
    for (const [partition, queue] of this.#queues.entries())
      if (queue.lines.length + queue.leftOut > 0) queue.sending ??= this.#send(partition, queue);
    await Promise.all(this.#queues.map(({ sending }) => sending));
  }

  /** Call it after the last `flush`. */
  reportUnsent(): void {
    const lost = this.#queues.reduce((sum, { lines, leftOut }) => sum + lines.length + leftOut, 0);
    if (lost > 0) this.#warn(lost, 'The logger is stopping before all audit entries are stored');
  }

  #isNew({ identity, address, action, topics, asked, detail, outcome }: AuditEntry): boolean {
    const result = outcome === 'open' || outcome === 'left' ? 'ok' : outcome;
    const client = JSON.stringify([identity?.name, identity?.requester, address, result, topics]);
    const keyOf = (read: string): string => hash('sha256', client + read, 'base64');
    const { name, partOf = name, parts = [] } = readOf(action, asked, detail);
    // A page that stays open renews its summaries, which then share one entry for each period.
    const key = keyOf(this.#storedMs.has(keyOf(partOf)) ? partOf : name);
    const nowMs = this.#parts.clock.now();
    if (nowMs - (this.#storedMs.get(key) ?? -Infinity) < USE_PERIOD_MS) return false;
    for (const one of [key, ...parts.map(keyOf)]) this.#storedMs.set(one, nowMs);
    return true;
  }

  async #send(partition: number, queue: Queue): Promise<void> {
    try {
      do {
        const [lines, { leftOut, chars }] = [[...queue.lines], queue];
        const gap = { event: 'audit', kind: 'gap', leftOut, msg: `${leftOut} entries were left out` };
        await this.#parts.append(partition, leftOut > 0 ? [...lines, this.#textOf(gap)] : lines);
        queue.lines.splice(0, lines.length);
        queue.chars -= chars;
        queue.leftOut -= leftOut;
      } while (queue.lines.length > 0);
    } catch (error) {
      this.#obstacle = messageOf(error);
    }
    queue.sending = null;
  }

  #textOf(fields: object): string {
    return JSON.stringify({ time: new Date(this.#parts.clock.wall()), id: this.#parts.id, ...fields });
  }

  #warn(lost: number, text: string): void {
    this.#parts.warn({ event: 'audit-lost', lost, reason: this.#obstacle }, text);
  }
}
