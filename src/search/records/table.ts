// Where the parts of a batch's records are. Kafka's batches and those with columns differ in that alone.
import type { LineLabels } from '../../batch/index.ts';
import type { Headers } from '../fields/labels.ts';
import type { RecordPage } from './page.ts';

/** A place counts the records of the batch in the order of their offsets. */
export interface Table extends Disposable {
  offsetAt(place: number): number;
  logMsAt(place: number): number;
  /** Negative if the record has no time of its producer. */
  createMsAt(place: number): number;
  keyAt(place: number): Buffer | null;
  valueAt(place: number): Buffer | null;
  pageAt(place: number): RecordPage;
  /** The record's cell in that page. */
  cellAt(place: number): number;
  /** Positions in that page. */
  valueFrom(place: number): number;
  valueTo(place: number): number;
  /** Null unless the record is a compact line. */
  labelsAt(place: number): LineLabels | null;
  /** Of a compact line. */
  timeMsAt(place: number): number;
  nanosAt(place: number): number;
  /** Of any other record. Null if it has neither a key nor headers. */
  headersAt(place: number): Headers | null;
  /** The header of the batch that the record was appended in. */
  headAt(place: number): Buffer;
  /** The record as the only one of such a batch. */
  recordAt(place: number): Buffer;
}
