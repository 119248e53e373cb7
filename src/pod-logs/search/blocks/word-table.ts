// Where the words of a block are: in which pages of its dictionaries, and in which parts of its records they are hidden from those.
//
// The hashes of the words are scaled to a range and sorted. The table has the steps between them in Rice's code, each followed by the
// word's locations. It is cut into buckets of equal shares of the range. Those are dealt out to groups of one size, so a look-up reads one
// section whose position it can calculate: one request, for an archived block.
//
// The table of a small block is exact: it has the whole hashes and all parts, so the block that takes it in gets the hidden words from it.
import { binarySearch } from '../../../common/lib/binary-search.ts';
import { CRC_BYTES, type SectionReader, type SectionWriter } from './sections.ts';

/** A key has 32 bits: a word's hash, and one of its locations. */
const LOCATION_BITS = 7;
const LOCATION_MAX = (1 << LOCATION_BITS) - 1;
/** ALL_PAGES and ALL_PARTS. */
const RESERVED_LOCATIONS = 2;
/** Pages share these locations, by their number modulo PAGES. A set of them fits into a small integer. */
const PAGES = 18;
/** Parts get all other locations, and come first. These 108 also give `SIZES.blockBytes`. */
export const PARTS = LOCATION_MAX + 1 - RESERVED_LOCATIONS - PAGES;
const ALL_PAGES = PARTS + PAGES;
export const ALL_PARTS = ALL_PAGES + 1;

const HASHES = 2 ** (32 - LOCATION_BITS);
/** One block in 2 to this power names a location for a word that it lacks. */
const STEP_BITS = 7;
const BUCKET_WORDS = 256;
/** Smaller groups differ more in size, and so need more padding. */
const GROUP_BUCKETS = 32;
const SIZE_BYTES = 4;
/** A block with more keys gets no table. */
const KEYS_MAX = 2 ** 21;
/** A word with more parts counts as being in all. The first limit with which the table is small enough applies. */
const LISTED_MAX = [16, 4, 1];

export interface WordTable {
  /** The position of the first group. */
  readonly wordsAt: number;
  /** The range that hashes are scaled to. 0 if there is no table. */
  readonly wordsRange: number;
  readonly buckets: number;
  readonly groupBytes: number;
}

export interface Locations {
  /** The parts in which the word is hidden. Null for all. */
  readonly parts: readonly number[] | null;
  /** The `pageBit` of each page that has the word. */
  readonly pages: number;
}

/** The number of a page that is in no file. It may have any word that some page has. */
export const ANY_PAGE = -1;
export const pageBit = (page: number): number => (page === ANY_PAGE ? -1 : 1 << (page % PAGES));
export const pageLocation = (page: number): number => PARTS + (page % PAGES);

const NOWHERE: Locations = { parts: [], pages: 0 };
const EVERYWHERE: Locations = { parts: null, pages: -1 };

/** MurmurHash3's finalizer. */
function mix(hash: number): number {
  let mixed = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}

const scaled = (key: number, range: number): number =>
  range === HASHES ? key >>> LOCATION_BITS : ((key >>> LOCATION_BITS) * (range / HASHES)) | 0;

/** How many low bits of a step are written as they are. An exact table has longer steps. */
const stepBitsOf = (bucketRange: number): number =>
  Math.max(STEP_BITS, Math.floor(Math.log2(bucketRange / BUCKET_WORDS)));

/** A radix sort by the hash, which takes a fifth of the time of the built-in one. */
function sorted(keys: Int32Array): Int32Array {
  if (keys.length < 4096) {
    new Uint32Array(keys.buffer, 0, keys.length).sort();
    return keys;
  }
  const spare = new Int32Array(keys.length);
  sortDigit(keys, spare, LOCATION_BITS);
  sortDigit(spare, keys, LOCATION_BITS + DIGIT_BITS);
  return keys;
}

const DIGIT_BITS = 13;

