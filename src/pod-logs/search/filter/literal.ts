// Finds a fixed text among the entries of a dictionary, with or without placeholders. Each word of the text that a placeholder could hide matches that placeholder
// too. The kept numbers then decide row by row, so `status 503` and `10.0.3.17` need no record.
import type { DictionaryPage } from '../blocks/column.ts';
import { END, PLACEHOLDERS, placeholderOf, SHORT_DIGITS_MAX } from '../blocks/layout.ts';
import { ASCII_LETTERS, WordCursor } from '../words.ts';
import { NO, UNSURE, YES } from './match-mask.ts';

/** A word of the text that a placeholder may stand for. */
interface Slot {
  /** In the text. */
  readonly from: number;
  readonly to: number;
  readonly placeholders: readonly number[];
  /** Its runs of ASCII, if it may be a part of a longer word. */
  readonly fragments: readonly string[];
  /** By kept number: 1 if it fits. */
  readonly fitting: Uint8Array;
}

/** One place in an entry where the text may be. */
export interface Occurrence {
  /** If the numbers fit. */
  readonly verdict: typeof YES | typeof UNSURE;
  /** `at` counts the kept numbers of the entry. */
  readonly numbers: readonly { readonly at: number; readonly fitting: Uint8Array }[];
}

/** Bounds the work of the expression at each position. */
const BYTES_MAX = 256;
const OCCURRENCES_MAX = 16;
const ANYWHERE: readonly Occurrence[] = [{ verdict: UNSURE, numbers: [] }];
const ASCII = 0x80;
const KEPT = String.fromCharCode(PLACEHOLDERS.kept);

const escaped = (byte: number): string => `\\x${byte.toString(16).padStart(2, '0')}`;

/** The text has a kept number at `to` or later. */
function countKept(text: string, from: number, to: number): number {
  let count = 0;
  for (let at = text.indexOf(KEPT, from); at < to; at = text.indexOf(KEPT, at + 1)) count += 1;
  return count;
}

function slotsOf(bytes: Buffer, isPhrase: boolean): Slot[] {
  const slots: Slot[] = [];
  for (const cursor = new WordCursor(); cursor.find(bytes, cursor.end, bytes.length);) {
    const { start: from, end: to, hasDigit } = cursor;
    const opensLeft = !isPhrase && from === 0;
    const opensRight = !isPhrase && to === bytes.length;
    const isOpen = opensLeft || opensRight;
    if (!hasDigit && !isOpen) continue;
    const own = placeholderOf(bytes, from, to);
    const placeholders = [
      own,
      ...[PLACEHOLDERS.id, PLACEHOLDERS.name].filter((placeholder) => isOpen && placeholder > own),
    ];
    const fitting = new Uint8Array(own === PLACEHOLDERS.short ? 10 ** SHORT_DIGITS_MAX : 0);
    const wanted = `${opensLeft ? '' : ' '}${bytes.toString('latin1', from, to)}${opensRight ? '' : ' '}`;
    if (isOpen) for (const number of fitting.keys()) fitting[number] = Number(` ${number} `.includes(wanted));
    else if (fitting.length > 0) fitting[Number(wanted)] = Number(` ${Number(wanted)} ` === wanted);
    const fragments = isOpen ? (bytes.toString('latin1', from, to).match(/[a-z\d]+/gi) ?? []) : [];
    slots.push({
      from,
      to,
      fragments,
      fitting,
      placeholders: fitting.includes(1) ? [PLACEHOLDERS.kept, ...placeholders] : placeholders,
    });
  }
  return slots;
}

export class Literal {
  readonly text: string;
  readonly #bytes: Buffer;
  readonly #isPhrase: boolean;
  readonly #ignoresCase: boolean;
  readonly #slots: readonly Slot[];
  readonly #keySlot: Slot | undefined;
  /** Its last word that only one short number fits, since addresses differ at their ends. Null if it has none. */
  readonly keyNumber: number | null;
  readonly #patterns = new Map<string, RegExp>();

  /** As `hasPhrase` finds a folded text. Null unless it is ASCII and has a digit: the entries alone decide on other words. */
  static phrase(text: string): Literal | null {
    return text.length <= BYTES_MAX && /^[ -~]*$/.test(text) && /\d/.test(text)
      ? new Literal(text, true, true)
      : null;
  }

  /** As `includes` finds it. Null if it is long, or cannot be told by its bytes. With `ignoresCase`, it is ASCII in lower case. */
  static substring(text: string, ignoresCase = false): Literal | null {
    const isPlain = text !== '' && text.isWellFormed() && !text.includes('\ufffd');
    return isPlain && Buffer.byteLength(text) <= BYTES_MAX ? new Literal(text, false, ignoresCase) : null;
  }

