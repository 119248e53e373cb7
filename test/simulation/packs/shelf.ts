// What each partition may have lost, worked out from the committed log and the clients' requests alone. It shares no code with the product's
// tables: a command counts only as far as the settings at its place in the log justify it.
import type { Command } from '../../../src/storage/log/index.ts';
import type { Batch, Checker } from '../checker.ts';
import { DEFAULT } from '../model.ts';
import { Consent } from './consent.ts';

export interface Shelved {
  readonly key: string | null;
  readonly value: string | null;
  readonly epoch: number;
  readonly timeMs: number;
  /** Of its batch, if it is the first record there; otherwise 0. */
  readonly sizeBytes: number;
  /** Since when a tombstone may have been the only record of its key. */
  aloneMs?: number;
  mayBeGone?: true;
}

export interface Row {
  readonly name: string;
  readonly id: string;
  readonly index: number;
  readonly createdAt: number;
  readonly records: Shelved[];
  settings: Record<string, string | null>;
  /** It may start here, or lower. */
  mayStart: number;
  /** The volumes may lack the records below it. */
  droppedBelow: number;
}

/** What a client sent as one batch. */
export interface Sent {
  readonly records: readonly { readonly key: string | null; readonly value: string | null }[];
  readonly sizeBytes: number;
}

/** A backup, as a command names it. */
export interface Named {
  readonly url: string;
  readonly key: string;
  readonly timeMs: number;
}

const INTERNAL = 511;

const numberIn = ({ settings }: Row, name: string): number | null =>
  (settings[name] ?? null) === null ? null : Number(settings[name]);
const limitIn = (row: Row, name: string): number =>
  (numberIn(row, name) ?? -1) < 0 ? Infinity : numberIn(row, name)!;
const policyOf = ({ settings }: Row): string => settings['cleanup.policy'] ?? 'delete';
export const compacts = (row: Row): boolean => policyOf(row).includes('compact');
const isOwn = (row: Row): boolean =>
  compacts(row) ||
  ['retention.ms', 'retention.bytes', 'budget.bytes', 'budget.topic'].some((name) => row.settings[name]);

export class Shelf {
  readonly #checker: Checker;
  readonly #rows = new Map<number, Row>([[0, newRow(DEFAULT.name, DEFAULT.id, 0, -1, {})]]);
  /** Deleted ones too. */
  readonly #all: Row[] = [...this.#rows.values()];
  #end = 0;
  #isGuarded = false;
  #allowancesSinceMs = Infinity;
  /** How many records each partition got before that. */
  readonly #unguarded = new Map<Row, number>();
  /** Where the log began or ceased to have a bucket. */
  readonly #buckets: { readonly at: number; readonly isSet: boolean }[] = [];
  readonly #backups: Named[] = [];
  /** By the CRC of the records. */
  readonly sent: Map<number, Sent>;
  /** The offsets below which clients have asked to delete, as `id/index/offset`. */
  readonly asked: Set<string>;
  readonly consent: Consent;
  /** Counts the values that were sent, so that each is different. */
  values: number;

  /** With `original`, the log is restored from a backup of that one. */
  constructor(checker: Checker, original?: Shelf) {
    this.#checker = checker;
    this.sent = new Map(original?.sent);
    this.asked = new Set(original?.asked);
    this.consent = original?.consent ?? new Consent();
    this.values = original?.values ?? 0;
    if (original === undefined) return;
    for (const row of this.rows) row.droppedBelow = row.records.length;
    this.#backups.length = 0;
  }

  get end(): number {
    return this.#checker.end;
  }

  /** The committed ones, oldest first. */
  get backups(): readonly Named[] {
    this.#follow();
    return this.#backups;
  }

  /** As the tables at a commit offset show it. */
  hasBucket(commit = Infinity): boolean {
    return this.#buckets.findLast(({ at }) => at < commit)?.isSet ?? false;
  }

