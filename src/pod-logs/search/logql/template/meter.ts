// Bounds the work of templates, which have loops and functions that multiply a text.
import { LoggerError } from '../../../../common/errors.ts';
import { allowanceOf } from '../../filter/pace.ts';

export const tooCostly = (problem: string): LoggerError =>
  new LoggerError('query-too-costly', `a template ${problem}`);

/** An operation costs this much, and one step for each character of its result. */
export const OPERATION_STEPS = 16;
const LINE_MS_MAX = 1000;

/** Counts the work of all templates on one line. Throws LoggerError: query-too-costly. */
export class Meter {
  #steps: number;
  readonly #isLate = allowanceOf(LINE_MS_MAX);

  constructor(steps: number) {
    this.#steps = steps;
  }

  spend(chars: number): void {
    this.expect(chars);
    this.#steps -= OPERATION_STEPS + chars;
  }

  /** Call it before making a text of this length. */
  expect(chars: number): void {
    if (chars > this.#steps) throw tooCostly('does too much work for one line');
  }

  /** For work that steps cannot predict: to find all matches of an expression may take quadratic time. */
  checkTime(): void {
    if (this.#isLate()) throw tooCostly('takes too long for one line');
  }
}
