// Gives each key, such as a namespace, a topic `PARENT.KEY` in the budget of a parent topic, and deletes such topics if too many are unused.
// A sender has one queue for all keys, so a key that cannot get a topic is not refused: its records go to the parent.
import { LoggerError } from '../../common/errors.ts';
import type { Clock } from '../../common/lib/clock.ts';
import { TOPIC_NAME } from '../../common/lib/text.ts';
import { PARTITIONS_MAX, type PartitionPlace } from '../log/index.ts';
import { OF_PATTERN, takesRoutedLines } from './ownership.ts';
import type { TopicParts } from './partition-access.ts';
import type { ServedTopic, Topics } from './types.ts';

/** Routing leaves this many partitions for the topics that people create. */
export const SPARE_PARTITIONS = 100;
/** Stored data: below format level 9, keys got no topic once the log had this many partitions, and their records are in the parent. */
export const ROUTED_PARTITIONS_MIN = 410;
/** Longer than a request takes from finding its topic to its append. */
export const UNUSED_MS = 60_000;
/** Empty topics that stay, so that a key which returns continues its offsets. Those with a group's offset stay besides. */
const EMPTY_TOPICS_MAX = 1000;
/** Empty topics give way until this many partitions are free for new keys. */
export const READY_PARTITIONS = 500;
const DELETED_AT_ONCE = 500;
const WARNING_PERIOD_MS = 60_000;

/** How many topics a parent has, and how many it may have, with that rule as a message. Null if only the log's partitions limit them. */
export type ShareOf = (
  parent: string,
  topics: Pick<Topics, 'all'>,
) => { readonly used: number; readonly max: number; readonly rule: string } | null;

export interface RoutingParts extends Pick<TopicParts, 'log' | 'replicated' | 'appends'> {
  readonly clock: Pick<Clock, 'now'>;
  readonly shareOf: ShareOf;
  readonly warn: (fields: object, text: string) => void;
}

