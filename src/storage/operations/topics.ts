// Finds the committed topics. topic-changes.ts changes them.
import { randomBytes } from 'node:crypto';
import type { TopicInfo } from '../../common/contract/index.ts';
import { LoggerError } from '../../common/errors.ts';
import { DEFAULT_PLACE, DEFAULT_TOPIC, SETTINGS, type Topic, type TopicSet } from '../log/index.ts';
import type { TopicParts } from './partition-access.ts';
import { TopicAccess } from './topic-access.ts';
import type { ServedTopic, TopicKey } from './types.ts';

const ID_BYTES = 16;
export const randomTopicId = (): string => randomBytes(ID_BYTES).toString('base64url');

export interface TopicsParts extends TopicParts {
  /** Its name and id may change at any time. */
  readonly defaultTopic: Pick<Topic, 'name' | 'id'>;
}

export class CommittedTopics {
  readonly #parts: TopicsParts;
  /** It has existed since before the first record, and no command creates it. */
  readonly default: TopicAccess;
  /** By id. */
  readonly #accesses = new Map<string, TopicAccess>();
  #listed: { readonly list: readonly Topic[]; readonly all: readonly TopicAccess[] } | null = null;

  constructor(parts: TopicsParts) {
    this.#parts = parts;
    const { defaultTopic, log } = parts;
    const state = {
      partitions: [{ ...DEFAULT_PLACE, topicId: '', index: 0 }],
      get name() {
        return defaultTopic.name;
      },
      get id() {
        return defaultTopic.id;
      },
      get settings() {
        return log.tables.committed.settingsOf(DEFAULT_TOPIC);
      },
    };
    this.default = new TopicAccess(parts, () => state);
  }

  /** The default topic comes first. It is the same array until a topic is created, changed or deleted. */
  get all(): readonly TopicAccess[] {
    const list = this.#parts.log.tables.committed.list();
    if (this.#listed?.list !== list)
      this.#listed = { list, all: [this.default, ...list.map((topic) => this.#accessTo(topic))] };
    return this.#listed.all;
  }

  find(key: TopicKey): TopicAccess | undefined {
    if ('name' in key ? key.name === this.default.name : key.id === this.default.topicId) return this.default;
    const topic = lookUp(this.#parts.log.tables.committed, key);
    return topic && this.#accessTo(topic);
  }

  mayMiss(key: TopicKey): boolean {
    const { replicated, log } = this.#parts;
    if (replicated.catchUp !== 'current') return true;
    // A follower holds a creation before it hears of its commit.
    return replicated.role.kind !== 'leader' && lookUp(log.tables.atEnd, key) !== undefined;
  }

  named(name: string): TopicAccess {
    const topic = this.find({ name });
    if (topic === undefined)
      throw new LoggerError('unknown-topic', `there is no topic ${JSON.stringify(name)}`);
    return topic;
  }

  #accessTo(topic: Topic): TopicAccess {
    const known = this.#accesses.get(topic.id);
    if (known !== undefined) return known;
    const { tables } = this.#parts.log;
    // Only when many are of deleted topics, or each new access would cost a pass over all.
    if (this.#accesses.size > 1.125 * tables.committed.partitionCount)
      for (const id of this.#accesses.keys()) if (!tables.committed.withId(id)) this.#accesses.delete(id);
    // Each use of a topic asks for its state several times, and a lookup among thousands is slow.
    let [last, revision] = [topic, -1];
    const access = new TopicAccess(this.#parts, () => {
      const { committed } = tables;
      if (committed.revision !== revision) last = committed.withId(topic.id) ?? last;
      ({ revision } = committed);
      return last;
    });
    this.#accesses.set(topic.id, access);
    return access;
  }
}

const lookUp = (topics: TopicSet, key: TopicKey): Topic | undefined =>
  'name' in key ? topics.named(key.name) : topics.withId(key.id);

export function infoOf({
  name,
  topicId,
  partitions,
  settings,
}: ServedTopic): Required<Omit<TopicInfo, 'usage' | 'isDefault'>> {
  const each = partitions.map(({ index, offsets: { first, commit } }) => ({
    partition: index,
    first,
    commit,
  }));
  const { first, commit } = each[0] as (typeof each)[number];
  const { timestampType } = settings;
  // The others are the leader's notes.
  const given = Object.fromEntries(Object.entries(settings.given).filter(([name]) => SETTINGS.has(name)));
  return { name, id: topicId, first, commit, partitions: each, settings: given, timestampType };
}
