// Groups with the protocol of KIP-848, where the coordinator assigns the topics.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { SESSION_TIMEOUT_MS } from '../../../../src/storage/groups/consumer-group.ts';
import type { ConsumerHeartbeat, ConsumerState } from '../../../../src/storage/groups/consumer-heartbeat.ts';
import type { GroupErrorCode } from '../../../../src/storage/groups/types.ts';
import { joining, refusalOf, SimulatedGroups } from '../../../support/groups.ts';

const GROUP = 'group';
const HEARTBEAT_MS = 5_000;
const topicsOf = (...names: string[]) => names.map((name) => ({ id: `id-${name}`, name, partitions: 1 }));
const ALL = ['a', 'b', 'c', 'd'];

/** A client that gives up topics at once when it is told to. */
class Consumer {
  readonly #groups: SimulatedGroups;
  readonly #request: Partial<ConsumerHeartbeat>;
  readonly id: string;
  epoch = 0;
  owned: readonly string[] = [];

  constructor(groups: SimulatedGroups, id: string, request: Partial<ConsumerHeartbeat> = {}) {
    this.#groups = groups;
    this.id = id;
    this.#request = request;
  }

  async heartbeat(some: Partial<ConsumerHeartbeat> = {}): Promise<ConsumerState> {
    const first = { rebalanceTimeoutMs: 10_000, topicNames: ALL, topicRegex: null, ...this.#request };
    const later = { rebalanceTimeoutMs: -1, topicNames: null, topicRegex: null };
    const state = await this.#groups.coordinator.consumerHeartbeat(GROUP, {
      memberId: this.id,
      instanceId: null,
      clientId: 'client',
      clientHost: '127.0.0.1',
      rackId: null,
      assignor: null,
      epoch: this.epoch,
      owned: this.epoch === 0 ? [] : this.owned,
      ...(this.epoch === 0 ? first : later),
      ...(this.#request.instanceId ? { instanceId: this.#request.instanceId } : {}),
      ...some,
    });
    this.epoch = state.epoch;
    this.owned = state.assigned ?? this.owned;
    return state;
  }

  async refusal(some: Partial<ConsumerHeartbeat> = {}): Promise<GroupErrorCode | null> {
    return refusalOf(this.heartbeat(some));
  }
}

const names = ({ owned }: Consumer): string => owned.map((id) => id.slice(-1)).join('');
const statusOf = (groups: SimulatedGroups) => groups.coordinator.find(GROUP)?.status ?? null;

async function settled(groups: SimulatedGroups, ...consumers: Consumer[]): Promise<string[]> {
  for (let round = 0; round < 4; round += 1) for (const one of consumers) await one.heartbeat();
  assert.equal(statusOf(groups), 'Stable');
  return consumers.map(names);
}

function start(...topics: string[]): SimulatedGroups {
  const groups = new SimulatedGroups();
  groups.topics = topicsOf(...topics);
  return groups;
}

