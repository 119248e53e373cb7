// The archive: copies of blocks in the log's bucket, for the records that have left the volumes. indexer/archiver.ts writes them.
//
// An object's name is the head of its block, so one listing gives the offsets and times of a thousand blocks. A search reads a block from a
// sparse file on the volume. A section that was never fetched has a wrong CRC there, and is then fetched.
import { setTimeout as sleep } from 'node:timers/promises';
import { LRUCache } from 'lru-cache';
import type { ArchiveCalls } from '../protocol/types.ts';
import { type Block, blockOf, HEAD, type Head, INDEX_VERSION, TIMES_VERSION } from './block.ts';
import type { Indexes } from './indexes.ts';
import { isOutdated, PARSER_REVISION } from './revision.ts';
import { type Span, SpanList } from './spans.ts';

export interface Archived extends Span {
  /** Of the log that wrote it. */
  readonly folder: string;
  readonly key: string;
  readonly lastLogMs: number;
}

/** The objects of one partition. A search prefers them in this order. */
export interface ArchivedLists {
  readonly current: SpanList<Archived>;
  /** Of an earlier revision of the parser. */
  readonly outdated: SpanList<Archived>;
  /** Stored data: objects of another version of the index. They only give the times of their records. */
  readonly other: SpanList<Archived>;
  /** Outdated objects that current ones cover. Only searches on other loggers may still use them. */
  replaced: Archived[];
}

const VERSIONS = `${TIMES_VERSION}.${INDEX_VERSION}`;
const KEY = /^((\d+)\.\d+)\/([^/]+)\/([\d._-]+)$/;
/** Heads that are kept as objects. */
const HEADS_MAX = 4096;
const PAGE_BYTES = 4096;
const FIRST_LISTING_MS = 5000;

/**
 * `name` is that of the partition's index on the volume. An earlier version does not tell later revisions apart. Of two objects with the
 * same offsets, it keeps the one that is listed first, and leading zeros make that the one with the later revision.
 */
export function keyOf(name: string, head: Head, revision = PARSER_REVISION): string {
  const rounded = { ...head, fill: 1, storedBytes: Math.ceil(head.storedBytes) };
  const numbers = HEAD.map((field) => rounded[field]).join('_');
  const file = revision === 0 ? numbers : `${'0'.repeat(revision - 1)}${numbers}_${revision}`;
  return `${VERSIONS}/${name}/${file}`;
}

const numbersIn = (key: string): string[] => key.slice(key.lastIndexOf('/') + 1).split('_');
const revisionIn = (key: string): number => Number(numbersIn(key)[HEAD.length] ?? 0);

function headIn(key: string): Head {
  const numbers = numbersIn(key);
  return Object.fromEntries(HEAD.map((field, at) => [field, Number(numbers[at])])) as Head;
}

export class Archive {
  readonly #calls: ArchiveCalls;
  readonly #indexes: Indexes;
  readonly #blocks = new LRUCache<string, Block>({ max: HEADS_MAX });
  #listing: Promise<void> = Promise.resolve();
  #first: Promise<unknown> | undefined;
  /** By the name of an index. */
  lists = new Map<string, ArchivedLists>();
  /** Objects that no search needs. */
  needless: Archived[] = [];
  /** About how many objects there are. */
  size = 0;
  /** False if this log has more objects than a listing may have. */
  isComplete = true;

  constructor(calls: ArchiveCalls, indexes: Indexes) {
    this.#calls = calls;
    this.#indexes = indexes;
  }

  get outdatedBlocks(): number {
    let sum = 0;
    for (const { outdated } of this.lists.values()) sum += outdated.items.length;
    return sum;
  }

  /** Waits for the first listing, but not for long: a search may not need a bucket that is away. */
  listed(): Promise<unknown> {
    this.#first ??= Promise.race([
      this.refresh().catch(() => {}),
      sleep(FIRST_LISTING_MS, null, { ref: false }),
    ]);
    return this.#first;
  }

  /** One listing at a time, so that an older one never replaces a newer. */
  refresh(): Promise<void> {
    const listing = this.#listing.then(() => this.#list());
    this.#listing = listing.catch(() => {});
    return listing;
  }

  async #list(): Promise<void> {
    const listings = await this.#calls.listArchive();
    [this.lists, this.needless, this.size] = [new Map(), [], 0];
    this.#first = Promise.resolve();
    const [own] = listings;
    this.isComplete = own?.isComplete ?? true;
    for (const { folder, untilMs, keys } of listings)
      for (const key of keys) {
        const { from, to, records, lastLogMs } = headIn(key);
        // Another log may have compacted records that this one keeps.
        if (lastLogMs < untilMs && (folder === own?.folder || records === to - from)) this.add(folder, key);
      }
  }

  /** Ignores an object that no logger has written. */
  add(folder: string, key: string): void {
    const [, versions, times, name] = KEY.exec(key) ?? [];
    const { from, to, maxMs, lastLogMs } = headIn(key);
    if (name === undefined || !(from < to && maxMs >= 0)) return;
    const lists = this.lists.getOrInsertComputed(name, () => ({
      current: new SpanList(),
      outdated: new SpanList(),
      other: new SpanList(),
      replaced: [],
    }));
    const object = { from, to, folder, key, lastLogMs };
    this.size += 1;
    const readable = isOutdated({ revision: revisionIn(key) }) ? lists.outdated : lists.current;
    if (Number(times) !== TIMES_VERSION) this.needless.push(object);
    else this.needless.push(...(versions === VERSIONS ? readable : lists.other).add(object));
  }

  /** Its file is beside the blocks of its partition, and so is deleted with them. */
  blockOf({ key }: Archived): Block {
    const known = this.#blocks.get(key);
    if (known !== undefined) return known;
    const [, , , name = '', head] = KEY.exec(key) ?? [];
    const block = {
      ...blockOf(`${this.#indexes.directoryOf(name)}/${head}.part`, headIn(key), revisionIn(key)),
      key,
    };
    this.#blocks.set(key, block);
    return block;
  }

  /** Fetches these bytes of its file. False if the object is missing, or the volume has no room. Rejects with bucket-unavailable. */
  async fetch(object: Archived, from: number, to: number): Promise<boolean> {
    const block = this.blockOf(object);
    const { fetched, cacheBytes } = this.#indexes;
    if (block.sizeBytes > cacheBytes) return false;
    const at = Math.max(0, from - (from % PAGE_BYTES));
    const end = Math.min(block.sizeBytes, PAGE_BYTES * Math.ceil(to / PAGE_BYTES));
    const bytes = at < end ? await this.#calls.readArchive(object.folder, object.key, at, end - at) : null;
    if (bytes === null) return false;
    const isWritten = fetched.write(block, bytes, at);
    fetched.limitTo(cacheBytes);
    return isWritten;
  }
}
