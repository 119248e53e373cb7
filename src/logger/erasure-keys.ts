// Makes an erasure fail while a deleted key has a value in another partition. The check reads the whole topic, so it runs in the
// background. Only the leader's memory has its result, and a new leader checks again.
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../common/errors.ts';
import { grouped } from '../common/lib/text.ts';
import type { Cleaner } from '../storage/cleaner/index.ts';
import type { DurableLog, ErasedTopic } from '../storage/log/index.ts';

/** A plan waits for its check, so it reads no more than this. */
const PREVIEW_MAX_BYTES = 16 * 1024 * 1024;
/** The check of a small topic ends within the request that began it. */
const REPORT_WAIT_MS = 250;
const PARTITIONS_SHOWN = 5;

type Budget = { leftBytes: number };

interface Check {
  readonly request: ErasedTopic['request'];
  readonly budget: Budget;
  /** Null while the check runs. */
  remaining: readonly string[] | null;
  /** A client has got the result as part of a final state. */
  isReported: boolean;
}

export class KeyChecks {
  readonly #log: DurableLog;
  readonly #cleaner: Pick<Cleaner, 'strayValues'>;
  /** By the name of the topic. */
  readonly #checks = new Map<string, Check>();
  /** Checks run one after another, because each holds many keys. Never rejects. */
  #last: Promise<void> = Promise.resolve();

  constructor(log: DurableLog, cleaner: Pick<Cleaner, 'strayValues'>) {
    this.#log = log;
    this.#cleaner = cleaner;
  }

  /** The result of a check, or nothing if the topic is too large to wait for. */
  preview(topic: ErasedTopic): Promise<string[]> {
    return this.#find(topic, { leftBytes: PREVIEW_MAX_BYTES });
  }

  /** Begins to check the topics that have no check for their last request. */
  start(topics: readonly ErasedTopic[]): void {
    for (const topic of topics) {
      const { name, request } = topic;
      const earlier = this.#checks.get(name);
      if (earlier !== undefined && earlier.request === request) continue;
      // This ends it, if it still runs.
      if (earlier !== undefined) earlier.budget.leftBytes = 0;
      this.#checks.delete(name);
      if (this.#partitionsOf(topic).length === 0) continue;
      const check: Check = { request, budget: { leftBytes: Infinity }, remaining: null, isReported: false };
      this.#checks.set(name, check);
      this.#last = this.#last.then(async () => {
        check.remaining = await this.#find(topic, check.budget);
      });
    }
  }

  /** A repeated request must check again, because the partitions may have changed. */
  forgetReported(): void {
    for (const [name, { isReported }] of this.#checks) if (isReported) this.#checks.delete(name);
  }

  /** The state of one topic's check, or of all checks. `isRestDone` is true if the erasure waits for nothing else. */
  async report(
    name: string | undefined,
    isRestDone: boolean,
  ): Promise<{ pending: string[]; remaining: string[] }> {
    if (this.#checks.size > 0) await Promise.race([this.#last, sleep(REPORT_WAIT_MS)]);
    const checks = [...this.#checks].filter(([topic]) => topic === (name ?? topic));
    const pending = checks
      .filter(([, check]) => check.remaining === null)
      .map(([topic]) => `the check of the keys in ${topic}`);
    if (isRestDone && pending.length === 0) for (const [, check] of checks) check.isReported = true;
    return { pending, remaining: checks.flatMap(([, check]) => check.remaining ?? []) };
  }

  /** None if there is nothing to check. */
  #partitionsOf({ name, starts, tombstones = {} }: ErasedTopic) {
    const { committed } = this.#log.tables;
    const partitions = this.#log
      .partitions()
      .filter(({ number }) => committed.numbered(number)?.name === name)
      .map((place) => ({ place, from: starts[place.id] ?? 0, tombstonesBelow: tombstones[place.id] ?? 0 }));
    const hasTombstones = partitions.some(({ tombstonesBelow }) => tombstonesBelow > 0);
    return partitions.length > 1 && hasTombstones ? partitions : [];
  }

  /** Never rejects. The sentences name no key, because a key may be the secret. */
  async #find(topic: ErasedTopic, budget: Budget): Promise<string[]> {
    try {
      const partitions = this.#partitionsOf(topic);
      const found = partitions.length === 0 ? [] : await this.#cleaner.strayValues(partitions, budget);
      return found.slice(0, PARTITIONS_SHOWN).map(({ partition, count, offset }) => {
        const others = count > 1 ? ` (and ${grouped(count - 1)} more)` : '';
        return `partition ${partition} of ${topic.name} has a value at offset ${offset}${others} whose key has a tombstone in another partition: append a tombstone to partition ${partition}, and erase again`;
      });
    } catch (error) {
      return [`the keys in ${topic.name} could not be checked (${messageOf(error)}): erase again`];
    }
  }
}
