// Decides what an erasure of single lines records. The client has chosen them, so the log learns only their offsets.
import { LINE_ERASURE_LIMITS, type LineErasure, type PartitionLines } from '../common/contract/index.ts';
import { LoggerError } from '../common/errors.ts';
import { grouped } from '../common/lib/text.ts';
import {
  DEFAULT_TOPIC,
  type DurableLog,
  decodeOffsets,
  type ErasedTopic,
  encodeOffsets,
  erasureIn,
  requestedIn,
  type TopicOffset,
} from '../storage/log/index.ts';
import { hasSkippedLines, outcomeOf, topicsAfter } from './erasure-request.ts';

/** Offsets by the topic's name, and then by partition id. */
type Lists = Map<string, Map<string, readonly TopicOffset[]>>;

export interface LineRequest {
  /** All that the log remembers after the request, whose id is the end of the log. Null if it would begin no erasure. */
  readonly topics: ErasedTopic[] | null;
  readonly forgottenLines: number;
}

const invalid = (detail: string): LoggerError => new LoggerError('invalid-request', detail);

/** A topic that no longer exists is accepted, because tables and earlier backups may have its lines. */
function checked(log: DurableLog, defaultId: string, given: readonly PartitionLines[]): Lists {
  const stored = new Map(log.partitions().map((one) => [one.id, one]));
  const lists: Lists = new Map();
  for (const { topic, topicId, partition, offsets } of given) {
    if (offsets.length === 0) continue;
    const id = `${topicId === defaultId ? 'default' : topicId}-${partition}`;
    const one = stored.get(id);
    if (one === undefined && stored.has(id.replace(/\d+$/, '0')))
      throw new LoggerError('unknown-partition', `${topic} has no partition ${partition}`);
    if (one !== undefined) {
      if (one.number !== DEFAULT_TOPIC && log.tables.committed.numbered(one.number)?.name !== topic)
        throw invalid(`${topicId} is not the id of ${topic}`);
      if (one.settings.isAudit)
        throw new LoggerError('forbidden', `${topic} holds the audit log, which cannot be erased`);
      if (one.settings.otlpFormat !== 'line')
        throw invalid(
          `${topic} does not hold collected log lines: erase it up to an offset, append a tombstone, or delete the topic`,
        );
      const commit = log.tables.commitOf(one.number);
      const beyond = offsets.find((offset) => offset >= commit);
      if (beyond !== undefined)
        throw new LoggerError(
          'offset-out-of-range',
          `${topic} has no offset ${beyond}: its next offset is ${commit}`,
        );
    }
    add(lists, topic, id, offsets);
  }
  return lists;
}

function add(lists: Lists, name: string, id: string, offsets: readonly TopicOffset[]): void {
  const ofTopic = lists.get(name) ?? new Map<string, readonly TopicOffset[]>();
  const sorted = Array.from(Float64Array.from((ofTopic.get(id) ?? []).concat(offsets)).sort());
  lists.set(
    name,
    ofTopic.set(
      id,
      sorted.filter((offset, at) => offset !== sorted[at - 1]),
    ),
  );
}

function joined(given: Lists, topics: readonly ErasedTopic[]): Lists {
  const lists: Lists = new Map(Array.from(given, ([name, ofTopic]) => [name, new Map(ofTopic)]));
  for (const { name, lines = {} } of topics)
    for (const [id, text] of Object.entries(lines)) add(lists, name, id, decodeOffsets(text));
  return lists;
}

const countOf = (lists: Lists): number =>
  [...lists.values()]
    .flatMap((ofTopic) => [...ofTopic.values()])
    .reduce((sum, { length }) => sum + length, 0);

/** The request takes over the lines of every erasure that has not succeeded. Call it in the turn in which the request is appended. */
export function lineRequestFor(
  log: DurableLog,
  defaultId: string,
  { lines, lost = [] }: LineErasure,
): LineRequest {
  const given = checked(log, defaultId, lines);
  const { atEnd } = log.tables;
  const hasBucket = atEnd.bucket !== null;
  const last = erasureIn(atEnd);
  const outcome = last && outcomeOf(last, hasBucket);
  const earlier = (last?.topics ?? []).filter((topic) => topic.lines !== undefined);
  const ofLast = last ? requestedIn(last).filter((topic) => earlier.includes(topic)) : [];
  // A running erasure would fail at a folder that its own request has not named as lost.
  const lacksFolder = lost.some((folder) => !Object.hasOwn(last?.origins?.newest ?? {}, folder));
  const isFailing = outcome === 'failed' || (outcome === 'running' && lacksFolder);
  const failed = earlier.filter((topic) => (ofLast.includes(topic) ? isFailing : !topic.isDone));
  const countWith = (topics: readonly ErasedTopic[]): number => countOf(joined(given, topics));
  if (failed.length === 0 && countWith(ofLast) === countOf(joined(new Map(), ofLast)))
    return { topics: null, forgottenLines: 0 };

  // Earlier offsets are kept for tables that have not been exported since, as long as there is room.
  const all = joined(given, earlier);
  const needed = last && (outcome === 'running' || hasSkippedLines(last)) ? ofLast : [];
  const kept = countOf(all) > LINE_ERASURE_LIMITS.lines ? joined(given, needed) : all;
  if (countOf(kept) > LINE_ERASURE_LIMITS.lines)
    throw invalid(
      `at most ${grouped(LINE_ERASURE_LIMITS.lines)} lines can be erased at once, including those of the last erasure: let that finish first`,
    );
  const withLines = (topic: ErasedTopic): ErasedTopic => {
    const ids = [...(all.get(topic.name)?.keys() ?? [])];
    const encoded = ids.map((id) => [id, encodeOffsets(kept.get(topic.name)?.get(id) ?? [])]);
    return ids.length === 0 ? topic : { ...topic, lines: Object.fromEntries(encoded) };
  };
  const names = new Set([...failed.map(({ name }) => name), ...given.keys()]);
  const requested = [...names].map((name): ErasedTopic => {
    const { isDone: _, ...topic } = last?.topics.find((one) => one.name === name) ?? { ...NOTHING, name };
    return topic;
  });
  const topics = topicsAfter(last, requested, log.end, hasBucket).map(withLines);
  return { topics, forgottenLines: countOf(all) - countOf(kept) };
}

/** Trimmed records are no part of this request, so tables keep them. */
const NOTHING: ErasedTopic = { name: '', at: 0, starts: {}, spans: {} };
