// The sizes of a block, and how a column is stored: a dictionary of values in pages, and a code for each record.
import { ARCHIVED_BLOCKS_MAX } from '../../../common/limits.ts';
import type { Section } from './sections.ts';
import { PARTS } from './word-table.ts';

/** The codes that stand for no entry of the dictionary. Of a value that overflowed, the index has only the words and trigrams. */
export const MISSING = 0;
export const OVERFLOW = 1;
export const FIRST_ENTRY = 2;

// UTF-8 has none of these bytes.
/** Ends each entry of a page. */
export const END = 0xff;
/**
 * Each stands for a word with a digit. Without those words, lines that differ only in numbers and ids share an entry. A part of a word
 * never has a later placeholder than the whole.
 */
export const PLACEHOLDERS = {
  /** A short number that the column keeps beside its codes. */
  kept: 0xfb,
  short: 0xfc,
  /** At most one of its bytes is no hexadecimal digit. */
  id: 0xfd,
  name: 0xfe,
} as const;
export const SHORT_DIGITS_MAX = 3;

/** 1 for each byte that is no hexadecimal digit. */
export const NOT_HEX = Uint8Array.from({ length: 256 }, (_, byte) =>
  Number(/[^\da-f]/i.test(String.fromCharCode(byte))),
);

export function placeholderOf(bytes: Uint8Array, from: number, to: number): number {
  let others = 0;
  let isShort = to - from <= SHORT_DIGITS_MAX;
  for (let at = from; at < to && others < 2; at += 1) {
    others += NOT_HEX[bytes[at] as number] as number;
    isShort &&= (bytes[at] as number) <= 0x39;
  }
  return isShort ? PLACEHOLDERS.short : others < 2 ? PLACEHOLDERS.id : PLACEHOLDERS.name;
}

/**
 * A field has a column for each time that a record repeats it, and others for where it is the record's message or time.
 *
 * - `time` has no values and no words.
 * - `recognized` is the level, the service, a field of the source, or a note for LogQL: `critical`, and those of forms.ts.
 * - `frame` is what a line has besides its values, such as the names of logfmt.
 * - `rest` marks the records with fields that got no column.
 * - `embedded` is a member of JSON within the message, or a text pair (fields/text-pairs.ts).
 */
export type Role = 'field' | 'embedded' | 'message' | 'time' | 'recognized' | 'frame' | 'rest';

/** Among the embedded columns, the name of the one that marks the rows whose fields did not all get a column. */
export const ADDED_REST = '';

/** Stored data: a block of 0.12.0 may end with a column of this name, which holds no field. */
export const ROLLBACK_REST = 'rollback';

export interface PageLayout {
  readonly entries: number;
  readonly text: Section;
  /** Counts the pages of all columns of the block. */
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

export interface NumbersLayout {
  readonly values: readonly Section[];
  readonly widths: readonly Section[];
}

/** `all` if `isEnvelope` holds for each value of a column, and `none` if each is a field of the line itself. */
export type Envelope = 'all' | 'some' | 'none';

export interface ColumnLayout {
  readonly name: string;
  readonly role: Role;
  readonly envelope: Envelope;
  /** Its entries have one of the PLACEHOLDERS for each word with a digit. */
  readonly hasPlaceholders: boolean;
  readonly hasOverflow: boolean;
  /** True if many of the records have a value. */
  readonly isCommon: boolean;
  readonly pages: readonly PageLayout[];
  readonly codes: CodesLayout;
  /** The kept numbers. Missing if the column has kept none, or has given them up. */
  readonly numbers?: NumbersLayout | undefined;
}

export interface SourcesLayout {
  /** By row, the number of its source. 0 is none. */
  readonly numbers: readonly Section[];
  readonly columns: readonly ColumnLayout[];
  /** Fields of the records that follow from their source. */
  readonly resource: readonly ColumnLayout[];
}

const KiB = 1024;

export const SIZES = {
  /** The records of a part, which is what a hidden word leads to. It is the size of a batch of lines. */
  partBytes: 192 * KiB,
  blockBytes: PARTS * 192 * KiB,
  /** Fewer new records wait a few seconds for more. */
  tailBytes: 64 * KiB,
  /** An index begins with so many of the newest records. */
  firstRows: 1024,
  /** A smaller block may spend as much as one of this size. */
  budgetBytesMin: 128 * KiB,
  /** A page is a run of a dictionary's sorted entries that are read from disk together. */
  pageBytes: 64 * KiB,
  columns: 512,
  /** The most columns that one name gets. */
  repeats: 8,
  /** The index is behind if a search must read more records from before its period. That is about 1 GB of text. */
  unindexedRows: 5_000_000,
  archivedBlocks: ARCHIVED_BLOCKS_MAX,
};
export type Sizes = typeof SIZES;

/** Rows and codes have 16 bits. */
export const ROWS_MAX = 65_000;
/** A block that is this full is final. */
export const FINAL_FILL = 0.9;
