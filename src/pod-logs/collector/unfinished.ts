// The parts of a line whose end has not been read yet. CRI-O writes a part for each write of the container, which may be a single byte,
// so neither the memory nor the time that a line takes may depend on the number of its parts.
import { isUtf8 } from 'node:buffer';
import type { Line, Time } from './line.ts';

export interface Stamp extends Time {
  /** When the collector read it. */
  readonly readMs: number;
}

/** Where a part's line of the file begins and ends in the log. */
export interface Origin extends Stamp, Pick<Line, 'start' | 'end'> {}

interface Held extends Origin {
  /** The end of its text in the buffer. */
  readonly to: number;
}

/** A line can be cut only within this many of its latest parts and bytes. */
const RECENT = { parts: 64, bytes: 8192 };
/** White space, or else the commas of compact JSON. */
const SEPARATORS = [/[\t ]+/g, /,/g];
const CUTS_TRIED = 8;
/** A secret with separators, such as a list of cookies, may begin this far before a cut. */
const CONTEXT_BYTES = 4096;
/** Stands for the rest of the line, which may be the value of a name such as "password:". */
const ANY_SECRET = 'Zx9Kq2Lm8Vb4Nc7Rt5Wy3';
/** The runtime splits lines at any byte. */
const SPLIT_CHARACTER = /(?:[\xc2-\xf4]|[\xe0-\xf4][\x80-\xbf]|[\xf0-\xf4][\x80-\xbf]{2})$/;
const CHARACTER_START = /[^\x80-\xbf]|$/;
const NO_BYTES = Buffer.alloc(0);

export class UnfinishedLine {
  readonly first: Origin;
  readonly #recent: Held[] = [];
  #buffer = NO_BYTES;
  #sizeBytes = 0;

  /** The caller adds that part too. */
  constructor(first: Origin) {
    this.first = first;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  add(bytes: Buffer, { seconds, nanos, readMs, start, end }: Origin): void {
    const to = this.#sizeBytes + bytes.length;
    if (to > this.#buffer.length) {
      // A piece of Node's buffer pool would keep all of that in memory.
      const larger = Buffer.allocUnsafeSlow(Math.max(to, 2 * this.#sizeBytes));
      this.#buffer.copy(larger, 0, 0, this.#sizeBytes);
      this.#buffer = larger;
    }
    this.#buffer.set(bytes, this.#sizeBytes);
    this.#sizeBytes = to;
    if (this.#recent.push({ seconds, nanos, readMs, start, end, to }) > RECENT.parts) this.#recent.shift();
  }

  get whole(): Line {
    return this.#lineTo(this.#sizeBytes, this.#recent.at(-1)?.end ?? this.first.end);
  }

  /**
   * Splits the line where that separates no secret, if possible. `rest` has only text of the parts that `mayWait`. If the cut is inside a
   * part, the line's `end` is that of the part, less the bytes that remain of it.
   */
  cut(
    mayWait: (part: Stamp) => boolean,
    mask: (text: string) => string,
  ): [Line, rest: UnfinishedLine | null] {
    const recent = this.#recent;
    const due =
      recent.findLast((part) => !mayWait(part)) ?? (recent.length === RECENT.parts ? recent[0] : null);
    const at = this.#placeOfCut(Math.max(due?.to ?? 0, this.#sizeBytes - RECENT.bytes), mask);
    const last = recent.find(({ to }) => to >= at);
    if (last === undefined || at === this.#sizeBytes) return [this.whole, null];
    let rest: UnfinishedLine | null = null;
    for (const part of recent.filter(({ to }) => to > at)) {
      rest ??= new UnfinishedLine(part);
      rest.add(this.#buffer.subarray(at + rest.sizeBytes, part.to), part);
    }
    return [this.#lineTo(at, Math.max(last.start, last.end - (last.to - at))), rest];
  }

  #placeOfCut(from: number, mask: (text: string) => string): number {
    const size = this.#sizeBytes;
    // A separator may end at `from`.
    const start = Math.max(0, from - 1);
    const text = this.#buffer.toString('latin1', start, size);
    const tail = text.slice(from - start);
    const keepsSecrets = (at: number): boolean => {
      const before = this.#buffer.toString('utf8', Math.max(0, at - CONTEXT_BYTES), at);
      const after = this.#buffer.toString('utf8', at, Math.min(size, at + CONTEXT_BYTES)) + ANY_SECRET;
      return mask(before) + mask(after) === mask(before + after);
    };
    for (const separator of SEPARATORS) {
      const places = Array.from(text.matchAll(separator), (match) => start + match.index + match[0].length);
      const at = places.slice(-CUTS_TRIED).findLast(keepsSecrets);
      if (at !== undefined) return at;
    }
    const end = size - (SPLIT_CHARACTER.exec(tail)?.[0].length ?? 0) || size;
    const earliest = from + tail.search(CHARACTER_START);
    return earliest > 0 && earliest < end && !keepsSecrets(end) && keepsSecrets(earliest) ? earliest : end;
  }

  #lineTo(to: number, end: number): Line {
    const { seconds, nanos, start } = this.first;
    return { text: textOf(this.#buffer.subarray(0, to)), seconds, nanos, start, end };
  }
}

/** A run of invalid bytes becomes one U+FFFD. */
export function textOf(bytes: Buffer): string {
  const text = bytes.toString();
  return text.includes('\ufffd') && !isUtf8(bytes) ? text.replace(/\ufffd+/g, '\ufffd') : text;
}
