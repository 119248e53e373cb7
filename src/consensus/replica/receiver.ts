// The receiving end of a replication stream: a follower (rule 4), or a new leader that adopts records (rule 2). It sends its
// last epochs, truncates what the sender lacks, appends entries in order and acknowledges what is on disk. Entries that
// arrive while an epoch entry is being stored wait in a bounded inbox.
import { INBOX_MAX_BYTES } from '../../common/limits.ts';
import { onLeaderStream } from './failure-detector.ts';
import {
  append,
  becomeCertain,
  change,
  durablePosition,
  isSettled,
  raiseCommit,
  trim,
  wantSync,
} from './journal.ts';
import {
  type Batches,
  type CommitNote,
  type Diverged,
  type EpochEntryMessage,
  type Follow,
  type Older,
  type Restart,
  type StreamEnd,
  TAIL_EPOCHS_MAX,
  type Truncate,
} from './messages.ts';
import { comparePositions, hasEpoch, sameClaim } from './position.ts';
import { areMembersStored, promisedEpoch } from './predicates.ts';
import { learnMembers } from './register.ts';
import { emit, fault, type Receiver, type State } from './state.ts';
import type { Claim } from './types.ts';

export function openReceiver(
  s: State,
  purpose: 'follow' | 'adopt',
  link: number,
  claim: Claim,
  stream: number,
): void {
  s.receiver = {
    link,
    stream,
    claim,
    purpose,
    phase: 'opening',
    closed: false,
    inbox: [],
    inboxBytes: 0,
    leaderCommit: -1,
    leaderFirst: 0,
    acked: null,
  };
}

export function endReceiver(s: State): void {
  s.receiver = null;
}

/** After a higher promise: accepts no more entries from the old leader, and sends it no acknowledgements. */
export function voidReceiver(s: State): void {
  const { promiseCheckedOnAppend, lateAckVoid } = s.config.rules;
  s.membersOwed = null;
  if (s.receiver && promiseCheckedOnAppend) s.receiver.closed = true;
  if (promiseCheckedOnAppend && lateAckVoid) endReceiver(s);
}

/** Only the leader that has our promise may open a stream, and only after we answered it. */
export function onFollow(s: State, link: number, { claim, stream, from }: Follow): void {
  if (!sameClaim(claim, s.promised)) {
    emit(s, { type: 'send', link, message: { type: 'refused', claim, promisedEpoch: promisedEpoch(s) } });
    return;
  }
  onLeaderStream(s, claim);
  openReceiver(s, 'follow', link, claim, stream);
  if (from && isAt(s, from) && s.receiver) s.receiver.phase = 'ready';
}

/** Our log ends exactly where the leader assumes, under the same last epoch entry, and is on disk. */
function isAt(s: State, from: NonNullable<Follow['from']>): boolean {
  if (!s.config.rules.wholeLogShared) return isSettled(s);
  const last = s.log.epochs.at(-1);
  return isSettled(s) && last?.epoch === from.epoch && last.start === from.start && s.log.end === from.end;
}

/** The open stream, if the message belongs to it; null for a message of an older stream. */
function current(s: State, link: number, stream: number): Receiver | null {
  const { receiver } = s;
  return receiver && receiver.link === link && receiver.stream === stream ? receiver : null;
}

function showTail(s: State, receiver: Receiver, below: number): void {
  const { epochs, first, end } = s.log;
  let to = epochs.length;
  while (to > 0 && epochs[to - 1]!.epoch >= below) to -= 1;
  const from = Math.max(0, to - TAIL_EPOCHS_MAX);
  const { claim, stream, purpose, link } = receiver;
  receiver.phase = 'matching';
  const message = {
    type: 'tail',
    claim,
    stream,
    purpose,
    first,
    end: epochs[to]?.start ?? end,
    commit: s.commit,
    epochs: epochs.slice(from, to),
    complete: from === 0,
  } as const;
  emit(s, { type: 'send', link, message });
}

