// Goes through the offsets of one partition, forward or backward. It skips the files and blocks that the index rules out, and reads the
// rest, indexed or not. The index never decides that a row matches: each is tested on its record.
import { type BatchHeader, batchesOf } from '../../batch/index.ts';
import { LoggerError } from '../../errors.ts';
import { WorkQueue } from '../../lib/turns.ts';
import { type Block, type Columns, columnsOf, type Extent } from '../blocks/block.ts';
import type { PartitionIndex } from '../blocks/partition-index.ts';
import type { Entry } from '../fields/entry.ts';
import { readingOf } from '../fields/reading.ts';
import type { Outlook } from '../query/outlook.ts';
import { paced } from '../query/pace.ts';
import type { Query } from '../query/query.ts';
import { AHEAD_MS_MAX, type Order, type Period, type Range } from '../types.ts';
import type { PartitionReader } from './reader.ts';
import { Records } from './records.ts';

export interface Sink {
  /** Takes a match. Returns false if the step should end after it. */
  take(entry: Entry, records: Records, place: number): boolean;
  /** Takes the records of a block whose kinds are wanted and whose times are in the period. False if it needs the records. */
  takeBlock?(block: Block, wanted: readonly boolean[]): boolean;
}

export interface WalkParts {
  /** The period may narrow during a walk. */
  readonly order: Pick<Order, 'sinceMs' | 'untilMs' | 'isBackward'>;
  readonly query: Pick<Query, 'matches' | 'outlook'>;
  readonly range: Range;
  readonly index: PartitionIndex;
  readonly reader: PartitionReader;
}

interface Stored {
  readonly header: BatchHeader;
  readonly bytes: Buffer;
}

/** The offsets [from, to), and what is known of each. */
interface Stretch {
  readonly from: number;
  readonly to: number;
  readonly storedBytes: number | null;
  readonly outlookAt: (offset: number) => Outlook;
}

const READ_BYTES = 256 * 1024;
/** Going backward, what is read ahead of its turn is dropped beyond this. */
const HELD_BYTES_MAX = 4 * 1024 * 1024;
/** A step ends after this long in one batch, or in the batches of one read. */
const STEP_MS = 100;

/** Bounds the batches in memory. More than one step runs, since a read from a bucket is slow. */
const steps = new WorkQueue(3);

const overlaps = ({ minMs, maxMs }: Pick<Extent, 'minMs' | 'maxMs'>, { sinceMs, untilMs }: Period): boolean =>
  maxMs >= sinceMs && minMs < untilMs;

const endOf = ({ baseOffset, lastOffsetDelta }: BatchHeader): number => baseOffset + lastOffsetDelta + 1;

export class Walk {
  readonly #parts: WalkParts;
  readonly #isBackward: boolean;
  /** The offsets [low, high) are left. */
  #low: number;
  #high: number;
  /** How far to go back for one read, where there is no index. */
  #spanOffsets = 256;
  /** No record that is left comes before this log time in the direction of the walk. */
  frontierMs: number;

  constructor(parts: WalkParts) {
    this.#parts = parts;
    this.#isBackward = parts.order.isBackward;
    this.#low = parts.range.low;
    this.#high = parts.range.high;
    this.frontierMs = this.#isBackward ? Number.MAX_SAFE_INTEGER : 0;
  }

  get isDone(): boolean {
    return this.#low >= this.#high;
  }

  get position(): number {
    const { low, high } = this.#parts.range;
    if (this.isDone) return this.#isBackward ? Math.min(low, high) : Math.max(low, high);
    return this.#isBackward ? this.#high : this.#low;
  }

