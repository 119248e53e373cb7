// Records that identify themselves, and the check that the log holds them where they were acknowledged: the throughput of lost records is
// worthless.
import { setTimeout as sleep } from 'node:timers/promises';
import type { LogClient } from '../../client/index.ts';

const RUN_CHARS = 8;
const PRODUCER_CHARS = 3;
const NUMBER_CHARS = 12;
/** Position of the number in a record. */
const NUMBER_AT = RUN_CHARS + PRODUCER_CHARS + 2;
const PATTERN = /^([0-9a-f]{8})\.(\d{3})\.(\d{12})\.*$/;
export const LOAD_RECORD_BYTES_MIN = 32;
export const LOAD_PRODUCERS_MAX = 10 ** PRODUCER_CHARS;

const ZERO = 0x30;
const NINE = 0x39;

export class Payload {
  readonly #bytes: Buffer;
  #count = 0;

  /** `run` has 8 hexadecimal digits, `producer` is below LOAD_PRODUCERS_MAX. */
  constructor(run: string, producer: number, sizeBytes: number) {
    if (sizeBytes < LOAD_RECORD_BYTES_MIN)
      throw new RangeError(`a record has at least ${LOAD_RECORD_BYTES_MIN} bytes`);
    this.#bytes = Buffer.alloc(sizeBytes, '.');
    const number = '0'.repeat(NUMBER_CHARS);
    this.#bytes.write(`${run}.${String(producer).padStart(PRODUCER_CHARS, '0')}.${number}`, 'latin1');
  }

  get count(): number {
    return this.#count;
  }

  /** The next record. The next call reuses its buffer, because the client copies it immediately. */
  next(): Buffer {
    if (this.#count > 0) this.#increment();
    this.#count += 1;
    return this.#bytes;
  }

  /** Counts in place, which is faster than making a string for each record. */
  #increment(): void {
    const bytes = this.#bytes;
    let at = NUMBER_AT + NUMBER_CHARS - 1;
    for (; bytes[at] === NINE; at -= 1) bytes[at] = ZERO;
    bytes[at]! += 1;
  }
}

export interface Origin {
  readonly producer: number;
  readonly number: number;
}

/** Identifies a record; null if it belongs to another run or is damaged. */
export function originOf(value: string | Uint8Array | null, run: string, sizeBytes: number): Origin | null {
  if (typeof value !== 'string' || value.length !== sizeBytes) return null;
  const match = PATTERN.exec(value);
  return match?.[1] === run ? { producer: Number(match[2]), number: Number(match[3]) } : null;
}

/** The number of the record that begins at `at`; null if the text ends before it. */
export function numberAt(text: string, at: number): number | null {
  const end = at + NUMBER_AT + NUMBER_CHARS;
  return text.length < end ? null : Number(text.slice(at + NUMBER_AT, end));
}

/** Maximum number of runs of consecutive offsets, 16 bytes each. Later records are counted but not checked. */
export const RUNS_MAX = 1_000_000;
const FIRST_RUNS = 1024;

export interface Found {
  /** Acknowledged, but not in the log. */
  readonly lost: number;
  /** Stored twice, or out of order. */
  readonly repeated: number;
  /** Not at the acknowledged offset. */
  readonly misplaced: number;
}

/** The acknowledged offsets of one producer's records. */
export class Acknowledged {
  /** Number and offset of the first record of each run. */
  #numbers = new Float64Array(FIRST_RUNS);
  #offsets = new Float64Array(FIRST_RUNS);
  #runs = 0;
  #count = 0;
  #checked = 0;
  #first: number | null = null;
  #last = -1;
  #outOfOrder = 0;
  readonly #runsMax: number;

  constructor(runsMax: number = RUNS_MAX) {
    this.#runsMax = runsMax;
  }

