// Tracks the leader that this replica knows, and whether that leader is lost: its connection broke, it
// reported that it does not lead, or it was silent for `suspectMs`. A false suspicion costs a moment of
// availability, never a record.
import type { Heartbeat, Message } from './messages.ts';
import { sameClaim } from './position.ts';
import { isSucceeded } from './predicates.ts';
import type { State } from './state.ts';
import type { Claim, LeaderEntry } from './types.ts';

/** A leader asked for our promise, so we heard it directly. */
export function learnLeader(s: State, claim: Claim, entry: LeaderEntry, uid: string | null): void {
  if (sameClaim(s.leader?.claim ?? null, claim)) {
    hear(s, uid);
    if (s.leader) s.leader.api = entry.api;
    return;
  }
  const { id, api } = entry;
  const established = false;
  s.leader = { claim, id, uid, api, established, heardMs: s.nowMs, graceUntilMs: 0, gone: false };
}

/** We transferred our leadership. Clients may be sent to the successor at once, and wait there until it serves. */
export function learnSuccessor(s: State, claim: Claim, entry: LeaderEntry, uid: string): void {
  learnLeader(s, claim, entry, uid);
  if (!s.leader) return;
  s.leader.uid = uid;
  s.leader.established = true;
  s.leader.graceUntilMs = s.nowMs + s.config.timings.suspectMs;
}

/** The register names a leader. A new one gets a full `suspectMs` to be heard (rule 8). */
export function learnFromRegister(s: State): void {
  const value = s.seen?.value;
  if (!value || value.leader.incarnation === s.leader?.claim.incarnation) return;
  if (s.leader && value.epoch < s.leader.claim.epoch) return;
  const { id, api, incarnation } = value.leader;
  // We lead, and the register has a lower epoch from a backup of Consul. We write our claim again.
  if (s.leading && !isSucceeded(s.leading.claim, value)) return;
  // Our own claim, in a transfer: our predecessor leads until we collect promises.
  if (s.candidate?.claim?.incarnation === incarnation) return;
  const mine = id === s.config.self.id;
  s.leader = {
    claim: { epoch: value.epoch, incarnation },
    id,
    uid: value.members.find((member) => member.id === id)?.uid ?? null,
    api,
    established: false,
    heardMs: s.nowMs,
    // If it names us but we do not lead, the claim is from before a restart. There is no leader to wait for.
    graceUntilMs: mine ? 0 : s.nowMs + s.config.timings.suspectMs,
    gone: mine,
  };
}

/** This replica leads now. */
export function forgetLeader(s: State): void {
  s.leader = null;
}

/** It opened a stream to us, so its epoch has started: clients may be sent there. */
export function onLeaderStream(s: State, claim: Claim): void {
  if (s.leader && sameClaim(s.leader.claim, claim)) s.leader.established = true;
}

/** Messages that only a leader sends. Others show that the process is alive, but not that it leads. */
const LEADS: ReadonlySet<Message['type']> = new Set([
  'batches',
  'epoch-entry',
  'commit',
  'follow',
  'truncate',
  'older',
  'restart',
  'diverged',
  'confirm',
  'take-over',
  'drained',
]);

export function onLeaderMessage(s: State, uid: string, type: Message['type']): void {
  if (LEADS.has(type)) hear(s, uid);
  // A candidate does not lead.
  else if (type === 'pre-vote' && s.leader?.uid === uid && s.nowMs >= s.leader.graceUntilMs)
    s.leader.gone = true;
}

function hear(s: State, uid: string | null): void {
  const { leader } = s;
  if (!leader || uid === null || leader.uid !== uid) return;
  leader.heardMs = s.nowMs;
}

export function onLeaderHeartbeat(s: State, uid: string, heartbeat: Heartbeat): void {
  const { leader } = s;
  if (!leader || leader.uid !== uid) return;
  if (sameClaim(heartbeat.claim, leader.claim)) {
    leader.heardMs = s.nowMs;
    leader.graceUntilMs = 0;
    leader.gone = false;
    // We may know this from its stream before the heartbeat reports it.
    leader.established ||= heartbeat.established;
  } else if (s.nowMs >= leader.graceUntilMs) {
    leader.gone = true;
    leader.established = false;
  }
}

export function onLeaderLink(s: State, uid: string, connected: boolean): void {
  const { leader } = s;
  if (!leader || leader.uid !== uid) return;
  if (connected) {
    leader.heardMs = s.nowMs;
    return;
  }
  leader.graceUntilMs = 0;
  // The next connection of this uid may be a new process. Only a stream or heartbeat shows that it leads.
  leader.established = false;
}

/** Rule 8. Our own leadership is never considered lost here; rule 7 ends it. */
export function leaderIsLost(s: State): boolean {
  if (s.leading) return false;
  const { leader } = s;
  if (!leader) return true;
  if (s.nowMs < leader.graceUntilMs) return false;
  if (leader.gone || leader.uid === null || !s.byUid.has(leader.uid)) return true;
  return s.nowMs - leader.heardMs > s.config.timings.suspectMs;
}

/** Updates `lostSinceMs`. When the leader is lost, delays our election by our rank. */
export function trackLoss(s: State): void {
  const lost = leaderIsLost(s);
  if (!lost) {
    s.lostSinceMs = null;
    return;
  }
  if (s.lostSinceMs !== null) return;
  s.lostSinceMs = s.nowMs;
  s.electionAtMs = Math.max(s.electionAtMs, s.nowMs + rankDelayMs(s));
}

/** Candidates start at different times by rank, which needs no randomness. The first of those that are connected waits for nobody. */
export function rankDelayMs(s: State): number {
  const before = (s.seen?.value?.members ?? s.membersSeen).filter(({ uid }) => uid < s.config.self.uid);
  return before.some(({ uid }) => s.byUid.has(uid)) ? before.length * s.config.timings.rankStepMs : 0;
}

/** This process was paused, so silence during that time says nothing about the others. */
export function onOwnPause(s: State): void {
  if (s.leader && !s.leader.gone) s.leader.heardMs = s.nowMs;
  if (s.lostSinceMs !== null) s.lostSinceMs = s.nowMs;
  if (s.leading) {
    for (const uid of s.leading.heardMs.keys()) s.leading.heardMs.set(uid, s.nowMs);
    s.leading.movedMs = s.nowMs;
  }
}

/** True when no timer is due within a few heartbeats, so ticks may be as infrequent as heartbeats. */
export function isCalm(s: State): boolean {
  if (s.candidate || s.takeOver || s.lostSinceMs !== null) return false;
  const { leading, leader } = s;
  if (leading) return leading.phase === 'serving' && !leading.transfer;
  if (!leader || s.nowMs < leader.graceUntilMs) return false;
  return s.nowMs - leader.heardMs < s.config.timings.suspectMs / 2;
}
