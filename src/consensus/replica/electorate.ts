// Rule 6: the members whose votes elect a leader. Usually the register names them. Without a register, or with one from a
// backup, this is a first start or a lost register. Both write only if there is still no register (or still the same old
// one), so two candidates cannot both succeed.

import type { PreVoteAnswer } from './messages.ts';
import { compareVersions, majorityOf, sameMembers, UNKNOWN_VERSION } from './position.ts';
import { identityOf, isMember, isOld, isQuorum } from './predicates.ts';
import { wantRead } from './register.ts';
import type { Candidate, State } from './state.ts';
import type { Member, MembersVersion, RegisterValue } from './types.ts';

/** The members that a claim relies on. The version is null for a new set, which gets the version of the claim. */
export interface Electorate {
  readonly members: readonly Member[];
  readonly version: MembersVersion | null;
}

export const sortedUids = (members: readonly Member[]): string =>
  members
    .map(({ uid }) => uid)
    .sort()
    .join();

/**
 * The members of the new register value, once enough of them have voted yes; null before. Also sets `candidate.quorum` and
 * `candidate.forced`, and may request a read of the register.
 */
export function electorateOf(s: State, candidate: Candidate): Electorate | null {
  const { value } = candidate.seen;
  if (!value) {
    const first = firstStart(s, candidate);
    return first ? { members: first, version: null } : lostRegister(s, candidate);
  }
  if (isOld(s, value) || isOutdated(s, candidate.answers, value)) {
    wantRead(s);
    return lostRegister(s, candidate);
  }
  const yes = (member: Member): boolean => candidate.answers.get(identityOf(s, member))?.yes === true;
  const votes = value.members.filter(yes).map((member) => candidate.answers.get(identityOf(s, member))!);
  if (!isQuorum(s, votes, value.members.length, 'majority')) return null;
  // Stored data: the register may lack the version of these members, which we know.
  const known = sameMembers(value.members, s.membersSeen) ? s.membersVersion : UNKNOWN_VERSION;
  const { members, membersVersion } = value;
  return { members, version: compareVersions(known, membersVersion) > 0 ? known : membersVersion };
}

/** A voter knows a later epoch or newer members, so Consul was restored from a backup, which may name old members. */
export function isOutdated(
  s: State,
  answers: ReadonlyMap<string, PreVoteAnswer>,
  { epoch, members, membersVersion }: RegisterValue,
): boolean {
  if (!s.config.rules.votersAsked) return false;
  const uids = sortedUids(members);
  return [...answers.values()].some(
    (given) =>
      given.knownEpoch > epoch ||
      (given.lastSeen.join() !== uids && compareVersions(given.membersVersion, membersVersion) > 0),
  );
}

/** The loggers that have answered, including this one. */
const reached = (s: State, candidate: Candidate): Member[] =>
  [s.config.self, ...[...s.links.values()].map(({ peer }) => peer)].filter((member) =>
    candidate.answers.has(identityOf(s, member)),
  );

/** True once all running loggers have had time to connect. */
const hasWaited = (s: State): boolean =>
  s.lostSinceMs !== null && s.nowMs - s.lostSinceMs >= s.config.timings.bootstrapMs;

/** Needed because a connected logger that has not answered may have records that the others lack. */
const allAnswered = (s: State, candidate: Candidate): boolean =>
  [...s.links.values()].every(({ peer }) => candidate.answers.has(identityOf(s, peer)));

/**
 * The first members: a majority of the configured loggers, if every connected logger is empty. A logger that has read a register
 * does not count as empty, even without records, because the members named there may have some. An operator must allow such
 * a start.
 */
export function firstStart(s: State, candidate: Candidate): readonly Member[] | null {
  candidate.forced = s.rebuild?.empty === true;
  const isEmpty = ({ empty, position }: PreVoteAnswer): boolean =>
    empty || (candidate.forced && position.end === 0);
  if (!allAnswered(s, candidate) || ![...candidate.answers.values()].every(isEmpty)) return null;
  const beginsEmpty = (s.config.seed?.() ?? null) === null;
  if (beginsEmpty && [...candidate.answers.values()].some(({ restoring }) => restoring)) return null;
  const configured = s.config.bootstrap;
  const present = reached(s, candidate).filter(({ id }) => configured.includes(id));
  if (!isMember(s, present) || new Set(present.map(({ id }) => id)).size !== present.length) return null;
  // Wait briefly for all of them: a logger that comes later can join only by a change of members.
  const enough = hasWaited(s)
    ? present.length >= majorityOf(configured.length)
    : present.length === configured.length;
  if (!enough) return null;
  return present.every((member) => candidate.answers.get(identityOf(s, member))?.yes) ? present : null;
}

/**
 * The register is missing or old, but there is data. Majorities of both sets store a new set of members before joint counting
 * ends. So if all members of a set answer and none knows a newer one, there is none. All of them must also promise before
 * anything is adopted. An operator may allow a rebuild by the connected loggers.
 */
export function lostRegister(s: State, candidate: Candidate): Electorate | null {
  const members = s.membersSeen;
  if (members.length === 0 || !isMember(s, members)) return null;
  candidate.quorum = 'all';
  candidate.forced = false;
  if (missing(s, candidate.answers).length === 0) return { members, version: s.membersVersion };
  if (!s.rebuild || s.rebuild.empty || !hasWaited(s) || !allAgree(s, candidate)) return null;
  candidate.forced = true;
  return { members: everyoneWithData(s, candidate), version: null };
}

/** Needed because a connected logger that votes no may be ahead, or hear a leader. */
const allAgree = (s: State, candidate: Candidate): boolean =>
  [...s.links.values()].every(({ peer }) => candidate.answers.get(identityOf(s, peer))?.yes);

/** Every logger that votes yes and that any voter knows as a member. A record that none of them has is lost anyway. */
function everyoneWithData(s: State, candidate: Candidate): readonly Member[] {
  const seen = new Set([...candidate.answers.values()].flatMap(({ lastSeen }) => lastSeen));
  return reached(s, candidate).filter(
    (member) => seen.has(member.uid) && candidate.answers.get(identityOf(s, member))?.yes === true,
  );
}

/** The last known members that have not voted yes, or that know other members. */
export const missing = (s: State, answers: ReadonlyMap<string, PreVoteAnswer>): readonly Member[] =>
  s.membersSeen.filter((member) => {
    const given = answers.get(identityOf(s, member));
    return given?.yes !== true || !agrees(s, given);
  });

/** The voter knows the same members, or older ones. */
const agrees = (s: State, { lastSeen, membersVersion }: PreVoteAnswer): boolean =>
  lastSeen.join() === sortedUids(s.membersSeen) || compareVersions(membersVersion, s.membersVersion) < 0;
