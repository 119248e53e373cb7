// A planned handover, from both sides, in three steps that keep the pause for clients short:
// 1. The leader names a target whose log is nearly complete, and continues. The target takes the register (rules 1 and 8).
// 2. Once the target has the register, the leader stores its claim in advance (promise.ts), and still continues.
// 3. The leader accepts no more records, waits until the target has all of them, and reports `drained`. Only then does the
//    target collect promises (rule 2), and the leader's needs no further write.
// Either side may be the first to learn from Consul that the target has the register, and informs the other. After a
// deadline the leader continues, if the register is still its own.
import { learnSuccessor } from './failure-detector.ts';
import { isNear } from './journal.ts';
import { becomeLeader } from './leadership.ts';
import type { Drained, SuccessorSeen, Taken, TakeOver } from './messages.ts';
import { sameClaim } from './position.ts';
import { hasClaim, identityOf, isMember, isSucceeded } from './predicates.ts';
import { type Candidate, emit, type Leadership, note, type State, type Transfer } from './state.ts';
import { abandonElection, stepDown } from './step-down.ts';
import type { Claim, LeaderEntry, Member, RegisterSnapshot, RegisterValue } from './types.ts';

// ---------------------------------------------------------------------------------------------------------------
// The leader

/**
 * Starts a transfer to the member `to`, or to the follower with the highest end (among `ids`, if given). The `preferred` followers are
 * considered first.
 */
export function startTransfer(
  s: State,
  to: string | null,
  ids: readonly string[] | null,
  preferred: readonly string[] = [],
): void {
  const { leading } = s;
  const target =
    leading?.phase === 'serving' ? (pick(s, leading, to, preferred) ?? pick(s, leading, to, ids)) : null;
  const reason = refusal(leading, target, to);
  if (!leading || !target || reason !== null) {
    emit(s, { type: 'transfer-refused', reason: reason ?? 'no target' });
    return;
  }
  leading.change = null;
  leading.transfer = {
    uid: target.uid,
    deadlineMs: s.nowMs + s.config.timings.transferMs,
    reachEnd: s.log.end,
    phase: 'nearing',
    drainingSinceMs: 0,
    successor: null,
  };
  emit(s, { type: 'transfer-started', to: target.id, epoch: leading.claim.epoch + 1 });
}

function refusal(leading: Leadership | null, target: Member | null, to: string | null): string | null {
  if (leading?.phase !== 'serving') return 'this logger does not lead';
  if (leading.transfer) return 'another transfer is in progress';
  if (leading.change && leading.change.phase !== 'counting') return 'the members are changing';
  if (!target) return to === null ? 'no other member follows' : `${to} is not a follower among the members`;
  return null;
}

function pick(
  s: State,
  leading: Leadership,
  to: string | null,
  ids: readonly string[] | null,
): Member | null {
  let best: { member: Member; end: number } | null = null;
  for (const member of leading.members) {
    const follower = leading.followers.get(member.uid);
    if (!follower?.matched || identityOf(s, member) === identityOf(s, s.config.self)) continue;
    if ((to !== null && member.id !== to) || (ids !== null && !ids.includes(member.id))) continue;
    if (!best || follower.position.end > best.end) best = { member, end: follower.position.end };
  }
  return best?.member ?? null;
}

/** Advances a transfer as far as its conditions hold. Called after every event. */
export function advanceTransfer(s: State): void {
  const { leading } = s;
  const under = leading?.transfer;
  if (!leading || !under) return;
  if (under.phase === 'storing' && under.successor) drainOnceStored(s, under, under.successor.claim);
  const follower = leading.followers.get(under.uid);
  // A named target may take over without its connection to us, so the transfer lasts until the register tells.
  const isDecided = under.phase === 'nearing' || isSucceeded(leading.claim, s.seen?.value ?? null);
  if (s.nowMs > under.deadlineMs || (!follower && isDecided)) {
    giveUp(s, leading);
    return;
  }
  if (!follower?.matched) return;
  const { link, position: theirs } = follower;
  if (under.phase === 'nearing' && theirs.end >= under.reachEnd && isNear(s, theirs.end)) {
    under.phase = 'named';
    emit(s, { type: 'send', link, message: { type: 'take-over', claim: leading.claim } });
  } else if (under.phase === 'draining' && theirs.end === s.log.end && s.commit === s.log.end) {
    drained(s, leading, link);
  }
}

/** Ends the leadership. Clients are sent to the successor at once, before it has collected its promises. */
function drained(s: State, { claim, transfer: under }: Leadership, link: number): void {
  sayDrained(s, link, claim, under ? { heldMs: Math.round(s.nowMs - under.drainingSinceMs) } : {});
  if (under?.successor) learnSuccessor(s, under.successor.claim, under.successor.entry, under.uid);
  stepDown(s, 'transferred');
}

function sayDrained(s: State, link: number, claim: Claim, held: Pick<Drained, 'heldMs'> = {}): void {
  const seen = successorSeen(s, claim);
  emit(s, { type: 'send', link, message: { type: 'drained', claim, ...(seen && { seen }), ...held } });
}

/** The successor of `claim` in the last known register value, if there is one. */
function successorSeen({ seen }: State, claim: Claim): SuccessorSeen | null {
  if (!seen?.value || !isSucceeded(claim, seen.value)) return null;
  const { epoch, leader, revision } = seen.value;
  return { successor: { epoch, incarnation: leader.incarnation }, revision, index: seen.index };
}

/** The leader continues, unless the register names another one (rule 7). */
function giveUp(s: State, leading: Leadership): void {
  if (isSucceeded(leading.claim, s.seen?.value ?? null)) {
    stepDown(s, 'transferred');
    return;
  }
  leading.transfer = null;
  emit(s, { type: 'hold', held: false });
  note(s, 'the transfer did not complete in time; this logger continues to lead');
}

