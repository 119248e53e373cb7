// A Fetch request whose partitions are located, but decoded only on demand. Its response can take answers that are encoded already.
// A partition's *place* is its position among all partitions of the request, from 0.
import { ITEMS_PER_STEP, type Steps } from '../../../common/lib/turns.ts';
import { KAFKA_ELEMENTS_MAX } from '../../../common/limits.ts';
import type { AnswerTable, Entry, Key } from './answer-table.ts';
import {
  ByteReader,
  ByteWriter,
  EncodedArray,
  MalformedMessage,
  TooManyElements,
  UUID_BYTES,
  viewOf,
} from './bytes.ts';
import { decodeFields, type Encoding, encodeStruct, encodingOf, requestSteps } from './codec.ts';
import type { Field, Fields } from './fields.ts';
import { APIS, type RequestOf, type ResponseOf } from './schema.ts';

export type FetchTopic = RequestOf<'Fetch'>['topics'][number];
export type FetchPartition = FetchTopic['partitions'][number];
export type FetchAnswer = ResponseOf<'Fetch'>['responses'][number]['partitions'][number];

const elementOf = (array: Field | undefined): Fields => array?.element?.fields ?? {};
const { partitions: PARTITIONS, ...TOPIC_NAME } = elementOf(APIS.Fetch.request.topics);
const PARTITION = elementOf(PARTITIONS);
const ANSWER = elementOf(elementOf(APIS.Fetch.response.responses).partitions);
const TOPIC_ID_SINCE = 13;
const INTEGER_BYTES: Partial<Record<Field['kind'], number>> = { int8: 1, int32: 4, int64: 8 };
/** Enough for the longest name of a topic, and a partition with all its tagged fields. */
const KEY_MAX_BYTES = 320;

/** The size of a struct's integers. The request has nothing else before its topics, and a partition before its tagged fields. */
const integerBytesOf = (fields: Fields, version: number): number =>
  Object.values(fields)
    .filter(({ since, until, tag }) => since <= version && version <= until && tag === null)
    .reduce((sum, { kind }) => sum + (INTEGER_BYTES[kind] ?? 0), 0);

/** Rows of integers. Thousands of objects would outlive the young generation while the request waits. */
class Table<Column extends number> {
  readonly #values: Int32Array;
  length = 0;

  constructor(rowsMax: number) {
    this.#values = new Int32Array(3 * rowsMax);
  }

  add(first: number, second: number, third: number): void {
    const at = 3 * this.length;
    this.#values[at] = first;
    this.#values[at + 1] = second;
    this.#values[at + 2] = third;
    this.length += 1;
  }

  get(row: number, column: Column): number {
    return this.#values[3 * row + column] as number;
  }
}

/** Columns: the range in the body of a partition, or of a topic's name or id. */
const START = 0;
const END = 1;
/** Where a topic's count of partitions ends. */
const COUNT_END = 2;
/** The row of a partition's topic. */
const TOPIC = 2;

export class FetchParts {
  readonly #body: Buffer;
  readonly #view: DataView;
  readonly #key: Key = { words: new Int32Array(KEY_MAX_BYTES / 4 + 2), length: 0 };
  readonly #encoding: Encoding;
  readonly #reader: ByteReader;
  #elementsLeft = KAFKA_ELEMENTS_MAX;
  #topics = new Table<typeof START | typeof END | typeof COUNT_END>(0);
  #partitions = new Table<typeof START | typeof END | typeof TOPIC>(0);

  constructor({ version, body }: { readonly version: number; readonly body: Buffer }) {
    this.#body = body;
    this.#view = viewOf(body);
    this.#encoding = encodingOf(APIS.Fetch, version);
    this.#reader = new ByteReader(body);
  }

  get count(): number {
    return this.#partitions.length;
  }

