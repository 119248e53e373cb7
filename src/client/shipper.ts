// Ships a program's log lines to the lines route: in order, exactly once, and without ever blocking or failing the program. That is the
// opposite of a Producer, which makes its caller wait. Here, what cannot be stored in bounded memory and time is dropped and reported.
import { setTimeout as sleep } from 'node:timers/promises';
import { SEQUENCE_MAX } from '../common/batch/index.ts';
import { NDJSON } from '../common/contract/index.ts';
import { messageOf } from '../common/errors.ts';
import { whole } from '../common/lib/shapes.ts';
import { objectOf } from './answers.ts';
import { Connection } from './connection.ts';
import { ClientError } from './errors.ts';
import { halves, LineQueue, type Lines } from './line-queue.ts';
import { randomProducerId } from './producer-stamps.ts';
import { type ClientOptions, inPartition } from './settings.ts';

const DEFAULT_MAX_QUEUED_BYTES = 16 * 1024 * 1024;
/** Lines gather for this long, because they compress far better together. */
const LINGER_MS = 100;
/** After a refusal that only an operator can end, such as a wrong token or a missing topic. */
const REFUSED_WAIT_MS = 1000;
/** A failover is over sooner, and is nobody's concern. */
const FAILING_REPORT_MS = 5000;
const REPORT_EVERY_MS = 10_000;
/** The log no longer knows this producer as it was, for example because the topic was created again. */
const FORGOTTEN: readonly string[] = [
  'unknown-producer',
  'sequence-gap',
  'sequence-conflict',
  'producer-fenced',
];
/** The same lines would be refused for ever. */
const UNACCEPTABLE: readonly string[] = ['body-too-large', 'record-too-large', 'invalid-record'];

export interface ShipperOptions extends Omit<ClientOptions, 'onRetry'> {
  /** Lines that wait for the loggers. Beyond it, new lines are dropped. */
  readonly maxQueuedBytes?: number;
  /** Gets a sentence about lines that are dropped or cut, or about loggers that fail; of each kind at most one in ten seconds. */
  readonly onProblem: (text: string) => void;
}

export interface Shipped {
  readonly stored: number;
  /** Stored, but only their beginning. */
  readonly cut: number;
  readonly dropped: number;
  /** Sent when the shipper gave up. They may be stored. */
  readonly unconfirmed: number;
}

interface Stored {
  readonly count: number;
  readonly epoch: number;
  readonly truncated: number;
}

export class Shipper {
  readonly #connection: Connection;
  readonly #queue: LineQueue;
  readonly #maxQueuedBytes: number;
  readonly #onProblem: (text: string) => void;
  readonly #givenUp = new AbortController();
  readonly #reportedMs = new Map<string, number>();
  readonly #counts = { stored: 0, cut: 0, dropped: 0, unconfirmed: 0 };
  #producer = newProducer();
  #sending: Promise<void> | null = null;
  #linger: NodeJS.Timeout | undefined;
  /** When the request in progress was first sent. */
  #sentMs = 0;
  #taken = Promise.withResolvers<void>();

