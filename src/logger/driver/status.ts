// Translates the core's state for the API, the status page and the metrics: members, followers, and whether the commit is current.
import type { MemberStatus } from '../../common/contract/index.ts';
import type { State } from '../../consensus/replica/index.ts';

/** `apis`: base URL of a logger's API by its id, where it is known. */
export function memberStatus(s: Readonly<State>, apis: ReadonlyMap<string, string>): MemberStatus[] {
  const members = s.leading?.members ?? s.membersSeen;
  // The core remembers a lost leader, which no longer leads.
  const known = s.role.kind === 'following' ? (s.leader?.uid ?? null) : null;
  const leaderUid = s.leading ? s.config.self.uid : known;
  return members.map(({ id, uid, peer }) => {
    const own = uid === s.config.self.uid;
    const follower = s.leading?.followers.get(uid);
    const end = own ? s.log.end : follower?.matched ? follower.position.end : null;
    return {
      id,
      uid,
      peer,
      api: apis.get(id) ?? null,
      role: uid === leaderUid ? 'leader' : 'follower',
      connected: own || s.byUid.has(uid),
      end,
      lag: end === null || !s.leading ? null : Math.max(0, s.log.end - end),
    };
  });
}

/** What only the leader knows about the other members. */
export interface FollowerState {
  readonly id: string;
  readonly connected: boolean;
  /** Its acknowledgements count (rule 4). */
  readonly matched: boolean;
  /** End of the part of its log that equals this leader's; null until it is matched. */
  readonly end: number | null;
  /** When it last answered in this epoch, in the clock's milliseconds; null: never. */
  readonly heardMs: number | null;
}

/** Empty while this logger does not lead. */
export function followerStates({ leading, config, byUid }: Readonly<State>): FollowerState[] {
  if (!leading) return [];
  return leading.members
    .filter(({ uid }) => uid !== config.self.uid)
    .map(({ id, uid }) => {
      const follower = leading.followers.get(uid);
      const matched = follower?.matched === true;
      return {
        id,
        connected: byUid.has(uid),
        matched,
        end: matched ? follower.position.end : null,
        heardMs: leading.heardMs.get(uid) ?? null,
      };
    });
}

/** Milliseconds for which records have waited without any commit; 0 when none waits here. */
export function commitStalledMs({ leading, log, commit }: Readonly<State>, nowMs: number): number {
  if (leading?.phase !== 'serving' || log.end <= commit) return 0;
  return Math.max(0, nowMs - leading.movedMs);
}

type Watched = Readonly<Pick<State, 'leading' | 'receiver' | 'log' | 'commit'>>;

/**
 * Whether the commit offset is current. Until it is, the end of the log must not be reported. A new leader's commit is only a lower bound
 * until it reaches the start of its epoch. So is the commit that a follower has stored, until its present stream brings a newer one.
 */
export function commitIsCurrent({ leading, receiver, log, commit }: Watched): boolean {
  const epochEntry = log.epochs.at(-1);
  if (!epochEntry || commit < epochEntry.start) return false;
  if (leading?.phase === 'serving') return epochEntry.epoch === leading.claim.epoch;
  const follows = receiver?.purpose === 'follow' && receiver.phase === 'ready';
  return follows && epochEntry.epoch === receiver.claim.epoch && receiver.leaderCommit >= epochEntry.start;
}
