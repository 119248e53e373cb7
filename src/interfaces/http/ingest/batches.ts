// Collects the records of a body in batches, and compresses each while the next one fills. So the plain records of a whole body, which may
// be many times its size, are never in memory together.
import {
  BatchWriter,
  compressedBatch,
  HEADER_SIZE_BYTES,
  HeaderWriter,
  isFinal,
  type Line,
  labelBytesOf,
  OWN,
  type ProducerStamp,
  ZSTD_LEVELS,
} from '../../../common/batch/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import { freeWithRest } from '../../../common/lib/buffers.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { inTurns, type Steps } from '../../../common/lib/turns.ts';
import { BATCHES_PER_PRODUCER, RECORDS_PER_APPEND_MAX } from '../../../common/limits.ts';
import { atOnceOf, queueOf } from '../../../common/memory/queues.ts';
import type { OfferedBatch } from '../../../storage/operations/index.ts';
import { requireSequences } from '../request/parameters.ts';

const MiB = 1024 * 1024;
/** A search for one record decompresses its whole batch. Larger ones compress only a little better. */
const BATCH_BYTES = 192 * 1024;
/**
 * The log recognizes only the last few batches of a producer, so its batches are as large as possible. Where they end must depend on the
 * body alone: another logger may get the same request after a failover.
 */
const PRODUCER_BATCH_BYTES = 32 * MiB;

/** Takes the records of a body. It copies each before `add` returns. */
export interface RecordSink {
  add(value: Uint8Array, headers?: HeaderWriter): void;
}

export interface LineSink extends RecordSink {
  /** Returns the size of the record. */
  addLine(line: Line): number;
}

/** The most that a line's key, value and headers take. */
export const lineBytesOf = ({ labels, value }: Line): number => value.length + labelBytesOf(labels, OWN.all);

const NO_HEADERS = new HeaderWriter();
/** The most that a batch needs for a record with one header, besides their contents. */
const RECORD_OVERHEAD_BYTES = 17;

/** The largest record that fits a batch of this size. */
export const recordRoom = (batchBytes: number): number =>
  Math.max(1, batchBytes - HEADER_SIZE_BYTES - RECORD_OVERHEAD_BYTES);

/** A request has a small batch for each namespace. A new buffer for each, which then grows, would make V8 collect its whole heap far more often. */
const idleWriters: BatchWriter[] = [];
const IDLE_WRITERS_MAX = 64;
const IDLE_WRITER_BYTES_MAX = 64 * 1024;

function takeWriter(expectedBytes: number): BatchWriter {
  const idle = expectedBytes <= IDLE_WRITER_BYTES_MAX ? idleWriters.pop() : undefined;
  return idle ?? new BatchWriter(expectedBytes);
}

/** Returns the batch. The caller must give up the writer. */
function finishWriter(writer: BatchWriter, producer: ProducerStamp | null): Buffer {
  const options = { timestampMs: 0, producer };
  if (writer.memoryBytes > IDLE_WRITER_BYTES_MAX || idleWriters.length === IDLE_WRITERS_MAX)
    return writer.finish(options);
  const batch = writer.finishForReuse(options);
  idleWriters.push(writer);
  return batch;
}

export class Batches implements LineSink {
  /** Complete batches without compression, until they are taken. */
  readonly full: OfferedBatch[] = [];
  readonly #producer: ProducerStamp | null;
  readonly #maxBytes: number;
  readonly #expectedBytes: number;
  #writer: BatchWriter | null = null;
  #sizeBytes = 0;
  /** Complete batches, and their records. */
  #batches = 0;
  #records = 0;

