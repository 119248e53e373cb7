import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Effect, Event, ReplicaRole } from '../../../src/consensus/replica/index.ts';
import {
  ElectionStopwatch,
  type ElectionTimes,
  type LeadershipBegun,
} from '../../../src/leadership/stopwatch.ts';

const member = (id: string) => ({ id, uid: `uid-${id}`, peer: `${id}:1` });
const [self, former, third] = [member('a'), member('b'), member('c')] as const;
const following: ReplicaRole = { kind: 'following', epoch: 1, leader: { id: former.id, api: 'http://b' } };
const leaderless: ReplicaRole = { kind: 'leaderless', epoch: 1 };
const leading: ReplicaRole = { kind: 'leading', epoch: 2 };

const becomes = (role: ReplicaRole) => ({ type: 'role', role, reason: null }) as Effect;

type Watched = ConstructorParameters<typeof ElectionStopwatch>[0];

/** Follows `former`, to which it is connected. */
function watched() {
  const state = {
    nowMs: 1000,
    config: { self, timings: { suspectMs: 300 } },
    byUid: new Map([[former.uid, {}]]),
    leader: { uid: former.uid, heardMs: 1000 },
    candidate: null as object | null,
    leading: null as object | null,
  };
  const told: LeadershipBegun[] = [];
  const totalsMs: number[] = [];
  const watch = new ElectionStopwatch(state as unknown as Watched, () => state.nowMs, {
    onLeadership: (begun) => told.push(begun),
    onElected: ({ totalMs }) => totalsMs.push(totalMs),
  });
  const lead = (atMs: number): void => {
    state.nowMs = atMs;
    state.leading = { phase: 'serving', members: [self, former, third], followers: new Map() };
    watch.effect(becomes(leading));
    watch.look();
  };
  const match = (atMs: number): void => {
    state.nowMs = atMs;
    state.leading = {
      phase: 'serving',
      members: [self, former, third],
      followers: new Map([[third.uid, { matched: true }]]),
    };
    watch.look();
  };
  return { state, watch, told, totalsMs, lead, match };
}

test('a lost connection: the outage lasts from its end until a majority follows', () => {
  const { state, watch, told, lead, match } = watched();
  watch.effect(becomes(following));
  state.nowMs = 2000;
  state.byUid.clear();
  watch.effect(becomes(leaderless));
  lead(2047);
  const begun = { epoch: 2, reason: 'connection-lost', withoutLeaderMs: 47 };
  assert.deepEqual(told, [{ ...begun, withoutWritesMs: null }]);
  match(2061);
  match(2070);
  assert.deepEqual(told.slice(1), [{ ...begun, withoutWritesMs: 61 }]);
});

test('a silent leader was gone since its last heartbeat', () => {
  const { state, watch, told, lead } = watched();
  watch.effect(becomes(following));
  state.nowMs = 1350;
  watch.effect(becomes(leaderless));
  lead(1400);
  assert.deepEqual([told[0]?.reason, told[0]?.withoutLeaderMs], ['silent', 400]);
});

test('in a transfer the earlier leader accepts appends until the register names its successor', () => {
  const { state, watch, told, lead } = watched();
  watch.effect(becomes(following));
  state.nowMs = 2000;
  state.candidate = { transfer: { epoch: 1, incarnation: 'x' }, phase: 'taking' };
  watch.effect(becomes(leaderless));
  watch.look();
  state.nowMs = 2010;
  state.candidate = { transfer: { epoch: 1, incarnation: 'x' }, phase: 'taken' };
  watch.look();
  lead(2014);
  assert.deepEqual([told[0]?.reason, told[0]?.withoutLeaderMs], ['transfer', 4]);
});

test('in a transfer the earlier leader may say for how long it has accepted no appends', () => {
  const { state, watch, told, lead } = watched();
  watch.effect(becomes(following));
  state.nowMs = 2000;
  state.candidate = { attempt: 1, startedMs: 2000, transfer: { epoch: 1, incarnation: 'x' }, phase: 'taken' };
  watch.effect({ type: 'take-register' });
  watch.effect(becomes(leaderless));
  watch.look();
  state.nowMs = 2030;
  watch.event({ type: 'message', link: 1, message: { type: 'drained', heldMs: 5 } });
  watch.look();
  lead(2034);
  assert.equal(told[0]?.withoutLeaderMs, 9);
});

