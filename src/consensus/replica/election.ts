// Rules 1 and 8: how a replica becomes the leader, up to the write of the register, and how the others vote.
//
// 1. failure-detector.ts notices that the leader is lost. Replicas become candidates one after another, by rank.
// 2. Pre-vote: the candidate asks the others whether they have lost the leader too. A yes stores nothing and promises
//    nothing. It only prevents a replica that lost its own connection, or lags behind, from replacing a leader that the
//    others still hear.
// 3. Once enough members agree (electorate.ts), the candidate takes the register: it writes its claim, at the index that it
//    has seen. If the outcome is unknown, it reads the register, or settles the question by another write at that index.
// 4. transfer.ts (`onRegisterTaken`) calls `becomeLeader`: at once or, in a transfer, when the old leader has drained.
// 5. leadership.ts continues: it collects promises (promise.ts), adopts the highest log and starts the epoch.
import { type Electorate, electorateOf } from './electorate.ts';
import { leaderIsLost, rankDelayMs } from './failure-detector.ts';
import { position } from './journal.ts';
import type { PreVote, PreVoteAnswer } from './messages.ts';
import { comparePositions, sameClaim } from './position.ts';
import { identityOf, mayLead, promisedEpoch, seedOf, selfIdentity, uncertainty } from './predicates.ts';
import { wantRead, write } from './register.ts';
import { type Candidate, emit, type State } from './state.ts';
import { abandonElection } from './step-down.ts';
import { leadOnceDrained, onRegisterTaken } from './transfer.ts';
import type { RegisterOutcome, RegisterSnapshot } from './types.ts';

/** Starts, advances or abandons an attempt to lead. Called after every event. */
export function advanceElection(s: State): void {
  if (s.takeOver && s.nowMs > s.takeOver.untilMs) s.takeOver = null;
  if (s.candidate) advanceCandidate(s, s.candidate);
  else if (mayRun(s) && s.seen && isDue(s)) startElection(s, s.seen);
}

/** A replica runs if the leader is lost or has named it. A free lock alone is no reason. */
function mayRun(s: State): boolean {
  if (s.leading || s.retired || s.writing || !s.seen || s.log.changing) return false;
  if (!s.takeOver && !leaderIsLost(s)) return false;
  return mayLead(s, s.seen) && typeof seedOf(s) !== 'string';
}

function isDue(s: State): boolean {
  const atMs = Math.max(s.electionAtMs, s.yieldUntilMs);
  if (s.takeOver || s.nowMs >= atMs) return true;
  if (atMs - s.nowMs < s.config.timings.heartbeatMs) emit(s, { type: 'wake', atMs });
  return false;
}

function startElection(s: State, seen: RegisterSnapshot): void {
  s.attempts += 1;
  s.candidate = {
    attempt: s.attempts,
    transfer: s.takeOver?.claim ?? null,
    phase: 'pre-vote',
    startedMs: s.nowMs,
    takenMs: 0,
    retryAtMs: 0,
    seen,
    answers: new Map([[selfIdentity(s), preVoteAnswer(s, s.attempts, 'yes')]]),
    claim: null,
    value: null,
    session: null,
    quorum: 'majority',
    forced: false,
  };
  advanceCandidate(s, s.candidate);
}

function advanceCandidate(s: State, candidate: Candidate): void {
  switch (candidate.phase) {
    case 'pre-vote':
      collectVotes(s, candidate);
      break;
    case 'taking':
      break;
    case 'unsure':
      if (s.nowMs - candidate.startedMs > s.config.timings.electionMs) abandonElection(s);
      else if (!s.reading && !s.writing) wantRead(s);
      break;
    case 'taken':
      leadOnceDrained(s, candidate);
      break;
  }
}

function collectVotes(s: State, candidate: Candidate): void {
  // Rule 6: the electorate is in the value whose index our write checks. If the index moves, the pre-vote is void.
  if (s.seen?.index !== candidate.seen.index || !mayRun(s)) {
    abandonElection(s);
    return;
  }
  const electorate = electorateOf(s, candidate);
  if (electorate && s.session !== null && !s.writing) {
    takeRegister(s, candidate, electorate, s.session);
  } else if (s.nowMs - candidate.startedMs > s.config.timings.suspectMs) {
    s.lastAnswers = candidate.answers;
    abandonElection(s);
  } else if (s.nowMs >= candidate.retryAtMs) sendPreVote(s, candidate);
}

/** Repeats the request to all that have not voted yes, because a no may soon become a yes, and answers may be slow. */
function sendPreVote(s: State, candidate: Candidate): void {
  candidate.retryAtMs = s.nowMs + s.config.timings.preVoteRetryMs + rankDelayMs(s);
  const { attempt, transfer, answers, retryAtMs } = candidate;
  const lostEpoch = s.leader?.claim.epoch ?? 0;
  const message = { type: 'pre-vote', attempt, lostEpoch, position: position(s), transfer } as const;
  for (const { link, peer } of s.links.values())
    if (!answers.get(identityOf(s, peer))?.yes) emit(s, { type: 'send', link, message });
  emit(s, { type: 'wake', atMs: retryAtMs });
}

export function onPreVoteAnswer(s: State, uid: string, answer: PreVoteAnswer): void {
  const { candidate } = s;
  if (candidate?.phase !== 'pre-vote' || candidate.attempt !== answer.attempt) return;
  const link = s.byUid.get(uid);
  if (link) candidate.answers.set(identityOf(s, link.peer), answer);
}

// ---------------------------------------------------------------------------------------------------------------
// Taking the register