  /** Adds the acknowledged offset of the next record, in sending order. */
  add(offset: number): void {
    if (offset <= this.#last) this.#outOfOrder += 1;
    if (offset !== this.#last + 1 || this.#runs === 0) this.#begin(offset);
    this.#first ??= offset;
    this.#last = Math.max(this.#last, offset);
    if (this.#checked === this.#count && this.#runs <= this.#runsMax) this.#checked += 1;
    this.#count += 1;
  }

  get count(): number {
    return this.#count;
  }

  /** How many records, from the first on, can be checked. */
  get checked(): number {
    return this.#checked;
  }

  /** Offset of the first record; null if there is none. */
  get first(): number | null {
    return this.#first;
  }

  get last(): number {
    return this.#last;
  }

  /** Compares a log with these offsets. Pass its records in order, starting at `first`. */
  check(): { found(number: number, offset: number): void; readonly result: Found } {
    const runs = Math.min(this.#runs, this.#runsMax);
    let run = 0;
    let expected = 0;
    let lost = 0;
    let repeated = this.#outOfOrder;
    let misplaced = 0;
    const found = (number: number, offset: number): void => {
      if (number >= this.#checked) return; // not acknowledged, or beyond the maximum number of runs
      if (number < expected) {
        repeated += 1;
        return;
      }
      lost += number - expected;
      expected = number + 1;
      while (run + 1 < runs && this.#numbers[run + 1]! <= number) run += 1;
      if (this.#offsets[run]! + number - this.#numbers[run]! !== offset) misplaced += 1;
    };
    const checked = this.#checked;
    return {
      found,
      get result() {
        return { lost: lost + checked - expected, repeated, misplaced };
      },
    };
  }

  #begin(offset: number): void {
    this.#runs += 1;
    if (this.#runs > this.#runsMax) return;
    if (this.#runs > this.#numbers.length) {
      this.#numbers = grown(this.#numbers);
      this.#offsets = grown(this.#offsets);
    }
    this.#numbers[this.#runs - 1] = this.#count;
    this.#offsets[this.#runs - 1] = offset;
  }
}

function grown(array: Float64Array<ArrayBuffer>): Float64Array<ArrayBuffer> {
  const larger = new Float64Array(array.length * 2);
  larger.set(array);
  return larger;
}

const PAGE_RECORDS = 10_000;
/** Wait if the logger does not know yet that the last records are committed. */
const BEHIND_MS = 20;

export interface Checked extends Found {
  /** Number of records checked. */
  readonly records: number;
}

export interface ReadBackOptions {
  readonly run: string;
  readonly sizeBytes: number;
  /** Called for each page. The check rejects when that signal aborts. */
  readonly signal: () => AbortSignal;
}

/** Reads the acknowledged records of all producers and checks them. */
export async function readBack(
  client: LogClient,
  all: readonly Acknowledged[],
  { run, sizeBytes, signal }: ReadBackOptions,
): Promise<Checked> {
  const checks = all.map((one) => one.check());
  const firsts = all.flatMap(({ first }) => first ?? []);
  const end = Math.max(...all.map(({ last }) => last)) + 1;
  for (let next = firsts.length === 0 ? end : Math.min(...firsts); next < end;) {
    const page = await client.read({ offset: next, limit: PAGE_RECORDS, signal: signal() });
    for (const { offset, value } of page.records) {
      const origin = originOf(value, run, sizeBytes);
      if (origin !== null) checks[origin.producer]?.found(origin.number, offset);
    }
    if (page.records.length === 0) await sleep(BEHIND_MS, undefined, { signal: signal() });
    next = page.next;
  }
  const results = checks.map(({ result }) => result);
  const sum = (of: (found: Found) => number): number => results.reduce((so, each) => so + of(each), 0);
  return {
    records: all.reduce((so, { checked }) => so + checked, 0),
    lost: sum(({ lost }) => lost),
    repeated: sum(({ repeated }) => repeated),
    misplaced: sum(({ misplaced }) => misplaced),
  };
}
