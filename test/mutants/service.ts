// Faults in the service, the tables, the topic reader, the proposals and Kafka's handlers. None has a test of its own: the simulation's
// model must find them all, with the seeds of `npm test`.
import { SERVICE_SEEDS } from '../simulation/service/seeds.ts';
import type { SourceMutant } from './table.ts';

type Faults = Readonly<Record<string, readonly [file: string, find: string, replace: string]>>;

const ACCESS = 'src/storage/operations/partition-access.ts';
const TOPICS = 'src/storage/operations/topics.ts';
const CHANGES = 'src/storage/operations/topic-changes.ts';
const WAITERS = 'src/storage/operations/waiters.ts';
const PROPOSALS = 'src/logger/driver/proposals.ts';
const TOPIC_TABLE = 'src/storage/log/tables/topics.ts';
const PRODUCERS = 'src/storage/log/tables/producers.ts';
const TABLES = 'src/storage/log/tables/tables.ts';
const READER = 'src/storage/log/partitions/unpacked-reader.ts';
const FETCH = 'src/interfaces/kafka/handlers/fetch.ts';
const FETCH_PARTITIONS = 'src/interfaces/kafka/handlers/fetch-partitions.ts';
const OFFSETS = 'src/interfaces/kafka/handlers/offsets.ts';
const GROUP_TABLE = 'src/storage/groups/table.ts';
const RECOVERY = 'src/storage/log/recovery/recover.ts';
const GROUP_ACCESS = 'src/storage/operations/group-access.ts';

/** A topic's offset stands for the log's, or the reverse. */
const WRONG_OFFSET: Faults = {
  'a repeat waits for the commit of its topic offset': [
    PROPOSALS,
    'verdict.offset + count',
    'verdict.topicOffset + count',
  ],
  'a repeat is acknowledged with its log offset': [
    PROPOSALS,
    'offset: verdict.topicOffset',
    'offset: verdict.offset',
  ],
  'an append waits for the commit of its topic offset': [
    PROPOSALS,
    'wait(end + count, result',
    'wait(result.offset + count, result',
  ],
  "a producer's last offset is a log offset": [
    PRODUCERS,
    'const { sequence, count, topicOffset } =',
    'const { sequence, count, offset: topicOffset } =',
  ],
  "a producer's topic offset is compared with the creation of its topic": [
    PRODUCERS,
    'lastBatch(entry).offset > createdAt',
    'lastBatch(entry).topicOffset > createdAt',
  ],
  'a truncation looks at the topic offsets of producers': [
    PRODUCERS,
    'lastBatch(this.#newest.entry).offset >=',
    'lastBatch(this.#newest.entry).topicOffset >=',
  ],
  'a topic is read below its own commit in the log': [
    ACCESS,
    'below: replicated.commit',
    'below: this.offsets.commit',
  ],
  'an epoch ends at a log offset': [ACCESS, 'await this.endAt(next.start)', 'next.start'],
  'a time is found at a log offset': [
    ACCESS,
    'this.#stored.offsetAtTime(timestampMs)',
    'this.#parts.log.offsetAt(timestampMs)',
  ],
  "readers of the default topic are woken by the log's commit": [
    WAITERS,
    'this.#wake(DEFAULT_TOPIC);',
    'this.#readers.get(DEFAULT_TOPIC)?.waiters.set(commit);',
  ],
  "a follower's log end is taken for its end in the topic": [
    FETCH_PARTITIONS,
    '(await log.endAt(end)) >= next',
    'end >= next',
  ],
  "a topic ends at the log's end for a late time": [
    READER,
    'if (logOffset >= end) return topics.endOf(partition.number);',
    'if (logOffset >= end) return end;',
  ],
  "a topic's offset is compared with the log's first": [
    READER,
    'if (offset < this.first(partition))',
    'if (offset < this.#content.first)',
  ],
  'a topic begins where an earlier one with its number was': [
    READER,
    'return base > createdAt ?',
    'return createdAt >= -1 ?',
  ],
  'the run before the first command has a topic offset for its length': [
    'src/storage/log/segments/topic-runs.ts',
    'count: baseOffset - base,',
    'count: topicOffset + 1,',
  ],
  'a snapshot has log offsets for the batches of producers': [
    'src/storage/log/tables/snapshot.ts',
    'writeLong(bytes, batch.topicOffset, at + 24)',
    'writeLong(bytes, batch.offset, at + 24)',
  ],
  "the last epoch ends at the log's end": [
    'src/storage/operations/partition-access.ts',
    '{ epoch, end: this.offsets.end }',
    '{ epoch, end: this.#parts.log.end }',
  ],
};

