// Decides how far this logger is behind the leader, for readiness and for answers about the end of the log.
//
// Under load a follower's commit always trails the leader's, so it is not compared with the newest one. The follower takes
// one commit that the leader sent as its goal, and the next goal only when it has reached that one.

import type { State } from '../../consensus/replica/index.ts';
import type { CatchUp } from '../../storage/operations/index.ts';
import { commitIsCurrent } from './status.ts';

/** A follower that needs longer to reach a commit of the leader is far behind. */
export const LAG_MAX_MS = 5000;

type Watched = Readonly<Pick<State, 'leading' | 'receiver' | 'log' | 'commit'>>;

export class CatchUpWatch {
  readonly #state: Watched;
  /** The leadership or the stream that the goal comes from. */
  #source: object | null = null;
  #goal = 0;
  #goalSetMs = 0;
  /** The first goal of a source covers everything that was acknowledged before it. Later goals only measure the lag. */
  #isFirstGoal = false;
  #isFarBehind = true;
  #hasBeenCurrent = false;
  #lastCommit: number;

  constructor(state: Watched) {
    this.#state = state;
    this.#lastCommit = state.commit;
  }

  /** Implements `ReplicatedLog.commitHasBeenCurrent`. */
  get hasBeenCurrent(): boolean {
    return this.#hasBeenCurrent;
  }

  get value(): CatchUp {
    const s = this.#state;
    if (this.#isFarBehind) return 'far-behind';
    if (this.#isFirstGoal && s.commit < this.#goal) return 'behind';
    // A closed stream comes from a leader that is being replaced.
    const hasAll = s.log.end >= (goalIn(s) ?? 0) && s.receiver?.closed !== true;
    return hasAll && commitIsCurrent(s) ? 'current' : 'unsure';
  }

  /** Call it after every event. */
  look(nowMs: number): void {
    const s = this.#state;
    // The log was reset: it has skipped records that the leader no longer keeps.
    if (s.log.first > this.#lastCommit) this.#isFarBehind = true;
    this.#lastCommit = s.commit;
    const newest = goalIn(s);
    if (newest !== null) this.#pursue(newest, nowMs);
    else if (s.log.end >= this.#goal) {
      // Without a leader the commit cannot move, which is no lag.
      this.#isFirstGoal = false;
      this.#goalSetMs = nowMs;
    }
  }

  #pursue(newest: number, nowMs: number): void {
    const s = this.#state;
    const source = s.leading ?? s.receiver;
    if (source !== this.#source) {
      this.#source = source;
      this.#goal = newest;
      this.#isFirstGoal = true;
    }
    const isLate = nowMs - this.#goalSetMs > LAG_MAX_MS;
    if (s.commit < this.#goal || !commitIsCurrent(s)) {
      this.#isFarBehind ||= isLate;
      return;
    }
    this.#hasBeenCurrent = true;
    this.#isFarBehind = isLate && s.commit < newest;
    this.#isFirstGoal = false;
    this.#goal = newest;
    this.#goalSetMs = nowMs;
  }
}

/** The start of this leader's epoch, or the newest commit that a follower has heard of. Null if there is neither. */
function goalIn({ leading, receiver }: Watched): number | null {
  if (leading) return leading.phase === 'serving' ? leading.start : null;
  return receiver?.purpose === 'follow' && receiver.leaderCommit >= 0 ? receiver.leaderCommit : null;
}
