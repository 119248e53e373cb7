// The real service on a real log, on a simulated disk. The test takes the place of replication: it controls the commit offset and
// leadership.
import {
  batchesOf,
  encodeBatch,
  endOffsetOf,
  plainBatches,
  recordsOf,
  stampBatch,
} from '../../src/common/batch/index.ts';
import type {
  LeaderAddress,
  LeadershipEpoch,
  MemberStatus,
  StatsSample,
} from '../../src/common/contract/index.ts';
import { LoggerError } from '../../src/common/errors.ts';
import { type Clock, realClock } from '../../src/common/lib/clock.ts';
import { Proposals } from '../../src/logger/driver/proposals.ts';
import { type Command, DEFAULT_TOPIC, encodeCommands, type OpenedLog } from '../../src/storage/log/index.ts';
import type { AdmissionLimits } from '../../src/storage/operations/admission.ts';
import type { PartitionLog } from '../../src/storage/operations/index.ts';
import { type Operated, Operator } from '../../src/storage/operations/operator.ts';
import type { ReplicatedLog, Role } from '../../src/storage/operations/replicated-log.ts';
import type { Service } from '../../src/storage/operations/service.ts';
import { TOPIC } from './kafka-server.ts';
import { freshLog } from './log-fixture.ts';
import { serviceOn } from './service.ts';

interface Options {
  readonly appendTimeoutMs?: number;
  readonly pending?: Partial<AdmissionLimits>;
  readonly autoCreateTopics?: boolean;
  readonly defaultTopic?: typeof TOPIC;
  /** All but the first are not connected. */
  readonly members?: number;
  readonly segmentSizeBytes?: number;
  readonly clock?: Clock;
}

const OWN_API = 'http://127.0.0.1:8080';

export class TestLogger {
  readonly log: OpenedLog['log'];
  readonly service: Service;
  readonly replicated: ReplicatedLog;
  readonly #proposals: Proposals;
  readonly #onCommit: ((commit: number) => void)[] = [];
  readonly #onRole: Parameters<ReplicatedLog['onRole']>[0][] = [];
  role: Role = { kind: 'leader', epoch: 1 };
  commit = 0;
  catchUp: ReplicatedLog['catchUp'] = 'current';
  /** True imitates a leader that has not noticed its successor yet. */
  isReplaced = false;
  /** Whether appends are committed at once. */
  commits = true;
  /** Replication refuses the next append with it. */
  refusal: Error | null = null;
  /** Why the format level cannot rise. */
  formatObstacle: string | null = null;
  nowMs = 1_000;
  samples: StatsSample[] = [];
  epochs: LeadershipEpoch[] = [];
  /** What replication was asked for. */
  confirmations = 0;
  transfers: (string | null)[] = [];
  readonly rebuilds: ('records' | 'empty')[] = [];
  #commitHasBeenCurrent = true;

