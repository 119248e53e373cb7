// Carries out the effects of the replication core and passes events to it. The rules are in src/consensus/replica, except 9 (proposals.ts). It
// processes one event after another, sends bytes to the followers, and holds the appends that wait.

import type { ProducerStamp } from '../../common/batch/index.ts';
import type { AppendResult, LeaderFault, MemberStatus } from '../../common/contract/index.ts';
import { LoggerError } from '../../common/errors.ts';
import {
  ALL_RULES,
  DEFAULT_TIMINGS,
  type Effect,
  type Event,
  type Message,
  Replica,
  whyLeaderless,
} from '../../consensus/replica/index.ts';
import { ElectionStopwatch, MemberWatch } from '../../leadership/index.ts';
import type { CatchUp, ReplicatedLog, Role, TransferReason } from '../../storage/operations/index.ts';
import { CatchUpWatch } from './catch-up.ts';
import { ConsulRunner } from './consul-runner.ts';
import type { DriverOptions } from './dependencies.ts';
import { LogRunner, viewOf } from './log-runner.ts';
import { LogTime } from './log-time.ts';
import { Proposals } from './proposals.ts';
import { Requests, requireInDoubt } from './requests.ts';
import { memberStatus } from './status.ts';
import { differenceFrom, firstToTell, Streams } from './streams.ts';

export const TICK_MS = 10;
/** Used while no timer of the core is due soon. Well below `pauseMs`, after which the core assumes that it was paused. */
export const CALM_TICK_MS = 100;

export class ReplicationDriver implements ReplicatedLog {
  readonly #options: DriverOptions;
  readonly #replica: Replica;
  readonly #log: LogRunner;
  readonly #time: LogTime;
  readonly #consul: ConsulRunner;
  readonly #proposals: Proposals;
  readonly #requests: Requests;
  readonly #streams: Streams;
  readonly #roleHandlers: ((role: Role, reason: string) => void)[] = [];
  readonly #commitHandlers: ((commit: number) => void)[] = [];
  readonly #members: MemberWatch;
  readonly #catchUp: CatchUpWatch;
  readonly #stopwatch: ElectionStopwatch;
  readonly #watching = new AbortController();
  readonly #queue: Event[] = [];
  /** Last known base URL of each logger's API by its id, for every id that was ever a member. */
  readonly #apis = new Map<string, string>();
  #running = false;
  #stopped = false;
  #pumpSoon = false;
  #ticksCalmly = false;
  #cancelTick: () => void = () => undefined;
  #cancelWake: () => void = () => undefined;
  #wakeAtMs = Number.POSITIVE_INFINITY;

