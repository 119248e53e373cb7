// A leadership, from the write of the register until it serves: promises of a majority (rule 2), adoption of the highest position
// (rule 2), the start of the epoch (rule 3), and serving. Each phase begins as soon as its condition holds, after whatever
// event. step-down.ts ends a leadership.

import { askToConfirm } from './commit.ts';
import { forgetLeader } from './failure-detector.ts';
import { becomeCertain, change, durablePosition, isSettled, position, wantSync } from './journal.ts';
import type { Promised } from './messages.ts';
import { comparePositions, hasEpoch, sameClaim, UNKNOWN_VERSION } from './position.ts';
import {
  identityOf,
  isQuorum,
  promisedEpoch,
  promiseHolds,
  seedOf,
  selfIdentity,
  uncertainty,
} from './predicates.ts';
import { raisePromise } from './promise.ts';
import { endReceiver, openReceiver } from './receiver.ts';
import { destroySessionLater } from './session.ts';
import { type Candidate, emit, type Leadership, nextStream, note, type State } from './state.ts';
import { endCandidacy, hearsMajority, stepDown } from './step-down.ts';
import type { LeaderEntry, Member, Position, RegisterValue } from './types.ts';

/** The register names this replica. It asks all others to promise. */
export function becomeLeader(
  s: State,
  { claim, value, session, quorum }: Pick<Candidate, 'claim' | 'value' | 'session' | 'quorum'>,
): void {
  endCandidacy(s);
  if (!claim || !value) return;
  if (claim.epoch < promisedEpoch(s)) {
    destroySessionLater(s, session);
    return;
  }
  raisePromise(s, claim);
  endReceiver(s);
  forgetLeader(s);
  s.leading = {
    claim,
    quorum,
    phase: 'promising',
    members: value.members,
    membersVersion: value.membersVersion,
    session,
    revision: value.revision,
    settledRevision: value.revision,
    promises: new Map(),
    followers: new Map(),
    acknowledged: new Map(),
    heardMs: new Map([...s.byUid.keys()].map((uid) => [uid, s.nowMs])),
    progress: 0,
    adoptFrom: null,
    start: null,
    movedMs: s.nowMs,
    change: null,
    transfer: null,
    confirmations: [],
    confirmed: new Set(),
    confirmRound: 0,
  };
  for (const { link } of s.links.values()) sendPromiseRequest(s, s.leading, link);
}

/** What rule 1 forbids: a restarted process continues in the epoch that the register shows for it. Simulation only. */
export function resume(s: State, value: RegisterValue, session: string | null): void {
  const { epoch, leader } = value;
  if (s.leading || leader.id !== s.config.self.id || s.promised?.incarnation !== leader.incarnation) return;
  const claim = { epoch, incarnation: leader.incarnation };
  becomeLeader(s, { claim, value, session, quorum: 'majority' });
  if (s.leading) (s.leading as Leadership).phase = 'starting';
}

/** Sent to members and to loggers that want to join. Only the members in the register value count (rule 6). */
export function sendPromiseRequest(s: State, leading: Leadership, link: number): void {
  emit(s, {
    type: 'send',
    link,
    message: {
      type: 'promise',
      claim: leading.claim,
      leader: ownEntry(s, leading),
      electorate: { members: leading.members, version: leading.membersVersion },
    },
  });
}

const ownEntry = (s: State, { claim }: Leadership): LeaderEntry => ({
  id: s.config.self.id,
  incarnation: claim.incarnation,
  api: s.config.api,
  peer: s.config.self.peer,
});

export function onPromised(s: State, link: number, promised: Promised): void {
  const { claim, position: theirs, newerMembers, uncertain } = promised;
  const { leading } = s;
  const peer = s.links.get(link)?.peer;
  if (!leading || !peer || !sameClaim(claim, leading.claim)) return;
  if (!newerMembers) leading.promises.set(identityOf(s, peer), promised);
  leading.heardMs.set(peer.uid, s.nowMs);
  if (!uncertain) reportLostRecords(s, leading, peer, theirs);
  leading.followers.set(peer.uid, {
    uid: peer.uid,
    link,
    stream: 0,
    position: { epoch: 0, end: 0 },
    matched: false,
    promised: theirs,
    membersVersion: newerMembers ?? UNKNOWN_VERSION,
    retryAtMs: 0,
  });
  askToConfirm(s, leading, link);
}

/**
 * An acknowledged position is on disk, and only another leader truncates it. A lower position of a certain voter therefore
 * means that the volume was replaced by an older copy.
 */
function reportLostRecords(s: State, leading: Leadership, { id, uid }: Member, theirs: Position): void {
  const before = leading.acknowledged.get(uid);
  if (!before || comparePositions(theirs, before) >= 0) return;
  note(
    s,
    `${id} lost records that it had acknowledged: its log ends at ${theirs.end} and not at ${before.end}, under the same uid; a volume that was put back needs a uid of its own (dlog restore)`,
  );
}

