// Which stored records a change of topic settings would delete. It follows the rules of storage/cleaner/policy.ts and storage/cleaner/budgets.ts.
// Only a limit that gets tighter can delete records. If dlog cannot measure its effect, all records count as affected.
import { setTimeout as sleep } from 'node:timers/promises';
import { LogClient, type TopicInfo } from '../../client/index.ts';
import {
  checkSettings,
  hasOwnRetention,
  type SettingChanges,
  settingsOf,
  type TopicSettings,
  withChanges,
} from '../../storage/log/index.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { ageText, counted, quantityText } from '../numbers.ts';
import { lookUp, recordsIn } from './topic-lookup.ts';

/** The settings that decide which records stay. */
const KEEPING =
  /^(cleanup\.policy|managed\.by|min\.compaction\.lag\.ms|budget\..*|(delete\.|pattern\.)?retention\..*)$/;
/** The loggers reuse a measurement of the topics' sizes for five seconds. */
const NEXT_MEASUREMENT_MS = 5500;

type Stored = Pick<TopicInfo, 'name' | 'partitions' | 'settings' | 'usage'>;

interface Change {
  readonly context: CommandContext;
  readonly topic: Stored;
  readonly before: TopicSettings;
  readonly after: TopicSettings;
}

/** Each effect follows "this will". There are none if the change deletes nothing. */
export async function effectsOfAlter(
  context: CommandContext,
  name: string,
  changes: SettingChanges,
): Promise<string[]> {
  const keeping = keepingOf(changes);
  if (Object.keys(keeping).length === 0) return [];
  const change = changeOf(context, await lookUp(context, name), keeping);
  const measures = [byAge, bySize, byWholeLog, byCompaction, byBudget, byPattern];
  const effects = await Promise.all(measures.map((measure) => measure(change)));
  return effects.filter((effect) => effect !== null);
}

/** A new topic is empty, but existing topics may already name it as the owner of their budget. */
export async function effectsOfCreate(
  context: CommandContext,
  names: readonly string[],
  changes: SettingChanges,
): Promise<string[]> {
  const keeping = keepingOf(changes);
  if (!keeping['budget.bytes']) return [];
  const topics = (await orUnknown(context, context.client.topics({ signal: deadlineOf(context) }))) ?? [];
  const missing = new Set(names).difference(new Set(topics.map(({ name }) => name)));
  const effects = await Promise.all(
    [...missing].map((name) => byBudget(changeOf(context, { name, partitions: [], settings: {} }, keeping))),
  );
  return effects.filter((effect) => effect !== null);
}

function keepingOf(changes: SettingChanges): SettingChanges {
  const keeping = Object.entries(changes).filter(([name]) => KEEPING.test(name));
  try {
    return checkSettings(Object.fromEntries(keeping));
  } catch {
    // The leader rejects the whole change, and gives the reason.
    return {};
  }
}

const parsed = ({ settings }: Pick<Stored, 'settings'>): TopicSettings => settingsOf(settings, 'CreateTime');

const changeOf = (context: CommandContext, topic: Stored, changes: SettingChanges): Change => ({
  context,
  topic,
  before: parsed(topic),
  after: parsed({ settings: withChanges(topic.settings, changes) }),
});

const limitOf = (value: number | null): number => (value === null || value < 0 ? Infinity : value);

/** Null if the age limit of the whole log applies. The API does not reveal that limit. */
function ageLimitOf({ deletes, compacts, retentionMs }: TopicSettings): number | null {
  if (!deletes) return Infinity;
  return retentionMs === null && !compacts ? null : limitOf(retentionMs);
}

const sizeLimitOf = ({ deletes, retentionBytes }: TopicSettings): number =>
  deletes ? limitOf(retentionBytes) : Infinity;

/** The name of the topic in whose budget this topic's records count. */
const budgetOf = (name: string, { deletes, budgetBytes, budgetTopic }: TopicSettings): string | null => {
  if (!deletes) return null;
  return budgetBytes === null ? budgetTopic : name;
};

const lendersOf = ({ given }: TopicSettings): Set<string> =>
  new Set(given['budget.yields.to']?.split(',').filter(Boolean));

