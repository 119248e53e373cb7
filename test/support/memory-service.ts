// An in-memory logger for tests of the HTTP API. It stores what it is sent, assigns offsets without holes and
// checks producers by the same rules as the real log. Tests can delay commits and move leadership.

import { zstdDecompressSync } from 'node:zlib';
import {
  encodeBatch,
  HEADER_SIZE_BYTES,
  isCompressed,
  type LogRecord,
  type ProducerStamp,
  type RecordInput,
  readHeader,
  recordsOf,
  stampBatch,
  stampTime,
  writeHeader,
} from '../../src/batch/index.ts';
import type {
  AppendResult,
  LeaderAddress,
  LeadershipEpoch,
  Stats,
  StatsSample,
  Status,
} from '../../src/contract/index.ts';
import { type ErrorCode, LoggerError } from '../../src/errors.ts';
import { type Coordinator, GroupRefusal } from '../../src/groups/index.ts';
import { NO_SETTINGS, type ProducerState } from '../../src/log/index.ts';
import { Admission, type AdmissionLimits } from '../../src/service/admission.ts';
import { GroupAccess } from '../../src/service/group-access.ts';
import type {
  LoggerService,
  OfferedBatch,
  PartitionLog,
  ReadResult,
  ServedTopic,
  TopicKey,
} from '../../src/service/index.ts';
import { SimulatedGroups } from './groups.ts';

interface Waiter {
  readonly offset: number;
  readonly done: (committed: boolean) => void;
}

interface Batch {
  readonly sequence: number;
  readonly offset: number;
  readonly content: string;
  readonly count: number;
}

function notForHttp(): never {
  throw new Error('the HTTP API does not call this');
}

function withoutZstd(batch: Buffer): Buffer {
  if (!isCompressed(batch)) return batch;
  const header = batch.subarray(0, HEADER_SIZE_BYTES);
  const plain = Buffer.concat([header, zstdDecompressSync(batch.subarray(HEADER_SIZE_BYTES))]);
  writeHeader(plain, readHeader(batch, 0).count, { timestampMs: 0, producer: null });
  return plain;
}

export class MemoryService implements LoggerService, ServedTopic, PartitionLog {
  readonly index: number = 0;
  settings = NO_SETTINGS;
  readonly partitions: MemoryService[] = [this];
  storesCompressed = true;
  /** The batches of `appendBatch`, as they came. */
  readonly offered: Buffer[] = [];
  readonly cluster = this;
  readonly id = 'logger-0';
  readonly name: string = 'test';
  get topicId(): string {
    return `id-of-${this.name}`;
  }
  readonly admission: Admission;
  epoch = 1;
  /** False: the test commits by hand. */
  commitsAtOnce = true;
  /** False imitates a restarted logger that has not heard from a leader yet. */
  commitIsCurrent = true;
  /** Thrown by the next append, before it stores anything. */
  refusal: LoggerError | Error | null = null;
  readiness = { ok: true, reason: 'serving reads and taking part' };
  liveness = { ok: true, reason: 'the event loop turns' };
  confirmations = 0;
  transfers: (string | null)[] = [];
  wanted: readonly string[] | null = null;
  readonly rebuilds: ('records' | 'empty')[] = [];
  samples: StatsSample[] = [];
  epochs: LeadershipEpoch[] = [];
  #role: 'leader' | 'follower' = 'leader';
  #leader: LeaderAddress | null = null;
  #first = 0;
  #commit = 0;
  #records: LogRecord[] = [];
  #waiters = new Set<Waiter>();
  #pending = new Set<(error: LoggerError) => void>();
  #producers = new Map<bigint, ProducerState & { readonly batches: Batch[] }>();

  constructor(limits: Partial<AdmissionLimits> = {}) {
    this.admission = new Admission({ maxPendingRequests: 1000, maxPendingBytes: 1024 * 1024, ...limits });
  }

  lead(): void {
    this.epoch += 1;
    this.#role = 'leader';
  }

