// Creates, extends, configures and deletes topics. A change is a command in the log (src/storage/log/tables/topic-table.ts), so it is made by
// the leader, and holds once it is committed. A command does nothing if another one took its name or a number first, and a
// truncation may remove it: only the committed topics show the result.
import { AUDIT_TOPIC } from '../../common/contract/rbac.ts';
import { LoggerError } from '../../common/errors.ts';
import { TOPIC_NAME } from '../../common/lib/text.ts';
import {
  BEGIN_PACKS,
  checkSettings,
  NO_SETTINGS,
  PARTITIONS_MAX,
  type SettingBounds,
  type SettingChanges,
  settingsOf,
  TOPIC_PARTITIONS_MAX,
  type Topic,
  withChanges,
} from '../log/index.ts';
import { refuseIfAudit, withOwner } from './ownership.ts';
import type { TopicParts } from './partition-access.ts';
import type { CommittedTopics } from './topics.ts';
import type { ByPattern, CreatedTopic, NewTopic, ServedTopic, Validation } from './types.ts';

/** The cleaner frees no less. */
const WORTH_PACKS_BYTES = 1024 * 1024;

export interface TopicChangesParts extends TopicParts {
  readonly topics: CommittedTopics;
  readonly newTopicId: () => string;
  readonly settingBounds: () => SettingBounds;
  /** Why the budgets of these topics do not fit into the log; null if they do. */
  readonly budgetProblem: (topics: readonly Pick<Topic, 'name' | 'settings'>[]) => string | null;
}

export function requireTopicName(name: string): void {
  if (TOPIC_NAME.test(name)) return;
  throw new LoggerError(
    'invalid-request',
    `${JSON.stringify(name.slice(0, 300))} is not a valid topic name: expected letters, digits, dots, dashes and underscores, 249 at most`,
  );
}

/** Programs that read these expect the state of Kafka's brokers, and would take an ordinary topic for an idle cluster. */
const RESERVED_NAMES = [
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
  '__cluster_metadata',
];

/** Why no new topic can have this name; null if one can. */
export const reservedNameProblem = (name: string): string | null =>
  RESERVED_NAMES.includes(name)
    ? `${name} is internal to Kafka and is never created here; for the offsets of groups, use the admin API or "dlog groups"`
    : null;

function requirePartitions(count: number): void {
  if (Number.isInteger(count) && count >= 1 && count <= TOPIC_PARTITIONS_MAX) return;
  throw new LoggerError(
    'invalid-partitions',
    `a topic must have 1 to ${TOPIC_PARTITIONS_MAX} partitions, not ${count}`,
  );
}

async function isLarge({ partitions }: ServedTopic): Promise<boolean> {
  let sizeBytes = 0;
  for (const partition of partitions) {
    // A topic that cannot be read must still be deleted.
    sizeBytes += await partition.storedBytes().catch(() => 0);
    if (sizeBytes >= WORTH_PACKS_BYTES) return true;
  }
  return false;
}

const found = (topic: ServedTopic, isNew: boolean): CreatedTopic => ({
  name: topic.name,
  topic,
  id: topic.topicId,
  isNew,
  partitions: topic.partitions.length,
  settings: topic.settings,
});

async function requireLinePattern(pattern: string): Promise<void> {
  const problem = (await import('../../common/lib/line-pattern.ts')).linePatternProblem(pattern);
  if (problem !== null)
    throw new LoggerError('invalid-setting', `search.pattern is invalid: ${problem}`, {
      extra: { setting: 'search.pattern' },
    });
}

const settingRefusal = (name: string, setting: string, reason: string): LoggerError =>
  new LoggerError('invalid-setting', `${name} cannot have this ${setting}: ${reason}`, {
    extra: { setting },
  });

/** A budget deletes records, so the right to configure one topic must not be enough to take a share from unrelated ones. */
function requireOwnBudget(name: string, changes: SettingChanges, isDefault: boolean): void {
  const setting = ['budget.bytes', 'budget.topic'].find((one) => changes[one]);
  if (isDefault && setting) throw settingRefusal(name, setting, 'it is the default topic');
  const parent = changes['budget.topic'];
  if (parent && !name.startsWith(`${parent}.`))
    throw settingRefusal(name, 'budget.topic', `its name does not begin with "${parent}."`);
}