export function onOlder(s: State, link: number, { stream, below }: Older): void {
  const receiver = current(s, link, stream);
  if (receiver?.phase === 'matching') showTail(s, receiver, below);
}

export function onTruncate(s: State, link: number, { stream, end, sharedEpoch }: Truncate): void {
  const receiver = current(s, link, stream);
  if (receiver?.phase !== 'matching' || s.log.changing) return;
  if (end < s.commit) {
    fault(s, 'truncation-below-commit', `truncation to ${end}, but ${s.commit} is committed`);
    return;
  }
  receiver.phase = 'truncating';
  const nothing = end >= s.log.end && (s.log.epochs.at(-1)?.epoch ?? 0) <= sharedEpoch;
  if (nothing || !s.config.rules.followerTruncates) sendReady(s, receiver);
  else change(s, { type: 'truncate', end, sharedEpoch });
}

export function onRestart(s: State, link: number, { stream, first, epochs, snapshot }: Restart): void {
  const receiver = current(s, link, stream);
  if (receiver?.phase !== 'matching' || s.log.changing) return;
  if (first < s.commit) {
    fault(s, 'truncation-below-commit', `new start at ${first}, ${s.commit} is committed`);
    return;
  }
  receiver.phase = 'truncating';
  change(s, { type: 'reset', first, epochs, snapshot });
}

/** A majority follows the sender, or will soon, so this log is the wrong one. */
export function onDiverged(s: State, link: number, { stream, at }: Diverged): void {
  if (current(s, link, stream)?.phase !== 'matching') return;
  fault(s, 'epochs-disagree', `epoch ${at} starts at another offset in the log of the leader`);
}

function sendReady(s: State, receiver: Receiver): void {
  receiver.phase = 'ready';
  const { link, stream, claim } = receiver;
  const position = { epoch: s.log.epochs.at(-1)?.epoch ?? 0, end: s.log.end };
  emit(s, { type: 'send', link, message: { type: 'ready', epoch: claim.epoch, stream, position } });
}

export function onEntry(s: State, link: number, entry: Batches | EpochEntryMessage): void {
  const receiver = current(s, link, entry.stream);
  if (receiver?.phase !== 'ready' || receiver.closed) return;
  if (entry.type === 'batches') for (const batch of entry.batches) receiver.inboxBytes += batch.length;
  if (receiver.inboxBytes > INBOX_MAX_BYTES) {
    abandon(s, receiver, 'overrun');
    return;
  }
  receiver.inbox.push(entry);
}

/** Advances the stream as far as the log allows. Called after every event. */
export function receive(s: State): void {
  const { receiver } = s;
  if (!receiver || s.faulted) return;
  if (receiver.phase === 'opening' && !s.log.changing) showTail(s, receiver, Number.POSITIVE_INFINITY);
  if (receiver.phase === 'truncating' && !s.log.changing) sendReady(s, receiver);
  while (receiver.inbox.length > 0 && !s.log.changing && s.receiver === receiver) {
    const entry = receiver.inbox[0]!;
    const taken =
      entry.type === 'epoch-entry' ? takeEpoch(s, receiver, entry) : takeBatches(s, receiver, entry);
    if (!taken) break;
    receiver.inbox.shift();
  }
  acknowledge(s, receiver);
  followCommit(s, receiver);
}

function takeBatches(s: State, receiver: Receiver, entry: Batches): boolean {
  for (const batch of entry.batches) receiver.inboxBytes -= batch.length;
  noteLeader(receiver, entry);
  if (entry.end <= s.log.end) return true;
  if (entry.from !== s.log.end) {
    abandon(s, receiver, 'gap');
    return true;
  }
  append(s, entry);
  return true;
}

