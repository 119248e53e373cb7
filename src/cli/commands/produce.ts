// dlog produce: sends the records of produce-input.ts in order and exactly once. Memory is bounded by the producer's queue: dlog reads
// input only as fast as records are acknowledged.
import { stat } from 'node:fs/promises';
import { type Acknowledgement, ClientError, type Producer } from '../../client/index.ts';
import { grouped } from '../../common/lib/text.ts';
import type { CommandContext, Given } from '../context.ts';
import { type Parent, runs } from '../definition.ts';
import { jsonLine } from '../output.ts';
import { onStall, Progress } from '../progress.ts';
import { type Part, ProduceInput, type ProduceOptions, produceCommand } from './produce-input.ts';
import { produceNonBlocking } from './produce-non-blocking.ts';
import { Producers } from './produce-partitions.ts';
import { hintAtTopic } from './topic-hint.ts';

/** After a record has failed, how long to wait for the others. */
const CLOSE_MS = 1000;
/** Errors of a single record. */
const RECORD_ERRORS: readonly string[] = ['record-too-large', 'body-too-large', 'invalid-record'];

export function addProduceCommand(dlog: Parent): void {
  runs(produceCommand(dlog), { act: produce, roles: ['produce'], writes: true, check: checkProduce });
}

function checkProduce({ operands: texts, options }: Given<ProduceOptions>): string | null {
  const { file, delimiter, whole, jsonInput } = options;
  if (file !== undefined && texts.length > 0) return 'produce takes text arguments or --file, not both';
  const split = delimiter !== undefined ? '--delimiter' : whole ? '--whole' : jsonInput && '--json-input';
  if (split && texts.some((text) => text !== '-'))
    return `${split} is for stdin or --file, not for text arguments`;
  if (texts.includes('-') && texts.length > 1) return 'produce takes text arguments or - for stdin, not both';
  // Node.js has already replaced invalid UTF-8.
  if (texts.some((text) => text.includes('\ufffd')))
    return 'an argument is not UTF-8, or contains U+FFFD: send such bytes through stdin or --file';
  return null;
}

async function produce(context: CommandContext<ProduceOptions>): Promise<void> {
  const { invocation, terminal } = context;
  const { file, nonBlocking } = invocation.options;
  if (nonBlocking) return await produceNonBlocking(context);
  // The size is 0 if it is unknown, as that of a pipe.
  const totalBytes = (file !== undefined && (await stat(file)).size) || null;
  const input = new ProduceInput(context);
  // Progress would overwrite what the user types.
  const isTyped = input.isStdin && terminal.isKeyboard;
  if (isTyped && !invocation.json) terminal.note('Type one record per line. Ctrl-D ends the input.');
  const progress =
    terminal.progress && !isTyped
      ? new Progress(terminal.progress, { part: (bytes) => totalBytes && bytes / totalBytes })
      : null;
  const sending = new Sending(context, input, progress);
  try {
    await sending.sendAll();
  } finally {
    progress?.end();
    if (!invocation.json) terminal.note(sending.summary);
  }
  await hintAtTopic(context);
}

class Sending {
  readonly #context: CommandContext;
  readonly #input: ProduceInput;
  readonly #producers: Producers;
  readonly #progress: Progress | null;
  readonly #failed = new AbortController();
  readonly #stalled = new AbortController();
  /** Aborts when dlog no longer waits for acknowledgements. */
  readonly #givenUp: AbortSignal;
  /** Aborts when nothing more is sent. */
  readonly #over: AbortSignal;
  sent = 0;
  /** Acknowledged or failed. */
  settled = 0;
  #failure: unknown = null;
  #count = 0;
  #first: number | null = null;
  #last = 0;
  readonly #partitions = new Set<number>();

  constructor(context: CommandContext, input: ProduceInput, progress: Progress | null) {
    this.#context = context;
    this.#input = input;
    this.#producers = new Producers(context);
    this.#progress = progress;
    this.#givenUp = AbortSignal.any([context.terminal.signal, this.#stalled.signal]);
    this.#over = AbortSignal.any([this.#givenUp, this.#failed.signal]);
  }

  /** Resolves when every record is acknowledged. If reading the input fails, the records before the failure are still sent. */
  async sendAll(): Promise<void> {
    const { timeoutMs } = this.#context.invocation;
    const endWatch = onStall(timeoutMs, this, () =>
      this.#stalled.abort(
        new ClientError('aborted', `no acknowledgement within ${timeoutMs} ms`, { outcome: 'unknown' }),
      ),
    );
    const signal = this.#givenUp;
    // Also ends a wait for room.
    signal.addEventListener('abort', () => void this.#producers.close(signal), { once: true });
    let fault: { readonly error: unknown } | null = null;
    try {
      for await (const part of this.#input.parts(this.#over)) {
        const producer = this.#producers.take(part) ?? (await this.#producers.open(part, signal));
        if (producer.full) await producer.room();
        this.#over.throwIfAborted();
        this.#send(producer, part);
      }
    } catch (error) {
      fault = { error: this.#over.aborted ? this.#over.reason : error };
    }
    const limits = this.#over.aborted ? [signal, AbortSignal.timeout(CLOSE_MS)] : [signal];
    await this.#producers.close(AbortSignal.any(limits));
    endWatch();
    if (this.#failure !== null) throw this.#failure;
    if (fault !== null) throw fault.error;
  }

  #send(producer: Producer, { record, partition, number, bytes }: Part): void {
    this.sent += 1;
    producer.send(record).then(
      (acknowledgement) => {
        this.#acknowledged(acknowledgement, partition);
        this.#progress?.advance({ records: 1, bytes });
      },
      (error: unknown) => this.#fail(this.#placed(error, number)),
    );
  }

  get summary(): string {
    if (this.#first === null) return 'no record was acknowledged';
    if (this.#partitions.size > 1)
      return `${grouped(this.#count)} records acknowledged in ${this.#partitions.size} partitions`;
    return this.#count === 1
      ? `1 record acknowledged, offset ${this.#first}`
      : `${grouped(this.#count)} records acknowledged, offsets ${this.#first} to ${this.#last}`;
  }

  #acknowledged({ offset, count, epoch }: Acknowledgement, partition: number | undefined): void {
    const { invocation, terminal } = this.#context;
    this.settled += 1;
    this.#count += count;
    this.#first ??= offset;
    this.#last = offset + count - 1;
    this.#partitions.add(partition ?? 0);
    if (invocation.json) terminal.out(jsonLine({ partition, offset, count, epoch }));
  }

  /** Keeps the first failure, but an unknown outcome replaces a rejection. */
  #fail(error: unknown): void {
    this.settled += 1;
    if (this.#failure === null || (isUnknown(error) && !isUnknown(this.#failure))) this.#failure = error;
    this.#failed.abort();
  }

  /** Adds the place in the input, because loggers only know the position in a batch. */
  #placed(error: unknown, number: number): unknown {
    if (!(error instanceof ClientError) || !RECORD_ERRORS.includes(error.code)) return error;
    const { code, message, outcome, extra } = error;
    return new ClientError(code, `${this.#input.placeOf(number)}: ${message}`, {
      outcome,
      extra,
      cause: error,
    });
  }
}

const isUnknown = (error: unknown): boolean => error instanceof ClientError && error.outcome === 'unknown';