export function onTaken(s: State, link: number, { claim, successor, leader }: Taken): void {
  const { leading } = s;
  const uid = s.links.get(link)?.peer.uid;
  if (leading?.transfer && leading.transfer.uid === uid && sameClaim(claim, leading.claim))
    acceptSuccessor(s, leading.transfer, successor, leader);
  // We read the register before its winner had an answer, and have drained already: repeat our message.
  else if (sameClaim(successor, s.leader?.claim ?? null) && sameClaim(claim, s.promised))
    sayDrained(s, link, claim);
}

/** Drains if the register names the target of our transfer. The lock is no longer ours then. Returns false otherwise. */
export function drainFor(s: State, leading: Leadership, { epoch, leader }: RegisterValue): boolean {
  const { transfer: under } = leading;
  const target = leading.members.find(({ id }) => id === leader.id)?.uid;
  if (!under || under.phase === 'nearing' || under.uid !== target) return false;
  acceptSuccessor(s, under, { epoch, incarnation: leader.incarnation }, leader);
  return true;
}

/**
 * Rule 7: another incarnation in the register ends this leadership. If it is the target of our transfer, we drain first. If
 * the register is missing or from a backup, `retakeLock` writes it again.
 */
export function checkOwnClaim(s: State, leading: Leadership, value: RegisterValue | null): void {
  if (!value || !isSucceeded(leading.claim, value)) return;
  if (!drainFor(s, leading, value)) stepDown(s, leading.transfer ? 'transferred' : 'register');
}

/** The target has the register. */
function acceptSuccessor(s: State, under: Transfer, claim: Claim, entry: LeaderEntry): void {
  if (under.phase !== 'named') return;
  under.phase = 'storing';
  under.successor = { claim, entry };
  under.deadlineMs = s.nowMs + s.config.timings.storeMs;
}

/** From now on clients wait, so the deadline is short. */
function drainOnceStored(s: State, under: Transfer, successor: Claim): void {
  if (!hasClaim(s.durable, successor) && s.nowMs < under.deadlineMs) return;
  under.phase = 'draining';
  under.drainingSinceMs = s.nowMs;
  under.deadlineMs = s.nowMs + 2 * s.config.timings.drainMs;
  emit(s, { type: 'hold', held: true });
}

// ---------------------------------------------------------------------------------------------------------------
// The target, which is a candidate from `take-over` on

/** Our leader asks us to take over. Voters accept its claim as proof. */
export function onTakeOver(s: State, { claim }: TakeOver): void {
  if (!sameClaim(claim, s.promised) || s.leading || s.retired || !isMember(s, s.membersSeen)) return;
  s.takeOver = { claim, untilMs: s.nowMs + s.config.timings.transferMs };
  s.openAtMs = s.nowMs;
  if (s.candidate?.phase !== 'taken') abandonElection(s);
}

/** True when our leader may already send clients here. We must not send them back. */
export const isTakingOver = ({ candidate }: State): boolean =>
  candidate !== null && candidate.transfer !== null && candidate.phase !== 'pre-vote';

/** The register names us. We lead at once, unless a leader handed over to us: it learns this from us and drains first. */
export function onRegisterTaken(s: State, candidate: Candidate, value: RegisterValue | null): void {
  const { claim: successor, transfer: claim } = candidate;
  if (!successor || !value) return;
  recordTaken(s, candidate, value);
  const link = predecessor(s, candidate);
  if (link !== null && claim)
    emit(s, { type: 'send', link, message: { type: 'taken', claim, successor, leader: value.leader } });
  leadOnceDrained(s, candidate);
}

function recordTaken(s: State, candidate: Candidate, value: RegisterValue): void {
  candidate.value = value;
  candidate.phase = 'taken';
  candidate.takenMs = s.nowMs;
}

/** The link to the leader that named us, while we still follow it. Null in any other election. */
function predecessor(s: State, { transfer }: Candidate): number | null {
  if (!transfer || !sameClaim(transfer, s.leader?.claim ?? null) || !s.leader?.uid) return null;
  return s.byUid.get(s.leader.uid)?.link ?? null;
}

/** Starts to lead. In a transfer, waits until our leader has drained, unless it is gone or too slow. */
export function leadOnceDrained(s: State, candidate: Candidate): void {
  const { storeMs, drainMs } = s.config.timings;
  const isDue = s.nowMs >= candidate.takenMs + storeMs + drainMs;
  if (isDue || predecessor(s, candidate) === null) becomeLeader(s, candidate);
}

/**
 * Our leader may read our write in the register before Consul answers us. Its report is as reliable as that
 * answer, which is then ignored. A newer snapshot from Consul itself takes precedence. Null when there is
 * nothing to learn.
 */
export function takeSeenByLeader(s: State, { claim, seen }: Drained): RegisterSnapshot | null {
  const { candidate } = s;
  if (!candidate || !seen || !sameClaim(claim, candidate.transfer)) return null;
  if (candidate.phase !== 'taking' && candidate.phase !== 'unsure') return null;
  const { successor, revision, index } = seen;
  if (!candidate.value || !sameClaim(successor, candidate.claim) || (s.seen && s.seen.index > index))
    return null;
  return { value: { ...candidate.value, revision }, index, session: candidate.session };
}

/** Our leader has drained. `taken` is the value of `takeSeenByLeader`. */
export function onDrained(s: State, { claim }: Drained, taken: RegisterValue | null): void {
  const { candidate } = s;
  if (!candidate || !sameClaim(claim, candidate.transfer)) return;
  if (taken) recordTaken(s, candidate, taken);
  if (candidate.phase === 'taken') becomeLeader(s, candidate);
}
