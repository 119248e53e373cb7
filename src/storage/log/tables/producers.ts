// The producer table, which makes appends exactly-once (rule 9 of the protocol). For each producer it holds the epoch,
// the last sequence and the last few batches. It must be the same on every replica and after every truncation, so it is
// a function of the batches alone, in their order: it uses no clock, and only a batch of a producer can remove entries.
// Entries are removed
//   - when there are more than `producersMax` pairs of producer and partition: the one with the oldest last batch first;
//   - by age in record timestamps: when the last batch of a producer is PRODUCER_EXPIRY_MS older than the batch just
//     applied.
//
// Only batches with a producer change the table, so a truncation that removes none of them leaves it unchanged.

import { SEQUENCE_MODULUS } from '../../../common/batch/batch.ts';
import type { BatchHeader, ProducerStamp } from '../../../common/batch/index.ts';
import { BATCHES_PER_PRODUCER } from '../../../common/limits.ts';
import { FORMAT } from '../format/levels.ts';
import type { PartitionPlace, ProducerState, ProducerVerdict } from '../types.ts';
import { DEFAULT_PLACE } from './topic-table.ts';

export const PRODUCERS_MAX = 10_000;
/** A producer counts once for each partition that it writes to. */
export const PARTITIONED_PRODUCERS_MAX = 50_000;
/** Stored data: all replicas must evict alike, so batches from a lower format level keep its bound. */
export const producersMax = (format: number): number =>
  format < FORMAT.partitions ? PRODUCERS_MAX : PARTITIONED_PRODUCERS_MAX;
export const PRODUCER_EXPIRY_MS = 7 * 24 * 3600 * 1000;

export interface StoredBatch {
  readonly sequence: number;
  readonly count: number;
  readonly offset: number;
  /** The same in the offsets of its topic. */
  readonly topicOffset: number;
  /** The `contentCrc` of the batch. */
  readonly crc: number;
  /** The leader epoch under which it was stored. */
  readonly logEpoch: number;
}

export interface ProducerEntry {
  readonly epoch: number;
  readonly timestampMs: number;
  /** One to BATCHES_PER_PRODUCER batches, oldest first, all of `epoch`. */
  readonly batches: readonly StoredBatch[];
}

/** Each topic has its own sequences. In the default topic, the key of a producer is its id, which has 63 bits. */
const KEY_ID_BITS = 63;
export const producerKey = (id: bigint, topic: number): bigint =>
  topic === 0 ? id : (BigInt(topic) << BigInt(KEY_ID_BITS)) | id;
export const idIn = (key: bigint): bigint => BigInt.asUintN(KEY_ID_BITS, key);
export const topicIn = (key: bigint): number => Number(key >> BigInt(KEY_ID_BITS));

/** V8 hashes only the lowest 64 bits of a bigint. By `producerKey`, a collector's entries for all namespaces would collide. */
const lookupKey = (key: bigint): bigint => key ^ (key >> BigInt(KEY_ID_BITS));

/**
 * A node of a linked list, in the order of each producer's last batch. A Map is ordered too, but moving a key to its
 * end with every batch creates a new table in V8's old space every few batches, and only a collection of the whole heap
 * frees it.
 */
interface Place {
  readonly key: bigint;
  entry: ProducerEntry;
  older: Place | null;
  newer: Place | null;
}

const lastBatch = (entry: ProducerEntry): StoredBatch => entry.batches.at(-1) as StoredBatch;
const sequenceAfter = ({ sequence, count }: StoredBatch): number => (sequence + count) % SEQUENCE_MODULUS;

export class ProducerTable {
  /** By `lookupKey`. */
  readonly #places = new Map<bigint, Place>();
  /** The ends of the linked list. */
  #oldest: Place | null = null;
  #newest: Place | null = null;
  /** Made when it is needed, and dropped with the next change. One request may ask for the producers of every topic. */
  #byTopic: Map<number, (readonly [bigint, ProducerEntry])[]> | null = null;

  /** `entries` has each key once, the one with the oldest last batch first. */
  constructor(entries: Iterable<readonly [bigint, ProducerEntry]> = []) {
    for (const [key, entry] of entries) this.#put(key, entry);
  }

  get size(): number {
    return this.#places.size;
  }

  /** By `producerKey`. The one with the oldest last batch comes first. */
  *entries(): Generator<readonly [bigint, ProducerEntry], void, void> {
    for (let place = this.#oldest; place; place = place.newer) yield [place.key, place.entry];
  }

  /** As `entries`, for the topic with this number. */
  entriesOf(topic: number): readonly (readonly [bigint, ProducerEntry])[] {
    this.#byTopic ??= Map.groupBy(this.entries(), ([key]) => topicIn(key));
    return this.#byTopic.get(topic) ?? [];
  }

  /** Null if there is none. An earlier topic may have had the same number: what was sent to it does not count. */
  #entry(id: bigint, { number, createdAt }: PartitionPlace): ProducerEntry | null {
    const entry = this.#places.get(lookupKey(producerKey(id, number)))?.entry;
    return entry && lastBatch(entry).offset > createdAt ? entry : null;
  }

