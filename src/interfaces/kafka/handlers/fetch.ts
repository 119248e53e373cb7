// Serves committed batches: those of Kafka's producers as they were sent, others as common/batch/whole.ts says. If there are too few, it waits for the next commits.
//
// Versions: Fetch 4-18.
// Deviations from Kafka:
//   - There are no fetch sessions, and no transactions: both isolation levels read the same.
//   - A response ends with the batch that takes it to 1 MiB, or up to 4 MiB for thousands of partitions.
//   - A request waits for 30 s at most, and not for more than 64 KiB.
//   - A request for thousands of partitions waits for 5 s at most, and lets records gather: see ../wide-fetch.ts.
//   - Followers serve only clients that name a rack. The leader sends those to any follower that has their
//     offset.

import { setTimeout as sleep } from 'node:timers/promises';
import {
  batchesOf,
  changesForConsumers,
  clearOddTopic,
  emptyBatchBelow,
  endOffsetOf,
  wholeBatches,
} from '../../../common/batch/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import { unpooled } from '../../../common/lib/buffers.ts';
import { linked } from '../../../common/lib/linked.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { eachInSteps, filterInTurns, inTurns } from '../../../common/lib/turns.ts';
import type { PartitionLog, RecordSource } from '../../../storage/operations/index.ts';
import { batchBytesOf } from '../batch-limits.ts';
import { CommitWatch } from '../commit-watch.ts';
import { errorCodeOf, KAFKA_ERRORS } from '../errors.ts';
import type { ReadAhead } from '../read-ahead.ts';
import type { Handlers, KafkaContext } from '../types.ts';
import { gatherMsOf, waitMsOf } from '../wide-fetch.ts';
import type { FetchAnswer } from '../wire/fetch-parts.ts';
import type { RequestOf } from '../wire/schema.ts';
import { Asked, isReadable, type Readable, responseBytes, type Wanted } from './fetch-partitions.ts';
import { currentLeader, mapPartitions, nodeEndpoints } from './partition.ts';

/**
 * A response that waits for more records keeps those that it has in memory. At this size it is sent, even if
 * the client would wait longer.
 */
const MAX_WAITING_BYTES = 64 * 1024;
/** Once reads of the bucket have taken this long, further ones are left to the next request. A silent bucket takes longer for one. */
const BUCKET_MS = 200;
/** How long the records of other partitions wait for a read of the bucket. */
const BEHIND_BUCKET_MS = 500;
/** A response may have thousands of such pieces, each of which would keep the larger buffer that it is a part of. */
const COPIED_MAX_BYTES = 4096;
/**
 * A read of the volume takes several turns of the event loop, however short it is. So if many partitions have a few records each,
 * their reads overlap.
 */
const MANY_BEHIND = 64;
const READS_AHEAD = 8;
const SHORT_READ_RECORDS = 256;
const SHORT_READ_BYTES = 64 * 1024;
/** Older clients do not know KAFKA_STORAGE_ERROR, and would give up. */
const STORAGE_ERROR_SINCE = 6;

/** Stands for a read that has found only lines which the client may not see. */
const HIDDEN: readonly Buffer[] = [];

export const fetchHandlers = {
  async Fetch(request, context) {
    const { idle } = context;
    const startMs = performance.now();
    const gatherMs = idle ? gatherMsOf(request.maxWaitMs, idle.namedCount, startMs - idle.caughtUpMs) : 0;
    if (gatherMs > 0) await sleep(gatherMs, null, { signal: context.signal }).catch(() => {});
    const asked = new Asked(request, context);
    const { all, topics } = asked;
    await asked.add(request.topics);
    await asked.addNoLongerIdle();
    const waitMs = waitMsOf(request.maxWaitMs, idle?.namedCount ?? all.length);
    await read(asked, request, startMs + waitMs, context);
    // Only the first partition with records is sure to get the same share of the next response.
    const first = all.filter(isReadable).find(({ sizeBytes }) => sizeBytes > 0);
    if (idle && first && all.every(({ next, knownCommit }) => next >= knownCommit))
      idle.caughtUpMs = performance.now();
    if (first && mayReadAhead(first, context.limits) && first.sizeBytes > first.maxBytes / 2)
      context.readAhead.begin(first.log, first.next, first.maxBytes);
    // There are no fetch sessions: with session 0 clients name their partitions in every request.
    return {
      errorCode: 0,
      sessionId: 0,
      responses: await mapPartitions(
        topics,
        (_, one) => answerOf(one, context),
        ({ topic, topicId }, partitions) => ({ topic, topicId, partitions }),
      ),
      nodeEndpoints: nodeEndpoints(
        all.map(({ errorCode }) => errorCode),
        context,
      ),
    };
  },
} satisfies Partial<Handlers>;

const isDeleted = ({ topicId }: PartitionLog, service: KafkaContext['service']): boolean =>
  service.topics.find({ id: topicId }) === undefined;

