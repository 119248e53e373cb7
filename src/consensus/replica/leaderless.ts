// For operators while there is no leader: the reason, and the permissions to give up offsets in doubt (rule 2) and to rebuild a lost
// register (rule 6). The election itself is in election.ts and electorate.ts.
import { isOutdated, missing } from './electorate.ts';
import { leaderIsLost } from './failure-detector.ts';
import { majorityOf } from './position.ts';
import { counts, doubtOf, identityOf, isMember, isOld, isQuorum, seedOf } from './predicates.ts';
import { emit, type State } from './state.ts';
import type { Member, OffsetRange, RegisterValue } from './types.ts';

/** Why no leader can be elected, as far as this replica knows. Null if there is a leader or no known obstacle. */
export function whyLeaderless(s: State): string | null {
  if (s.leading || !s.seen || !leaderIsLost(s)) return null;
  const { value } = s.seen;
  const seed = seedOf(s);
  if (!value && typeof seed === 'string' && lostMembers(s) !== null) return waitsForSeed(seed);
  if (value && !isPast(s, value)) return whyNoMajority(s, value.members);
  if (s.membersSeen.length === 0) return whyNoFirstStart(s);
  const waitsFor = byId(missing(s, s.lastAnswers)).map(
    (member) => absence(s, member) ?? `${member.id}, which does not agree`,
  );
  const what = value ? 'older than this log' : 'missing';
  return `the register in Consul is ${what}; it is written again once all members last seen agree; waiting for ${waitsFor.join('; ')}`;
}

const waitsForSeed = (reason: string): string => `the log may begin with a backup, but ${reason}`;

/** The known members if each has been replaced by a logger with a new volume, so none for a new cluster. Null if any may have a log. */
export function lostMembers(s: State): readonly Member[] | null {
  if (!s.seen || s.seen.session !== null || s.links.values().some(({ hasLog }) => hasLog)) return null;
  const isLost = ({ id, uid }: Member): boolean => here(s).some((one) => one.id === id && one.uid !== uid);
  return s.membersSeen.every(isLost) ? byId(s.membersSeen) : null;
}

const isPast = (s: State, value: RegisterValue): boolean =>
  isOld(s, value) || isOutdated(s, s.lastAnswers, value);

function whyNoMajority(s: State, members: readonly Member[]): string | null {
  const absent = byId(members).flatMap((member) => absence(s, member) ?? []);
  const list = absent.join('; ');
  const needed = majorityOf(members.length);
  if (members.length - absent.length < needed)
    return `a leader needs ${needed} of the ${members.length} members that the register in Consul names; missing: ${list}`;
  const doubt = doubtAmong(s, members);
  if (doubt === null) return null;
  const offsets = rangeText(doubt);
  return `${idsOf(doubt.members)} may have lost records in a power failure or by damage, and counts only with all members; missing: ${list}. If they cannot return, "dlog give-up ${offsets}" continues without the log's offsets ${offsets}`;
}

/** The voters that keep a connected majority from electing a leader, and the offsets that they may have lost. */
function doubtAmong(s: State, all: readonly Member[]): (OffsetRange & { readonly members: Member[] }) | null {
  const answers = all.flatMap((member) => {
    const vote = absence(s, member) === null && s.lastAnswers.get(identityOf(s, member));
    return vote ? { member, vote } : [];
  });
  const votes = answers.map(({ vote }) => vote);
  if (votes.length < majorityOf(all.length) || isQuorum(s, votes, all.length, 'majority')) return null;
  const doubting = answers.filter(({ vote }) => !counts(s, vote, votes));
  const ranges = doubting.map(({ vote }) => doubtOf(s, vote, votes));
  return {
    members: doubting.map(({ member }) => member),
    from: Math.min(...ranges.map(({ from }) => from)),
    below: Math.max(...ranges.map(({ below }) => below)),
  };
}

/** The offsets that an operator must give up before a leader can be elected; null if that would not help. */
export function offsetsInDoubt(s: State): OffsetRange | null {
  const value = s.seen?.value;
  if (!value || !leaderIsLost(s) || isPast(s, value)) return null;
  return doubtAmong({ ...s, givenUp: null }, value.members);
}

