// The contents of a history in memory, compact enough for a million calls: calls are columns of numbers, each text is
// stored once, and of each record only the first read is kept. Later reads of it are compared with the first one
// immediately.

import { Names, NONE, Numbers, OUTCOMES } from './columns.ts';
import type {
  AppendCall,
  EventLine,
  FinalRead,
  HistoryHeader,
  ReadCall,
  ReadRow,
  SendsLine,
} from './history.ts';
import { HistoryError } from './parse.ts';
import type { Evidence, Findings } from './report.ts';

/** The position of a line. */
export interface Place {
  readonly file: number;
  readonly line: number;
}

const appendColumns = () => ({
  file: new Numbers(),
  line: new Numbers(),
  process: new Numbers(),
  call: new Numbers(),
  start: new Numbers(),
  end: new Numbers(),
  outcome: new Numbers(),
  offset: new Numbers(),
  count: new Numbers(),
  epoch: new Numbers(),
  producer: new Numbers(),
  /** Index of its first value in `sent`; `size` values belong to it. */
  firstSent: new Numbers(),
  size: new Numbers(),
});

const readColumns = () => ({
  file: new Numbers(),
  line: new Numbers(),
  process: new Numbers(),
  start: new Numbers(),
  end: new Numbers(),
  outcome: new Numbers(),
  logger: new Numbers(),
  /** 1 for linearizable reads. */
  linearizable: new Numbers(),
  asked: new Numbers(),
  first: new Numbers(),
  next: new Numbers(),
  commit: new Numbers(),
});

/** The range that the reads of one process cover. Used for final reads. */
interface Cover {
  readonly from: number;
  next: number;
  /** The first read that did not continue where the previous one ended. */
  brokenBy: number | null;
}

export class Recorded {
  readonly files: string[] = [];
  readonly headers: (HistoryHeader & Place)[] = [];
  readonly finals: (FinalRead & Place)[] = [];
  readonly events: EventLine[] = [];
  readonly sends = new Map<string, (SendsLine & Place)[]>();
  readonly covers = new Map<number, Cover>();
  readonly appends = appendColumns();
  readonly reads = readColumns();
  /** Names of processes, loggers and producers. */
  readonly names = new Names();
  /** All values, sent or read. */
  readonly values = new Names();
  /** The numbers of the values sent, append by append. */
  readonly sent = new Numbers();
  /** Indexed by value: the append that sent it, or NONE if it was only read. */
  readonly appendOf = new Numbers();
  readonly ledger: Ledger;
  readonly findings: Findings;

  constructor(findings: Findings) {
    this.findings = findings;
    this.ledger = new Ledger(this);
  }

  addAppend(call: AppendCall, { file, line }: Place): void {
    const { appends, names } = this;
    const at = appends.line.length;
    appends.file.push(file);
    appends.line.push(line);
    appends.process.push(names.number(call.process));
    appends.call.push(call.call);
    appends.start.push(call.start);
    appends.end.push(call.end ?? NONE);
    appends.outcome.push(OUTCOMES.indexOf(call.outcome));
    appends.offset.push(call.outcome === 'ok' ? (call.offset ?? NONE) : NONE);
    appends.count.push(call.count ?? NONE);
    appends.epoch.push(call.epoch ?? NONE);
    appends.producer.push(call.producer === undefined ? NONE : names.number(call.producer));
    appends.firstSent.push(this.sent.length);
    appends.size.push(call.values.length);
    for (const text of call.values) {
      const value = this.valueNumber(text);
      const before = this.appendOf.at(value);
      if (before !== NONE)
        throw new HistoryError(
          `${this.files[file]}:${line}: ${JSON.stringify(text)} was sent before, by line ${appends.line.at(before)} of ${this.files[appends.file.at(before)]}: values must be unique`,
        );
      this.appendOf.set(value, at);
      this.sent.push(value);
    }
  }

  addRead(call: ReadCall, { file, line }: Place): void {
    const { reads, names, ledger } = this;
    const at = reads.line.length;
    const [first] = call.records;
    const last = call.records.at(-1);
    reads.file.push(file);
    reads.line.push(line);
    reads.process.push(names.number(call.process));
    reads.start.push(call.start);
    reads.end.push(call.end ?? NONE);
    reads.outcome.push(OUTCOMES.indexOf(call.outcome));
    reads.logger.push(names.number(call.logger));
    reads.linearizable.push(call.consistency === 'linearizable' ? 1 : 0);
    reads.asked.push(typeof call.offset === 'number' && call.group === undefined ? call.offset : NONE);
    reads.first.push(first ? first[0] : NONE);
    reads.next.push(last ? last[0] + 1 : NONE);
    reads.commit.push(call.commit ?? NONE);
    for (const row of call.records) ledger.see(row, at);
    if (first && last) this.#cover(names.number(call.process), first[0], last[0] + 1, at);
  }

