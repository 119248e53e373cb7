// One topic of the log, as clients see it: its settings and its partitions, as of the commit.

import { LoggerError } from '../../common/errors.ts';
import type { Partition, TopicSettings } from '../log/index.ts';
import { LimitedPartition } from './limited-partition.ts';
import { PartitionAccess, type TopicParts } from './partition-access.ts';
import type { PartitionLog, ServedTopic } from './types.ts';

interface TopicState {
  readonly name: string;
  readonly id: string;
  readonly settings: TopicSettings;
  readonly partitions: readonly Partition[];
}

export class TopicAccess implements ServedTopic {
  readonly #parts: TopicParts;
  readonly #state: () => TopicState;
  readonly #sinceMs: number;
  #partitions: readonly PartitionLog[] = [];
  /** The last result of `since`. Caches and checks recognize a partition by its object. */
  #limited: TopicAccess | null = null;

  /** `state` gives the last state of a topic that is deleted. */
  constructor(parts: TopicParts, state: () => TopicState, sinceMs = 0) {
    this.#parts = parts;
    this.#state = state;
    this.#sinceMs = sinceMs;
  }

  since(sinceMs: number): ServedTopic {
    if (sinceMs <= this.#sinceMs) return this;
    if (this.#limited === null || this.#limited.#sinceMs !== sinceMs)
      this.#limited = new TopicAccess(this.#parts, this.#state, sinceMs);
    return this.#limited;
  }

  get name(): string {
    return this.#state().name;
  }
  get topicId(): string {
    return this.#state().id;
  }
  get settings(): TopicSettings {
    return this.#state().settings;
  }

  get partitions(): readonly PartitionLog[] {
    const known = this.#partitions;
    const { partitions } = this.#state();
    if (partitions.length > known.length)
      this.#partitions = partitions.map(
        (one) =>
          known[one.index] ??
          (this.#sinceMs > 0
            ? new LimitedPartition(this.#parts, this, one, this.#sinceMs)
            : new PartitionAccess(this.#parts, this, one)),
      );
    return this.#partitions;
  }

  partition(index: number): PartitionLog {
    const { partitions } = this;
    const partition = partitions[index];
    if (partition !== undefined) return partition;
    const has = partitions.length === 1 ? 'only partition 0' : `partitions 0 to ${partitions.length - 1}`;
    throw new LoggerError('unknown-partition', `topic ${this.name} has ${has}`);
  }
}
