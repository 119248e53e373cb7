// Makes the topics what the operator has declared, as the leader. It only adds: a topic or a setting that is no longer declared stays,
// since to take either away could delete records.
//
// A pattern (patterns.ts) also has the topics that it generated deleted if too many are empty, unless they are declared by name.
import { AUDIT_PARTITIONS } from '../../common/contract/rbac.ts';
import { LoggerError, messageOf } from '../../common/errors.ts';
import { isObject } from '../../common/lib/shapes.ts';
import { filterInTurns } from '../../common/lib/turns.ts';
import { withoutUnit } from '../../common/lib/units.ts';
import { checkSettings } from '../log/index.ts';
import { type DeclaredTopic, expanded, isPattern, type PlannedTopic, parentOf } from './patterns.ts';
import type { LoggerService, ServedTopic } from './types.ts';

/** One wrong setting in a pattern is an obstacle for hundreds of topics. */
const OBSTACLES_MAX = 20;
/** Each change waits for its commit, and a pattern may have thousands of topics. */
const CHANGED_AT_ONCE = 50;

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

/** `text` is for the logger's output. */
type OnChange = (name: string, text: string) => void;

/** Resolves with the obstacles; one topic's obstacle does not hold up the others. Does nothing on a follower. */
export async function keepTopics(
  read: () => Promise<readonly DeclaredTopic[]>,
  service: LoggerService,
  onChange: OnChange,
  emptyMax?: number,
): Promise<string[]> {
  const { cluster, topics } = service;
  if (!cluster.leadership().leading) return [];
  const obstacles = new Set<string>();
  const add = (error: unknown): void => void obstacles.add(messageOf(error));
  const declared = (await read().catch(add)) ?? [];
  const names = new Set(declared.map(({ name }) => name));
  const keep = (topic: PlannedTopic): Promise<void> =>
    apply(topic, service, onChange).catch(async (error: unknown) => {
      add(`${topic.name}: ${messageOf(error)}`);
      // While a member is too old for budgets, the parent takes all records, so it must exist.
      const isTooEarly = error instanceof LoggerError && error.code === 'topics-unsupported';
      if (isTooEarly && topic.pattern === 'parent')
        await apply({ name: topic.name }, service, onChange).catch(add);
    });
  const due = await filterInTurns(
    expanded(declared, topics),
    (topic) => !isApplied(topic, topics.find({ name: topic.name })),
  );
  const members = due.filter(({ pattern }) => pattern === 'member');
  const steps = due.filter(({ pattern }) => pattern !== 'member').map((topic) => [topic]);
  while (members.length > 0) steps.push(members.splice(0, CHANGED_AT_ONCE));
  for (const step of steps) {
    if (!cluster.leadership().leading) return [];
    await Promise.all(step.map(keep));
  }
  const parents = new Set([...names].filter(isPattern).map(parentOf));
  const isDeletable = ({ name, settings: { budgetTopic } }: ServedTopic): boolean =>
    parents.has(budgetTopic ?? '') && !names.has(name) && !parents.has(name);
  const deleted = await topics.deleteUnused(topics.all.filter(isDeletable), emptyMax).catch(add);
  for (const { name } of deleted ?? []) onChange(name, `Deleted the topic ${name}, which was empty`);
  return [...obstacles].slice(0, OBSTACLES_MAX);
}

/** A quick look, which may miss that a value is only spelled differently. */
function isApplied({ partitions, settings = {} }: DeclaredTopic, topic: ServedTopic | undefined): boolean {
  if (topic === undefined) return false;
  for (const key in settings) if ((topic.settings.given[key] ?? null) !== settings[key]) return false;
  return partitions === undefined || partitions === topic.partitions.length;
}

async function apply(
  { name, partitions, settings = {}, pattern }: PlannedTopic,
  service: LoggerService,
  onChange: OnChange,
): Promise<void> {
  const topic = service.topics.find({ name });
  if (topic === undefined) {
    const count = partitions ?? (settings['managed.by'] === 'logger' ? AUDIT_PARTITIONS.length : 1);
    await service.topics.create(name, {
      partitions: count,
      settings,
      pattern,
      isDeclared: !pattern,
    });
    return onChange(name, `Created the declared topic ${name}, which was missing`);
  }
  const { given } = topic.settings;
  const changes = Object.entries(checkSettings(settings)).filter(
    ([key, value]) => (given[key] ?? null) !== value,
  );
  if (changes.length > 0) {
    await service.topics.configure(name, Object.fromEntries(changes), { pattern, isDeclared: !pattern });
    onChange(
      name,
      `Gave the topic ${name} its declared ${changes.map(([key, value]) => `${key}=${value}`).join(', ')}`,
    );
  }
  if (partitions !== undefined && partitions !== topic.partitions.length)
    await service.topics.addPartitions(name, partitions);
}
