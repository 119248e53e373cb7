// An append on the leader: checked against the producer table (rule 9), stamped, appended, then awaited until it is committed. During a
// transfer, appends are held: they are refused if another logger takes over, which sends the clients there, and continue here if not.

import {
  contentCrc,
  type ProducerStamp,
  readHeader,
  SEQUENCE_MODULUS,
  stampBatch,
  topicOf,
} from '../../common/batch/index.ts';
import type { AppendResult } from '../../common/contract/index.ts';
import { type ErrorCode, LoggerError } from '../../common/errors.ts';
import type { Log, LogOffset } from '../../storage/log/index.ts';

/** Appends that may wait for the end of a transfer. */
const HELD_MAX = 10_000;

interface Held {
  readonly run: () => void;
  readonly reject: (error: LoggerError) => void;
}

export class Proposals {
  readonly #log: Log;
  readonly #appended: (end: LogOffset) => void;
  readonly #pending = new Pending();
  #held: Held[] = [];
  #holding = false;
  /** Null while this logger does not lead. */
  #epoch: number | null = null;
  #commit: LogOffset = 0;

  constructor(log: Log, appended: (end: LogOffset) => void) {
    this.#log = log;
    this.#appended = appended;
  }

  leading(epoch: number, commit: LogOffset): void {
    this.#epoch = epoch;
    this.#commit = commit;
  }

  committed(commit: LogOffset): void {
    this.#commit = commit;
    this.#pending.committed(commit);
  }

  /** Leadership has ended: the outcome of appended records is unknown, and held ones were never stored. */
  lost(): void {
    this.#epoch = null;
    this.#holding = false;
    this.#pending.unknown();
    const held = this.#held;
    this.#held = [];
    for (const { reject } of held) reject(notLeading());
  }

