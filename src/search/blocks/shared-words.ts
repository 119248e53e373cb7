// One file with the tables of words of several blocks, so that a search for an id or a rare word does not open each of them.
//
// All final blocks cut the hashes into the same buckets. Each bucket of this file holds that bucket of every block, so one read answers
// for all. The blocks' own files then lose their tables, and nothing is stored twice.
import { BoundedCache } from '../../lib/bounded-cache.ts';
import type { Steps } from '../../lib/turns.ts';
import { CRC_BYTES, SectionReader, SectionWriter, sealed } from './sections.ts';
import { endOfBuckets, readBucket, type WordTable, writeBuckets } from './word-table.ts';

export interface SharedWords extends Pick<WordTable, 'wordsAt' | 'buckets'> {
  readonly path: string;
  /** Of its blocks. */
  readonly ids: readonly number[];
}

export const SHARED_BLOCKS_MAX = 16;
/** `wordsAt`, `buckets`, and the ids. */
const HEAD_NUMBERS = 2 + SHARED_BLOCKS_MAX;
const HEAD_BYTES = Float64Array.BYTES_PER_ELEMENT * HEAD_NUMBERS;
const END_BYTES = 4;

/** The blocks of a file ask for the same bucket one after another. */
const recent = new BoundedCache<Buffer>(2 * 1024 * 1024);
const CACHED_OVERHEAD_BYTES = 8 * 1024;

/** The bytes of the file. All blocks have the same number of buckets. */
export function* encodeSharedWords(
  blocks: readonly { id: number; buckets: readonly Buffer[] }[],
): Steps<Buffer> {
  const joined: Buffer[] = [];
  for (const bucket of blocks[0]?.buckets.keys() ?? []) {
    const parts = blocks.map(({ buckets }) => buckets[bucket] as Buffer);
    const ends = Buffer.alloc(END_BYTES * (parts.length + 1));
    for (let at = 0, end = ends.length; at <= parts.length; end += parts[at++]?.length ?? 0)
      ends.writeUInt32LE(end, END_BYTES * at);
    joined.push(Buffer.concat([ends, ...parts]));
    yield;
  }
  const sections = new SectionWriter(CRC_BYTES + HEAD_BYTES);
  const head = new Float64Array(HEAD_NUMBERS);
  head.set([writeBuckets(joined, sections), joined.length, ...blocks.map(({ id }) => id)]);
  return Buffer.concat([sealed(new Uint8Array(head.buffer), 0), ...sections.chunks]);
}

/** Throws DamagedBlock, also if the file is cut off. */
export function readSharedWords(path: string): SharedWords {
  using file = new SectionReader(path);
  const head = new Uint8Array(file.read([0, HEAD_BYTES, HEAD_BYTES]));
  const [wordsAt = 0, buckets = 0, ...ids] = new Float64Array(head.buffer);
  file.unchecked(endOfBuckets({ wordsAt, buckets }) - 1, 1);
  return { path, wordsAt, buckets, ids };
}

/** A bucket of the block with this id. Throws DamagedBlock. */
export function readSharedBucket({ path, wordsAt, ids }: SharedWords, id: number, bucket: number): Buffer {
  const key = `${path} ${bucket}`;
  let all = recent.get(key);
  if (all === undefined) {
    using file = new SectionReader(path);
    all = readBucket(file, wordsAt, bucket);
    recent.set(key, all, CACHED_OVERHEAD_BYTES + all.length);
  }
  const at = END_BYTES * ids.indexOf(id);
  return all.subarray(all.readUInt32LE(at), all.readUInt32LE(at + END_BYTES));
}
