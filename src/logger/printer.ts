// Prints the log on stdout. While this logger leads, each committed record becomes one line. The printer reads the log at its own pace and
// keeps only an offset, so it never delays an append.
//
// Printing a line costs more than appending a small record. Therefore only a limited number is printed per second. One line for each partition
// summarizes the rest of that second by its offsets. All records can be read from any logger.

import { isUtf8 } from 'node:buffer';
import { StringDecoder } from 'node:string_decoder';
import { type Logger as PinoLogger, pino } from 'pino';
import {
  type BatchHeader,
  batchesOf,
  plainBatches,
  type StoredRecord,
  storedRecordsOf,
} from '../common/batch/index.ts';
import { messageOf } from '../common/errors.ts';
import { release } from '../common/lib/buffers.ts';
import { loopShare } from '../common/lib/loop-share.ts';
import { printableJson } from '../common/lib/text.ts';
import { inTurns, type Steps } from '../common/lib/turns.ts';
import {
  DEFAULT_PLACE,
  DEFAULT_TOPIC,
  type LogOffset,
  type Partition,
  type PartitionPlace,
  type SharedLog,
  type Topic,
  type TopicOffset,
} from '../storage/log/index.ts';
import type { ReplicatedLog, Role } from '../storage/operations/index.ts';

const READ_BYTES = 256 * 1024;
/** Lines wait in memory while stdout is slow. Printing pauses above this size of their values; a line may take six times as much. */
const UNWRITTEN_MAX_BYTES = 256 * 1024;
/** About what a line takes without its value. */
const LINE_BYTES = 100;
const SLICE_BYTES = 64 * 1024;
/** A longer value is printed in parts of this size, unless the logger's limit for records is higher. */
const PART_MIN_BYTES = 1024 * 1024;
const SECOND_MS = 1000;
/** After printing, wait this long, so that the next lines share one write: each write costs a round trip to a thread. */
const PAUSE_MS = 10;

export interface PrinterOptions {
  readonly log: SharedLog;
  readonly replicated: Pick<ReplicatedLog, 'commit' | 'onRole' | 'onCommit'>;
  readonly out: PinoLogger;
  /** The destination of `out`. It emits `drain` whenever it has written all lines. */
  readonly stdout: { write(line: string): unknown; on(event: 'drain', run: () => void): unknown };
  /** Records printed per second; 0: all. */
  readonly linesPerSecond: number;
  /** Topics of which nothing is printed, not even a summary. The default topic has no name here. */
  readonly hides?: (topic: string | undefined) => boolean;
  /** Values up to this size are printed as one line. */
  readonly recordBytes?: number;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** Calls `run` once after `ms`. */
  readonly after: (ms: number, run: () => void) => void;
  /** Calls `run` once, after everything that is due now: clients get their answers first. */
  readonly soon: (run: () => void) => void;
  readonly onPrinted: (records: number) => void;
}

/** One partition. Lines name no topic for the default one, and no partition while a topic has only one. */
interface PrintedTopic extends PartitionPlace {
  readonly id: string;
  readonly name?: string;
  readonly partition?: number | undefined;
}
const DEFAULT: PrintedTopic = { ...DEFAULT_PLACE, id: '' };

const printedOf = (
  { id, name, partitions }: Topic,
  { number, createdAt, index }: Partition,
): PrintedTopic => ({
  number,
  createdAt,
  id: `${id}/${index}`,
  name,
  partition: partitions.length > 1 ? index : undefined,
});

/** Lists the printed partitions with the commit offsets that they had at one moment. */
type Commits = () => (readonly [PrintedTopic, TopicOffset])[];

/** Where a record belongs. Its offset in the topic is `shift` above that in the log. */
interface Place {
  readonly topic: PrintedTopic;
  readonly shift: number;
}

