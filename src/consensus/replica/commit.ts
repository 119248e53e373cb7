// What a majority has confirmed in this epoch. While the members change, a majority of the old and of the new set is needed
// (rule 6).
//
// Commit (rule 5) is the highest end that a majority has acknowledged, once that reaches the start of the epoch. The
// leader's own sync is one of these acknowledgements, and need not be among the first.
//
// For a linearizable read, the leader learns from a majority that none of them has promised a higher epoch since the request
// came. With a commit of its own epoch, every record acknowledged before the request is below that commit.
import { raiseCommit } from './journal.ts';
import type { Confirm, Confirmed } from './messages.ts';
import { majorityOf, sameClaim } from './position.ts';
import { identityOf, selfIdentity } from './predicates.ts';
import { emit, type Leadership, type State } from './state.ts';
import type { Member } from './types.ts';

/** In descending order. Reused, because this is the hot path. */
const ends: number[] = [];

/** Insertion sort. Array.sort works on copies, which were a tenth of a leader's garbage. */
function insert(end: number): void {
  let at = ends.length;
  for (; at > 0 && ends[at - 1]! < end; at -= 1) ends[at] = ends[at - 1]!;
  ends[at] = end;
}

/** Raises the commit as far as the acknowledgements allow. */
export function advanceCommit(s: State): void {
  const { leading } = s;
  if (!leading || leading.start === null) return;
  const agreed = agreedEnd(s, leading);
  if (agreed < leading.start && s.config.rules.epochStart) return;
  if (raiseCommit(s, agreed)) leading.movedMs = s.nowMs;
}

/** The highest end that majorities of all counting sets have on disk; -1 if there is none. */
export function agreedEnd(s: State, leading: Leadership): number {
  const agreed = majorityEnd(s, leading, leading.members);
  const { change } = leading;
  const { jointCounting, jointUntilKnown } = s.config.rules;
  if (!change || !jointCounting || (change.phase === 'unsure' && !jointUntilKnown)) return agreed;
  return Math.min(agreed, majorityEnd(s, leading, change.members));
}

function majorityEnd(s: State, leading: Leadership, members: readonly Member[]): number {
  ends.length = 0;
  for (const member of members) insert(ackedEnd(s, leading, member));
  const needed = s.config.rules.majority ? majorityOf(members.length) : 1;
  return ends[needed - 1] ?? -1;
}

/** The acknowledged end of a member once it is matched; -1 before. */
function ackedEnd(s: State, leading: Leadership, member: Member): number {
  const identity = identityOf(s, member);
  if (identity === selfIdentity(s)) return s.log.syncedEnd;
  let end = -1;
  for (const follower of leading.followers.values()) {
    if (follower.uid !== member.uid && !sameIdentity(s, follower.uid, identity)) continue;
    if (follower.matched) end = Math.max(end, follower.position.end);
  }
  return end;
}

const sameIdentity = (s: State, uid: string, identity: string): boolean => {
  const peer = s.byUid.get(uid)?.peer;
  return !s.config.rules.uidChecked && peer?.id === identity;
};

export function onConfirmRequest(s: State, request: number): void {
  const { leading } = s;
  if (leading?.phase !== 'serving') {
    emit(s, { type: 'confirmed', request, ok: false });
    return;
  }
  // A request joins the next round, because the current one may have been answered before the request came.
  const round = leading.confirmRound + 1;
  const deadlineMs = s.nowMs + s.config.timings.confirmMs;
  const idle = !leading.confirmations.some((waiting) => waiting.round <= leading.confirmRound);
  leading.confirmations.push({ request, round, deadlineMs });
  if (idle) nextRound(s, leading);
}

function nextRound(s: State, leading: Leadership): void {
  leading.confirmRound += 1;
  leading.confirmed.clear();
  leading.confirmed.add(selfIdentity(s));
  for (const { link } of leading.followers.values()) ask(s, leading, link);
}

const ask = (s: State, { claim, confirmRound }: Leadership, link: number): void =>
  emit(s, { type: 'send', link, message: { type: 'confirm', claim, round: confirmRound } });

/** A follower that connects during a round takes part in it: without it there may be no majority. */
export function askToConfirm(s: State, leading: Leadership, link: number): void {
  if (leading.confirmations.some(({ round }) => round === leading.confirmRound)) ask(s, leading, link);
}

export function onConfirm(s: State, link: number, { claim, round }: Confirm): void {
  if (sameClaim(claim, s.promised))
    emit(s, { type: 'send', link, message: { type: 'confirmed', claim, round } });
  else
    emit(s, {
      type: 'send',
      link,
      message: { type: 'refused', claim, promisedEpoch: s.promised?.epoch ?? 0 },
    });
}

export function onConfirmed(s: State, link: number, { claim, round }: Confirmed): void {
  const { leading } = s;
  const peer = s.links.get(link)?.peer;
  if (!leading || !peer || !sameClaim(claim, leading.claim) || round !== leading.confirmRound) return;
  leading.confirmed.add(identityOf(s, peer));
}

/** Answers requests once a majority has confirmed and the commit has reached our epoch. Late requests are refused. */
export function confirm(s: State): void {
  const { leading } = s;
  if (!leading || leading.confirmations.length === 0) return;
  const ready = s.commit >= (leading.start ?? 0) && answered(s, leading, leading.members);
  const joint = !leading.change || answered(s, leading, leading.change.members);
  const waiting = leading.confirmations;
  leading.confirmations = [];
  for (const one of waiting) {
    const done = ready && joint && one.round <= leading.confirmRound;
    if (!done && s.nowMs <= one.deadlineMs) leading.confirmations.push(one);
    else emit(s, { type: 'confirmed', request: one.request, ok: done });
  }
  const open = leading.confirmations;
  if (open.length > 0 && open.every(({ round }) => round > leading.confirmRound)) nextRound(s, leading);
}

const answered = (s: State, leading: Leadership, members: readonly Member[]): boolean =>
  members.filter((member) => leading.confirmed.has(identityOf(s, member))).length >=
  majorityOf(members.length);

export function abortConfirmations(s: State, leading: Leadership): void {
  for (const { request } of leading.confirmations) emit(s, { type: 'confirmed', request, ok: false });
  leading.confirmations = [];
}
