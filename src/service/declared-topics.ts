// Makes the topics what the operator has declared, as the leader. It only adds: a topic or a setting that is no longer declared stays,
// since to take either away could delete records.
//
// A pattern such as `pods.*` declares the topic `pods` with a budget, and the settings of the topics that share it (routing.ts). Those are
// deleted when they are empty, unless they are declared by name.
import { LoggerError, messageOf } from '../errors.ts';
import { isObject } from '../lib/shapes.ts';
import { withoutUnit } from '../lib/units.ts';
import { checkSettings, type SettingChanges } from '../log/index.ts';
import type { LoggerService, ServedTopic } from './types.ts';

export interface DeclaredTopic {
  readonly name: string;
  readonly partitions?: number | undefined;
  readonly settings?: SettingChanges;
}

/** One wrong setting in a pattern is an obstacle for hundreds of topics. */
const OBSTACLES_MAX = 20;

const isPattern = (name: string): boolean => name.endsWith('.*');
const parentOf = (pattern: string): string => pattern.slice(0, -'.*'.length);

/** Reads a JSON array of names and of objects with `name`, `partitions` and `settings`. Checks only its form. Throws Error. */
export function parseDeclaredTopics(json: string): DeclaredTopic[] {
  const list: unknown = JSON.parse(json);
  if (!Array.isArray(list)) throw new Error('expected a JSON array');
  const topics = list.map((entry, at) =>
    declarationOf(typeof entry === 'string' ? { name: entry } : entry, `entry ${at + 1}`),
  );
  // Two declarations of one topic could undo each other every second.
  if (new Set(topics.map(({ name }) => name)).size < topics.length) throw new Error('a name occurs twice');
  return topics;
}

function declarationOf(entry: unknown, place: string): DeclaredTopic {
  const {
    name,
    partitions,
    settings = {},
    ...others
  } = isObject(entry) ? entry : ({} as Record<string, unknown>);
  const [unknown] = Object.keys(others);
  if (typeof name !== 'string') throw new Error(`${place} has no name`);
  if (unknown !== undefined) throw new Error(`${place} has the unknown field ${JSON.stringify(unknown)}`);
  if (partitions !== undefined && typeof partitions !== 'number')
    throw new Error(`${place}: partitions is not a number`);
  if (partitions !== undefined && isPattern(name)) throw new Error(`${place}: a pattern has no partitions`);
  if (!isObject(settings)) throw new Error(`${place}: settings is not an object`);
  if (isPattern(name) && !('budget.bytes' in settings))
    throw new Error(`${place}: a pattern needs the setting budget.bytes, which is -1 for no limit`);
  const texts = Object.entries(settings).map(([key, value]) => [
    key,
    value === null ? null : typeof value === 'string' ? withoutUnit(key, value) : JSON.stringify(value),
  ]);
  return { name, partitions, settings: Object.fromEntries(texts) };
}

/** Replaces each pattern by the topics that it covers. A longer pattern overrides a shorter one, and a name overrides both. */
function expanded(declared: readonly DeclaredTopic[], existing: readonly string[]): DeclaredTopic[] {
  const named = declared.filter(({ name }) => !isPattern(name));
  const patterns = declared.filter(({ name }) => isPattern(name));
  const names = [...existing, ...named.map(({ name }) => name)];
  const topics = new Map<string, DeclaredTopic>();
  for (const pattern of patterns.sort((one, other) => one.name.length - other.name.length)) {
    const parent = parentOf(pattern.name);
    const { 'budget.bytes': _, ...shared } = pattern.settings ?? {};
    topics.set(parent, { name: parent, settings: { ...pattern.settings } });
    for (const name of names.filter((one) => one.startsWith(`${parent}.`)))
      topics.set(name, { name, settings: { ...shared, 'budget.topic': parent } });
  }
  for (const topic of named) {
    const former = topics.get(topic.name);
    topics.set(topic.name, { ...former, ...topic, settings: { ...former?.settings, ...topic.settings } });
  }
  return [...topics.values()];
}

/** `text` is for the logger's output. */
type OnChange = (name: string, text: string) => void;

/** Resolves with the obstacles; one topic's obstacle does not hold up the others. Does nothing on a follower. */
export async function keepTopics(
  read: () => Promise<readonly DeclaredTopic[]>,
  service: LoggerService,
  onChange: OnChange,
): Promise<string[]> {
  const { cluster, topics } = service;
  if (!cluster.leadership().leading) return [];
  const obstacles = new Set<string>();
  const add = (error: unknown): void => void obstacles.add(messageOf(error));
  const declared = (await read().catch(add)) ?? [];
  const names = new Set(declared.map(({ name }) => name));
  const existing = topics.all.map(({ name }) => name);
  for (const topic of expanded(declared, existing)) {
    if (!cluster.leadership().leading) return [];
    await apply(topic, service, onChange).catch(async (error: unknown) => {
      add(`${topic.name}: ${messageOf(error)}`);
      // While a member is too old for budgets, the parent takes all records, so it must exist.
      const isTooEarly = error instanceof LoggerError && error.code === 'topics-unsupported';
      if (isTooEarly && names.has(`${topic.name}.*`))
        await apply({ name: topic.name }, service, onChange).catch(add);
    });
  }
  const isGenerated = ({ name, settings: { budgetTopic, budgetBytes } }: ServedTopic): boolean =>
    budgetTopic !== null && budgetBytes === null && names.has(`${budgetTopic}.*`) && !names.has(name);
  const deleted = await topics.deleteUnused(topics.all.filter(isGenerated)).catch(add);
  for (const { name } of deleted ?? []) onChange(name, `Deleted the topic ${name}, which was empty`);
  return [...obstacles].slice(0, OBSTACLES_MAX);
}

async function apply(
  { name, partitions, settings = {} }: DeclaredTopic,
  service: LoggerService,
  onChange: OnChange,
): Promise<void> {
  const topic = service.topics.find({ name });
  if (topic === undefined) {
    await service.topics.create(name, { partitions: partitions ?? 1, settings });
    return onChange(name, `Created the declared topic ${name}, which was missing`);
  }
  const { given } = topic.settings;
  const changes = Object.entries(checkSettings(settings)).filter(
    ([key, value]) => (given[key] ?? null) !== value,
  );
  if (changes.length > 0) {
    await service.topics.configure(name, Object.fromEntries(changes));
    onChange(
      name,
      `Gave the topic ${name} its declared ${changes.map(([key, value]) => `${key}=${value}`).join(', ')}`,
    );
  }
  if (partitions !== undefined && partitions !== topic.partitions.length)
    await service.topics.addPartitions(name, partitions);
}
