// How much each topic gets and keeps, and how far back it reaches. The figures come from the log, so every logger has them, also right
// after a failover. They cost reads, so one measurement serves all callers for a few seconds.
import { readHeader } from '../../common/batch/index.ts';
import type { TopicUsage } from '../../common/contract/index.ts';
import type { Clock } from '../../common/lib/clock.ts';
import { loopShare } from '../../common/lib/loop-share.ts';
import type { ReplicatedLog } from './replicated-log.ts';
import type { PartitionLog, ServedTopic, Topics } from './types.ts';

const RATE_PERIOD_MS = 60_000;
const RATE_PERIOD_MIN_MS = 1000;
const FRESH_MS = 5000;
/** After this long, callers get the former figures. The oldest records may be in a slow bucket. */
const WAIT_MS = 2000;

export interface UsageParts {
  readonly replicated: Pick<ReplicatedLog, 'time'>;
  readonly clock: Pick<Clock, 'now' | 'after'>;
}

/** Each has three series in the metrics. */
export const WATCHED_MAX = 1024;

/** The topics in budgets that were appended to last. */
export function watchedOf(topics: readonly ServedTopic[]): ServedTopic[] {
  const lastMsOf = ({ partitions }: ServedTopic): number =>
    Math.min(Number.MAX_VALUE, Math.max(...partitions.map(({ lastLogMs }) => lastLogMs)));
  const budgeted = topics.filter(({ settings }) => (settings.budgetBytes ?? settings.budgetTopic) !== null);
  if (budgeted.length <= WATCHED_MAX) return budgeted;
  const timed = budgeted.map((topic) => ({ topic, lastMs: lastMsOf(topic) }));
  return timed
    .sort((one, other) => other.lastMs - one.lastMs)
    .slice(0, WATCHED_MAX)
    .map(({ topic }) => topic);
}

export class Usage {
  readonly #parts: UsageParts;
  readonly #topics: () => readonly ServedTopic[];
  readonly #figures = new Map<ServedTopic, TopicUsage>();
  readonly #oldest = new WeakMap<PartitionLog, { readonly first: number; readonly timeMs: number }>();
  #ready = Promise.resolve();
  /** Infinity during a measurement. */
  #staleAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: UsageParts, topics: () => readonly ServedTopic[]) {
    this.#parts = parts;
    this.#topics = topics;
  }

  /** Implements `Topics.usage`. */
  async read(): ReturnType<Topics['usage']> {
    const { clock } = this.#parts;
    if (clock.now() >= this.#staleAtMs)
      this.#ready = new Promise((resolve) => {
        void this.#measureAll().then(resolve).finally(clock.after(WAIT_MS, resolve));
      });
    await this.#ready;
    return this.#figures;
  }

  async #measureAll(): Promise<void> {
    this.#staleAtMs = Number.POSITIVE_INFINITY;
    const topics = new Set(this.#topics());
    for (const topic of this.#figures.keys()) if (!topics.has(topic)) this.#figures.delete(topic);
    for (const topic of topics) {
      if (loopShare.spent()) await loopShare.turn();
      // A topic that is being deleted, or has not reached this logger yet, has no figures.
      await this.#measure(topic).catch(() => this.#figures.delete(topic));
    }
    this.#staleAtMs = this.#parts.clock.now() + FRESH_MS;
  }

  async #measure(topic: ServedTopic): Promise<void> {
    let storedBytes = 0;
    let rate = 0;
    let oldestTime: number | null = null;
    for (const partition of topic.partitions) {
      if (partition.offsets.first === partition.offsets.commit) continue;
      const oldestMs = await this.#oldestMsOf(partition);
      storedBytes += await partition.storedBytes();
      rate += await this.#rateOf(partition, oldestMs);
      if (oldestMs !== null) oldestTime = Math.min(oldestTime ?? oldestMs, oldestMs);
    }
    this.#figures.set(topic, { storedBytes, recordsPerSecond: Math.round(100 * rate) / 100, oldestTime });
  }

  /** The former answer stays if the record expires during the read, or the bucket is down. */
  async #oldestMsOf(partition: PartitionLog): Promise<number | null> {
    const { first } = partition.offsets;
    if (this.#oldest.get(partition)?.first !== first) {
      const [batch] = await partition.readBatches(first, 1).catch(() => []);
      if (batch) this.#oldest.set(partition, { first, timeMs: readHeader(batch, 0).maxTimestampMs });
    }
    return this.#oldest.get(partition)?.timeMs ?? null;
  }

  async #rateOf(partition: PartitionLog, oldestMs: number | null): Promise<number> {
    const nowMs = Math.floor(this.#parts.replicated.time.now());
    if (partition.lastLogMs < nowMs - RATE_PERIOD_MS) return 0;
    const from = await partition.offsetAt(Math.max(0, nowMs - RATE_PERIOD_MS));
    const { first, commit } = partition.offsets;
    // A flood may have lost records of this very period.
    const keptMs = first > 0 && oldestMs !== null ? nowMs - oldestMs : RATE_PERIOD_MS;
    const periodMs = Math.max(RATE_PERIOD_MIN_MS, Math.min(RATE_PERIOD_MS, keptMs));
    return (1000 * Math.max(0, commit - from)) / periodMs;
  }
}
