// How a column is stored: a dictionary of values in pages, and a code for each record.
import type { Section } from './sections.ts';

/** The codes that stand for no entry of the dictionary. Of an unknown value, the index has only the words and trigrams. */
export const MISSING = 0;
export const UNKNOWN = 1;
export const FIRST_ENTRY = 2;

// UTF-8 has neither byte.
/** Ends each entry of a page. */
export const END = 0xfe;
/** Stands for a word with a digit. Without those words, lines that differ only in numbers and ids share an entry. */
export const MASK = 0xff;

/**
 * A field has a column for each time that a record repeats it, and others for where it is the record's message or time.
 *
 * - `time` has no values and no words.
 * - `recognized` is the level, the service, or a field of the source.
 * - `frame` is what a line has besides its values, such as the names of logfmt.
 * - `rest` marks the records with fields that got no column.
 */
export type Role = 'field' | 'message' | 'time' | 'recognized' | 'frame' | 'rest';

export interface EntriesLayout {
  readonly entries: number;
  readonly text: Section;
}

export interface PageLayout extends EntriesLayout {
  /** Within the block. */
  readonly number: number;
}

/** As a `base`, the numbers of the records' sources. */
export const SOURCE_BASE = -1;

export type CodesLayout =
  | { readonly constant: number }
  /** The low bytes, and the high ones if there are any. */
  | { readonly planes: readonly Section[] }
  /** The code follows from that of another column, as the namespace does from the pod. The planes have it for each of those. */
  | { readonly planes: readonly Section[]; readonly base: number };

export interface ColumnLayout {
  readonly name: string;
  readonly role: Role;
  /** Its entries have a MASK for each word with a digit. */
  readonly isMasked: boolean;
  readonly hasUnknown: boolean;
  /** Many of the records have it. */
  readonly isCommon: boolean;
  /** The block's vocabulary has its words. */
  readonly isInVocabulary: boolean;
  readonly pages: readonly PageLayout[];
  readonly codes: CodesLayout;
}
