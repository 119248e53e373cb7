// Holds a usual line of a pod without its batch: its text, a few numbers, and the labels that it shares with the other lines of its
// source. That is a fraction of the size of its row, so a search by time keeps more matches and reads their batches less often.
import { type StoredRecord, VarintReader } from '../../../common/batch/index.ts';
import { headersOfLine, type LineLabels, OWN } from '../../../common/batch/lines.ts';
import type { Entry } from '../fields/entry.ts';
import { LazyEntry } from '../fields/lazy-entry.ts';
import { type Origin, sizeOfOrigin } from '../fields/origin.ts';
import type { Hit, Range } from '../protocol/types.ts';
import type { Records } from '../records/records.ts';

const LINE_BYTES_MAX = 16 * 1024;
/** What each takes of V8's heap besides its texts, roughly. A line includes its entry and its sort key. */
const BYTES = { line: 400, group: 100, labels: 600 } as const;
const NO_HEADERS = new VarintReader(Buffer.alloc(0), 0, 0);

interface SharedLabels extends LineLabels {
  /** With the origin, which its lines keep too. */
  readonly sizeBytes: number;
  waitingLines: number;
}

type Write = (line: HeldLine) => Hit;

export class HeldLine {
  readonly range: Range;
  readonly offset: number;
  entry: Entry;
  readonly #logMs: number;
  readonly #epoch: number;
  readonly #labels: SharedLabels;
  readonly #write: Write;
  readonly #sizeBytes: number;

  constructor(range: Range, entry: Entry, records: Records, at: number, labels: SharedLabels, write: Write) {
    this.range = range;
    this.offset = records.offsetAt(at);
    this.entry = entry;
    this.#logMs = records.logMsAt(at);
    this.#epoch = records.epochAt(at);
    this.#labels = labels;
    this.#write = write;
    const { length } = entry.text;
    const isAscii = length === records.valueTo(at) - records.valueFrom(at);
    this.#sizeBytes = BYTES.line + (isAscii ? 1 : 2) * length + BYTES.group * (entry.captured?.size ?? 0);
  }

  enter(): number {
    this.entry = (this.entry as unknown as LazyEntry).unparsed();
    this.#labels.waitingLines += 1;
    return this.#sizeBytes + (this.#labels.waitingLines === 1 ? this.#labels.sizeBytes : 0);
  }

  leave(): number {
    this.#labels.waitingLines -= 1;
    return this.#sizeBytes + (this.#labels.waitingLines === 0 ? this.#labels.sizeBytes : 0);
  }

  make(): Hit {
    return this.#write(this);
  }

  /** The labels are its key and its headers. */
  recordOf(withLabels: boolean): StoredRecord {
    const { text, timeMs, nanosInMs: nanos } = this.entry as unknown as LazyEntry;
    const labels = this.#labels;
    const value = Buffer.from(text);
    return {
      offset: this.offset,
      timestampMs: this.#logMs,
      epoch: this.#epoch,
      key: withLabels ? labels.key : null,
      value,
      headerCount: withLabels ? OWN.all : 0,
      headers: withLabels ? headersOfLine({ labels, timeMs, nanos, value }) : NO_HEADERS,
    };
  }
}

/** For one search. */
export class HeldLines {
  readonly #write: Write;
  /** Equal resources and fields have the same origin. */
  readonly #labels = new WeakMap<Origin, SharedLabels>();

  constructor(write: Write) {
    this.#write = write;
  }

  /** Null unless the entry and the labels give the whole record again. */
  of(range: Range, entry: Entry, records: Records, recordIndex: number): HeldLine | null {
    if (!(entry instanceof LazyEntry) || records.plainBytesAt(recordIndex) > LINE_BYTES_MAX) return null;
    // Decoding has replaced any bytes that are not UTF-8.
    if (entry.text.includes('\ufffd') || records.hasCreateTimeAt(recordIndex)) return null;
    const labels = this.#shared(entry.origin, records.labelsAt(recordIndex) as LineLabels);
    return new HeldLine(range, entry, records, recordIndex, labels, this.#write);
  }

  #shared(origin: Origin, labels: LineLabels): SharedLabels {
    const { key, resource, fields } = labels;
    const known = this.#labels.get(origin);
    if (known !== undefined && (key && known.key ? key.equals(known.key) : key === known.key)) return known;
    // One allocation outside of Node's pool, of which a small copy would keep a whole slab.
    const bytes = Buffer.allocUnsafeSlow(resource.length + fields.length + (key?.length ?? 0));
    const keyAt = resource.copy(bytes) + fields.copy(bytes, resource.length);
    key?.copy(bytes, keyAt);
    const shared = {
      resource: bytes.subarray(0, resource.length),
      fields: bytes.subarray(resource.length, keyAt),
      key: key && bytes.subarray(keyAt),
      sizeBytes: BYTES.labels + bytes.length + sizeOfOrigin(origin),
      waitingLines: 0,
    };
    this.#labels.set(origin, shared);
    return shared;
  }
}
