// Makes the topics what the operator has declared, as the leader. It only adds: a topic or a setting that is no longer declared stays,
// since to take either away could delete records.
import { messageOf } from '../errors.ts';
import { isObject } from '../lib/shapes.ts';
import { withoutUnit } from '../lib/units.ts';
import { checkSettings, type SettingChanges } from '../log/index.ts';
import type { LoggerService } from './types.ts';

export interface DeclaredTopic {
  readonly name: string;
  readonly partitions?: number | undefined;
  readonly settings?: SettingChanges;
}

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
  if (!isObject(settings)) throw new Error(`${place}: settings is not an object`);
  const texts = Object.entries(settings).map(([key, value]) => [
    key,
    value === null ? null : typeof value === 'string' ? withoutUnit(key, value) : JSON.stringify(value),
  ]);
  return { name, partitions, settings: Object.fromEntries(texts) };
}

/** Resolves with the obstacles; one topic's obstacle does not hold up the others. Does nothing on a follower. */
export async function keepTopics(
  declared: () => Promise<readonly DeclaredTopic[]>,
  service: LoggerService,
  onCreated: (name: string) => void,
): Promise<string[]> {
  if (!service.cluster.leadership().leading) return [];
  const obstacles = new Set<string>();
  const add = (error: unknown): void => void obstacles.add(messageOf(error));
  for (const topic of (await declared().catch(add)) ?? []) {
    if (!service.cluster.leadership().leading) return [];
    await apply(topic, service, onCreated).catch((error: unknown) =>
      add(`${topic.name}: ${messageOf(error)}`),
    );
  }
  return [...obstacles];
}

async function apply(
  { name, partitions, settings = {} }: DeclaredTopic,
  service: LoggerService,
  onCreated: (name: string) => void,
): Promise<void> {
  const topic = service.topics.find({ name });
  if (topic === undefined) {
    await service.topics.create(name, { partitions: partitions ?? 1, settings });
    return onCreated(name);
  }
  const { given } = topic.settings;
  const changes = Object.entries(checkSettings(settings)).filter(
    ([key, value]) => (given[key] ?? null) !== value,
  );
  if (changes.length > 0) await service.topics.configure(name, Object.fromEntries(changes));
  if (partitions !== undefined && partitions !== topic.partitions.length)
    await service.topics.addPartitions(name, partitions);
}
