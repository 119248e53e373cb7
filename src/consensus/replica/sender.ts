// The sending end of a replication stream. The leader opens one to every logger that promised (rule 4). A member with a
// higher position sends to a new leader (rule 2). The core decides where the stream begins; the driver moves the bytes.
//
// Matching finds where two logs part, as Kafka does since KIP-101 and KIP-279. An epoch entry is made once, by the leader of
// its epoch, and is copied in order. So two logs that both have it are equal up to its start, and from there as far as both
// continue in that epoch. The last epoch that both have decides; offsets alone prove nothing.
import { position as journalPosition } from './journal.ts';
import type { Ack, Follow, Ready, StreamEnd, Tail } from './messages.ts';
import { sameClaim } from './position.ts';
import { followerAt, promisedEpoch, promiseHolds, settledMembers } from './predicates.ts';
import { emit, type Follower, type Leadership, nextStream, type Sender, type State } from './state.ts';
import type { EpochEntry, Position } from './types.ts';

/** While we serve, opens a stream to every logger that promised and has none. */
export function openSenders(s: State): void {
  const { leading } = s;
  if (leading?.phase !== 'serving' || leading.start === null) return;
  for (const follower of leading.followers.values())
    if (follower.stream === 0 && s.nowMs >= follower.retryAtMs) open(s, leading, follower);
}

function open(s: State, leading: Leadership, follower: Follower): void {
  const { claim, start } = leading;
  const { link, promised } = follower;
  follower.stream = nextStream(s);
  follower.matched = false;
  follower.promised = null;
  const { stream } = follower;
  const { epoch } = claim;
  const sender: Sender = { link, stream, epoch, purpose: 'follow', phase: 'matching' };
  s.senders.set(link, sender);
  const from = promised && startWithoutMatching(s, promised);
  emit(s, { type: 'send', link, message: { type: 'follow', claim, stream, start: start ?? 0, from } });
  // Send the commit now: the follower adopts it once matched (rule 4), without waiting for the next batch.
  sendMembers(s, leading, follower);
  if (from) startStream(s, sender, { epoch: from.epoch, end: from.end });
}

/** A takeover waits for its followers. If our log contains a follower's whole log, skip matching, which costs two round trips. */
function startWithoutMatching(s: State, promised: Position): Follow['from'] {
  const epochEntry = s.config.rules.wholeLogShared
    ? wholeUnder(s.log, promised)
    : promised.end === s.leading?.start && s.log.epochs.at(-2);
  return epochEntry ? { ...epochEntry, end: promised.end } : null;
}

function startStream(s: State, sender: Sender, position: Position): void {
  sender.phase = 'streaming';
  const { link, stream, epoch } = sender;
  const until = sender.purpose === 'adopt' ? journalPosition(s) : null;
  emit(s, { type: 'stream', link, epoch, stream, position, until });
}

/** Rule 6: followers store the members of their leader, because they may not reach Consul. */
export function sendMembers(s: State, leading: Leadership, { link, stream }: Follower): void {
  const { epoch } = leading.claim;
  const members = settledMembers(leading);
  const message = { type: 'commit', epoch, stream, commit: s.commit, first: s.log.first, members } as const;
  emit(s, { type: 'send', link, message });
}

export function onTail(s: State, link: number, tail: Tail): void {
  const sender = tail.purpose === 'adopt' ? lend(s, link, tail) : s.senders.get(link);
  if (!sender || sender.stream !== tail.stream || sender.epoch !== tail.claim.epoch) return;
  const { epoch, stream } = sender;
  // The receiver's log is not as in its promise, so the stream that we started is void.
  if (sender.phase === 'streaming') emit(s, { type: 'stream-stop', link, stream });
  sender.phase = 'matching';
  const found = match(s.log, tail);
  if (found.kind === 'disagree')
    emit(s, { type: 'send', link, message: { type: 'diverged', epoch, stream, at: found.epoch } });
  else if (found.kind === 'older')
    emit(s, { type: 'send', link, message: { type: 'older', epoch, stream, below: found.below } });
  else if (found.kind === 'restart') emit(s, { type: 'stream-restart', link, epoch, stream });
  else
    emit(s, {
      type: 'send',
      link,
      message: { type: 'truncate', epoch, stream, end: found.end, sharedEpoch: found.epoch },
    });
}

