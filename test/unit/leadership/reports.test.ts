import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberStatus } from '../../../src/common/contract/index.ts';
import { LeadershipHistory } from '../../../src/leadership/history.ts';
import { Reports } from '../../../src/leadership/reports.ts';
import type { Role } from '../../../src/storage/operations/replicated-log.ts';

const memberOf = (id: string, more: Partial<MemberStatus> = {}): MemberStatus => ({
  id,
  uid: `uid-${id}`,
  peer: `${id}:1`,
  api: null,
  role: 'follower',
  connected: true,
  end: null,
  lag: null,
  ...more,
});
const LOG = { epochs: [], first: 0, end: 0, read: async () => [] };
type Replicated = Parameters<Reports['follow']>[0];

/** Loggers whose reports reach all others at once, as JSON. */
function cluster(...ids: string[]) {
  const clock = { nowMs: 0 };
  const loggers = ids.map((id) => {
    const sent: object[] = [];
    let receive: (report: unknown) => void = () => {};
    let sayRole: (role: Role) => void = () => {};
    const replicated = {
      role: { kind: 'follower', epoch: 0, leader: null } as Role,
      members: ids.map((one) => memberOf(one)),
      state: { links: new Map([[1, {}]]) },
      onRole: (handler: (role: Role) => void) => {
        sayRole = handler;
      },
    };
    const history = new LeadershipHistory(LOG, '/nowhere');
    const reports = new Reports({
      id,
      history,
      transport: {
        report(report) {
          sent.push(report);
          for (const other of loggers) if (other.id !== id) other.receive(JSON.parse(JSON.stringify(report)));
        },
        onReport(handler) {
          receive = handler;
        },
      },
      nowMs: () => clock.nowMs,
      wallMs: () => 1_700_000_000_000,
    });
    reports.follow(replicated as unknown as Replicated);
    const become = (role: Role): void => {
      replicated.role = role;
      sayRole(role);
    };
    return { id, history, reports, replicated, sent, become, receive: (report: unknown) => receive(report) };
  });
  return { clock, loggers };
}

/** The first leads the others. */
function led(...ids: string[]) {
  const made = cluster(...ids);
  const [leader, ...followers] = made.loggers as [Logger, ...Logger[]];
  leader.become({ kind: 'leader', epoch: 3 });
  for (const follower of followers)
    follower.become({ kind: 'follower', epoch: 3, leader: { id: leader.id, api: 'http://a' } });
  return { ...made, leader, followers };
}
type Logger = ReturnType<typeof cluster>['loggers'][number];

test('a follower shows the leader’s view of the members, until that is old or of another epoch', () => {
  const { clock, leader, followers } = led('a', 'b');
  const [follower] = followers as [Logger];
  leader.replicated.members = [memberOf('a', { role: 'leader', end: 9 }), memberOf('b', { end: 8, lag: 1 })];
  leader.reports.send();
  assert.deepEqual(follower.reports.members, leader.replicated.members);
  clock.nowMs += 10_000;
  assert.deepEqual(follower.reports.members, follower.replicated.members);
  leader.reports.send();
  follower.become({ kind: 'follower', epoch: 4, leader: { id: 'c', api: 'http://c' } });
  assert.deepEqual(follower.reports.members, follower.replicated.members);
});

test('the reason for a handover reaches the successor before it leads', () => {
  const { leader, followers } = led('a', 'b', 'c');
  const [successor, other] = followers as [Logger, Logger];
  leader.reports.handsOver('shutdown');
  const begun = { epoch: 4, reason: 'transfer', withoutLeaderMs: 3, withoutWritesMs: 5 } as const;
  assert.equal(successor.reports.leads(begun), 'shutdown');
  successor.reports.send();
  assert.equal(other.history.known.at(-1)?.reason, 'shutdown');
  assert.deepEqual(other.history.known, successor.history.known);
});

test('the fault of an unfit leader explains only the leadership that its handover began', () => {
  const { leader, followers } = led('a', 'b');
  const [{ reports, history }] = followers;
  leader.reports.handsOver('unfit', 'disk-full');
  reports.leads({ epoch: 4, reason: 'transfer', withoutLeaderMs: 3, withoutWritesMs: 5 });
  reports.leads({ epoch: 5, reason: 'silent', withoutLeaderMs: 3, withoutWritesMs: 5 });
  assert.deepEqual(
    history.known.slice(-2).map(({ reason, fault }) => [reason, fault]),
    [
      ['unfit', 'disk-full'],
      ['silent', undefined],
    ],
  );
});

test('leaderships are sent after a change and to a new link, and not again', () => {
  const { followers } = led('a', 'b');
  const [{ reports, replicated, sent }] = followers as [Logger];
  for (let i = 0; i < 3; i += 1) reports.send();
  assert.equal(sent.length, 1);
  replicated.state.links.set(2, {});
  reports.send();
  assert.equal(sent.length, 2);
});

test('reports that are not understood are ignored', () => {
  const { followers } = led('a', 'b');
  const [{ receive, reports, history, replicated }] = followers as [Logger];
  const known = history.known;
  for (const report of [null, 1, [], { view: {} }, { leaderships: [{ epoch: 9 }] }, { transfer: 'other' }])
    receive(report);
  assert.deepEqual(history.known, known);
  assert.deepEqual(reports.members, replicated.members);
});

test('the leader learns the largest log that a majority can hold', () => {
  const { leader, followers } = led('a', 'b', 'c', 'd', 'e');
  assert.equal(leader.reports.followersCapacityBytes, Infinity);
  for (const [at, bytes] of [100, 900, 20, 300].entries()) followers[at]!.reports.send([], bytes);
  assert.equal(leader.reports.followersCapacityBytes, 300);
  assert.equal(followers[0]!.reports.followersCapacityBytes, Infinity);
});

test('the capacity of a follower that is silent, or no member, does not count', () => {
  const { clock, leader, followers } = led('a', 'b', 'c');
  followers[0]!.reports.send([], 900);
  clock.nowMs += 4000;
  followers[1]!.reports.send([], 100);
  leader.receive({ capacity: { logger: 'x', bytes: 500 } });
  assert.equal(leader.reports.followersCapacityBytes, 100);
});

test('each logger knows the volumes that were measured lately, also its own', () => {
  const {
    clock,
    leader,
    followers: [follower, unmeasured],
  } = led('a', 'b', 'c');
  leader.reports.send([], undefined, undefined, { sizeBytes: 100, freeBytes: 40 });
  clock.nowMs += 2000;
  follower.reports.send([], undefined, undefined, { sizeBytes: 200, freeBytes: 0 });
  unmeasured.reports.send([], undefined, undefined, { sizeBytes: Number.NaN, freeBytes: Number.NaN });
  const volumes = [
    { logger: 'a', sizeBytes: 100, freeBytes: 40 },
    { logger: 'b', sizeBytes: 200, freeBytes: 0 },
  ];
  assert.deepEqual(follower.reports.volumes, volumes);
  clock.nowMs += 2000;
  assert.deepEqual(follower.reports.volumes, volumes.slice(1));
});