export class Routing {
  readonly #parts: RoutingParts;
  readonly #topics: Pick<Topics, 'all' | 'find' | 'create'>;
  /** The creations in progress, by parent. */
  readonly #creating = new Map<string, number>();
  /** Since when a topic has been empty, and no key was routed to it. */
  readonly #unusedSince = new WeakMap<
    ServedTopic,
    Readonly<Record<'timeMs' | 'logEnd' | 'records', number>>
  >();
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: RoutingParts, topics: Pick<Topics, 'all' | 'find' | 'create'>) {
    this.#parts = parts;
    this.#topics = topics;
  }

  /** Implements `Topics.route`. */
  async route(parent: ServedTopic, key: string): Promise<ServedTopic> {
    const existing = this.routeIfExists(parent, key);
    if (existing !== undefined) return existing;
    const { log, replicated } = this.#parts;
    const name = `${parent.name}.${key}`;
    const { atEnd } = log.tables;
    const newest = atEnd.named(name);
    if (replicated.role.kind !== 'leader') throw new LoggerError('not-leader');
    const { budgetBytes, otlpFormat } = atEnd.withId(parent.topicId)?.settings ?? parent.settings;
    if (newest === undefined && (budgetBytes === null || !this.#hasRoomFor(name, parent))) return parent;
    const settings = { 'budget.topic': parent.name, 'otlp.format': otlpFormat, ...OF_PATTERN };
    this.#countCreation(parent, 1);
    try {
      // A user's creation may come first.
      return this.#orParent((await this.#topics.create(name, { settings })).topic ?? parent, parent);
    } finally {
      this.#countCreation(parent, -1);
    }
  }

  #countCreation({ name }: ServedTopic, change: number): void {
    const count = (this.#creating.get(name) ?? 0) + change;
    if (count === 0) this.#creating.delete(name);
    else this.#creating.set(name, count);
  }

  /** Implements `Topics.routeIfExists`. */
  routeIfExists(parent: ServedTopic, key: string): ServedTopic | undefined {
    const name = `${parent.name}.${key}`;
    if (key === '' || !TOPIC_NAME.test(name)) return parent;
    // The end of the log decides: a new leader may not have committed a creation, a deletion or the budget yet.
    const newest = this.#parts.log.tables.atEnd.named(name);
    const topic = newest && this.#topics.find({ id: newest.id });
    return topic && this.#orParent(topic, parent);
  }

  #orParent(topic: ServedTopic, parent: ServedTopic): ServedTopic {
    const { log, appends } = this.#parts;
    const { settings, name } = topic;
    this.#unusedSince.delete(topic);
    if (topic !== parent && !takesRoutedLines(settings, parent)) {
      const remedy =
        'to store them in the topic itself, give it the setting managed.by=pattern or otlp.format=line';
      this.#warn(
        name,
        `The topic ${name} was created by a user, so the records that would be routed to it go to ${parent.name}: ${remedy}`,
      );
      return parent;
    }
    // A compacted topic refuses records without keys, and one that has left the budget may keep too much.
    const number = log.tables.atEnd.withId(topic.topicId)?.number;
    return settings.compacts || (number !== undefined && !appends.hasRoomIn(number)) ? parent : topic;
  }

  #warn(topic: string, text: string): void {
    const { clock, warn } = this.#parts;
    if (clock.now() - this.#warnedMs < WARNING_PERIOD_MS) return;
    this.#warnedMs = clock.now();
    warn({ event: 'missing-topic', topic }, text);
  }

  /** Implements `Topics.deleteUnused`. */
  async deleteUnused(
    topics: readonly ServedTopic[],
    emptyMax = EMPTY_TOPICS_MAX,
  ): Promise<readonly ServedTopic[]> {
    const { log, appends } = this.#parts;
    const { atEnd } = log.tables;
    const empty = topics.filter((topic) => this.#isUnused(topic));
    // A parent that has used up its share gets room from its own empty topics.
    const crowding = empty.filter(({ settings }) => this.#shareShortage(settings.budgetTopic ?? '') !== null);
    const unused = crowding.length > 0 ? crowding : empty;
    const lacking = Math.max(
      crowding.length,
      atEnd.partitionCount + SPARE_PARTITIONS + READY_PARTITIONS - PARTITIONS_MAX,
    );
    if (unused.length <= emptyMax && lacking <= 0) return [];
    // A group's offsets go with their topic, so such topics go last, and only to make room.
    const byReaders = Map.groupBy(unused, ({ name }) => atEnd.groups.isRead(name));
    const [unread, read] = [byReaders.get(false) ?? [], byReaders.get(true) ?? []];
    const count = Math.min(DELETED_AT_ONCE, Math.max(unread.length - emptyMax, lacking, 0));
    if (count === 0) return [];
    const gone = [...this.#longestSilentFirst(unread), ...this.#longestSilentFirst(read)].slice(0, count);
    // Nothing is awaited between the check and the command, so no append comes between them.
    if (gone.length > 0)
      await appends.command(...gone.map(({ topicId }) => ({ delete: topicId, keepsOffsets: true })));
    return gone;
  }

  /** Uncommitted records, partitions and settings count: they would be acknowledged, and then deleted. */
  #isUnused(topic: ServedTopic): boolean {
    const { log, clock } = this.#parts;
    const { atEnd, committed } = log.tables;
    const newest = atEnd.withId(topic.topicId);
    const isEmpty = (one: PartitionPlace): boolean =>
      atEnd.packs.of(one).start === log.tables.endOf(one.number);
    if (!newest?.settings.isGenerated || !newest.partitions.every(isEmpty)) return false;
    // The records show whether the topic was used between two calls, perhaps under another leader.
    const records = newest.partitions.reduce((sum, { number }) => sum + log.tables.endOf(number), 0);
    const since = this.#unusedSince.get(topic);
    if (since?.records !== records) {
      this.#unusedSince.set(topic, { timeMs: clock.now(), logEnd: log.end, records });
      return false;
    }
    // A backup must show the topic empty, or the export would take its deletion for a user's, and drop its rows.
    return (
      clock.now() - since.timeMs >= UNUSED_MS && (committed.bucket?.savedBelow ?? Infinity) >= since.logEnd
    );
  }

  /** Stored data: the time is unknown for a topic whose last record is from before 0.6.0. */
  #longestSilentFirst(topics: readonly ServedTopic[]): ServedTopic[] {
    const { atEnd } = this.#parts.log.tables;
    const timed = topics.map((topic) => {
      const lastMs = atEnd.lastLogMsOf((atEnd.withId(topic.topicId) as PartitionPlace).number);
      return { topic, lastMs: lastMs === Infinity ? 0 : lastMs };
    });
    return timed.sort((one, other) => one.lastMs - other.lastMs).map(({ topic }) => topic);
  }

  /** Implements `Topics.shortage`. */
  get shortage(): string | null {
    const used = this.#parts.log.tables.atEnd.partitionCount;
    if (used + SPARE_PARTITIONS < PARTITIONS_MAX) return null;
    return `${used} of ${PARTITIONS_MAX} possible partitions are in use: delete topics, or shorten their retention.ms`;
  }

  /** Implements `Topics.shortageIn`. */
  shortageIn(parent: string): string | null {
    return this.shortage ?? this.#shareShortage(parent);
  }

  #shareShortage(parent: string): string | null {
    const share = this.#parts.shareOf(parent, this.#topics);
    return share === null || share.used + (this.#creating.get(parent) ?? 0) < share.max
      ? null
      : `${share.rule}: delete topics, or shorten their retention.ms`;
  }

  #hasRoomFor(topic: string, parent: ServedTopic): boolean {
    const shortage = this.shortageIn(parent.name);
    if (shortage !== null)
      this.#warn(
        topic,
        `Too few partitions are left for topic ${topic}, so its records go to ${parent.name}: ${shortage}`,
      );
    return shortage === null;
  }
}