function answerOf(wanted: Wanted, context: KafkaContext): FetchAnswer {
  const { index, log, preferredReadReplica, records } = wanted;
  // A topic that was deleted during the read has no offsets to report.
  const isGone = log !== null && isDeleted(log, context.service);
  const errorCode =
    wanted.errorCode || (isGone ? KAFKA_ERRORS.UNKNOWN_TOPIC_OR_PARTITION : KAFKA_ERRORS.NONE);
  const { first, commit } = log?.offsets ?? { first: -1, commit: -1 };
  return {
    partitionIndex: index,
    highWatermark: commit,
    lastStableOffset: commit,
    logStartOffset: first,
    abortedTransactions: [],
    currentLeader: currentLeader(errorCode, context),
    errorCode:
      errorCode === KAFKA_ERRORS.KAFKA_STORAGE_ERROR && context.version < STORAGE_ERROR_SINCE
        ? KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER
        : errorCode,
    records: errorCode === 0 ? records : [],
    preferredReadReplica: preferredReadReplica ?? -1,
  };
}

/**
 * Reads at least `minBytes` in all, or less if they are not committed in time. Waits if an offset is not committed yet, because after
 * an error clients would lose their position in the log.
 */
async function read(
  asked: Asked,
  request: Pick<RequestOf<'Fetch'>, 'minBytes' | 'maxBytes'>,
  deadlineMs: number,
  context: KafkaContext,
): Promise<void> {
  const { signal, hold, limits, service } = context;
  const maxBytes = responseBytes(request.maxBytes, context.idle?.namedCount);
  const enoughBytes = Math.min(request.minBytes, MAX_WAITING_BYTES);
  const partitions = asked.readable;
  const response: Filling = { partitions, maxBytes, allowedBytes: request.maxBytes, sizeBytes: 0 };
  if (partitions.length === 0 && !context.idle) return;
  const watch = new CommitWatch<Readable>();
  context.idle?.onDue(() => watch.interrupt());
  try {
    for (let due = partitions; ;) {
      // A reader that is catching up never waits for records, so it would block the event loop.
      if (loopShare.spent()) await loopShare.turn();
      const behind = await filterInTurns(due, isBehind);
      const need = await needOf(behind, maxBytes - response.sizeBytes, limits);
      if (behind.length > 0 && !(await hold(response.sizeBytes + need.sizeBytes, need.source))) return;
      const spareBytes = await fill(response, behind, need, context);
      const { sizeBytes } = response;
      const isFull = spareBytes > 0 || sizeBytes >= maxBytes;
      const isOver = isFull || behind.some((one) => one.errorCode !== 0 || one.sizeBytes >= one.maxBytes);
      if (isOver || sizeBytes >= enoughBytes || asked.isUrgent || performance.now() >= deadlineMs)
        return void (await hold(sizeBytes + spareBytes, need.source));
      await hold(0, need.source);
      await watch.add(due);
      const woken = await watch.due(deadlineMs - performance.now(), signal);
      if (woken === null) return;
      due = woken.concat(await asked.addNoLongerIdle());
      if (due.some(({ log }) => isDeleted(log, service))) return;
    }
  } finally {
    await watch.close();
  }
}

/** A response while its records are read. Its limits mean the same as those of `Wanted`. */
interface Filling extends Pick<Wanted, 'maxBytes' | 'allowedBytes' | 'sizeBytes'> {
  readonly partitions: readonly Readable[];
}

/** Adds what is committed in `behind`. Returns the bytes that were read, but left out because the client's limits had no room for them. */
async function fill(
  response: Filling,
  behind: readonly Readable[],
  { recent }: Need,
  context: KafkaContext,
): Promise<number> {
  const { readAhead, service, idle } = context;
  const { partitions, maxBytes, allowedBytes } = response;
  let spareBytes = 0;
  let bucketMs = 0;
  const isShort = (one: Readable): boolean =>
    behind.length >= MANY_BEHIND && !recent.has(one) && isShortRead(one, context.limits);
  for (const [at, one] of behind.entries()) {
    const { sizeBytes } = response;
    if (sizeBytes + spareBytes >= maxBytes) break;
    if (behind.length > 1 && loopShare.spent()) await loopShare.turn();
    const isOld = isInBucket(one);
    if (isOld && bucketMs >= BUCKET_MS) continue;
    const startMs = performance.now();
    const before = one.sizeBytes;
    const wantedBytes = isShort(one) ? SHORT_READ_BYTES : (recent.get(one) ?? Infinity);
    const readBytes = Math.min(one.maxBytes - before, maxBytes - sizeBytes, wantedBytes);
    const { commit } = one.log.offsets;
    const reading = readOne(one, readBytes, readAhead);
    const later = behind[at + READS_AHEAD];
    if (later && isShort(later) && maxBytes - sizeBytes > 2 * SHORT_READ_BYTES)
      readAhead.begin(later.log, later.next, SHORT_READ_BYTES);
    const found = await (isOld && (partitions.length > 1 || idle)
      ? unlessOthersWait(reading, partitions, context)
      : reading);
    if (typeof found === 'number') one.errorCode = found;
    const roomBytes = Math.min(one.allowedBytes - before, allowedBytes - sizeBytes);
    if (found === HIDDEN) add(one, [emptyBatchBelow(commit, service.cluster.epoch)], Infinity, true);
    else if (typeof found !== 'number') spareBytes += add(one, found, roomBytes, sizeBytes === 0);
    response.sizeBytes += one.sizeBytes - before;
    if (isOld) bucketMs += performance.now() - startMs;
  }
  return spareBytes;
}