/** Something is read, confirmed or acknowledged before it is committed. */
const TOO_EARLY: Faults = {
  'a repeat is acknowledged one record early': [
    PROPOSALS,
    'return end <= this.#commit ?',
    'return verdict.offset <= this.#commit ?',
  ],
  'any commit acknowledges the waiting repeats': [
    PROPOSALS,
    'this.#repeats.filter(({ end }) => end <= commit)',
    'this.#repeats',
  ],
  'an append is refused for a deletion that is not committed': [
    PROPOSALS,
    'if (end > this.#commit) await',
    'if (end < 0) await',
  ],
  'a command is acknowledged when it is appended': [
    'src/storage/operations/appends.ts',
    'await this.#proposeAtLevel(level, commands.length, (timeMs) => encodeCommands(commands, timeMs));',
    'this.#proposeAtLevel(level, commands.length, (timeMs) => encodeCommands(commands, timeMs)).catch(() => {});',
  ],
  'a topic is found before its creation is committed': [
    TOPICS,
    'lookUp(this.#parts.log.tables.committed, key)',
    'lookUp(this.#parts.log.tables, key)',
  ],
  'a second creation does not wait for the first': [
    CHANGES,
    'await waiters.logCommitted(newest.createdAt);',
    'return { ...found(topics.default, false), name, id: newest.id };',
  ],
  'a deletion is acknowledged before it is committed': [
    CHANGES,
    'await appends.command({ delete: topic.topicId }, ...(gains ? [BEGIN_PACKS] : []));',
    'appends.command({ delete: topic.topicId }, ...(gains ? [BEGIN_PACKS] : [])).catch(() => {});',
  ],
  'a topic counts as deleted before that is committed': [
    ACCESS,
    '!this.#isIn(this.#parts.log.tables.committed)',
    '!this.#isIn(this.#parts.log.tables)',
  ],
  'a topic is read up to the end of the log': [
    ACCESS,
    'below: replicated.commit',
    'below: this.#parts.log.end',
  ],
  'a time is found among uncommitted records': [
    ACCESS,
    'Math.min(await find(), this.offsets.commit)',
    'await find()',
  ],
  'readers are woken by uncommitted records': [
    WAITERS,
    'set(this.#topics.commitOf(number))',
    'set(this.#topics.endOf(number))',
  ],
  "the high watermark is the topic's end": [
    FETCH,
    'highWatermark: commit',
    'highWatermark: log?.offsets.end ?? commit',
  ],
  'Fetch refuses offsets that are only not committed yet': [
    FETCH_PARTITIONS,
    'log.isBeyondEnd(next)',
    'next > log.offsets.commit',
  ],
  "the latest offset is the topic's end": [
    OFFSETS,
    'offset: commit, leaderEpoch',
    'offset: log.offsets.end, leaderEpoch',
  ],
  'a new leader reports a latest offset that is too low': [
    OFFSETS,
    'if (commit < ((await',
    'if (commit < 0 * ((await',
  ],
  'the groups are those at the end of the log': [
    'src/storage/operations/groups.ts',
    'log.tables.committed.groups',
    'log.tables.atEnd.groups',
  ],
  'a batch counts as committed when its beginning is': [
    TOPIC_TABLE,
    'findIndex(({ end }) => end > this.#commit)',
    'findIndex(({ base }) => base > this.#commit)',
  ],
  "a replaced leader refuses a group's commit for good": [
    GROUP_ACCESS,
    '        await coordinator.currentTable();\n      const { first',
    '        void 0;\n      const { first',
  ],
  'the deletion of an offset is acknowledged before it is committed': [
    GROUP_ACCESS,
    'const kept = await coordinator.deleteOffsets(group, [{ topic, partition }]);',
    'coordinator.deleteOffsets(group, [{ topic, partition }]).catch(() => {});\n      const kept = new Set();',
  ],
  'Fetch on a replaced leader refuses an offset for good': [
    FETCH_PARTITIONS,
    'await context.service.cluster.confirmLeadership().then(',
    'await Promise.resolve().then(',
  ],
  'a read on a replaced leader is refused for good': [
    'src/storage/operations/certainty.ts',
    'return await replicated.confirmLeadership().catch(asNotReady);',
    'return;',
  ],
  'a new leader finds a time at its old commit': [
    'src/storage/operations/partition-access.ts',
    '    await caughtUp(this.#parts);\n    return Math.min',
    '    return Math.min',
  ],
  'readers are woken by a deletion that is not committed': [
    'src/storage/operations/waiters.ts',
    'if (this.#topics.committed.numbered(number)?.id === id)',
    'if (this.#topics.numbered(number)?.id === id)',
  ],
  'a member joins before that is committed': [
    'src/storage/groups/consumer-group.ts',
    '    await this.#store();\n    // A member',
    '    this.#store().catch(() => {});\n    // A member',
  ],
};

