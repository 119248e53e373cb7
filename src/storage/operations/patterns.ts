// What a declared pattern such as `pods.*` means: the topic `pods` with a budget, and the settings of the topics that are generated to
// share it (routing.ts). It leaves all other topics alone, whatever their names (ownership.ts).
import type { SettingChanges } from '../log/index.ts';
import { inDoubt, OF_PATTERN, OF_USER } from './ownership.ts';
import type { ByPattern, ServedTopic, Topics } from './types.ts';

export interface DeclaredTopic {
  readonly name: string;
  readonly partitions?: number | undefined;
  readonly settings?: SettingChanges;
}

export type PlannedTopic = DeclaredTopic & ByPattern;

export const isPattern = (name: string): boolean => name.endsWith('.*');
export const parentOf = (pattern: string): string => pattern.slice(0, -'.*'.length);

/** Replaces each pattern by the topics that it covers. A longer pattern overrides a shorter one, and a name overrides both. */
export function expanded(
  declared: readonly DeclaredTopic[],
  topics: Pick<Topics, 'all' | 'find'>,
): PlannedTopic[] {
  const named = declared.filter(({ name }) => !isPattern(name));
  const patterns = declared.filter(({ name }) => isPattern(name));
  const planned = new Map<string, PlannedTopic>();
  for (const pattern of patterns.sort((one, other) => one.name.length - other.name.length))
    for (const topic of coveredBy(pattern, named, topics)) planned.set(topic.name, topic);
  for (const topic of named) {
    const former = planned.get(topic.name);
    const settings = { ...former?.settings, ...topic.settings };
    // The chart declares this null to keep its default age from the earlier history, not to take a user's age away.
    if (former?.pattern === 'parent' && topic.settings?.['retention.ms'] === null)
      settings['retention.ms'] = earlierOf(topics.find({ name: topic.name }), 'retention.ms') ?? null;
    planned.set(topic.name, { ...former, ...topic, settings });
  }
  return [...planned.values()];
}

/** The parent comes first. */
function coveredBy(
  pattern: DeclaredTopic,
  named: readonly DeclaredTopic[],
  topics: Pick<Topics, 'all' | 'find'>,
): PlannedTopic[] {
  const name = parentOf(pattern.name);
  const parent = topics.find({ name });
  const own: SettingChanges = { ...pattern.settings, ...OF_PATTERN };
  const { 'budget.bytes': _, 'budget.yields.to': __, ...rest } = own;
  const shared: Record<string, string | null> = { ...rest, 'budget.topic': name };
  const ofParent = named.find((one) => one.name === name)?.settings ?? {};
  const earlierMs = earlierOf(parent, 'retention.ms');
  const isDefaultAge = !('retention.ms' in own) || ofParent['retention.ms'] === null;
  if (earlierMs !== undefined && isDefaultAge)
    shared['retention.ms'] = larger(earlierMs, own['retention.ms']);

  const isBelow = (topic: { readonly name: string }): boolean => topic.name.startsWith(`${name}.`);
  const byName = new Map(named.filter(isBelow).map((topic) => [topic.name, topic]));
  const generated = topics.all.filter((topic) => topic.settings.isGenerated && isBelow(topic));
  const unmarked = generated.filter((one) => !one.settings.given['managed.by'] && !byName.has(one.name));
  const doubtful = new Set(inDoubt(unmarked, parent, shared['retention.ms']).map((one) => one.name));
  const missing = [...byName.values()].filter((topic) => topics.find({ name: topic.name }) === undefined);
  const members = [...generated, ...missing].filter(
    (topic) => byName.get(topic.name)?.settings?.['managed.by'] !== 'user',
  );
  // An age that is declared for the parent alone must not replace the log's longer one when its declaration goes.
  const isKept = earlierMs !== undefined && (isDefaultAge || own['retention.ms']);
  const earlier = isKept ? { 'pattern.retention.ms': earlierMs } : {};
  // As with the age, the chart declares this null while the budget is its default.
  const size = ofParent['retention.bytes'] === null ? inheritedSize(parent, own['budget.bytes']) : {};
  // The list belongs to the declared size, so it goes when that is declared without it.
  const unlisted = parent?.settings.given['budget.yields.to'] ? { 'budget.yields.to': null } : {};
  return [
    { name, pattern: 'parent', settings: { ...unlisted, ...earlier, ...own, ...size } },
    ...members.map(
      ({ name }): PlannedTopic => ({
        name,
        pattern: 'member',
        settings: doubtful.has(name) ? OF_USER : shared,
      }),
    ),
  ];
}

/** The limit that a user had given the parent before its pattern came. Until then, the parent had the lines of all keys. */
function earlierOf(
  parent: ServedTopic | undefined,
  limit: 'retention.ms' | 'retention.bytes',
): string | undefined {
  const { given, budgetBytes } = parent?.settings ?? {};
  return given?.[budgetBytes === null ? limit : `pattern.${limit}`];
}

/** The parent's earlier size replaces a smaller budget. */
function inheritedSize(
  parent: ServedTopic | undefined,
  budgetBytes: string | null | undefined,
): SettingChanges {
  const earlier = earlierOf(parent, 'retention.bytes');
  if (earlier === undefined) return {};
  const bytes = Number(earlier) < 0 ? '-1' : earlier;
  return larger(bytes, budgetBytes) === budgetBytes
    ? {}
    : { 'pattern.retention.bytes': bytes, 'budget.bytes': bytes };
}

const larger = (one: string, other: string | null | undefined): string =>
  other && one !== '-1' && (other === '-1' || Number(other) > Number(one)) ? other : one;
