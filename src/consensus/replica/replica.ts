// The replica: a deterministic state machine without clock, randomness or I/O. Each event goes to the file
// that handles it. Then every concept advances as far as its conditions hold. So a rule is stated once, as a condition, and
// not again for every event that may make it true.
//
// Rule numbers refer to docs/internals/protocol.md. `config.rules` are all on, except in the simulation.
import { advanceCommit, confirm, onConfirm, onConfirmed, onConfirmRequest } from './commit.ts';
import { advanceElection, onPreVote, onPreVoteAnswer, onTakeRead, onTakeWritten } from './election.ts';
import type { ConsulEvent, Effect, Event, OperatorEvent, ReplicaRole } from './events.ts';
import * as failureDetector from './failure-detector.ts';
import * as journal from './journal.ts';
import { allowRebuild, giveUp, settleRebuild } from './leaderless.ts';
import { advanceLeadership, onFollowerLost, onPromised, resume, sendPromiseRequest } from './leadership.ts';
import { changeMembers, onChangeSeen, onChangeWritten, onMembersStored } from './members.ts';
import type { Drained, Heartbeat, Message } from './messages.ts';
import { identityOf, promisedEpoch } from './predicates.ts';
import { answerPromise, onPromiseRequest, onStateStored, storeState } from './promise.ts';
import * as receiver from './receiver.ts';
import {
  endWrite,
  judgeSnapshot,
  onReadFailed,
  readRegister,
  recordSnapshot,
  snapshotAfter,
} from './register.ts';
import * as sender from './sender.ts';
import {
  keepSession,
  onRetaken,
  onSessionEnded,
  onSessionFailed,
  onSessionOpened,
  retakeLock,
} from './session.ts';
import { type Config, createState, emit, type Initial, type State } from './state.ts';
import { checkLeadership, onAnswered, onEpochSeen, onRefused, stepDown } from './step-down.ts';
import {
  advanceTransfer,
  checkOwnClaim,
  isTakingOver,
  onDrained,
  onTaken,
  onTakeOver,
  startTransfer,
  takeSeenByLeader,
} from './transfer.ts';
import type { RegisterOutcome, RegisterSnapshot } from './types.ts';

export class Replica {
  readonly #s: State;

  constructor(config: Config, initial: Initial, nowMs: number) {
    this.#s = createState(config, initial, nowMs);
  }

  /** Read-only, for the driver's status and for tests. */
  get state(): Readonly<State> {
    return this.#s;
  }