/** The tables are taken at the wrong position for a reset, a truncation or a restart. */
const WRONG_POSITION: Faults = {
  "a follower is reset with the tables of the leader's end": [
    'src/storage/log/durable-log.ts',
    'return tables.snapshot',
    'return content.tables.snapshot',
  ],
  "a segment's snapshot has the committed topics": [
    TABLES,
    'this.#producers, end, this.topics.atEnd)',
    'this.#producers, end, this.topics.committed as never)',
  ],
  'a reset keeps the producers': [TABLES, 'this.#producers = table;', 'void table;'],
  'a reset keeps the uncommitted changes of topics': [TOPIC_TABLE, '    this.#pending = [];\n', ''],
  'a reset keeps the committed topics': [
    TOPIC_TABLE,
    '    this.#committed = table.copy();\n    this.#pending',
    '    this.#pending',
  ],
  'a truncation keeps the topics': [
    'src/storage/log/segments/content.ts',
    'this.tables.topics.truncate(end);',
    '',
  ],
  'a truncation drops the last change that should stay': [
    TOPIC_TABLE,
    'change.end <= end',
    'change.end < end',
  ],
  'a truncation rewinds the producers to the start of the segment': [
    'src/storage/log/truncate.ts',
    '() => tablesAt(parts, end)',
    '() => tablesAt(parts, last.segment.base)',
  ],
  'a truncation keeps the runs of its segment': [
    'src/storage/log/segments/content.ts',
    'runs?.truncate(position, end);',
    '',
  ],
  'a restart takes all topics for committed': [
    RECOVERY,
    'tables.topics.advance(mark.values.commit);',
    'tables.topics.advance(scanned.offset);',
  ],
  "a restart takes the last segment's snapshot for committed": [
    RECOVERY,
    'if (last.base <= commit) return tables;',
    'if (commit >= 0) return tables;',
  ],
  'a restart does not replay the segment that holds the commit': [
    'src/storage/log/partitions/saved-tables.ts',
    'log.segments.indexOf(holder), -1)',
    'log.segments.indexOf(holder) + 1, -1)',
  ],
  'a reset leaves the segment without the offsets of its topics': [
    'src/storage/log/segments/content.ts',
    'startRuns(segment, snapshot.topics);',
    '',
  ],
  'a truncation keeps the end of the default topic': [
    'src/storage/log/tables/topics.ts',
    '    this.#end = end;\n',
    '',
  ],
};

/** Activity does not postpone expiry. */
const EXPIRY: Faults = {
  "a producer's batch does not postpone its expiry": [
    PRODUCERS,
    'timestampMs: maxTimestampMs,',
    'timestampMs: former?.timestampMs ?? maxTimestampMs,',
  ],
  'a producer that writes again keeps its place in the queue': [
    PRODUCERS,
    'if (place === this.#newest) return;',
    'if (place) return;',
  ],
  'a commit does not mark its group as used': [
    GROUP_TABLE,
    'if (entry.idleSinceMs !== null) entry.idleSinceMs = timeMs;',
    'if (entry.idleSinceMs === 0) entry.idleSinceMs = timeMs;',
  ],
  'a group with a member counts as idle': [
    GROUP_TABLE,
    'membership.members.length > 0 ? null : timeMs',
    'timeMs',
  ],
  'a snapshot loses since when a group is idle': [
    GROUP_TABLE,
    'entry.idleSinceMs = idleSinceMs;',
    'entry.idleSinceMs = idleSinceMs && 0;',
  ],
  'a read does not mark its group as used': [
    'src/storage/groups/coordinator.ts',
    '- sinceMs < GROUP_RENEWAL_MS',
    '- sinceMs < 1000 * GROUP_RENEWAL_MS',
  ],
};

export const SERVICE_MUTANTS: Readonly<Record<string, SourceMutant>> = Object.fromEntries(
  Object.entries({ ...WRONG_OFFSET, ...TOO_EARLY, ...WRONG_POSITION, ...EXPIRY }).map(
    ([name, [file, find, replace]]) => [
      name,
      { file, find, replace, killedBy: { mode: 'service', seeds: SERVICE_SEEDS } },
    ],
  ),
);