  private constructor(log: OpenedLog['log'], options: Options) {
    const {
      appendTimeoutMs = 30_000,
      pending,
      autoCreateTopics = false,
      defaultTopic = TOPIC,
      members = 3,
      clock = realClock,
    } = options;
    this.log = log;
    this.#proposals = new Proposals(log, (end) => {
      if (this.commits) queueMicrotask(() => this.commitTo(end));
    });
    this.#proposals.leading(1, 0);
    const replicated = this.#replication(members);
    this.replicated = replicated;
    this.service = serviceOn({
      log,
      replicated,
      clock,
      limits: { maxPendingRequests: 100, maxPendingBytes: 2 ** 20, appendTimeoutMs, ...pending },
      autoCreateTopics,
      defaultTopic,
      formatObstacle: () => this.formatObstacle,
      operator: new Operator(replicated, false, () => null),
      history: { epochs: async () => this.epochs },
      recent: {
        since: (sinceMs) => ({
          intervalMs: 2000,
          maxSamples: 300,
          samples: this.samples.filter(({ time }) => time > sinceMs),
        }),
      },
    });
  }

  static async open({ segmentSizeBytes, ...options }: Options = {}): Promise<TestLogger> {
    const { log } = await freshLog(segmentSizeBytes === undefined ? {} : { segmentSizeBytes });
    return new TestLogger(log, options);
  }

  /** That of the default topic. */
  get partition(): PartitionLog {
    return this.service.topics.default.partition(0);
  }

  /** The number of requests waiting for a commit. */
  get waiting(): number {
    return this.service.waitingReads;
  }

  /** False imitates a restarted logger that has not heard from a leader yet. */
  set commitIsCurrent(isCurrent: boolean) {
    this.#commitHasBeenCurrent = isCurrent;
    this.catchUp = isCurrent ? 'current' : 'far-behind';
  }

  commitTo(end = this.log.end): void {
    this.commit = end;
    this.log.noteCommit(end);
    this.#proposals.committed(end);
    for (const handler of this.#onCommit) handler(end);
  }

  /** Adds a record of the default topic, as a follower receives it. */
  replicate(value: string | Buffer): void {
    const batch = encodeBatch([{ value: Buffer.from(value) }], { timestampMs: this.nowMs, producer: null });
    stampBatch(batch, this.log.end, this.role.epoch);
    this.log.append([batch]);
  }

  /** Adds committed records to the default topic, each in its own batch and a millisecond apart. */
  fill(...values: (string | Buffer)[]): void {
    for (const value of values) {
      this.replicate(value);
      this.nowMs += 1;
    }
    this.commitTo();
  }

  /** Appends commands as they are, without the checks of the service. */
  async command(...commands: Command[]): Promise<void> {
    await this.replicated.propose(encodeCommands(commands, this.nowMs), commands.length, null);
  }

  /** The stored batches of the default topic, committed or not. */
  async batches(): Promise<Buffer[]> {
    const stored = this.log.partition(this.log.tables.placeOf(DEFAULT_TOPIC));
    const batches: Buffer[] = [];
    const { first, end } = this.partition.offsets;
    for (let offset = first; offset < end; offset = endOffsetOf(batches.at(-1)!)) {
      const read = await stored.read(offset, { maxBytes: 2 ** 20, below: this.log.end });
      for (const { bytes } of batchesOf(Buffer.concat(read))) batches.push(bytes);
    }
    return batches;
  }

  /** The values in those batches. */
  async values(): Promise<string[]> {
    const plain = await plainBatches(await this.batches(), Number.POSITIVE_INFINITY);
    return Array.from(recordsOf(plain), ({ value }) => String(value));
  }

  /** Stops leading. Uncommitted appends end with an unknown outcome. */
  follow(leader: LeaderAddress | null, epoch = this.role.epoch): void {
    this.#proposals.lost();
    this.#become({ kind: 'follower', epoch, leader });
  }

  /** Another logger has won the election, but does not lead yet. */
  expect(winner: LeaderAddress): void {
    this.#become({ kind: 'follower', epoch: this.role.epoch, leader: null, winner });
  }

  /** Becomes the leader of the next epoch. */
  async leadAgain(): Promise<void> {
    const epoch = this.role.epoch + 1;
    await this.log.addEpoch({ epoch, start: this.log.end });
    this.#proposals.leading(epoch, this.commit);
    this.#become({ kind: 'leader', epoch });
  }

  #become(role: Role): void {
    this.role = role;
    for (const handler of this.#onRole) handler(role, 'test');
  }

  #takeRefusal(): Promise<never> | null {
    const { refusal } = this;
    this.refusal = null;
    return refusal && Promise.reject(refusal);
  }

  #requireLeading(): void {
    if (this.role.kind !== 'leader') throw new LoggerError('not-leader');
  }

  #member(index: number): MemberStatus {
    const known = { id: `logger-${index}`, uid: `uid-${index}`, peer: `127.0.0.1:${9090 + index}` };
    return index === 0
      ? { ...known, api: OWN_API, role: this.role.kind, connected: true, end: this.log.end, lag: 0 }
      : { ...known, api: null, role: 'follower', connected: false, end: null, lag: null };
  }

  #replication(members: number): ReplicatedLog & Operated {
    const own = this;
    return {
      get role() {
        return own.role;
      },
      get commit() {
        return own.commit;
      },
      get commitHasBeenCurrent() {
        return own.#commitHasBeenCurrent;
      },
      get catchUp() {
        return own.catchUp;
      },
      get members() {
        return Array.from({ length: members }, (_, index) => own.#member(index));
      },
      obstacle: null,
      session: null,
      ownApi: OWN_API,
      time: { now: () => this.nowMs, certainMs: () => this.nowMs },
      onRole: (handler) => {
        this.#onRole.push(handler);
        handler(this.role, 'start');
      },
      onCommit: (handler) => void this.#onCommit.push(handler),
      propose: (...batch) => this.#takeRefusal() ?? this.#proposals.propose(...batch),
      proposeAll: (batches) => this.#takeRefusal() ?? this.#proposals.proposeAll(batches),
      confirmLeadership: async () => {
        this.#requireLeading();
        if (this.isReplaced) throw new LoggerError('outcome-unknown');
        this.confirmations += 1;
      },
      transfer: async (to) => {
        this.#requireLeading();
        if (to === 'logger-0') throw new LoggerError('transfer-impossible', `${to} leads already`);
        this.transfers.push(to);
        return { epoch: this.role.epoch + 1, to: to ?? 'logger-1' };
      },
      setWantedMembers() {},
      rebuildRegister: async (empty) => void this.rebuilds.push(empty ? 'empty' : 'records'),
      giveUp() {
        throw new LoggerError('not-in-doubt');
      },
      stop: async () => this.follow(null),
    };
  }
}

/** The time of the first record that `fill` adds to a `loneLogger`. */
export const BEGAN_MS = 1_700_000_000_000;

/** The only member of its cluster, with the default topic `test`. It stops when the test ends. */
export async function loneLogger(
  t: { after(end: () => Promise<void>): void },
  pending: Options['pending'] = {},
): Promise<TestLogger> {
  const logger = await TestLogger.open({
    pending: { maxPendingRequests: 1000, ...pending },
    defaultTopic: { name: 'test', id: TOPIC.id },
    members: 1,
    segmentSizeBytes: 2 ** 22,
  });
  logger.nowMs = BEGAN_MS;
  t.after(() => logger.replicated.stop());
  return logger;
}
