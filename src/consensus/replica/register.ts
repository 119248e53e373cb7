// Rule 1 from the core's side: the last known value of the register, one write at a time, and reads to learn
// an unknown outcome. This file records and reports; replica.ts calls the functions that react. A lower index
// than the last one counts only if the read was sent after that one arrived. Otherwise it may be a late
// answer of the watch.
import { compareVersions, sameMembers } from './position.ts';
import { isOld, isReplaced, setOf } from './predicates.ts';
import { emit, nextToken, type State } from './state.ts';
import type { MemberSet, RegisterOutcome, RegisterSnapshot, RegisterValue } from './types.ts';

export function wantRead(s: State): void {
  s.readWanted = true;
}

export function readRegister(s: State): void {
  if (!s.readWanted || s.reading || s.nowMs < s.readAtMs) return;
  s.readWanted = false;
  s.reading = { token: nextToken(s), seenIndex: s.seen?.index ?? -1 };
  emit(s, { type: 'read-register', token: s.reading.token });
}

/** After a failure: neither reads nor retakes the lock for `retryMs`. */
export function pauseReads(s: State): void {
  s.readAtMs = s.nowMs + s.config.timings.retryMs;
}

export function onReadFailed(s: State, token: number): void {
  if (s.reading?.token !== token) return;
  s.reading = null;
  s.readWanted = true;
  pauseReads(s);
}

/**
 * How a reported snapshot counts: `late` is older than what was seen and is ignored, `read` answers our read, and `news`
 * comes from the watch.
 */
export function judgeSnapshot(
  s: State,
  snapshot: RegisterSnapshot,
  token: number | null,
): 'late' | 'read' | 'news' {
  const answers = token !== null && s.reading?.token === token;
  const issuedSince = answers && s.reading?.seenIndex === (s.seen?.index ?? -1);
  if (answers) s.reading = null;
  // Without this pause, a replica that waits for a change would read as fast as Consul answers.
  if (answers && snapshot.index === s.seen?.index)
    s.readAtMs = Math.max(s.readAtMs, s.nowMs + s.config.timings.preVoteRetryMs);
  if (s.seen && snapshot.index < s.seen.index && !issuedSince) {
    wantRead(s);
    return 'late';
  }
  return answers ? 'read' : 'news';
}

/** Records a snapshot as the present state of the register. */
export function recordSnapshot(s: State, snapshot: RegisterSnapshot): void {
  s.seen = snapshot;
  if (snapshot.value) learnFromValue(s, snapshot.value);
}

/** Members are never taken from an old value. */
function learnFromValue(s: State, value: RegisterValue): void {
  if (isOld(s, value)) return;
  const { epoch, revision } = value;
  s.newest = { epoch, revision };
  learnMembers(s, setOf(value));
}

/** Records these members as the newest, unless newer ones are known. */
export function learnMembers(s: State, set: MemberSet): void {
  const { members, version } = set;
  if (isReplaced(s, set)) return;
  if (compareVersions(version, s.membersVersion) > 0) s.membersVersion = version;
  if (sameMembers(members, s.membersSeen)) return;
  s.membersSeen = members;
  emit(s, { type: 'peers', members });
}

export function write(
  s: State,
  kind: 'take' | 'retake' | 'change',
  value: RegisterValue,
  session: string,
  seen: RegisterSnapshot,
): void {
  const token = nextToken(s);
  s.writing = { token, kind, value, session };
  emit(s, {
    type: kind === 'change' ? 'update-register' : 'take-register',
    token,
    seen,
    value,
    session,
  });
}

/** Ends the write with that token. Returns null if there is none: the answer is late. */
export function endWrite(s: State, token: number): State['writing'] {
  const { writing } = s;
  if (writing?.token !== token) return null;
  s.writing = null;
  return writing;
}

/** The snapshot that the outcome of a write shows; null when the register must be read, which is requested here. */
export function snapshotAfter(s: State, outcome: RegisterOutcome): RegisterSnapshot | null {
  if (outcome.kind === 'done') return outcome.snapshot;
  // A refusal is read after the write failed, so it is newer than anything seen before the write was sent.
  if (outcome.kind === 'refused' && outcome.now.index >= (s.seen?.index ?? 0)) return outcome.now;
  wantRead(s);
  return null;
}