  /** Stops leading. Uncommitted appends end with an unknown outcome, as in a real logger. */
  follow(leader: LeaderAddress | null): void {
    this.#role = 'follower';
    this.#leader = leader;
    for (const fail of this.#pending) fail(new LoggerError('outcome-unknown'));
  }

  /** Commits appended records up to `offset`. */
  commitTo(offset = this.offsets.end): void {
    this.#commit = Math.max(this.#commit, Math.min(offset, this.offsets.end));
    for (const waiter of this.#waiters) if (this.#commit > waiter.offset) waiter.done(true);
  }

  /** Deletes the records below `first`, as retention does. */
  retainFrom(first: number): void {
    this.#records = this.#records.slice(first - this.#first);
    this.#first = first;
  }

  /** Appends each value separately, as a producer would. */
  fill(...values: (string | Buffer)[]): void {
    this.#store(values.map((value) => ({ value: Buffer.from(value) })));
    this.commitTo();
  }

  get values(): string[] {
    return this.#records.map(({ value }) => value!.toString());
  }

  get waiting(): number {
    return this.#waiters.size;
  }

  gapsBelow = 0;
  readonly localFirst = 0;

  async storedBytes(): Promise<number> {
    return (await this.readBatches(this.offsets.first, Infinity)).reduce(
      (sum, { length }) => sum + length,
      0,
    );
  }

  async deleteBelow(offset: number): Promise<number> {
    await this.requireReached(offset);
    this.retainFrom(Math.max(offset, this.#first));
    return this.#first;
  }

  get offsets(): { first: number; commit: number; end: number } {
    return { first: this.#first, commit: this.#commit, end: this.#first + this.#records.length };
  }

  /**
   * A real logger waits for a takeover here. In tests, leadership has already moved by the time of the call.
   */
  async leaderKnown(): Promise<void> {}

  readonly leaderWaits: { readonly above: number; readonly wake: () => void }[] = [];

  leaderAbove(above: number, signal: AbortSignal): Promise<void> {
    return new Promise((wake) => {
      this.leaderWaits.push({ above, wake });
      signal.addEventListener('abort', () => wake(), { once: true });
    });
  }

  leadership(): ReturnType<LoggerService['leadership']> {
    return this.#role === 'leader' ? { leading: true } : { leading: false, leader: this.#leader };
  }

  async append(records: readonly RecordInput[], stamp: ProducerStamp | null): Promise<AppendResult> {
    const { refusal } = this;
    this.refusal = null;
    if (refusal !== null) throw refusal;
    this.#requireLeadership();
    const repeat = stamp === null ? null : this.#judge(stamp, records);
    const offset = repeat?.offset ?? this.#store(records);
    if (stamp !== null && repeat === null) this.#remember(stamp, offset, records);
    const last = offset + records.length - 1;
    if (this.commitsAtOnce) this.commitTo();
    await Promise.race([this.waitForCommit(last, new AbortController().signal), this.#lost()]);
    return { offset, count: records.length, epoch: this.epoch };
  }

  requireCurrentCommit(): void {
    if (!this.commitIsCurrent) throw new LoggerError('not-ready');
  }

  get isFarBehind(): boolean {
    return !this.commitIsCurrent;
  }

  async caughtUp(): Promise<void> {
    this.requireCurrentCommit();
  }

  async requireReached(offset: number): Promise<void> {
    const { first, commit } = this.offsets;
    if (offset > commit)
      throw new LoggerError('offset-out-of-range', `the log is committed up to offset ${commit}`, {
        extra: { first, commit },
      });
  }

  appendBatch({ bytes, producer }: OfferedBatch): Promise<AppendResult> {
    stampBatch(bytes, 0, this.epoch);
    stampTime(bytes, 0);
    this.offered.push(bytes);
    return this.append([...recordsOf([withoutZstd(bytes)])], producer);
  }

  async read(offset: number, limits: { maxRecords: number; maxBytes: number }): Promise<ReadResult> {
    const { first, commit } = this.offsets;
    const extra = { first, commit };
    if (offset < first) throw new LoggerError('offset-gone', undefined, { extra });
    if (offset > commit) throw new LoggerError('offset-out-of-range', undefined, { extra });
    const records: LogRecord[] = [];
    let bytes = 0;
    for (const record of this.#records.slice(offset - first, commit - first)) {
      if (records.length === limits.maxRecords || (records.length > 0 && bytes >= limits.maxBytes)) break;
      records.push(record);
      bytes += record.value?.length ?? 0;
    }
    const batches = records.map((record) => {
      const batch = encodeBatch([record], { timestampMs: record.timestampMs, producer: null });
      stampBatch(batch, record.offset, record.epoch);
      return batch;
    });
    return { batches, commit, next: offset + records.length };
  }

  async readBatches(offset: number, maxBytes: number): Promise<readonly Buffer[]> {
    return (await this.read(offset, { maxRecords: Number.POSITIVE_INFINITY, maxBytes })).batches;
  }

  async offsetAt(timestampMs: number): Promise<number> {
    const { first, commit } = this.offsets;
    const found = this.#records.findIndex((record) => record.timestampMs >= timestampMs);
    return found === -1 ? commit : Math.min(first + found, commit);
  }

  waitForCommit(offset: number, signal: AbortSignal): Promise<boolean> {
    if (this.#commit > offset) return Promise.resolve(true);
    if (signal.aborted) return Promise.resolve(false);
    return new Promise((resolve) => {
      const leave = (): void => waiter.done(false);
      const waiter: Waiter = {
        offset,
        done: (committed) => {
          this.#waiters.delete(waiter);
          signal.removeEventListener('abort', leave);
          resolve(committed);
        },
      };
      this.#waiters.add(waiter);
      signal.addEventListener('abort', leave, { once: true });
    });
  }

  producer(id: bigint): ProducerState | null {
    return this.#producers.get(id) ?? null;
  }

  // Only Kafka's handlers call these, and their tests use the real service: see kafka-log.ts.
  readonly endOfEpoch = notForHttp;
  readonly producers = notForHttp;
  readonly endAt = notForHttp;
  readonly firstAtOrAfter = notForHttp;
  readonly latestByTime = notForHttp;
  readonly topics = Object.defineProperty(
    {
      default: this,
      find: (key) => this.findTopic(key),
      mayMiss: () => false,
      named: (name) => this.topic(name),
      create: (name) => this.createTopic(name),
      delete: (name) => this.deleteTopic(name),
      autoCreates: false,
      autoCreate: async (name) => this.topic(name),
    },
    'all',
    { get: () => [this, ...this.created.values()] },
  );

  /** Topics are loggers of their own here, with the same epoch. */
  readonly created = new Map<string, MemoryService>();

  readonly coordinated = new SimulatedGroups();
  readonly groups = new GroupAccess(() => this.coordinator(), this.topics);

  coordinator(): Coordinator {
    if (this.#role === 'follower') throw new GroupRefusal('NOT_COORDINATOR');
    return this.coordinated.coordinator;
  }

  findTopic(key: TopicKey): MemoryService | undefined {
    return [this, ...this.created.values()].find(({ name, topicId }) =>
      'name' in key ? key.name === name : key.id === topicId,
    );
  }

  topic(name: string): MemoryService {
    const topic = name === this.name ? this : this.created.get(name);
    if (topic === undefined) throw new LoggerError('unknown-topic');
    return topic;
  }

  partition(index: number): MemoryService {
    const partition = this.partitions[index];
    if (partition === undefined) throw new LoggerError('unknown-partition');
    return partition;
  }

  async createTopic(name: string): ReturnType<LoggerService['createTopic']> {
    this.#requireLeadership();
    const isNew = name !== this.name && !this.created.has(name);
    if (isNew) this.created.set(name, Object.assign(new MemoryService(), { name }));
    const topic = this.topic(name);
    return {
      name,
      topic,
      id: topic.topicId,
      isNew,
      partitions: topic.partitions.length,
      settings: topic.settings,
    };
  }

  async deleteTopic(name: string): Promise<void> {
    this.#requireLeadership();
    this.topic(name);
    this.created.delete(name);
  }

  async transfer(to: string | null): Promise<{ epoch: number; to: string }> {
    this.#requireLeadership();
    if (to === this.id) throw new LoggerError('transfer-impossible', `${to} leads already`);
    this.transfers.push(to);
    return { epoch: this.epoch + 1, to: to ?? 'logger-1' };
  }

  async confirmLeadership(): Promise<void> {
    this.#requireLeadership();
    this.confirmations += 1;
  }

  membership(): ReturnType<LoggerService['membership']> {
    return { wanted: this.wanted, members: this.status().members };
  }

  setWantedMembers(ids: readonly string[] | null): void {
    const { refusal } = this;
    this.refusal = null;
    if (refusal !== null) throw refusal;
    this.wanted = ids;
  }

  async rebuildRegister(empty: boolean): Promise<void> {
    const { leading, ...state } = this.leadership();
    if (leading || ('leader' in state && state.leader)) throw new LoggerError('leader-present');
    const { refusal } = this;
    this.refusal = null;
    if (refusal !== null) throw refusal;
    this.rebuilds.push(empty ? 'empty' : 'records');
  }

  stats(since: number): Stats {
    const samples = this.samples.filter(({ time }) => time > since);
    return { intervalMs: 2000, maxSamples: 300, samples };
  }

  async history(): Promise<readonly LeadershipEpoch[]> {
    return this.epochs;
  }

  live(): { ok: boolean; reason: string } {
    return this.liveness;
  }

  ready(): { ok: boolean; reason: string } {
    return this.readiness;
  }

  status(): Status {
    const leading = this.#role === 'leader';
    const peer = '127.0.0.1:9090';
    return {
      id: this.id,
      cluster: 'test',
      version: '0.0.0',
      role: this.#role,
      epoch: this.epoch,
      leader: leading ? { id: this.id, api: 'http://127.0.0.1:8080' } : this.#leader,
      offsets: this.offsets,
      obstacle: null,
      damage: null,
      format: { level: 1, max: 3 },
      members: [
        {
          id: this.id,
          uid: 'u',
          peer,
          api: 'http://127.0.0.1:8080',
          role: this.#role,
          connected: true,
          end: this.offsets.end,
          lag: 0,
        },
      ],
      toleratedLosses: null,
      consul: { reachable: true, address: 'http://127.0.0.1:8500', session: null, error: null },
      label: { enabled: false, wanted: this.#role, observed: null, inSync: true, error: null },
    };
  }

  #requireLeadership(): void {
    if (this.#role === 'follower') throw new LoggerError('not-leader');
  }

  #lost(): Promise<never> {
    return new Promise((_resolve, reject) => this.#pending.add(reject));
  }

  #store(records: readonly RecordInput[]): number {
    const offset = this.offsets.end;
    for (const [index, { key, value, headers }] of records.entries())
      this.#records.push({
        offset: offset + index,
        timestampMs: 1_700_000_000_000 + offset + index,
        epoch: this.epoch,
        key: key == null ? null : Buffer.from(key),
        value: value && Buffer.from(value),
        headers: (headers ?? []).map(({ key, value }) => ({ key, value: value && Buffer.from(value) })),
      });
    return offset;
  }

  /** Null if the batch is next in sequence; the original batch if this one repeats it. */
  #judge(stamp: ProducerStamp, records: readonly RecordInput[]): Batch | null {
    const known = this.#producers.get(stamp.id);
    const refuse = (code: ErrorCode): LoggerError => new LoggerError(code);
    if (known !== undefined && stamp.epoch < known.epoch) throw refuse('producer-fenced');
    const isNewEpoch = known === undefined || stamp.epoch > known.epoch;
    const next = isNewEpoch ? 0 : known.lastSequence + 1;
    if (isNewEpoch && stamp.after !== undefined) {
      const { after } = stamp;
      const isLast = after?.epoch === known?.epoch && after?.lastSequence === known?.lastSequence;
      if (!isLast) throw refuse('producer-moved');
    }
    if (stamp.sequence === next) return null;
    const original = isNewEpoch
      ? undefined
      : known.batches.find(({ sequence }) => sequence === stamp.sequence);
    if (original === undefined) throw refuse('sequence-gap');
    if (original.content !== contentOf(records)) throw refuse('sequence-conflict');
    return original;
  }

  #remember({ id, epoch, sequence }: ProducerStamp, offset: number, records: readonly RecordInput[]): void {
    const known = this.#producers.get(id);
    const batches = known?.epoch === epoch ? known.batches : [];
    batches.push({ sequence, offset, content: contentOf(records), count: records.length });
    const lastSequence = sequence + records.length - 1;
    this.#producers.set(id, { id, epoch, lastSequence, lastOffset: offset + records.length - 1, batches });
  }
}

const contentOf = (records: readonly RecordInput[]): string =>
  records.map(({ value }) => value && Buffer.from(value).toString('base64')).join(' ');
