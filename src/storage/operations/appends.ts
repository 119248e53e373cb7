// Appends records as the leader: sets the time of their batch, proposes it to the driver and
// waits until it is committed. The time never goes back, even if the clock does.

import {
  contentCrc,
  createTimeRange,
  hasCreateTime,
  isCompressed,
  keyedRecordsOf,
  stampTime,
  topicOf,
} from '../../common/batch/index.ts';
import type { AppendResult } from '../../common/contract/index.ts';
import { LoggerError } from '../../common/errors.ts';
import type { Clock } from '../../common/lib/clock.ts';
import { atOnce } from '../../common/lib/turns.ts';
import {
  type Command,
  encodeCommands,
  encodePack,
  FORMAT_MIN,
  type Log,
  levelOfCommands,
  raiseTo,
  type TopicSettings,
} from '../log/index.ts';
import type { ReplicatedLog } from './replicated-log.ts';
import type { AddressedBatch, OfferedBatch } from './types.ts';

export interface AppendsParts {
  readonly log: Pick<Log, 'lastTimestampMs' | 'tables' | 'judge'>;
  /** Why the log cannot rise to this format level; null if it can, or has. */
  readonly formatObstacle: (level: number) => string | null;
  readonly replicated: Pick<ReplicatedLog, 'propose' | 'proposeAll' | 'time'>;
  /** The error for an append to the partition with this number while too much is kept; otherwise null. */
  readonly lackOfRoom: (number: number, isTombstones: boolean) => LoggerError | null;
  readonly clock: Pick<Clock, 'after'>;
  readonly limits: { readonly appendTimeoutMs: number };
  /** Called after each committed append of a client. */
  readonly onAppended: (records: number, bytes: number) => void;
}

export class Appends {
  readonly #parts: AppendsParts;
  #lastTimestampMs = 0;
  #isClosed = false;

  constructor(parts: AppendsParts) {
    this.#parts = parts;
  }

  /** From now on only commands and packs are appended. */
  close(): void {
    this.#isClosed = true;
  }

  /** Appends a batch that a client has encoded. Only its time and the number of its partition are set here. */
  appendBatch(batch: OfferedBatch, number: number, settings: TopicSettings): Promise<AppendResult> {
    stampTime(batch.bytes, this.#time(), number, settings.timestampType === 'CreateTime');
    return this.#propose(batch, settings);
  }

  /** Implements `Topics.appendAll`. */
  async appendAll(batches: readonly AddressedBatch[]): Promise<AppendResult> {
    if (this.#isClosed) throw new LoggerError('shutting-down');
    const timeMs = this.#time();
    for (const { batch, number, settings } of batches) {
      stampTime(batch.bytes, timeMs, number, settings.timestampType === 'CreateTime');
      const refusal = this.#refusalOf(batch, settings, false);
      if (refusal !== null) throw refusal;
    }
    const proposed = this.#parts.replicated.proposeAll(batches.map(({ batch }) => batch.bytes));
    const result = await this.#withinDeadline(proposed);
    for (const { batch } of batches) this.#parts.onAppended(batch.count, batch.bytes.length);
    return result;
  }

  /** False while appends to the partition with this number are refused because it keeps too much. */
  hasRoomIn(number: number): boolean {
    return this.#parts.lackOfRoom(number, false) === null;
  }

  /** Returns the format level that the commands need. Throws topics-unsupported if the log cannot rise to it. */
  requireLevelOf(...commands: readonly Command[]): number {
    const level = Math.max(FORMAT_MIN, levelOfCommands(commands));
    const obstacle = this.#parts.formatObstacle(level);
    if (obstacle !== null) throw new LoggerError('topics-unsupported', obstacle);
    return level;
  }

  /** Appends commands that change the topics or the consumer groups, as one batch. */
  async command(...commands: readonly Command[]): Promise<void> {
    const level = this.requireLevelOf(...commands);
    await this.#proposeAtLevel(level, commands.length, (timeMs) => encodeCommands(commands, timeMs));
  }

  /** Appends a pack of these batches. */
  async pack(pack: NonNullable<Command['pack']>, batches: Buffer): Promise<void> {
    await this.#proposeAtLevel(FORMAT_MIN, 1, (timeMs) => encodePack(pack, batches, timeMs));
  }

  /** Raises the log to the level that this version writes. Records need not wait for that, because they are valid at every level. */
  async raiseFormat(): Promise<void> {
    const { log, replicated } = this.#parts;
    if (log.tables.atEnd.format >= FORMAT_MIN) return;
    const raise = encodeCommands([raiseTo(FORMAT_MIN)], this.#time());
    await this.#withinDeadline(replicated.propose(raise, 1, null));
  }

  /** Appends a batch of the internal topic. If the log is below `level`, the raise goes first, and the log takes both or neither. */
  #proposeAtLevel(level: number, count: number, encode: (timeMs: number) => Buffer): Promise<AppendResult> {
    const { log, replicated } = this.#parts;
    const timeMs = this.#time();
    return this.#withinDeadline(
      log.tables.atEnd.format >= level
        ? replicated.propose(encode(timeMs), count, null)
        : replicated.proposeAll([encodeCommands([raiseTo(level)], timeMs), encode(timeMs)]),
    );
  }

  #time(): number {
    const nowMs = this.#parts.replicated.time.now();
    this.#lastTimestampMs = Math.max(nowMs, this.#parts.log.lastTimestampMs, this.#lastTimestampMs);
    return this.#lastTimestampMs;
  }