  constructor(options: DriverOptions) {
    const { log, state, clock } = options;
    this.#options = options;
    this.#apis.set(options.self.id, options.api);
    const config = {
      self: options.self,
      api: options.api,
      bootstrap: options.bootstrap.map(({ id }) => id),
      timings: { ...DEFAULT_TIMINGS, ...options.timings },
      rules: options.rules ?? ALL_RULES,
      newIncarnation: options.newUuid,
      ...(options.seed && { seed: options.seed }),
    };
    const initial = { log: viewOf(log), commit: log.storedCommit, durable: state.value };
    this.#replica = new Replica(config, initial, clock.now());
    const event = (one: Event): void => this.#dispatch(one);
    const failed = (error: Error): void => this.#fail(error);
    this.#catchUp = new CatchUpWatch(this.#replica.state);
    this.#stopwatch = new ElectionStopwatch(this.#replica.state, clock.now, options);
    this.#members = new MemberWatch(this.#replica.state, options.onMembers);
    const note = (text: string): void => options.onNote?.(text);
    this.#log = new LogRunner(log, state, clock, { event, failed });
    this.#consul = new ConsulRunner(options.register, options.sessions, event, note);
    this.#time = new LogTime({
      self: options.self.uid,
      members: () => (this.state.leading?.members ?? this.state.membersSeen).map(({ uid }) => uid),
      wanted: () => (this.state.wanted ?? options.bootstrap).length,
      now: clock.now,
      wall: clock.wall,
      consul: () => options.consulTimeMs?.() ?? null,
      lastTimestampMs: () => log.lastTimestampMs,
      note,
    });
    this.#proposals = new Proposals(log, (end) => {
      this.#dispatch({ type: 'appended', end });
      if (this.#streams.waitForNone) this.#streams.pump();
      else this.#pumpAllSoon();
    });
    this.#requests = new Requests(event);
    this.#streams = new Streams({
      log,
      transport: options.transport,
      clock,
      event,
      note,
      commit: () => this.commit,
    });
  }

  start(): void {
    const { transport, register } = this.#options;
    transport.start({
      connected: (link, peer, api) => {
        if (api !== undefined) this.#apis.set(peer.id, api);
        this.#dispatch({ type: 'connected', link, peer });
      },
      disconnected: (link) => this.#dispatch({ type: 'disconnected', link }),
      message: (link, message) => this.#message(link, message),
      clock: (uid, wallMs, agoMs, logTimeMs) => this.#time.heard(uid, wallMs, agoMs, logTimeMs),
      logTimeMs: () => this.#time.settledMs,
      heartbeat: (uid, heartbeat) => this.#dispatch({ type: 'heartbeat', uid, heartbeat }),
    });
    transport.setHeartbeat(this.#replica.state.heartbeat);
    this.#setPeers(this.#replica.state.membersSeen);
    const onChange = (snapshot: Extract<Event, { type: 'register' }>['snapshot']): void =>
      this.#dispatch({ type: 'register', snapshot, token: null });
    const onReachable = (reachable: boolean, cause?: Error): void =>
      this.#options.onReachable?.(reachable, cause);
    register.watch({ onChange, onReachable }, this.#watching.signal);
    this.#log.trimToFloor();
    this.#tick();
  }

  get role(): Role {
    const { role } = this.#replica.state;
    if (role.kind === 'leading') return { kind: 'leader', epoch: role.epoch };
    if (role.kind === 'following') return { kind: 'follower', epoch: role.epoch, leader: role.leader };
    return { kind: 'follower', epoch: role.epoch, leader: null, ...(role.winner && { winner: role.winner }) };
  }
  get commit(): number {
    return this.#replica.state.commit;
  }
  get commitHasBeenCurrent(): boolean {
    return this.#catchUp.hasBeenCurrent;
  }
  get catchUp(): CatchUp {
    return this.#catchUp.value;
  }
  get isTransferring(): boolean {
    return Boolean(this.#replica.state.leading?.transfer);
  }
  get session(): string | null {
    return this.#replica.state.leading?.session ?? null;
  }
  get ownApi(): string {
    return this.#options.api;
  }
  get members(): readonly MemberStatus[] {
    return memberStatus(this.#replica.state, this.#apis);
  }
  get obstacle(): string | null {
    return whyLeaderless(this.#replica.state);
  }
  get time(): Pick<LogTime, 'now' | 'certainMs' | 'clockAheadMs' | 'logAheadMs'> {
    return this.#time;
  }
  /** The core's state, for metrics and tests. Read-only. */
  get state(): Replica['state'] {
    return this.#replica.state;
  }

  onRole(handler: (role: Role, reason: string) => void): void {
    this.#roleHandlers.push(handler);
    handler(this.role, 'started');
  }
  onCommit(handler: (commit: number) => void): void {
    this.#commitHandlers.push(handler);
    handler(this.commit);
  }

  propose(
    batch: Buffer,
    count: number,
    producer: ProducerStamp | null,
    isTombstones = false,
  ): Promise<AppendResult> {
    if (this.#stopped) return Promise.reject(new LoggerError('shutting-down'));
    return this.#proposals.propose(batch, count, producer, isTombstones);
  }

  proposeAll(batches: readonly Buffer[]): Promise<AppendResult> {
    if (this.#stopped) return Promise.reject(new LoggerError('shutting-down'));
    return this.#proposals.proposeAll(batches);
  }

  async transfer(
    to: string | null,
    reason: TransferReason = 'transfer',
    fault?: LeaderFault,
  ): Promise<{ epoch: number; to: string }> {
    if (this.role.kind !== 'leader') throw new LoggerError('not-leader');
    this.#options.onTransfer?.(reason, fault);
    return this.#requests.transfer(to, this.#options.preferredSuccessors?.());
  }

  /** Resolves once the commit offset covers everything acknowledged before the call (linearizable reads). */
  async confirmLeadership(): Promise<void> {
    if (this.role.kind !== 'leader') throw new LoggerError('not-leader');
    await this.#requests.confirm();
  }

  /** Sets the ids that should be members; the leader changes one member at a time. Null: all configured ones. */
  setWantedMembers(ids: readonly string[] | null): void {
    this.#dispatch({ type: 'want-members', ids });
  }

  async rebuildRegister(empty: boolean): Promise<void> {
    if (this.#stopped) throw new LoggerError('shutting-down');
    await this.#requests.rebuild(empty);
  }

  giveUp(named: string): void {
    const offsets = requireInDoubt(this.state, named);
    this.#options.onNote?.(`An operator has given up the offsets ${named} of the log, which were in doubt`);
    this.#dispatch({ type: 'give-up', offsets });
  }

  /** Deletes old segments as the leader; the followers do the same when they learn of it. Does nothing once the cleaner decides. */
  async retain(policy: { maxBytes: number; maxAgeMs: number }): Promise<void> {
    if (this.role.kind !== 'leader' || this.#options.log.tables.guardsDeletion) return;
    if (policy.maxBytes === 0 && policy.maxAgeMs === 0) return;
    const nowMs = this.#time.certainMs();
    const first = await this.#options.log.retain({ ...policy, nowMs, commit: this.commit });
    this.#dispatch({ type: 'log-trimmed', first });
    this.#pumpAllSoon();
  }

  #message(link: number, message: Message): void {
    this.#dispatch({ type: 'message', link, message });
    if (message.type !== 'commit' || !message.shared) return;
    void differenceFrom(this.#options.log, this.#replica.state, message.stream, message.shared).then(
      (text) => {
        if (text !== null) this.#fail(new Error(`log-mismatch: ${text}`));
      },
    );
  }

  async stop(): Promise<void> {
    if (this.#stopped) return;
    this.#dispatch({ type: 'retire' });
    this.#end();
    await Promise.all(this.#consul.sessions.map((session) => this.#consul.destroySession(session.id)));
    await this.#options.transport.close();
  }

  #end(): void {
    this.#stopped = true;
    this.#watching.abort();
    this.#cancelTick();
    this.#cancelWake();
    this.#streams.stop();
    this.#proposals.lost();
    this.#requests.end();
  }

  #fail(error: Error): void {
    if (this.#stopped) return;
    this.#end();
    this.#options.onFatal(error);
  }

  /** Processes one event at a time: events that its effects cause at once are queued. */
  #dispatch(event: Event): void {
    if (this.#stopped) return;
    this.#queue.push(event);
    if (this.#running) return;
    this.#running = true;
    try {
      for (let next = this.#queue.shift(); next && !this.#stopped; next = this.#queue.shift()) {
        this.#options.transport.stepped();
        this.#stopwatch.event(next);
        const effects = this.#replica.step(next, this.#options.clock.now());
        this.#catchUp.look(this.#replica.state.nowMs);
        this.#carryOut(effects);
        this.#members.look();
        this.#stopwatch.look();
      }
      if (this.#ticksCalmly && !this.#replica.calm && !this.#stopped) this.#tickLater();
    } catch (error) {
      this.#fail(error as Error);
    } finally {
      this.#running = false;
    }
  }

  #carryOut(effects: readonly Effect[]): void {
    let appending = true;
    for (const effect of effects) {
      if (effect.type === 'append') appending = appending && this.#log.append(effect);
      else this.#run(effect);
    }
  }

  #run(effect: Exclude<Effect, { type: 'append' }>): void {
    const { transport, log } = this.#options;
    switch (effect.type) {
      case 'send':
        transport.send(
          effect.link,
          effect.message.type === 'commit' ? { ...effect.message, first: firstToTell(log) } : effect.message,
        );
        break;
      case 'sync':
        this.#log.sync();
        break;
      case 'commit':
        this.#committed(effect.commit);
        break;
      case 'stream-acked':
        this.#streams.acked(effect);
        if (!this.#streams.canWait) this.#pumpAllSoon();
        break;
      case 'truncate':
      case 'add-epoch':
      case 'reset':
        this.#log.change(effect);
        break;
      case 'trim':
        this.#log.trim(effect.first);
        break;
      case 'store-state':
        this.#log.store(effect.token, effect.state);
        break;
      case 'heartbeat':
        transport.setHeartbeat(effect.heartbeat);
        break;
      case 'peers':
        this.#setPeers(effect.members);
        break;
      case 'stream':
      case 'stream-stop':
      case 'stream-restart':
        this.#streams.carryOut(effect);
        break;
      default:
        this.#runRare(effect);
    }
  }

  #runRare(effect: RareEffect): void {
    this.#stopwatch.effect(effect);
    switch (effect.type) {
      case 'open-session':
        this.#consul.openSession();
        break;
      case 'destroy-session':
        void this.#consul.destroySession(effect.session);
        break;
      case 'read-register':
        this.#consul.read(effect.token);
        break;
      case 'take-register':
      case 'update-register':
        this.#consul.write(effect);
        break;
      case 'role':
        this.#roleChanged(effect);
        break;
      case 'hold':
        this.#proposals.hold(effect.held || this.#replica.state.leading === null);
        break;
      case 'transfer-started':
      case 'transfer-refused':
      case 'confirmed':
        this.#requests.settle(effect);
        break;
      case 'rebuild-ended':
        this.#requests.rebuildEnded(effect);
        break;
      case 'wake':
        this.#wake(effect.atMs);
        break;
      case 'note':
        this.#options.onNote?.(effect.text);
        break;
      case 'fault':
        this.#fail(new Error(`${effect.fault}: ${effect.text}`));
    }
  }

  #roleChanged({ role, reason }: Extract<Effect, { type: 'role' }>): void {
    if (role.kind === 'leading') this.#proposals.leading(role.epoch, this.commit);
    else this.#proposals.lost();
    if (role.kind !== 'leading') this.#requests.lost();
    for (const handler of this.#roleHandlers) handler(this.role, reason ?? role.kind);
  }

  #committed(commit: number): void {
    this.#options.log.noteCommit(commit);
    this.#log.trimToFloor();
    this.#proposals.committed(commit);
    for (const handler of this.#commitHandlers) handler(commit);
    if (!this.#streams.canWait) this.#pumpAllSoon();
  }

  /** Once per turn of the event loop: sends the batches appended in it in one message per follower, except perhaps the first. */
  #pumpAllSoon(): void {
    if (this.#pumpSoon) return;
    this.#pumpSoon = true;
    this.#options.clock.soon(() => {
      this.#pumpSoon = false;
      this.#streams.pump();
    });
  }

  #setPeers(members: readonly { id: string; peer: string }[]): void {
    const { bootstrap, transport } = this.#options;
    const known = members.map(({ peer }) => peer);
    transport.setPeers([...members, ...bootstrap.filter(({ peer }) => !known.includes(peer))]);
  }

  #tick(): void {
    if (this.#stopped) return;
    this.#dispatch({ type: 'tick' });
    if (!this.#stopped) this.#tickLater();
  }

  #tickLater(): void {
    this.#cancelTick();
    this.#ticksCalmly = this.#replica.calm;
    const ms = this.#ticksCalmly ? CALM_TICK_MS : TICK_MS;
    this.#cancelTick = this.#options.clock.after(ms, () => this.#tick());
  }

  #wake(atMs: number): void {
    if (atMs >= this.#wakeAtMs) return;
    this.#cancelWake();
    this.#wakeAtMs = atMs;
    this.#cancelWake = this.#options.clock.after(Math.max(0, atMs - this.#options.clock.now()), () => {
      this.#wakeAtMs = Number.POSITIVE_INFINITY;
      this.#dispatch({ type: 'tick' });
    });
  }
}

type RareEffect = Extract<
  Effect,
  {
    type:
      | 'open-session'
      | 'destroy-session'
      | 'read-register'
      | 'take-register'
      | 'update-register'
      | 'role'
      | 'hold'
      | 'transfer-started'
      | 'transfer-refused'
      | 'confirmed'
      | 'rebuild-ended'
      | 'wake'
      | 'note'
      | 'fault';
  }
>;