describe('the assignment', () => {
  test('with the assignor range, topics stay together, also after a failover', async () => {
    const groups = start(...ALL);
    const first = new Consumer(groups, 'one', { assignor: 'range', topicNames: ['a', 'b', 'c'] });
    const second = new Consumer(groups, 'two', { assignor: 'range' });
    assert.deepEqual(await settled(groups, first, second), ['abc', 'd']);
    groups.failover();
    assert.deepEqual(await settled(groups, first, second), ['abc', 'd']);
  });

  test('an assignment that the log refused is stored with the next heartbeat', async () => {
    const groups = start('a');
    const one = new Consumer(groups, 'one');
    await one.heartbeat();
    groups.topics = topicsOf('a', 'b');
    groups.commits = false;
    const refusal = one.refusal();
    await groups.failStores();
    assert.equal(await refusal, 'COORDINATOR_NOT_AVAILABLE');
    await groups.commit();
    groups.commands.length = 0;
    await one.heartbeat();
    assert.deepEqual([names(one), groups.commands.length], ['ab', 1]);
  });

  test('a topic is given to a second member after the first one has confirmed that it stopped', async () => {
    const groups = start(...ALL);
    const [first, second] = [new Consumer(groups, 'one'), new Consumer(groups, 'two')];
    await first.heartbeat();
    assert.deepEqual([names(first), first.epoch], ['abcd', 1]);
    await second.heartbeat();
    assert.deepEqual([names(second), second.epoch, statusOf(groups)], ['', 2, 'Reconciling']);
    const stopping = first.owned;
    await first.heartbeat();
    assert.deepEqual([names(first), first.epoch], ['cd', 1]);
    await first.heartbeat({ owned: stopping });
    await second.heartbeat();
    assert.deepEqual([names(second), first.epoch], ['', 1]);
    await first.heartbeat();
    await second.heartbeat();
    assert.deepEqual([names(first), names(second), first.epoch], ['cd', 'ab', 2]);
    assert.equal(statusOf(groups), 'Stable');
  });

  test('added partitions are assigned, and so are those of a topic that was made again', async () => {
    const groups = start('a');
    const [first, second] = [new Consumer(groups, 'one'), new Consumer(groups, 'two')];
    await settled(groups, first, second);
    groups.topics = [{ id: 'old', name: 'a', partitions: 3 }];
    await settled(groups, first, second);
    groups.topics = [{ id: 'old', name: 'a', partitions: 4 }];
    await settled(groups, first, second);
    assert.deepEqual(
      [first.owned, second.owned],
      [
        ['old', 'old/2'],
        ['old/1', 'old/3'],
      ],
    );
    groups.topics = [{ id: 'new', name: 'a', partitions: 2 }];
    await settled(groups, first, second);
    assert.deepEqual([first.owned, second.owned], [['new'], ['new/1']]);
  });

  test('patterns are RE2, and match whole names', async () => {
    const groups = start('a.b', 'axb', 'abc', 'ABD');
    const one = new Consumer(groups, 'one', { topicNames: [] });
    const expected = {
      '[a-z]{1,20}': 'abc,axb',
      '\\Qa.b\\E': 'a.b',
      '(?i)ab.': 'ABD,abc',
      'a|.*c': 'abc',
      '[[:upper:]]+': 'ABD',
    };
    for (const [topicRegex, matched] of Object.entries(expected)) {
      await one.heartbeat({ topicRegex });
      await settled(groups, one);
      assert.equal(
        one.owned
          .map((id) => id.slice('id-'.length))
          .sort()
          .join(),
        matched,
        topicRegex,
      );
    }
  });

  test('a pattern that is too costly, or no RE2, is refused before the member joins', async () => {
    const groups = start('a');
    for (const topicRegex of [
      '(?=a)a',
      '(?i)[B-\\x{1E942}]',
      'a)|(b',
      `(${'.*'.repeat(100)}){1000}`,
      'a{1000}'.repeat(30),
      'a'.repeat(250),
    ])
      assert.equal(await new Consumer(groups, 'one').refusal({ topicRegex }), 'INVALID_REGULAR_EXPRESSION');
    assert.equal(statusOf(groups), null);
  });

  test('it follows topics, subscriptions and patterns', async () => {
    const groups = start('a', 'b');
    const one = new Consumer(groups, 'one');
    assert.deepEqual(await settled(groups, one), ['ab']);
    groups.topics = topicsOf('b', 'c', 'e');
    assert.deepEqual(await settled(groups, one), ['bc']);
    await one.heartbeat({ topicNames: [], topicRegex: '[ae]|b.*' });
    assert.deepEqual(await settled(groups, one), ['be']);
    for (const topicRegex of ['(', '(a)\\1'])
      assert.equal(await one.refusal({ topicRegex }), 'INVALID_REGULAR_EXPRESSION');
    // This would take years if it backtracked.
    groups.topics = topicsOf(`${'x'.repeat(100)}y`);
    assert.equal(await one.refusal({ topicRegex: '(x+)+' }), null);
  });
});

