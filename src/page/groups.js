// The consumer groups, with those that are furthest behind first.
import { isFinal, Refused } from './api.js';
import { byId, element, fill, say } from './dom.js';
import { clock, count } from './format.js';

/** @import { GroupInfo } from '../contract/index.ts' */

export const GROUPS_MAX = 100;
const TOPICS_MAX = 3;
const PARTITIONS_MAX = 8;

/** When the groups in the table were read. */
let shownAtMs = 0;

/** @param {{ lag: number }} one @param {{ lag: number }} other */
const byLag = (one, other) => other.lag - one.lag;

/** @param {readonly GroupInfo[]} groups */
export function showGroups(groups, total = groups.length) {
  shownAtMs = Date.now();
  byId('groups-section').hidden = groups.length === 0;
  byId('groups-section').classList.remove('unknown');
  const withLag = groups.map((group) => ({
    ...group,
    lag: group.topics.reduce((sum, { lag }) => sum + lag, 0),
  }));
  fill(byId('groups-rows'), withLag.map(groupRow));
  const isCut = total > groups.length;
  say(byId('groups-hint'), isCut ? `${groups.length} of ${count(total)}; dlog groups lists all` : '');
}

/** Only the leader knows the groups. The last values stay, marked as old. @param {unknown} error */
export function showGroupsUnknown(error) {
  const hasRows = byId('groups-rows').childElementCount > 0;
  // A user who may not see groups misses nothing.
  byId('groups-section').hidden = !hasRows && isFinal(error);
  byId('groups-section').classList.add('unknown');
  const refusal = error instanceof Refused ? error : null;
  const reason =
    refusal?.code === 'no-leader' ? 'there is no leader' : (refusal?.message ?? 'the logger did not respond');
  const since = hasRows ? ` The values below are from ${clock(shownAtMs)}.` : '';
  say(byId('groups-hint'), `The consumer groups cannot be read: ${reason}.${since}`);
}

/** @param {GroupInfo['topics'][number]} progress */
function lagIn({ topic, lag, partitions = [] }) {
  const each = partitions.toSorted(byLag).map((one) => `partition ${one.partition}: ${count(one.lag)}`);
  const shown = each.length > PARTITIONS_MAX ? [...each.slice(0, PARTITIONS_MAX), '…'] : each;
  return `${topic}: ${count(lag)}${each.length === 0 ? '' : ` (${shown.join(', ')})`}`;
}

/** @param {GroupInfo & { lag: number }} group */
function groupRow({ id, state, members, topics, lag }) {
  const shown = topics.toSorted(byLag).slice(0, TOPICS_MAX);
  const more = topics.length > shown.length ? ` and ${topics.length - shown.length} more` : '';
  return element(
    'tr',
    {},
    element('th', { scope: 'row' }, id),
    element('td', { className: 'number' }, count(topics.length === 0 ? null : lag)),
    element('td', { className: 'number' }, count(members.length)),
    element('td', { className: 'wide' }, state === 'Empty' ? 'No members' : state),
    element('td', {}, shown.map(lagIn).join(', ') + more),
  );
}
