// Batches in flight, oldest first. Up to BATCHES_PER_PRODUCER requests follow each other on one connection, so the loggers work on one while
// the next is on the network. These rules keep the order and exactly-once:
//
//   - The oldest batch is resent with the same stamp until a logger settles it. A later batch is sent only once. If that fails, usually
//     with sequence-gap because a batch before it failed, it waits until it is the oldest, and no new batch is sent meanwhile.
//   - Loggers remember the last five batches of a producer, so at most five may be without a response.
//   - If any attempt may have stored a batch, the batch is acknowledged or its outcome is `unknown`. It is never `refused`, whatever later
//     responses say.
//   - If the oldest batch is refused, its sequences are free again, and the later batches might fit into them by chance. So a new epoch
//     begins, which fences the attempts made so far, and the later batches are resent in it. None of those attempts was stored, because
//     all of them followed the missing sequence.
//   - If the outcome of the oldest batch is unknown, so is that of the later ones: they fail with it.

import type { ProducerMark, ProducerStamp } from '../common/batch/index.ts';
import { type AppendResult, BATCH_TYPE } from '../common/contract/index.ts';
import { whole } from '../common/lib/shapes.ts';
import { BATCHES_PER_PRODUCER } from '../common/limits.ts';
import { AnswerError, type ShapeOf } from './answers.ts';
import { type Call, jsonCall, leavesOpen, type Tried } from './attempt.ts';
import type { BatchBuilder } from './batch-builder.ts';
import type { Connection } from './connection.ts';
import { ClientError, endsProducerEpoch } from './errors.ts';
import type { Exchanged } from './exchange.ts';
import type { ProducerStamps } from './producer-stamps.ts';
import { type Batch, type PendingSend, partOf } from './send-queue.ts';
import { inPartition, type Settings } from './settings.ts';

/** A single send can cause these refusals. The batch is split to store the others. */
const CONTENT_CODES: readonly string[] = [
  'body-too-large',
  'record-too-large',
  'invalid-record',
  'invalid-batch',
];

const APPEND_RESULT: ShapeOf<AppendResult> = { offset: whole, count: whole, epoch: whole };

export interface InFlightEvents {
  /** A batch is no longer in flight, so another may start. If it was `stored`, its memory may be reused. */
  completed(batch: Batch, stored: boolean): void;
  /** The loggers expect another sequence than the producer does. Nothing may be sent until `resume()`. */
  broken(error: ClientError): void;
}

interface InFlight {
  readonly batch: Batch;
  readonly cancel: AbortController;
  stamp: ProducerStamp;
  /** Sent behind another batch, and failed. Until it is resent, any batch behind it would be refused with sequence-gap. */
  mustResend: boolean;
  /** The failed attempt may have stored the batch all the same. */
  maybeStored: boolean;
  /** The error of an earlier batch that fails this one too. */
  failure: ClientError | null;
}

type Sent =
  | { readonly error: null; readonly answer: Exchanged<AppendResult> }
  | { readonly error: ClientError; readonly answer?: undefined };

export class InFlightBatches {
  readonly #connection: Connection;
  readonly #stamps: ProducerStamps;
  readonly #events: InFlightEvents;
  #inFlight: InFlight[] = [];
  /** Resolves when the newest batch has completed. */
  #last: Promise<void> = Promise.resolve();
  /** The oldest batch was refused and the later ones are getting new sequences. No new batch may start. */
  #reordering = false;

  constructor(connection: Connection, stamps: ProducerStamps, events: InFlightEvents) {
    this.#connection = connection;
    this.#stamps = stamps;
    this.#events = events;
  }

  get count(): number {
    return this.#inFlight.length;
  }

