// How a history is kept in memory: a million calls are columns of numbers instead of objects. This is one such column,
// a growing list with eight bytes per number.

import type { CallOutcome } from './history.ts';

const FIRST_CAPACITY = 1024;

export class Numbers {
  #values = new Float64Array(FIRST_CAPACITY);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  push(value: number): void {
    if (this.#length === this.#values.length) {
      const larger = new Float64Array(this.#length * 2);
      larger.set(this.#values);
      this.#values = larger;
    }
    this.#values[this.#length] = value;
    this.#length += 1;
  }

  at(index: number): number {
    if (!(index >= 0 && index < this.#length)) throw new RangeError(`${index} of ${this.#length}`);
    return this.#values[index] as number;
  }

  set(index: number, value: number): void {
    if (!(index >= 0 && index < this.#length)) throw new RangeError(`${index} of ${this.#length}`);
    this.#values[index] = value;
  }

  /** All indices, sorted by value. Equal values keep their order. */
  order(): Float64Array {
    const values = this.#values;
    return Float64Array.from({ length: this.#length }, (_, index) => index).sort(
      (a, b) => (values[a] as number) - (values[b] as number) || a - b,
    );
  }
}

// Stores each distinct text once and gives it a number.

export class Names {
  readonly #numbers = new Map<string, number>();
  readonly #texts: string[] = [];

  get size(): number {
    return this.#texts.length;
  }

  /** Returns the number of a text. A new text gets a new number. */
  number(text: string): number {
    const known = this.#numbers.get(text);
    if (known !== undefined) return known;
    this.#numbers.set(text, this.#texts.length);
    return this.#texts.push(text) - 1;
  }

  text(number: number): string {
    const text = this.#texts[number];
    if (text === undefined) throw new RangeError(`${number} of ${this.#texts.length}`);
    return text;
  }
}

// Numeric encodings of non-numeric fields.

/** Stands for null, undefined and "none". */
export const NONE = -1;

export const OUTCOMES: readonly CallOutcome[] = ['ok', 'refused', 'unknown'];
export const OK = 0;
export const REFUSED = 1;
export const UNKNOWN = 2;