const isBehind = ({ next, log }: Readable): boolean => next < log.offsets.commit;
const isInBucket = ({ next, log }: Readable): boolean => next < log.localFirst && next >= log.offsets.first;

/** What is read ahead counts towards no limit, so its batches must be small. */
const mayReadAhead = ({ log }: Readable, limits: KafkaContext['limits']): boolean =>
  batchBytesOf(log.settings, limits) <= limits.batchBytes;

const isShortRead = (one: Readable, limits: KafkaContext['limits']): boolean =>
  one.knownCommit - one.next <= SHORT_READ_RECORDS &&
  one.maxBytes - one.sizeBytes >= SHORT_READ_BYTES &&
  !isInBucket(one) &&
  mayReadAhead(one, limits);

/** The memory for reading some partitions, and the slowest of their sources. */
interface Need {
  readonly sizeBytes: number;
  readonly source: RecordSource;
  /** The sizes of new records. */
  readonly recent: ReadonlyMap<Readable, number>;
}

async function needOf(
  partitions: readonly Readable[],
  maxBytes: number,
  limits: KafkaContext['limits'],
): Promise<Need> {
  const recent = new Map<Readable, number>();
  let recentBytes = 0;
  let batchBytes = 0;
  let source: RecordSource = 'memory';
  const count = (one: Readable): void => {
    batchBytes = Math.max(batchBytes, batchBytesOf(one.log.settings, limits));
    if (isInBucket(one)) source = 'bucket';
    if (source !== 'memory') return;
    const sizeBytes = one.log.recentBytes(one.next, Math.min(one.maxBytes - one.sizeBytes, maxBytes));
    if (sizeBytes === null) source = 'volume';
    else recent.set(one, sizeBytes);
    recentBytes += sizeBytes ?? 0;
  };
  await inTurns(eachInSteps(partitions, count));
  // A batch is read whole, however little the client asks for.
  const mostBytes = maxBytes + batchBytes;
  return { sizeBytes: source === 'memory' ? Math.min(recentBytes, mostBytes) : mostBytes, source, recent };
}

/**
 * Gives up a slow read of the bucket if other partitions of the request have records. Its block still reaches the cache, where the next
 * request finds it.
 */
async function unlessOthersWait(
  reading: ReturnType<typeof readOne>,
  partitions: readonly Readable[],
  { signal, idle }: KafkaContext,
): ReturnType<typeof readOne> {
  const done = linked([signal]);
  const isWaiting = (one: Readable): boolean => (one.sizeBytes > 0 || isBehind(one)) && !isInBucket(one);
  const othersWait = async (): Promise<readonly Buffer[]> => {
    for (;;) {
      await sleep(BEHIND_BUCKET_MS, null, { signal: done.signal });
      if (idle?.hasDue || (await filterInTurns(partitions, isWaiting)).length > 0) return [];
    }
  };
  try {
    return await Promise.race([reading, othersWait().catch(() => reading)]);
  } finally {
    done.abort(null);
    done.release();
  }
}

/** What is committed now: at least one batch, and about `maxBytes`. Or else an error code. */
async function readOne(
  partition: Readable,
  maxBytes: number,
  readAhead: ReadAhead,
): Promise<readonly Buffer[] | number> {
  try {
    const stored = await readAhead.read(partition.log, partition.next, maxBytes);
    if (stored.length === 0 && partition.log.sinceMs !== undefined) return HIDDEN;
    return await wholeBatches(stored, partition.next, maxBytes, changesForConsumers);
  } catch (error) {
    if (!(error instanceof LoggerError)) throw error;
    return errorCodeOf(error);
  }
}

/** Adds the batches that fit `roomBytes`, and the first one of a response in any case (KIP-74). Returns the size of the others. */
function add(partition: Readable, found: readonly Buffer[], roomBytes: number, isFirst: boolean): number {
  const foundBytes = found.reduce((sum, { length }) => sum + length, 0);
  const pieces =
    foundBytes <= roomBytes
      ? found
      : found.flatMap((buffer) => Array.from(batchesOf(buffer), ({ bytes }) => bytes));
  let addedBytes = 0;
  for (const batches of pieces) {
    if (addedBytes + batches.length > roomBytes && !(isFirst && addedBytes === 0)) break;
    // Only the default topic's batches are shared with the log, and its number is 0.
    clearOddTopic(batches);
    partition.records.push(isFirst || batches.length > COPIED_MAX_BYTES ? batches : unpooled(batches));
    partition.next = endOffsetOf(batches);
    addedBytes += batches.length;
  }
  partition.sizeBytes += addedBytes;
  return foundBytes - addedBytes;
}