/** The promise still holds, but an adoption needs the voter's log. So the next connection asks for the promise again. */
export function onFollowerLost(s: State, uid: string, identity: string): void {
  const { leading } = s;
  if (!leading) return;
  const acknowledged = leading.followers.get(uid)?.position;
  const before = leading.acknowledged.get(uid);
  if (acknowledged && (!before || comparePositions(acknowledged, before) > 0))
    leading.acknowledged.set(uid, acknowledged);
  leading.followers.delete(uid);
  if (leading.phase === 'promising' || leading.phase === 'adopting') leading.promises.delete(identity);
}

/** Advances the leadership as far as its conditions hold. Called after every event. */
export function advanceLeadership(s: State): void {
  const { leading } = s;
  if (!leading || leading.phase === 'serving') return;
  const progress = s.log.syncedEnd + s.log.epochs.length;
  if (progress !== leading.progress) {
    leading.progress = progress;
    leading.movedMs = s.nowMs;
  }
  // A promise takes two syncs. Heartbeats show that the voters are storing it, so each sync gets the time of other steps.
  const steps = leading.phase === 'promising' && hearsMajority(s, leading) ? 2 : 1;
  if (s.nowMs - leading.movedMs > steps * s.config.timings.leaderQuietMs) {
    stepDown(s, leading.phase === 'adopting' ? 'adoption' : 'no-promises');
    return;
  }
  if (leading.phase === 'promising') collectPromises(s, leading);
  if (leading.phase === 'adopting') adopt(s, leading);
  if (leading.phase === 'starting') startEpoch(s, leading);
}

/**
 * Rule 2: needs a majority of the members in our register value, in which uncertain voters may not count, or all members.
 * This replica counts once its own promise is on disk.
 */
function collectPromises(s: State, leading: Leadership): void {
  wantSync(s);
  if (!promiseHolds(s) || !isSettled(s)) return;
  leading.promises.set(selfIdentity(s), { position: position(s), ...uncertainty(s) });
  const { members } = leading;
  const given = members.filter((member) => leading.promises.has(identityOf(s, member)));
  const promises = given.map((member) => leading.promises.get(identityOf(s, member))!);
  if (!isQuorum(s, promises, members.length, leading.quorum)) return;
  leading.adoptFrom = null;
  let highest = position(s);
  for (const member of given) {
    const theirs = leading.promises.get(identityOf(s, member))!.position;
    const link = leading.followers.get(member.uid)?.link;
    if (link === undefined || compare(s, theirs, highest) <= 0) continue;
    highest = theirs;
    leading.adoptFrom = { uid: member.uid, position: theirs, link };
  }
  if (leading.adoptFrom && s.config.rules.adoptHighest) {
    leading.phase = 'adopting';
    openReceiver(s, 'adopt', leading.adoptFrom.link, leading.claim, nextStream(s));
  } else leading.phase = 'starting';
}

const compare = (s: State, a: Position, b: Position): number =>
  comparePositions(a, b, s.config.rules.positionByEpoch);

/** Ends when everything up to the adopted position is on disk. If the sender is lost, promises are collected again. */
function adopt(s: State, leading: Leadership): void {
  const from = leading.adoptFrom;
  if (!from || !leading.followers.has(from.uid) || !s.receiver) {
    endReceiver(s);
    leading.promises.delete(selfIdentity(s));
    leading.phase = 'promising';
    return;
  }
  if (s.log.changing || comparePositions(durablePosition(s), from.position) !== 0) return;
  endReceiver(s);
  leading.adoptFrom = null;
  leading.phase = 'starting';
}

/** Rule 3: sync the log, then store the epoch entry, and only then accept records. */
function startEpoch(s: State, leading: Leadership): void {
  if (s.log.changing) return;
  const { epoch } = leading.claim;
  const seed = seedOf(s);
  if (seed !== null) {
    // Nobody who promised has a log, so nothing was ever committed. The followers get the backup by a reset.
    if (typeof seed === 'string' || seed.epochEntry.epoch >= epoch) stepDown(s, 'adoption');
    else change(s, { type: 'reset', first: seed.first, epochs: [seed.epochEntry], snapshot: seed.snapshot });
    return;
  }
  if (!hasEpoch(s.log.epochs, epoch)) {
    wantSync(s);
    if (!isSettled(s) && s.config.rules.epochAfterLog) return;
    change(s, { type: 'add-epoch', epochEntry: { epoch, start: s.log.end } });
    return;
  }
  leading.start = s.log.epochs.at(-1)!.start;
  becomeCertain(s);
  leading.phase = 'serving';
  leading.movedMs = s.nowMs;
}