  get rows(): readonly Row[] {
    this.#follow();
    return [...this.#rows.values()];
  }

  find(id: string, index: number): Row | undefined {
    this.#follow();
    return this.#all.find((row) => row.id === id && row.index === index);
  }

  #follow(): void {
    const { ledger } = this.#checker;
    for (
      let batch = ledger.batchAt(this.#end);
      batch?.base === this.#end;
      batch = ledger.batchAt(this.#end)
    ) {
      this.#end = batch.end;
      if (batch.topic === INTERNAL) for (const command of batch.commands) this.#run(command, batch);
      else this.#add(batch);
    }
    // Until a command guards it, the log's retention deletes without one.
    const { maxBytes, maxAgeMs } = this.consent.lowest;
    if (Math.min(maxBytes, maxAgeMs) === Infinity) return;
    for (const [row, count] of this.#unguarded) row.mayStart = Math.max(row.mayStart, count);
  }

  #add({ topic, crc, epoch, timestampMs: timeMs }: Batch): void {
    const row = this.#rows.get(topic)!;
    const plain = () => ({
      records: this.#checker.sent.get(crc)!.map((value) => ({ key: null, value })),
      sizeBytes: Number.POSITIVE_INFINITY,
    });
    const { records, sizeBytes } = this.sent.get(crc) ?? plain();
    for (const [at, record] of records.entries())
      row.records.push({ ...record, epoch, timeMs, sizeBytes: at === 0 ? sizeBytes : 0 });
    if (!this.#isGuarded) this.#unguarded.set(row, row.records.length);
  }

  #run(command: Command, { base, timestampMs }: Batch): void {
    const { create, configure, delete: deleted, startAt, pack, compacted, deleteBelow, bucket } = command;
    // A delayed clock reading can set log time back between a decision and its stamp.
    const nowMs = Math.max(timestampMs, this.#checker.commandsMs.get(base) ?? 0);
    if (bucket || command.leaveBucket) this.#noteBucket(bucket, base);
    if (create) this.#create(create, base);
    for (const [number, row] of this.#rows) {
      if (row.id === deleted) this.#rows.delete(number);
      if (configure && row.id === (configure.id ?? DEFAULT.id))
        row.settings = {
          ...(configure.replace ? {} : row.settings),
          ...Object.fromEntries(configure.settings),
        };
      this.#isGuarded ||= isOwn(row) || startAt !== undefined || deleteBelow !== undefined;
      if (deleteBelow && row.createdAt < deleteBelow.offset)
        row.droppedBelow = Math.max(row.droppedBelow, deleteBelow.ends[number] ?? 0);
      if (startAt?.number === number) this.#startAt(row, startAt, nowMs);
      if (pack?.number === number && compacts(row)) thin(row, pack, timestampMs, nowMs);
      // A pass does not write again what it leaves unchanged.
      if (compacted?.number === number && compacts(row))
        thin(row, { from: 0, to: compacted.below }, timestampMs, nowMs);
    }
  }

  /** Without `bucket`, the log leaves it. */
  #noteBucket(bucket: Command['bucket'], at: number): void {
    const isSet = bucket !== undefined;
    if (isSet !== this.hasBucket()) this.#buckets.push({ at, isSet });
    this.#isGuarded ||= isSet;
    if (bucket?.backup && bucket.backup !== this.#backups.at(-1)?.key)
      this.#backups.push({ url: bucket.url, key: bucket.backup, timeMs: bucket.timeMs });
    if (!isSet && this.consent.mayLeaveBucket)
      for (const row of this.#rows.values()) row.mayStart = Math.max(row.mayStart, row.droppedBelow);
  }

  #create(
    { name, id, number = 0, numbers = [number], settings = [] }: NonNullable<Command['create']>,
    at: number,
  ) {
    if ([...this.#rows].some(([taken, row]) => row.name === name || numbers.includes(taken))) return;
    for (const [index, one] of numbers.entries()) {
      const row = newRow(name, id, index, at, Object.fromEntries(settings));
      this.#rows.set(one, row);
      this.#all.push(row);
    }
  }

  #startAt(row: Row, { offset, asOf }: NonNullable<Command['startAt']>, nowMs: number): void {
    const isAsked = this.asked.has(`${row.id}/${row.index}/${offset}`);
    let allowed = Math.max(
      row.mayStart,
      isAsked ? offset : this.#expiredBelow(row, nowMs, this.hasBucket(asOf)),
    );
    // The first record that is left may lie behind a gap.
    while (row.records[allowed]?.mayBeGone) allowed += 1;
    row.mayStart = Math.max(row.mayStart, Math.min(offset, allowed));
  }

  /** What a budget leaves a partition whatever the others do. The runs have one budget. */
  #equalShareOf(row: Row, nowMs: number, hasBucket: boolean): number {
    const rows = [...this.#rows.values()];
    const owner = rows.find(({ name }) => name === (row.settings['budget.topic'] ?? row.name));
    if (!owner?.settings['budget.bytes']) return Infinity;
    const logBytes = hasBucket ? Infinity : this.consent.lowest.maxBytes;
    const topics = new Set(this.#all.map(({ name }) => name).filter((name) => name.startsWith(owner.name)));
    const partitions = rows.filter(({ id }) => id === row.id);
    // Once the topics have had ten seconds to show their usual size, one that grows quickly keeps its part of an eighth.
    this.#allowancesSinceMs = Math.min(
      this.#allowancesSinceMs,
      JSON.parse(owner.settings['budget.allowances'] ?? '{}').sinceMs ?? Infinity,
    );
    const parts = nowMs - this.#allowancesSinceMs >= 10_000 ? 8 * topics.size : topics.size;
    return Math.min(limitIn(owner, 'budget.bytes'), 0.4 * logBytes) / parts / partitions.length;
  }

  #expiredBelow(row: Row, nowMs: number, hasBucket: boolean): number {
    const { records } = row;
    const { lowest } = this.consent;
    const maxAgeMs = hasBucket ? lowest.bucketAgeMs : lowest.maxAgeMs;
    if (!isOwn(row) && !hasBucket && lowest.maxBytes < Infinity) return records.length;
    if (!policyOf(row).includes('delete')) return 0;
    const ageMs = numberIn(row, 'retention.ms') ?? (compacts(row) ? -1 : maxAgeMs);
    const byAge = ageMs < 0 ? 0 : records.findLastIndex(({ timeMs }) => timeMs < nowMs - ageMs) + 1;
    let missingBytes = Math.min(limitIn(row, 'retention.bytes'), this.#equalShareOf(row, nowMs, hasBucket));
    if (missingBytes === Infinity) return byAge;
    let bySizeBelow = records.length;
    while (missingBytes > 0 && bySizeBelow > 0) missingBytes -= records[--bySizeBelow]!.sizeBytes;
    return Math.max(byAge, bySizeBelow);
  }
}

function newRow(name: string, id: string, index: number, createdAt: number, settings: Row['settings']): Row {
  return { name, id, index, createdAt, settings, records: [], mayStart: 0, droppedBelow: 0 };
}

/** A pack of a compacted partition may lack replaced records that are old enough, and tombstones that have been alone for long enough. */
function thin(row: Row, { from, to }: { from: number; to: number }, stampMs: number, nowMs: number): void {
  const { records } = row;
  const last = new Map(records.map(({ key }, offset) => [key, offset]));
  const keptMs = numberIn(row, 'delete.retention.ms') ?? 86_400_000;
  const lagMs = numberIn(row, 'min.compaction.lag.ms') ?? 0;
  for (let offset = from; offset < Math.min(to, records.length); offset += 1) {
    const record = records[offset]!;
    if (record.key === null) continue;
    if (last.get(record.key)! > offset && nowMs - record.timeMs >= lagMs) record.mayBeGone = true;
    if (record.value !== null) continue;
    record.aloneMs ??= stampMs;
    if (nowMs - record.aloneMs >= keptMs && offset < records.length - 1) record.mayBeGone = true;
  }
}
