// Reads through the service and through Fetch. Whatever is served must be committed, at its offset in its topic, without holes.
import { recordsOf } from '../../../src/common/batch/index.ts';
import { LoggerError } from '../../../src/common/errors.ts';
import { KAFKA_ERRORS } from '../../../src/interfaces/kafka/errors.ts';
import type { ResponseOf } from '../../../src/interfaces/kafka/wire/schema.ts';
import { show } from '../checker.ts';
import { DEFAULT, endIn, type ModelTopic, topicIn } from '../model.ts';
import { describe } from '../watched-log.ts';
import { outcomeOf, type Question, type Visit } from './visit.ts';

const READ_MAX_BYTES = 6000;
const WAIT_MAX_MS = 300;
const ALL_BYTES = 1 << 20;

/** Mostly an offset that can be read; else one at or next to a boundary. */
function offsetIn(visit: Visit, topic: ModelTopic): number {
  const { random, before } = visit;
  const { id } = topic;
  // A leader that was replaced lacks it.
  if (visit.since > before.end.at && random.chance(0.5)) return visit.acknowledged(topic);
  const [first, commit, end] = [before.first, before.commit, before.end].map((state) => endIn(state, id));
  if (random.chance(0.5)) return random.whole(first!, commit!);
  return Math.max(0, random.pick([first!, commit!, commit!, end!]) + random.whole(-1, 1));
}

/** Resolves with the offset at which to continue. */
export async function readFrom(visit: Visit, offset: number): Promise<number> {
  const { random, checker, front, topic } = visit;
  const limits = { maxRecords: random.whole(1, 40), maxBytes: random.whole(1, READ_MAX_BYTES) };
  const wasLeader = front.isLeader;
  const request = () => front.service.topics.named(topic.name).partition(topic.index).read(offset, limits);
  const read = await outcomeOf(request, 'offset-gone', 'offset-out-of-range');
  if (read instanceof LoggerError) {
    const isGone = read.code === 'offset-gone';
    const reached = wasLeader ? visit.acknowledged() : visit.range('commit')[0];
    const isRight = isGone ? offset < visit.range('first')[1] : offset > reached;
    visit.require(isRight, `a read at ${offset} ended with ${read.code}`);
    visit.requireOffset(`first in ${read.code}`, read.extra?.first, 'first');
    if (!isGone) visit.requireOffset(`commit in ${read.code}`, read.extra?.commit, 'commit');
    return offset;
  }
  const { batches, commit, next } = read;
  const records = [...recordsOf(batches, offset, next)];
  visit.requireOffset('the commit', commit, 'commit');
  visit.require(offset >= visit.range('first')[0], `deleted offset ${offset} was read`);
  const isComplete =
    next === offset + records.length && next <= commit && (next > offset || offset === commit);
  visit.require(isComplete, `${records.length} records at ${offset}, next ${next}, commit ${commit}`);
  for (const [index, { offset: at, value, epoch, timestampMs }] of records.entries()) {
    const batch = checker.ledger.holding(topic.id, offset + index);
    const expected = batch && checker.sent.get(batch.crc)?.[at - batch.offset];
    const isSame = String(value) === expected && epoch === batch?.epoch && timestampMs === batch.timestampMs;
    visit.require(isSame && at === offset + index, `it read ${String(value).slice(0, 20)} at ${at}`);
  }
  return next;
}

export const read: Question = async (visit) => void (await readFrom(visit, offsetIn(visit, visit.topic)));

/** A wait that a timer of the logger's process ends. `commit` is what was committed then. */
function patience(visit: Visit) {
  const ending = new AbortController();
  const wait = { signal: ending.signal, commit: visit.before.commit };
  visit.front.after(visit.random.skewed(1, WAIT_MAX_MS), () => {
    wait.commit = visit.now.commit;
    ending.abort();
  });
  return wait;
}

export const waitForCommit: Question = async (visit) => {
  const { front, topic } = visit;
  const offset = offsetIn(visit, topic);
  const wait = patience(visit);
  if (
    await front.service.topics.named(topic.name).partition(topic.index).waitForCommit(offset, wait.signal)
  ) {
    const isReached = visit.range('commit')[1] > offset || visit.isGone();
    return visit.require(isReached, `a reader at ${offset} was woken before the commit`);
  }
  const wasDeleted = topicIn(visit.before.commit, topic.id) && !topicIn(wait.commit, topic.id);
  const isMissed = endIn(wait.commit, topic.id) > offset || wasDeleted;
  visit.require(wait.signal.aborted && !isMissed, `a reader at ${offset} was not woken`);
};

type Fetched = ResponseOf<'Fetch'>['responses'][number]['partitions'][number];

interface Wanted {
  readonly topic: ModelTopic;
  readonly offset: number;
}

