// Where the words of a block are: in which pages of its dictionaries, and in which parts of its records they are hidden from those.
//
// The hashes of the words are scaled to a range and sorted. The table has the steps between them in Rice's code, each followed by the
// word's places. It is cut into buckets of equal shares of the range, so a look-up reads two positions and then one bucket.
import { CRC_BYTES, DamagedBlock, type Section, type SectionReader, type SectionWriter } from './sections.ts';
import { decodeTimes, encodeTimes } from './times.ts';

const PLACE_BITS = 7;
const PLACE_MASK = (1 << PLACE_BITS) - 1;
/** The first places are parts. Then come pages, by their number modulo PAGES. */
export const PARTS = 108;
const PAGES = 18;
const ALL_PAGES = PARTS + PAGES;
export const ALL_PARTS = ALL_PAGES + 1;

const HASHES = 2 ** (32 - PLACE_BITS);
/** One block in 2 to this power names a place for a word that it lacks. */
const STEP_BITS = 7;
const BUCKET_WORDS = 256;
const BUCKET_BYTES_MAX = 2 ** 20;
const POSITION_BYTES = 4;
/** A block with more gets no table. */
const KEYS_MAX = 2 ** 21;
/** A word with more parts counts as being in all. The first limit with which the table is small enough applies. */
const LISTED_MAX = [16, 4, 1];

export interface WordTable {
  /** Of the positions of the buckets. */
  readonly wordsAt: number;
  /** 0 if there is no table. */
  readonly wordsRange: number;
  readonly buckets: number;
}

/** The hidden words with their whole hashes and all their parts, for a block that takes this one in. */
export interface KeysLayout {
  readonly count: number;
  readonly steps: Section;
}

export interface Places {
  /** Null for all. */
  readonly parts: readonly number[] | null;
  /** See `pageBit`. */
  readonly pages: number;
}

export const pageBit = (page: number): number => 1 << (page % PAGES);
export const pagePlace = (page: number): number => PARTS + (page % PAGES);

const NOWHERE: Places = { parts: [], pages: 0 };
const EVERYWHERE: Places = { parts: null, pages: -1 };

/** MurmurHash3's finalizer. */
function mix(hash: number): number {
  let mixed = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}

const scaled = (key: number, range: number): number => Math.floor(((key >>> PLACE_BITS) * range) / HASHES);

/** A radix sort by the hash, which takes a fifth of the time of the built-in one. */
function sorted(keys: Uint32Array): Uint32Array {
  if (keys.length < 4096) return keys.sort();
  const spare = new Uint32Array(keys.length);
  sortDigit(keys, spare, PLACE_BITS);
  sortDigit(spare, keys, PLACE_BITS + DIGIT_BITS);
  return keys;
}

const DIGIT_BITS = 13;

function sortDigit(from: Uint32Array, to: Uint32Array, shift: number): void {
  const mask = (1 << DIGIT_BITS) - 1;
  const starts = new Int32Array(mask + 2);
  for (let at = 0, { length } = from; at < length; at += 1)
    (starts[(((from[at] as number) >>> shift) & mask) + 1] as number)++;
  for (let digit = 0; digit <= mask; digit += 1) (starts[digit + 1] as number) += starts[digit] as number;
  for (let at = 0, { length } = from; at < length; at += 1) {
    const key = from[at] as number;
    to[(starts[(key >>> shift) & mask] as number)++] = key;
  }
}

class BitWriter {
  bytes = new Uint8Array(1024);
  sizeBits = 0;

  /** At most 16 bits. */
  add(value: number, bits: number): void {
    const at = this.sizeBits >>> 3;
    if (at + 3 > this.bytes.length) this.bytes = new Uint8Array(this.bytes.buffer.transfer(2 * at + 3));
    const shifted = value << (this.sizeBits & 7);
    (this.bytes[at] as number) |= shifted;
    this.bytes[at + 1] = shifted >>> 8;
    this.bytes[at + 2] = shifted >>> 16;
    this.sizeBits += bits;
  }

  /** Fills the last byte with zeros, and returns the size in bytes. */
  align(): number {
    this.add(0, -this.sizeBits & 7);
    return this.sizeBits >>> 3;
  }
}

// The different places of one word. A place is among them if its stamp is the word's.
const places = new Uint8Array(1 << PLACE_BITS);
const stamps = new Int32Array(1 << PLACE_BITS);

