// The revision of the parser that has indexed a block. A block of an earlier revision is *outdated*: outdated.ts keeps searches of it
// exact, and indexer/rebuilder.ts replaces it.
//
// A fix of the parser never changes a block's existing columns or words. It adds columns under a new key of `Contents`, which earlier
// versions ignore. So each version finds what its own parser gives in every block, and a rollback rebuilds nothing. A fix that changes
// gets a new key, and its former key tells earlier versions that the columns are missing: see indexer/former-keys.ts.
import { sealed } from './sections.ts';

/** The revision that last changed each fix. */
export const REVISIONS = { embedded: 1, corrected: 3, revised: 3 } as const;
/** Also the role of its columns. */
export type Fix = keyof typeof REVISIONS;
/** The key of each fix's columns in `Contents`. */
export const FIX_KEYS = { embedded: 'embedded', corrected: 'corrected3', revised: 'revised3' } as const;
export const FIXES = Object.keys(REVISIONS) as Fix[];
export const PARSER_REVISION: number = Math.max(...Object.values(REVISIONS));

export const isOutdated = ({ revision }: { readonly revision: number }): boolean =>
  revision < PARSER_REVISION;

const LABEL = 'parser revision ';

/** The section that follows the head. Earlier versions skip it, because they find all other sections by position. */
export const stampOf = (revision: number): Buffer => Buffer.from([...Buffer.from(LABEL), revision]);

/** `start` begins with the file's first byte, and its head ends at `at`. */
export function revisionAt(start: Buffer, at: number): number {
  const { length } = sealed(stampOf(0), at);
  const revision = start[at + length - 1] ?? 0;
  // Stored data: a block from before 0.10.0 has no stamp.
  return start.subarray(at, at + length).equals(sealed(stampOf(revision), at)) ? revision : 0;
}
