// The topics as clients get them: the committed ones (topics.ts), and their changes (topic-changes.ts). A change is answered once the
// followers show it too (announce.ts).

import { majorityOf } from '../../consensus/replica/index.ts';
import type { SettingChanges } from '../log/index.ts';
import { type AnnounceParts, announcing } from './announce.ts';
import { AutoCreation, type AutoCreationParts } from './auto-creation.ts';
import { Routing, type RoutingParts } from './routing.ts';
import { TopicChanges, type TopicChangesParts } from './topic-changes.ts';
import { CommittedTopics, type TopicsParts } from './topics.ts';
import type { CreatedTopic, NewTopic, ServedTopic, Topics, Validation } from './types.ts';
import { Usage, watchedOf } from './usage.ts';

export type ServedTopicsParts = TopicsParts &
  AnnounceParts &
  AutoCreationParts &
  RoutingParts &
  Pick<TopicChangesParts, 'newTopicId' | 'budgetProblem'> & {
    readonly defaultPartitions: () => number;
  };

export class ServedTopics extends CommittedTopics implements Topics {
  readonly autoCreates: boolean;
  readonly appendAll: Topics['appendAll'];
  readonly #defaultPartitions: () => number;
  readonly #changes: TopicChanges;
  readonly #announce: () => Promise<void>;
  readonly #autoCreation: AutoCreation;
  readonly #routing: Routing;
  readonly #usage: Usage;
  readonly #watchedUsage: Usage;

  constructor(parts: ServedTopicsParts) {
    super(parts);
    const { replicated } = parts;
    const settingBounds = () => ({ majority: majorityOf(replicated.members.length) });
    this.#defaultPartitions = parts.defaultPartitions;
    this.autoCreates = parts.autoCreateTopics;
    this.appendAll = (batches) => parts.appends.appendAll(batches);
    this.#changes = new TopicChanges({ ...parts, topics: this, settingBounds });
    this.#announce = announcing(parts);
    this.#autoCreation = new AutoCreation(parts, this);
    this.#routing = new Routing(parts, this);
    this.#usage = new Usage(parts, () => this.all);
    this.#watchedUsage = new Usage(parts, () => watchedOf(this.all));
  }

  get defaultPartitions(): number {
    return this.#defaultPartitions();
  }

  create(name: string, options: NewTopic = {}): Promise<CreatedTopic> {
    return this.#announced(this.#changes.create(name, options));
  }

  addPartitions(name: string, total: number, options: Validation = {}): Promise<boolean> {
    return this.#announced(this.#changes.addPartitions(name, total, options));
  }

  configure(
    name: string,
    changes: SettingChanges,
    options: Parameters<Topics['configure']>[2] = {},
  ): Promise<void> {
    return this.#announced(this.#changes.configure(name, changes, options));
  }

  delete(name: string): Promise<void> {
    return this.#announced(this.#changes.delete(name));
  }

  autoCreate(name: string): Promise<ServedTopic | null> {
    return this.#autoCreation.create(name);
  }

  route(parent: ServedTopic, key: string): Promise<ServedTopic> {
    return this.#routing.route(parent, key);
  }

  routeIfExists(parent: ServedTopic, key: string): ServedTopic | undefined {
    return this.#routing.routeIfExists(parent, key);
  }

  get shortage(): string | null {
    return this.#routing.shortage;
  }

  shortageIn(parent: string): string | null {
    return this.#routing.shortageIn(parent);
  }

  deleteUnused(topics: readonly ServedTopic[], emptyMax?: number): Promise<readonly ServedTopic[]> {
    return this.#routing.deleteUnused(topics, emptyMax);
  }

  usage(): ReturnType<Topics['usage']> {
    return this.#usage.read();
  }

  watchedUsage(): ReturnType<Topics['usage']> {
    return this.#watchedUsage.read();
  }

  renameDefault(to: string): Promise<void> {
    return this.#changes.renameDefault(to);
  }

  async #announced<Result>(change: Promise<Result>): Promise<Result> {
    const result = await change;
    await this.#announce();
    return result;
  }
}