function takeRegister(
  s: State,
  candidate: Candidate,
  { members, version }: Electorate,
  session: string,
): void {
  const incarnation = s.config.newIncarnation();
  const epoch = nextEpoch(s, candidate, incarnation);
  const { id, peer } = s.config.self;
  const revision = (candidate.seen.value?.revision ?? 0) + 1;
  candidate.claim = { epoch, incarnation };
  candidate.value = {
    epoch,
    leader: { id, peer, api: s.config.api, incarnation },
    members,
    membersVersion: version ?? { epoch, revision },
    revision,
  };
  candidate.session = session;
  s.session = null;
  candidate.phase = 'taking';
  write(s, 'take', candidate.value, session, candidate.seen);
}

/**
 * In a forced rebuild, a missing member may have led in epochs that no connected logger knows. So the new epoch is far above
 * the known ones. The distance is random, so that two such rebuilds do not use the same epoch. The same holds for the epochs
 * that followed a backup, which Kafka's clients may remember.
 */
const FORCED_STEP_MIN = 1_000;
const FORCED_STEP_SPREAD = 100_000;

function nextEpoch(s: State, { answers, seen, forced }: Candidate, incarnation: string): number {
  const known = [...answers.values()].map(({ knownEpoch }) => knownEpoch);
  const seed = seedOf(s);
  const restored = typeof seed === 'object' ? (seed?.epochEntry.epoch ?? 0) : 0;
  const next = Math.max(seen.value?.epoch ?? 0, promisedEpoch(s), restored, ...known) + 1;
  return forced || restored > 0 ? next + FORCED_STEP_MIN + (hashOf(incarnation) % FORCED_STEP_SPREAD) : next;
}

/** FNV-1a, 32 bits. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i += 1) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193) >>> 0;
  return hash;
}

/** Ends phase `taking`. If a higher promise has ended the attempt in the meantime, the outcome is ignored. */
export function onTakeWritten(s: State, outcome: RegisterOutcome): void {
  const { candidate } = s;
  if (candidate?.phase !== 'taking' || !candidate.claim) return;
  if (outcome.kind === 'done') onRegisterTaken(s, candidate, outcome.snapshot.value);
  else if (outcome.kind === 'unknown') candidate.phase = 'unsure';
  else lose(s, candidate, outcome.reason === 'session-invalid');
}

/** Ends phase `unsure`: the register shows our value, or another value at a new index. */
export function onTakeRead(s: State, now: RegisterSnapshot): void {
  const { candidate } = s;
  if (candidate?.phase !== 'unsure' || !candidate.claim || !candidate.value || !candidate.session) return;
  if (now.value?.leader.incarnation === candidate.claim.incarnation) {
    onRegisterTaken(s, candidate, now.value);
    return;
  }
  if (now.index !== candidate.seen.index || s.writing) {
    lose(s, candidate, false);
    return;
  }
  // Reading the old value proves nothing, because the write may still arrive. A second write at the same index settles it.
  candidate.value = { ...candidate.value, revision: candidate.value.revision + 1 };
  candidate.phase = 'taking';
  write(s, 'take', candidate.value, candidate.session, candidate.seen);
}

function lose(s: State, { session }: Candidate, sessionInvalid: boolean): void {
  if (!sessionInvalid && session) s.session ??= session;
  s.candidate = null;
  s.electionAtMs = s.nowMs + s.config.timings.preVoteRetryMs + rankDelayMs(s);
}

// ---------------------------------------------------------------------------------------------------------------
// Voting

export function onPreVote(s: State, link: number, request: PreVote): void {
  const asking = s.links.get(link);
  if (asking && request.position.end > 0) asking.hasLog = true;
  const reason = voteOn(s, asking?.peer.uid ?? '', request);
  if (reason === 'yes') s.yieldUntilMs = s.nowMs + s.config.timings.yieldMs;
  emit(s, { type: 'send', link, message: preVoteAnswer(s, request.attempt, reason) });
}

function voteOn(s: State, uid: string, request: PreVote): PreVoteAnswer['reason'] {
  if (s.leading) {
    const { transfer } = s.leading;
    const named = transfer !== null && transfer.phase !== 'nearing' && transfer.uid === uid;
    return named && sameClaim(request.transfer, s.leading.claim) ? 'yes' : 'leading';
  }
  // The target of a transfer may be slightly behind: its leader drains before the target collects promises.
  if (sameClaim(request.transfer, s.leader?.claim ?? null)) return 'yes';
  if (!leaderIsLost(s)) return 'leader-alive';
  const isBehind = comparePositions(request.position, position(s), s.config.rules.positionByEpoch) < 0;
  return isBehind && prefersHigher(s) ? 'position' : 'yes';
}

/** After `preferMs` without a leader, a lower position is no reason to refuse: the new leader adopts what it lacks. */
const prefersHigher = (s: State): boolean =>
  s.lostSinceMs === null || s.nowMs - s.lostSinceMs < s.config.timings.preferMs;

/** What this replica knows, with its vote. A candidate counts its own answer too. */
function preVoteAnswer(s: State, attempt: number, reason: PreVoteAnswer['reason']): PreVoteAnswer {
  return {
    type: 'pre-vote-answer',
    attempt,
    yes: reason === 'yes',
    reason,
    knownEpoch: Math.max(
      promisedEpoch(s),
      s.membersVersion.epoch,
      s.seen?.value?.epoch ?? 0,
      s.leader?.claim.epoch ?? 0,
    ),
    position: position(s),
    empty: s.promised === null && s.log.end === 0 && s.log.epochs.length === 0 && s.membersSeen.length === 0,
    lastSeen: s.membersSeen.map((member) => member.uid).sort(),
    membersVersion: s.membersVersion,
    ...uncertainty(s),
    ...(seedOf(s) !== null && { restoring: true }),
  };
}