/** Rule 3: the epoch entry is stored only after everything below its start. */
function takeEpoch(s: State, receiver: Receiver, { epochEntry }: EpochEntryMessage): boolean {
  if (hasEpoch(s.log.epochs, epochEntry.epoch)) return true;
  if (epochEntry.start !== s.log.end) {
    abandon(s, receiver, 'gap');
    return true;
  }
  wantSync(s);
  if (!isSettled(s) && s.config.rules.epochAfterLog) return false;
  change(s, { type: 'add-epoch', epochEntry });
  return true;
}

export function onCommitNote(s: State, link: number, note: CommitNote): void {
  const receiver = current(s, link, note.stream);
  if (!receiver) return;
  noteLeader(receiver, note);
  // A closed receiver belongs to a leader with a lower epoch than our promise.
  if (!receiver.closed) storeMembers(s, link, note);
}

function noteLeader(receiver: Receiver, { commit, first }: { commit: number; first: number }): void {
  receiver.leaderCommit = Math.max(receiver.leaderCommit, commit);
  receiver.leaderFirst = Math.max(receiver.leaderFirst, first);
}

/** Stores the leader's members, which are acknowledged once they are on disk. */
function storeMembers(s: State, link: number, { epoch, stream, members }: CommitNote): void {
  if (!members) return;
  learnMembers(s, members);
  s.membersOwed = { link, epoch, stream, version: members.version };
}

export function answerMembers(s: State): void {
  const { membersOwed: owed } = s;
  if (!owed || !areMembersStored(s, owed)) return;
  s.membersOwed = null;
  const { link, epoch, stream, version } = owed;
  if (s.links.has(link))
    emit(s, { type: 'send', link, message: { type: 'members-stored', epoch, stream, version } });
}

/** Rule 4: acknowledges everything on disk, but only to the leader that has our promise (rule 2). */
function acknowledge(s: State, receiver: Receiver): void {
  const { rules } = s.config;
  if (receiver.phase !== 'ready' || s.log.changing) return;
  if (!sameClaim(receiver.claim, s.promised) && rules.lateAckVoid && rules.promiseCheckedOnAppend) return;
  const position = durablePosition(s);
  const acked = rules.ackAfterSync ? position : { epoch: position.epoch, end: s.log.end };
  if (receiver.acked && comparePositions(receiver.acked, acked) === 0) return;
  receiver.acked = acked;
  const { link, stream, claim } = receiver;
  emit(s, { type: 'send', link, message: { type: 'ack', epoch: claim.epoch, stream, position: acked } });
}

/** Rule 5: once matched, adopts the leader's commit up to the end of our disk, and its first offset. */
function followCommit(s: State, receiver: Receiver): void {
  if (receiver.purpose !== 'follow' || s.log.changing) return;
  const matched = receiver.phase === 'ready' && hasEpoch(s.log.epochs, receiver.claim.epoch);
  if (!matched && s.config.rules.commitOnceMatched) return;
  raiseCommit(s, Math.min(receiver.leaderCommit, matched ? s.log.syncedEnd : s.log.end));
  // Everything acknowledged earlier is below the start of this epoch, or below the commit that opened the stream.
  if (matched && receiver.leaderCommit >= 0 && s.log.syncedEnd >= receiver.leaderCommit) becomeCertain(s);
  trim(s, Math.min(receiver.leaderFirst, s.commit));
}

/**
 * An impossible change can only come from the sender of a stream, which may have ended in the meantime. The exception is a
 * fault: the epoch entry of our own epoch is derived from the log itself, so it must fit.
 */
export function onChangeRefused(s: State, text: string): void {
  if (s.leading?.phase === 'starting') {
    fault(s, 'log-mismatch', text);
    return;
  }
  emit(s, { type: 'note', text: `the other side asks for what cannot be: ${text}` });
  if (s.receiver) abandon(s, s.receiver, 'gap');
}

export function abandon(s: State, receiver: Receiver, reason: StreamEnd['reason']): void {
  const { link, stream, claim } = receiver;
  endReceiver(s);
  emit(s, { type: 'send', link, message: { type: 'stream-end', epoch: claim.epoch, stream, reason } });
}