  /** True when ticks may be infrequent: see `isCalm`. */
  get calm(): boolean {
    return failureDetector.isCalm(this.#s);
  }

  /** Handles one event. `nowMs` is monotonic. The caller carries out the effects in order, before the next event. */
  step(event: Event, nowMs: number): readonly Effect[] {
    const s = this.#s;
    if (nowMs - s.nowMs > s.config.timings.pauseMs) {
      s.nowMs = nowMs;
      failureDetector.onOwnPause(s);
    }
    s.nowMs = Math.max(s.nowMs, nowMs);
    s.effects = [];
    if (s.faulted) return s.effects;
    dispatch(s, event);
    advance(s);
    return s.effects;
  }
}

function dispatch(s: State, event: Event): void {
  switch (event.type) {
    case 'tick':
      checkLeadership(s);
      break;
    case 'appended':
      // Nothing waited for the commit until now, so `leaderStuckMs` begins here.
      if (s.log.end === s.commit && s.leading) s.leading.movedMs = s.nowMs;
      journal.onAppended(s, event.end);
      break;
    case 'synced':
      journal.onSynced(s, event.end, event.generation);
      break;
    case 'message':
      onMessage(s, event.link, event.message);
      break;
    case 'heartbeat':
      onHeartbeat(s, event.uid, event.heartbeat);
      break;
    case 'connected':
      onConnected(s, event);
      break;
    case 'disconnected':
      onDisconnected(s, event.link);
      break;
    case 'log-changed':
      journal.onChanged(s, event.log);
      break;
    case 'change-refused':
      journal.onChanged(s, event.log);
      receiver.onChangeRefused(s, event.text);
      break;
    case 'log-trimmed':
      journal.onTrimmed(s, event.first);
      break;
    case 'append-failed':
      journal.onAppendFailed(s, event.end);
      if (s.receiver) receiver.abandon(s, s.receiver, event.reason);
      break;
    case 'stream-behind':
      sender.onStreamEnd(s, event.link, event);
      break;
    case 'state-stored':
      onStateStored(s, event.token);
      break;
    default:
      dispatchOutside(s, event);
      break;
  }
}

function dispatchOutside(s: State, event: ConsulEvent | OperatorEvent): void {
  switch (event.type) {
    case 'register':
      onRegister(s, event.snapshot, event.token);
      break;
    case 'register-read-failed':
      onReadFailed(s, event.token);
      break;
    case 'register-written':
      onRegisterWritten(s, event.token, event.outcome);
      break;
    case 'session-opened':
      onSessionOpened(s, event.session);
      break;
    case 'session-failed':
      onSessionFailed(s);
      break;
    case 'session-ended':
      onSessionEnded(s, event.session);
      break;
    case 'transfer':
      startTransfer(s, event.to, null, event.preferred);
      break;
    case 'confirm':
      onConfirmRequest(s, event.request);
      break;
    case 'want-members':
      s.wanted = event.ids;
      break;
    case 'rebuild-register':
      allowRebuild(s, event.empty);
      break;
    case 'give-up':
      giveUp(s, event.offsets);
      break;
    case 'retire':
      s.retired = true;
      stepDown(s, 'retired');
      break;
  }
}

/**
 * register.ts only records and reports. The next functions determine which files react, and in which order.
 */
function onRegister(s: State, snapshot: RegisterSnapshot, token: number | null): void {
  const kind = judgeSnapshot(s, snapshot, token);
  if (kind === 'late') return;
  observe(s, snapshot);
  if (kind === 'news') return;
  onTakeRead(s, snapshot);
  onChangeSeen(s, snapshot);
}

/** The register has changed, or was read. */
function observe(s: State, snapshot: RegisterSnapshot): void {
  recordSnapshot(s, snapshot);
  const { value, session } = snapshot;
  if (value && !s.config.rules.noResumption) resume(s, value, session);
  if (s.leading) checkOwnClaim(s, s.leading, value);
  failureDetector.learnFromRegister(s);
}

function onRegisterWritten(s: State, token: number, outcome: RegisterOutcome): void {
  const written = endWrite(s, token);
  if (!written) return;
  const snapshot = snapshotAfter(s, outcome);
  if (snapshot) observe(s, snapshot);
  if (written.kind === 'take') onTakeWritten(s, outcome);
  if (written.kind === 'change') onChangeWritten(s, outcome);
  if (written.kind !== 'retake') return;
  onRetaken(s, written.session, outcome);
  if (outcome.kind === 'done') onChangeSeen(s, outcome.snapshot);
}

function onPredecessorDrained(s: State, message: Drained): void {
  const snapshot = takeSeenByLeader(s, message);
  if (snapshot) observe(s, snapshot);
  onDrained(s, message, snapshot?.value ?? null);
}

function onMessage(s: State, link: number, message: Message): void {
  const peer = s.links.get(link)?.peer;
  if (!peer) return;
  failureDetector.onLeaderMessage(s, peer.uid, message.type);
  switch (message.type) {
    case 'batches':
    case 'epoch-entry':
      receiver.onEntry(s, link, message);
      break;
    case 'ack':
      if (message.epoch === s.leading?.claim.epoch) onAnswered(s, peer.uid);
      sender.onAck(s, link, message);
      break;
    case 'commit':
      receiver.onCommitNote(s, link, message);
      break;
    case 'pre-vote':
      onPreVote(s, link, message);
      break;
    case 'pre-vote-answer':
      onPreVoteAnswer(s, peer.uid, message);
      break;
    case 'promise':
      onPromiseRequest(s, link, message);
      break;
    case 'promised':
      onPromised(s, link, message);
      break;
    case 'refused':
      onRefused(s, message);
      break;
    case 'members-stored':
      onMembersStored(s, link, message);
      break;
    case 'follow':
      receiver.onFollow(s, link, message);
      break;
    case 'tail':
      sender.onTail(s, link, message);
      break;
    case 'older':
      receiver.onOlder(s, link, message);
      break;
    case 'truncate':
      receiver.onTruncate(s, link, message);
      break;
    case 'restart':
      receiver.onRestart(s, link, message);
      break;
    case 'diverged':
      receiver.onDiverged(s, link, message);
      break;
    case 'ready':
      sender.onReady(s, link, message);
      break;
    case 'stream-end':
      sender.onStreamEnd(s, link, message);
      break;
    case 'take-over':
      onTakeOver(s, message);
      break;
    case 'taken':
      onTaken(s, link, message);
      break;
    case 'drained':
      onPredecessorDrained(s, message);
      break;
    case 'confirm':
      onConfirm(s, link, message);
      break;
    case 'confirmed':
      onConfirmed(s, link, message);
      break;
  }
}

function onHeartbeat(s: State, uid: string, heartbeat: Heartbeat): void {
  failureDetector.onLeaderHeartbeat(s, uid, heartbeat);
  if (heartbeat.promisedEpoch === s.leading?.claim.epoch) onAnswered(s, uid);
  onEpochSeen(s, heartbeat.promisedEpoch);
}

function onConnected(s: State, { link, peer }: Extract<Event, { type: 'connected' }>): void {
  const former = s.byUid.get(peer.uid);
  if (former) onDisconnected(s, former.link);
  const connected = { link, peer };
  s.links.set(link, connected);
  s.byUid.set(peer.uid, connected);
  failureDetector.onLeaderLink(s, peer.uid, true);
  if (s.leading) {
    s.leading.heardMs.set(peer.uid, s.nowMs);
    sendPromiseRequest(s, s.leading, link);
  }
}

/** A stream ends with its connection. */
function onDisconnected(s: State, link: number): void {
  const connected = s.links.get(link);
  if (!connected) return;
  const { peer } = connected;
  s.links.delete(link);
  s.byUid.delete(peer.uid);
  failureDetector.onLeaderLink(s, peer.uid, false);
  sender.endSender(s, link);
  if (s.receiver?.link === link) receiver.endReceiver(s);
  onFollowerLost(s, peer.uid, identityOf(s, peer));
}

/** Advances every concept as far as its conditions hold. Must be cheap: it runs after each acknowledgement. */
function advance(s: State): void {
  advanceLeadership(s);
  receiver.receive(s);
  advanceCommit(s);
  sender.openSenders(s);
  changeMembers(s);
  advanceTransfer(s);
  confirm(s);
  failureDetector.trackLoss(s);
  advanceElection(s);
  settleRebuild(s);
  storeState(s);
  receiver.answerMembers(s);
  answerPromise(s);
  readRegister(s);
  keepSession(s);
  retakeLock(s);
  reportRole(s);
  reportHeartbeat(s);
}

function reportRole(s: State): void {
  const { role } = s;
  const epoch = promisedEpoch(s);
  if (s.leading?.phase === 'serving') {
    if (role.kind === 'leading' && role.epoch === epoch) return;
    setRole(s, { kind: 'leading', epoch });
    return;
  }
  const leader = s.leading || failureDetector.leaderIsLost(s) || isTakingOver(s) ? null : s.leader;
  if (leader?.established) {
    const { id, api } = leader;
    if (role.kind === 'following' && role.epoch === leader.claim.epoch && role.leader.api === api) return;
    setRole(s, { kind: 'following', epoch: leader.claim.epoch, leader: { id, api } });
    return;
  }
  const winner = leader?.uid && s.byUid.has(leader.uid) ? { id: leader.id, api: leader.api } : undefined;
  if (role.kind === 'leaderless' && role.winner?.api === winner?.api) return;
  setRole(s, { kind: 'leaderless', epoch, ...(winner && { winner }) });
}

function setRole(s: State, role: ReplicaRole): void {
  const ended = s.role.kind === 'leading' ? s.roleReason : null;
  s.role = role;
  s.roleReason = null;
  emit(s, { type: 'role', role, reason: ended });
}

function reportHeartbeat(s: State): void {
  const promised = promisedEpoch(s);
  const claim = s.leading?.claim ?? null;
  const established = s.leading?.phase === 'serving';
  const { heartbeat } = s;
  if (
    heartbeat.promisedEpoch === promised &&
    heartbeat.claim === claim &&
    heartbeat.established === established
  )
    return;
  s.heartbeat = { promisedEpoch: promised, claim, established };
  emit(s, { type: 'heartbeat', heartbeat: s.heartbeat });
}