  /** Call it first. Returns the request without its topics. Throws MalformedMessage. */
  *locate(): Steps<RequestOf<'Fetch'>> {
    const reader = this.#reader;
    const { version, isFlexible } = this.#encoding;
    const partitionBytes = integerBytesOf(PARTITION, version);
    this.#skipTags();
    reader.skip(integerBytesOf(APIS.Fetch.request, version));
    const before = this.#body.subarray(0, reader.position);
    const topicCount = this.#arrayLength();
    this.#topics = new Table(topicCount);
    this.#partitions = new Table(Math.min(this.#elementsLeft, Math.floor(reader.bytesLeft / partitionBytes)));
    for (let topic = 0; topic < topicCount; topic += 1) {
      this.#locateTopic(partitionBytes);
      if (topic % ITEMS_PER_STEP === 0) yield;
    }
    const noTopics = Buffer.from(isFlexible ? [1] : [0, 0, 0, 0]);
    const body = Buffer.concat([before, noTopics, reader.take(reader.bytesLeft)]);
    return (yield* requestSteps(APIS.Fetch, { version, body }, {}, this.#elementsLeft)) as RequestOf<'Fetch'>;
  }

  #locateTopic(partitionBytes: number): void {
    const reader = this.#reader;
    const { version, isFlexible } = this.#encoding;
    const topic = this.#topics.length;
    const nameStart = reader.position;
    if (version >= TOPIC_ID_SINCE) reader.skip(UUID_BYTES);
    else reader.skip(isFlexible ? reader.unsignedVarint() - 1 : reader.int16());
    const nameEnd = reader.position;
    const count = this.#arrayLength();
    this.#topics.add(nameStart, nameEnd, reader.position);
    for (let left = count; left > 0; left -= 1) {
      const start = reader.position;
      reader.skip(partitionBytes);
      this.#skipTags();
      this.#partitions.add(start, reader.position, topic);
    }
    this.#skipTags();
  }

  #arrayLength(): number {
    return this.#counted(
      this.#encoding.isFlexible ? this.#reader.unsignedVarint() - 1 : this.#reader.int32(),
    );
  }

  #skipTags(): void {
    if (!this.#encoding.isFlexible) return;
    for (let left = this.#counted(this.#reader.unsignedVarint()); left > 0; left -= 1) {
      this.#reader.unsignedVarint();
      this.#reader.skip(this.#reader.unsignedVarint());
    }
  }

  #counted(count: number): number {
    if (count < 0 || count > this.#reader.bytesLeft) throw new MalformedMessage(`a length of ${count}`);
    this.#elementsLeft -= count;
    if (this.#elementsLeft < 0) throw new TooManyElements(`more than ${KAFKA_ELEMENTS_MAX} elements`);
    return count;
  }

  /** All that the request says about a partition and its topic, valid until the next call. Null if that is unusually long. */
  keyOf(place: number): Key | null {
    const topic = this.#partitions.get(place, TOPIC);
    const topicStart = this.#topics.get(topic, START);
    const nameEnd = this.#topics.get(topic, END);
    const start = this.#partitions.get(place, START);
    const end = this.#partitions.get(place, END);
    if (nameEnd - topicStart + end - start > KEY_MAX_BYTES) return null;
    this.#key.length = 0;
    this.#addToKey(topicStart, nameEnd);
    this.#addToKey(start, end);
    return this.#key;
  }

  /** The last word may have fewer bytes. Both ranges state their own lengths, so that is not ambiguous. */
  #addToKey(start: number, end: number): void {
    const view = this.#view;
    const { words } = this.#key;
    let { length } = this.#key;
    let at = start;
    for (; at + 4 <= end; at += 4) words[length++] = view.getInt32(at, true);
    let last = 0;
    for (let shift = 0; at < end; at += 1, shift += 8) last |= view.getUint8(at) << shift;
    words[length] = last;
    this.#key.length = length + 1;
  }

  /** The partitions at these places, in this order, without their tagged fields. Throws MalformedMessage. */
  *decode(places: readonly number[]): Steps<FetchTopic[]> {
    const topics: (FetchTopic & { partitions: FetchPartition[] })[] = [];
    let lastTopic = -1;
    for (const [index, place] of places.entries()) {
      const topic = this.#partitions.get(place, TOPIC);
      const partition = this.#decodeAt(this.#partitions.get(place, START), PARTITION) as FetchPartition;
      if (topic === lastTopic) topics.at(-1)?.partitions.push(partition);
      else {
        const name = this.#decodeAt(this.#topics.get(topic, START), TOPIC_NAME) as FetchTopic;
        topics.push({ topic: name.topic, topicId: name.topicId, partitions: [partition] });
      }
      lastTopic = topic;
      if (index % ITEMS_PER_STEP === 0) yield;
    }
    return topics;
  }

  #decodeAt(position: number, fields: Fields): object {
    const reader = new ByteReader(this.#body);
    reader.skip(position);
    return decodeFields(reader, fields, this.#encoding);
  }

  encodeAnswer(answer: FetchAnswer): Buffer {
    const writer = new ByteWriter();
    encodeStruct(writer, ANSWER, answer, this.#encoding);
    return Buffer.concat(writer.chunks());
  }

  /** The topics of the response. `answers` has one for each place. */
  *encode(answers: readonly (FetchAnswer | Entry)[], table: AnswerTable): Steps<EncodedArray> {
    const writer = new ByteWriter();
    let place = 0;
    for (let topic = 0; topic < this.#topics.length; topic += 1) {
      // A topic begins with the same bytes in the request and in the response.
      writer.copy(this.#view, this.#topics.get(topic, START), this.#topics.get(topic, COUNT_END));
      for (; place < this.count && this.#partitions.get(place, TOPIC) === topic; place += 1) {
        const answer = answers[place] as FetchAnswer | Entry;
        if (typeof answer === 'number') table.writeAnswer(answer, writer);
        else encodeStruct(writer, ANSWER, answer, this.#encoding);
        if (place % ITEMS_PER_STEP === 0) yield;
      }
      if (this.#encoding.isFlexible) writer.unsignedVarint(0);
      if (topic % ITEMS_PER_STEP === 0) yield;
    }
    return new EncodedArray(this.#topics.length, writer.chunks());
  }
}
