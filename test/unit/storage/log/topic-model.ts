// What the log must say of its topics, by the simplest means: a list of all batches that were ever appended, in order.
import assert from 'node:assert/strict';
import { batchesOf, readHeader, stampBatch, stampTime } from '../../../../src/common/batch/index.ts';
import { INTERNAL_TOPIC } from '../../../../src/storage/log/format/commands.ts';
import type { DurableLog } from '../../../../src/storage/log/index.ts';
import { encodeCommands, FORMAT, NO_SETTINGS, type Topic } from '../../../../src/storage/log/index.ts';
import { placesOf, topicOf } from '../../../../src/storage/log/tables/topic.ts';
import type { Random } from '../../../support/random.ts';

interface Batch {
  readonly topic: Place;
  readonly bytes: Buffer;
  /** Log offsets. */
  readonly base: number;
  readonly end: number;
  /** Created or deleted by this batch, which is one of commands. */
  readonly created?: Topic;
  readonly deleted?: Topic;
}

type Place = Pick<Topic, 'number' | 'createdAt'>;

export const DEFAULT: Place = { number: 0, createdAt: -1 };
const COMMANDS: Place = { number: INTERNAL_TOPIC, createdAt: -1 };
const NAMES = ['orders', 'payments', 'audit'];

export class TopicModel {
  readonly #random: Random;
  #batches: Batch[] = [];
  #ids = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  get topics(): readonly Topic[] {
    const topics = new Set<Topic>();
    for (const { created, deleted } of this.#batches) {
      if (created) topics.add(created);
      if (deleted) topics.delete(deleted);
    }
    return [...topics];
  }

  get #places(): readonly Place[] {
    return [DEFAULT, ...this.topics.flatMap(({ partitions }) => partitions)];
  }

  /** A partition to append to. */
  any(): Place {
    return this.#random.pick(this.#places);
  }

  append(topic: Place, bytes: Buffer, base: number, count: number): void {
    this.#batches.push({ topic, bytes, base, end: base + count });
  }

  /** Returns a batch that creates a topic, or deletes it if it exists. */
  command(log: DurableLog): Buffer {
    const name = this.#random.pick(NAMES);
    const known = this.topics.find((topic) => topic.name === name);
    const id = `id-${this.#ids++}`;
    // The number of a deleted topic is used again once that is committed.
    const numbers = log.tables.freeNumbers(1 + this.#random.below(2)) as number[];
    const command = known ? { delete: known.id } : { create: { name, numbers, id } };
    const level = numbers.some((number) => number > INTERNAL_TOPIC) && { format: FORMAT.namespaces };
    const bytes = encodeCommands([{ ...level, ...command }], log.lastTimestampMs);
    const base = log.end;
    stampBatch(bytes, base, log.position.epoch);
    const change = known
      ? { deleted: known }
      : { created: topicOf(name, id, placesOf(numbers, base), NO_SETTINGS) };
    this.#batches.push({ topic: COMMANDS, bytes, base, end: base + 1, ...change });
    return bytes;
  }

  truncate(end: number): void {
    this.#batches = this.#batches.filter((batch) => batch.end <= end);
  }

  /** The number of records of a topic below a log offset, which is its topic offset there. */
  offsetAt(topic: Place, logOffset: number): number {
    let offset = 0;
    for (const { base, end } of this.#of(topic)) offset += Math.max(0, Math.min(end, logOffset) - base);
    return offset;
  }

  /** The topic offset of the batch that begins at a log offset. */
  offsetIn(base: number): number {
    return this.offsetAt(this.topicAt(base), base);
  }

  /** The topic of the batch that begins at a log offset. */
  topicAt(base: number): Place {
    return (this.#batches.find((batch) => batch.base === base) as Batch).topic;
  }

  #of({ number, createdAt }: Place): readonly Batch[] {
    return this.#batches.filter(({ topic }) => topic.number === number && topic.createdAt === createdAt);
  }

  async check(log: DurableLog, commit: number): Promise<void> {
    const { tables, first, end } = log;
    assert.deepEqual(tables.atEnd.list(), this.topics);
    for (const topic of this.#places) {
      assert.equal(tables.endOf(topic.number), this.offsetAt(topic, end), 'end');
      assert.equal(log.partition(topic).first, this.offsetAt(topic, first), 'first');
      assert.equal(tables.commitOf(topic.number), this.offsetAt(topic, commit), 'commit');
      const logOffset = first + this.#random.below(end - first + 1);
      assert.equal(await log.partition(topic).offsetAt(logOffset), this.offsetAt(topic, logOffset));
      await this.#checkReads(log, topic);
    }
  }

  /** Reads a topic from any of its offsets to its end. */
  async #checkReads(log: DurableLog, topic: Place): Promise<void> {
    const first = log.partition(topic).first;
    const end = log.tables.endOf(topic.number);
    const maxBytes = this.#random.pick([1, 500, 1500, 100_000]);
    let offset = first + this.#random.below(end - first + 1);
    let wanted = this.#of(topic).filter((batch) => this.offsetAt(topic, batch.end) > offset);
    while (offset < end) {
      const read = await log.partition(topic).read(offset, { maxBytes, below: log.end });
      assert.ok(read.length > 0, `nothing at ${offset} of ${end}`);
      for (const { header, bytes } of read.flatMap((buffer) => [...batchesOf(buffer)])) {
        const [batch, ...rest] = wanted;
        assert.ok(batch);
        assert.equal(header.baseOffset, this.offsetAt(topic, batch.base));
        const expected = Buffer.from(batch.bytes);
        if (topic.number > INTERNAL_TOPIC)
          stampTime(expected, readHeader(expected, 0).maxTimestampMs, DEFAULT.number);
        assert.ok(bytes.subarray(8).equals(expected.subarray(8)));
        offset = header.baseOffset + header.count;
        wanted = rest;
      }
    }
    assert.equal(wanted.length, 0);
  }
}
