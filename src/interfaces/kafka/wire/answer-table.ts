// Short encoded answers by their keys, in one block of memory. Each Fetch looks up thousands. As objects and strings they are scattered
// over the heap, and the processor mostly waits for them.
import type { ByteWriter } from './bytes.ts';

/** The first `length` of `words`. */
export interface Key {
  readonly words: Int32Array;
  length: number;
}

/** The index of an entry's first word. */
export type Entry = number;

// The words of an entry. The answer follows the key.
const HASH = 0;
const REQUEST = 1;
const PLACE = 2;
const ANSWER_BYTES = 3;
const KEY_WORDS = 4;
const KEY = 5;

const WORD_BYTES = 4;
const sizeOf = (keyWords: number, answerBytes: number): number =>
  KEY + keyWords + Math.ceil(answerBytes / WORD_BYTES);

/** It has 30 bits, which V8 stores without an object. */
function hashOf({ words, length }: Key): number {
  let hash = 0;
  for (let at = 0; at < length; at += 1) {
    hash = Math.imul(hash ^ (words[at] as number), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash >>> 2;
}

export class AnswerTable {
  #words = new Int32Array(0);
  #view = new DataView(this.#words.buffer);
  #end = 0;
  readonly #byHash = new Map<number, Entry>();
  /** Entries that may be overwritten, by their sizes in words. */
  readonly #free = new Map<number, Entry[]>();

  get sizeBytes(): number {
    return this.#words.byteLength;
  }

  find(key: Key): Entry | null {
    const words = this.#words;
    const entry = this.#byHash.get(hashOf(key));
    if (entry === undefined || words[entry + KEY_WORDS] !== key.length) return null;
    for (let at = 0; at < key.length; at += 1) if (words[entry + KEY + at] !== key.words[at]) return null;
    return entry;
  }

  /** Null if another key has the same hash. Such a partition is only slower, and no client can make lookups long. */
  add(key: Key, answer: Buffer): Entry | null {
    const hash = hashOf(key);
    if (this.#byHash.has(hash)) return null;
    const size = sizeOf(key.length, answer.length);
    const entry = this.#free.get(size)?.pop() ?? this.#append(size);
    this.#words.set([hash, 0, 0, answer.length, key.length], entry);
    this.#words.set(key.words.subarray(0, key.length), entry + KEY);
    new Uint8Array(this.#words.buffer).set(answer, this.#answerStart(entry));
    this.#byHash.set(hash, entry);
    return entry;
  }

  #append(size: number): Entry {
    const entry = this.#end;
    this.#end += size;
    if (this.#end > this.#words.length) {
      this.#words = new Int32Array(this.#words.buffer.transfer(Math.ceil(1.5 * this.#end) * WORD_BYTES));
      this.#view = new DataView(this.#words.buffer);
    }
    return entry;
  }

  /** `find` no longer returns the entry. Its answer stays until `free`. */
  hide(entry: Entry): void {
    this.#byHash.delete(this.#get(entry, HASH));
  }

  free(entry: Entry): void {
    const size = sizeOf(this.#get(entry, KEY_WORDS), this.#get(entry, ANSWER_BYTES));
    this.#free.getOrInsert(size, []).push(entry);
  }

  /** Notes where a request names the entry. Requests are numbered from 1. */
  setPlace(entry: Entry, request: number, place: number): void {
    this.#words[entry + REQUEST] = request;
    this.#words[entry + PLACE] = place;
  }

  /** Null if this request has not named the entry. */
  placeIn(request: number, entry: Entry): number | null {
    return this.#get(entry, REQUEST) === request ? this.#get(entry, PLACE) : null;
  }

  writeAnswer(entry: Entry, writer: ByteWriter): void {
    const start = this.#answerStart(entry);
    writer.copy(this.#view, start, start + this.#get(entry, ANSWER_BYTES));
  }

  #answerStart(entry: Entry): number {
    return (entry + KEY + this.#get(entry, KEY_WORDS)) * WORD_BYTES;
  }

  #get(entry: Entry, word: number): number {
    return this.#words[entry + word] as number;
  }
}
