// Sends the numbers 1, 2, 3 … and waits for each acknowledgement before the next batch, so that none is skipped or duplicated.
// After a restart, or if loggers and producer disagree about sequence numbers, the next number is determined from the log.
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type Acknowledgement,
  ClientError,
  endsProducerEpoch,
  type Producer,
  type ReadRecord,
} from '../client/index.ts';
import { messageOf } from '../common/errors.ts';
import type { Pace } from '../tools/load/index.ts';

export interface SeriesParts {
  readonly producer: Pick<Producer, 'send' | 'resume'> & {
    readonly client: Pick<Producer['client'], 'read'>;
  };
  readonly numbering: Numbering;
  readonly pace: Pick<Pace, 'due'>;
  /** The producer id is from an earlier run, so the log may contain numbers of it. */
  readonly keptId: boolean;
  /** The wait after a failure that the client does not retry itself. */
  readonly retryMaxMs: number;
  readonly report: SeriesReport;
}

export interface SeriesReport {
  /** These numbers are being sent. */
  sending(first: number, count: number): void;
  acknowledged(first: number, acknowledgement: Acknowledgement): void;
  /** The series continues with `next`, because its last message is at `lastOffset`, or null if the log has none. */
  resumed(next: number, lastOffset: number | null): void;
  /** The client gave up a send, or the search for the next number. The series starts it again. */
  failed(error: ClientError): void;
  problem(detail: string): void;
}

export class Series {
  readonly #parts: SeriesParts;
  #lastAcknowledged = 0;

  constructor(parts: SeriesParts) {
    this.#parts = parts;
  }

  /**
   * Sends until `ending` aborts, and then still waits for the messages in flight, unless `giveUp` aborts too. Rejects with
   * ClientError if another producer uses this id (producer-fenced), or the id has no epochs left (epoch-exhausted).
   */
  async run(ending: AbortSignal, giveUp: AbortSignal): Promise<void> {
    let next = this.#parts.keptId ? null : 1;
    while (!ending.aborted) {
      try {
        next ??= await this.#resume(ending);
        const count = await this.#parts.pace.due(ending);
        await this.#send(next, count, giveUp);
        next += count;
      } catch (error) {
        if (ending.aborted) return;
        const knowsNext = await this.#afterFailure(error, ending);
        if (!knowsNext) next = null;
      }
    }
  }

  async #send(first: number, count: number, signal: AbortSignal): Promise<void> {
    const { producer, numbering, report } = this.#parts;
    report.sending(first, count);
    const texts = Array.from({ length: count }, (_, at) => numbering.textOf(first + at));
    const acknowledgement = await producer.send(texts, { signal });
    this.#lastAcknowledged = first + count - 1;
    report.acknowledged(first, acknowledgement);
  }

  /** Rethrows errors that end the series. Otherwise resolves with true if the same numbers can be sent again. */
  async #afterFailure(error: unknown, ending: AbortSignal): Promise<boolean> {
    if (!(error instanceof ClientError)) throw error;
    if (error.code === 'producer-fenced' || error.code === 'epoch-exhausted') throw error;
    this.#parts.report.failed(error);
    if (endsProducerEpoch(error.code)) return false;
    await sleep(this.#parts.retryMaxMs, undefined, { signal: ending }).catch(() => undefined); // the loop checks the signal
    return error.outcome === 'refused';
  }

  /** Starts a new producer epoch, after which no earlier message can be appended, and determines the next number. */
  async #resume(signal: AbortSignal): Promise<number> {
    const { producer, report } = this.#parts;
    const known = await producer.resume({ signal });
    const inLog = known === null ? 0 : await this.#numberAt(known.lastOffset, signal);
    // A logger may not know this producer although another logger has acknowledged its messages.
    const next = Math.max(this.#lastAcknowledged, inLog) + 1;
    report.resumed(next, known?.lastOffset ?? null);
    return next;
  }

  /** The number in the record, or 0 if it was deleted or does not belong to this series. */
  async #numberAt(offset: number, signal: AbortSignal): Promise<number> {
    const { producer, numbering, report } = this.#parts;
    let record: ReadRecord | undefined;
    try {
      // Read from the leader, which has committed the record. Other loggers may not have it yet.
      ({
        records: [record],
      } = await producer.client.read({ offset, limit: 1, linearizable: true, signal }));
    } catch (error) {
      if (!(error instanceof ClientError) || error.code !== 'offset-gone') throw error;
      report.problem(`the last message was deleted from the log: ${messageOf(error)}`);
      return 0;
    }
    const number = typeof record?.value === 'string' ? numbering.numberIn(record.value) : null;
    if (number === null) report.problem(`the record at offset ${offset} is not a message of this series`);
    return number ?? 0;
  }
}

const PLACE = '%d';

/**
 * Writes numbers into messages and reads them back. So a restarted producer learns from the log which number comes next, independently of its
 * producer epochs and sequence numbers.
 */
export class Numbering {
  readonly #before: string;
  readonly #after: string;

  /** `template` contains one `%d`. */
  constructor(template: string) {
    const at = template.indexOf(PLACE);
    if (at === -1) throw new TypeError(`${JSON.stringify(template)} does not contain ${PLACE}`);
    this.#before = template.slice(0, at);
    this.#after = template.slice(at + PLACE.length);
  }

  textOf(number: number): string {
    return `${this.#before}${number}${this.#after}`;
  }

  /** The number in a message of this template, or null for any other text. */
  numberIn(text: string): number | null {
    const end = text.length - this.#after.length;
    if (!text.startsWith(this.#before) || !text.endsWith(this.#after) || end <= this.#before.length)
      return null;
    const digits = text.slice(this.#before.length, end);
    return /^[1-9]\d{0,15}$/.test(digits) ? Number(digits) : null;
  }
}
