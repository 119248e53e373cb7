// Remembers which rows of each block match a recent query. A screen asks six questions with one query, and only the first must scan.
//
// A verdict depends on the record and the query alone: period, rights, retention and compaction are applied after it, by block-plan.ts.
// It belongs to the object of its block. An erasure, another reading of the lines or a recreated topic gives other blocks (`nameOf`).
import { hash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import { unzstd, zstdIfSmall } from '../../../common/lib/zstd.ts';
import type { Block } from '../blocks/block.ts';
import { isZero } from '../blocks/vectors.ts';
import { copyOfMask, type MatchMask, NO, UNSURE } from '../filter/match-mask.ts';
import type { Query } from '../filter/query.ts';

const MiB = 1024 * 1024;
const BYTES_MAX = { packed: 8 * MiB, open: MiB };
/** What each takes of V8's heap beside its verdicts, roughly. */
const BYTES = { query: 500, packed: 60, open: 400 } as const;

const names = new WeakMap<Query, string>();

/** Queries with the same name must match the same records. A query that is made from this one has no name, and so no memory. */
export function named<Named extends Query>(query: Named, name: string): Named {
  names.set(query, hash('sha256', JSON.stringify(name), 'base64'));
  return query;
}

let lastBlockId = 0;
const idOf = remembered((_: Block) => ++lastBlockId);

/** Those of one query. */
export interface Verdicts {
  /** The caller may settle UNSURE rows in an array, until the next call. */
  on(block: Block): MatchMask | undefined;
  keep(block: Block, mask: MatchMask): void;
}

/** What `Verdicts.on` has given, by offset. */
export class RowVerdicts {
  readonly #mask: MatchMask;
  readonly #from: number;

  constructor(mask: MatchMask, from: number) {
    this.#mask = mask;
    this.#from = from;
  }

  at(offset: number): number {
    return typeof this.#mask === 'number' ? this.#mask : (this.#mask[offset - this.#from] as number);
  }

  settle(offset: number, verdict: number): void {
    if (typeof this.#mask !== 'number' && this.at(offset) === UNSURE)
      this.#mask[offset - this.#from] = verdict;
  }
}

/** One verdict for all rows, or a frame of zstd with a character for each byte. */
type Packed = Exclude<MatchMask, Uint8Array> | string;

const sizeOf = (packed: Packed | undefined): number =>
  packed === undefined ? 0 : BYTES.packed + (typeof packed === 'string' ? packed.length : 0);

function packedOf(mask: MatchMask): Packed | undefined {
  if (typeof mask === 'number') return mask;
  return isZero(mask) ? NO : zstdIfSmall(mask, { level: 1 })?.toString('latin1');
}

export class VerdictMemory {
  /** By caller and query. */
  readonly #packed: LRUCache<string, { readonly blocks: Map<number, Packed>; readonly sizeBytes: number }>;
  /** The masks that were used last. */
  readonly #open: LRUCache<string, { readonly key: string; readonly id: number; readonly mask: Uint8Array }>;

  constructor(bytesMax = BYTES_MAX) {
    this.#packed = new LRUCache({ maxSize: bytesMax.packed, sizeCalculation: ({ sizeBytes }) => sizeBytes });
    this.#open = new LRUCache({
      maxSize: bytesMax.open,
      sizeCalculation: ({ mask }) => BYTES.open + mask.length,
      dispose: ({ key, id, mask }) => this.#pack(key, id, mask),
    });
  }

  clear(): void {
    this.#open.clear();
    this.#packed.clear();
  }

  /** Callers share nothing, or the speed of a search would show what others have searched for. */
  of(caller: string, query: Query): Verdicts | undefined {
    const name = names.get(query);
    if (name === undefined) return undefined;
    const key = name + caller;
    return { on: (block) => this.#on(key, block), keep: (block, mask) => this.#keep(key, block, mask) };
  }

  #on(key: string, block: Block): MatchMask | undefined {
    const id = idOf(block);
    const known = this.#open.get(`${id} ${key}`)?.mask ?? this.#packed.get(key)?.blocks.get(id);
    if (typeof known !== 'string') return known;
    const mask = copyOfMask(unzstd(Buffer.from(known, 'latin1'), block.rows, block.rows));
    this.#open.set(`${id} ${key}`, { key, id, mask });
    return mask;
  }

  #keep(key: string, block: Block, mask: MatchMask): void {
    const id = idOf(block);
    if (typeof mask === 'number') this.#pack(key, id, mask);
    else this.#open.set(`${id} ${key}`, { key, id, mask: copyOfMask(mask) });
  }

  #pack(key: string, id: number, mask: MatchMask): void {
    const packed = packedOf(mask);
    const known = this.#packed.get(key) ?? { blocks: new Map<number, Packed>(), sizeBytes: BYTES.query };
    const sizeBytes = known.sizeBytes + sizeOf(packed) - sizeOf(known.blocks.get(id));
    // A query that outgrows its half keeps what it has. Its next scan would need each dropped block first.
    if (packed === undefined || sizeBytes > this.#packed.maxSize / 2) return;
    this.#packed.set(key, { blocks: known.blocks.set(id, packed), sizeBytes });
  }
}
