// What consumers with the classic protocol put into their metadata and assignments. Both begin with a version, and later versions
// only add fields at the end.
import { KAFKA_ELEMENTS_MAX } from '../../common/limits.ts';

/** The highest version whose assignment is known to have these fields. */
const VERSION_MAX = 3;
const NO_USER_DATA = -1;

export type NamedPartitions = readonly (readonly [topic: string, partitions: readonly number[]])[];

export interface ClassicSubscription {
  readonly topicNames: readonly string[];
  /** What a cooperative member reads while it joins. */
  readonly owned: NamedPartitions;
}

export interface ClassicAssignment {
  readonly partitions: NamedPartitions;
  /** Whether the assignor has added something that only it understands, as that of Kafka Streams does. */
  readonly hasUserData: boolean;
}

/** Throws RangeError at the end of the bytes, and for more elements than a request may have. */
class Reader {
  readonly #bytes: Buffer;
  #at = 0;
  #elementsLeft = KAFKA_ELEMENTS_MAX;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  int16(): number {
    return this.#bytes.readInt16BE(this.#take(2));
  }

  int32(): number {
    return this.#bytes.readInt32BE(this.#take(4));
  }

  text(): string {
    return this.#bytes.toString('utf8', this.#take(this.int16()), this.#at);
  }

  /** Returns their number. */
  skipBytes(): number {
    const length = Math.max(0, this.int32());
    this.#take(length);
    return length;
  }

  list<Element>(read: () => Element): Element[] {
    const count = this.int32();
    this.#elementsLeft -= Math.max(0, count);
    if (this.#elementsLeft < 0) throw new RangeError('there are too many elements');
    const elements: Element[] = [];
    for (let left = count; left > 0; left -= 1) elements.push(read());
    return elements;
  }

  partitions(): NamedPartitions {
    return this.list(() => [this.text(), this.list(() => this.int32())] as const);
  }

  #take(length: number): number {
    const from = this.#at;
    if (length < 0 || from + length > this.#bytes.length) throw new RangeError('the bytes end early');
    this.#at += length;
    return from;
  }
}

function decode<Value>(bytes: Buffer, read: (reader: Reader, version: number) => Value): Value | null {
  try {
    const reader = new Reader(bytes);
    return read(reader, reader.int16());
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

/** Null if the metadata has another format, as with the next two. */
export const subscribedTopics = (metadata: Buffer): readonly string[] | null =>
  decode(metadata, (reader) => reader.list(() => reader.text()));

export const decodeSubscription = (metadata: Buffer): ClassicSubscription | null =>
  decode(metadata, (reader, version) => {
    const topicNames = reader.list(() => reader.text());
    reader.skipBytes();
    // Some clients send the fields of version 0 under a higher number.
    return { topicNames, owned: version < 1 || reader.isAtEnd ? [] : reader.partitions() };
  });

/** A member that was given nothing may have no bytes at all. */
export const decodeAssignment = (assignment: Buffer): ClassicAssignment | null =>
  assignment.length === 0
    ? { partitions: [], hasUserData: false }
    : decode(assignment, (reader) => ({
        partitions: reader.partitions(),
        hasUserData: reader.skipBytes() > 0,
      }));

/** In the version of the member's `metadata`. */
export function encodeAssignment(partitions: NamedPartitions, metadata: Buffer): Buffer {
  let sizeBytes = 2 + 4 + 4;
  for (const [topic, indexes] of partitions)
    sizeBytes += 2 + Buffer.byteLength(topic) + 4 + 4 * indexes.length;
  const bytes = Buffer.alloc(sizeBytes);
  let at = bytes.writeInt16BE(Math.min(metadata.readInt16BE(0), VERSION_MAX));
  at = bytes.writeInt32BE(partitions.length, at);
  for (const [topic, indexes] of partitions) {
    at = bytes.writeInt16BE(Buffer.byteLength(topic), at);
    at += bytes.write(topic, at);
    at = bytes.writeInt32BE(indexes.length, at);
    for (const index of indexes) at = bytes.writeInt32BE(index, at);
  }
  bytes.writeInt32BE(NO_USER_DATA, at);
  return bytes;
}
