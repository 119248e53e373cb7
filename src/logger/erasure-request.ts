// Decides what an erasure of a topic covers: the records that a person has deleted or names, and never those that only expired. An
// erasure costs all earlier backups, so a request that covers nothing is refused.
import { crc32 } from 'node:zlib';
import type { ErasurePlan, ErasureScope } from '../common/contract/index.ts';
import { LoggerError } from '../common/errors.ts';
import { unionOf, without } from '../common/lib/spans.ts';
import type { Cleaner } from '../storage/cleaner/index.ts';
import {
  type DurableLog,
  type ErasedTopic,
  type Erasure,
  type OffsetSpan,
  requestedIn,
  spansOf,
  TRIMS_MAX,
} from '../storage/log/index.ts';

/** Every snapshot lists them. */
const TOPICS_MAX = 1000;
const DELETED_MAX = 100;
/** A request waits for the search for tombstones. Beyond this, a compacted topic is taken to have some. */
const SCANNED_MAX_BYTES = 16 * 1024 * 1024;

interface RequestParts {
  readonly log: DurableLog;
  readonly cleaner: Pick<Cleaner, 'mayHaveTombstones'>;
  readonly defaultTopic: string;
}

type Stored = ReturnType<DurableLog['partitions']>[number];
type Planned = ErasurePlan['partitions'][number];

export interface Request {
  readonly topic: ErasedTopic;
  readonly partitions: readonly Planned[];
  /** False if the topic's last erasure covered the same. */
  readonly isNew: boolean;
}

/** `earlier` is the topic's last erasure. The request includes it, for a table that has not been exported since. */
export async function requestFor(
  parts: RequestParts,
  name: string,
  scope: ErasureScope,
  earlier?: ErasedTopic,
): Promise<Request> {
  const { log, defaultTopic } = parts;
  const { committed } = log.tables;
  const stored = log
    .partitions()
    .filter((one) => (committed.numbered(one.number)?.name ?? defaultTopic) === name);
  if (stored[0]?.settings.isAudit)
    throw new LoggerError('forbidden', `${name} holds the audit log, which cannot be erased`);
  const named = namedSpan(log, name, stored, scope);
  const earlierSpans = earlier ? spansOf(earlier) : {};
  const budget = { leftBytes: SCANNED_MAX_BYTES };
  const partitions: Planned[] = [];
  for (const [partition, one] of stored.entries()) {
    const { id } = one;
    const { first, committed: held } = log.partition(one);
    const erased = unionOf([
      ...(earlierSpans[id] ?? []).slice(-4 * TRIMS_MAX),
      ...(held.trimmed ?? []),
      ...(named && partition === (scope.partition ?? 0) ? [named] : []),
    ]);
    const expired = without({ from: held.firstOffset ?? 0, to: erased.at(-1)?.to ?? 0 }, erased);
    const unseen = { from: earlier?.tombstones?.[id] ?? 0, to: log.tables.commitOf(one.number) };
    const hasTombstones =
      one.settings.compacts && (await parts.cleaner.mayHaveTombstones(one, unseen, budget));
    partitions.push({
      partition,
      id,
      first,
      erased,
      expired,
      tombstonesBelow: hasTombstones ? unseen.to : unseen.from,
    });
  }
  const trimmed = partitions.filter(({ erased }) => erased.length > 0);
  const compacted = partitions.filter(({ tombstonesBelow }) => tombstonesBelow > 0);
  const topic = {
    name,
    ...deletionsOf(log, name, scope, earlier),
    starts: Object.fromEntries(partitions.map(({ id, erased }) => [id, erased.at(-1)?.to ?? 0])),
    spans: { ...earlierSpans, ...Object.fromEntries(trimmed.map(({ id, erased }) => [id, erased])) },
    tombstones: Object.fromEntries(compacted.map(({ id, tombstonesBelow }) => [id, tombstonesBelow])),
    ...(earlier?.lines && { lines: earlier.lines }),
    ...(compacted.length > 0 && { compaction: compactionOf(log, stored) }),
  };
  if (trimmed.length + compacted.length + topic.deleted.length === 0 && topic.at === 0)
    throw stored.length === 0
      ? new LoggerError('unknown-topic', `there is no topic ${name}, and no record that it was deleted`)
      : new LoggerError(
          'nothing-to-erase',
          `there is nothing to erase: no trim or tombstone is recorded for ${name}`,
        );
  return { topic, partitions, isNew: earlier === undefined || coverageOf(topic) !== coverageOf(earlier) };
}

const coverageOf = ({ at, deleted, spans, tombstones, compaction }: ErasedTopic): string =>
  JSON.stringify([at, deleted, spans, tombstones, compaction]);

