// Rule 6: the members change one at a time, and a majority of the register's members has every committed record. So both sets
// count from before the write until its outcome is known and majorities of both sets have stored the new set. Then a majority
// of an older set, which a backup of Consul may name, contains a voter that knows the newer one. Reading the old value proves
// nothing, because the write may still arrive. Another write that succeeds at the same index settles it.
import { agreedEnd } from './commit.ts';
import { isNear } from './journal.ts';
import type { MembersStored } from './messages.ts';
import { compareVersions, majorityOf, sameMembers, sameUids, UNKNOWN_VERSION } from './position.ts';
import { areMembersStored, followerAt, identityOf, selfIdentity } from './predicates.ts';
import { wantRead, write } from './register.ts';
import { sendMembers } from './sender.ts';
import { type Change, type Leadership, note, type State } from './state.ts';
import { startTransfer } from './transfer.ts';
import type { Member, MembersVersion, RegisterOutcome, RegisterSnapshot } from './types.ts';

/** Begins, advances or drops a change. Called after every event. */
export function changeMembers(s: State): void {
  const { leading } = s;
  if (leading?.phase !== 'serving' || leading.transfer) return;
  leading.change ??= nextChange(s, leading);
  const { change } = leading;
  if (!change) return;
  if (change.phase === 'counting') count(s, leading, change);
  if (change.phase === 'unsure' && !s.reading && !s.writing) wantRead(s);
  if (change.phase === 'saving' && isKnown(s, leading, change)) {
    leading.members = change.members;
    leading.membersVersion = change.version;
    leading.change = null;
  }
}

/** This replica and majorities of both sets have stored the new members. */
function isKnown(s: State, leading: Leadership, { members, version }: Change): boolean {
  if (!sameMembers(s.durable.members, members) || !areMembersStored(s, { version })) return false;
  if (!s.config.rules.changeKnown) return true;
  return [leading.members, members].every((set) => {
    const knowing = set.filter((member) => {
      if (identityOf(s, member) === selfIdentity(s)) return true;
      const follower = leading.followers.get(member.uid);
      return follower !== undefined && compareVersions(follower.membersVersion, version) >= 0;
    });
    return knowing.length >= majorityOf(set.length);
  });
}

export function onMembersStored(s: State, link: number, { epoch, stream, version }: MembersStored): void {
  const follower = followerAt(s, link);
  if (!follower || follower.stream !== stream || s.leading?.claim.epoch !== epoch) return;
  if (compareVersions(version, follower.membersVersion) > 0) follower.membersVersion = version;
}

/** Writes the change once majorities of both sets have the commit, and that has reached the start of the epoch. */
function count(s: State, leading: Leadership, change: Change): void {
  if (!sameUids(leading.members, change.members) && s.nowMs - change.startedMs > s.config.timings.changeMs) {
    leading.change = null;
    note(s, 'a change of members was dropped: the new set did not catch up in time');
    return;
  }
  if (s.commit < (leading.start ?? 0)) return;
  if (agreedEnd(s, leading) < s.commit && s.config.rules.jointCounting) return;
  send(s, leading, change);
}

function send(s: State, leading: Leadership, change: Change): void {
  const { seen } = s;
  if (!seen?.value || seen.session === null || seen.session !== leading.session || s.writing) return;
  if (seen.value.leader.incarnation !== leading.claim.incarnation || s.readWanted || s.reading) return;
  leading.revision = Math.max(leading.revision, seen.value.revision) + 1;
  const { revision } = leading;
  change.phase = 'writing';
  change.version = { epoch: leading.claim.epoch, revision };
  const value = { ...seen.value, members: change.members, membersVersion: change.version, revision };
  write(s, 'change', value, leading.session, seen);
}

export function onChangeWritten(s: State, outcome: RegisterOutcome): void {
  const { leading } = s;
  const change = leading?.change;
  if (!leading || change?.phase !== 'writing') return;
  if (outcome.kind === 'unknown') {
    change.phase = 'unsure';
    return;
  }
  settle(s, leading, change, outcome.kind === 'done' ? outcome.snapshot : outcome.now, true);
}