test('after a start there is nothing to measure', () => {
  const { told, lead, match } = watched();
  lead(1500);
  match(1600);
  assert.deepEqual(told, [{ epoch: 2, reason: 'start', withoutLeaderMs: null, withoutWritesMs: null }]);
});

test('a leader that steps down and is elected again counts the time between', () => {
  const { state, watch, told, lead } = watched();
  lead(1500);
  state.nowMs = 2000;
  state.leading = null;
  watch.effect(becomes(leaderless));
  lead(2500);
  assert.deepEqual([told[1]?.reason, told[1]?.withoutLeaderMs], ['stepped-down', 500]);
});

test('an election lasts from the loss of the leader until this logger leads', () => {
  const { state, watch, totalsMs, lead } = watched();
  watch.effect(becomes(following));
  state.nowMs = 5000;
  watch.effect(becomes(leaderless));
  lead(5250);
  assert.deepEqual(totalsMs, [250]);
});

test('the first election lasts from the start', () => {
  const { totalsMs, lead } = watched();
  lead(1500);
  assert.deepEqual(totalsMs, [500]);
});

const take = { type: 'take-register' } as Effect;
const written = { type: 'register-written' } as Event;
const won = becomes({ kind: 'leading', epoch: 3 });

function candidacy(lostSinceMs: number | null, startedMs: number) {
  const candidate = { attempt: 1, startedMs };
  let nowMs = 0;
  const told: Omit<ElectionTimes, 'totalMs'>[] = [];
  const state = { lostSinceMs, candidate } as Watched;
  const watch = new ElectionStopwatch(state, () => nowMs, {
    onElected: ({ totalMs: _, ...steps }) => told.push(steps),
  });
  const at = (ms: number, happens: (watch: ElectionStopwatch) => void): void => {
    nowMs = ms;
    happens(watch);
  };
  return { at, told };
}

test('the steps of an election are reported once it is won', () => {
  const { at, told } = candidacy(100, 105);
  at(120, (watch) => watch.effect(take));
  at(150, (watch) => watch.event(written));
  assert.deepEqual(told, []);
  at(157, (watch) => watch.effect(won));
  assert.deepEqual(told, [{ epoch: 3, voteMs: 20, registerMs: 30, promiseMs: 7 }]);
});

test('in a handover no leader was lost, and the vote begins with the request', () => {
  const { at, told } = candidacy(null, 200);
  at(204, (watch) => watch.effect(take));
  at(205, (watch) => watch.event(written));
  at(206, (watch) => watch.effect(won));
  assert.deepEqual(told, [{ epoch: 3, voteMs: 4, registerMs: 1, promiseMs: 1 }]);
});

test('repeated writes and reads of an unknown outcome count as Consul’s time', () => {
  const { at, told } = candidacy(100, 105);
  at(120, (watch) => watch.effect(take));
  at(130, (watch) => watch.event(written));
  at(140, (watch) => watch.effect(take));
  at(150, (watch) => watch.event(written));
  at(160, (watch) => watch.event({ type: 'register', token: null } as Event));
  at(170, (watch) => watch.event({ type: 'register', token: 4 } as Event));
  at(171, (watch) => watch.effect(won));
  assert.deepEqual(told, [{ epoch: 3, voteMs: 20, registerMs: 50, promiseMs: 1 }]);
});

test('the former leader may answer first, because it has read the register', () => {
  const seen = { successor: { epoch: 3, incarnation: 'won' }, revision: 2, index: 9 };
  const told = (message: object): Event => ({ type: 'message', link: 1, message }) as Event;
  const early = candidacy(null, 100);
  early.at(120, (watch) => watch.effect(take));
  early.at(150, (watch) => watch.event(told({ type: 'drained', seen })));
  early.at(151, (watch) => watch.effect(won));
  assert.deepEqual(early.told, [{ epoch: 3, voteMs: 20, registerMs: 30, promiseMs: 1 }]);
  const late = candidacy(null, 100);
  late.at(120, (watch) => watch.effect(take));
  late.at(130, (watch) => watch.event(written));
  late.at(150, (watch) => watch.event(told({ type: 'drained', seen })));
  late.at(151, (watch) => watch.effect(won));
  assert.deepEqual(late.told, [{ epoch: 3, voteMs: 20, registerMs: 10, promiseMs: 21 }]);
});
