// The data that crosses between the event loop and the search thread.
import type { UnheardCluster } from '../../../common/contract/collectors.ts';
import type {
  ContextEnd,
  PATTERN_SORTS,
  RankingEnd,
  SearchChanges,
  SearchCounts,
  SearchFields,
  SearchHint,
  SearchPatterns,
  SearchStats,
  SearchValues,
  STATISTICS,
} from '../../../common/contract/search.ts';
import type { SearchTrouble } from '../../../common/contract/trouble.ts';
import type { Answers, LogqlRequest } from './logql.ts';

/** The settings of a topic that decide how its lines are read. */
export interface ReadingSettings {
  readonly pattern: string | null;
  readonly zone: string | null;
}

export function readingSettingsOf(given: Readonly<Record<string, string>>): ReadingSettings | null {
  const pattern = given['search.pattern'] || null;
  const zone = given['search.timezone'] || null;
  return pattern === null && zone === null ? null : { pattern, zone };
}

/** A partition at one moment. */
export interface PartitionState {
  readonly topicId: string;
  readonly index: number;
  readonly first: number;
  /** Records below it are in a bucket, and so is their index. */
  readonly localFirst: number;
  readonly commit: number;
  /** Below it, records may be gone since they were indexed. */
  readonly gapsBelow: number;
  /** Null if the topic has none of these settings. */
  readonly reading: ReadingSettings | null;
  readonly hasLargeBatches: boolean;
  /** See `PartitionLog` for these two. */
  readonly lastLogMs?: number;
  readonly erasedBelow?: number;
  readonly keysErasedBy?: number;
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
/** Nearly all lines are ahead by less: it is enough for the clocks of a cluster's nodes. */
export const SHORT_AHEAD_MS = 60_000;

/** A search for trouble counts at least this much time, however short its period is. */
export const HISTORY_MS = 24 * 60 * 60_000;

/** A record's place in the order by time. These are compared in turn, so equal times keep the stored order. */
export type SortKey = readonly [
  timeMs: number,
  /** Within that millisecond. */
  nanos: number,
  logMs: number,
  topicTag: number,
  partition: number,
  offset: number,
];

export interface RowFormat {
  readonly withFields: boolean;
  readonly withHighlights: boolean;
  /** Leaves out what repeats the source of a compact line: its key, its headers, and the fields of its envelope besides the time. */
  readonly isMinimal?: boolean;
}

/** At most `buckets` of a round width. They cover `span` even where nothing matches. */
export interface Timing {
  readonly buckets: number;
  readonly span: readonly number[];
}

/** The earlier period, which the search covers too. `lengthRatio` is the length of the later one divided by its own. */
type Compared = Period & {
  readonly lengthRatio: number;
  /** The `topicTag` of each topic that has lost lines of it. */
  readonly deletedTags?: ReadonlySet<number>;
};

export type Output =
  | ({ readonly kind: 'rows'; readonly limit: number } & RowFormat)
  | ({ readonly kind: 'rows-by-time'; readonly limit: number; readonly after: SortKey | null } & RowFormat)
  | ({
      readonly kind: 'context';
      readonly offset: number;
      readonly before: number;
      readonly after: number;
      /** The fields that make a source; null to recognize them. */
      readonly same: readonly string[] | null;
    } & RowFormat)
  | ({
      readonly kind: 'ranking';
      readonly field: string;
      readonly isLowest: boolean;
      readonly limit: number;
    } & RowFormat)
  /** Without `by`, by level. */
  | ({ readonly kind: 'counts'; readonly by?: { readonly field: string; readonly limit: number } } & Timing)
  /** Why the query may have no match, or miss some in the period. */
  | ({
      readonly kind: 'hints';
      readonly isEmpty: boolean;
      /** See `Slice`. If false, the search has cleared the fields of the exclusions. */
      readonly hasDoubts?: boolean;
      /** The fields that were to be counted or measured, and of which the result has no value. */
      readonly unseen?: readonly string[];
      /** The second query of statistics. It `isUnseen` if no group has a share. */
      readonly share?: { readonly query: string; readonly isUnseen: boolean } | undefined;
      /** The search had more topics than these hints look at. */
      readonly lacksTopics?: boolean;
    } & Period)
  /** It brings its own queries. */
  | { readonly kind: 'logql'; readonly logqlRequest: LogqlRequest }
  | { readonly kind: 'values'; readonly field: string; readonly limit: number }
  | { readonly kind: 'fields'; readonly limit: number; readonly values: number; readonly sample: number }
  | {
      readonly kind: 'patterns';
      readonly limit: number;
      readonly timing: Timing;
      readonly compared: Compared | null;
      /** With `bytes`, the sizes of the lines are added up too. */
      readonly sort?: (typeof PATTERN_SORTS)[number];
      /** If all records would take longer, a sample is counted. */
      readonly timeoutMs?: number | undefined;
    }
  | { readonly kind: 'changes'; readonly limit: number; readonly stepMs: number; readonly compared: Compared }
  /** `period` is the one that was asked for, and has an end. The search also covers the day before that end. */
  | {
      readonly kind: 'trouble';
      readonly limit: number;
      readonly period: Period;
      readonly timeoutMs: number;
      readonly unheard?: readonly UnheardTopics[];
    }
  | {
      readonly kind: 'stats';
      readonly by: readonly string[];
      readonly field: string | null;
      /** The field whose different values are counted. */
      readonly distinct?: string | undefined;
      /** A second query, whose matches are counted among those of the first. */
      readonly share?: string | undefined;
      readonly percents: readonly number[];
      /** A number stands for that percentile. */
      readonly sort: (typeof STATISTICS)[number] | 'distinct' | 'share' | 'bytes' | number;
      readonly limit: number;
      readonly timing: Timing | null;
    };

export type OutputOf<Kind extends Output['kind']> = Extract<Output, { kind: Kind }>;

/** Bounds the events of the offsets from the end of the span before it, or from 0, up to `to`. */
export interface TimedSpan {
  readonly to: number;
  readonly minMs: number;
  readonly maxMs: number;
}

/** The same for some records that end at `to`. None of them has a log time before `firstLogMs`. */
export type FoundTimes = Record<keyof TimedSpan | 'firstLogMs', number>;

/** The offsets [low, high) of one partition. */
export interface UnheardTopics extends UnheardCluster {
  /** The searched topics that this cluster's collectors can write to. */
  readonly topicIds: readonly string[];
}

export interface Range {
  readonly partition: PartitionState;
  /** Stands for the topic in cursors, and orders topics. Above 0. */
  readonly topicTag: number;
  /** The name of the topic, if rows should have it. */
  readonly topic?: string | undefined;
  readonly low: number;
  readonly high: number;
  /** The reader may see only the lines whose time and log time are this or later. */
  readonly readableSinceMs?: number;
  /** No record comes before this log time in the direction of the search. */
  readonly frontierMs?: number | undefined;
  /** For a search by time: what is known also of records without a block. The spans may end below `high`. */
  readonly times?: readonly TimedSpan[] | undefined;
  /** If its topic is deleted, the search goes on without it. */
  readonly mayVanish?: boolean;
}

export interface SearchRequest extends Period {
  /** Who asks. Empty without access control. */
  readonly caller?: string | undefined;
  /** An earlier request has begun this search. */
  readonly isContinued?: boolean | undefined;
  /** See scan/pod-states.ts. */
  readonly seesPodStates?: boolean | undefined;
  readonly query: string;
  readonly output: Output;
  readonly isBackward: boolean;
  /** By `topicTag`, and then by partition. */
  readonly ranges: readonly Range[];
  /** A search in stored order ends before this log time, at which the records of other partitions may begin. */
  readonly horizonMs?: number | undefined;
  /** While the index is behind, a search by time holds back too few rows for this long, and reads the older records. */
  readonly indexWaitMs?: number;
  /** The time that its request has left. The scheduler does not let other searches use it up. */
  readonly timeoutMs?: number;
  /** After this time, a query of Loki's API goes on only as a long search. */
  readonly overtimeMs?: number | undefined;
}

export interface Hit {
  /** The place of its partition in `SearchRequest.ranges`. */
  readonly rangeIndex: number;
  readonly offset: number;
  /** Only in stored order. */
  readonly logMs?: number;
  /** As `openRowOf` writes it. A large record is a batch of its own without compression, whose row is written in chunks. */
  readonly record: string | Uint8Array;
  /** What was recognized, as members of a JSON object, in ASCII. */
  readonly members: string;
}

/** The result of some milliseconds of work. */
export interface Slice {
  readonly hits: readonly Hit[];
  /** In stored order: where each range continues after these hits. Backward, the offsets below are left. */
  readonly positions?: readonly number[];
  /** Also in stored order: no match that is left comes before this log time. */
  readonly frontierMs?: number | undefined;
  /** In the order by time: the mark to continue after, and about how many offsets are left. 0 only if no match is. */
  readonly byTime?: { readonly after: SortKey | null; readonly left: number };
  /** In an aggregation: all records with a later log time are covered. */
  readonly reachedLogMs?: number | undefined;
  /** See scan/unindexed.ts. This estimate explains an incomplete answer, and never decides that one is. */
  readonly isIndexBehind?: boolean;
  /** In the order by time: rows were sent although an unread record may precede them. The cursor would skip that record. Also for an early list of Loki's. */
  readonly mayHaveSkipped?: boolean;
  /** Also by time, while the index is behind: only records that state a time beyond SHORT_AHEAD_MS can still match. */
  readonly hasReadRecent?: boolean;
  /** About the query's named groups that have given no fields. */
  readonly groupHints?: readonly SearchHint[];
  /** A field of the queries may be unknown, or a range may have left out values. See hints/doubts.ts. */
  readonly hasDoubts?: boolean;
  readonly readBytes: number;
  /** True if nothing is left, or the limit is reached. */
  readonly isDone: boolean;
}

type Bare<Answer> = Omit<Answer, 'complete' | 'searched' | 'total' | 'readBytes'>;
export type Aggregation =
  | Bare<SearchCounts>
  | Bare<SearchValues>
  | Bare<SearchStats>
  | Bare<RankingEnd>
  | Bare<SearchFields>
  | Bare<SearchPatterns>
  | Bare<SearchChanges>
  | (Bare<SearchTrouble> & Pick<SearchTrouble, 'complete'>)
  | { readonly hints: readonly SearchHint[] }
  | ContextEnd
  | Answers[keyof Answers];

/** Produces one output, in the thread. */
export interface Collector {
  /** Works until `isOver`, and always advances. With `isLate`, it stops looking and gives the rows that it has. */
  next(isOver: () => boolean, isLate: boolean): Promise<Omit<Slice, 'readBytes'>>;
  /** About how much of the heap the aggregation holds, if it knows that. */
  sizeBytes?(): number;
  /** Of what has been searched so far. */
  aggregation?(): Aggregation | Promise<Aggregation>;
  /** The next rows that belong to the last result of `aggregation`. Empty after the last row. */
  aggregatedHits?(): Promise<readonly Hit[]>;
}

/** The log's folder in its bucket, and the log time of its last backup. Only one logger at a time is the writer. */
export interface ArchivePlace {
  readonly folder: string;
  readonly untilMs: number;
  readonly isWriter: boolean;
}

/** The objects of the index in the bucket: see storage/bucket/index-objects.ts. All reject with bucket-unavailable. */
export interface ArchiveCalls {
  listArchive(): Promise<{ folder: string; untilMs: number; keys: string[]; isComplete: boolean }[]>;
  readArchive(folder: string, key: string, at: number, size: number): Promise<Uint8Array | null>;
  writeArchive(folder: string, key: string, bytes: Uint8Array | null): Promise<void>;
}

/** The block with this offset, in the index with this name. */
export interface WantedBlock {
  readonly version: number;
  readonly name: string;
  readonly offset: number;
  /** A follower states its commit. It can wait for a block that the leader has yet to write, or that ends above this offset. */
  readonly commit?: number;
  /** If set, only the leader is asked, and only for a block of this revision of the parser. */
  readonly revision?: number;
}

/** The leader's answer if the follower should ask again, instead of building the block. */
export type Later = 'later';

/** Some bytes of a block's file, with the offsets and the size of the whole block. */
export interface BlockPart {
  readonly from: number;
  readonly to: number;
  readonly sizeBytes: number;
  readonly base64: string;
}

/** Resolves with the file of another logger, or with null if none has one. */
export type CopyBlock = (wanted: WantedBlock) => Promise<Uint8Array | Later | null>;

export interface IndexUpdate {
  /** Undefined while the log has no backup. */
  readonly archive?: ArchivePlace | undefined;
  /** All that exist. The indexes of others are deleted. */
  readonly partitions: readonly PartitionState[];
  /** Set if `partitions` and `wanted` have only those with new records. The others stay as they were. */
  readonly isPartial?: boolean;
  /** The ids of the topics whose new records are indexed. */
  readonly wanted: readonly string[];
  /** The log refuses records when less of the volume is free. */
  readonly reservedBytes?: number | undefined;
  /** Set while the logger catches up or is short of memory. No rebuild of an outdated block begins then. */
  readonly isStrained?: boolean;
  /** Set unless this logger leads. */
  readonly isFollower?: boolean;
  /** The id of the last erasure that `partitions` reflect. */
  readonly erasure?: number | undefined;
}

export interface IndexState {
  readonly sizeBytes: number;
  /** Offsets of the wanted topics that are not indexed. Some always wait for their block to fill. */
  readonly lag: number;
  /** Offsets that have a block on the volume. */
  readonly indexed: number;
  /** Blocks of an earlier revision of the parser, on the volume and in the bucket. */
  readonly outdatedBlocks?: number;
  readonly isIndexing: boolean;
  /** Why indexing has stopped; null if it has not. */
  readonly problem: string | null;
  /** The id of the last erasure whose records have left the index. */
  readonly erasure?: number | undefined;
  /** The same for the archive, if this logger has deleted them there. */
  readonly archiveErasure?: number | undefined;
}

/** The calls that the thread answers. */
export interface EngineCalls {
  /** One message with thousands would hold the logger's event loop. So these two bring the first items for `open` and `updateIndex`. */
  addRanges(id: number, ranges: readonly Range[]): Promise<void>;
  addPartitions(partitions: readonly PartitionState[]): Promise<void>;
  /** Rejects with invalid-query. */
  open(id: number, order: SearchRequest): Promise<void>;
  /** If it `isInTheWay` of another search, a long one rejects with too-many-requests. */
  next(id: number, isLate?: boolean, isInTheWay?: boolean): Promise<Slice>;
  /** Of what has been searched so far. */
  aggregation(id: number): Promise<Aggregation>;
  /** See `Collector`. */
  aggregatedHits(id: number): Promise<readonly Hit[]>;
  close(id: number): Promise<void>;
  /** Starts what is due, and does not wait for it. */
  updateIndex(update: IndexUpdate): Promise<IndexState>;
  /** For each partition, the times that its blocks show. Null if it has none. It does not wait for a bucket. */
  indexedTimes(partitions: readonly PartitionState[]): Promise<(FoundTimes | null)[]>;
  /** `batches` has those of several partitions, with these sizes. Null for batches that cannot be decoded. */
  batchTimes(batches: Uint8Array, sizes: readonly number[]): Promise<(FoundTimes | null)[]>;
  /** For another logger, from the byte `at` on. */
  blockPart(wanted: WantedBlock, at: number): Promise<BlockPart | Later | null>;
  /** Frees the garbage of earlier work, unless more is in progress. */
  shrink(): Promise<void>;
}