/** Collected lines and audit entries carry their own times. Without producers' times, a lookup by time need not read the partition. */
const isForLines = (settings: SettingChanges): boolean =>
  'otlp.format' in settings || (settings['managed.by'] ?? 'user') !== 'user';

export class TopicChanges {
  readonly #parts: TopicChangesParts;

  constructor(parts: TopicChangesParts) {
    this.#parts = parts;
  }

  async create(name: string, options: NewTopic): Promise<CreatedTopic> {
    const { log, topics, waiters, appends, newTopicId } = this.#parts;
    const { partitions = 1, validateOnly } = options;
    requireTopicName(name);
    requirePartitions(partitions);
    const settings = withChanges(
      {},
      withOwner(NO_SETTINGS, this.#checked(name, options.settings ?? {}, options)),
    );
    if (settings['search.pattern']) await requireLinePattern(settings['search.pattern']);
    const id = newTopicId();
    for (;;) {
      if (name === topics.default.name) return found(topics.default, false);
      const newest = log.tables.atEnd.named(name);
      if (newest !== undefined) await waiters.logCommitted(newest.createdAt);
      else {
        const reserved = reservedNameProblem(name);
        if (reserved !== null) throw new LoggerError('invalid-request', reserved);
        const numbers = log.tables.freeNumbers(partitions);
        const createTime = !isForLines(settings);
        const create = numbers && { name, id, numbers, settings: Object.entries(settings), createTime };
        if (create === null) await this.#awaitNumbers(partitions);
        else if (!validateOnly) await appends.command({ create });
        else {
          appends.requireLevelOf({ create });
          const planned = settingsOf(settings, createTime ? 'CreateTime' : 'LogAppendTime');
          return { name, topic: null, id: '', isNew: true, partitions, settings: planned };
        }
      }
      const topic = topics.find({ name });
      if (topic?.topicId === (newest?.id ?? id)) return found(topic, topic.topicId === id);
    }
  }

  /** Resolves once the deletions are committed that leave room for `count` more partitions. Rejects if there are none. */
  async #awaitNumbers(count: number): Promise<void> {
    const { log, waiters } = this.#parts;
    const used = log.tables.atEnd.partitionCount;
    if (used + count <= PARTITIONS_MAX) return await waiters.logCommitted(log.end - 1);
    throw new LoggerError(
      'too-many-topics',
      `the topics have ${used} of ${PARTITIONS_MAX} possible partitions, and this needs ${count} more: delete a topic first`,
    );
  }

  async addPartitions(name: string, total: number, { validateOnly }: Validation): Promise<boolean> {
    const { log, topics, appends, waiters, replicated } = this.#parts;
    requirePartitions(total);
    const topic = await this.#existing(name);
    refuseIfAudit(topic);
    if (topic === topics.default && total > 1)
      throw new LoggerError('invalid-partitions', `${name} is the default topic, which has one partition`);
    const id = topic.topicId;
    for (let hasAdded = false; ;) {
      const from = topic.partitions.length;
      if (from >= total && hasAdded) return true;
      if (from > total)
        throw new LoggerError(
          'invalid-partitions',
          `${name} has ${from} partitions, and none can be removed`,
        );
      if (from === total) return false;
      if (topics.find({ id }) === undefined)
        throw new LoggerError('unknown-topic', `topic ${name} was deleted`);
      if (replicated.role.kind !== 'leader') throw new LoggerError('not-leader');
      const numbers = log.tables.freeNumbers(total - from);
      // Another change of the topic is on its way.
      if (log.tables.atEnd.withId(id)?.partitions.length !== from) await waiters.logCommitted(log.end - 1);
      else if (numbers === null) await this.#awaitNumbers(total - from);
      else {
        const command = { addPartitions: { id, from, numbers } };
        appends.requireLevelOf(command);
        if (validateOnly) return true;
        await appends.command(command);
        hasAdded = true;
      }
    }
  }

