// Reads the records of some offsets in steps, forward or backward: in a block only the batches with a candidate, and elsewhere all.
import { isMerged } from '../../../common/batch/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import { queueOf } from '../../../common/memory/queues.ts';
import type { Span } from '../blocks/spans.ts';
import { readingOf } from '../fields/reading.ts';
import { paced } from '../filter/pace.ts';
import type { PartitionState } from '../protocol/types.ts';
import type { PartitionReader } from '../records/reader.ts';
import { Records } from '../records/records.ts';
import { type Candidates, recordIndexesIn } from './candidates.ts';
import { endOf, HELD_BYTES_MAX, type Read, readSpan, releaseAll } from './reads.ts';

/** Takes records of one batch, in the direction of the scan. Returns false if the step should end, after `pass` for the last one that it took. */
export type Visit = (records: Records, recordIndexes: readonly number[]) => boolean;

const KiB = 1024;
const READ_BYTES = 256 * KiB;
const FIRST_SPAN_OFFSETS = 256;
/** In a block, a step covers records of about this size, times its stride. Candidates this near are read together. */
const STRIDE_BYTES = 128 * KiB;
const STRIDE_MAX = 16;
/** A step ends after this long in its batches. */
export const STEP_MS = 100;

/** Bounds the batches in memory. Steps that wait for the bucket do not delay those on the volume. */
const STEPS = {
  volume: { usual: queueOf('searchStep'), large: queueOf('searchStepLarge') },
  bucket: { usual: queueOf('searchStep'), large: queueOf('searchStepLarge') },
};

export class Scanner implements Span {
  readonly #reader: PartitionReader;
  readonly #partition: PartitionState;
  readonly #isBackward: boolean;
  /** The offsets that are left. */
  from: number;
  to: number;
  /** No record that is left comes before this log time in the direction of the scan. */
  frontierMs: number;
  /** How many reads a step in a block starts at once. It doubles while `visit` takes all. */
  #stride = 1;
  /** How far to go back for one read, where there is no index. */
  #spanOffsets: number;

  constructor(
    reader: PartitionReader,
    partition: PartitionState,
    isBackward: boolean,
    { from, to }: Span,
    expectedRecords = FIRST_SPAN_OFFSETS,
  ) {
    this.#spanOffsets = Math.min(expectedRecords, FIRST_SPAN_OFFSETS);
    this.#reader = reader;
    this.#partition = partition;
    this.#isBackward = isBackward;
    this.from = from;
    this.to = to;
    this.frontierMs = isBackward ? Number.MAX_SAFE_INTEGER : 0;
  }

  /** The next offset. */
  get offset(): number {
    return this.#isBackward ? this.to - 1 : this.from;
  }

  /** The offsets [from, to) are done, and so are all before them. */
  pass(from: number, to: number): void {
    if (this.#isBackward) this.to = Math.min(this.to, from);
    else this.from = Math.max(this.from, to);
  }

  clipped({ from, to }: Span): Span {
    return { from: Math.max(from, this.from), to: Math.min(to, this.to) };
  }

  hasLeft(candidates: Candidates): boolean {
    return candidates.firstIn(this.from, this.to, this.#isBackward) !== null;
  }

  /** Visits the next records of `span`, or its next candidates. Always advances. */
  async step(span: Span, candidates: Candidates | null, visit: Visit): Promise<void> {
    const { localFirst, hasLargeBatches } = this.#partition;
    const steps = STEPS[this.offset < localFirst ? 'bucket' : 'volume'][hasLargeBatches ? 'large' : 'usual'];
    const scan = (): Promise<void> =>
      candidates === null
        ? this.#scanAll(this.clipped(span), visit)
        : this.#scanCandidates(candidates, visit);
    try {
      await paced(() => steps.run(scan));
    } catch (error) {
      const first =
        error instanceof LoggerError && error.code === 'offset-gone' ? Number(error.extra.first) : 0;
      if (!(first > this.from)) throw error;
      this.from = first;
    }
  }

  async #scanCandidates(candidates: Candidates, visit: Visit): Promise<void> {
    const { block } = candidates;
    const stride = this.#stride;
    const near = Math.ceil((STRIDE_BYTES * block.rows) / block.plainBytes);
    const most = Math.max(1, Math.min(stride, Math.floor(HELD_BYTES_MAX / block.batchBytesMax)));
    const runs = candidates.runs(this.clipped(block), this.#isBackward, most, stride * near, near);
    const bytesOf = ({ from, to }: Span): number => Math.ceil(((to - from) * block.storedBytes) / block.rows);
    const reads = await Promise.all(
      runs.map((run) => readSpan(this.#reader, this.#isBackward, run, bytesOf(run), runs.length)),
    );
    const endMs = performance.now() + STEP_MS;
    this.#stride = 1;
    for (const read of reads)
      if (!(await this.#scan(read, block, candidates, visit, endMs)) || read.isCut) return;
    this.#stride = Math.min(STRIDE_MAX, 2 * stride);
  }

  async #scanAll(span: Span, visit: Visit): Promise<void> {
    const { from, to } = span;
    const { localFirst } = this.#partition;
    // The volume alone first: its matches may be enough, and a bucket may fail.
    const asked = this.#isBackward
      ? { from: Math.max(from, to - this.#spanOffsets, to > localFirst ? localFirst : 0), to }
      : { from, to: from + 1 };
    const read = await readSpan(this.#reader, this.#isBackward, asked, to - from === 1 ? 1 : READ_BYTES, 1);
    const covered = to - Math.min(read.from, read.batches.at(-1)?.header.baseOffset ?? to);
    this.#spanOffsets = Math.ceil(covered * Math.min(8, READ_BYTES / (read.sizeBytes + 1)));
    await this.#scan(read, span, null, visit, performance.now() + STEP_MS);
  }

  /** Goes through the batches as far as they lie in `within`. False if it ended early. */
  async #scan(
    read: Read,
    within: Span,
    candidates: Candidates | null,
    visit: Visit,
    endMs: number,
  ): Promise<boolean> {
    using _ = { [Symbol.dispose]: () => releaseAll(read.batches) };
    for (const { header, bytes } of read.batches) {
      const from = Math.max(within.from, this.from, header.baseOffset);
      const to = Math.min(within.to, this.to, endOf(header));
      if (from >= to) continue;
      // The base timestamp of a merged batch is its first log time.
      this.frontierMs = !this.#isBackward && isMerged(bytes) ? header.baseTimestampMs : header.maxTimestampMs;
      if (candidates?.firstIn(from, to, false) !== null) {
        using records = await Records.of(bytes, header, readingOf(this.#partition.reading));
        const recordIndexes = recordIndexesIn(records, { from, to }, candidates);
        if (!visit(records, this.#isBackward ? recordIndexes.reverse() : recordIndexes)) return false;
      }
      this.pass(from, to);
      if (performance.now() > endMs) return false;
    }
    // Compaction leaves offsets without batches.
    this.pass(read.from, read.to);
    return true;
  }
}