/** The register was read after an unknown outcome, or we wrote it again. */
export function onChangeSeen(s: State, now: RegisterSnapshot): void {
  const { leading } = s;
  const change = leading?.change;
  if (!leading || !change || (change.phase !== 'unsure' && change.phase !== 'counting')) return;
  settle(s, leading, change, now, false);
}

/** If the write succeeded, the new set is stored. If it certainly failed, the change is dropped. Otherwise it is repeated. */
function settle(
  s: State,
  leading: Leadership,
  change: Change,
  now: RegisterSnapshot,
  certain: boolean,
): void {
  const { value } = now;
  if (value?.leader.incarnation !== leading.claim.incarnation) return;
  leading.settledRevision = Math.max(leading.settledRevision, value.revision);
  if (change.phase === 'counting') return;
  const isWritten = compareVersions(value.membersVersion, leading.membersVersion) > 0;
  if (isWritten && sameMembers(value.members, change.members)) save(s, leading, change, value.membersVersion);
  else if (certain || value.revision > change.version.revision) leading.change = null;
  else send(s, leading, change);
}

function save(s: State, leading: Leadership, change: Change, version: MembersVersion): void {
  change.phase = 'saving';
  change.version = version;
  for (const follower of leading.followers.values())
    if (follower.stream !== 0) sendMembers(s, leading, follower);
}

/**
 * The next change to make: one logger is replaced (new volume or address), added or removed. A leader that must leave
 * transfers its leadership first.
 */
function nextChange(s: State, leading: Leadership): Change | null {
  const { members } = leading;
  for (const follower of leading.followers.values()) {
    const peer = s.byUid.get(follower.uid)?.peer;
    if (!peer || !isWanted(s, members, peer.id) || !follower.matched || !isNear(s, follower.position.end))
      continue;
    const at = placeOf(members, peer.id);
    if (at < 0) return begin(s, leading, [...members, peer]);
    const present = members[at]!;
    const swapped = identityOf(s, present) !== identityOf(s, peer) && !s.byUid.has(present.uid);
    if (swapped || (present.uid === peer.uid && present.peer !== peer.peer))
      return begin(s, leading, members.with(at, peer));
  }
  if (isOvertaken(leading)) return begin(s, leading, members);
  const { wanted } = s;
  if (wanted === null || members.length === 1) return null;
  const leaving = members.find(({ id }) => !wanted.includes(id));
  if (!leaving) return null;
  if (identityOf(s, leaving) !== selfIdentity(s))
    return begin(
      s,
      leading,
      members.filter((member) => member !== leaving),
    );
  if (members.some(({ id }) => wanted.includes(id))) startTransfer(s, null, wanted);
  return null;
}

/**
 * A follower knows newer members, from a change that a restored backup of Consul has undone. Writing the present members
 * again gives them a newer version, so the follower's promises count again.
 */
function isOvertaken({ followers, membersVersion }: Leadership): boolean {
  for (const follower of followers.values())
    if (follower.matched && compareVersions(follower.membersVersion, membersVersion) > 0) return true;
  return false;
}

/** Without an explicit list, the members and the configured loggers are wanted. Allocates nothing: called at each event. */
const isWanted = (s: State, members: readonly Member[], id: string): boolean =>
  s.wanted === null ? placeOf(members, id) >= 0 || s.config.bootstrap.includes(id) : s.wanted.includes(id);

function placeOf(members: readonly Member[], id: string): number {
  let at = members.length - 1;
  while (at >= 0 && members[at]!.id !== id) at -= 1;
  return at;
}

const begin = (s: State, leading: Leadership, members: readonly Member[]): Change => {
  leading.movedMs = s.nowMs;
  return { members, phase: 'counting', startedMs: s.nowMs, version: UNKNOWN_VERSION };
};
