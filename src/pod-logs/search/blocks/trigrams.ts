// The runs of three ASCII letters or digits in some texts, in any case. There is a bit for each possible run, so the set is exact.
import { ASCII_LETTERS } from '../words.ts';

/** By byte: 1 to 36, or 0 for any other. */
const NUMBERS = ASCII_LETTERS.map((letter) => letter && 1 + Number.parseInt(String.fromCharCode(letter), 36));
const BASE = 37;

const trigramOf = (first: number, second: number, third: number): number =>
  (first * BASE + second) * BASE + third;

export class TrigramWriter {
  /** Empty while there is no run. */
  set = new Uint8Array(0);

  addSet(other: Uint8Array): void {
    if (this.set.length === 0) this.set = new Uint8Array(other.length);
    for (let at = 0, { length } = other; at < length; at += 1)
      (this.set[at] as number) |= other[at] as number;
  }

  /** It also sets the bits of runs with other bytes, which is faster than to leave them out. */
  add(bytes: Uint8Array, from: number, to: number): void {
    if (to - from < 3) return;
    if (this.set.length === 0) this.set = new Uint8Array(Math.ceil(BASE ** 3 / 8));
    const { set } = this;
    let first = NUMBERS[bytes[from] as number] as number;
    let second = NUMBERS[bytes[from + 1] as number] as number;
    for (let at = from + 2; at < to; at += 1) {
      const third = NUMBERS[bytes[at] as number] as number;
      const trigram = trigramOf(first, second, third);
      first = second;
      second = third;
      (set[trigram >>> 3] as number) |= 1 << (trigram & 7);
    }
  }
}

/** False if no text of the set contains these ASCII letters and digits. */
export function mayContain(set: Uint8Array, fragment: string): boolean {
  const numberAt = (at: number): number => NUMBERS[fragment.charCodeAt(at)] as number;
  for (let at = 0; at + 2 < fragment.length; at += 1) {
    const trigram = trigramOf(numberAt(at), numberAt(at + 1), numberAt(at + 2));
    if (((set[trigram >>> 3] ?? 0) & (1 << (trigram & 7))) === 0) return false;
  }
  return true;
}

const ALPHABET = [...' 0123456789abcdefghijklmnopqrstuvwxyz'];

/**
 * False if no word that a placeholder replaced contains the fragment. The set lacks hexadecimal words, so it
 * never rules out a part of such an id. A replaced word has a digit, so two letters are part of a trigram.
 */
export function mayPlaceholderHide(set: Uint8Array, fragment: string): boolean {
  if (/^[\da-f]*$/i.test(fragment)) return true;
  if (!/^[a-z]{2}$/i.test(fragment)) return mayContain(set, fragment);
  return ALPHABET.some((one) => mayContain(set, one + fragment) || mayContain(set, fragment + one));
}