const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0);

const effectOf = (bound: 'about' | 'up to', count: number, rest: string): string | null =>
  count === 0 ? null : `delete ${bound} ${counted(count, 'record')} ${rest}`;

async function byAge(change: Change): Promise<string | null> {
  const { topic, before, after } = change;
  const ageMs = ageLimitOf(after);
  if (ageMs === null || ageMs >= (ageLimitOf(before) ?? Infinity)) return null;
  const older = await olderThan(change, ageMs);
  const rest = `of ${topic.name}: those older than ${ageText(ageMs)}`;
  return older === null ? effectOf('up to', recordsIn(topic), rest) : effectOf('about', older, rest);
}

async function bySize({ context, topic, before, after }: Change): Promise<string | null> {
  const limitBytes = sizeLimitOf(after);
  if (limitBytes >= sizeLimitOf(before) || recordsIn(topic) === 0) return null;
  const topics = await measured(context, ({ name }) => name === topic.name);
  const current = topics?.find(({ name }) => name === topic.name) ?? topic;
  const rest = `of ${topic.name}: the oldest beyond ${quantityText(limitBytes, 'bytes')} in each partition`;
  return await beyond(context, [current], limitBytes, rest);
}

async function byWholeLog({ context, topic, before, after }: Change): Promise<string | null> {
  const getsAge = ageLimitOf(after) === null && ageLimitOf(before) !== null;
  const getsSize = hasOwnRetention(before) && !hasOwnRetention(after);
  // With a bucket, the size of the whole log limits only the volumes.
  if (!getsAge && (!getsSize || (await hasBucket(context)) === true)) return null;
  const rest = `of ${topic.name} if the whole log has a tighter retention, which dlog cannot check`;
  return effectOf('up to', recordsIn(topic), rest);
}

async function byCompaction(change: Change): Promise<string | null> {
  const { topic, before, after } = change;
  if (!after.compacts) return null;
  const compactsMore = !before.compacts || after.minCompactionLagMs < before.minCompactionLagMs;
  if (!compactsMore && after.deleteRetentionMs >= before.deleteRetentionMs) return null;
  const older = await olderThan(change, compactsMore ? after.minCompactionLagMs : after.deleteRetentionMs);
  const which = compactsMore ? 'all but the latest of each key' : 'the expired tombstones';
  return effectOf('up to', older ?? recordsIn(topic), `of ${topic.name}: ${which}`);
}

async function byBudget({ context, topic, before, after }: Change): Promise<string | null> {
  const own = budgetOf(topic.name, after);
  const owner = after.budgetBytes === null ? own : topic.name;
  const joins = own !== null && own !== budgetOf(topic.name, before) && recordsIn(topic) > 0;
  const yieldsMore = !lendersOf(after).isSubsetOf(lendersOf(before));
  const ownBytes = limitOf(after.budgetBytes);
  const shrinks = ownBytes < limitOf(before.budgetBytes) || (yieldsMore && ownBytes < Infinity);
  if (!joins && !shrinks) return null;

  const settingsIn = (one: Stored): TopicSettings => (one.name === topic.name ? after : parsed(one));
  const shares = (one: Stored): boolean => budgetOf(one.name, settingsIn(one)) === owner;
  const topics = await measured(context, shares);
  if (topics === null) {
    const isUnused = before.budgetBytes === null && recordsIn(topic) === 0;
    return isUnused ? null : `delete any records beyond the budget of ${owner}, which dlog cannot count`;
  }
  const ownerInfo = topics.find(({ name }) => name === owner);
  const budget = owner === topic.name ? after : parsed(ownerInfo ?? { settings: {} });
  const lenders = topics.filter((one) => lendersOf(budget).has(one.name) && !shares(one));
  const lentBytes = lenders.map((one) =>
    Math.min(one.usage?.storedBytes ?? Infinity, Math.max(0, settingsIn(one).retentionBytes ?? 0)),
  );
  const limitBytes = Math.max(0, limitOf(budget.budgetBytes) - sumOf(lentBytes));
  if (limitBytes === Infinity) return null;
  const rest = `in the budget of ${owner}: the oldest beyond ${quantityText(limitBytes, 'bytes')}`;
  return await beyond(context, topics.filter(shares), limitBytes, rest);
}