  /** `batchBytes` is the limit of the topic. It is applied before compression, which differs between loggers. */
  constructor(producer: ProducerStamp | null, bodyBytes: number, batchBytes = Number.POSITIVE_INFINITY) {
    this.#producer = producer;
    this.#maxBytes = Math.max(
      0,
      Math.min(producer === null ? BATCH_BYTES : PRODUCER_BATCH_BYTES, batchBytes - HEADER_SIZE_BYTES),
    );
    this.#expectedBytes = Math.min(this.#maxBytes, Math.ceil(1.1 * bodyBytes) + RECORD_OVERHEAD_BYTES);
  }

  add(value: Uint8Array, headers = NO_HEADERS): void {
    const headerBytes = headers.count > 1 ? headers.encoded.length : headers.contentBytes;
    const sizeBytes = value.length + headerBytes + RECORD_OVERHEAD_BYTES;
    this.#writerFor(sizeBytes).add(null, value, headers);
    this.#sizeBytes += sizeBytes;
  }

  addLine(line: Line): number {
    const sizeBytes = this.#writerFor(lineBytesOf(line) + RECORD_OVERHEAD_BYTES).addLine(line);
    this.#sizeBytes += sizeBytes;
    return sizeBytes;
  }

  /** Of the open batch. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get hasFull(): boolean {
    return this.full.length > 0;
  }

  takeFull(): OfferedBatch[] {
    return this.full.splice(0);
  }

  #writerFor(sizeBytes: number): BatchWriter {
    if (this.#sizeBytes + sizeBytes > this.#maxBytes || this.#writer?.count === RECORDS_PER_APPEND_MAX)
      this.close();
    this.#writer ??= takeWriter(this.#expectedBytes);
    return this.#writer;
  }

  /** Completes the open batch. Throws invalid-producer or body-too-large if a repeat of the request could not be recognized. */
  close(): void {
    if (this.#writer === null) return;
    const { count } = this.#writer;
    const producer = this.#nextStamp();
    requireSequences(producer, count);
    this.full.push({ bytes: finishWriter(this.#writer, producer), count, producer });
    this.#writer = null;
    this.#sizeBytes = 0;
    this.#batches += 1;
    this.#records += count;
  }

  #nextStamp(): ProducerStamp | null {
    if (this.#producer === null || this.#batches === 0) return this.#producer;
    if (this.#batches === BATCHES_PER_PRODUCER)
      throw new LoggerError(
        'body-too-large',
        `the body is too large for a request with Producer-* headers: send at most its first ${this.#records} lines`,
        { extra: { limitRecords: this.#records } },
      );
    const { id, epoch, sequence } = this.#producer;
    return { id, epoch, sequence: sequence + this.#records };
  }
}

/** The batches of one partition, or of several. */
export interface Filling<Batch> {
  readonly hasFull: boolean;
  /** Set if it must be awaited before the next step, and then cleared. */
  waiting?: (() => Promise<void>) | null;
  takeFull(): Batch[];
  close(): void;
}

export interface Encoding {
  /** Merging compresses the batches again, unless `isFinal`, so speed counts more than size. */
  readonly isMergedSoon?: boolean;
  /** Called with the size of all finished batches whenever it grows, and may throw to stop. */
  readonly onSize: (sizeBytes: number) => void;
}

/** A batch up to this size is compressed on the event loop, at the fast level. Handing it to a thread would cost more. */
const INLINE_MAX_BYTES = 128 * 1024;
const BODIES_AT_ONCE = atOnceOf('encodeLines');
const encoding = queueOf('encodeLines');
/** Those that are encoded, or wait for that. */
let bodies = 0;

/** Small batches, unless a body waits for its turn. */
const levelNow = (): number => (bodies > BODIES_AT_ONCE ? ZSTD_LEVELS.fast : ZSTD_LEVELS.small);

/** Runs `steps`, which add records to `batches`. Returns their result, and the batches as they are to be stored. */
export async function encode<Result, Batch extends OfferedBatch>(
  steps: Steps<Result>,
  batches: Filling<Batch>,
  options: Encoding,
): Promise<{ result: Result; stored: Batch[] }> {
  bodies += 1;
  try {
    return await encoding.run(() => encodeNow(steps, batches, options));
  } finally {
    bodies -= 1;
  }
}

async function encodeNow<Result, Batch extends OfferedBatch>(
  steps: Steps<Result>,
  batches: Filling<Batch>,
  { isMergedSoon, onSize }: Encoding,
): Promise<{ result: Result; stored: Batch[] }> {
  const stored: Batch[] = [];
  let sizeBytes = 0;
  const compress = (plain: Buffer): Promise<Buffer> =>
    isMergedSoon && !isFinal(plain)
      ? compressedBatch(plain, ZSTD_LEVELS.fast, INLINE_MAX_BYTES)
      : compressedBatch(plain, levelNow());
  const keep = async (full: readonly Batch[]): Promise<void> => {
    for (const batch of full) {
      if (loopShare.spent()) await loopShare.turn();
      const bytes = await compress(batch.bytes);
      if (bytes !== batch.bytes) freeWithRest(batch.bytes);
      stored.push({ ...batch, bytes });
      sizeBytes += bytes.length;
      onSize(sizeBytes);
    }
  };
  const fill = async (): Promise<IteratorResult<void, Result>> => {
    for (;;) {
      const step = await inTurns(untilFull(steps, batches));
      if (batches.waiting) {
        await batches.waiting();
        batches.waiting = null;
      }
      if (step.done || batches.hasFull) return step;
    }
  };
  try {
    for (;;) {
      const [kept, filled] = await Promise.allSettled([keep(batches.takeFull()), fill()]);
      if (kept.status === 'rejected') throw kept.reason;
      if (filled.status === 'rejected') throw filled.reason;
      if (!filled.value.done) continue;
      batches.close();
      await keep(batches.takeFull());
      return { result: filled.value.value, stored };
    }
  } catch (error) {
    for (const { bytes } of stored) freeWithRest(bytes);
    throw error;
  }
}

function* untilFull<Result>(
  steps: Steps<Result>,
  batches: Filling<unknown>,
): Steps<IteratorResult<void, Result>> {
  for (;;) {
    const step = steps.next();
    if (step.done || batches.hasFull || batches.waiting) return step;
    yield;
  }
}
