// The loggers of the cluster: the facts at the top and the table of members, with what the cluster can still lose.
import { byId, element, fill, say } from './dom.js';
import { count, rate, records } from './format.js';

/** @import { MemberStatus, Status } from '../contract/index.ts' */
/** @typedef {[value: string, looks: { className: string, more?: string }]} Fact */

const RATE_POLLS = 6;
/** By member: the last ends of its log, from which its rate follows. @type {Map<string, { end: number, nowMs: number }[]>} */
const ends = new Map();

/** @param {Status} status */
export function showStatus(status) {
  const { id, cluster, version, role } = status;
  document.title = `${id}: ${role} · ${cluster}`;
  say(byId('self'), id);
  say(byId('now-title'), `Cluster ${cluster}`);
  const badge = byId('role');
  badge.hidden = false;
  badge.className = `badge ${role === 'leader' ? 'leads' : 'quiet'}`;
  say(badge, role === 'leader' ? 'leader' : 'follower');
  say(byId('footer'), `This is the view of ${id}, version ${version}; other loggers may be slightly ahead.`);
  showLeader(status);
  byId('others').hidden = true;
  const rows = sorted(status.members).map((member) => memberRow(member, status));
  fill(byId('facts'), facts(status));
  fill(byId('members-rows'), rows);
}

/** In the header, so that every view shows who leads. @param {Status} status */
function showLeader({ leader, epoch, members }) {
  const link = byId('leader');
  const connected = members.filter((member) => member.connected).length;
  link.className = leader === null ? 'bad' : 'leads';
  fill(link, [
    element('b', {}, leader === null ? '⚠ No leader' : `★ ${leader.id} leads`),
    element('span', { className: 'quiet' }, `epoch ${epoch}`),
    element(
      'span',
      { className: connected < members.length ? 'warn' : 'quiet' },
      `${connected} of ${members.length} connected`,
    ),
  ]);
}

/** Each logger lists them in its own order. Sorts logger-2 before logger-10. @param {Status['members']} members */
const sorted = (members) =>
  members.toSorted((one, other) => one.id.localeCompare(other.id, 'en', { numeric: true }));

/**
 * This logger's role is unknown. If it does not answer at all, the other loggers' pages may know more.
 * @param {Status} status @param {boolean} isRefused
 */
export function showOld({ id, cluster, members }, isRefused) {
  const state = isRefused ? 'no access' : 'offline';
  document.title = `${id}: ${state} · ${cluster}`;
  const badge = byId('role');
  badge.className = 'badge bad';
  say(badge, `⚠ ${state}`);
  const links = sorted(members)
    .filter((member) => member.id !== id && member.api !== null)
    .map((member) => pageOf(member));
  const others = byId('others');
  others.hidden = isRefused || links.length === 0;
  fill(others, [element('span', {}, 'Open the web UI of another logger:'), ...links]);
}

/** @param {MemberStatus} member */
const pageOf = ({ id, api }) => element('a', { href: `${api}/#cluster` }, id);

/** @param {string} name @param {string} value */
function fact(name, value, { more = '', className = '' } = {}) {
  const dd = element('dd', { className }, value);
  if (more !== '') dd.append(element('span', { className: 'more' }, more));
  return element('div', {}, element('dt', {}, name), dd);
}

/** @param {Status} status */
function facts({
  leader,
  epoch,
  offsets,
  consul,
  label,
  members,
  toleratedLosses,
  criticalNodes = [],
  damage,
}) {
  const connected = members.filter((member) => member.connected).length;
  const losses = quorum(connected, members.length, toleratedLosses);
  return [
    fact('Leader', leader?.id ?? '⚠ none', { className: leader === null ? 'bad' : '' }),
    fact('Epoch', String(epoch)),
    fact('Committed', count(offsets.commit), { more: commitText(offsets, leader) }),
    ...(damage === null ? [] : [fact('Log', '⚠ damaged', { className: 'word bad', more: damage })]),
    fact('Connected members', `${connected} of ${members.length}`, losses),
    ...criticalNodes.map(({ node, component, podToDelete }) =>
      fact(component === 'logger' ? 'Writes depend on node' : 'Failovers depend on node', node, {
        className: podToDelete === null ? 'word' : 'word warn',
      }),
    ),
    fact('Consul', ...consulFact(consul)),
    fact('Pod label', ...labelFact(label)),
  ];
}