/** Each place has a bit that says whether it is the last. */
function addPlaces(
  bits: BitWriter,
  count: number,
  parts: number,
  listedMax: number,
  isEverywhere: boolean,
): void {
  const hasAllParts = parts > listedMax || isEverywhere;
  const hasAllPages = count - parts > PAGES / 3;
  let kept = 0;
  for (let at = 0; at < count; at += 1) {
    const place = places[at] as number;
    if (!(place < PARTS ? hasAllParts : hasAllPages)) places[kept++] = place;
  }
  if (hasAllParts) places[kept++] = ALL_PARTS;
  if (hasAllPages) places[kept++] = ALL_PAGES;
  for (let at = 0; at < kept; at += 1)
    bits.add((places[at] as number) | (at === kept - 1 ? 1 << PLACE_BITS : 0), PLACE_BITS + 1);
}

function bucketsOf(keys: Uint32Array, range: number, bucketRange: number, listedMax: number): Uint8Array[] {
  const bits = new BitWriter();
  const ends: number[] = [];
  stamps.fill(-1);
  for (let at = 0, last = 0, { length } = keys; at < length; ) {
    const word = scaled(keys[at] as number, range);
    let count = 0;
    let parts = 0;
    for (; at < length && scaled(keys[at] as number, range) === word; at += 1) {
      const place = (keys[at] as number) & PLACE_MASK;
      if (stamps[place] === word) continue;
      stamps[place] = word;
      if (place !== ALL_PARTS) places[count++] = place;
      if (place < PARTS) parts += 1;
    }
    while (word >= (ends.length + 1) * bucketRange) last = ends.push(bits.align()) * bucketRange;
    for (let zeros = (word - last) >>> STEP_BITS; zeros > 0; zeros -= 1) bits.add(0, 1);
    bits.add((((word - last) & ((1 << STEP_BITS) - 1)) << 1) | 1, STEP_BITS + 1);
    addPlaces(bits, count, parts, listedMax, stamps[ALL_PARTS] === word);
    last = word;
  }
  while (ends.length * bucketRange < range) ends.push(bits.align());
  return ends.map((end, bucket) => bits.bytes.subarray(ends[bucket - 1] ?? 0, end));
}

export class WordTableWriter {
  /** A hash, with a place in its low bits. */
  #keys = new Uint32Array(1024);
  #count = 0;
  /** Spares most repeats. At first no slot has a key that belongs there. */
  readonly #recent = new Int32Array(4096).fill(-1, 0, 1);
  #sortedCount = 0;

  /** Leaves room for the words of the dictionaries. */
  get fill(): number {
    return this.#count / (KEYS_MAX / 2);
  }

  add(hash: number, place: number): void {
    this.#addKey((mix(hash) << PLACE_BITS) | place);
  }

  /** Adds the hidden words of another block. `parts` has what each of its parts has become. */
  addKeys({ count, steps }: KeysLayout, file: Pick<SectionReader, 'read'>, parts: readonly number[]): void {
    const keys = decodeTimes(file.read(steps), count);
    for (let at = 0; at < count; at += 1) {
      const key = (keys[at] as number) | 0;
      const place = key & PLACE_MASK;
      this.#addKey(place === ALL_PARTS ? key : (key ^ place) | (parts[place] as number));
    }
  }