/** The leader applies a declared pattern's limits, which the API does not reveal. */
async function byPattern({ context, topic, before, after }: Change): Promise<string | null> {
  const isHandedOver = after.given['managed.by'] === 'pattern' && before.given['managed.by'] !== 'pattern';
  const losesEarlierLimit = ['pattern.retention.ms', 'pattern.retention.bytes'].some(
    (name) => limitOf(Number(after.given[name] ?? 0)) < limitOf(Number(before.given[name] ?? 0)),
  );
  if (!isHandedOver && !losesEarlierLimit) return null;
  const topics = await orUnknown(context, context.client.topics({ signal: deadlineOf(context) }));
  const rest = `if the topic pattern of ${topic.name} has a tighter retention, which dlog cannot check`;
  if (topics === null) return `delete records ${rest}`;
  const sharing = topics.filter((one) => parsed(one).budgetTopic === topic.name);
  return effectOf('up to', sumOf([topic, ...sharing].map(recordsIn)), rest);
}

/** The estimate assumes that the records have the same size. */
async function beyond(
  context: CommandContext,
  topics: readonly Stored[],
  limitBytes: number,
  rest: string,
): Promise<string | null> {
  const records = sumOf(topics.map(recordsIn));
  if (records === 0) return null;
  // The loggers report sizes on the volume, but a limit also counts the records that are only in the bucket.
  if (!topics.every(hasSize) || (await hasBucket(context)) !== false) return effectOf('up to', records, rest);
  const sizeBytes = sumOf(topics.map(({ usage }) => usage?.storedBytes ?? 0));
  const excess = Math.ceil(records * Math.max(0, 1 - limitBytes / sizeBytes));
  // The loggers do not report how the size is divided among the partitions.
  return effectOf(topics.some(({ partitions }) => partitions.length > 1) ? 'up to' : 'about', excess, rest);
}

/** By the clock of this machine. Null if it is unknown. */
async function olderThan({ context, topic }: Change, ageMs: number): Promise<number | null> {
  if (ageMs === 0) return recordsIn(topic);
  await using reader = new LogClient({ ...context.options, topic: topic.name });
  const sinceMs = Math.max(0, Date.now() - ageMs);
  let count = 0;
  for (const { partition, first, commit } of topic.partitions) {
    if (first === commit) continue;
    const kept = await orUnknown(
      context,
      reader.offsetAt(sinceMs, { partition, signal: deadlineOf(context) }),
    );
    if (kept === null) return null;
    count += Math.max(0, kept - first);
  }
  return count;
}

const hasSize = (topic: Stored): boolean => recordsIn(topic) === 0 || (topic.usage?.storedBytes ?? 0) > 0;

/** All topics with their sizes, or null. It waits once if the last measurement is older than the records of a needed topic. */
async function measured(
  context: CommandContext,
  isNeeded: (topic: Stored) => boolean,
): Promise<readonly Stored[] | null> {
  const list = async (): Promise<readonly Stored[] | null> => {
    const onPartial = (): never => {
      throw new Error('some topics are missing');
    };
    return await orUnknown(
      context,
      context.client.topics({ usage: true, onPartial, signal: deadlineOf(context) }),
    );
  };
  const topics = await list();
  if (topics === null || topics.filter(isNeeded).every(hasSize)) return topics;
  await sleep(NEXT_MEASUREMENT_MS, undefined, { signal: context.terminal.signal });
  return await list();
}

/** Null if it is unknown. */
async function hasBucket(context: CommandContext): Promise<boolean | null> {
  const status = await orUnknown(context, context.client.status({ signal: deadlineOf(context) }));
  return status && status.bucket !== undefined;
}

/** A token that may not read, or a bucket that is down, must not keep an operator from making room. */
async function orUnknown<T>({ terminal }: CommandContext, measurement: Promise<T>): Promise<T | null> {
  try {
    return await measurement;
  } catch {
    terminal.signal.throwIfAborted();
    return null;
  }
}