/**
 * What the number of connected members means for writes, which need a majority. Only a leader knows which members count, so `tolerated` is
 * null without one.
 * @param {number} connected @param {number} members @param {number | null} tolerated
 */
export function quorum(connected, members, tolerated) {
  const needed = Math.floor(members / 2) + 1;
  if (connected < needed)
    return { className: 'bad', more: `writes are stopped: they need ${needed} members` };
  const spare = tolerated ?? connected - needed;
  const className = connected < members ? 'warn' : '';
  if (spare === 0) return { className, more: 'one more loss stops writes' };
  return { className, more: `writes survive ${spare === 1 ? 'one more loss' : `${spare} more losses`}` };
}

/**
 * With a leader, records wait only for a moment. The members' log positions count more than these offsets.
 * @param {Status['offsets']} offsets @param {Status['leader']} leader
 */
function commitText({ first, commit, end }, leader) {
  const isWaiting = leader === null && end > commit;
  return [
    'in the default topic',
    ...(isWaiting ? [`${records(end - commit)} waiting`] : []),
    ...(first > 0 && !isWaiting ? [`kept from offset ${count(first)}`] : []),
  ].join(', ');
}

/** @param {Status['consul']} consul @returns {Fact} */
function consulFact({ reachable, address, error }) {
  if (!reachable) return ['⚠ unreachable', { className: 'word bad', more: error ?? 'writes continue' }];
  if (error !== null) return ['⚠ reachable', { className: 'word bad', more: error }];
  return ['✓ reachable', { className: 'word good', more: address ?? '' }];
}

/** @param {Status['label']} label @returns {Fact} */
function labelFact({ enabled, wanted, observed, inSync, error }) {
  if (!enabled) return ['off', { className: 'word quiet', more: 'not on Kubernetes' }];
  if (inSync) return [`✓ ${observed ?? wanted}`, { className: 'word good' }];
  return [`⚠ ${observed ?? 'missing'}`, { className: 'word bad', more: error ?? `should be ${wanted}` }];
}

/** @param {MemberStatus} member @param {Status} status */
function memberRow(member, status) {
  const { id, api, role, connected, end, lag, peer } = member;
  const isSelf = id === status.id;
  const name = element('th', { scope: 'row' }, isSelf || api === null ? id : pageOf(member));
  if (isSelf) name.append(element('span', { className: 'quiet small self' }, ' (this one)'));
  const isLeader = role === 'leader';
  const known = connected ? 'follower' : '–';
  const leads = element('td', { className: isLeader ? 'leads' : '' }, isLeader ? '★ leader' : known);
  const link = element(
    'td',
    { className: connected ? 'good' : 'bad', title: peer },
    connected ? '✓ connected' : '✕ offline',
  );
  const perSecond = growth(id, end, performance.now());
  return element(
    'tr',
    {},
    name,
    leads,
    link,
    element('td', { className: 'number wide' }, count(end)),
    element('td', { className: `number ${(lag ?? 0) > 10_000 ? 'warn' : ''}` }, count(lag)),
    element('td', { className: 'number wide' }, perSecond === null ? '–' : rate(perSecond)),
  );
}

/**
 * Records a second that a member stored over the last polls; null if unknown.
 * @param {string} id @param {number | null} end @param {number} nowMs
 */
export function growth(id, end, nowMs) {
  if (end === null) {
    ends.delete(id);
    return null;
  }
  const kept = [...(ends.get(id) ?? []), { end, nowMs }].slice(-RATE_POLLS);
  ends.set(id, kept);
  const [first] = kept;
  return first === undefined || kept.length < 2
    ? null
    : Math.max(0, ((end - first.end) * 1000) / (nowMs - first.nowMs));
}
