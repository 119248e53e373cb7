// Conditions on the state that several files share. Nothing here changes the state or emits an effect.
import { comparePositions, compareVersions, majorityOf, sameClaim, sameMembers } from './position.ts';
import type { Follower, Leadership, State, VoterLog } from './state.ts';
import type {
  Claim,
  DurableState,
  Member,
  MemberSet,
  OffsetRange,
  RegisterSnapshot,
  RegisterValue,
  Seed,
} from './types.ts';

/** The follower at the other end of a link, while this replica leads. */
export function followerAt(s: State, link: number): Follower | undefined {
  const uid = s.links.get(link)?.peer.uid;
  return uid === undefined ? undefined : s.leading?.followers.get(uid);
}

/** How a peer counts: by uid, since a logger that lost its disk is another one (rule 6). */
export const identityOf = (s: State, member: Member): string =>
  s.config.rules.uidChecked ? member.uid : member.id;

export const selfIdentity = (s: State): string => identityOf(s, s.config.self);

export const isMember = (s: State, members: readonly Member[]): boolean =>
  members.some((member) => identityOf(s, member) === selfIdentity(s));

export const promisedEpoch = (s: State): number => s.promised?.epoch ?? 0;

/** Rule 2: no higher epoch was promised, and this epoch to no other incarnation. */
export const mayPromise = (s: State, claim: Claim): boolean =>
  claim.epoch > promisedEpoch(s) || sameClaim(claim, s.promised);

export const hasClaim = (state: DurableState, claim: Claim): boolean =>
  state.promisedEpoch === claim.epoch && state.promisedIncarnation === claim.incarnation;

/** A replica that restarts with this state refuses all that a promise to `claim` rules out. */
const covers = (state: DurableState, claim: Claim): boolean =>
  state.promisedEpoch > claim.epoch || hasClaim(state, claim);

/** A write in progress counts too, because it may replace a claim that was stored in advance by a lower one. */
const isPromiseStored = ({ promised, durable, storing }: State): boolean =>
  promised !== null && covers(durable, promised) && (!storing || covers(storing.state, promised));

/** The current promise is on disk, so it holds after a restart. */
export const promiseHolds = (s: State): boolean => isPromiseStored(s) || !s.config.rules.promiseStored;

/** The fields that mark an uncertain voter, in its messages and on its disk (rule 2). Only recovery sets the bound. */
export function uncertainty({ uncertain, durable }: State): Pick<DurableState, 'uncertain' | 'upperBound'> {
  if (!uncertain) return {};
  return durable.upperBound ? { uncertain, upperBound: durable.upperBound } : { uncertain };
}

/** Rule 2: whether these votes or promises of `count` members are enough for a claim. */
export function isQuorum(
  s: State,
  votes: readonly VoterLog[],
  count: number,
  quorum: 'majority' | 'all',
): boolean {
  if (votes.length === count) return true;
  return quorum === 'majority' && votes.filter((vote) => counts(s, vote, votes)).length >= majorityOf(count);
}

/**
 * An uncertain voter may have lost records that it had acknowledged, and a new leader must learn of them. So it counts only if
 * one of the voters has a position as high as its own can have been: the leader adopts at least that one.
 */
export function counts(s: State, vote: VoterLog, votes: readonly VoterLog[]): boolean {
  const { uncertain, upperBound } = vote;
  const { certainCounted, boundReached } = s.config.rules;
  if (!uncertain || !certainCounted || isGivenUp(s, doubtOf(s, vote, votes))) return true;
  if (!upperBound) return false;
  return !boundReached || votes.some(({ position }) => comparePositions(position, upperBound) >= 0);
}

/** The offsets that an uncertain voter may have acknowledged, and that the highest log of these voters may lack. */
export function doubtOf(
  { commit }: State,
  { position, upperBound }: VoterLog,
  votes: readonly VoterLog[],
): OffsetRange {
  const highest =
    votes
      .map((vote) => vote.position)
      .toSorted(comparePositions)
      .at(-1) ?? position;
  if (upperBound?.epoch === highest.epoch) return { from: highest.end, below: upperBound.end };
  // The voter may have followed a leader that the highest log does not know. Logs of two epochs are surely equal only where committed.
  const from = position.epoch === highest.epoch ? position.end : Math.min(position.end, commit);
  return { from, below: Number.POSITIVE_INFINITY };
}

const isGivenUp = ({ givenUp, nowMs }: State, { from, below }: OffsetRange): boolean =>
  givenUp !== null && nowMs < givenUp.untilMs && givenUp.from <= from && below <= givenUp.below;

/** These members, or newer ones, are on our disk. */
export const areMembersStored = ({ durable }: State, { version }: Pick<MemberSet, 'version'>): boolean =>
  compareVersions(durable.membersVersion, version) >= 0;

/** The members that are certainly in the register. */
export const settledMembers = ({ change, members, membersVersion }: Leadership): MemberSet =>
  change?.phase === 'saving'
    ? { members: change.members, version: change.version }
    : { members, version: membersVersion };

/** The value is older than what was seen, promised or stored, so Consul was restored from a backup. */
export const isOld = (s: State, value: RegisterValue): boolean =>
  value.epoch < (s.promised?.epoch ?? 0) ||
  value.epoch < s.newest.epoch ||
  (value.epoch === s.newest.epoch && value.revision < s.newest.revision) ||
  isReplaced(s, setOf(value));

/** Newer members are known. A majority of these may lack records that the newer ones committed (rule 6). */
export const isReplaced = (s: State, { members, version }: MemberSet): boolean =>
  compareVersions(version, s.membersVersion) < 0 && !sameMembers(members, s.membersSeen);

export const setOf = ({ members, membersVersion }: RegisterValue): MemberSet => ({
  members,
  version: membersVersion,
});

/** The register names another leader, of this epoch or a later one. A lower epoch is from a backup of Consul. */
export const isSucceeded = (claim: Claim, value: RegisterValue | null): boolean =>
  value !== null && value.leader.incarnation !== claim.incarnation && value.epoch >= claim.epoch;

/**
 * Only a member may lead: one in the register value or, if that value is old, one of the last known members. Without a
 * register, a logger that has never known members may lead too, or one whose operator allows an empty log.
 */
export const mayLead = (s: State, { value }: RegisterSnapshot): boolean =>
  isMember(s, value && !isOld(s, value) ? value.members : s.membersSeen) ||
  (value === null && (s.membersSeen.length === 0 || s.rebuild?.empty === true));

/** The backup that this log must begin with, or why it is not at hand. Null if it needs none, or has begun. */
export const seedOf = (s: State): Seed | string | null =>
  s.config.seed && s.log.epochs.length === 0 ? s.config.seed() : null;
