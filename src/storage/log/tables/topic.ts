// One topic in the table of topics. It is a value: a change makes a new one, so copies of the table share it.

import type { SettingPairs } from '../format/commands.ts';
import { type GivenSettings, settingsOf, type TopicSettings, withChanges } from '../format/topic-settings.ts';
import type { LogOffset, Partition, PartitionPlace, Topic } from '../types.ts';

const placed = (topicId: string, places: readonly PartitionPlace[], from: number): Partition[] =>
  places.map(({ number, createdAt }, at) => ({ number, createdAt, topicId, index: from + at }));

export function topicOf(
  name: string,
  id: string,
  places: readonly PartitionPlace[],
  settings: TopicSettings,
): Topic {
  const { number, createdAt } = places[0] as PartitionPlace;
  return { name, number, id, createdAt, partitions: placed(id, places, 0), settings };
}

export const placesOf = (numbers: readonly number[], createdAt: LogOffset): PartitionPlace[] =>
  numbers.map((number) => ({ number, createdAt }));

export const withPartitions = (topic: Topic, places: readonly PartitionPlace[]): Topic => ({
  ...topic,
  partitions: [...topic.partitions, ...placed(topic.id, places, topic.partitions.length)],
});

let last: { readonly key: string; readonly settings: TopicSettings } | null = null;

/** The topics of namespaces follow each other with equal settings, and share one object. */
function sharedSettings(...given: Parameters<typeof settingsOf>): TopicSettings {
  const key = JSON.stringify(given);
  if (last?.key !== key) last = { key, settings: settingsOf(...given) };
  return last.settings;
}

export const configured = (former: TopicSettings, changes: SettingPairs, replace = false): TopicSettings =>
  sharedSettings(
    withChanges(replace ? {} : former.given, Object.fromEntries(changes)),
    former.defaultTimestampType,
  );

// In a snapshot. A field of level 4 is left out while it has its default, so a log below that level keeps its bytes.

export interface SavedSettings {
  readonly settings?: GivenSettings | undefined;
  readonly createTime?: true | undefined;
  /**
   * Without it, no record of the topic has a producer's timestamp.
   * Stored data: releases up to 0.12.0 set it for every topic that has had the setting CreateTime, whatever its records.
   */
  readonly hasHadCreateTime?: true | undefined;
}

export const savedSettings = (settings: TopicSettings, hasHadCreateTime: boolean): SavedSettings => ({
  settings: Object.keys(settings.given).length > 0 ? settings.given : undefined,
  createTime: settings.defaultTimestampType === 'CreateTime' || undefined,
  hasHadCreateTime: hasHadCreateTime || undefined,
});

export const restoredSettings = ({ settings = {}, createTime }: SavedSettings): TopicSettings =>
  sharedSettings(settings, createTime ? 'CreateTime' : 'LogAppendTime');

interface SavedEnd {
  readonly end: number;
  readonly lastMs?: number | undefined;
}
type SavedPartition = PartitionPlace & SavedEnd;

/** Its own place and end are those of partition 0. */
export interface SavedTopic extends SavedPartition, SavedSettings {
  readonly name: string;
  readonly id: string;
  /** The partitions from 1 on. */
  readonly more?: readonly SavedPartition[] | undefined;
}

/** `timed` has the numbers of the partitions that may have producers' timestamps. */
export function savedTopic(
  topic: Topic,
  endOf: (number: number) => SavedEnd,
  timed: ReadonlySet<number>,
): SavedTopic {
  const { name, number, id, createdAt, partitions, settings } = topic;
  const more = partitions.slice(1).map(({ number, createdAt }) => ({ number, createdAt, ...endOf(number) }));
  const isTimed = partitions.some((partition) => timed.has(partition.number));
  const saved = { name, number, id, createdAt, ...endOf(number), ...savedSettings(settings, isTimed) };
  return more.length === 0 ? saved : { ...saved, more };
}
