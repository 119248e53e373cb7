// Creates the topics that producers miss, or tells the operator that they are missing. Clients ask several times a second, and may
// ask for any number of names, so both are bounded.
import { LoggerError } from '../../common/errors.ts';
import type { Clock } from '../../common/lib/clock.ts';
import type { ReplicatedLog } from './replicated-log.ts';
import { requireTopicName, reservedNameProblem } from './topic-changes.ts';
import type { ServedTopic, Topics } from './types.ts';

/** Creations in progress. A client whose wish finds no room asks again. */
export const AUTO_CREATIONS_MAX = 64;
const WAIT_MS = 1000;
const WARNING_PERIOD_MS = 60_000;
export const WARNINGS_PER_PERIOD = 10;

export interface AutoCreationParts {
  readonly autoCreateTopics: boolean;
  readonly replicated: Pick<ReplicatedLog, 'role'>;
  readonly clock: Pick<Clock, 'now' | 'after'>;
  readonly warn: (fields: object, text: string) => void;
}

type Creator = Pick<Topics, 'find' | 'mayMiss' | 'create' | 'defaultPartitions'>;

export class AutoCreation {
  readonly #parts: AutoCreationParts;
  readonly #topics: Creator;
  readonly #running = new Map<string, Promise<ServedTopic | null>>();
  readonly #warned = new Set<string>();
  #periodEndMs = Number.NEGATIVE_INFINITY;

  constructor(parts: AutoCreationParts, topics: Creator) {
    this.#parts = parts;
    this.#topics = topics;
  }

  /** Implements `Topics.autoCreate`. */
  async create(name: string): Promise<ServedTopic | null> {
    const topic = this.#topics.find({ name });
    if (topic !== undefined) return topic;
    requireTopicName(name);
    const reserved = reservedNameProblem(name);
    if (reserved !== null) {
      this.#warn(name, reserved);
      throw new LoggerError('unknown-topic', reserved);
    }
    if (!this.#parts.autoCreateTopics) {
      const remedy = `create it with "dlog topics create ${name}", or set DLOG_AUTO_CREATE_TOPICS=true`;
      if (!this.#topics.mayMiss({ name })) this.#warn(name, remedy);
      throw new LoggerError('unknown-topic', `there is no topic "${name}": ${remedy}`);
    }
    if (this.#parts.replicated.role.kind !== 'leader') throw new LoggerError('not-leader');
    const creation = this.#running.get(name) ?? this.#begin(name);
    if (creation === null) return null;
    return await new Promise((resolve, reject) => {
      creation.then(resolve, reject).finally(this.#parts.clock.after(WAIT_MS, () => resolve(null)));
    });
  }

  #begin(name: string): Promise<ServedTopic | null> | null {
    if (this.#running.size >= AUTO_CREATIONS_MAX) return null;
    const creation = this.#topics
      .create(name, { partitions: this.#topics.defaultPartitions })
      .then(
        ({ topic }) => topic,
        (error: unknown) => {
          if (error instanceof LoggerError && error.code === 'too-many-topics')
            this.#warn(name, error.message);
          throw error;
        },
      )
      .finally(() => this.#running.delete(name));
    this.#running.set(name, creation);
    return creation;
  }

  #warn(topic: string, remedy: string): void {
    const nowMs = this.#parts.clock.now();
    if (nowMs >= this.#periodEndMs) {
      this.#warned.clear();
      this.#periodEndMs = nowMs + WARNING_PERIOD_MS;
    }
    if (this.#warned.has(topic) || this.#warned.size >= WARNINGS_PER_PERIOD) return;
    this.#warned.add(topic);
    this.#parts.warn(
      { event: 'missing-topic', topic },
      `A client asks for topic ${topic}, which does not exist: ${remedy}`,
    );
  }
}
