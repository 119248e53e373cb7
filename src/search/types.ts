// What the logger's side of a search and its thread exchange.
import type { SearchCounts, SearchValues } from '../contract/search.ts';

/** A partition at one moment. */
export interface PartitionState {
  readonly topicId: string;
  readonly index: number;
  readonly first: number;
  /** Records below it are in a bucket. They keep their index, and get one if a search has had to read them. */
  readonly localFirst: number;
  readonly commit: number;
  /** Below it, records may be gone since they were indexed. */
  readonly gapsBelow: number;
}

/** As `PartitionLog.readBatches`, in one buffer. */
export type ReadBatches = (
  topicId: string,
  index: number,
  offset: number,
  maxBytes: number,
) => Promise<Uint8Array>;

/** Times of events, in milliseconds since 1970. `untilMs` is excluded, and may be Infinity. */
export interface Period {
  readonly sinceMs: number;
  readonly untilMs: number;
}

/**
 * An event is at most this long after its log time: a later time in a line is not believed. So a search with `since` need not read
 * what was stored long before that, even without an index. It allows for a local time that names no zone.
 */
export const AHEAD_MS_MAX = 24 * 60 * 60_000;

export type Goal =
  | { readonly kind: 'rows'; readonly limit: number; readonly withFields: boolean }
  /** The buckets cover `span` even where nothing matches. */
  | { readonly kind: 'counts'; readonly buckets: number; readonly span: readonly number[] }
  | { readonly kind: 'values'; readonly field: string; readonly limit: number };

export interface Order extends Period {
  readonly query: string;
  readonly goal: Goal;
  readonly isBackward: boolean;
  /** The offsets [low, high) are searched. By the index of the partition. */
  readonly ranges: readonly {
    readonly partition: PartitionState;
    readonly low: number;
    readonly high: number;
  }[];
}

export interface Hit {
  readonly partition: number;
  readonly offset: number;
  /** A batch of this record alone, without compression. */
  readonly batch: Uint8Array;
  /** What was recognized, as members of a JSON object, in ASCII. */
  readonly members: string;
}

/** The result of some milliseconds of work. */
export interface Slice {
  readonly hits: readonly Hit[];
  /** Where each partition continues after these hits. Backward, the offsets below are left. */
  readonly positions: readonly number[];
  readonly readBytes: number;
  /** True if nothing is left, or the limit is reached. */
  readonly isDone: boolean;
}

type Totals = 'complete' | 'searched' | 'total' | 'readBytes';
export type Tally = Omit<SearchCounts, Totals> | Omit<SearchValues, Totals>;

export interface Upkeep {
  /** All that exist. The indexes of others are deleted. */
  readonly partitions: readonly PartitionState[];
  /** The ids of the topics whose new records are indexed. */
  readonly wanted: readonly string[];
}

export interface IndexState {
  readonly sizeBytes: number;
  /** Offsets of the wanted topics that are not indexed. Some always wait for their block to fill. */
  readonly lag: number;
  readonly isIndexing: boolean;
  /** Why indexing has stopped; null if it has not. */
  readonly problem: string | null;
}

/** The calls that the thread answers. */
export interface EngineCalls {
  /** Rejects with invalid-query. */
  open(id: number, order: Order): Promise<void>;
  next(id: number): Promise<Slice>;
  /** Of what has been searched so far. */
  tally(id: number): Promise<Tally>;
  close(id: number): Promise<void>;
  /** Starts what is due, and does not wait for it. */
  keepUp(upkeep: Upkeep): Promise<IndexState>;
}
