// A log without files, for simulations of the protocol alone: the same interface and the same behaviour after crashes as src/storage/log, at a
// fraction of the cost.

import { batchesOf, contentCrc, type ProducerStamp, readHeader } from '../../src/common/batch/index.ts';
import { LoggerError } from '../../src/common/errors.ts';
import type {
  DurableState,
  EpochEntry,
  Log,
  Position,
  ProducerState,
  ProducerVerdict,
  StateFile,
  Synced,
} from '../../src/storage/log/index.ts';
import { TopicTable } from '../../src/storage/log/tables/topic-table.ts';
import { Topics } from '../../src/storage/log/tables/topics.ts';
import type { Owner, World } from './world.ts';

interface Stored {
  readonly base: number;
  readonly end: number;
  readonly bytes: Buffer;
}

interface Told {
  readonly base: number;
  readonly count: number;
  readonly epoch: number;
  readonly crc: number;
  readonly stamp: ProducerStamp;
  readonly topic: number;
  readonly topicOffset: number;
}

/** The contents of a logger's disk, which survive the process. */
export interface ModelVolume {
  uid: string;
  first: number;
  batches: Stored[];
  syncedEnd: number;
  epochs: EpochEntry[];
  commit: number;
  state: DurableState;
  full: boolean;
  slow: { recordsMs: number; epochsMs: number; stateMs: number };
  /** Epoch entries beyond the end survive a restart. */
  keepEpochs: boolean;
  /** Producers' batches below `first`, as a restart brought them. */
  table: Told[];
  /** The topics as of `first`. */
  topics: TopicTable;
}

export const emptyVolume = (uid: string): ModelVolume => ({
  uid,
  first: 0,
  batches: [],
  syncedEnd: 0,
  epochs: [],
  commit: 0,
  state: {
    promisedEpoch: 0,
    promisedIncarnation: null,
    members: [],
    membersVersion: { epoch: 0, revision: 0 },
  },
  full: false,
  slow: { recordsMs: 0, epochsMs: 0, stateMs: 0 },
  keepEpochs: false,
  table: [],
  topics: new TopicTable(),
});

/** The state after a crash: all synced data, and any part of the rest. */
export function crashVolume(volume: ModelVolume, world: World): void {
  const end = volume.batches.at(-1)?.end ?? volume.first;
  const keep = world.random.chance(0.5) ? volume.syncedEnd : world.random.whole(volume.syncedEnd, end);
  volume.batches = volume.batches.filter((batch) => batch.end <= Math.max(keep, volume.syncedEnd));
  const left = volume.batches.at(-1)?.end ?? volume.first;
  if (!volume.keepEpochs) volume.epochs = volume.epochs.filter(({ start }) => start <= left);
  volume.syncedEnd = left;
}

export interface ModelFlaws {
  /** An epoch entry is stored before its records, and a restart believes it. */
  readonly epochBeforeLog?: boolean;
  readonly tableKeptOverTruncation?: boolean;
}

export class ModelLog implements Log {
  readonly volume: ModelVolume;
  readonly #world: World;
  readonly #owner: Owner;
  readonly #flaws: ModelFlaws;
  generation = 1;
  #table: Told[];
  readonly tables: Topics;
  #syncing: Promise<Synced> | null = null;

  constructor(volume: ModelVolume, world: World, owner: Owner, flaws: ModelFlaws = {}) {
    this.volume = volume;
    this.#world = world;
    this.#owner = owner;
    this.#flaws = flaws;
    this.#table = this.#rebuilt();
    this.tables = this.#topicsOf(volume.batches);
    this.tables.advance(this.storedCommit);
    volume.keepEpochs = flaws.epochBeforeLog === true;
  }

  get uid(): string {
    return this.volume.uid;
  }
  get first(): number {
    return this.volume.first;
  }
  get end(): number {
    return this.volume.batches.at(-1)?.end ?? this.volume.first;
  }
  get syncedEnd(): number {
    return this.volume.syncedEnd;
  }
  get epochs(): readonly EpochEntry[] {
    return this.volume.epochs;
  }
  get position(): Position {
    return { epoch: this.epochs.at(-1)?.epoch ?? 0, end: this.end };
  }
  get storedCommit(): number {
    return Math.min(this.volume.commit, this.end);
  }
  get sizeBytes(): number {
    return this.volume.batches.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }
  readonly segmentCount = 1;
  readonly lastTimestampMs = 0;
  get full(): boolean {
    return this.volume.full;
  }

