// The revision of the parser that has indexed a block. A block of an earlier revision is *outdated*: it still gives times, sources and
// words, but the records decide about every other field until indexer/rebuilder.ts has replaced it.
import { sealed } from './sections.ts';

/** It must rise with any change of a line's fields. Times, sources and words must not change: see `INDEX_VERSION`. */
export const PARSER_REVISION = 5;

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
