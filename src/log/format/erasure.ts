// What the log knows of erasure (docs/internals/storage.md#erasure). It is kept in hidden settings of the default topic, which older
// loggers replicate without knowing them, so it needs no format level. The progress has its own setting: a late step of one erasure
// must not overwrite the request for the next.

import { remembered } from '../../lib/bounded-cache.ts';
import type { LogOffset, TopicOffset, TopicSet } from '../types.ts';
import { type Command, DEFAULT_TOPIC } from './commands.ts';
import type { TopicSettings } from './topic-settings.ts';

export const ERASURE_SETTINGS = ['erasure.request', 'erasure.progress'];

interface ErasedTopic {
  readonly name: string;
  /** The commit offset at the request. Topics with this name that were deleted before are erased whole. */
  readonly at: LogOffset;
  /** The first offset that stays, by the id of each partition that existed. */
  readonly starts: Readonly<Record<string, TopicOffset>>;
}

export interface Erasure {
  /** The end of the log at the last request. */
  readonly id: LogOffset;
  /** The last one is that of the request. The others stay for an export or a member that has not seen them yet. */
  readonly topics: readonly ErasedTopic[];
  /** Set once no erased record is in the log from this offset on. Every logger begins a segment there. */
  readonly below?: LogOffset | undefined;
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
export const erasedBelow = (erasure: Erasure | undefined, id: string | null): TopicOffset =>
  Math.max(0, ...(erasure?.topics ?? []).map(({ starts }) => starts[id ?? ''] ?? 0));

export const noteErasure = (part: 'request' | 'progress', value: Partial<Erasure>): Command => ({
  configure: { id: null, settings: [[`erasure.${part}`, JSON.stringify(value)]], replace: false },
});