function sortDigit(from: Int32Array, to: Int32Array, shift: number): void {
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
  #capacity = 1024;
  #view = new DataView(new ArrayBuffer(this.#capacity));
  sizeBits = 0;

  /** At most 24 bits. */
  add(value: number, bits: number): void {
    const at = this.sizeBits >>> 3;
    if (at + 4 > this.#capacity) {
      this.#capacity = 4 * at;
      this.#view = new DataView(this.#view.buffer.transfer(this.#capacity));
    }
    this.#view.setInt32(at, this.#view.getUint8(at) | (value << (this.sizeBits & 7)), true);
    this.sizeBits += bits;
  }

  addZeros(bits: number): void {
    this.sizeBits += bits;
  }

  bytesIn(from: number, to: number): Uint8Array {
    return new Uint8Array(this.#view.buffer, from, to - from);
  }

  /** Fills the last byte with zeros, and returns the size in bytes. */
  align(): number {
    this.add(0, -this.sizeBits & 7);
    return this.sizeBits >>> 3;
  }
}

// The different locations of one word. A location is among them if its stamp is the word's.
const locations = new Uint8Array(1 << LOCATION_BITS);
const stamps = new Int32Array(1 << LOCATION_BITS);

/** Parts get the highest codes, so a block with few needs fewer bits for each. A bucket begins with that number. */
const codeOf = (location: number): number => (location - PARTS) & LOCATION_MAX;
const WIDTH_BITS = 3;

/** Each location has a bit that says whether it is the last. */
function addLocations(
  bits: BitWriter,
  width: number,
  count: number,
  parts: number,
  listedMax: number,
  isEverywhere: boolean,
): void {
  const hasAllParts = parts > listedMax || isEverywhere;
  const hasAllPages = count - parts > PAGES / 3;
  let kept = 0;
  for (let at = 0; at < count; at += 1) {
    const location = locations[at] as number;
    if (!(location < PARTS ? hasAllParts : hasAllPages)) locations[kept++] = location;
  }
  if (hasAllParts) locations[kept++] = ALL_PARTS;
  if (hasAllPages) locations[kept++] = ALL_PAGES;
  for (let at = 0; at < kept; at += 1)
    bits.add((codeOf(locations[at] as number) << 1) | Number(at === kept - 1), width + 1);
}

/** The bits of the highest location's code. */
function widthOf(keys: Int32Array): number {
  let codes = codeOf(ALL_PARTS);
  for (let at = 0, { length } = keys; at < length; at += 1) codes |= codeOf(keys[at] as number);
  return 32 - Math.clz32(codes);
}

function bucketsOf(keys: Int32Array, range: number, bucketRange: number, listedMax: number): Uint8Array[] {
  const bits = new BitWriter();
  const coding = { range, stepBits: stepBitsOf(bucketRange), width: widthOf(keys), listedMax };
  const ends: number[] = [];
  stamps.fill(-1);
  for (let first = 0, from = 0; first < range; first += bucketRange) {
    const to = binarySearch(keys.length, (at) => scaled(keys[at] as number, range) >= first + bucketRange);
    if (from < to) writeBucket(bits, keys.subarray(from, to), first, coding);
    ends.push(bits.align());
    from = to;
  }
  return ends.map((end, bucket) => bits.bytesIn(ends[bucket - 1] ?? 0, end));
}

/** `first` is where the bucket's share of the range begins. */
function writeBucket(
  bits: BitWriter,
  keys: Int32Array,
  first: number,
  { range, stepBits, width, listedMax }: Record<'range' | 'stepBits' | 'width' | 'listedMax', number>,
): void {
  bits.add(width, WIDTH_BITS);
  for (let at = 0, last = first, { length } = keys; at < length;) {
    const word = scaled(keys[at] as number, range);
    let count = 0;
    let parts = 0;
    do {
      const location = (keys[at++] as number) & LOCATION_MAX;
      if (stamps[location] === word) continue;
      stamps[location] = word;
      if (location !== ALL_PARTS) locations[count++] = location;
      if (location < PARTS) parts += 1;
    } while (at < length && scaled(keys[at] as number, range) === word);
    bits.addZeros((word - last) >>> stepBits);
    bits.add((((word - last) & ((1 << stepBits) - 1)) << 1) | 1, stepBits + 1);
    addLocations(bits, width, count, parts, listedMax, stamps[ALL_PARTS] === word);
    last = word;
  }
}

function countWords(keys: Int32Array): number {
  let words = 1;
  for (let at = 1, { length } = keys; at < length; at += 1)
    if (((keys[at] as number) ^ (keys[at - 1] as number)) >>> LOCATION_BITS !== 0) words += 1;
  return words;
}

export class WordTableWriter {
  /** A hash, with a location in its low bits. They are signed, since V8 would box half of the unsigned ones. */
  #keys = new Int32Array(1024);
  #capacity = this.#keys.length;
  #count = 0;
  /** Spares most repeats. At first no slot has a key that belongs there. */
  readonly #recent = new Int32Array(4096).fill(-1, 0, 1);

  get count(): number {
    return this.#count;
  }

  /** Leaves room for the words of the dictionaries. */
  get fill(): number {
    return this.#count / (KEYS_MAX / 2);
  }

  add(hash: number, location: number): void {
    this.#addKey((mix(hash) << LOCATION_BITS) | location);
  }

  /** Adds the hidden words of another block. `parts` has what each of its parts has become. False unless its table is exact. */
  addTable(table: WordTable, file: SectionReader, parts: readonly number[]): boolean {
    if (table.wordsRange !== HASHES) return false;
    const groups = Array.from({ length: groupsFor(table.buckets) }, (_, at) => readGroup(file, table, at));
    for (let bucket = 0; bucket < table.buckets; bucket += 1)
      this.#addBucket(new BucketReader(table, groups[bucket % groups.length] as Buffer, bucket), parts);
    return true;
  }

  #addBucket(reader: BucketReader, parts: readonly number[]): void {
    while (reader.nextWord())
      for (let location = reader.nextLocation(); location >= 0; location = reader.nextLocation()) {
        if (location < PARTS) this.#addKey((reader.word << LOCATION_BITS) | (parts[location] as number));
        else if (location === ALL_PARTS) this.#addKey((reader.word << LOCATION_BITS) | ALL_PARTS);
      }
  }

  #addKey(key: number): void {
    const slot = key >>> 20;
    if (this.#recent[slot] === key || this.#count === KEYS_MAX) return;
    this.#recent[slot] = key;
    if (this.#count === this.#capacity) {
      this.#capacity *= 2;
      this.#keys = new Int32Array(this.#keys.buffer.transfer(4 * this.#capacity));
    }
    this.#keys[this.#count++] = key;
  }

  /** It lists fewer parts to stay below `wantedBytes`, or is exact if that is null. Above `maxBytes`, as for random text, there is no table. */
  finish(sections: SectionWriter, wantedBytes: number | null, maxBytes: number): WordTable {
    const keys = sorted(this.#keys.subarray(0, this.#count));
    const words = countWords(keys);
    const needed = Math.ceil(words / BUCKET_WORDS);
    // Only a power of two divides the hashes evenly.
    const count = wantedBytes === null ? 2 ** Math.ceil(Math.log2(needed)) : needed;
    const range = wantedBytes === null ? HASHES : Math.min(HASHES, words * 2 ** STEP_BITS);
    const bucketRange = Math.ceil(range / count);
    const wordsRange = count * bucketRange;
    let buckets: Uint8Array[] = [];
    let sizeBytes = Number.POSITIVE_INFINITY;
    for (const listedMax of wantedBytes === null ? [PARTS] : LISTED_MAX) {
      const shorter = bucketsOf(keys, wordsRange, bucketRange, listedMax);
      const shorterBytes = shorter.reduce((sum, { length }) => sum + length, 0);
      // Unique ids fill a table that shorter lists do not help.
      if (shorterBytes > 0.9 * sizeBytes) break;
      buckets = shorter;
      sizeBytes = shorterBytes;
      if (sizeBytes <= (wantedBytes ?? 0)) break;
    }
    const groups = grouped(buckets);
    const groupBytes = Math.max(...groups.map(({ length }) => length));
    const wordsAt = sections.at;
    if (this.#count === KEYS_MAX || groups.length * groupBytes > maxBytes)
      return { wordsAt, wordsRange: 0, buckets: 0, groupBytes: 0 };
    for (const group of groups) sections.add(Buffer.concat([group], groupBytes), 'plain');
    return { wordsAt, wordsRange, buckets: count, groupBytes };
  }
}

const groupsFor = (buckets: number): number => Math.ceil(buckets / GROUP_BUCKETS);

/** In a group, each bucket follows its size. */
function grouped(buckets: readonly Uint8Array[]): Buffer[] {
  const groups = Array.from({ length: groupsFor(buckets.length) }, (): Uint8Array[] => []);
  for (const [at, bucket] of buckets.entries())
    groups[at % groups.length]?.push(new Uint8Array(Uint32Array.of(bucket.length).buffer), bucket);
  return groups.map((group) => Buffer.concat(group));
}

export const endOfBuckets = ({ wordsAt, buckets, groupBytes }: WordTable): number =>
  wordsAt + groupsFor(buckets) * (CRC_BYTES + groupBytes);

/** Throws DamagedBlock. */
const readGroup = (file: SectionReader, { wordsAt, groupBytes }: WordTable, group: number): Buffer =>
  file.read([wordsAt + group * (CRC_BYTES + groupBytes), groupBytes, groupBytes]);

function bucketIn(group: Buffer, { buckets }: WordTable, bucket: number): Buffer {
  const groups = groupsFor(buckets);
  let at = 0;
  for (let before = Math.floor(bucket / groups); before > 0; before -= 1)
    at += SIZE_BYTES + group.readUInt32LE(at);
  return group.subarray(at + SIZE_BYTES, at + SIZE_BYTES + group.readUInt32LE(at));
}

/** Goes through the words of one bucket, and through the locations of each. */
class BucketReader {
  readonly #bytes: Uint8Array;
  readonly #sizeBits: number;
  readonly #stepBits: number;
  readonly #width: number;
  #bit = 0;
  #hasLocations = false;
  /** The scaled hash of the current word. */
  word: number;

  constructor(table: WordTable, group: Buffer, bucket: number) {
    const { wordsRange, buckets } = table;
    this.#bytes = bucketIn(group, table, bucket);
    this.#sizeBits = 8 * this.#bytes.length;
    this.#stepBits = stepBitsOf(wordsRange / buckets);
    this.word = bucket * (wordsRange / buckets);
    this.#width = this.#take(WIDTH_BITS);
  }

  /** At most 24 bits. */
  #take(bits: number): number {
    let value = 0;
    for (let at = (this.#bit + bits - 1) >>> 3; at >= this.#bit >>> 3; at -= 1)
      value = (value << 8) | (this.#bytes[at] as number);
    value >>>= this.#bit & 7;
    this.#bit += bits;
    return value & ((1 << bits) - 1);
  }

  /** Moves to the next word. False after the last one. */
  nextWord(): boolean {
    while (this.#hasLocations) this.nextLocation();
    while (!this.#hasLocations && this.#bit < this.#sizeBits) {
      this.#hasLocations = this.#take(1) === 1;
      this.word += this.#hasLocations ? this.#take(this.#stepBits) : 1 << this.#stepBits;
    }
    return this.#hasLocations;
  }

  /** The next location of this word, or -1 after its last. */
  nextLocation(): number {
    if (!this.#hasLocations) return -1;
    this.#hasLocations = this.#take(1) === 0 && this.#bit < this.#sizeBits;
    return (this.#take(this.#width) + PARTS) & LOCATION_MAX;
  }
}

export function locationsOf(hash: number, table: WordTable, file: SectionReader): Locations {
  const { wordsRange, buckets } = table;
  if (wordsRange === 0) return EVERYWHERE;
  const word = scaled(mix(hash) << LOCATION_BITS, wordsRange);
  const bucket = Math.floor(word / (wordsRange / buckets));
  const reader = new BucketReader(table, readGroup(file, table, bucket % groupsFor(buckets)), bucket);
  while (reader.nextWord())
    if (reader.word >= word) return reader.word === word ? locationsIn(reader) : NOWHERE;
  return NOWHERE;
}

function locationsIn(reader: BucketReader): Locations {
  let parts: number[] | null = [];
  let pages = 0;
  for (let location = reader.nextLocation(); location >= 0; location = reader.nextLocation())
    if (location === ALL_PARTS) parts = null;
    else if (location < PARTS) parts?.push(location);
    else pages |= location === ALL_PAGES ? -1 : pageBit(location - PARTS);
  return { parts, pages };
}
