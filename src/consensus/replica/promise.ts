// Rule 2: promises. A replica promises one incarnation per epoch. In memory a promise takes effect at once and ends everything
// of lower epochs: leadership, candidacy, streams and acknowledgements. The answer waits until the promise and every appended
// byte are on disk, and no change of the log is in progress. To shorten that wait, a leader that hands over stores the new claim in advance.
import { learnLeader } from './failure-detector.ts';
import { durablePosition, isSettled, position, wantSync } from './journal.ts';
import type { PromiseRequest } from './messages.ts';
import { compareVersions, sameClaim, sameMembers } from './position.ts';
import { hasClaim, isReplaced, mayPromise, promisedEpoch, promiseHolds, uncertainty } from './predicates.ts';
import { voidReceiver } from './receiver.ts';
import { learnMembers } from './register.ts';
import { endSenders } from './sender.ts';
import { emit, nextToken, type State } from './state.ts';
import { abandonElection, endCandidacy, stepDown } from './step-down.ts';
import type { Claim, DurableState, MemberSet } from './types.ts';

/** Rule 6: a promise does not count if this voter knows newer members than the electorate. */
const mayCount = (s: State, electorate: MemberSet): boolean =>
  !isReplaced(s, electorate) || !s.config.rules.electorateChecked;

/** Ends everything that belongs to lower epochs, before anything is stored. */
export function raisePromise(s: State, claim: Claim): void {
  s.promiseOwed = null;
  if (sameClaim(claim, s.promised)) return;
  if (s.leading) stepDown(s, 'higher-epoch');
  abandonElection(s);
  endCandidacy(s);
  voidReceiver(s);
  endSenders(s);
  s.promised = claim;
}

export function onPromiseRequest(s: State, link: number, request: PromiseRequest): void {
  const { claim, leader, electorate } = request;
  if (!mayPromise(s, claim)) {
    emit(s, { type: 'send', link, message: { type: 'refused', claim, promisedEpoch: promisedEpoch(s) } });
    return;
  }
  raisePromise(s, claim);
  learnMembers(s, electorate);
  learnLeader(s, claim, leader, s.links.get(link)?.peer.uid ?? null);
  s.promiseOwed = { link, claim, electorate };
}

/** Sends the pending answer as soon as its conditions hold. */
export function answerPromise(s: State): void {
  const { promiseOwed: owed } = s;
  if (!owed) return;
  if (!sameClaim(owed.claim, s.promised) || !s.links.has(owed.link)) {
    s.promiseOwed = null;
    return;
  }
  wantSync(s);
  const { promiseCoversAll } = s.config.rules;
  if (!promiseHolds(s) || s.log.changing || (!isSettled(s) && promiseCoversAll)) return;
  s.promiseOwed = null;
  const covered = promiseCoversAll ? position(s) : durablePosition(s);
  const { link, claim, electorate } = owed;
  const newer = mayCount(s, electorate) ? {} : { newerMembers: s.membersVersion };
  const message = { type: 'promised', claim, position: covered, ...newer, ...uncertainty(s) } as const;
  emit(s, { type: 'send', link, message });
}

/**
 * The promise or, for a leader that hands over, the claim that has won the register. That claim takes effect only with its request or a
 * restart. No other replica stores it: its restart would end the leadership of a leader that has not heard of the claim, even without Consul.
 */
function claimToStore({ promised, leading, leader, durable }: State): Claim | null {
  const kept = leader && hasClaim(durable, leader.claim) ? leader.claim : null;
  const winner = leading?.transfer?.successor?.claim ?? kept;
  return promised && winner && winner.epoch > promised.epoch ? winner : promised;
}

/** Stores the promise and the known members if they changed. One write at a time; the next has the newest state. */
export function storeState(s: State): void {
  if (s.storing) return;
  const claim = s.config.rules.promiseStored ? claimToStore(s) : null;
  const stored = claim === null || hasClaim(s.durable, claim);
  const known = compareVersions(s.durable.membersVersion, s.membersVersion) >= 0;
  const sameCertainty = s.uncertain === (s.durable.uncertain ?? false);
  if (stored && known && sameCertainty && sameMembers(s.durable.members, s.membersSeen)) return;
  const state: DurableState = {
    promisedEpoch: claim?.epoch ?? 0,
    promisedIncarnation: claim?.incarnation ?? null,
    members: s.membersSeen,
    membersVersion: s.membersVersion,
    ...uncertainty(s),
  };
  s.storing = { token: nextToken(s), state };
  emit(s, { type: 'store-state', ...s.storing });
}

export function onStateStored(s: State, token: number): void {
  if (s.storing?.token !== token) return;
  s.durable = s.storing.state;
  s.storing = null;
}