  /** True if `start` may be called. A new epoch must not begin while batches of the previous one are in flight. */
  get hasRoom(): boolean {
    if (this.#inFlight.length === 0) return true;
    const isGivingUp = this.#inFlight[0]?.cancel.signal.aborted === true;
    const isCatchingUp = this.#inFlight.some(({ mustResend }) => mustResend);
    const isHeld = this.#reordering || isGivingUp || isCatchingUp;
    return this.#inFlight.length < BATCHES_PER_PRODUCER && !isHeld && this.#stamps.hasRoom;
  }

  /** Resolves when all batches that are in flight now have completed. Never rejects. */
  get completed(): Promise<void> {
    return this.#last;
  }

  start(batch: Batch): void {
    const stamp = this.#stamps.next(batch.builder.count);
    if (stamp === null) {
      this.#break(batch.sends, this.#exhausted());
      return;
    }
    const cancel = new AbortController();
    const entry = { batch, stamp, cancel, mustResend: false, maybeStored: false, failure: null };
    this.#inFlight.push(entry);
    this.#last = this.#run(entry, this.#last);
  }

  /** Aborts one send, and the request of its batch if no other send depends on it. */
  abort(pending: PendingSend, reason: unknown, error: (outcome: 'refused' | 'unknown') => ClientError): void {
    const entry = this.#inFlight.find(({ batch }) => batch.sends.includes(pending));
    const shared = entry?.batch.sends.some((other) => other !== pending && !other.settled);
    // The aborted call reports whether anything was sent.
    if (entry && !shared && this.#inFlight.length === 1) entry.cancel.abort(reason);
    else pending.reject(error(entry ? 'unknown' : 'refused'));
  }

  abortAll(reason: unknown): void {
    for (const { cancel } of this.#inFlight) cancel.abort(reason);
  }

  async #run(entry: InFlight, before: Promise<void>): Promise<void> {
    // The request must go out before this returns, or the next batch could overtake it.
    if (this.#inFlight[0] === entry) await this.#deliver(entry, 0);
    else await this.#followUp(entry, before);
    this.#complete(entry, false);
  }

  async #followUp(entry: InFlight, before: Promise<void>): Promise<void> {
    const { stamp } = entry;
    const tried = await this.#tryOnce(entry, before);
    entry.mustResend = tried?.kind !== 'done';
    // If the stamp has changed, a newer epoch fences the failed attempt.
    const isSame = entry.stamp === stamp;
    entry.maybeStored = isSame && tried !== null && tried.kind !== 'done' && leavesOpen(tried);
    await before;
    if (tried?.kind === 'done') this.#stored(entry, { ...tried, attempts: 1 });
    else if (entry.failure) rejectEach(entry.batch.sends, entry.failure);
    else await this.#deliver(entry, tried === null ? 0 : 1);
  }

  async #tryOnce(
    { batch, stamp, cancel }: InFlight,
    oldest: Promise<void>,
  ): Promise<Tried<AppendResult> | null> {
    const call = appendCall(this.#connection.settings, batch.builder, stamp);
    return await this.#connection.tryOnce(call, cancel.signal, oldest);
  }

  #stored(entry: InFlight, answer: Exchanged<AppendResult>): void {
    // Before acknowledging: the caller may send the next batch at once, which must then be the oldest.
    this.#complete(entry, true);
    this.#acknowledge(entry.batch, answer);
  }

  #complete(entry: InFlight, stored: boolean): void {
    if (this.#inFlight[0] !== entry) return;
    this.#inFlight.shift();
    this.#events.completed(entry.batch, stored);
  }

  /** Repeats the oldest batch until a logger settles it. */
  async #deliver(entry: InFlight, attemptsBefore: number): Promise<void> {
    const { batch, stamp, cancel, maybeStored } = entry;
    const { error, answer } = await this.#send(batch, stamp, cancel.signal, maybeStored);
    if (error === null) this.#stored(entry, { ...answer, attempts: attemptsBefore + answer.attempts });
    else if (endsProducerEpoch(error.code)) this.#break(batch.sends, error);
    else if (error.outcome === 'unknown') {
      // This batch must not be stored later, behind newer ones: the next batch begins a new epoch, which fences it.
      this.#stamps.advanced();
      this.#stamps.abandon();
      rejectEach(batch.sends, error);
      this.#failOthers(error);
    } else await this.#afterRefusal(entry, error);
  }