  private constructor(text: string, isPhrase: boolean, ignoresCase: boolean) {
    this.text = text;
    this.#ignoresCase = ignoresCase;
    this.#bytes = Buffer.from(text);
    this.#isPhrase = isPhrase;
    this.#slots = slotsOf(this.#bytes, isPhrase);
    this.#keySlot = this.#slots.findLast(
      ({ fitting }) => fitting.includes(1) && fitting.indexOf(1) === fitting.lastIndexOf(1),
    );
    this.keyNumber = this.#keySlot?.fitting.indexOf(1) ?? null;
  }

  /** The flag `i` would also take placeholders for letters of Latin-1. */
  #sourceOf(from: number, to?: number): string {
    return Array.from(this.#bytes.subarray(from, to), (byte) =>
      this.#ignoresCase && byte >= 0x61 && byte <= 0x7a
        ? `[${escaped(byte)}${escaped(byte - 0x20)}]`
        : escaped(byte),
    ).join('');
  }

  /**
   * It has a group for the placeholder of each slot. `mayBeReplaced` says whether a replaced word of the block may contain a fragment.
   * With `isKeyLost`, it matches only where `keyNumber` is no kept number.
   */
  patternFor(mayBeReplaced: (fragment: string) => boolean, isKeyLost = false): RegExp {
    const mayBeHidden = this.#slots.map(({ fragments }) => fragments.every(mayBeReplaced));
    const key = [isKeyLost, mayBeHidden].join();
    const pattern =
      this.#patterns.get(key) ?? this.#patternOf(mayBeHidden, isKeyLost ? this.#keySlot : undefined);
    this.#patterns.set(key, pattern);
    return pattern;
  }

  #patternOf(mayBeHidden: readonly boolean[], lost: Slot | undefined): RegExp {
    let source = '';
    let end = 0;
    for (const [at, slot] of this.#slots.entries()) {
      const own = this.#sourceOf(slot.from, slot.to);
      const placeholders = slot.placeholders.filter((one) => slot !== lost || one !== PLACEHOLDERS.kept);
      source += this.#sourceOf(end, slot.from);
      source += mayBeHidden[at] ? `(?:${own}|([${placeholders.map(escaped).join('')}]))` : `${own}()`;
      end = slot.to;
    }
    return new RegExp(source + this.#sourceOf(end), 'g');
  }

  /** Whether only kept numbers can confirm it in an entry with placeholders, which has no digit. */
  get needsNumbers(): boolean {
    return /\d/.test(this.text);
  }

  /** Whether a kept number may be one of its words. None is a part of a long id. */
  get mayBeKept(): boolean {
    return this.#slots.some(({ placeholders }) => placeholders.includes(PLACEHOLDERS.kept));
  }

  /** Whether a phrase may end with its byte `own` beside this one. */
  #boundary(own: number, neighbour = END): number {
    if (!this.#isPhrase || ASCII_LETTERS[own] === 0 || neighbour === END) return YES;
    return ASCII_LETTERS[neighbour] !== 0 ? NO : neighbour < ASCII ? YES : UNSURE;
  }

  /** Calls `take` for each entry that the pattern matches. It is several times as fast as `find`. */
  findRoughly(pattern: RegExp, page: DictionaryPage, take: (entry: number) => void): void {
    let entry = 0;
    for (pattern.lastIndex = 0; pattern.test(page.latin1);) {
      const { starts } = page;
      while ((starts[entry + 1] as number) < pattern.lastIndex) entry += 1;
      take(entry);
      pattern.lastIndex = starts[entry + 1] as number;
    }
  }

  /** Calls `take` for each entry that may have the text. With `wanted`, only for those with 1 there. */
  find(
    pattern: RegExp,
    page: DictionaryPage,
    take: (entry: number, occurrences: readonly Occurrence[]) => void,
    wanted?: Uint8Array,
  ): void {
    const { latin1 } = page;
    pattern.lastIndex = 0;
    for (let found = pattern.exec(latin1); found !== null;) {
      const entry = page.entryAt(found.index);
      const from = page.starts[entry] as number;
      const to = page.starts[entry + 1] as number;
      if (wanted?.[entry] === 0) {
        const next = wanted.indexOf(1, entry);
        if (next < 0) return;
        pattern.lastIndex = page.starts[next] as number;
        found = pattern.exec(latin1);
        continue;
      }
      let occurrences: readonly Occurrence[] = [];
      for (let tried = 0; found !== null && found.index < to; found = pattern.exec(latin1), tried += 1) {
        const one = this.#occurrenceOf(found, page.bytes, from);
        const isSure = one?.verdict === YES && one.numbers.length === 0;
        if (isSure) occurrences = [one];
        else if (tried === OCCURRENCES_MAX) occurrences = ANYWHERE;
        else if (one !== null) occurrences = [...occurrences, one];
        pattern.lastIndex = isSure || tried === OCCURRENCES_MAX ? to : found.index + 1;
      }
      if (occurrences.length > 0) take(entry, occurrences);
    }
  }

  #occurrenceOf(found: RegExpExecArray, bytes: Buffer, entryFrom: number): Occurrence | null {
    let verdict =
      this.#boundary(this.#bytes[0] as number, bytes[found.index - 1]) &
      this.#boundary(this.#bytes.at(-1) as number, bytes[found.index + found[0].length]);
    if (verdict === NO) return null;
    let at = 0;
    if (found[0].includes(KEPT)) at = countKept(found.input, entryFrom, found.index);
    const numbers: Occurrence['numbers'][number][] = [];
    this.#slots.forEach(({ fitting }, slot) => {
      if (found[slot + 1] === KEPT) numbers.push({ at: at++, fitting });
      else if (found[slot + 1]) verdict = UNSURE;
    });
    return { verdict: verdict as Occurrence['verdict'], numbers };
  }
}