/** Resolves with the offset at which to continue in the first topic. */
async function fetchFrom(
  visit: Visit,
  wanted: readonly Wanted[],
  partitionMaxBytes: number,
): Promise<number> {
  const { random, front } = visit;
  const wait = patience(visit);
  const waits = random.chance(0.5);
  const request = {
    maxWaitMs: waits ? 30_000 : 0,
    minBytes: random.pick([1, 1, 300]),
    maxBytes: ALL_BYTES,
    // Followers serve only clients that name a rack, and leaders send those to a follower.
    rackId: front.isLeader === random.chance(0.9) ? '' : 'rack',
    topics: wanted.map(({ topic, offset }) => ({
      topic: topic.name,
      topicId: '',
      partitions: [
        { partition: topic.index, currentLeaderEpoch: -1, fetchOffset: offset, partitionMaxBytes },
      ],
    })),
  };
  const wasLeader = front.isLeader;
  const { responses } = await front.kafka('Fetch', request, wait.signal);
  const answers = responses.map(({ partitions }) => partitions[0]!);
  const ends = wanted.map((one, at) => judgeFetched(visit, one, answers[at]!, wasLeader));
  const isEmpty = answers.every(
    ({ errorCode, preferredReadReplica = -1 }, at) =>
      errorCode === 0 && preferredReadReplica < 0 && ends[at] === wanted[at]!.offset,
  );
  if (isEmpty && waits) visit.require(wait.signal.aborted, 'Fetch did not wait for records');
  for (const { topic, offset } of isEmpty ? wanted : [])
    visit.require(endIn(wait.commit, topic.id) <= offset, `Fetch has nothing at ${offset} of ${topic.name}`);
  return ends[0]!;
}

/** Returns the offset after the batches. */
function judgeFetched(visit: Visit, { topic, offset }: Wanted, answer: Fetched, wasLeader: boolean): number {
  const { errorCode, highWatermark, lastStableOffset, logStartOffset, preferredReadReplica = -1 } = answer;
  const [first, end] = [visit.range('first', topic), visit.range('end', topic)];
  if (errorCode === KAFKA_ERRORS.OFFSET_OUT_OF_RANGE) {
    // A consumer gives up its position after this error, so it is wrong for records that are only not committed yet.
    visit.require(
      offset < first[1] || (wasLeader && offset > Math.max(end[0], visit.acknowledged(topic))),
      `${offset} is out of range for Fetch`,
    );
    return offset;
  }
  visit.requireNoError(errorCode, topic);
  visit.require(!wasLeader || offset <= end[1], `Fetch accepts ${offset}, which is beyond ${topic.name}`);
  visit.requireOffset('highWatermark', highWatermark, 'commit', topic);
  visit.requireOffset('lastStableOffset', lastStableOffset, 'commit', topic);
  visit.requireOffset('logStartOffset', logStartOffset, 'first', topic);
  // The leader forgets the end of a follower when it steps down or loses the connection, perhaps after it has chosen it.
  const followerEnd = visit.front.nodes[preferredReadReplica]?.end ?? null;
  if (followerEnd !== null) {
    const has = endIn(visit.now.at(followerEnd), topic.id);
    // A follower that retention has passed continues at the first offset.
    const isAble = Math.max(has, first[1]) >= offset || !topicIn(visit.now.end, topic.id);
    visit.require(isAble, `a consumer at ${offset} of ${topic.name} is sent to a follower that has ${has}`);
  }
  let next = offset;
  for (const batch of [answer.records ?? []].flat().flatMap((buffer) => describe(buffer))) {
    const known = visit.checker.ledger.holding(topic.id, next);
    // Fetch changes the attributes of other topics than the default one, and with them the CRC of the header.
    const isIntact =
      topic.id === DEFAULT.id ? known?.headerCrc === batch.headerCrc : known?.crc === batch.crc;
    const isSame = isIntact && known?.timestampMs === batch.timestampMs && known.epoch === batch.epoch;
    const isPlaced = known?.offset === batch.base && (batch.base === next || next === offset);
    visit.require(isSame && isPlaced, `Fetch served ${show(batch)} at ${next} of ${topic.name}`);
    next = batch.end;
  }
  visit.require(next === offset || next <= highWatermark, `Fetch served up to ${next} of ${highWatermark}`);
  return next;
}

/** A consumer of one or two topics. It may fetch again where the response ended, which was read ahead. */
export const fetch: Question = async (visit) => {
  const { random, before } = visit;
  const topics = [...new Set([visit.topic, random.pick([visit.topic, ...before.commit.topics])])];
  const maxBytes = random.whole(1, random.pick([300, READ_MAX_BYTES]));
  const wanted = topics.map((topic) => ({ topic, offset: offsetIn(visit, topic) }));
  const offset = await fetchFrom(visit, wanted, maxBytes);
  const again = visit.again();
  const { topic } = again;
  if (topic.id === visit.topic.id && random.chance(0.5))
    await fetchFrom(again, [{ topic, offset }], maxBytes);
};
