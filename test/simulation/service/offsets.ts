// Questions for an offset: by time, at the ends of a topic, and at the end of an epoch.

import { binarySearch } from '../../../src/common/lib/binary-search.ts';
import { KAFKA_ERRORS } from '../../../src/interfaces/kafka/errors.ts';
import { endIn } from '../model.ts';
import { type Question, Unanswered, type Visit } from './visit.ts';

/** Kafka's special timestamps. */
const LATEST = -1;
const EARLIEST = -2;
const MAX_TIMESTAMP = -3;

/** About the time of some batch of any topic, or later than all. */
function someTime({ random, checker, before }: Visit): number {
  const batches = checker.ledger.batchesFrom(random.chance(0.1) ? 0 : before.first.at);
  if (batches.length === 0 || random.chance(0.2)) return Number.MAX_SAFE_INTEGER;
  const { timestampMs } = random.chance(0.3) ? batches.at(-1)! : random.pick(batches);
  return Math.max(0, timestampMs + random.whole(-1, 1));
}

/** The lowest and the highest right offset for a time: of the first such record that is kept, but the commit at most. */
function rangeAt(visit: Visit, timestampMs: number): readonly [number, number] {
  const batches = visit.checker.ledger.batchesOf(visit.topic.id);
  const found = batches[binarySearch(batches.length, (at) => batches[at]!.timestampMs >= timestampMs)];
  const [first, [known, newest]] = [visit.range('first'), visit.range('commit')];
  const commit = [Math.max(known, visit.inherited), newest] as const;
  const bound = (side: 0 | 1): number =>
    Math.min(Math.max(found?.offset ?? Infinity, first[side]), commit[side]);
  return [bound(0), bound(1)];
}

export const offsetAt: Question = async (visit) => {
  const timestampMs = someTime(visit);
  const offset = await visit.front.service.topics
    .named(visit.topic.name)
    .partition(visit.topic.index)
    .offsetAt(timestampMs);
  const [low, high] = rangeAt(visit, timestampMs);
  visit.require(
    offset >= low && offset <= high,
    `time ${timestampMs} is at ${offset}, not ${low} to ${high}`,
  );
};

async function list(visit: Visit, timestamp: number) {
  const partitions = [{ partitionIndex: visit.topic.index, currentLeaderEpoch: -1, timestamp }];
  const { topics } = await visit.front.kafka('ListOffsets', {
    topics: [{ name: visit.topic.name, partitions }],
  });
  const { errorCode, ...listed } = topics[0]!.partitions[0]!;
  const isOvertaken = visit.now.first !== visit.before.first;
  if (errorCode === KAFKA_ERRORS.OFFSET_OUT_OF_RANGE && isOvertaken) throw new Unanswered('retention');
  visit.requireNoError(errorCode);
  return { ...listed, offset: listed.offset ?? -1 };
}

function requireRecord(visit: Visit, { offset, timestamp, leaderEpoch }: Awaited<ReturnType<typeof list>>) {
  const batch = visit.checker.ledger.holding(visit.topic.id, offset);
  const isSame = batch?.timestampMs === timestamp && batch?.epoch === leaderEpoch;
  visit.require(isSame, `ListOffsets has record ${offset} with time ${timestamp} and epoch ${leaderEpoch}`);
}

export const earliest: Question = async (visit) =>
  visit.requireOffset('the earliest offset', (await list(visit, EARLIEST)).offset, 'first');

export const latest: Question = async (visit) => {
  const { offset } = await list(visit, LATEST);
  visit.requireOffset('the latest offset', offset, 'commit');
  const { inherited } = visit;
  visit.require(offset >= inherited, `the latest offset went back from ${inherited} to ${offset}`);
};

export const newest: Question = async (visit) => {
  const listed = await list(visit, MAX_TIMESTAMP);
  if (listed.offset < 0)
    return visit.require(visit.range('commit')[0] <= visit.range('first')[1], 'there is no newest record');
  if (visit.hasCreateTime) {
    // As in Kafka, it is the first of the records with the highest time.
    const known = visit.checker.ledger.holding(
      visit.topic.id,
      Math.max(visit.range('commit')[0], visit.inherited) - 1,
    );
    const isNewest =
      (listed.timestamp ?? -1) >= (known?.timestampMs ?? 0) && listed.offset < visit.range('commit')[1];
    visit.require(isNewest, `record ${listed.offset} is said to be the newest`);
    return requireRecord(visit, listed);
  }
  visit.requireOffset('the end of the newest record', listed.offset + 1, 'commit');
  visit.require(listed.offset + 1 >= visit.inherited, `the newest record went back to ${listed.offset}`);
  requireRecord(visit, listed);
};

export const listByTime: Question = async (visit) => {
  const timestampMs = someTime(visit);
  const listed = await list(visit, timestampMs);
  const [low, high] = rangeAt(visit, timestampMs);
  const { offset } = listed;
  const isRight = offset < 0 ? high >= visit.range('commit')[0] : offset >= low && offset <= high;
  visit.require(isRight, `ListOffsets has time ${timestampMs} at ${offset}, not ${low} to ${high}`);
  if (offset >= 0) requireRecord(visit, listed);
};

/** The last epoch ends where the log ends, committed or not. */
export const endOfEpoch: Question = async (visit) => {
  const { random, before, topic } = visit;
  const at = random.whole(0, before.epochs.length - 1);
  const [asked, next] = [before.epochs[at], before.epochs[at + 1]];
  if (!asked) return;
  const partitions = [{ partition: topic.index, currentLeaderEpoch: -1, leaderEpoch: asked.epoch }];
  const { topics } = await visit.front.kafka('OffsetForLeaderEpoch', {
    topics: [{ topic: topic.name, partitions }],
  });
  const { errorCode, leaderEpoch, endOffset = -1 } = topics[0]!.partitions[0]!;
  visit.requireNoError(errorCode);
  visit.require(leaderEpoch === asked.epoch, `epoch ${asked.epoch} is said to be ${leaderEpoch}`);
  if (!next) return visit.requireOffset('the end of the last epoch', endOffset, 'end');
  const low = endIn(before.at(next.start), topic.id);
  const isRight = endOffset >= low && endOffset <= Math.max(low, visit.range('first')[1]);
  visit.require(isRight || !visit.isSteady, `epoch ${asked.epoch} ends at ${endOffset} instead of ${low}`);
};
