import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ErrorCode, LoggerError } from '../../../../src/common/errors.ts';
import { GroupTable } from '../../../../src/storage/groups/index.ts';
import {
  type GroupsParts,
  groupsOfLeader,
  groupTopicsOf,
} from '../../../../src/storage/operations/groups.ts';
import type { Role } from '../../../../src/storage/operations/replicated-log.ts';
import { refusalOf } from '../../../support/groups.ts';

const NOBODY = { memberId: '', instanceId: null, generation: -1 };
const OFFSETS = [{ topic: 'topic', offset: 1, leaderEpoch: 1, metadata: '' }];

/** A logger whose role and commit offset a test changes. Its epoch 2 begins at offset 10. */
class Leader {
  role: Role = { kind: 'follower', epoch: 1, leader: null };
  commit = 0;
  failure: ErrorCode | null = null;
  readonly coordinator: ReturnType<typeof groupsOfLeader>;
  #onRole = (): void => {};
  #onCommit = (): void => {};

  constructor() {
    const own = this;
    const replicated: GroupsParts['replicated'] = {
      confirmLeadership: async () => {},
      time: { now: () => 0 },
      get role() {
        return own.role;
      },
      get commit() {
        return own.commit;
      },
      onRole: (handler) => {
        this.#onRole = () => handler(this.role, '');
      },
      onCommit: (handler) => {
        this.#onCommit = () => handler(this.commit);
      },
    };
    const tables = { committed: { groups: new GroupTable() } };
    this.coordinator = groupsOfLeader({
      replicated,
      log: { epochs: [{ epoch: 2, start: 10 }], tables },
      appends: {
        command: async () => {
          if (this.failure !== null) throw new LoggerError(this.failure);
        },
      },
      topics: () => [],
    });
  }

  become(role: Role): void {
    this.role = role;
    this.#onRole();
  }

  commitTo(offset: number): void {
    this.commit = offset;
    this.#onCommit();
  }
}

test('a leader coordinates groups once all commits of its predecessors are known', async () => {
  const leader = new Leader();
  assert.equal(await refusalOf(leader.coordinator), 'NOT_COORDINATOR');
  leader.become({ kind: 'leader', epoch: 2 });
  leader.commitTo(9);
  assert.equal(await refusalOf(leader.coordinator), 'COORDINATOR_LOAD_IN_PROGRESS');
  leader.commitTo(10);
  assert.equal(await refusalOf(leader.coordinator().commit('group', NOBODY, OFFSETS)), null);
  leader.become({ kind: 'follower', epoch: 2, leader: null });
  assert.equal(await refusalOf(leader.coordinator), 'NOT_COORDINATOR');
});

test('if the log refuses a commit, clients find out whom to ask next', async () => {
  const leader = new Leader();
  leader.commitTo(10);
  leader.become({ kind: 'leader', epoch: 2 });
  const commit = () => refusalOf(leader.coordinator().commit('group', NOBODY, OFFSETS));
  leader.failure = 'not-leader';
  assert.equal(await commit(), 'NOT_COORDINATOR');
  leader.failure = 'outcome-unknown';
  assert.equal(await commit(), 'COORDINATOR_NOT_AVAILABLE');
  leader.failure = 'topics-unsupported';
  assert.equal(await commit(), 'COORDINATOR_NOT_AVAILABLE');
});

test('groups see a new name of the default topic before the next commit', () => {
  const topic = { name: 'before', topicId: 'id', partitions: [{}] };
  const topics = groupTopicsOf({ all: [topic], default: topic } as never);
  assert.deepEqual(topics(), [{ id: 'id', name: 'before', partitions: 1 }]);
  topic.name = 'after';
  assert.deepEqual(topics(), [{ id: 'id', name: 'after', partitions: 1 }]);
});

test('groups see the partitions that a commit has added', () => {
  const topic = { name: 'orders', topicId: 'id', partitions: [{}] };
  const committed = { all: [topic], default: topic };
  const topics = groupTopicsOf(committed as never);
  topics();
  topic.partitions.push({});
  committed.all = [topic];
  assert.equal(topics()[0]?.partitions, 2);
});