  #addKey(key: number): void {
    const slot = key >>> 20;
    if (this.#recent[slot] === key || this.#count === KEYS_MAX) return;
    this.#recent[slot] = key;
    if (this.#count === this.#keys.length)
      this.#keys = new Uint32Array(this.#keys.buffer.transfer(8 * this.#count));
    this.#keys[this.#count++] = key;
  }

  get #sorted(): Uint32Array {
    const keys = this.#keys.subarray(0, this.#count);
    if (this.#sortedCount < this.#count) sorted(keys);
    this.#sortedCount = this.#count;
    return keys;
  }

  /** Null if some were dropped. */
  writeKeys(sections: SectionWriter): KeysLayout | null {
    if (this.#count === KEYS_MAX) return null;
    const keys = this.#sorted;
    const hidden = new Uint32Array(keys.length);
    let count = 0;
    for (let at = 0, last = -1, { length } = keys; at < length; last = keys[at++] as number) {
      const place = (keys[at] as number) & PLACE_MASK;
      if (keys[at] !== last && (place < PARTS || place === ALL_PARTS)) hidden[count++] = keys[at] as number;
    }
    return { count, steps: sections.add(encodeTimes(hidden.subarray(0, count)), 'codes') };
  }

  /** It lists fewer parts to stay below `wantedBytes`. Above `maxBytes`, as for random text, there is no table. */
  finish(sections: SectionWriter, wantedBytes: number, maxBytes: number): WordTable {
    const keys = this.#sorted;
    let words = 1;
    for (let at = 1, { length } = keys; at < length; at += 1)
      if (((keys[at] as number) ^ (keys[at - 1] as number)) >>> PLACE_BITS !== 0) words += 1;
    const count = Math.ceil(words / BUCKET_WORDS);
    const bucketRange = Math.ceil(Math.min(HASHES, words * 2 ** STEP_BITS) / count);
    const wordsRange = count * bucketRange;
    let buckets: Uint8Array[] = [];
    let sizeBytes = Number.POSITIVE_INFINITY;
    for (const listedMax of LISTED_MAX) {
      const shorter = bucketsOf(keys, wordsRange, bucketRange, listedMax);
      const shorterBytes = shorter.reduce((sum, { length }) => sum + length, 0);
      // Unique ids fill a table that shorter lists do not help.
      if (shorterBytes > 0.9 * sizeBytes) break;
      [buckets, sizeBytes] = [shorter, shorterBytes];
      if (sizeBytes <= wantedBytes) break;
    }
    if (this.#count === KEYS_MAX || sizeBytes > maxBytes) return { wordsAt: 0, wordsRange: 0, buckets: 0 };
    return { wordsAt: writeBuckets(buckets, sections), wordsRange, buckets: count };
  }
}

/** Returns where their positions are. */
function writeBuckets(buckets: readonly Uint8Array[], sections: SectionWriter): number {
  const positions = Buffer.alloc(POSITION_BYTES * (buckets.length + 1));
  for (const [at, bucket] of buckets.entries())
    positions.writeUInt32LE(sections.add(bucket, 'plain')[0], POSITION_BYTES * at);
  positions.writeUInt32LE(sections.at, POSITION_BYTES * buckets.length);
  return sections.add(positions, 'plain')[0] + CRC_BYTES;
}

export const endOfBuckets = ({ wordsAt, buckets }: WordTable): number =>
  wordsAt + POSITION_BYTES * (buckets + 1);

/** Throws DamagedBlock. */
function readBucket(file: SectionReader, wordsAt: number, bucket: number): Buffer {
  const positionsAt = wordsAt + POSITION_BYTES * bucket;
  const positions = file.unchecked(positionsAt, 2 * POSITION_BYTES);
  const at = positions.readUInt32LE(0);
  const sizeBytes = positions.readUInt32LE(POSITION_BYTES) - at - CRC_BYTES;
  if (at === 0 || sizeBytes < 0 || sizeBytes > BUCKET_BYTES_MAX)
    throw new DamagedBlock('a bucket has a wrong position', positionsAt, positions.length);
  return file.read([at, sizeBytes, sizeBytes]);
}

export function placesOf(
  hash: number,
  { wordsAt, wordsRange, buckets }: WordTable,
  file: SectionReader,
): Places {
  if (wordsRange === 0) return EVERYWHERE;
  const word = scaled(mix(hash) << PLACE_BITS, wordsRange);
  const bucketRange = wordsRange / buckets;
  return placesIn(readBucket(file, wordsAt, Math.floor(word / bucketRange)), word % bucketRange);
}

/** The eight bits from this one on. */
function byteAt(bytes: Uint8Array, bit: number): number {
  const at = bit >>> 3;
  const next = at + 1 < bytes.length ? (bytes[at + 1] as number) : 0;
  return (((bytes[at] as number) | (next << 8)) >>> (bit & 7)) & 0xff;
}

function placesIn(bucket: Uint8Array, wanted: number): Places {
  for (let bit = 0, word = 0; bit < 8 * bucket.length; ) {
    const step = byteAt(bucket, bit);
    if ((step & 1) === 0) {
      word += 1 << STEP_BITS;
      bit += 1;
      continue;
    }
    word += step >>> 1;
    bit += STEP_BITS + 1;
    if (word >= wanted) return word === wanted ? placesAt(bucket, bit) : NOWHERE;
    while (byteAt(bucket, bit) >>> PLACE_BITS === 0) bit += PLACE_BITS + 1;
    bit += PLACE_BITS + 1;
  }
  return NOWHERE;
}

function placesAt(bucket: Uint8Array, first: number): Places {
  let parts: number[] | null = [];
  let pages = 0;
  for (let bit = first, isLast = false; !isLast; bit += PLACE_BITS + 1) {
    const byte = byteAt(bucket, bit);
    const place = byte & PLACE_MASK;
    isLast = byte !== place;
    if (place === ALL_PARTS) parts = null;
    else if (place < PARTS) parts?.push(place);
    else pages |= place === ALL_PAGES ? -1 : pageBit(place - PARTS);
  }
  return { parts, pages };
}
