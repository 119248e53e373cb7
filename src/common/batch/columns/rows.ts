// The records that wait to be laid out by column. Thousands wait at a time, for longer than V8's young generation lasts, so each is a few
// numbers in one array, and its value stays in its batch.
import type { LineReader } from '../lines.ts';

/** The position of each number within a row. */
const AT = { batch: 0, valueFrom: 1, valueTo: 2, timeMs: 3, nanos: 4 } as const;
const WIDTH = 5;
const FIRST_ROWS = 256;

export class Rows {
  readonly #batches: readonly Buffer[];
  #numbers = new Float64Array(WIDTH * FIRST_ROWS);

  /** `batches` may grow. */
  constructor(batches: readonly Buffer[]) {
    this.#batches = batches;
  }

  /** Notes the reader's current record, which is in the batch with this index. All earlier rows must be set. */
  set(row: number, batch: number, { labels, valueFrom, valueTo, timeMs, nanos }: LineReader): void {
    const at = WIDTH * row;
    if (at === this.#numbers.length) this.#grow();
    const numbers = this.#numbers;
    numbers[at + AT.batch] = batch;
    numbers[at + AT.valueFrom] = valueFrom;
    numbers[at + AT.valueTo] = valueTo;
    numbers[at + AT.timeMs] = labels === null ? 0 : timeMs;
    numbers[at + AT.nanos] = labels === null ? 0 : nanos;
  }

  /** 0 unless the row is a compact line. */
  timeMs(row: number): number {
    return this.#numbers[WIDTH * row + AT.timeMs] as number;
  }

  nanos(row: number): number {
    return this.#integer(row, AT.nanos);
  }

  valueBytes(row: number): number {
    return this.#integer(row, AT.valueTo) - this.#integer(row, AT.valueFrom);
  }

  /** Returns the position after the copy. */
  copyValue(row: number, target: Buffer, at: number): number {
    const batch = this.#batches[this.#integer(row, AT.batch)] as Buffer;
    return at + batch.copy(target, at, this.#integer(row, AT.valueFrom), this.#integer(row, AT.valueTo));
  }

  #integer(row: number, position: number): number {
    return (this.#numbers[WIDTH * row + position] as number) | 0;
  }

  #grow(): void {
    const grown = new Float64Array(2 * this.#numbers.length);
    grown.set(this.#numbers);
    this.#numbers = grown;
  }
}