/** A new leader that has our promise fetches from us. No leader of a lower epoch can change our log any more. */
function lend(s: State, link: number, { claim, stream }: Tail): Sender | null {
  if (!sameClaim(claim, s.promised) || !promiseHolds(s)) {
    emit(s, { type: 'send', link, message: { type: 'refused', claim, promisedEpoch: promisedEpoch(s) } });
    return null;
  }
  const former = s.senders.get(link);
  if (former?.stream === stream) return former;
  endSender(s, link);
  const sender: Sender = { link, stream, epoch: claim.epoch, purpose: 'adopt', phase: 'matching' };
  s.senders.set(link, sender);
  return sender;
}

export function onReady(s: State, link: number, ready: Ready): void {
  const sender = s.senders.get(link);
  if (sender?.stream !== ready.stream || sender.phase !== 'matching') return;
  startStream(s, sender, ready.position);
}

/** Rule 4: an acknowledgement counts once the follower has the entry of this epoch, and so everything below it. */
export function onAck(s: State, link: number, ack: Ack): void {
  const sender = s.senders.get(link);
  if (sender?.stream !== ack.stream || sender.epoch !== ack.epoch) return;
  emit(s, { type: 'stream-acked', link, stream: ack.stream, end: ack.position.end });
  const follower = followerAt(s, link);
  if (!follower || sender.purpose !== 'follow') return;
  follower.position = ack.position;
  follower.matched = ack.position.epoch === sender.epoch || !s.config.rules.ownEpochOnly;
}

export function onStreamEnd(s: State, link: number, { stream }: Pick<StreamEnd, 'stream'>): void {
  if (s.senders.get(link)?.stream !== stream) return;
  endSender(s, link);
  const follower = followerAt(s, link);
  if (!follower) return;
  follower.stream = 0;
  follower.matched = false;
  follower.retryAtMs = s.nowMs + s.config.timings.retryMs;
}

export function endSender(s: State, link: number): void {
  const sender = s.senders.get(link);
  if (!sender) return;
  s.senders.delete(link);
  if (sender.phase === 'streaming') emit(s, { type: 'stream-stop', link, stream: sender.stream });
}

export function endSenders(s: State): void {
  for (const link of s.senders.keys()) endSender(s, link);
}

export interface Extent {
  readonly first: number;
  readonly end: number;
  readonly epochs: readonly EpochEntry[];
}

export type Match =
  /** Equal below `end` and up to the entry of `epoch`. */
  | { readonly kind: 'shared'; readonly end: number; readonly epoch: number }
  /** We have none of these epochs: request those below. */
  | { readonly kind: 'older'; readonly below: number }
  /** We no longer have the records that the receiver lacks. */
  | { readonly kind: 'restart' }
  | { readonly kind: 'disagree'; readonly epoch: number };

/** `tail.epochs` are the receiver's highest epochs, all of them if `complete`. */
export function match(own: Extent, tail: Extent & { readonly complete: boolean }): Match {
  if (tail.end < own.first) return { kind: 'restart' };
  for (let i = tail.epochs.length - 1; i >= 0; i -= 1) {
    const { epoch, start } = tail.epochs[i]!;
    const at = indexOf(own.epochs, epoch);
    if (at < 0) continue;
    if (own.epochs[at]!.start !== start) return { kind: 'disagree', epoch };
    const end = Math.min(endAfter(own, at), tail.epochs[i + 1]?.start ?? tail.end);
    return end < own.first ? { kind: 'restart' } : { kind: 'shared', end, epoch };
  }
  if (!tail.complete) return { kind: 'older', below: tail.epochs[0]?.epoch ?? 0 };
  return own.first === 0 ? { kind: 'shared', end: 0, epoch: 0 } : { kind: 'restart' };
}

/**
 * If our log contains the whole log that ends at `position`, the entry of its last epoch; null if it does not, or
 * if that epoch alone cannot show it. As in `match`, our log must have that epoch and extend at least as far in it.
 */
export function wholeUnder(own: Extent, position: Position): EpochEntry | null {
  const at = indexOf(own.epochs, position.epoch);
  if (at < 0 || position.end < own.first || position.end > endAfter(own, at)) return null;
  return own.epochs[at]!;
}

/** Where the epoch at index `at` ends in this log. */
const endAfter = ({ epochs, end }: Extent, at: number): number => epochs[at + 1]?.start ?? end;

function indexOf(epochs: readonly EpochEntry[], epoch: number): number {
  for (let i = epochs.length - 1; i >= 0; i -= 1) if (epochs[i]!.epoch === epoch) return i;
  return -1;
}