  async #propose(offered: OfferedBatch, settings: TopicSettings): Promise<AppendResult> {
    if (this.#isClosed) throw new LoggerError('shutting-down');
    const { bytes: batch, count, producer } = offered;
    const isTombstones = settings.compacts && hasOnlyTombstones(offered);
    const refusal = this.#refusalOf(offered, settings, isTombstones);
    if (refusal !== null && !this.#isRepeat(offered)) throw refusal;
    const settled = this.#parts.replicated.propose(batch, count, producer, isTombstones);
    const result = await this.#withinDeadline(settled);
    this.#parts.onAppended(count, batch.length);
    return result;
  }

  #refusalOf(offered: OfferedBatch, settings: TopicSettings, isTombstones: boolean): LoggerError | null {
    return (
      refusalOf(offered, settings) ??
      timeRefusalOf(offered, settings, this.#lastTimestampMs) ??
      this.#parts.lackOfRoom(topicOf(offered.bytes), isTombstones)
    );
  }

  /** A batch that was stored before the settings changed must not be called refused when its producer repeats it. */
  #isRepeat({ bytes, count, producer }: OfferedBatch): boolean {
    const verdict = producer && this.#parts.log.judge(producer, count, contentCrc(bytes), topicOf(bytes));
    return verdict?.kind === 'repeat';
  }

  /** The append continues after the deadline and may still be committed, so its outcome is unknown. */
  #withinDeadline(settled: Promise<AppendResult>): Promise<AppendResult> {
    const { clock, limits } = this.#parts;
    return new Promise((resolve, reject) => {
      const cancel = clock.after(limits.appendTimeoutMs, () => {
        const text = `not committed within ${limits.appendTimeoutMs} ms`;
        reject(new LoggerError('outcome-unknown', text, { cause: new DOMException(text, 'TimeoutError') }));
      });
      settled.then(resolve, reject);
      settled.then(cancel, cancel);
    });
  }
}

/** Why the settings of its topic do not allow a batch; null if they do. */
function refusalOf(
  batch: OfferedBatch,
  { maxMessageBytes: limitBytes, compacts, timestampType }: TopicSettings,
): LoggerError | null {
  if (batch.needsCreateTime && timestampType !== 'CreateTime')
    return new LoggerError(
      'invalid-timestamp',
      'the topic would discard createTime: omit it, or give the topic the setting message.timestamp.type=CreateTime',
    );
  const { length } = batch.bytes;
  if (limitBytes !== null && length > limitBytes)
    return new LoggerError(
      'record-too-large',
      `the records have ${length} bytes as one batch, but max.message.bytes of the topic is ${limitBytes}`,
      { extra: { limitBytes } },
    );
  return compacts && !hasKeys(batch)
    ? new LoggerError('key-required', 'the topic has cleanup.policy=compact, so every record needs a key')
    : null;
}

function timeRefusalOf(
  { bytes, createTimes }: OfferedBatch,
  { timestampLimits }: TopicSettings,
  nowMs: number,
): LoggerError | null {
  if (timestampLimits === null || !hasCreateTime(bytes)) return null;
  // A compressed batch has no `createTimes` only if the limits were set while it arrived.
  const times = createTimes ?? (isCompressed(bytes) ? null : atOnce(createTimeRange(bytes)));
  const minMs = Math.max(Number.MIN_SAFE_INTEGER, nowMs - timestampLimits.beforeMs);
  const maxMs = Math.min(Number.MAX_SAFE_INTEGER, nowMs + timestampLimits.afterMs);
  if (times === null || (times.minMs >= minMs && times.maxMs <= maxMs)) return null;
  const [timeMs, side] = times.minMs < minMs ? [times.minMs, 'before'] : [times.maxMs, 'after'];
  return new LoggerError(
    'invalid-timestamp',
    `the time ${timeMs} is further ${side} ${nowMs} than message.timestamp.${side}.max.ms of the topic allows`,
    { extra: { minMs, maxMs } },
  );
}

function hasKeys({ bytes, isKeyed }: OfferedBatch): boolean {
  if (isKeyed || isCompressed(bytes)) return isKeyed === true;
  for (const { key } of keyedRecordsOf(bytes)) if (key === null) return false;
  return true;
}

function hasOnlyTombstones({ bytes, isTombstones }: OfferedBatch): boolean {
  if (isTombstones || isCompressed(bytes)) return isTombstones === true;
  for (const { isTombstone } of keyedRecordsOf(bytes)) if (!isTombstone) return false;
  return true;
}
