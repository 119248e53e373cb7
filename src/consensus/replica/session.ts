// Consul sessions, and the lock that a leader takes again if it was lost. A session is opened in advance, and each leadership
// uses one. The session of a past leadership is destroyed once another holder is seen. Earlier, that would change the
// register's index while the successor's transaction checks it.
import { isSucceeded, mayLead, settledMembers } from './predicates.ts';
import { pauseReads, write } from './register.ts';
import { emit, type State } from './state.ts';
import type { RegisterOutcome } from './types.ts';

export function keepSession(s: State): void {
  if (s.session === null && !s.opening && s.nowMs >= s.openAtMs && mayNeedSession(s)) {
    s.opening = true;
    emit(s, { type: 'open-session' });
  }
  for (let i = s.pastSessions.length - 1; i >= 0; i -= 1) {
    const { session, fromMs, untilMs } = s.pastSessions[i]!;
    if (s.nowMs < fromMs || (s.seen?.session === session && s.nowMs < untilMs)) continue;
    s.pastSessions.splice(i, 1);
    emit(s, { type: 'destroy-session', session });
  }
}

/** A leader needs another session only to take a lost lock again. */
function mayNeedSession(s: State): boolean {
  if (s.retired && !s.leading) return false;
  // The session in use is taking the register. Opening the next one now would only slow Consul down.
  if (s.candidate?.session) return false;
  if (s.leading?.transfer) return false;
  if (s.leading) return s.leading.session === null || s.seen?.session !== s.leading.session;
  return s.seen !== null && mayLead(s, s.seen);
}

export function onSessionOpened(s: State, session: string): void {
  s.opening = false;
  s.session = session;
}

export function onSessionFailed(s: State): void {
  s.opening = false;
  s.openAtMs = s.nowMs + s.config.timings.retryMs;
}

export function onSessionEnded(s: State, session: string): void {
  if (s.session === session) s.session = null;
  if (s.leading?.session === session) s.leading.session = null;
  const at = s.pastSessions.findIndex((past) => past.session === session);
  if (at >= 0) s.pastSessions.splice(at, 1);
}

/**
 * Keeps the session of a past leadership until a successor is seen and has had time to take over, because the takeover would
 * wait for Consul to write the end of this session.
 */
export function destroySessionLater(s: State, session: string | null): void {
  const { calmMs, lingerMs } = s.config.timings;
  if (session === null) return;
  s.pastSessions.push({ session, fromMs: s.nowMs + calmMs, untilMs: s.nowMs + lingerMs });
}

/**
 * Rule 1: a leader that lost its lock takes it again in its own epoch if the register has its incarnation, is missing, or has
 * a lower epoch, which can only come from a backup of Consul.
 */
export function retakeLock(s: State): void {
  const { leading, seen, session } = s;
  if (!leading || !seen || !session || s.writing || s.reading || s.readWanted) return;
  if (s.nowMs < s.readAtMs) return;
  // A leader that drains for its successor no longer needs the lock.
  if (isSucceeded(leading.claim, seen.value)) return;
  const isOwn = seen.value?.leader.incarnation === leading.claim.incarnation;
  const current = isOwn && (seen.value?.revision ?? 0) >= leading.settledRevision;
  if (current && seen.session !== null && seen.session === leading.session) return;
  // This write also settles a pending change of members, because both check the same index.
  const revision = Math.max(leading.revision, seen.value?.revision ?? 0) + 1;
  leading.revision = revision;
  const { id, peer } = s.config.self;
  const leader = { id, peer, api: s.config.api, incarnation: leading.claim.incarnation };
  const { members, version } = settledMembers(leading);
  const value = { epoch: leading.claim.epoch, leader, members, membersVersion: version, revision };
  write(s, 'retake', value, session, seen);
}

export function onRetaken(s: State, session: string, outcome: RegisterOutcome): void {
  const { leading } = s;
  if (outcome.kind === 'done' && leading) {
    if (leading.session) s.pastSessions.push({ session: leading.session, fromMs: s.nowMs, untilMs: s.nowMs });
    leading.session = session;
    s.session = null;
  } else if (outcome.kind !== 'done') {
    pauseReads(s);
    if (outcome.kind === 'refused' && outcome.reason === 'session-invalid') s.session = null;
  }
}
