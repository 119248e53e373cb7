// Times the elections that this logger wins, by watching the core. Every figure in a log line, a metric or the history lies between two of
// these moments:
//
//   stopped      the earlier leader no longer accepts appends ── withoutLeaderMs, withoutWritesMs start here
//   leaderless   this logger has no leader ───────────────────── totalMs starts here
//   began        the leader is lost, or asks this logger to take over
//   asked        the pre-vote is won, and the register is written ── voteMs
//   answered     Consul has answered ─────────────────────────────── registerMs
//   leading      a majority has promised, and the epoch starts ───── promiseMs, totalMs, withoutLeaderMs
//   writable     a majority follows, so appends can be committed ─── withoutWritesMs
//
// In a transfer the earlier leader accepts appends until the register names its successor, or longer if its `drained` says so.
import type { LeadershipReason } from '../common/contract/index.ts';
import type { Effect, Event, ReplicaRole, State } from '../consensus/replica/index.ts';

/** Durations in milliseconds. */
export interface ElectionTimes {
  readonly epoch: number;
  readonly voteMs: number;
  /** Includes repeated writes and reads after unknown outcomes. */
  readonly registerMs: number;
  readonly promiseMs: number;
  /** Since the start of the process if it has not seen a leader. */
  readonly totalMs: number;
}

export interface LeadershipBegun {
  readonly epoch: number;
  readonly reason: LeadershipReason;
  /** Null if no leader was seen before. */
  readonly withoutLeaderMs: number | null;
  /** Null if no leader was seen before, and until an append can be committed. */
  readonly withoutWritesMs: number | null;
}

export interface StopwatchHooks {
  /** This logger is about to lead. */
  readonly onElected?: (times: ElectionTimes) => void;
  /** This logger leads. Called again, with `withoutWritesMs`, once appends can be committed. */
  readonly onLeadership?: (begun: LeadershipBegun) => void;
}

interface Outage {
  readonly reason: LeadershipReason;
  /** Null: not known, or not yet. */
  stoppedMs: number | null;
  readonly leaderlessMs: number;
}

interface Candidacy {
  readonly attempt: number;
  readonly beganMs: number;
  readonly askedMs: number;
  answeredMs: number | null;
}

type Watched = Readonly<Pick<State, 'config' | 'byUid' | 'leader' | 'lostSinceMs' | 'candidate' | 'leading'>>;

export class ElectionStopwatch {
  readonly #state: Watched;
  readonly #now: () => number;
  readonly #hooks: StopwatchHooks;
  /** Null while there is a leader. */
  #outage: Outage | null;
  /** The last one that wrote the register. */
  #candidacy: Candidacy | null = null;
  /** The last leader that was followed; null if that was this logger. */
  #formerUid: string | null = null;
  /** A leadership of this logger in which nothing can be committed yet. */
  #unwritable: { readonly begun: LeadershipBegun; readonly stoppedMs: number } | null = null;

  /** `now` is the core's clock. */
  constructor(state: Watched, now: () => number, hooks: StopwatchHooks) {
    this.#state = state;
    this.#now = now;
    this.#hooks = hooks;
    this.#outage = { reason: 'start', stoppedMs: null, leaderlessMs: now() };
  }

  /** Before the core gets the event. */
  event(event: Event): void {
    const candidacy = this.#candidacy;
    if (!this.#state.candidate || !candidacy) return;
    const heldMs =
      event.type === 'message' && event.message.type === 'drained' ? event.message.heldMs : undefined;
    if (heldMs !== undefined && this.#outage?.reason === 'transfer')
      this.#outage.stoppedMs = this.#now() - heldMs;
    if (isAnswer(event) || (candidacy.answeredMs === null && tellsOfRegister(event)))
      candidacy.answeredMs = this.#now();
  }

  /** Before the effect is carried out. */
  effect(effect: Effect): void {
    if (effect.type === 'take-register') this.#asked();
    else if (effect.type === 'role') this.#roleChanged(effect.role);
  }

  /** After the effects of every event; costs two comparisons in normal operation. */
  look(): void {
    const { candidate, leading } = this.#state;
    if (this.#outage?.reason === 'transfer' && (candidate?.phase === 'taken' || leading))
      this.#outage.stoppedMs ??= this.#now();
    if (this.#unwritable === null || !canCommit(this.#state)) return;
    const { begun, stoppedMs } = this.#unwritable;
    this.#unwritable = null;
    this.#hooks.onLeadership?.({ ...begun, withoutWritesMs: Math.round(this.#now() - stoppedMs) });
  }

  #asked(): void {
    const { lostSinceMs, candidate } = this.#state;
    if (!candidate || candidate.attempt === this.#candidacy?.attempt) return;
    const askedMs = this.#now();
    const beganMs = Math.min(lostSinceMs ?? askedMs, candidate.startedMs);
    this.#candidacy = { attempt: candidate.attempt, beganMs, askedMs, answeredMs: null };
  }

  #roleChanged(role: ReplicaRole): void {
    this.#unwritable = null;
    if (role.kind === 'leaderless') {
      this.#outage ??= this.#judge();
      return;
    }
    if (role.kind === 'leading') this.#won(role.epoch, this.#outage ?? this.#judge());
    this.#formerUid = role.kind === 'leading' ? null : (this.#state.leader?.uid ?? null);
    this.#outage = null;
  }

  #won(epoch: number, { reason, stoppedMs, leaderlessMs }: Outage): void {
    const nowMs = this.#now();
    const { beganMs = nowMs, askedMs = nowMs } = this.#candidacy ?? {};
    const answeredMs = this.#candidacy?.answeredMs ?? nowMs;
    this.#hooks.onElected?.({
      epoch,
      voteMs: askedMs - beganMs,
      registerMs: answeredMs - askedMs,
      promiseMs: nowMs - answeredMs,
      totalMs: nowMs - leaderlessMs,
    });
    const withoutLeaderMs = stoppedMs === null ? null : Math.round(nowMs - stoppedMs);
    const begun = { epoch, reason, withoutLeaderMs, withoutWritesMs: null };
    if (stoppedMs !== null) this.#unwritable = { begun, stoppedMs };
    this.#hooks.onLeadership?.(begun);
  }

  /** Why there is no leader any more. */
  #judge(): Outage {
    const { config, byUid, leader, candidate } = this.#state;
    const leaderlessMs = this.#now();
    if (this.#formerUid !== null) {
      if (!byUid.has(this.#formerUid))
        return { reason: 'connection-lost', stoppedMs: leaderlessMs, leaderlessMs };
      if (candidate?.transfer) return { reason: 'transfer', stoppedMs: null, leaderlessMs };
      if (leader?.uid === this.#formerUid && leaderlessMs - leader.heardMs > config.timings.suspectMs)
        return { reason: 'silent', stoppedMs: leader.heardMs, leaderlessMs };
    }
    return { reason: 'stepped-down', stoppedMs: leaderlessMs, leaderlessMs };
  }
}

const isAnswer = (event: Event): boolean =>
  event.type === 'register-written' || (event.type === 'register' && event.token !== null);

/** In a transfer, the former leader may read the result in the register before Consul answers us. */
const tellsOfRegister = (event: Event): boolean =>
  event.type === 'message' && event.message.type === 'drained' && event.message.seen !== undefined;

/** Whether enough followers have matched this leader's log for an append to be committed. */
function canCommit({ leading, config }: Watched): boolean {
  if (leading?.phase !== 'serving') return false;
  const { members, followers } = leading;
  const matched = members.filter(({ uid }) => uid === config.self.uid || followers.get(uid)?.matched);
  return matched.length > members.length / 2;
}