  async #send(
    { builder }: Batch,
    stamp: ProducerStamp,
    signal: AbortSignal,
    maybeStored = false,
  ): Promise<Sent> {
    try {
      const call = appendCall(this.#connection.settings, builder, stamp);
      const policy = { signal, leaderOnly: true, repeatable: true, maybeStored };
      return { error: null, answer: await this.#connection.exchange(call, policy) };
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      return { error };
    }
  }

  /** The oldest batch was refused. Stores those of its sends that are valid, then gives the later batches the next sequences. */
  async #afterRefusal({ batch, stamp, cancel }: InFlight, error: ClientError): Promise<void> {
    this.#reordering = true;
    if (this.#inFlight.length > 1) this.#stamps.abandon();
    else this.#stamps.takeBack(stamp);
    await this.#refused(batch, error, cancel.signal);
    for (const entry of this.#inFlight.slice(1)) {
      const next = this.#stamps.next(entry.batch.builder.count);
      if (next === null) this.#break([], this.#exhausted());
      else entry.stamp = next;
      entry.maybeStored = false;
    }
    this.#reordering = false;
  }

  async #refused(batch: Batch, error: ClientError, signal: AbortSignal): Promise<void> {
    const { sends } = batch;
    if (!CONTENT_CODES.includes(error.code) || sends.length === 1) return rejectEach(sends, error);
    const half = Math.ceil(sends.length / 2);
    await this.#deliverPart(
      partOf(batch, (_, index) => index < half),
      signal,
    );
    await this.#deliverPart(
      partOf(batch, (_, index) => index >= half),
      signal,
    );
  }

  /** Sends part of a refused batch. Nothing else is sent in this epoch meanwhile. */
  async #deliverPart(batch: Batch, signal: AbortSignal): Promise<void> {
    const stamp = this.#stamps.next(batch.builder.count);
    if (stamp === null) return this.#break(batch.sends, this.#exhausted());
    const { error, answer } = await this.#send(batch, stamp, signal);
    if (error === null) return this.#acknowledge(batch, answer);
    if (endsProducerEpoch(error.code)) return this.#break(batch.sends, error);
    if (error.outcome !== 'unknown') {
      this.#stamps.takeBack(stamp);
      return this.#refused(batch, error, signal);
    }
    this.#stamps.advanced();
    this.#stamps.abandon();
    rejectEach(batch.sends, error);
  }

  #acknowledge({ sends }: Batch, { value, url, attempts }: Exchanged<AppendResult>): void {
    const { offset, epoch } = value;
    this.#stamps.advanced();
    this.#connection.acknowledged(url, epoch);
    let next = offset;
    for (const pending of sends) {
      const { count } = pending;
      pending.resolve({ offset: next, count, epoch, attempts });
      next += count;
    }
  }

  #break(sends: readonly PendingSend[], error: ClientError): void {
    rejectEach(sends, error);
    this.#failOthers(error);
    this.#events.broken(error);
  }

  /** The later batches were sent, so their outcome is unknown. */
  #failOthers(error: ClientError): void {
    for (const entry of this.#inFlight.slice(1)) {
      entry.failure ??= error.asUnknown();
      entry.cancel.abort(error);
    }
  }

  #exhausted(): ClientError {
    const message = `producer ${this.#stamps.id} has used up its epochs: it needs a new id`;
    return new ClientError('epoch-exhausted', message, { outcome: 'refused' });
  }
}

function rejectEach(sends: readonly PendingSend[], error: ClientError): void {
  for (const pending of sends) pending.reject(error);
}

/** Make a new call for each stamp: the call's body is a view of the builder's memory, which the next stamp overwrites. */
function appendCall(
  { topicPath, partition, requestTimeoutMs }: Settings,
  builder: BatchBuilder,
  stamp: ProducerStamp,
): Call<AppendResult> {
  const { after } = stamp;
  const { consume, ...call } = jsonCall<AppendResult>(
    inPartition(`${topicPath}/log`, partition),
    requestTimeoutMs,
    APPEND_RESULT,
  );
  return {
    ...call,
    method: 'POST',
    headers: {
      'content-type': BATCH_TYPE,
      ...(after !== undefined && { 'producer-after': afterText(after) }),
    },
    body: builder.seal(stamp),
    pipelined: true,
    consume: async (response) => checked(await consume(response), builder.count),
  };
}

const afterText = (after: ProducerMark | null): string =>
  after === null ? 'none' : `${after.epoch}/${after.lastSequence}`;

/** Throws AnswerError if the response acknowledges another number of records than were sent. */
function checked(result: AppendResult, sent: number): AppendResult {
  const { offset, count } = result;
  if (count === sent) return result;
  throw new AnswerError(`acknowledged ${count} records from offset ${offset}, but ${sent} were sent`);
}
