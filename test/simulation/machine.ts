// A machine of the cluster: a disk that remains, and the logger process on it, which may end and start again. The process consists of the
// product's own service, driver, core and log. Only its environment is simulated.

import { type ProducerStamp, stampTime } from '../../src/common/batch/index.ts';
import type { AppendResult } from '../../src/common/contract/index.ts';
import { LoggerError } from '../../src/common/errors.ts';
import type { Clock } from '../../src/common/lib/clock.ts';
import { DEFAULT_TIMINGS, type Rules, type Seed, type Timings } from '../../src/consensus/replica/index.ts';
import { ReplicationDriver } from '../../src/logger/driver/index.ts';
import type { Coordinator } from '../../src/storage/groups/index.ts';
import { DEFAULT_TOPIC, type Log, type StateFile } from '../../src/storage/log/index.ts';
import type { Service } from '../../src/storage/operations/index.ts';
import type { Survival } from '../support/memory-disk.ts';
import { type Batch, type Checker, type Holder, Violation } from './checker.ts';
import { START_MS } from './clocks.ts';
import type { SimulatedConsul } from './consul.ts';
import { DEFAULT } from './model.ts';
import { type Network, SimulatedTransport } from './network.ts';
import { Front } from './service/front.ts';
import { type LogFlaws, readAll, WatchedLog } from './watched-log.ts';
import type { Owner, World } from './world.ts';

export interface Storage {
  open(owner: Owner, onFatal: (error: Error) => void): Promise<{ log: Log; state: StateFile }>;
  /** Kills the process. If the power fails too, unsynced data may be lost. */
  crash(power: boolean): void;
  /** The next sync of a path with this ending fails, which ends the process; null: none fails. */
  failSync: string | null;
  /** Which unsynced data survives a power failure; null: a random part. */
  keeps: Survival['keeps'] | null;
  /** Flips a bit of the stored data. */
  damage(): void;
  /** Flips any bit of the last three batches, which may be above the recovery mark, or of what follows them. */
  spoilTail(): void;
  /** Flips a bit in one copy of the state or in one slot of the recovery mark. */
  spoilSlot(): void;
  /** Replaces the volume by an empty one. */
  wipe(): void;
  full: boolean;
  /** Added to every sync of records, and to every change of epoch entries or of the state. */
  slow: { recordsMs: number; epochsMs: number; stateMs: number };
}

export interface MachineOptions {
  readonly id: string;
  readonly world: World;
  readonly network: Network;
  readonly consul: SimulatedConsul;
  readonly checker: Checker;
  readonly storage: Storage;
  readonly bootstrap: readonly string[];
  readonly timings: Partial<Timings>;
  readonly rules?: Rules | undefined;
  readonly flaws?: LogFlaws | undefined;
  readonly onViolation: (error: Error) => void;
  readonly onFatal: (machine: Machine, error: Error) => void;
  /** Its disk was replaced, so it must be started again. */
  readonly onReplaced: (machine: Machine) => void;
  readonly onLeads: (machine: Machine) => void;
  readonly onStarted: (machine: Machine) => void;
  readonly trace: (line: string) => void;
}

export const peerOf = (id: string): string => `${id}:9090`;

class Process implements Owner {
  alive = true;
  paused: (() => void)[] | null = null;
}

export class Machine implements Holder {
  readonly id: string;
  readonly storage: Storage;
  readonly #options: MachineOptions;
  process: Process | null = null;
  /** That of the latest process. */
  clock: Clock | null = null;
  driver: ReplicationDriver | null = null;
  transport: SimulatedTransport | null = null;
  log: WatchedLog | null = null;
  /** Also null with the model of the log, which cannot be read by topic. */
  front: Front | null = null;
  uid = '';
  wanted: readonly string[] | null = null;
  preferredSuccessors: () => readonly string[] = () => [];
  /** The backup that a new log begins with. It stays set, like DLOG_RESTORE_FROM. */
  seed: Seed | null = null;
  /** Its uid from the damage of its log until it is certain of it again. */
  #spoiled: string | null = null;
  /** What is certainly on the disk while no process runs; null if the disk was damaged on purpose. */
  #left: { batches: Batch[]; first: number; end: number } | null = null;
  /** Speed of the machine's clock. */
  drift = 1;
  /** Error of the machine's time of day. */
  clockAheadMs = 0;
  #stampedMs = 0;