  /** Always advances. */
  async step(sink: Sink): Promise<void> {
    const { order, index, range } = this.#parts;
    if (this.#isBackward && this.frontierMs < order.sinceMs - AHEAD_MS_MAX) {
      this.#high = this.#low;
      return;
    }
    const stretch = this.#nextStretch(sink);
    if (stretch === null) return;
    const [low, high] = [this.#low, this.#high];
    try {
      await paced(() => steps.run(() => this.#scan(stretch, sink)));
      const [from, to] = this.#isBackward ? [this.#high, high] : [low, this.#low];
      if (stretch.storedBytes === null) index.fetched.add(from, Math.min(to, range.partition.localFirst));
    } catch (error) {
      const first =
        error instanceof LoggerError && error.code === 'offset-gone' ? Number(error.extra.first) : 0;
      if (!(first > this.#low)) throw error;
      this.#low = first;
    }
  }

  #pass(from: number, to: number): void {
    if (this.#isBackward) this.#high = Math.min(this.#high, from);
    else this.#low = Math.max(this.#low, to);
  }

  #skip({ from, to, firstLogMs, lastLogMs }: Extent): null {
    this.#pass(from, to);
    this.frontierMs = this.#isBackward ? firstLogMs : lastLogMs;
    return null;
  }

  /** Null if the index has answered for the next offsets. */
  #nextStretch(sink: Sink): Stretch | null {
    const { index, query, order, range } = this.#parts;
    const offset = this.#isBackward ? this.#high - 1 : this.#low;
    const file = index.fileAt(offset);
    if (file !== null && !overlaps(file.extent, order)) return this.#skip(file.extent);
    const block = index.blockAt(offset);
    const outlook = query.outlook(null, block?.words ?? null);
    if (block === null) return { ...index.gapAt(offset), storedBytes: null, outlookAt: () => outlook };
    if (outlook === false || !overlaps(block, order)) return this.#skip(block);
    const { from, to, storedBytes, kinds } = block;
    if (kinds === null) return { from, to, storedBytes, outlookAt: () => outlook };
    const outlooks = kinds.map((kind) => overlaps(kind, order) && query.outlook(kind, block.words));
    if (outlooks.every((one) => one === false)) return this.#skip(block);
    const isWhole = from >= Math.max(this.#low, range.partition.gapsBelow) && to <= this.#high;
    if (isWhole && outlooks.every((one) => typeof one === 'boolean') && sink.takeBlock?.(block, outlooks))
      return this.#skip(block);
    if (
      outlooks.every((one) => one === outlook) &&
      block.minMs >= order.sinceMs &&
      block.maxMs < order.untilMs
    )
      return { from, to, storedBytes, outlookAt: () => outlook };
    const columns: Columns = columnsOf(block);
    const outlookAt = (at: number): Outlook => {
      const timeMs = columns.timesMs[at - from] as number;
      return (
        timeMs >= order.sinceMs &&
        timeMs < order.untilMs &&
        (outlooks[columns.kinds[at - from] as number] as Outlook)
      );
    };
    return { from, to, storedBytes, outlookAt };
  }

  async #scan(stretch: Stretch, sink: Sink): Promise<void> {
    const [from, to] = [Math.max(stretch.from, this.#low), Math.min(stretch.to, this.#high)];
    const { batches, start } = this.#isBackward
      ? await this.#readBackward(from, to, stretch.storedBytes)
      : {
          batches: [...batchesOf(await this.#parts.reader.read(from, stretch.storedBytes ?? READ_BYTES))],
          start: from,
        };
    const endMs = performance.now() + STEP_MS;
    for (const { header, bytes } of batches) {
      const [low, high] = [Math.max(from, header.baseOffset), Math.min(to, endOf(header))];
      if (low < high) {
        this.frontierMs = header.maxTimestampMs;
        using records = await Records.of(bytes, header, readingOf(this.#parts.range.partition.reading));
        if (!this.#scanRecords(records, low, high, stretch, sink)) return;
      }
      this.#pass(low, high);
      if (performance.now() > endMs) return;
    }
    // Compaction leaves offsets without batches.
    if (this.#isBackward) this.#pass(start, to);
  }

  /** The last batches of [from, to), the newest first. They are all that exist from `start` on. The log is only read forward. */
  async #readBackward(
    from: number,
    to: number,
    storedBytes: number | null,
  ): Promise<{ batches: Stored[]; start: number }> {
    let start = storedBytes === null ? Math.max(from, to - this.#spanOffsets) : from;
    let batches: Stored[] = [];
    let heldBytes = 0;
    for (let at = start; at < to; ) {
      const read = [...batchesOf(await this.#parts.reader.read(at, storedBytes ?? READ_BYTES))];
      const wanted = read.filter(({ header }) => header.baseOffset < to);
      if (heldBytes > HELD_BYTES_MAX && wanted.length > 0) [batches, heldBytes, start] = [[], 0, at];
      for (const batch of wanted) {
        batches.push(batch);
        heldBytes += batch.bytes.length;
      }
      at = endOf((read.at(-1) as Stored).header);
    }
    if (storedBytes === null) {
      const covered = to - Math.min(start, batches[0]?.header.baseOffset ?? start);
      this.#spanOffsets = Math.ceil(covered * Math.min(8, READ_BYTES / (heldBytes + 1)));
    }
    return { batches: batches.reverse(), start };
  }

  /** False if it ended early. */
  #scanRecords(records: Records, low: number, high: number, { outlookAt }: Stretch, sink: Sink): boolean {
    const { query, order } = this.#parts;
    const endMs = performance.now() + STEP_MS;
    const [from, to] = [records.placeOf(low), records.placeOf(high)];
    for (let done = 0; done < to - from; done += 1) {
      const place = this.#isBackward ? to - 1 - done : from + done;
      const offset = records.offsetAt(place);
      if (!records.mayMatch(place, outlookAt(offset))) continue;
      const entry = records.entryAt(place);
      const isMatch = entry.timeMs >= order.sinceMs && entry.timeMs < order.untilMs && query.matches(entry);
      // At once, since a scan that is postponed begins again with the first record that is left.
      this.#pass(offset, offset + 1);
      if ((isMatch && !sink.take(entry, records, place)) || performance.now() > endMs) return false;
    }
    return true;
  }
}