  /** Only a leader may release held appends. After the end of its leadership they must not reach the log, but be refused by `lost`. */
  hold(holding: boolean): void {
    this.#holding = holding;
    if (holding || this.#epoch === null) return;
    const held = this.#held;
    this.#held = [];
    for (const { run } of held) run();
  }

  propose(
    batch: Buffer,
    count: number,
    producer: ProducerStamp | null,
    isTombstones = false,
  ): Promise<AppendResult> {
    return this.#asLeader((epoch) => this.#append(batch, count, producer, isTombstones, epoch));
  }

  /** Implements `ReplicatedLog.proposeAll`. */
  proposeAll(batches: readonly Buffer[]): Promise<AppendResult> {
    return this.#asLeader((epoch) => this.#appendAll(batches, epoch));
  }

  #asLeader(append: (epoch: number) => Promise<AppendResult>): Promise<AppendResult> {
    if (this.#epoch === null) return Promise.reject(notLeading());
    if (!this.#holding) return append(this.#epoch);
    if (this.#held.length >= HELD_MAX) return Promise.reject(new LoggerError('overloaded'));
    return new Promise((resolve, reject) => {
      const run = (): void => resolve(this.#asLeader(append));
      this.#held.push({ run, reject });
    });
  }

  async #append(
    batch: Buffer,
    count: number,
    producer: ProducerStamp | null,
    isTombstones: boolean,
    epoch: number,
  ): Promise<AppendResult> {
    const topic = topicOf(batch);
    if (!this.#log.tables.atEnd.isOpen(topic)) return this.#refuseDeleted(epoch);
    if (producer) {
      const verdict = this.#log.judge(producer, count, contentCrc(batch), topic);
      if (verdict.kind === 'refused')
        throw withStoredOffset(this.#refusal(verdict.code, producer, topic), verdict.storedOffset);
      if (verdict.kind === 'repeat') {
        const end: LogOffset = verdict.offset + count;
        const result = { offset: verdict.topicOffset, count, epoch: verdict.epoch };
        return end <= this.#commit ? result : this.#pending.wait(end, result, true);
      }
    }
    const { end, tables } = this.#log;
    const result = { offset: tables.endOf(topic), count, epoch };
    stampBatch(batch, end, epoch);
    this.#log.append([batch], isTombstones ? 'tombstones' : 'proposed');
    const settled = this.#pending.wait(end + count, result, false);
    this.#appended(this.#log.end);
    return settled;
  }

  async #appendAll(batches: readonly Buffer[], epoch: number): Promise<AppendResult> {
    const { end: start, tables } = this.#log;
    if (!batches.every((batch) => tables.atEnd.isOpen(topicOf(batch)))) return this.#refuseDeleted(epoch);
    let end = start;
    for (const batch of batches) {
      stampBatch(batch, end, epoch);
      end += readHeader(batch, 0).count;
    }
    const result = { offset: tables.endOf(topicOf(batches[0] as Buffer)), count: end - start, epoch };
    // In one call, the log finds room for all or for none.
    this.#log.append(batches, 'proposed');
    const settled = this.#pending.wait(end, result, false);
    this.#appended(end);
    return settled;
  }

  /** Clients give up after unknown-topic, so it waits until the deletion is committed. */
  async #refuseDeleted(epoch: number): Promise<never> {
    const { end } = this.#log;
    if (end > this.#commit) await this.#pending.wait(end, { offset: 0, count: 0, epoch }, true);
    throw new LoggerError('unknown-topic');
  }

  #refusal(code: ErrorCode, { id, epoch, sequence }: ProducerStamp, topic: number): LoggerError {
    const known = this.#log.partition(this.#log.tables.placeOf(topic)).producer(id);
    if (code === 'producer-moved')
      return new LoggerError(code, known ? undefined : 'the log has forgotten this producer', {
        extra: known
          ? { knownEpoch: known.epoch, lastSequence: known.lastSequence, lastOffset: known.lastOffset }
          : {},
      });
    if (code !== 'sequence-gap') return new LoggerError(code);
    // A new epoch starts at sequence 0.
    const expected = known?.epoch === epoch ? (known.lastSequence + 1) % SEQUENCE_MODULUS : 0;
    return new LoggerError(code, `sequence ${expected} of epoch ${epoch} was expected, not ${sequence}`, {
      extra: { expectedSequence: expected },
    });
  }
}

/** The same records may have been compressed differently. With the offset, the caller can compare them. */
const withStoredOffset = (error: LoggerError, storedOffset: number | undefined): LoggerError =>
  storedOffset === undefined
    ? error
    : new LoggerError(error.code, error.message, { extra: { ...error.extra, storedOffset } });

const notLeading = (): LoggerError => new LoggerError('not-leader');

interface Waiting {
  readonly end: LogOffset;
  readonly result: AppendResult;
  readonly resolve: (result: AppendResult) => void;
  readonly reject: (error: LoggerError) => void;
}

/**
 * Appends that wait for their commit. They are committed in the order in which they were appended. Repeats of earlier batches are kept apart, since they may end at any lower offset.
 */
class Pending {
  #queue: Waiting[] = [];
  #repeats: Waiting[] = [];

  /** Resolves with `result` once the log is committed up to `end`. */
  wait(end: LogOffset, result: AppendResult, repeat: boolean): Promise<AppendResult> {
    return new Promise((resolve, reject) => {
      const waiting = { end, result, resolve, reject };
      (repeat ? this.#repeats : this.#queue).push(waiting);
    });
  }

  committed(commit: LogOffset): void {
    const open = this.#queue.findIndex(({ end }) => end > commit);
    for (const { resolve, result } of this.#queue.splice(0, open < 0 ? this.#queue.length : open))
      resolve(result);
    if (this.#repeats.length === 0) return;
    const due = this.#repeats.filter(({ end }) => end <= commit);
    this.#repeats = this.#repeats.filter(({ end }) => end > commit);
    for (const { resolve, result } of due) resolve(result);
  }

  /** Rule 7: a later leader may still commit them, so their outcome is unknown. */
  unknown(): void {
    const open = [...this.#queue, ...this.#repeats];
    this.#queue = [];
    this.#repeats = [];
    for (const { reject } of open) reject(new LoggerError('outcome-unknown'));
  }
}
