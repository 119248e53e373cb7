// What the log knows of erasure (docs/internals/storage.md#erasure). It is kept in hidden settings of the default topic, so it needs no
// format level. The progress has its own setting: a late step of one erasure must not overwrite the request for the next.

import { remembered } from '../../../common/lib/bounded-cache.ts';
import type { DeletedTopic, LogOffset, TopicOffset, TopicSet } from '../types.ts';
import type { OffsetSpan } from './bucket-state.ts';
import { type Command, DEFAULT_TOPIC } from './commands.ts';
import { decodeOffsets } from './offset-list.ts';
import type { TopicSettings } from './topic-settings.ts';

export const ERASURE_SETTINGS = ['erasure.request', 'erasure.progress'];
/** Stored data: a leader of 0.8.0 to 0.11.0 puts this before the key of a start once the erasure is done, if tables keep rows below it. */
const RETIRED = 'retired:';

/** All that was ever erased under one name. */
export interface ErasedTopic {
  readonly name: string;
  /** Deleted topics with this name that were created below this log offset are erased whole. 0 unless a person asked for that. */
  readonly at: LogOffset;
  /** The end of the erased offsets, by the id of each partition that existed. The log and its bucket keep no bytes below it. */
  readonly starts: Readonly<Record<string, TopicOffset>>;
  // Stored data: 0.6.0 wrote none of the following fields.
  /** The offsets that were trimmed or named, by partition id. Tables keep the others below the start, which only expired. */
  readonly spans?: Readonly<Record<string, readonly OffsetSpan[]>>;
  /** By partition id: the records that tombstones below this offset have deleted are erased. */
  readonly tombstones?: Readonly<Record<string, TopicOffset>>;
  /** A hash of how far those partitions were compacted. A later pass may have removed tombstones, whose keys a new erasure removes. */
  readonly compaction?: number;
  /** The topics with this name that a person deleted. They are erased whole. */
  readonly deleted?: readonly Omit<DeletedTopic, 'name'>[];
  /**
   * By partition id: the lines that are overwritten (offset-list.ts). They never raise a start. Once their erasure is done, a later one
   * may empty the list, but the id stays, because it names the search index.
   */
  readonly lines?: Readonly<Record<string, string>>;
  /** The id of the erasure that covers this. */
  readonly request?: LogOffset;
  /** Set by a later request if that erasure left no copy in the bucket. */
  readonly isDone?: boolean;
}

export interface Erasure {
  /** The end of the log at the last request. */
  readonly id: LogOffset;
  /** The last one is that of the request. The others stay for an export or a member that has not seen them yet. */
  readonly topics: readonly ErasedTopic[];
  /** The lost logs in whose folders the log in the folder `heir` may delete, as long as each has this newest backup. */
  readonly origins?:
    | { readonly heir: string; readonly newest: Readonly<Record<string, string | null>> }
    | undefined;
  /** Set once no erased record is in the log from this offset on. Every logger begins a segment there. */
  readonly below?: LogOffset | undefined;
  /** Stored data: a leader of 0.6.0 set `below` without this. Later ones set both together. */
  readonly hasAppliedTombstones?: boolean | undefined;
  /** Stored data: a leader of 0.11.0 ignores `lines`, and drops this with each step that it takes. */
  readonly hasOverwrittenLines?: boolean | undefined;
  /** Set once the bucket is swept: the copies that may remain there. */
  readonly remaining?: readonly string[];
}

const parsed = remembered(({ given }: TopicSettings): Erasure | null => {
  const [request, progress] = ERASURE_SETTINGS.map((name) => JSON.parse(given[name] ?? 'null'));
  return request && { ...request, ...(progress?.id === request.id && progress) };
});

/** Undefined if none was ever requested. */
export const erasureIn = (tables: Pick<TopicSet, 'settingsOf'>): Erasure | undefined =>
  parsed(tables.settingsOf(DEFAULT_TOPIC)) ?? undefined;

/** The offset below which the records of the partition with this id are erased. */
export function erasedBelow(erasure: Erasure | undefined, id: string | null): TopicOffset {
  if (erasure === undefined || id === null) return 0;
  const retired = RETIRED + id;
  return Math.max(0, ...erasure.topics.map(({ starts }) => starts[id] ?? starts[retired] ?? 0));
}

/** The topics that this erasure works on: that of its request, and those of unfinished ones that it has replaced. */
export const requestedIn = ({ id, topics }: Erasure): ErasedTopic[] =>
  topics.filter((topic) => topic.request === id || topic === topics.at(-1));

/** Has only partitions with erased offsets. */
export function spansOf({ spans, starts }: ErasedTopic): NonNullable<ErasedTopic['spans']> {
  if (spans) return spans;
  // Stored data: 0.6.0 recorded no spans, and erased all offsets below the start.
  const trimmed = Object.entries(starts).filter(([, to]) => to > 0);
  return Object.fromEntries(trimmed.map(([id, to]) => [id, [{ from: 0, to }]]));
}

/**
 * The last erasure that has removed from a partition the records that its tombstones below an offset had deleted. Undefined while that
 * is under way: an index or a table that is rebuilt meanwhile would get those records again.
 */
export function erasedTombstones(
  erasure: Erasure | undefined,
  id: string | null,
): { readonly request: LogOffset; readonly below: TopicOffset } | undefined {
  const { request = 0, tombstones } = erasure?.topics.findLast((topic) => topic.tombstones?.[id ?? '']) ?? {};
  const below = tombstones?.[id ?? ''];
  const isUnderWay = request === erasure?.id && !erasure.hasAppliedTombstones;
  return below === undefined || isUnderWay ? undefined : { request, below };
}

/** The lines of a partition, in ascending order. */
export const linesOf = (topics: readonly ErasedTopic[], id: string | null): TopicOffset[] =>
  decodeOffsets(topics.findLast(({ lines }) => lines?.[id ?? ''])?.lines?.[id ?? ''] ?? '');

/** The last erasure that has overwritten lines of a partition. Undefined while that is under way, as for `erasedTombstones`. */
export function linesErasedBy(erasure: Erasure | undefined, id: string | null): LogOffset | undefined {
  const { request } = erasure?.topics.findLast(({ lines }) => lines?.[id ?? ''] !== undefined) ?? {};
  return request === erasure?.id && !erasure?.hasOverwrittenLines ? undefined : request;
}

/** The last erasure that has changed or removed records between others of a partition; 0 if there was none, or if it is under way. */
export const rewrittenBy = (erasure: Erasure | undefined, id: string | null): LogOffset =>
  Math.max(erasedTombstones(erasure, id)?.request ?? 0, linesErasedBy(erasure, id) ?? 0);

export const noteErasure = (part: 'request' | 'progress', value: Partial<Erasure>): Command => ({
  configure: { id: null, settings: [[`erasure.${part}`, JSON.stringify(value)]], replace: false },
});