function compactionOf(log: DurableLog, stored: readonly Stored[]): number {
  const states = stored.map((one) => log.partition(one).committed);
  return crc32(
    JSON.stringify(states.map(({ compactedBelow, tombstones }) => [compactedBelow, tombstones?.sinceMs])),
  );
}

/** The offsets that `through` names: from the partition's first on, or only that one if it has expired. Null without it. */
function namedSpan(
  log: DurableLog,
  name: string,
  stored: readonly Stored[],
  scope: ErasureScope,
): OffsetSpan | null {
  const { partition, through } = scope;
  if (through === undefined) {
    if ((partition ?? scope.from) === undefined) return null;
    throw new LoggerError(
      'invalid-request',
      'the parameters "partition" and "from" require "through", the last offset to erase',
    );
  }
  if (stored.length === 0) throw new LoggerError('unknown-topic', `there is no topic ${name}`);
  if (partition === undefined && stored.length > 1)
    throw new LoggerError(
      'invalid-request',
      `${name} has ${stored.length} partitions: specify the partition that has offset ${through}`,
    );
  const one = stored[partition ?? 0];
  if (one === undefined) throw new LoggerError('unknown-partition', `${name} has no partition ${partition}`);
  const { first } = log.partition(one);
  const commit = log.tables.commitOf(one.number);
  if (through >= commit)
    throw new LoggerError(
      'offset-out-of-range',
      `${name} has no offset ${through}: its next offset is ${commit}`,
    );
  if (through >= first && !one.settings.deletes)
    throw new LoggerError(
      'invalid-request',
      `${name} is compacted and cannot be trimmed: append a tombstone for the key`,
    );
  const fromMax = Math.min(first, through);
  const { from = fromMax } = scope;
  if (from > fromMax)
    throw new LoggerError(
      'invalid-request',
      `the parameter "from" can be at most ${fromMax}, because the oldest records of a partition are erased first`,
    );
  return { from, to: through + 1 };
}

/** The deleted topics with this name that are erased whole. */
function deletionsOf(log: DurableLog, name: string, scope: ErasureScope, earlier?: ErasedTopic) {
  const { committed } = log.tables;
  const remembered = committed.deletedTopics.filter((topic) => topic.name === name);
  const byId = new Map(
    [...(earlier?.deleted ?? []), ...remembered].map(({ id, createdAt }) => [id, { id, createdAt }]),
  );
  const deleted = [...byId.values()]
    .sort((one, other) => one.createdAt - other.createdAt)
    .slice(-DELETED_MAX);
  if (scope.deleted) return { deleted, at: committed.named(name)?.createdAt ?? log.end };
  // Stored data: 0.6.0 also set `at` for a topic that was only trimmed.
  const wasMeant =
    earlier !== undefined && (earlier.spans !== undefined || Object.keys(earlier.starts).length === 0);
  return { deleted, at: wasMeant ? earlier.at : 0 };
}

/** How far the leader's part of an erasure is. A member that is down finishes its own part later. */
export function outcomeOf(erasure: Erasure, hasBucket: boolean): 'running' | 'failed' | 'done' {
  const { below, remaining } = erasure;
  if (below === undefined || (hasBucket && remaining === undefined)) return 'running';
  return remaining?.length || hasSkippedTombstones(erasure) || hasSkippedLines(erasure) ? 'failed' : 'done';
}

/** Stored data: a leader of 0.6.0 ignored the tombstones of an erasure that a later version had requested. */
export const hasSkippedTombstones = (erasure: Erasure): boolean =>
  erasure.below !== undefined && !erasure.hasAppliedTombstones && hasTombstones(erasure);

/** Stored data: see `hasOverwrittenLines`. */
export const hasSkippedLines = (erasure: Erasure): boolean =>
  erasure.below !== undefined && !erasure.hasOverwrittenLines && hasLines(erasure);

export const hasLines = (erasure: Erasure): boolean =>
  requestedIn(erasure).some(({ lines }) => lines !== undefined);

const hasTombstones = (erasure: Erasure): boolean =>
  requestedIn(erasure).some(({ tombstones = {} }) => Object.keys(tombstones).length > 0);

/** The topics for the request with this id. It takes over those of an erasure that still runs. */
export function topicsAfter(
  last: Erasure | undefined,
  named: readonly ErasedTopic[],
  id: number,
  hasBucket: boolean,
): ErasedTopic[] {
  const requested = last ? requestedIn(last) : [];
  const marks =
    last && { running: { request: id }, failed: {}, done: { isDone: true } }[outcomeOf(last, hasBucket)];
  const others = (last?.topics ?? [])
    .filter(({ name }) => !named.some((one) => one.name === name))
    .map((other) => (requested.includes(other) ? { ...other, ...marks } : other));
  return [...others, ...named.map((topic) => ({ ...topic, request: id }))].slice(-TOPICS_MAX);
}