  #disk(extraMs = 0): Promise<void> {
    const { random } = this.#world;
    const ms = random.chance(0.02) ? random.skewed(1, 200) : 0.2 + random.next();
    return this.#world.sleep(ms + extraMs, this.#owner);
  }

  #rebuilt(): Told[] {
    const told = this.volume.table.slice();
    this.#topicsOf(this.volume.batches, told);
    return told;
  }

  /** The topics after these batches, the first ones of the log. Adds their producers to `told`. */
  #topicsOf(batches: readonly Stored[], told: Told[] = []): Topics {
    const topics = new Topics(this.volume.topics.copy(), this.volume.first);
    for (const { bytes } of batches) note(told, bytes, topics.append(readHeader(bytes, 0), bytes));
    return topics;
  }

  append(buffers: readonly Buffer[]): void {
    if (this.volume.full) throw new LoggerError('disk-full');
    for (const buffer of buffers) {
      for (const { header, bytes } of batchesOf(buffer)) {
        if (header.baseOffset !== this.end)
          throw new RangeError(`batch at ${header.baseOffset}, end ${this.end}`);
        this.volume.batches.push({ base: header.baseOffset, end: header.baseOffset + header.count, bytes });
        note(this.#table, bytes, this.tables.append(header, bytes));
      }
    }
  }

  sync(): Promise<Synced> {
    this.#syncing ??= this.#sync();
    return this.#syncing;
  }

  async #sync(): Promise<Synced> {
    await Promise.resolve();
    this.#syncing = null;
    const { end, generation } = this;
    await this.#disk(this.volume.slow.recordsMs);
    // The operation is complete on disk, but its caller may learn of it late.
    if (generation === this.generation) this.volume.syncedEnd = Math.max(this.volume.syncedEnd, end);
    if (this.#world.random.chance(0.2)) await this.#disk();
    return { end, generation };
  }

  async truncate(end: number): Promise<void> {
    this.generation += 1;
    const former = this.#table;
    this.volume.batches = this.volume.batches.filter((batch) => batch.end <= end);
    this.volume.syncedEnd = Math.min(this.volume.syncedEnd, end);
    this.#table = this.#flaws.tableKeptOverTruncation ? former : this.#rebuilt();
    this.tables.truncate(end);
    await this.#disk();
    this.volume.epochs = this.volume.epochs.filter(({ start }) => start <= end);
    await this.#disk();
  }

  async addEpoch(epochEntry: EpochEntry): Promise<void> {
    if (!this.#flaws.epochBeforeLog) while (this.syncedEnd < epochEntry.start) await this.sync();
    await this.#disk(this.volume.slow.epochsMs);
    this.volume.epochs = [...this.volume.epochs, epochEntry];
  }

  async truncateEpochsAbove(epoch: number): Promise<void> {
    await this.#disk();
    this.volume.epochs = this.volume.epochs.filter(
      (epochEntry) => epochEntry.epoch <= epoch || epochEntry.start < this.end,
    );
  }

  async reset(first: number, epochs: readonly EpochEntry[], snapshot: Buffer): Promise<void> {
    await this.#disk();
    this.generation += 1;
    this.volume.first = first;
    this.volume.batches = [];
    this.volume.syncedEnd = first;
    this.volume.epochs = [...epochs];
    this.volume.commit = first;
    const { table, topics } = JSON.parse(snapshot.toString()) as { table: Told[]; topics: object };
    this.volume.table = table.map((told) => ({
      ...told,
      stamp: { ...told.stamp, id: BigInt(told.stamp.id) },
    }));
    this.volume.topics = TopicTable.fromJSON(JSON.stringify(topics));
    this.tables.restart(this.volume.topics.copy(), first);
    this.#table = this.#rebuilt();
  }

  async read(offset: number, limits: { maxBytes: number; below: number }): Promise<Buffer[]> {
    await this.#disk();
    return this.#find(offset, limits);
  }

  readRecent(offset: number, limits: { maxBytes: number; below: number }): Buffer[] | null {
    return this.end - offset > 20 ? null : this.#find(offset, limits);
  }

  #find(offset: number, { maxBytes, below }: { maxBytes: number; below: number }): Buffer[] {
    const { batches } = this.volume;
    const found: Buffer[] = [];
    let size = 0;
    let at = batches.length;
    while (at > 0 && batches[at - 1]!.end > offset) at -= 1;
    for (; at < batches.length && batches[at]!.end <= below; at += 1) {
      const { bytes } = batches[at]!;
      if (found.length > 0 && size + bytes.length > maxBytes) break;
      found.push(bytes);
      size += bytes.length;
    }
    return found;
  }

  async offsetAt(): Promise<number> {
    return this.end;
  }

  /** What a producer sent to a topic, but not to an earlier one with the same number. */
  #toldBy(id: bigint, topic: number): Told[] {
    const { createdAt } = this.tables.placeOf(topic);
    return this.#table.filter(
      (told) => told.stamp.id === id && told.topic === topic && told.base > createdAt,
    );
  }

  judge(stamp: ProducerStamp, count: number, crc: number, topic = 0): ProducerVerdict {
    const own = this.#toldBy(stamp.id, topic);
    const last = own.at(-1);
    if (!last) return stamp.sequence === 0 ? { kind: 'next' } : { kind: 'refused', code: 'sequence-gap' };
    if (stamp.epoch < last.stamp.epoch) return { kind: 'refused', code: 'producer-fenced' };
    const same = own.find(
      (told) => told.stamp.epoch === stamp.epoch && told.stamp.sequence === stamp.sequence,
    );
    if (same) {
      if (same.crc !== crc || same.count !== count) return { kind: 'refused', code: 'sequence-conflict' };
      return { kind: 'repeat', offset: same.base, topicOffset: same.topicOffset, count, epoch: same.epoch };
    }
    const next = stamp.epoch > last.stamp.epoch ? 0 : last.stamp.sequence + last.count;
    return stamp.sequence === next ? { kind: 'next' } : { kind: 'refused', code: 'sequence-gap' };
  }

  partition({ number }: { readonly number: number }): ReturnType<Log['partition']> {
    return { producer: (id) => this.#producer(id, number) };
  }

  #producer(id: bigint, topic: number): ProducerState | null {
    const last = this.#toldBy(id, topic).at(-1);
    if (!last) return null;
    const { topicOffset, count, stamp } = last;
    const lastSequence = stamp.sequence + count - 1;
    return { id, epoch: stamp.epoch, lastSequence, lastOffset: topicOffset + count - 1 };
  }

  async snapshotAt(offset: number): Promise<Buffer> {
    const table = this.volume.table.slice();
    const below = this.volume.batches.filter(({ end }) => end <= offset);
    const topics = this.#topicsOf(below, table).atEnd;
    return Buffer.from(
      JSON.stringify({ table, topics }, (_, value) => (typeof value === 'bigint' ? value.toString() : value)),
    );
  }

  noteCommit(commit: number): void {
    this.tables.advance(commit);
    if (this.#world.random.chance(0.2))
      this.volume.commit = Math.max(this.volume.commit, Math.min(commit, this.syncedEnd));
  }

  async retain({ maxBytes, commit }: { maxBytes: number; commit: number }): Promise<number> {
    let size = this.sizeBytes;
    let first = this.first;
    for (const { bytes, end } of this.volume.batches) {
      if (size <= maxBytes || end > commit || end > this.syncedEnd) break;
      size -= bytes.length;
      first = end;
    }
    await this.deleteBelow(first);
    return this.first;
  }

  async deleteBelow(first: number): Promise<void> {
    const gone = this.volume.batches.filter(({ end }) => end <= Math.min(first, this.syncedEnd));
    this.volume.topics = this.#topicsOf(gone, this.volume.table).atEnd;
    this.volume.batches = this.volume.batches.slice(gone.length);
    this.volume.first = gone.at(-1)?.end ?? this.volume.first;
    await this.#disk();
  }

  async close(): Promise<void> {}
}

function note(table: Told[], bytes: Buffer, topicOffset: number): void {
  const { producer: stamp, baseOffset: base, count, epoch, topic } = readHeader(bytes, 0);
  if (stamp) table.push({ base, count, epoch, crc: contentCrc(bytes), stamp, topic, topicOffset });
}

export class ModelState implements StateFile {
  readonly #volume: ModelVolume;
  readonly #world: World;
  readonly #owner: Owner;

  constructor(volume: ModelVolume, world: World, owner: Owner) {
    this.#volume = volume;
    this.#world = world;
    this.#owner = owner;
  }

  get value(): DurableState {
    return this.#volume.state;
  }

  async save(value: DurableState): Promise<void> {
    await this.#world.sleep(0.3 + this.#world.random.next() + this.#volume.slow.stateMs, this.#owner);
    this.#volume.state = value;
    await this.#world.sleep(0.1, this.#owner);
  }
}
