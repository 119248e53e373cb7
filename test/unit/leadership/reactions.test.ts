import assert from 'node:assert/strict';
import { test } from 'node:test';
import pino from 'pino';
import { START_GRACE_MS, StartGrace } from '../../../src/common/lib/start-grace.ts';
import { ConsulError } from '../../../src/consensus/consul/index.ts';
import { MemberWatch } from '../../../src/leadership/member-watch.ts';
import {
  reactToRole,
  reportConsul,
  reportElection,
  reportMembers,
} from '../../../src/leadership/reactions.ts';

function parts() {
  const calls: string[] = [];
  const warnings: string[] = [];
  const later: (() => void)[] = [];
  const say =
    (name: string) =>
    (...args: unknown[]): void => {
      calls.push([name, ...args].join(' '));
    };
  const onRole = reactToRole({
    label: { lead: say('label leader'), follow: say('label follower, knows a leader:') },
    catalog: { set: say('catalog') },
    metrics: {
      leaderChanges: { inc: say('leader changed') },
      leadershipLost: { labels: (reason: string) => ({ inc: say(`lost: ${reason}`) }) },
    },
    out: pino({ level: 'warn' }, { write: (line) => void warnings.push(JSON.parse(line).msg) }),
    after: (_ms, run) => void later.push(run),
  });
  return { calls, warnings, later, onRole };
}

const other = { id: 'logger-1', api: 'http://logger-1:8080' };

test('a leader that steps down changes its label at once, and the catalog later', () => {
  const { calls, later, onRole } = parts();
  onRole({ kind: 'leader', epoch: 1 }, 'leading');
  assert.deepEqual(calls.splice(0), ['catalog leader', 'label leader 1', 'leader changed']);
  onRole({ kind: 'follower', epoch: 2, leader: null }, 'higher-epoch');
  assert.deepEqual(calls.splice(0), ['lost: higher-epoch', 'label follower, knows a leader: false']);
  for (const run of later) run();
  assert.deepEqual(calls, ['catalog follower']);
});

test('the loss of leadership is a warning, unless it was transferred', () => {
  const { warnings, onRole } = parts();
  for (const [epoch, reason] of [
    [1, 'transferred'],
    [2, 'quiet'],
  ] as const) {
    onRole({ kind: 'leader', epoch }, 'leading');
    onRole({ kind: 'follower', epoch, leader: null }, reason);
  }
  assert.deepEqual(warnings, ['No longer leading epoch 2: quiet']);
});

test('a leader that is reported twice is one change; in a new epoch it is another', () => {
  const { calls, onRole } = parts();
  onRole({ kind: 'follower', epoch: 1, leader: other }, 'following');
  onRole({ kind: 'follower', epoch: 1, leader: null }, 'leaderless');
  onRole({ kind: 'follower', epoch: 1, leader: other }, 'following');
  onRole({ kind: 'follower', epoch: 2, leader: other }, 'following');
  assert.equal(calls.filter((call) => call === 'leader changed').length, 2);
});

test('the duration of an election is counted in seconds', () => {
  const observed: number[] = [];
  const metrics = { electionDuration: { observe: (seconds: number) => void observed.push(seconds) } };
  const report = reportElection({ metrics, out: pino({ enabled: false }) });
  report({ epoch: 2, voteMs: 1, registerMs: 2, promiseMs: 3, totalMs: 250 });
  assert.deepEqual(observed, [0.25]);
});

const member = (id: string, uid = id) => ({ id, uid, peer: `${id}:9090` });
type Leading = NonNullable<ConstructorParameters<typeof MemberWatch>[0]['leading']>;

function watched() {
  const said: string[] = [];
  const tell = reportMembers({
    label: {
      record: ({ reason, epoch, revision, member: id }) =>
        void said.push(`${reason} ${id} in ${epoch}, revision ${revision}`),
    },
    metrics: { memberChanges: { labels: (change) => ({ inc: () => void said.push(`counted ${change}`) }) } },
    out: pino({ enabled: false }),
  });
  const state: { leading: Leading | null } = { leading: null };
  const watch = new MemberWatch(state, tell);
  return { said, state, watch };
}

// Only what the watch reads; the rest of a leadership plays no part in it.
const leading = (epoch: number, settledRevision: number, ...ids: ReturnType<typeof member>[]): Leading =>
  ({ claim: { epoch, incarnation: `i${epoch}` }, members: ids, settledRevision }) as unknown as Leading;

test('members that are added or removed during a leadership are reported, the initial ones are not', () => {
  const { said, state, watch } = watched();
  watch.look();
  const present = leading(3, 7, member('a'), member('b'));
  state.leading = present;
  watch.look();
  watch.look();
  assert.deepEqual(said, []);
  const change = (members: readonly ReturnType<typeof member>[], settledRevision: number): void => {
    Object.assign(present, { members, settledRevision });
    watch.look();
    watch.look();
  };
  change([member('a'), member('b'), member('c')], 8);
  assert.deepEqual(said.splice(0), ['counted added', 'MemberAdded c in 3, revision 8']);
  change([member('a'), member('b', 'wiped'), member('c')], 9);
  assert.deepEqual(said.splice(0), [
    'counted removed',
    'MemberRemoved b in 3, revision 9',
    'counted added',
    'MemberAdded b in 3, revision 9',
  ]);
  change([member('a'), { ...member('b', 'wiped'), peer: 'elsewhere:9090' }, member('c')], 10);
  assert.deepEqual(said, [], 'a new address is no new member');
});

test('a new leadership with other members is not a change', () => {
  const { said, state, watch } = watched();
  state.leading = leading(3, 7, member('a'), member('b'));
  watch.look();
  state.leading = leading(5, 9, member('a'), member('c'));
  watch.look();
  state.leading = null;
  watch.look();
  state.leading = leading(6, 10, member('a'));
  watch.look();
  assert.deepEqual(said, []);
});

for (const [name, isNew, isAccepted, expected] of [
  ['is no error while a new installation waits for it', true, true, ['info', 'info']],
  ['is an error if that wait lasts', true, false, ['info', 'error']],
  ['is an error at once in an existing installation', false, false, ['error']],
] as const)
  test(`a token that Consul refuses ${name}`, (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] });
    const levels = [];
    const out = pino({}, { write: (line) => void levels.push(pino.levels.labels[JSON.parse(line).level]) });
    const grace = new StartGrace(out);
    if (!isNew) grace.end();
    const report = reportConsul(out, grace);
    report(false, new ConsulError('denied', '403 ACL not found'));
    if (isAccepted) report(true);
    t.mock.timers.tick(START_GRACE_MS);
    assert.deepEqual(levels, expected);
  });
