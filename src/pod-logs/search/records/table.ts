// Where the parts of a batch's records are. Kafka's batches and those with columns differ in that alone.
import type { LineLabels } from '../../../common/batch/index.ts';
import type { Headers } from '../fields/labels.ts';
import type { RecordPage } from './page.ts';
import type { Prefilter } from './prefilter.ts';

/** False only if the record cannot match. */
export type Sieve = (recordIndex: number) => boolean;

/** `recordIndex` counts the records of the batch in the order of their offsets. */
export interface Table extends Disposable {
  /** Of a table that several steps of a search use, for a topic without a pattern. */
  readonly sieves?: WeakMap<Exclude<Prefilter, boolean>, Sieve>;
  /** Rules out the records of each page that fails the test, before its lines and times are decoded. */
  pageSieveOf?(test: (stored: Buffer) => boolean): Sieve;
  offsetAt(recordIndex: number): number;
  logMsAt(recordIndex: number): number;
  /** Negative if the record has no time of its producer. */
  createMsAt(recordIndex: number): number;
  keyAt(recordIndex: number): Buffer | null;
  valueAt(recordIndex: number): Buffer | null;
  pageAt(recordIndex: number): RecordPage;
  /** The record's cell in that page. */
  cellAt(recordIndex: number): number;
  /** Positions in that page. */
  valueFrom(recordIndex: number): number;
  valueTo(recordIndex: number): number;
  /** Null unless the record is a compact line. */
  labelsAt(recordIndex: number): LineLabels | null;
  /** Of a compact line. */
  timeMsAt(recordIndex: number): number;
  nanosAt(recordIndex: number): number;
  /** Of any other record. Null if it has neither a key nor headers. */
  headersAt(recordIndex: number): Headers | null;
  /** The header of the batch that the record was appended in. */
  headAt(recordIndex: number): Buffer;
  /** The record as the only one of such a batch. */
  recordAt(recordIndex: number): Buffer;
}