  state(id: bigint, topic = DEFAULT_PLACE): ProducerState | null {
    const entry = this.#entry(id, topic);
    if (!entry) return null;
    const { sequence, count, topicOffset } = lastBatch(entry);
    const lastSequence = (sequence + count - 1) % SEQUENCE_MODULUS;
    return { id, epoch: entry.epoch, lastSequence, lastOffset: topicOffset + count - 1 };
  }

  judge(stamp: ProducerStamp, count: number, crc: number, topic = DEFAULT_PLACE): ProducerVerdict {
    const entry = this.#entry(stamp.id, topic);
    if (!entry || stamp.epoch > entry.epoch) {
      if (!this.#isAfter(stamp, topic)) return { kind: 'refused', code: 'producer-moved' };
      const mayBegin = stamp.sequence === 0 || (!entry && stamp.mayBeFirst);
      return mayBegin ? { kind: 'next' } : { kind: 'refused', code: 'sequence-gap' };
    }
    if (stamp.epoch < entry.epoch) return { kind: 'refused', code: 'producer-fenced' };
    const stored = entry.batches.find(({ sequence }) => sequence === stamp.sequence);
    if (stored && stored.count === count && stored.crc === crc)
      return {
        kind: 'repeat',
        offset: stored.offset,
        topicOffset: stored.topicOffset,
        count,
        epoch: stored.logEpoch,
      };
    const other = stored?.count === count && { storedOffset: stored.topicOffset };
    if (!this.#isAfter(stamp, topic)) return { kind: 'refused', code: 'producer-moved', ...other };
    const next = sequenceAfter(lastBatch(entry));
    if (stamp.sequence === next) return { kind: 'next' };
    // Sequences wrap, so the shorter distance decides whether a sequence is ahead or behind.
    const ahead = (stamp.sequence - next + SEQUENCE_MODULUS) % SEQUENCE_MODULUS;
    return {
      kind: 'refused',
      code: ahead < SEQUENCE_MODULUS / 2 ? 'sequence-gap' : 'sequence-conflict',
      ...other,
    };
  }

  /** Whether the stamp's `after` names the producer's last batch. True if it has none. */
  #isAfter({ id, after }: ProducerStamp, topic: PartitionPlace): boolean {
    if (after === undefined) return true;
    const state = this.state(id, topic);
    if (after === null || state === null) return after === state;
    return state.epoch === after.epoch && state.lastSequence === after.lastSequence;
  }

  /** Updates the table with a batch of the log. Call it once for each batch, in order. `crc` is its `contentCrc`. */
  apply(
    header: BatchHeader,
    crc: number,
    topicOffset = header.baseOffset,
    topic = DEFAULT_PLACE,
    most = PRODUCERS_MAX,
  ): void {
    const { producer, baseOffset, count, epoch, maxTimestampMs } = header;
    if (!producer) return;
    const former = this.#entry(producer.id, topic);
    const batch: StoredBatch = {
      sequence: producer.sequence,
      count,
      offset: baseOffset,
      topicOffset,
      crc,
      logEpoch: epoch,
    };
    const kept = former?.epoch === producer.epoch ? former.batches.slice(1 - BATCHES_PER_PRODUCER) : [];
    this.#put(producerKey(producer.id, topic.number), {
      epoch: producer.epoch,
      timestampMs: maxTimestampMs,
      batches: [...kept, batch],
    });
    this.#expire(maxTimestampMs, most);
  }

  /** Sets the entry and moves it to the newest end of the list. */
  #put(key: bigint, entry: ProducerEntry): void {
    this.#byTopic = null;
    let place = this.#places.get(lookupKey(key));
    if (place) {
      place.entry = entry;
      if (place === this.#newest) return;
      this.#unlink(place);
    } else {
      place = { key, entry, older: null, newer: null };
      this.#places.set(lookupKey(key), place);
    }
    place.older = this.#newest;
    place.newer = null;
    if (this.#newest) this.#newest.newer = place;
    else this.#oldest = place;
    this.#newest = place;
  }

  #unlink(place: Place): void {
    this.#byTopic = null;
    const { older, newer } = place;
    if (older) older.newer = newer;
    else this.#oldest = newer;
    if (newer) newer.older = older;
    else this.#newest = older;
  }

  #expire(nowMs: number, most: number): void {
    for (let oldest = this.#oldest; oldest; oldest = this.#oldest) {
      const old = nowMs - oldest.entry.timestampMs > PRODUCER_EXPIRY_MS;
      if (!old && this.#places.size <= most) return;
      this.#unlink(oldest);
      this.#places.delete(lookupKey(oldest.key));
    }
  }

  /** Whether a batch at or after `offset` changed the table. If not, a truncation to `offset` leaves it unchanged. */
  touchedFrom(offset: number): boolean {
    // Offsets only grow, so the newest entry has the highest.
    return this.#newest !== null && lastBatch(this.#newest.entry).offset >= offset;
  }
}
