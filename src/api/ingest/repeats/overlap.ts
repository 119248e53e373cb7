// The chart's collector reads the first lines of a container twice. The reader `all` sends every line, but falls behind beside a flood.
// The reader `first` sends only the first 1,000, and so catches a short Job. Each sends in order, so storing a line when its first copy
// arrives gives one ordered stream.
//
// A copy is left out only in exchange for one that the other reader has stored, so equal lines all stay. Readers join stack traces by
// timers, and may divide them differently. Records are therefore compared line by line.
import { compareTimes, type LineTime, signatureOf } from './signature.ts';
import { LINE_FEED, linesOf, REMEMBERED_MAX, Unmatched } from './unmatched.ts';

export type Reader = 'first' | 'all';

/** Who has read a record, and from which stream of its container. */
export interface Reading {
  readonly reader: Reader;
  readonly isStderr: boolean;
  /** The runtime gives all lines of one write the same time, as CRI-O does. */
  readonly isTimeShared: boolean;
}

export interface TimedText extends LineTime {
  readonly value: Uint8Array;
}

/**
 * What the log shows of a record. `inherited`: an earlier leader has stored a copy. `settled`: an earlier attempt of its request has dealt
 * with it, and may have paired it with the other reader's copy, so it must cancel no further line.
 */
export type InLog = 'inherited' | 'settled' | 'nothing';

/** As in the chart's _operators.tpl. */
const FIRST_LINES = 1000;
const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;
/** Estimates of memory. */
const OBJECT_BYTES = 400;
const SIGNATURE_BYTES = 8;
const LINE_BYTES = 16;

/** Numbers the four sequences in which a reader keeps the order. A text waits for a trace, so the other stream or a JSON line may overtake it. */
export function sequenceOf(isStderr: boolean, value: Uint8Array): number {
  const isJson = value[0] === OPENING_BRACE && value[value.length - 1] === CLOSING_BRACE;
  return 2 * Number(isStderr) + Number(isJson);
}

/** The state of one run of one container. */
export class Overlap {
  /** By sequence and reader. */
  readonly #stored: (Unmatched | undefined)[];
  /** The signatures of earlier leaders' records whose second copy has arrived. */
  readonly #matchedInherited: number[];
  #linesOfAll: number;

  /** A request changes a copy, which counts only once its records are committed. */
  constructor(original?: Overlap) {
    const stored = original ? original.#stored : [];
    this.#stored = stored.map((one) => one && new Unmatched(one));
    this.#matchedInherited = original ? [...original.#matchedInherited] : [];
    this.#linesOfAll = original ? original.#linesOfAll : 0;
  }

  get sizeBytes(): number {
    let sizeBytes = OBJECT_BYTES + SIGNATURE_BYTES * this.#matchedInherited.length;
    for (const one of this.#stored) if (one) sizeBytes += OBJECT_BYTES + LINE_BYTES * one.length;
    return sizeBytes;
  }

  /** Returns the part of a record that is new, or null. */
  newPartOf(text: TimedText, { reader, isStderr }: Reading, inLog: InLog): TimedText | null {
    // With Docker, `first` also sees the files after a rotation, and would overtake the end of the former one.
    const isOver = this.#linesOfAll > FIRST_LINES;
    if (isOver && reader === 'first') return null;
    const own = this.#storedBy(reader, isStderr, text.value);
    const other = this.#storedBy(reader === 'all' ? 'first' : 'all', isStderr, text.value);
    if (isOver) own.clear();
    if (isOver && other.length === 0) return text;

    const lines = linesOf(text.value, text);
    if (reader === 'all') this.#linesOfAll += lines.crcs.length;
    const matched = other.take(lines);
    if (matched === lines.crcs.length) return null;
    if (matched === 0 && inLog === 'inherited' && this.#takeInherited(text, own)) return null;

    other.next = -1;
    if (inLog === 'settled') return null;
    if (matched > 0) own.next = own.length;
    own.add(lines, matched);
    // The rest of a trace must not be sorted before its stored parts.
    const { timeMs, nanos } = matched > 0 && other.length === 0 ? (other.lastTime ?? text) : text;
    own.lastTime = { timeMs, nanos };
    return matched === 0 ? text : { timeMs, nanos, value: withoutLines(text.value, matched) };
  }

  #storedBy(reader: Reader, isStderr: boolean, value: Uint8Array): Unmatched {
    const index = 2 * sequenceOf(isStderr, value) + Number(reader === 'all');
    this.#stored[index] ??= new Unmatched();
    return this.#stored[index];
  }

  /** The log does not tell whether a record's second copy has come. It may have, so the record stands in for one arrival only. */
  #takeInherited(text: TimedText, { lastTime }: Unmatched): boolean {
    // After a new line, the further ones with its time are new too.
    if (lastTime !== null && compareTimes(lastTime, text) === 0) return false;
    const signature = signatureOf(text.value, text);
    const matched = this.#matchedInherited;
    if (matched.length === REMEMBERED_MAX || matched.includes(signature)) return false;
    matched.push(signature);
    return true;
  }
}

function withoutLines(value: Uint8Array, count: number): Uint8Array {
  let from = 0;
  for (let line = 0; line < count; line += 1) from = value.indexOf(LINE_FEED, from) + 1;
  return value.subarray(from);
}
