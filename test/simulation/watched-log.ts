// Wraps the log under test and remembers its batches, so that the checker need not read the disk after every step. Also adds the flaws with
// which mutant runs test the log itself.
import { batchesOf, contentCrc, type ProducerStamp, recordsOf } from '../../src/common/batch/index.ts';
import {
  type Command,
  type EpochEntry,
  INTERNAL_TOPIC,
  type Log,
  type LogTables,
  type PartitionPlace,
  type Position,
  type ProducerVerdict,
  type Synced,
} from '../../src/storage/log/index.ts';
import type { Batch } from './checker.ts';

export interface LogFlaws {
  /** A truncation does not roll the producer table back. */
  readonly tableKept?: boolean;
}

const repeatKey = ({ id, epoch, sequence }: ProducerStamp): string => `${id}/${epoch}/${sequence}`;

export class WatchedLog implements Log {
  readonly inner: Log;
  readonly #flaws: LogFlaws;
  /** The appended batches, from `first` on. */
  shadow: Batch[];
  /** Counts the beginnings and the ends of truncations and resets, so it is odd during one. */
  upheavals = 0;
  onShrunk: () => void = () => undefined;
  /** Batches that retention has deleted. */
  onDropped: (batches: readonly Batch[]) => void = () => undefined;
  readonly #told = new Map<string, ProducerVerdict>();

  constructor(inner: Log, shadow: Batch[], flaws: LogFlaws = {}) {
    this.inner = inner;
    this.shadow = shadow;
    this.#flaws = flaws;
  }

  get shadowEnd(): number {
    return this.shadow.at(-1)?.end ?? this.inner.first;
  }

  between(from: number, to: number): Batch[] {
    let low = 0;
    let high = this.shadow.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.shadow[middle]!.base < from) low = middle + 1;
      else high = middle;
    }
    const found: Batch[] = [];
    for (let at = low; at < this.shadow.length && this.shadow[at]!.end <= to; at += 1)
      found.push(this.shadow[at]!);
    return found;
  }

  get uid(): string {
    return this.inner.uid;
  }
  get first(): number {
    return this.inner.first;
  }
  get end(): number {
    return this.inner.end;
  }
  get syncedEnd(): number {
    return this.inner.syncedEnd;
  }
  get generation(): number {
    return this.inner.generation;
  }
  get position(): Position {
    return this.inner.position;
  }
  get epochs(): readonly EpochEntry[] {
    return this.inner.epochs;
  }
  get storedCommit(): number {
    return this.inner.storedCommit;
  }
  get sizeBytes(): number {
    return this.inner.sizeBytes;
  }
  get segmentCount(): number {
    return this.inner.segmentCount;
  }
  get lastTimestampMs(): number {
    return this.inner.lastTimestampMs;
  }
  get full(): boolean {
    return this.inner.full;
  }
  get tables(): LogTables {
    return this.inner.tables;
  }

  append(buffers: readonly Buffer[], origin?: Parameters<Log['append']>[1]): void {
    this.inner.append(buffers, origin);
    for (const buffer of buffers) this.shadow.push(...describe(buffer));
    if (this.#flaws.tableKept) this.#tell(buffers);
  }

  #tell(buffers: readonly Buffer[]): void {
    for (const buffer of buffers)
      for (const { header } of batchesOf(buffer)) {
        const { producer, baseOffset: offset, count, epoch } = header;
        if (producer)
          this.#told.set(repeatKey(producer), { kind: 'repeat', offset, topicOffset: offset, count, epoch });
      }
  }

  sync(): Promise<Synced> {
    return this.inner.sync();
  }

  async truncate(end: number): Promise<void> {
    this.shadow = this.shadow.filter((batch) => batch.end <= end);
    this.onShrunk();
    await this.#upheaval(() => this.inner.truncate(end));
  }

  async #upheaval(change: () => Promise<void>): Promise<void> {
    this.upheavals += 1;
    try {
      await change();
    } finally {
      this.upheavals += 1;
    }
  }

  addEpoch(epochEntry: EpochEntry): Promise<void> {
    return this.inner.addEpoch(epochEntry);
  }
  truncateEpochsAbove(epoch: number): Promise<void> {
    return this.inner.truncateEpochsAbove(epoch);
  }

  async reset(first: number, epochs: readonly EpochEntry[], snapshot: Buffer): Promise<void> {
    this.shadow = [];
    await this.#upheaval(() => this.inner.reset(first, epochs, snapshot));
    this.onShrunk();
  }

  read(offset: number, limits: { maxBytes: number; below: number }): Promise<Buffer[]> {
    return this.inner.read(offset, limits);
  }
  readRecent(offset: number, limits: { maxBytes: number; below: number }): Buffer[] | null {
    return this.inner.readRecent(offset, limits);
  }
  offsetAt(timestampMs: number): Promise<number> {
    return this.inner.offsetAt(timestampMs);
  }

  judge(stamp: ProducerStamp, count: number, crc: number, topic = 0): ProducerVerdict {
    return this.#told.get(repeatKey(stamp)) ?? this.inner.judge(stamp, count, crc, topic);
  }

  partition(place: PartitionPlace): ReturnType<Log['partition']> {
    return this.inner.partition(place);
  }
  snapshotAt(offset: number): Promise<Buffer> {
    return this.inner.snapshotAt(offset);
  }
  noteCommit(commit: number): void {
    this.inner.noteCommit(commit);
  }

  async retain(policy: {
    maxBytes: number;
    maxAgeMs: number;
    nowMs: number;
    commit: number;
  }): Promise<number> {
    const first = await this.inner.retain(policy);
    this.#dropBelow(first);
    return first;
  }

  async deleteBelow(first: number): Promise<void> {
    await this.inner.deleteBelow(first);
    this.#dropBelow(this.inner.first);
  }

  #dropBelow(first: number): void {
    this.onDropped(this.shadow.filter(({ end }) => end <= first));
    this.shadow = this.shadow.filter(({ end }) => end > first);
    this.onShrunk();
  }

  close(): Promise<void> {
    return this.inner.close();
  }
}

export function describe(buffer: Buffer): Batch[] {
  const found: Batch[] = [];
  for (const { header, bytes } of batchesOf(buffer)) {
    const { baseOffset: base, count, epoch, crc: headerCrc, maxTimestampMs: timestampMs } = header;
    const { producer, topic } = header;
    const crc = contentCrc(bytes);
    const commands = topic === INTERNAL_TOPIC ? commandsIn(bytes) : NO_COMMANDS;
    found.push({ base, end: base + count, epoch, crc, headerCrc, timestampMs, producer, topic, commands });
  }
  return found;
}

const NO_COMMANDS: readonly Command[] = [];
const commandsIn = (batch: Buffer): Command[] =>
  Array.from(recordsOf([batch]), ({ value }) => JSON.parse(String(value)));

const READ_BYTES = 1 << 20;

/** The contents of a log that was just opened. */
export async function readAll(log: Log): Promise<Batch[]> {
  const found: Batch[] = [];
  for (let at = log.first; at < log.end;) {
    const buffers = await log.read(at, { maxBytes: READ_BYTES, below: log.end });
    if (buffers.length === 0) throw new Error(`the log has nothing at ${at}, its end is ${log.end}`);
    for (const buffer of buffers) found.push(...describe(buffer));
    at = found.at(-1)?.end ?? log.end;
  }
  return found;
}
