// Rule 7: how a leadership ends, and how an attempt to get one does.
import { abortConfirmations } from './commit.ts';
import type { StepDownReason } from './events.ts';
import type { Refused } from './messages.ts';
import { majorityOf, sameClaim } from './position.ts';
import { endReceiver } from './receiver.ts';
import { endSenders } from './sender.ts';
import { destroySessionLater } from './session.ts';
import { emit, type Leadership, note, type State } from './state.ts';

/** Ends the leadership. The outcome of uncommitted appends is unknown. The session is kept until a successor is seen. */
export function stepDown(s: State, reason: StepDownReason): void {
  const { leading } = s;
  if (!leading) return;
  abortConfirmations(s, leading);
  if (leading.transfer) emit(s, { type: 'hold', held: false });
  endReceiver(s);
  endSenders(s);
  destroySessionLater(s, leading.session);
  s.openAtMs = s.nowMs + s.config.timings.calmMs;
  s.leading = null;
  s.roleReason = reason === 'higher-epoch' && wasNamed(leading) ? 'transferred' : reason;
  // Let another replica run first: the reason that ended this leadership probably still applies.
  s.electionAtMs = s.nowMs + s.config.timings.suspectMs;
}

const wasNamed = ({ transfer }: Leadership): boolean => transfer !== null && transfer.phase !== 'nearing';

/** Steps down if no majority has answered for `leaderQuietMs`, or if records wait but the commit does not move. */
export function checkLeadership(s: State): void {
  const { leading } = s;
  if (leading?.phase !== 'serving') return;
  const { leaderStuckMs } = s.config.timings;
  if (!hearsMajority(s, leading)) stepDown(s, 'quiet');
  else if (s.log.end > s.commit && s.nowMs - leading.movedMs > leaderStuckMs) stepDown(s, 'stuck');
}

/** A majority has answered in this epoch within `leaderQuietMs`. */
export function hearsMajority(s: State, leading: Leadership): boolean {
  let heard = 0;
  for (const member of leading.members) {
    const at = member.uid === s.config.self.uid ? s.nowMs : leading.heardMs.get(member.uid);
    if (at !== undefined && s.nowMs - at <= s.config.timings.leaderQuietMs) heard += 1;
  }
  return heard >= majorityOf(leading.members.length);
}

/** A peer answered in this epoch. */
export function onAnswered(s: State, uid: string): void {
  s.leading?.heardMs.set(uid, s.nowMs);
}

/**
 * Rule 2: if the voter promised our epoch to another incarnation, two claims share the epoch. We step down; the next attempt
 * uses a new epoch.
 */
export function onRefused(s: State, { claim, promisedEpoch }: Refused): void {
  onEpochSeen(s, promisedEpoch);
  const { leading } = s;
  if (!leading || promisedEpoch !== leading.claim.epoch || !sameClaim(claim, leading.claim)) return;
  note(
    s,
    `epoch ${promisedEpoch} was claimed twice: Consul may have been restored from a backup; stepping down`,
  );
  stepDown(s, 'same-epoch');
}

/** Steps down if any replica knows a higher epoch. */
export function onEpochSeen(s: State, epoch: number): void {
  if (s.leading && epoch > s.leading.claim.epoch) stepDown(s, 'higher-epoch');
}

/** Ends the current attempt to lead. The next may begin at once. Late answers to this one are ignored. */
export function abandonElection(s: State): void {
  const session = s.candidate?.session ?? null;
  s.candidate = null;
  destroySessionLater(s, session);
}

/** Forgets the attempt to lead and the request to take over. */
export function endCandidacy(s: State): void {
  s.candidate = null;
  s.takeOver = null;
}
