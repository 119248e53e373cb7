// The records of one file. They are held as their batches, and parsed only when they are written, because entries take ten times the memory.
import { batchesOf, unmerged } from '../../common/batch/index.ts';
import { UNITS_MS } from '../../common/lib/duration.ts';
import type { SavedPartition } from '../../storage/bucket/index.ts';
import type { OffsetSpan as Span } from '../../storage/log/index.ts';
import { type Origin, Records } from '../search/entries.ts';
import type { ParquetFile } from './columns.ts';
import { dateOf } from './files.ts';
import type { SavedLog } from './saved-log.ts';

/** Of the uncompressed records in a file. It bounds the memory. */
const FILE_BYTES = 24 * 1024 * 1024;
/** What an open batch takes beside its records, roughly. */
const BATCH_BYTES = 2048;
/** The same for an origin. Lines with a trace's id each have their own. */
const ORIGIN_BYTES = 4096;

export class Rows implements Disposable {
  count = 0;
  #day = 0;
  #sizeBytes = 0;
  readonly #origins = new Set<Origin | null>();
  readonly #open: Records[] = [];
  readonly #byPod = new Map<string, { readonly batches: Records[]; readonly places: number[] }>();
  readonly #erased: ReadonlySet<number>;

  /** The records with the offsets `erased` get no row. */
  constructor(erased: readonly number[] = []) {
    this.#erased = new Set(erased);
  }

  get date(): string {
    return dateOf(this.#day * UNITS_MS.d);
  }

  /** Takes records from the start of a span until the file is full or their day ends. Returns the offset at which it stopped. */
  async read(log: SavedLog, partition: SavedPartition, { from, to }: Span): Promise<number> {
    const reading = log.readingOf(partition);
    for (let next = from; next < to;) {
      const block = await log.read(partition, { from: next, to });
      if (block.length === 0) break;
      for (const stored of batchesOf(block))
        for (const { header, bytes } of batchesOf(await unmerged(stored.bytes, next, Infinity, true))) {
          const records = await Records.of(bytes, header, reading);
          this.#open.push(records);
          const stop = this.#take(records, { from: next, to });
          if (stop !== null) return stop;
          next = header.baseOffset + header.lastOffsetDelta + 1;
        }
    }
    return to;
  }

  /** Returns the offset of the first record that belongs into the next file, if there is one. */
  #take(records: Records, { from, to }: Span): number | null {
    this.#sizeBytes += BATCH_BYTES;
    let hasPods = true;
    for (let place = records.recordIndexOf(from), end = records.recordIndexOf(to); place < end; place += 1) {
      const day = Math.floor(records.logMsAt(place) / UNITS_MS.d);
      if (this.count === 0) this.#day = day;
      else if (day > this.#day || this.#sizeBytes + ORIGIN_BYTES * this.#origins.size >= FILE_BYTES)
        return records.offsetAt(place);
      if (this.#erased.has(records.offsetAt(place))) continue;
      const origin = records.originAt(place);
      this.#origins.add(origin);
      // Without an origin the pod costs a second parsing, which batches of other records are spared.
      const pod: string = (origin ?? (hasPods ? records.entryAt(place) : null))?.source?.names.pod ?? '';
      hasPods = pod !== '';
      let rows = this.#byPod.get(pod);
      if (rows === undefined) {
        rows = { batches: [], places: [] };
        this.#byPod.set(pod, rows);
      }
      rows.batches.push(records);
      rows.places.push(place);
      this.count += 1;
      this.#sizeBytes += records.plainBytesAt(place);
    }
    return null;
  }

  /** Sorted by pod, so that the statistics of a row group rule out most pods. Similar lines also compress better. */
  writeTo(file: ParquetFile): void {
    for (const [, { batches, places }] of [...this.#byPod].sort(([one], [other]) => (one < other ? -1 : 1)))
      for (let row = 0; row < places.length; row += 1)
        file.add(batches[row] as Records, places[row] as number);
  }

  [Symbol.dispose](): void {
    for (const records of this.#open.splice(0)) records[Symbol.dispose]();
  }
}