describe('members', () => {
  test('a member that is silent, or does not give up its topics, is removed', async () => {
    const groups = start(...ALL);
    const [first, second] = [new Consumer(groups, 'one'), new Consumer(groups, 'two')];
    await first.heartbeat();
    await second.heartbeat();
    for (let ms = 0; ms < 10_000; ms += HEARTBEAT_MS) {
      await first.heartbeat({ owned: topicsOf(...ALL).map(({ id }) => id) });
      await groups.pass(HEARTBEAT_MS);
    }
    assert.equal(await first.refusal(), 'UNKNOWN_MEMBER_ID');
    assert.deepEqual(await settled(groups, second), ['abcd']);
    await groups.pass(SESSION_TIMEOUT_MS);
    assert.deepEqual([statusOf(groups), groups.timers], ['Empty', 0]);
  });

  test('a member may repeat a request whose response was lost, but not return from the past', async () => {
    const groups = start('a');
    const one = new Consumer(groups, 'one');
    await one.heartbeat();
    assert.equal(
      (await one.heartbeat({ epoch: 0, owned: [], rebalanceTimeoutMs: 1, topicNames: ALL })).epoch,
      1,
    );
    groups.topics = topicsOf('a', 'b');
    await one.heartbeat();
    assert.equal(await one.refusal({ epoch: 1 }), null);
    assert.equal(await one.refusal({ epoch: 1, owned: null }), 'FENCED_MEMBER_EPOCH');
    assert.equal(await one.refusal({ epoch: 7 }), 'FENCED_MEMBER_EPOCH');
  });

  test('a static member finds its topics after a restart', async () => {
    const groups = start(...ALL);
    const instanceId = 'instance';
    const [first, second] = [new Consumer(groups, 'one', { instanceId }), new Consumer(groups, 'two')];
    const before = await settled(groups, first, second);
    const next = new Consumer(groups, 'three', { instanceId });
    assert.equal(await next.refusal(), 'UNRELEASED_INSTANCE_ID');
    await first.heartbeat({ epoch: -2 });
    await second.heartbeat();
    await next.heartbeat();
    assert.deepEqual([names(next), names(second)], before);
    first.epoch = next.epoch;
    assert.equal(await first.refusal(), 'FENCED_INSTANCE_ID');
  });

  test('commits need the present epoch', async () => {
    const groups = start('a');
    const one = new Consumer(groups, 'one');
    await one.heartbeat();
    const commit = (memberId: string, generation: number) =>
      refusalOf(groups.coordinator.commit(GROUP, { memberId, instanceId: null, generation }, []));
    assert.deepEqual(
      [await commit('one', 1), await commit('one', 2), await commit('', -1)],
      [null, 'STALE_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID'],
    );
    assert.equal(await refusalOf(groups.coordinator.offsets(GROUP, 'one', 2)), 'STALE_MEMBER_EPOCH');
  });

  test('requests that make no sense are refused', async () => {
    const one = new Consumer(start('a'), 'one');
    assert.equal(await one.refusal({ topicNames: null }), 'INVALID_REQUEST');
    assert.equal(await one.refusal({ owned: null }), 'INVALID_REQUEST');
    assert.equal(await one.refusal({ epoch: -3 }), 'INVALID_REQUEST');
    assert.equal(await one.refusal({ assignor: 'other' }), 'UNSUPPORTED_ASSIGNOR');
    assert.equal(await one.refusal({ epoch: 1 }), 'UNKNOWN_MEMBER_ID');
  });
});

test('a new leader continues with the same members, in the midst of a change', async () => {
  const groups = start(...ALL);
  const [first, second] = [new Consumer(groups, 'one'), new Consumer(groups, 'two')];
  await first.heartbeat();
  await second.heartbeat();
  await first.heartbeat();
  groups.failover();
  await second.heartbeat();
  assert.equal(names(second), '');
  assert.deepEqual(await settled(groups, first, second), ['cd', 'ab']);
  assert.deepEqual([first.epoch, second.epoch], [2, 2]);
});

test('members that are no plain consumers do not share a group with those of KIP-848', async () => {
  const groups = start('a');
  const one = new Consumer(groups, 'one');
  await one.heartbeat();
  assert.equal(await refusalOf(groups.coordinator.join(GROUP, joining())), 'INCONSISTENT_GROUP_PROTOCOL');
  await one.heartbeat({ epoch: -1 });
  const joined = groups.coordinator.join(GROUP, joining());
  await groups.pass(HEARTBEAT_MS);
  await joined;
  one.epoch = 0;
  assert.equal(await one.refusal(), 'GROUP_ID_NOT_FOUND');
});
