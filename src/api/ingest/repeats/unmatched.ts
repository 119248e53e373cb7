// The lines of one sequence that one reader has stored, and the other has not sent yet.
import { crcOf, type LineTime, signatureOf } from './signature.ts';

/** The lines of one record. Only the first has a time. */
export interface RecordLines {
  /** Of the first line. */
  readonly signature: number;
  readonly crcs: readonly number[];
}

/** The reader `first` follows a trace up to line 2,000. */
export const REMEMBERED_MAX = 2000;
export const LINE_FEED = 0x0a;
const EMPTY = crcOf('');
/** In place of the signature of a line without a time. */
const UNTIMED = 0;

/** Lines beyond those that can be remembered count as one. */
export function linesOf(value: Uint8Array, time: LineTime): RecordLines {
  const crcs: number[] = [];
  let signature = UNTIMED;
  for (let rest = value; ; ) {
    const end = crcs.length < REMEMBERED_MAX ? rest.indexOf(LINE_FEED) : -1;
    const crc = crcOf(end < 0 ? rest : rest.subarray(0, end));
    if (crcs.length === 0) signature = signatureOf('', time, crc);
    crcs.push(crc);
    if (end < 0) return { signature, crcs };
    rest = rest.subarray(end + 1);
  }
}

export class Unmatched {
  /** Both have one entry for each line. */
  readonly #crcs: number[];
  readonly #signatures: number[];
  /** The index at which the other reader should continue; -1 if that is unknown. */
  next: number;
  /** Of the last record that this reader has stored. */
  lastTime: LineTime | null;

  constructor(original?: Unmatched) {
    this.#crcs = original ? [...original.#crcs] : [];
    this.#signatures = original ? [...original.#signatures] : [];
    this.next = original?.next ?? -1;
    this.lastTime = original?.lastTime ?? null;
  }

  get length(): number {
    return this.#crcs.length;
  }

  clear(): void {
    this.#crcs.length = 0;
    this.#signatures.length = 0;
  }

  /** Adds a record's lines, beginning with the one at `from`. */
  add({ signature, crcs }: RecordLines, from: number): void {
    for (let line = from; line < crcs.length && this.length < REMEMBERED_MAX; line += 1) {
      this.#crcs.push(crcs[line] as number);
      this.#signatures.push(line === 0 ? signature : UNTIMED);
    }
  }

  /** Returns how many of a record's leading lines are here, and removes them. */
  take({ signature, crcs }: RecordLines): number {
    const found = this.#signatures.indexOf(signature);
    const from = found < 0 ? this.next : found;
    if (from < 0) return 0;
    let matched = 0;
    let to = from;
    for (let line = 0, at = from; line < crcs.length && at < this.length; ) {
      const mayBeSameTime = line > 0 || at === found || this.#signatures[at] === UNTIMED;
      if (mayBeSameTime && crcs[line] === this.#crcs[at]) {
        line += 1;
        at += 1;
        matched = line;
        to = at;
      }
      // The Collector drops the empty lines at the start of a record, so one reader may lack them.
      else if (this.#crcs[at] === EMPTY) at += 1;
      else if (crcs[line] === EMPTY) line += 1;
      else break;
    }
    this.#crcs.splice(from, to - from);
    this.#signatures.splice(from, to - from);
    this.next = from;
    return matched;
  }
}