  /** Throws a TypeError for a wrong option. */
  constructor({ maxQueuedBytes = DEFAULT_MAX_QUEUED_BYTES, onProblem, ...options }: ShipperOptions) {
    if (!(maxQueuedBytes > 0))
      throw new TypeError(`maxQueuedBytes is ${maxQueuedBytes}: expected a number above 0`);
    this.#maxQueuedBytes = maxQueuedBytes;
    this.#onProblem = onProblem;
    this.#connection = new Connection({
      ...options,
      onRetry: ({ detail, failingMs }) => {
        if (failingMs >= FAILING_REPORT_MS)
          this.#report('failing', `lines are queued until the loggers accept them: ${detail}`);
      },
    });
    this.#queue = new LineQueue({
      maxBytes: maxQueuedBytes,
      gapLine,
      onDropped: () => {
        this.#counts.dropped += 1;
        this.#report('full', `the queue is full, so lines are dropped (${this.#counts.dropped} so far)`);
      },
    });
  }

  /** Takes any part of the text. Never waits or throws. */
  write(chunk: Buffer): void {
    this.#queue.write(chunk);
    if (this.#queue.hasFullBody) void this.#send();
    else this.#linger ??= setTimeout(() => void this.#send(), LINGER_MS);
  }

  /** Resolves when half of the queue is free, or once the loggers have taken nothing for `patienceMs`. */
  async room(patienceMs: number): Promise<void> {
    while (this.#queue.bytes > this.#maxQueuedBytes / 2) {
      void this.#send();
      const leftMs = this.#sentMs + patienceMs - performance.now();
      if (leftMs <= 0) return;
      await within(leftMs, this.#taken.promise);
    }
  }

  /** Sends what waits. Resolves when it is stored, or after `timeoutMs`. */
  flush(timeoutMs: number): Promise<void> {
    return within(timeoutMs, this.#send());
  }

  /** Sends the rest until `signal` aborts, and reports all that was lost. */
  async close(signal: AbortSignal): Promise<Shipped> {
    const giveUp = (): void => this.#givenUp.abort();
    if (signal.aborted) giveUp();
    signal.addEventListener('abort', giveUp, { once: true });
    this.#queue.endLine();
    await this.#send();
    signal.removeEventListener('abort', giveUp);
    await this.#connection.close();
    const { cut, dropped, unconfirmed } = this.#counts;
    if (cut + dropped + unconfirmed > 0)
      this.#onProblem(`total lines: ${dropped} dropped, ${unconfirmed} not confirmed, ${cut} cut`);
    return { ...this.#counts };
  }

  /** One request at a time keeps the order. Resolves when the queue is empty. Never rejects. */
  #send(): Promise<void> {
    clearTimeout(this.#linger);
    this.#linger = undefined;
    const first = this.#sending === null ? this.#queue.take() : null;
    if (first !== null) this.#sending = this.#sendFrom(first);
    return this.#sending ?? Promise.resolve();
  }

  async #sendFrom(first: Lines): Promise<void> {
    for (let lines: Lines | null = first; lines !== null; lines = this.#queue.take()) {
      this.#sentMs = performance.now();
      this.#taken.resolve();
      this.#taken = Promise.withResolvers<void>();
      await this.#store(lines);
    }
    this.#sending = null;
  }

  /** Repeats the same request until it is stored, cannot ever be, or the shipper gives up. */
  async #store(lines: Lines): Promise<void> {
    const { signal } = this.#givenUp;
    let maybeStored = false;
    while (!signal.aborted) {
      try {
        await this.#post(lines);
        return;
      } catch (error) {
        const code = error instanceof ClientError ? error.code : '';
        if (UNACCEPTABLE.includes(code) && !maybeStored) return await this.#storeInParts(lines, error);
        maybeStored ||= !(error instanceof ClientError) || error.outcome === 'unknown';
        // A logger with a lower limit refuses what another may have stored, and smaller parts could store it twice.
        if (UNACCEPTABLE.includes(code)) break;
        if (FORGOTTEN.includes(code)) this.#producer = newProducer();
        else if (!signal.aborted)
          this.#report('refused', `lines were rejected, and stay queued: ${messageOf(error)}`);
        await sleep(REFUSED_WAIT_MS, undefined, { signal }).catch(() => undefined);
      }
    }
    this.#producer = newProducer();
    this.#counts[maybeStored ? 'unconfirmed' : 'dropped'] += lines.count;
  }

  async #storeInParts(lines: Lines, refusal: unknown): Promise<void> {
    if (lines.count > 1) {
      for (const half of halves(lines)) await this.#store(half);
      return;
    }
    this.#counts.dropped += lines.count;
    this.#report('unacceptable', `a line of ${lines.body.length} bytes is dropped: ${messageOf(refusal)}`);
  }

  async #post({ body, isCut }: Lines): Promise<void> {
    const { id, sequence } = this.#producer;
    const { topicPath, partition, requestTimeoutMs } = this.#connection.settings;
    const { value, url } = await this.#connection.exchange(
      {
        method: 'POST',
        path: inPartition(`${topicPath}/lines`, partition),
        timeoutMs: requestTimeoutMs,
        headers: {
          'content-type': NDJSON,
          'producer-id': String(id),
          'producer-epoch': '0',
          'producer-seq': String(sequence),
        },
        body,
        consume: (response) => objectOf<Stored>(response, { count: whole, epoch: whole, truncated: whole }),
      },
      { signal: this.#givenUp.signal, leaderOnly: true, repeatable: true },
    );
    this.#connection.acknowledged(url, value.epoch);
    // Only the answer says how many sequences the lines took: blank ones take none.
    this.#producer = sequence > SEQUENCE_MAX / 2 ? newProducer() : { id, sequence: sequence + value.count };
    this.#counts.stored += value.count;
    const cut = Math.max(value.truncated, Number(isCut));
    this.#counts.cut += cut;
    if (cut > 0) this.#report('cut', `lines are too long, and are cut (${this.#counts.cut} so far)`);
  }

  #report(kind: string, text: string): void {
    const nowMs = performance.now();
    if (nowMs - (this.#reportedMs.get(kind) ?? Number.NEGATIVE_INFINITY) < REPORT_EVERY_MS) return;
    this.#reportedMs.set(kind, nowMs);
    this.#onProblem(text);
  }
}

/** With one request at a time, a new id does what a new epoch would, and cannot run out. */
const newProducer = (): { id: bigint; sequence: number } => ({ id: randomProducerId(), sequence: 0 });

/** In pino's shape, so that a search for warnings finds it. */
const gapLine = (dropped: number): string =>
  JSON.stringify({ level: 40, time: Date.now(), dropped, msg: `${dropped} log lines were dropped here` });

async function within(timeoutMs: number, work: Promise<void>): Promise<void> {
  const timeout = Promise.withResolvers<void>();
  const timer = setTimeout(timeout.resolve, timeoutMs);
  await Promise.race([work, timeout.promise]);
  clearTimeout(timer);
}
