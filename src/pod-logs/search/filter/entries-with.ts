// Finds the entries of a dictionary's page that may have a text, with one pass over its bytes.
import { remembered } from '../../../common/lib/bounded-cache.ts';
import type { DictionaryPage } from '../blocks/column.ts';
import { END, PLACEHOLDERS, placeholderOf } from '../blocks/layout.ts';
import { ASCII_LETTERS, fold, hasPhrase, type Word } from '../words.ts';
import type { Leaf } from './index-terms.ts';
import { forRows, type MatchMask, NO, UNSURE, YES } from './match-mask.ts';

/** A leaf, or any other folded text. */
interface Wanted {
  readonly text: string;
  readonly kind?: Leaf['kind'];
}

/** Null unless the text is ASCII. */
const patternOf = remembered(({ text }: Wanted) =>
  /^[ -~]+$/.test(text) ? new RegExp(RegExp.escape(text), 'gi') : null,
);

/** By entry: YES if it may show the text. */
export function entriesWith(wanted: Wanted, page: DictionaryPage, entries: number): MatchMask {
  const pattern = patternOf(wanted);
  if (pattern === null) return entriesWithPhrase(wanted.text, page, entries);
  const { bytes, latin1 } = page;
  let marks: Uint8Array | null = null;
  for (pattern.lastIndex = 0; pattern.test(latin1);) {
    const end = pattern.lastIndex;
    const neighbours =
      (ASCII_LETTERS[bytes[end - wanted.text.length - 1] ?? 0] as number) |
      (ASCII_LETTERS[bytes[end] as number] as number);
    if (wanted.kind === 'word' && neighbours !== 0) continue;
    const entry = page.entryAt(end);
    marks ??= forRows(entries);
    marks[entry] = YES;
    pattern.lastIndex = page.starts[entry + 1] as number;
  }
  return marks ?? NO;
}

/** Sets the verdict of exactly those entries to YES that have this word of ASCII letters. No placeholder hides such a word. */
export function markWord(word: Word, page: DictionaryPage, verdicts: Uint8Array): void {
  const pattern = patternOf(word) as RegExp;
  const { bytes, latin1 } = page;
  const isBeyondAscii = (byte: number): boolean => byte >= 0x80 && byte !== END;
  let entry = 0;
  for (pattern.lastIndex = 0; pattern.test(latin1);) {
    const end = pattern.lastIndex;
    const before = bytes[end - word.text.length - 1] ?? END;
    const after = bytes[end] as number;
    if (ASCII_LETTERS[before] !== 0 || ASCII_LETTERS[after] !== 0) continue;
    const { starts } = page;
    while ((starts[entry + 1] as number) <= end) entry += 1;
    const mayContinue = isBeyondAscii(before) || isBeyondAscii(after);
    if (!mayContinue || hasPhrase(fold(page.textOf(entry)), word.text)) verdicts[entry] = YES;
    pattern.lastIndex = starts[entry + 1] as number;
  }
}

function entriesWithPhrase(text: string, page: DictionaryPage, entries: number): Uint8Array {
  const marks = forRows(entries);
  for (let entry = 0; entry < entries; entry += 1)
    if (hasPhrase(fold(page.textOf(entry)), text)) marks[entry] = YES;
  return marks;
}

/** The placeholders of the words that can contain a leaf. Beyond ASCII, another case may have another placeholder. */
const placeholdersFor = remembered((leaf: Leaf): string[] => {
  const own =
    patternOf(leaf) === null
      ? PLACEHOLDERS.short
      : placeholderOf(Buffer.from(leaf.text), 0, leaf.text.length);
  const possible = Object.values(PLACEHOLDERS).filter((one) => own === PLACEHOLDERS.short || one >= own);
  return possible.map((one) => String.fromCharCode(one));
});

/** By entry: UNSURE if one of its placeholders can hide the leaf. A short number hides no part of an id. */
export function entriesHiding(leaf: Leaf, { latin1, starts }: DictionaryPage, entries: number): MatchMask {
  let marks: Uint8Array | null = null;
  for (const placeholder of placeholdersFor(leaf))
    for (
      let entry = 0, at = latin1.indexOf(placeholder);
      at >= 0;
      at = latin1.indexOf(placeholder, starts[entry + 1])
    ) {
      while ((starts[entry + 1] as number) <= at) entry += 1;
      marks ??= forRows(entries);
      marks[entry] = UNSURE;
    }
  return marks ?? NO;
}
