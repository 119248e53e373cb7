// The lines that earlier leaders have stored. They confirm that a late request is a repeat, since another request may have its receipt.
import {
  type BatchHeader,
  HEADER_SIZE_BYTES,
  isCompressed,
  type LineLabels,
  LineReader,
  plainBatch,
  readBlob,
  type StoredRecord,
  storedRecordsOf,
} from '../../../../common/batch/index.ts';
import { ENTRY_HEADERS } from '../../../../common/contract/loki.ts';
import { binarySearch } from '../../../../common/lib/binary-search.ts';
import { inTurns, type Steps } from '../../../../common/lib/turns.ts';
import type { PartitionLog } from '../../../../storage/operations/index.ts';
import { containerCrcOf, NO_CONTAINER } from './container.ts';
import { type LineTime, signatureOf, type TimedText, timedEntryOf } from './signature.ts';
import { type Finder, Tails } from './tails.ts';

const BUDGET = { records: 1_000_000, bytes: 512 * 1024 * 1024 };
const STEP_RECORDS = 64;

/** Stands for one run of a container, as one sender reports it. */
export const sourceOf = (sender: bigint, containerCrc: number): number =>
  (Number(BigInt.asUintN(32, sender)) ^ containerCrc) >>> 0;

/** Each read gives a sorted array of signatures. */
export class InheritedLines extends Tails<Float64Array> {
  constructor(epoch: number) {
    super(epoch, BUDGET, () => new LineFinder());
  }

  /** Whether the source has a line with this time and text. */
  hasEqual(log: PartitionLog, source: number, text: TimedText): boolean {
    const wanted = signatureOf(text.value, text, source);
    return this.foundIn(log).some(
      (sorted) => sorted[binarySearch(sorted.length, (at) => (sorted[at] as number) >= wanted)] === wanted,
    );
  }
}

interface StoredJson {
  readonly time?: unknown;
  readonly observedTime?: unknown;
  readonly message?: unknown;
  readonly resource?: { readonly attributes?: Readonly<Record<string, unknown>> };
}

/** Null for a record that is not JSON. */
function parse(json: Buffer, sender: bigint): { stored: StoredJson; source: number } | null {
  try {
    const stored: StoredJson = JSON.parse(json.toString());
    const attributes = stored.resource?.attributes ?? {};
    const containerCrc = containerCrcOf((name) => JSON.stringify(attributes[name] ?? null));
    return { stored, source: sourceOf(sender, containerCrc) };
  } catch {
    return null;
  }
}

/** Null for a record that loki/push.ts has not written. */
function entryOf({ value, headerCount, headers }: StoredRecord): TimedText | null {
  if (value === null || headerCount === 0 || readBlob(headers)?.toString() !== ENTRY_HEADERS.time)
    return null;
  const nanos = readBlob(headers)?.toString() ?? '';
  return /^\d{1,19}$/.test(nanos) ? timedEntryOf(value, BigInt(nanos)) : null;
}

/** Reads both forms that otlp/record.ts writes, and the entries of Loki's API. */
class LineFinder implements Finder<Float64Array> {
  readonly #signatures: number[] = [];

  async add({ producer }: BatchHeader, batch: Buffer): Promise<number> {
    if (producer === null) return batch.length;
    const plain = isCompressed(batch) ? await plainBatch(batch) : batch;
    if (!(await inTurns(this.#addEntries(plain, producer.id))))
      await inTurns(this.#addBatch(plain, producer.id));
    return plain.length;
  }

  /** Returns false for a batch that is not from a push. */
  *#addEntries(batch: Buffer, sender: bigint): Steps<boolean> {
    const source = sourceOf(sender, NO_CONTAINER);
    for (const record of storedRecordsOf([batch])) {
      const entry = entryOf(record);
      if (entry === null) return false;
      this.#addLine(source, entry.value, entry);
      if (record.offset % STEP_RECORDS === 0) yield;
    }
    return true;
  }

  *#addBatch(batch: Buffer, sender: bigint): Steps<void> {
    let labels: LineLabels | undefined;
    let source: number | undefined;
    for (const record = new LineReader(batch, HEADER_SIZE_BYTES); record.next();) {
      const value = batch.subarray(record.valueFrom, record.valueTo);
      if (record.labels !== null && record.labels !== labels) {
        if (record.labels.resource !== labels?.resource)
          source = parse(record.labels.resource, sender)?.source;
        labels = record.labels;
      }
      if (record.labels === null) this.#addJson(value, sender);
      else if (source !== undefined) this.#addLine(source, value, record);
      if (record.offsetDelta % STEP_RECORDS === 0) yield;
    }
  }

  finish(): Float64Array | null {
    if (this.#signatures.length === 0) return null;
    return Float64Array.from(this.#signatures).sort();
  }

  #addJson(value: Buffer, sender: bigint): void {
    const parsed = parse(value, sender);
    if (parsed === null) return;
    const { observedTime, time = observedTime, message = '' } = parsed.stored;
    if (typeof time !== 'string' || typeof message !== 'string') return;
    const timeMs = Date.parse(time);
    const nanos = Number(time.slice(-7, -1));
    if (Number.isNaN(timeMs + nanos)) return;
    this.#addLine(parsed.source, Buffer.from(message), { timeMs, nanos });
  }

  #addLine(source: number, value: Uint8Array, time: LineTime): void {
    this.#signatures.push(signatureOf(value, time, source));
  }
}
