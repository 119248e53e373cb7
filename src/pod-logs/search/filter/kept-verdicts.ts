// The verdicts of a text on the rows of a column, where their kept numbers decide.
import type { Column } from '../blocks/column.ts';
import type { Numbers } from '../blocks/numbers.ts';
import { addMapped, rowsWith } from '../blocks/vectors.ts';
import type { Occurrence } from './literal.ts';

export class KeptVerdicts {
  readonly #codes: Uint16Array;
  readonly #numbers: Numbers;
  /** The verdicts of the rows, in the order of their codes. */
  readonly #sorted: Uint8Array;
  /** By code: 1 if one of its rows fits. */
  readonly #isFound: Uint8Array;
  hasAny = false;

  /** The column has kept numbers. Throws DamagedBlock. */
  constructor(column: Column) {
    this.#codes = column.codes;
    this.#numbers = column.numbersOf(this.#codes) as Numbers;
    this.#sorted = new Uint8Array(this.#codes.length);
    this.#isFound = new Uint8Array(column.size);
  }

  /** By code: 1 if one of its rows has this number. */
  codesWith(number: number): Uint8Array {
    const { values, starts } = this.#numbers;
    const marks = new Uint8Array(this.#isFound.length);
    for (let code = 0, at = values.indexOf(number); at >= 0; at = values.indexOf(number, starts[code + 1])) {
      while ((starts[code + 1] as number) <= at) code += 1;
      marks[code] = 1;
    }
    return marks;
  }

  /** Adds the verdict to the rows with this code whose numbers fit the occurrence. */
  add(code: number, { verdict, numbers }: Occurrence): void {
    const { values, widths, starts, firsts } = this.#numbers;
    const width = widths[code] as number;
    const end = firsts[code + 1] as number;
    let start = starts[code] as number;
    for (let place = firsts[code] as number; place < end; place += 1, start += width) {
      // Backward, since addresses differ at their ends.
      let left = numbers.length;
      for (; left > 0; left -= 1) {
        const { at, fitting } = numbers[left - 1] as Occurrence['numbers'][number];
        if (fitting[values[start + at] as number] === 0) break;
      }
      if (left > 0) continue;
      (this.#sorted[place] as number) |= verdict;
      this.#isFound[code] = 1;
      this.hasAny = true;
    }
  }

  /** Goes through the rows in order, and leaves out most without a verdict. */
  forEach(take: (row: number, verdict: number) => void): void {
    const codes = this.#codes;
    const places = this.#numbers.firsts.slice();
    const candidates = new Uint8Array(codes.length);
    addMapped(candidates, codes, this.#isFound);
    for (const row of rowsWith(candidates, 1, codes.length) as Uint16Array)
      take(row, this.#sorted[(places[codes[row] as number] as number)++] as number);
  }
}