  addSends(line: SendsLine & Place): void {
    const before = this.sends.get(line.process);
    if (before) before.push(line);
    else this.sends.set(line.process, [line]);
  }

  valueNumber(text: string): number {
    const value = this.values.number(text);
    if (value === this.appendOf.length) {
      this.appendOf.push(NONE);
      this.ledger.newValue();
    }
    return value;
  }

  appendEvidence(at: number): Evidence {
    return { ...this.#where(this.appends, at), text: describeAppend(this, at) };
  }

  readEvidence(at: number): Evidence {
    return { ...this.#where(this.reads, at), text: describeRead(this, at) };
  }

  placeEvidence({ file, line }: Place, text: string): Evidence {
    return { file: this.files[file] ?? '', line, text };
  }

  #where({ file, line }: { file: Numbers; line: Numbers }, at: number): { file: string; line: number } {
    return { file: this.files[file.at(at)] ?? '', line: line.at(at) };
  }

  #cover(process: number, from: number, next: number, read: number): void {
    const cover = this.covers.get(process);
    if (!cover) this.covers.set(process, { from, next, brokenBy: null });
    else {
      if (cover.next !== from) cover.brokenBy ??= read;
      cover.next = Math.max(cover.next, next);
    }
  }
}

// The ledger: which value was first seen at each offset, and at which offset each value was first seen. A later read
// must agree. A value at a second offset was stored twice or moved.

/** The source of a slot is a read, or ~append if only an acknowledgement shows the value. */
const isRead = (source: number): boolean => source >= 0;

class Ledger {
  readonly #recorded: Recorded;
  readonly #slots = new Map<number, number>();
  readonly offset = new Numbers();
  readonly value = new Numbers();
  readonly epoch = new Numbers();
  readonly timestamp = new Numbers();
  readonly source = new Numbers();
  /** Indexed by value: the offset where it was first read, the read that did so, and the read that ended first. */
  readonly foundAt = new Numbers();
  readonly foundBy = new Numbers();
  readonly seenEnd = new Numbers();
  readonly seenBy = new Numbers();
  /** Offsets at which two values were read. */
  readonly disputed = new Set<number>();
  /** Values read at two offsets, with the later read. */
  readonly doubles = new Map<number, { readonly offset: number; readonly read: number }>();

  constructor(recorded: Recorded) {
    this.#recorded = recorded;
  }

  /** Extends the columns for a new value. */
  newValue(): void {
    this.foundAt.push(NONE);
    this.foundBy.push(NONE);
    this.seenEnd.push(Number.POSITIVE_INFINITY);
    this.seenBy.push(NONE);
  }

  /** The number of different offsets that were read. */
  get readOffsets(): number {
    let count = 0;
    for (let slot = 0; slot < this.source.length; slot += 1) if (isRead(this.source.at(slot))) count += 1;
    return count;
  }

  slot(offset: number): number | undefined {
    return this.#slots.get(offset);
  }

  /** Whether a read returned a record at this offset. */
  read(offset: number): boolean {
    const slot = this.#slots.get(offset);
    return slot !== undefined && isRead(this.source.at(slot));
  }

  /** Registers a row of a read. */
  see([offset, text, epoch, timestampMs = NONE]: ReadRow, read: number): void {
    const value = this.#recorded.valueNumber(text);
    this.#place(value, offset, read);
    const slot = this.#slots.get(offset);
    if (slot === undefined) this.#add(offset, value, epoch, timestampMs, read);
    else if (this.value.at(slot) !== value) this.#dispute(offset, slot, value, read);
    else this.#compare(offset, slot, epoch, timestampMs, read);
  }

