// Blocks: up to a megabyte of one partition's batches, with partition offsets. A block is read and checked as a whole.
import {
  batchSizeAt,
  clearWideTopic,
  FIELD,
  logTimeAt,
  readLong,
  writeLong,
} from '../../common/batch/batch.ts';
import { isMerged } from '../../common/batch/merged.ts';
import { batchesBetween, spanAt } from '../../common/batch/ranges.ts';

export const BLOCK_BYTES = 1024 * 1024;
/** Packs and small blocks are joined only up to this size. They hold hours of a quiet partition, and a search for one hour reads whole blocks. */
const JOINED_BYTES = 128 * 1024;

export interface Block {
  readonly from: number;
  to: number;
  size: number;
  timeMs: number;
  readonly pieces: Piece[];
}

/** Whole batches in a buffer that belongs to somebody else. */
export interface Piece {
  readonly buffer: Buffer;
  readonly at: number;
  end: number;
  /** Set if the batches have log offsets: the partition offset of the first one. */
  readonly offset: number | null;
}

/** Gathers batches of one partition into blocks, without copying them. */
export class Blocks {
  readonly list: Block[] = [];
  size = 0;

  /** Adds a batch of the log, whose first record has this partition offset. */
  addBatch(buffer: Buffer, at: number, offset: number): void {
    const end = at + batchSizeAt(buffer, at);
    const to = offset + spanAt(buffer, at);
    const block = this.#extend(offset, to, end - at, logTimeAt(buffer, at), BLOCK_BYTES);
    const last = block.pieces.at(-1);
    if (last?.buffer === buffer && last.end === at) last.end = end;
    else block.pieces.push({ buffer, at, end, offset });
  }

  /** Adds all that is left of a range of offsets. The batches have partition offsets. */
  addRange(batches: Buffer, from: number, to: number): void {
    const buffer = batchesBetween(batches, from, to);
    let timeMs = 0;
    for (let at = 0; at < buffer.length; at += batchSizeAt(buffer, at)) timeMs = logTimeAt(buffer, at);
    const block = this.#extend(from, to, buffer.length, timeMs, JOINED_BYTES);
    block.pieces.push({ buffer, at: 0, end: buffer.length, offset: null });
  }

  #extend(from: number, to: number, size: number, timeMs: number, maxBytes: number): Block {
    let block = this.list.at(-1);
    if (block?.to !== from || block.size + size > maxBytes) {
      block = { from, to, size: 0, timeMs, pieces: [] };
      this.list.push(block);
    }
    block.to = to;
    block.size += size;
    block.timeMs = Math.max(block.timeMs, timeMs);
    this.size += size;
    return block;
  }
}

/** The log time of its first batch; undefined if it has none. */
export function firstTimeOf({ pieces }: Block): number | undefined {
  const first = pieces.find(({ at, end }) => at < end);
  if (first === undefined) return undefined;
  const { buffer, at } = first;
  return isMerged(buffer, at) ? readLong(buffer, at + FIELD.baseTimestamp) : logTimeAt(buffer, at);
}

/** Copies a block into `target`. The CRC of a batch does not cover its offset. */
export function writeBlock({ pieces }: Block, target: Buffer): void {
  let at = 0;
  for (const piece of pieces) {
    const end = at + piece.buffer.copy(target, at, piece.at, piece.end);
    for (let { offset } = piece; offset !== null && at < end; at += batchSizeAt(target, at)) {
      writeLong(target, offset, at + FIELD.baseOffset);
      clearWideTopic(target, at);
      offset += spanAt(target, at);
    }
    at = end;
  }
}
