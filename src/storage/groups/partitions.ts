// A partition as one text, for sets and for the stored assignments. That of partition 0 is the topic's id or name alone, so groups
// whose topics have one partition are stored as in format 2.

/** No id or name of a topic has it. */
const SEPARATOR = '/';

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export const partitionKey = (topic: string, partition = 0): string =>
  partition === 0 ? topic : `${topic}${SEPARATOR}${partition}`;

/** The keys of a topic's first `count` partitions. */
export const partitionKeys = (topic: string, count: number): string[] =>
  Array.from({ length: count }, (_, partition) => partitionKey(topic, partition));

/** The partitions of each topic, in rising order. */
export function partitionsByTopic(keys: Iterable<string>): ReadonlyMap<string, readonly number[]> {
  const byTopic = new Map<string, number[]>();
  for (const key of keys) {
    const [topic = '', partition = 0] = key.split(SEPARATOR);
    if (!byTopic.has(topic)) byTopic.set(topic, []);
    byTopic.get(topic)?.push(Number(partition));
  }
  for (const partitions of byTopic.values()) partitions.sort((one, other) => one - other);
  return byTopic;
}