/** As an operator names them: the first and the last, such as 12-15 or 12-end. */
export const rangeText = ({ from, below }: OffsetRange): string =>
  `${from}-${Number.isFinite(below) ? below - 1 : 'end'}`;

/** The permission lasts for one election, because it is for the cluster as the operator sees it now. */
export function giveUp(s: State, { from, below }: OffsetRange): void {
  s.givenUp = { from, below, untilMs: s.nowMs + s.config.timings.electionMs };
}

function whyNoFirstStart(s: State): string | null {
  const knowing = here(s).filter(
    (member) => s.lastAnswers.get(identityOf(s, member))?.empty === false || s.byUid.get(member.uid)?.hasLog,
  );
  if (knowing.length > 0)
    return `the register in Consul is missing, and an earlier one is known to ${idsOf(knowing)}`;
  return whyFewConfigured(s);
}

function whyFewConfigured(s: State): string | null {
  const { bootstrap } = s.config;
  const absent = bootstrap.filter((id) => !here(s).some((member) => member.id === id));
  if (absent.length * 2 < bootstrap.length) return null;
  return `a first start needs a majority of the configured loggers; not connected: ${absent.join(', ')}`;
}

/** This logger and the connected ones. */
const here = (s: State): readonly Member[] => [
  s.config.self,
  ...[...s.links.values()].map(({ peer }) => peer),
];

/** Describes a missing member; null if it is connected. */
function absence(s: State, { id, uid }: Member): string | null {
  if (here(s).some((member) => member.uid === uid)) return null;
  const isReplaced = here(s).some((member) => member.id === id);
  return `${id}, ${isReplaced ? 'whose volume is new' : 'which is not connected'}`;
}

const byId = (members: readonly Member[]): readonly Member[] =>
  members.toSorted((a, b) => (a.id < b.id ? -1 : 1));

const idsOf = (members: readonly Member[]): string =>
  byId(members)
    .map(({ id }) => id)
    .join(', ');

/** The permission ends with the next leader or after `rebuildMs`, because it is for the cluster as the operator sees it now. */
export function allowRebuild(s: State, empty: boolean): void {
  s.rebuild = { empty, untilMs: s.nowMs + s.config.timings.rebuildMs };
}

export function settleRebuild(s: State): void {
  const { rebuild } = s;
  if (!rebuild) return;
  const isWritten = s.leading !== null || s.candidate?.phase === 'taken';
  if (!isWritten && leaderIsLost(s) && s.nowMs < rebuild.untilMs) return;
  s.rebuild = null;
  emit(s, { type: 'rebuild-ended', refused: isWritten ? null : whyNotRebuilt(s, rebuild.empty) });
}

function whyNotRebuilt(s: State, empty: boolean): string {
  const { seen, candidate } = s;
  if (!leaderIsLost(s)) return `${s.leader?.id} leads or is about to`;
  if (!seen) return 'Consul has not shown the register yet';
  if (candidate && candidate.phase !== 'pre-vote')
    return 'Consul has not confirmed the new register; it may still be written';
  if (seen.value && (empty || !isPast(s, seen.value))) {
    const why = whyLeaderless(s);
    return `the register in Consul is still there: delete it first if its members are lost for good${why ? ` (${why})` : ''}`;
  }
  const seed = seedOf(s);
  if (typeof seed === 'string') return waitsForSeed(seed);
  const answerOf = (member: Member) => s.lastAnswers.get(identityOf(s, member));
  const filled = here(s).filter((member) => (answerOf(member)?.position.end ?? 0) > 0);
  if (empty && filled.length > 0)
    return `a log cannot begin empty while loggers that have records are connected: ${idsOf(filled)}`;
  if (!empty && !isMember(s, s.membersSeen))
    return 'this logger is none of the members last seen: ask one of those, or begin with an empty log';
  const disagreeing = here(s).filter((member) => answerOf(member)?.yes !== true);
  if (disagreeing.length > 0) return `${idsOf(disagreeing)} does not agree: it may hear a leader`;
  if (s.session === null) return 'Consul has granted no session to write the register with';
  return (empty ? whyFewConfigured(s) : null) ?? 'the loggers did not agree in time';
}