  constructor(options: MachineOptions) {
    this.id = options.id;
    this.storage = options.storage;
    this.#options = options;
  }

  get held(): readonly Batch[] {
    return this.log ? this.log.shadow : (this.#left?.batches ?? []);
  }
  get heldFirst(): number {
    return this.log ? this.log.first : (this.#left?.first ?? 0);
  }
  get heldEnd(): number {
    return this.log ? Math.min(this.log.syncedEnd, this.log.shadowEnd) : (this.#left?.end ?? 0);
  }
  get isLeader(): boolean {
    return this.driver?.role.kind === 'leader';
  }

  async start(): Promise<void> {
    if (this.process) return;
    const { world, checker, storage } = this.#options;
    const process = new Process();
    this.process = process;
    this.#stampedMs = 0;
    const onFatal = (error: Error): void => this.#options.onFatal(this, error);
    const { log, state } = await storage.open(process, onFatal);
    const shadow = await this.#readAll(log, process);
    if (!shadow) return;
    if (!process.alive) return;
    this.#checkRecovery(log, shadow);
    const watched = new WatchedLog(log, shadow, this.#options.flaws);
    this.log = watched;
    this.uid = log.uid;
    this.#left = null;
    checker.truncated(this.uid);
    watched.onDropped = (batches) => this.#guard(() => checker.dropped(this.id, batches));
    watched.onShrunk = () => this.#guard(() => checker.truncated(this.uid));
    this.#run(process, watched, state, world);
    checker.checkMajority(`start of ${this.id}`);
  }

  /** Damage in an old segment is found when it is read. The disk is then replaced, as an operator would do. */
  async #readAll(log: Log, process: Process): Promise<Batch[] | null> {
    try {
      return await readAll(log);
    } catch (error) {
      if (!process.alive) return null;
      if (!this.#options.checker.lost.has(log.uid)) throw error;
      this.wipe();
      this.#options.world.after(1, null, () => this.#options.onReplaced(this));
      return null;
    }
  }

  #checkRecovery(log: Log, shadow: readonly Batch[]): void {
    const left = this.#left;
    if (!left || this.uid !== log.uid) return;
    if (log.end < left.end)
      throw new Violation(`${this.id} had ${left.end} on disk and came back with ${log.end}`);
    const crcs = new Map(shadow.map((batch) => [batch.base, batch.headerCrc]));
    for (const { base, end, headerCrc } of left.batches)
      if (end <= left.end && base >= log.first && crcs.get(base) !== headerCrc)
        throw new Violation(`${this.id} came back with another batch at ${base}`);
  }

  #run(process: Process, log: WatchedLog, state: StateFile, world: World): void {
    const { id, network, consul, checker, timings } = this.#options;
    const self = { id, uid: log.uid, peer: peerOf(id) };
    const wall = (): number => START_MS + world.now * this.drift + this.clockAheadMs;
    const transport = new SimulatedTransport(
      network,
      self,
      process,
      timings.heartbeatMs ?? DEFAULT_TIMINGS.heartbeatMs,
      wall,
    );
    this.transport = transport;
    const clock: Clock = {
      now: () => world.now * this.drift,
      wall,
      soon: queueMicrotask,
      after: (ms, run) => {
        let on = true;
        world.after(ms / this.drift, process, () => on && run());
        return () => {
          on = false;
        };
      },
    };
    this.clock = clock;
    const { seed } = this;
    const driver = new ReplicationDriver({
      self,
      api: `http://${id}`,
      bootstrap: this.#options.bootstrap.map((other) => ({ id: other, peer: peerOf(other) })),
      log,
      state,
      register: consul.register(id, process),
      sessions: consul.sessions(id, process),
      transport,
      clock,
      consulTimeMs: () => START_MS + world.now + consul.clockAheadMs,
      newUuid: () => world.random.uuid(),
      timings,
      ...(seed && { seed: () => seed }),
      preferredSuccessors: () => this.preferredSuccessors(),
      onNote: (text) => this.#options.trace(`${id}: ${text}`),
      onFatal: (error) => this.#options.onFatal(this, error),
      ...(this.#options.rules ? { rules: this.#options.rules } : {}),
    });
    this.driver = driver;
    driver.onCommit(() => {
      if (this.#spoiled !== log.uid || driver.state.uncertain) return;
      checker.lost.delete(log.uid);
      this.#spoiled = null;
    });
    driver.onCommit((commit) =>
      this.#guard(() => checker.committed({ id, process }, log, commit, driver.state.leading?.claim ?? null)),
    );
    driver.onRole((role, reason) => this.#options.trace(`${id} ${role.kind} ${role.epoch} (${reason})`));
    const { ledger } = checker;
    if ('layout' in log.inner)
      this.front = new Front({ id, log, driver, clock, random: world.random, ledger });
    driver.onRole(({ kind }) => kind === 'leader' && this.#options.onLeads(this));
    driver.setWantedMembers(this.wanted);
    driver.start();
    this.#options.onStarted(this);
  }

  /** Throws not-leader if no process runs. */
  get service(): Service {
    if (!this.front) throw new LoggerError('not-leader');
    return this.front.service;
  }

  /** Sends a request to the coordinator of consumer groups. Rejects with GroupRefusal, or with not-leader if no process runs. */
  async coordinate<Answer>(request: (coordinator: Coordinator) => Answer | Promise<Answer>): Promise<Answer> {
    return request(this.service.groups.coordinator());
  }

  /** Commits an offset without being a member of the group. */
  commitOffset(group: string, offset: number, topic = DEFAULT.name): Promise<void> {
    const nobody = { memberId: '', instanceId: null, generation: -1 };
    return this.coordinate((groups) =>
      groups.commit(group, nobody, [{ topic, offset, leaderEpoch: -1, metadata: '' }]),
    );
  }

  /** Resolves with 0 if the group has no offset. */
  async committedOffset(group: string, topic = DEFAULT.name): Promise<number> {
    const offsets = await this.coordinate((groups) => groups.offsets(group, null, -1));
    return offsets.get(topic)?.offset ?? 0;
  }

  /** A violation must end the run, and not count as a failure of the driver that reported the event. */
  #guard(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#options.onViolation(error as Error);
    }
  }

  /** Gives a batch of the default topic straight to the driver, for tests of replication alone. */
  append(batch: Buffer, count: number, producer: ProducerStamp | null): Promise<AppendResult> | undefined {
    const { driver, log } = this;
    if (!driver || !log) return undefined;
    // Only a leader knows the time for certain: another logger may not know the clocks of a majority yet.
    if (this.isLeader) this.#stampedMs = Math.max(driver.time.now(), log.lastTimestampMs, this.#stampedMs);
    stampTime(batch, this.#stampedMs, DEFAULT_TOPIC);
    return driver.propose(batch, count, producer);
  }

  want(ids: readonly string[] | null): void {
    this.wanted = ids;
    this.driver?.setWantedMembers(ids);
  }

  crash(silently: boolean, power = true): void {
    const { process } = this;
    if (!process) return;
    if (this.log) this.#left = { batches: this.log.shadow, first: this.log.first, end: this.heldEnd };
    process.alive = false;
    if (this.transport) this.#options.network.died(this.transport, silently);
    this.process = null;
    this.front?.close();
    this.front = null;
    this.driver = null;
    this.transport = null;
    this.log = null;
    this.storage.crash(power);
    this.#options.trace(`${this.id} crashed`);
  }

  /** The disk is lost. Records that it has just acknowledged may still be counted if anything was in flight. */
  wipe(quietly = false): void {
    if (!quietly) this.#options.checker.lost.add(this.uid);
    this.crash(false);
    this.storage.wipe();
    this.#left = null;
    this.uid = '';
    this.#options.trace(`${this.id} wiped`);
  }

  /** Flips a bit while the process is down. The log must repair or detect it, never accept it. */
  damage(): void {
    this.#options.checker.lost.add(this.uid);
    this.crash(false);
    this.storage.damage();
    this.#options.trace(`${this.id} damaged`);
  }

  /**
   * Damages acknowledged records while the process is down, beyond the recovery mark or below it. This copy
   * counts as lost until the logger is certain of its log again.
   */
  spoil(what: 'tail' | 'slot' = 'tail'): void {
    this.#options.checker.lost.add(this.uid);
    this.#spoiled = this.uid;
    this.crash(false, this.#options.world.random.chance(0.5));
    if (what === 'tail') this.storage.spoilTail();
    else this.storage.spoilSlot();
    this.#left = null;
    this.#options.trace(`${this.id} spoiled`);
  }

  pause(): void {
    if (this.process && !this.process.paused) this.process.paused = [];
    this.#options.trace(`${this.id} paused`);
  }

  resume(): void {
    if (this.process?.paused) this.#options.world.resume(this.process);
  }
}