export class Printer {
  readonly #options: PrinterOptions;
  readonly #linesPerSecond: number;
  #next: LogOffset = 0;
  /** `#next` in the offsets of each topic, by its id. A topic that is missing begins at its first offset. */
  #nextInTopic = new Map<string, TopicOffset>();
  /** Until the first summary has added them to `#nextInTopic`. */
  #commitsAtTakeover: Commits | null = null;
  /** Records below this are to be printed: while this logger leads, all committed ones; afterwards, those committed until then. */
  #until: LogOffset = 0;
  /** `#until` in the offsets of each topic; null while this logger leads. */
  #endsAtStepDown: Commits | null = null;
  #unwrittenBytes = 0;
  #onDrained = (): void => {};
  #running = false;
  #waking = false;
  #printedAtMs = Number.NEGATIVE_INFINITY;
  /** The current second, and the lines printed in it. */
  #secondMs = Number.NEGATIVE_INFINITY;
  #lines = 0;
  /** True if the rest of this second is summarized at its end. */
  #summing = false;

  constructor(options: PrinterOptions) {
    const { replicated, linesPerSecond } = options;
    this.#options = options;
    this.#linesPerSecond = linesPerSecond === 0 ? Number.POSITIVE_INFINITY : linesPerSecond;
    // A new leader continues at the commit offset that it knew, so some records of the old leader are printed again.
    replicated.onRole((role: Role) => {
      const leads = role.kind === 'leader';
      if (leads === this.#leading) return;
      if (leads) {
        this.#next = replicated.commit;
        this.#nextInTopic = new Map();
        this.#commitsAtTakeover = this.#commits();
      }
      this.#endsAtStepDown = leads ? null : this.#commits();
      this.#until = leads ? Number.POSITIVE_INFINITY : replicated.commit;
      if (this.#summing) this.#sumUp();
      this.#wake();
    });
    replicated.onCommit(() => this.#wakeSoon());
    options.stdout.on('drain', () => {
      this.#unwrittenBytes = 0;
      this.#onDrained();
    });
  }

  get #leading(): boolean {
    return this.#until === Number.POSITIVE_INFINITY;
  }

  /** Offset after the last record that may be printed now. */
  get #below(): number {
    return Math.min(this.#options.replicated.commit, this.#until);
  }

  #wakeSoon(): void {
    if (this.#waking || !this.#leading) return;
    this.#waking = true;
    const wake = (): void => {
      this.#waking = false;
      this.#wake();
    };
    const { now, after, soon } = this.#options;
    const waitMs = this.#printedAtMs + PAUSE_MS - now();
    if (waitMs > 0) after(waitMs, wake);
    else soon(wake);
  }

  #wake(): void {
    if (this.#running || this.#summing || this.#next >= this.#below) return;
    const { out } = this.#options;
    this.#running = true;
    this.#run().then(
      () => {
        this.#running = false;
        this.#printedAtMs = this.#options.now();
        // The commit may have advanced since the loop checked it.
        this.#wake();
      },
      (error: unknown) => {
        this.#running = false;
        out.error(
          { offset: this.#next },
          `cannot print records from log offset ${this.#next}: ${messageOf(error)}`,
        );
      },
    );
  }

  async #run(): Promise<void> {
    const { log, onPrinted } = this.#options;
    while (this.#next < this.#below) {
      const most = this.#linesLeft();
      // A process that no longer leads may end soon.
      if (most === 0) return this.#leading ? this.#sumUpLater() : this.#sumUp();
      const from = Math.max(this.#next, log.first);
      const below = this.#below;
      const limits = { maxBytes: READ_BYTES, below };
      const stored = log.readRecent(from, limits) ?? (await log.read(from, limits));
      const batches = await plainBatches(this.#skipHidden(stored), READ_BYTES);
      const printed = await this.#printAll(batches, from, Math.min(below, Math.max(from, this.#next) + most));
      [...stored, ...batches].forEach(release);
      if (this.#next <= from) throw new Error(`no record at log offset ${from} below commit`);
      this.#lines += printed;
      onPrinted(printed);
    }
  }

  /** Returns the number of lines. */
  async #printAll(batches: readonly Buffer[], from: number, below: number): Promise<number> {
    let printed = 0;
    let last: { readonly number: number; readonly place: Place | null } | undefined;
    for (const buffer of batches)
      for (const { header, bytes } of batchesOf(buffer)) {
        if (header.baseOffset >= below) return printed;
        // Consecutive batches of one topic have the same place.
        if (last?.number !== header.topic)
          last = { number: header.topic, place: await this.#placeOf(header) };
        const { place } = last;
        if (place === null) {
          this.#next = header.baseOffset + header.count;
          continue;
        }
        for (const record of storedRecordsOf([bytes], from, below)) {
          await this.#printRecord(record, place);
          printed += 1;
          this.#next = record.offset + 1;
          if (this.#unwrittenBytes > UNWRITTEN_MAX_BYTES) await this.#drained();
          if (loopShare.spent()) await loopShare.turn();
        }
      }
    return printed;
  }

  /** Moves past hidden batches without decompressing them, and returns the others up to the next hidden one. */
  #skipHidden(stored: readonly Buffer[]): readonly Buffer[] {
    const { hides, log } = this.#options;
    if (hides === undefined) return stored;
    const shown: Buffer[] = [];
    for (const buffer of stored)
      for (const { header, bytes } of batchesOf(buffer))
        if (!hides(log.tables.atEnd.numbered(header.topic)?.name)) shown.push(bytes);
        else if (shown.length > 0) return shown;
        else this.#next = header.baseOffset + header.count;
    return shown;
  }

  #drained(): Promise<void> {
    return new Promise((resolve) => {
      this.#onDrained = resolve;
    });
  }

  /** Null for batches that are not printed: commands, and those of deleted topics. */
  async #placeOf({ topic: number, baseOffset }: BatchHeader): Promise<Place | null> {
    const { log } = this.#options;
    if (number === DEFAULT_TOPIC)
      return { topic: DEFAULT, shift: (await log.partition(DEFAULT).offsetAt(baseOffset)) - baseOffset };
    const [owner, partition] = [log.tables.atEnd.numbered(number), log.tables.atEnd.partitionOf(number)];
    const topic = owner && partition && printedOf(owner, partition);
    if (topic === undefined || topic.createdAt > baseOffset) return null;
    const shift = (await log.partition(topic).offsetAt(baseOffset)) - baseOffset;
    // A deletion meanwhile leaves the offsets of another partition, or of none.
    return log.tables.atEnd.partitionOf(number)?.createdAt === topic.createdAt ? { topic, shift } : null;
  }

  #linesLeft(): number {
    const nowMs = this.#options.now();
    if (nowMs - this.#secondMs >= SECOND_MS) {
      this.#secondMs = nowMs;
      this.#lines = 0;
    }
    return Math.max(0, this.#linesPerSecond - this.#lines);
  }

  #sumUpLater(): void {
    const { now, after } = this.#options;
    this.#summing = true;
    after(Math.max(0, this.#secondMs + SECOND_MS - now()), () => {
      this.#summing = false;
      this.#sumUp();
      this.#wake();
    });
  }

  /** One line for each partition that has records which were not printed. */
  #sumUp(): void {
    if (this.#next >= this.#below) return;
    this.#next = this.#below;
    for (const [{ id }, commit] of this.#commitsAtTakeover?.() ?? [])
      if (!this.#nextInTopic.has(id)) this.#nextInTopic.set(id, commit);
    this.#commitsAtTakeover = null;
    const ends = this.#endsAtStepDown ?? this.#commits();
    for (const [topic, end] of ends()) {
      const from =
        this.#nextInTopic.get(topic.id) ?? this.#options.log.partition(topic).committed.firstOffset ?? 0;
      const [to, records] = [end - 1, end - from];
      if (records <= 0 || this.#options.hides?.(topic.name)) continue;
      this.#nextInTopic.set(topic.id, end);
      const { name, partition } = topic;
      const where =
        name === undefined ? '' : ` of ${name}${partition === undefined ? '' : `, partition ${partition}`}`;
      this.#options.out.info(
        { event: 'not-printed', topic: name, partition, from, to, records },
        `${records} more records, at offsets ${from} to ${to}${where}, exceeded the print rate`,
      );
    }
  }

  #commits(): Commits {
    const { log, hides } = this.#options;
    const { tables } = log;
    // A takeover waits for this, so it only notes numbers. There may be thousands of topics.
    const topics = tables.committed.list().filter(({ name }) => !hides?.(name));
    const commits = [tables.commitOf(DEFAULT.number)];
    for (const { partitions } of topics)
      for (const { number } of partitions) commits.push(tables.commitOf(number));
    return () => {
      const others = topics.flatMap((topic) => topic.partitions.map((one) => printedOf(topic, one)));
      return [DEFAULT, ...others].map((topic, at) => [topic, commits[at] as TopicOffset]);
    };
  }

  #printRecord({ offset, epoch, value }: StoredRecord, { topic, shift }: Place): void | Promise<void> {
    const { out, recordBytes = 0 } = this.#options;
    const fields = { topic: topic.name, partition: topic.partition, offset: offset + shift, epoch };
    this.#nextInTopic.set(topic.id, fields.offset + 1);
    if (!out.isLevelEnabled('info')) return;
    const partBytes = Math.max(PART_MIN_BYTES, recordBytes);
    if (value !== null && value.length > partBytes) return this.#printParts(fields, value, partBytes);
    return inTurns(this.#print(fields, value, value === null || isUtf8(value)));
  }

  /** A line may take six times the size of its value, and is copied again on its way out. */
  async #printParts(fields: object, value: Buffer, partBytes: number): Promise<void> {
    const isText = isUtf8(value);
    const ends: number[] = [];
    for (let end = 0; end < value.length; ends.push(end)) {
      end = Math.min(value.length, end + partBytes);
      // Not inside a character.
      while (isText && ((value[end] ?? 0) & 0xc0) === 0x80) end -= 1;
    }
    for (const [at, end] of ends.entries()) {
      if (this.#unwrittenBytes > UNWRITTEN_MAX_BYTES) await this.#drained();
      const part = value.subarray(ends[at - 1] ?? 0, end);
      await inTurns(this.#print({ ...fields, part: at + 1, parts: ends.length }, part, isText));
    }
  }

  *#print(fields: object, value: Buffer | null, isText: boolean): Steps<void> {
    const { out } = this.#options;
    this.#unwrittenBytes += LINE_BYTES + (value?.length ?? 0);
    if (value === null) out.info(fields, 'Received a record without a value');
    else if (!isText)
      out.info({ ...fields, base64: value.toString('base64') }, `Received ${value.length} bytes`);
    else if (value.length <= SLICE_BYTES) out.info(fields, `Received ${value.toString('utf8')}`);
    else this.#options.stdout.write(yield* longLine(out, fields, value));
  }
}

const LINE_END = '"}\n';

/** The line that `out` would write. It would escape the value at once, which takes tens of milliseconds for a megabyte. */
function* longLine(out: PinoLogger, fields: object, value: Buffer): Steps<string> {
  let line = '';
  const write = (short: string): void => {
    line = short.slice(0, -LINE_END.length);
  };
  pino({ base: out.bindings() }, { write }).info(fields, 'Received ');
  const decoder = new StringDecoder();
  for (let at = 0; at < value.length; at += SLICE_BYTES) {
    line += printableJson(JSON.stringify(decoder.write(value.subarray(at, at + SLICE_BYTES))).slice(1, -1));
    yield;
  }
  return line + LINE_END;
}