  async configure(
    name: string,
    changes: SettingChanges,
    options: Validation & ByPattern & { readonly replace?: boolean },
  ): Promise<void> {
    const { replace = false, validateOnly, pattern, isDeclared } = options;
    const { log, topics, appends } = this.#parts;
    const checked = this.#checked(name, changes, { pattern });
    if (checked['search.pattern']) await requireLinePattern(checked['search.pattern']);
    const topic = await this.#existing(name);
    if (!isDeclared) refuseIfAudit(topic);
    // The end of the log decides: a user's change may be on its way.
    const former = log.tables.atEnd.withId(topic.topicId)?.settings ?? topic.settings;
    if (pattern === 'member' && !former.isGenerated) return;
    const settings = Object.entries(pattern ? checked : withOwner(former, checked, replace));
    const id = topic === topics.default ? null : topic.topicId;
    const command = { configure: { id, settings, replace } };
    if (validateOnly) appends.requireLevelOf(command);
    else await appends.command(command);
  }

  /** Does nothing if another topic takes the name first. */
  renameDefault(to: string): Promise<void> {
    const { appends, topics } = this.#parts;
    return appends.command({ renameDefault: { from: topics.default.name, to } });
  }

  async delete(name: string): Promise<void> {
    const { log, appends, topics } = this.#parts;
    const topic = topics.find({ name }) ?? (await this.#existing(name));
    refuseIfAudit(topic);
    if (topic === topics.default)
      throw new LoggerError('default-topic', `${name} is the default topic, which cannot be deleted`);
    // Only packs free its space. They need copying, so a log begins them only if that gains something.
    const mayBegin =
      !log.tables.guardsDeletion && log.headroomBytes > 0 && log.sizeBytes >= WORTH_PACKS_BYTES;
    const gains = mayBegin && (log.isTight || (await isLarge(topic)));
    await appends.command({ delete: topic.topicId }, ...(gains ? [BEGIN_PACKS] : []));
  }

  async #existing(name: string): Promise<ServedTopic> {
    const { topics, replicated } = this.#parts;
    // A new leader may not have committed the creation yet, and a replaced one may lack it.
    if (topics.find({ name }) === undefined) await replicated.confirmLeadership();
    return topics.named(name);
  }

  #checked(name: string, changes: SettingChanges, { pattern, isDeclared }: ByPattern): SettingChanges {
    if (Object.keys(changes).length === 0) return changes;
    const checked = checkSettings(changes, this.#parts.settingBounds());
    requireOwnBudget(name, checked, name === this.#parts.topics.default.name);
    if (checked['managed.by'] === 'logger') this.#requireAuditCreation(name, isDeclared);
    // A pattern's keys would get no topics without its budget.
    if (pattern !== 'parent') this.#requireRoomForBudget(name, checked);
    return checked;
  }

  /** `isDeclared` is true only for a creation. A topic that clients could write must never pass for the audit. */
  #requireAuditCreation(name: string, isDeclared = false): void {
    const reason = `the value is reserved for the declaration of ${AUDIT_TOPIC}, and only if no user has created a topic with that name`;
    if (name !== AUDIT_TOPIC || !isDeclared) throw settingRefusal(name, 'managed.by', reason);
  }

  /** A budget must not grow at the cost of others. The only one is cut to the room, which harms nobody else. */
  #requireRoomForBudget(name: string, { 'budget.bytes': wanted }: SettingChanges): void {
    if (!wanted) return;
    const { atEnd } = this.#parts.log.tables;
    const formerBytes = atEnd.named(name)?.settings.budgetBytes ?? 0;
    if (formerBytes === -1 || (wanted !== '-1' && Number(wanted) <= formerBytes)) return;
    const others = atEnd.list().filter((one) => one.name !== name && one.settings.budgetBytes !== null);
    const settings = settingsOf({ 'budget.bytes': wanted }, 'LogAppendTime');
    const problem = others.length > 0 ? this.#parts.budgetProblem([{ name, settings }, ...others]) : null;
    if (problem !== null) throw settingRefusal(name, 'budget.bytes', problem);
  }
}
