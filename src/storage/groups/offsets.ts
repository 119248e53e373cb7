// The committed offsets of one group. Most groups read one partition, and a Map for each would double the memory of the table, so
// there is one only for several topics, and for several partitions of a topic.

/** What a group has committed in one partition. */
export interface CommittedOffset {
  readonly topic: string;
  /** Absent for partition 0. */
  readonly partition?: number;
  /** The next record to read. */
  readonly offset: number;
  /** The epoch of the last record that was read, -1 if the client did not send it. */
  readonly leaderEpoch: number;
  /** A note of the client, returned as it was sent. */
  readonly metadata: string;
}

/** The fields of a CommittedOffset that name this partition. */
export const inPartition = (
  topic: string,
  partition: number,
): Pick<CommittedOffset, 'topic' | 'partition'> => (partition === 0 ? { topic } : { topic, partition });

type OfTopic = CommittedOffset | Map<number, CommittedOffset>;

const partitionOf = ({ partition = 0 }: CommittedOffset): number => partition;
const listOf = (held: OfTopic | undefined): CommittedOffset[] =>
  held instanceof Map ? [...held.values()] : held === undefined ? [] : [held];

export class Offsets {
  #held: CommittedOffset | Map<string, OfTopic> | undefined;

  constructor(offsets: Iterable<CommittedOffset> = []) {
    for (const one of offsets) this.set(one);
  }

  get isEmpty(): boolean {
    return this.#held instanceof Map ? this.#held.size === 0 : this.#held === undefined;
  }

  hasTopic(topic: string): boolean {
    return this.#ofTopic(topic) !== undefined;
  }

  inTopic(topic: string): readonly CommittedOffset[] {
    return listOf(this.#ofTopic(topic));
  }

  get(topic: string, partition = 0): CommittedOffset | undefined {
    const held = this.#ofTopic(topic);
    if (held instanceof Map) return held.get(partition);
    return held !== undefined && partitionOf(held) === partition ? held : undefined;
  }

  set(offset: CommittedOffset): void {
    const held = this.#ofTopic(offset.topic);
    if (held instanceof Map) held.set(partitionOf(offset), offset);
    else if (held === undefined || partitionOf(held) === partitionOf(offset))
      this.#setTopic(offset.topic, offset);
    else this.#setTopic(offset.topic, new Map([held, offset].map((one) => [partitionOf(one), one])));
  }

  /** `offset` is one of these. */
  delete(offset: CommittedOffset): void {
    const held = this.#ofTopic(offset.topic);
    if (held instanceof Map && held.size > 1) held.delete(partitionOf(offset));
    else if (this.#held instanceof Map) this.#held.delete(offset.topic);
    else this.#held = undefined;
  }

  /** Topic by topic, in the order of the first commits. */
  values(): readonly CommittedOffset[] {
    if (!(this.#held instanceof Map)) return listOf(this.#held);
    const all: CommittedOffset[] = [];
    for (const held of this.#held.values())
      if (held instanceof Map) all.push(...held.values());
      else all.push(held);
    return all;
  }

  #ofTopic(topic: string): OfTopic | undefined {
    const held = this.#held;
    if (held instanceof Map) return held.get(topic);
    return held?.topic === topic ? held : undefined;
  }

  #setTopic(topic: string, offsets: OfTopic): void {
    const held = this.#held;
    if (held instanceof Map) held.set(topic, offsets);
    else if (held !== undefined && held.topic !== topic)
      this.#held = new Map<string, OfTopic>().set(held.topic, held).set(topic, offsets);
    else this.#held = offsets instanceof Map ? new Map([[topic, offsets]]) : offsets;
  }
}