  #compare(offset: number, slot: number, epoch: number, timestampMs: number, read: number): void {
    const before = this.timestamp.at(slot);
    const timesDiffer = before !== NONE && timestampMs !== NONE && before !== timestampMs;
    if (this.epoch.at(slot) !== epoch || timesDiffer)
      this.#recorded.findings.add(
        'record-changed',
        `offset ${offset} was read with epoch ${this.epoch.at(slot)}${timesDiffer ? ` and timestamp ${before}` : ''}, and with epoch ${epoch}${timesDiffer ? ` and timestamp ${timestampMs}` : ''}`,
        () => [this.evidence(slot), this.#recorded.readEvidence(read)],
      );
  }

  /** Registers a value that was acknowledged at an offset that nobody has read. */
  claim(offset: number, value: number, epoch: number, append: number): void {
    const slot = this.#slots.get(offset);
    if (slot === undefined) this.#add(offset, value, epoch, NONE, ~append);
    else if (this.value.at(slot) !== value)
      this.#recorded.findings.add(
        'two-values',
        `two appends were acknowledged at offset ${offset}: ${this.#text(this.value.at(slot))} and ${this.#text(value)}`,
        () => [this.evidence(slot), this.#recorded.appendEvidence(append)],
      );
  }

  /** The call that shows the value of a slot. */
  evidence(slot: number): Evidence {
    const source = this.source.at(slot);
    return isRead(source) ? this.#recorded.readEvidence(source) : this.#recorded.appendEvidence(~source);
  }

  /** The slots, sorted by offset. */
  inOrder(): Float64Array {
    return this.offset.order();
  }

  #add(offset: number, value: number, epoch: number, timestampMs: number, source: number): void {
    this.#slots.set(offset, this.offset.length);
    this.offset.push(offset);
    this.value.push(value);
    this.epoch.push(epoch);
    this.timestamp.push(timestampMs);
    this.source.push(source);
  }

  #place(value: number, offset: number, read: number): void {
    const end = this.#recorded.reads.end.at(read);
    if (end !== NONE && end < this.seenEnd.at(value)) {
      this.seenEnd.set(value, end);
      this.seenBy.set(value, read);
    }
    const found = this.foundAt.at(value);
    if (found === NONE) {
      this.foundAt.set(value, offset);
      this.foundBy.set(value, read);
    } else if (found !== offset && !this.doubles.has(value)) this.doubles.set(value, { offset, read });
  }

  #dispute(offset: number, slot: number, value: number, read: number): void {
    this.disputed.add(offset);
    this.#recorded.findings.add(
      'two-values',
      `offset ${offset} was read as ${this.#text(this.value.at(slot))} and as ${this.#text(value)}`,
      () => [this.evidence(slot), this.#recorded.readEvidence(read)],
    );
  }

  #text(value: number): string {
    return JSON.stringify(this.#recorded.values.text(value));
  }
}

// Describes a call in one line for people: who, what, when, and the result.

/** `12:00:01.123` in UTC, to find the moment in the logs of the loggers. */
const clockTime = (ms: number): string => new Date(ms).toISOString().slice(11, 23);

export const span = (start: number, end: number): string =>
  `${clockTime(start)} to ${end === NONE ? 'never' : clockTime(end)}`;

function describeAppend({ appends, sent, values, names }: Recorded, at: number): string {
  const first = values.text(sent.at(appends.firstSent.at(at)));
  const size = appends.size.at(at);
  const what = size === 1 ? JSON.stringify(first) : `${JSON.stringify(first)} and ${size - 1} more`;
  const outcome = OUTCOMES[appends.outcome.at(at)] as string;
  const result =
    outcome === 'ok'
      ? `acknowledged at offset ${appends.offset.at(at)}, epoch ${appends.epoch.at(at)}`
      : outcome;
  return `${names.text(appends.process.at(at))} appends ${what}, ${span(appends.start.at(at), appends.end.at(at))}: ${result}`;
}

function describeRead({ reads, names }: Recorded, at: number): string {
  const kind = reads.linearizable.at(at) === 1 ? 'reads (linearizable)' : 'reads';
  const asked = reads.asked.at(at);
  const from = asked === NONE ? '' : ` from ${asked}`;
  const first = reads.first.at(at);
  const got = first === NONE ? 'no records' : `records ${first} to ${reads.next.at(at) - 1}`;
  const commit = reads.commit.at(at);
  const outcome = OUTCOMES[reads.outcome.at(at)] as string;
  return `${names.text(reads.process.at(at))} ${kind}${from} at ${names.text(reads.logger.at(at))}, ${span(reads.start.at(at), reads.end.at(at))}: ${outcome}, ${got}${commit === NONE ? '' : `, commit ${commit}`}`;
}
