// Who decides about a topic: a pattern, a user, or the loggers. The setting `managed.by` records it, because a name proves nothing.
import { LoggerError } from '../../common/errors.ts';
import {
  ALLOWANCES,
  ERASURE_SETTINGS,
  type SettingChanges,
  settingsOf,
  type TopicSettings,
  withChanges,
} from '../log/index.ts';
import type { ServedTopic } from './types.ts';

export const OF_PATTERN = { 'managed.by': 'pattern' } as const;
export const OF_USER = { 'managed.by': 'user' } as const;

/** The settings that decide what a topic keeps. */
const KEEPING = ['retention.ms', 'retention.bytes', 'cleanup.policy', 'budget.bytes', 'budget.topic'];
/** Kafka's clients replace all settings and know none of these. */
const OURS = [
  'managed.by',
  'budget.topic',
  'budget.bytes',
  'budget.yields.to',
  'otlp.format',
  'pattern.retention.bytes',
  'pattern.retention.ms',
  ALLOWANCES,
];

/** Call it before any append, deletion or change that a client asks for. No right allows those in the audit's topic. */
export function refuseIfAudit({ name, settings }: Pick<ServedTopic, 'name' | 'settings'>): void {
  if (settings.isAudit)
    throw new LoggerError(
      'forbidden',
      `${name} is the audit topic: only loggers can write to it, and only its declaration can change it`,
    );
}

/**
 * False for a user's topic that only has the name: its readers and its retention were not chosen for these lines. Without a pattern,
 * users create the topics for their keys on purpose.
 */
export const takesRoutedLines = (
  settings: TopicSettings,
  parent: Pick<ServedTopic, 'name' | 'settings'>,
): boolean =>
  parent.settings.given['managed.by'] !== 'pattern' ||
  settings.isGenerated ||
  settings.budgetTopic === parent.name ||
  settings.otlpFormat === 'line';

/**
 * A client's changes, completed by the owner. A client that chooses what a generated topic keeps takes it from the pattern.
 * Stored data: 0.5.0 recorded no owner, so a user's topic must never come to look like one that it generated.
 * `former` are `NO_SETTINGS` for a new topic.
 */
export function withOwner(former: TopicSettings, changes: SettingChanges, replace = false): SettingChanges {
  const { given, isGenerated, defaultTimestampType } = former;
  const ours = isGenerated || 'managed.by' in given ? OURS : [];
  const spared = replace ? [...ours, ...ERASURE_SETTINGS.filter((name) => name in given)] : [];
  const all = { ...Object.fromEntries(spared.map((name) => [name, given[name] ?? null])), ...changes };
  const owner = changes['managed.by'];
  if (owner && owner !== given['managed.by']) return all;
  const next = settingsOf(withChanges(replace ? {} : given, all), defaultTimestampType);
  const isChosen = !isGenerated || replace || KEEPING.some((name) => name in changes);
  return next.isGenerated && isChosen ? { ...all, ...OF_USER } : all;
}

/**
 * Those topics without a recorded owner that a user may have made or changed. Stored data: the pattern of 0.5.0 gave its parent
 * a budget, and all its topics one partition and the same age. `wantedMs` is the age that the pattern gives now.
 */
export function inDoubt(
  unmarked: readonly ServedTopic[],
  parent: ServedTopic | undefined,
  wantedMs: string | null | undefined,
): ServedTopic[] {
  if ((parent?.settings.budgetBytes ?? null) === null) return [...unmarked];
  const byAge = Map.groupBy(unmarked, ({ settings }) => settings.retentionMs);
  return unmarked.filter(({ partitions, settings: { retentionMs } }) => {
    const isUsual = retentionMs !== -1 && 2 * (byAge.get(retentionMs)?.length ?? 0) > unmarked.length;
    return partitions.length > 1 || !(retentionMs === null || String(retentionMs) === wantedMs || isUsual);
  });
}
