// The lines that earlier leaders have stored. The second copy of a line may arrive after a failover, when only the log knows of the first.
import {
  type BatchHeader,
  HEADER_SIZE_BYTES,
  isCompressed,
  type LineLabels,
  LineReader,
  plainBatch,
} from '../../../batch/index.ts';
import { binarySearch } from '../../../lib/binary-search.ts';
import { inTurns, type Steps } from '../../../lib/turns.ts';
import type { PartitionLog } from '../../../service/index.ts';
import { containerCrcOf } from './container.ts';
import { type Reading, sequenceOf, type TimedText } from './overlap.ts';
import { compareTimes, type LineTime, signatureOf } from './signature.ts';
import { type Finder, Tails } from './tails.ts';

const BUDGET = { records: 1_000_000, bytes: 512 * 1024 * 1024 };
const STEP_RECORDS = 64;

/** Stands for one run of a container, as one sender reports it. */
export const sourceOf = (sender: bigint, containerCrc: number): number =>
  Number(BigInt.asUintN(32, sender)) ^ containerCrc;

/** Stands for one sequence of a source's lines. */
const seedOf = (source: number, isStderr: boolean, value: Uint8Array): number =>
  (source + sequenceOf(isStderr, value) * 2 ** 30) >>> 0;

/** The signature which says that the log may lack some of a sequence's lines with this time. */
const openWriteOf = (seed: number, time: LineTime): number => signatureOf('\n', time, seed);

/** Each read gives a sorted array of signatures. */
export class InheritedLines extends Tails<Float64Array> {
  constructor(epoch: number) {
    super(epoch, BUDGET, () => new LineFinder());
  }

  /** Whether this very line is stored. False wherever time and text may not identify it. */
  hasOne(log: PartitionLog, source: number, { isStderr, isTimeShared }: Reading, text: TimedText): boolean {
    const signatures = this.foundIn(log);
    if (signatures.length === 0) return false;
    const seed = seedOf(source, isStderr, text.value);
    // The last write may be stored in part, and its rest may have an equal line.
    if (isTimeShared && countIn(signatures, openWriteOf(seed, text)) > 0) return false;
    return countIn(signatures, signatureOf(text.value, text, seed)) === 1;
  }

  /** Whether either stream has a line with this time and text. */
  hasEqual(log: PartitionLog, source: number, text: TimedText): boolean {
    const seeds = [false, true].map((isStderr) => seedOf(source, isStderr, text.value));
    return seeds.some((seed) => countIn(this.foundIn(log), signatureOf(text.value, text, seed)) > 0);
  }
}

/** Counts up to two in each array. */
function countIn(signatures: readonly Float64Array[], wanted: number): number {
  let count = 0;
  for (const sorted of signatures) {
    const at = binarySearch(sorted.length, (index) => (sorted[index] as number) >= wanted);
    count += Number(sorted[at] === wanted) + Number(sorted[at + 1] === wanted);
  }
  return count;
}

/**
 * Only a time above all earlier ones shows that the writes before it are complete. Any other record may be the second copy of an old line.
 */
interface SequenceEnd {
  readonly latest: LineTime;
  /** The `openWriteOf` the other times that were stored since. */
  readonly since: number[];
}

interface StoredJson {
  readonly time?: unknown;
  readonly message?: unknown;
  readonly attributes?: Readonly<Record<string, unknown>>;
  readonly resource?: { readonly attributes?: Readonly<Record<string, unknown>> };
}

/** Null for a record that is no pod's line. */
function parse(json: Buffer, sender: bigint): { stored: StoredJson; source: number } | null {
  try {
    const stored: StoredJson = JSON.parse(json.toString());
    const attributes = stored.resource?.attributes;
    if (!attributes) return null;
    const containerCrc = containerCrcOf((name) => JSON.stringify(attributes[name] ?? null));
    return { stored, source: sourceOf(sender, containerCrc) };
  } catch {
    return null;
  }
}

/** Reads both forms that otlp/record.ts writes. */
class LineFinder implements Finder<Float64Array> {
  readonly #signatures: number[] = [];
  /** By seed. */
  readonly #ends = new Map<number, SequenceEnd>();

  async add({ producer }: BatchHeader, batch: Buffer): Promise<number> {
    if (producer === null) return batch.length;
    const plain = isCompressed(batch) ? await plainBatch(batch) : batch;
    await inTurns(this.#addBatch(plain, producer.id));
    return plain.length;
  }

  *#addBatch(batch: Buffer, sender: bigint): Steps<void> {
    let labels: LineLabels | undefined;
    let source: number | undefined;
    let isStderr = false;
    for (const record = new LineReader(batch, HEADER_SIZE_BYTES); record.next(); ) {
      const value = batch.subarray(record.valueFrom, record.valueTo);
      if (record.labels !== null && record.labels !== labels) {
        if (record.labels.resource !== labels?.resource)
          source = parse(record.labels.resource, sender)?.source;
        labels = record.labels;
        isStderr = labels.fields.includes('"log.iostream":"stderr"');
      }
      if (record.labels === null) this.#addJson(value, sender);
      else if (source !== undefined) this.#addLine(source, isStderr, value, record);
      if (record.offsetDelta % STEP_RECORDS === 0) yield;
    }
  }

  /** The signatures of the lines, and of each sequence's open writes. */
  finish(): Float64Array | null {
    if (this.#signatures.length === 0) return null;
    const open = [...this.#ends].flatMap(([seed, { latest, since }]) => [
      openWriteOf(seed, latest),
      ...since,
    ]);
    return Float64Array.from(this.#signatures.concat(open)).sort();
  }

  #addJson(value: Buffer, sender: bigint): void {
    const parsed = parse(value, sender);
    if (parsed === null) return;
    const { time, message = '', attributes } = parsed.stored;
    if (typeof time !== 'string' || typeof message !== 'string') return;
    const timeMs = Date.parse(time);
    const nanos = Number(time.slice(-7, -1));
    if (Number.isNaN(timeMs + nanos)) return;
    const isStderr = attributes?.['log.iostream'] === 'stderr';
    this.#addLine(parsed.source, isStderr, Buffer.from(message), { timeMs, nanos });
  }

  #addLine(source: number, isStderr: boolean, value: Uint8Array, { timeMs, nanos }: LineTime): void {
    const seed = seedOf(source, isStderr, value);
    const time = { timeMs, nanos };
    this.#signatures.push(signatureOf(value, time, seed));
    const end = this.#ends.get(seed);
    if (end === undefined || compareTimes(time, end.latest) > 0)
      this.#ends.set(seed, { latest: time, since: [] });
    else if (compareTimes(time, end.latest) < 0) end.since.push(openWriteOf(seed, time));
  }
}
