// The requests of consumer groups in all versions. The rules of groups have their own tests.
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { KAFKA_ELEMENTS_MAX } from '../../../../../src/common/limits.ts';
import { errorNameOf } from '../../../../../src/interfaces/kafka/errors.ts';
import { APIS } from '../../../../../src/interfaces/kafka/wire/schema.ts';
import { GroupRefusal } from '../../../../../src/storage/groups/index.ts';
import { GROUP_ASSIGNMENTS_MAX_BYTES } from '../../../../../src/storage/groups/room.ts';
import { SimulatedGroups } from '../../../../support/groups.ts';
import { KafkaClient } from '../../../../support/kafka-client.ts';
import { kafkaServer, type TestServerOptions, TOPIC } from '../../../../support/kafka-server.ts';
import { until } from '../../../../support/until.ts';

const GROUP = 'group';
const SETTLED_MS = 5_000;
const METADATA = Buffer.from('metadata');

class Member {
  readonly groups = new SimulatedGroups();
  readonly client: KafkaClient;
  memberId = '';
  generationId = -1;

  private constructor(client: KafkaClient, groups: SimulatedGroups) {
    this.client = client;
    this.groups = groups;
  }

  static async connect(t: TestContext, options: TestServerOptions = {}): Promise<Member> {
    const groups = new SimulatedGroups();
    groups.topics = [{ ...TOPIC, partitions: 1 }];
    const { port } = await kafkaServer(t, { coordinator: () => groups.coordinator, ...options });
    return new Member(await KafkaClient.connect(port), groups);
  }

  /** Joins as clients of this version do, and returns the last response. */
  async join(version: number) {
    const ask = () =>
      this.client.send('JoinGroup', version, {
        groupId: GROUP,
        sessionTimeoutMs: 10_000,
        rebalanceTimeoutMs: 60_000,
        memberId: this.memberId,
        protocolType: 'consumer',
        protocols: [{ name: 'range', metadata: METADATA }],
      });
    if (version >= 4) {
      const first = await ask()();
      assert.equal(errorNameOf(first.errorCode), 'MEMBER_ID_REQUIRED');
      this.memberId = first.memberId;
    }
    const answer = ask();
    const isWaiting = () => this.groups.coordinator.find(GROUP)?.status === 'PreparingRebalance';
    await until('the member waits for others', isWaiting);
    await this.groups.pass(SETTLED_MS);
    const joined = await answer();
    this.memberId = joined.memberId;
    this.generationId = joined.generationId;
    return joined;
  }

  get identity() {
    return { groupId: GROUP, memberId: this.memberId, generationId: this.generationId };
  }
}

const offsetsIn = (version: number, committedOffset: number) => [
  {
    name: version < 10 ? TOPIC.name : '',
    topicId: TOPIC.id,
    partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: 'note' }],
  },
];

describe('a member with the classic protocol', () => {
  for (let version = 0; version <= APIS.JoinGroup.versions[1]; version += 1)
    test(`joins, synchronizes, beats and leaves in version ${version}`, async (t) => {
      const member = await Member.connect(t);
      const { client } = member;
      const versionOf = (name: 'SyncGroup' | 'Heartbeat' | 'LeaveGroup') =>
        Math.min(version, APIS[name].versions[1]);
      const joined = await member.join(version);
      assert.partialDeepStrictEqual(joined, {
        errorCode: 0,
        generationId: 1,
        protocolName: 'range',
        leader: member.memberId,
        members: [{ memberId: member.memberId, metadata: METADATA }],
      });
      const assignments = [{ memberId: member.memberId, assignment: Buffer.from('all') }];
      const synced = await client.ask('SyncGroup', versionOf('SyncGroup'), {
        ...member.identity,
        assignments,
      });
      assert.deepEqual([synced.errorCode, String(synced.assignment)], [0, 'all']);
      const beat = () => client.ask('Heartbeat', versionOf('Heartbeat'), member.identity);
      assert.equal((await beat()).errorCode, 0);
      const members = [{ memberId: member.memberId }, { memberId: 'unknown' }];
      const left = await client.ask('LeaveGroup', versionOf('LeaveGroup'), { ...member.identity, members });
      assert.deepEqual(
        [left.errorCode, ...left.members.map(({ errorCode }) => errorNameOf(errorCode))],
        [0, ...(version < 3 ? [] : ['NONE', 'UNKNOWN_MEMBER_ID'])],
      );
      assert.equal(errorNameOf((await beat()).errorCode), 'UNKNOWN_MEMBER_ID');
    });
});

describe('committed offsets', () => {
  for (let version = 2; version <= APIS.OffsetCommit.versions[1]; version += 1)
    test(`are stored and found in version ${version}`, async (t) => {
      const { client } = await Member.connect(t);
      const nobody = { groupId: GROUP, memberId: '' };
      const committed = await client.ask('OffsetCommit', version, {
        ...nobody,
        topics: offsetsIn(version, 7),
      });
      assert.deepEqual(committed.topics[0]?.partitions, [{ partitionIndex: 0, errorCode: 0 }]);
      const topics = [{ name: version < 10 ? TOPIC.name : '', topicId: TOPIC.id, partitionIndexes: [0] }];
      for (const asked of [topics, null]) {
        const found = await client.ask('OffsetFetch', version, {
          groupId: GROUP,
          topics: asked,
          groups: [{ groupId: GROUP, topics: asked }],
        });
        const [topic] = version < 8 ? found.topics : (found.groups[0]?.topics ?? []);
        assert.partialDeepStrictEqual(topic?.partitions, [
          { committedOffset: 7, metadata: 'note', errorCode: 0 },
        ]);
      }
      const refused = await client.ask('OffsetCommit', version, {
        ...nobody,
        groupId: 'other',
        generationIdOrMemberEpoch: 1,
        topics: offsetsIn(version, 7),
      });
      assert.equal(
        errorNameOf(refused.topics[0]?.partitions[0]?.errorCode ?? 0),
        version < 9 ? 'ILLEGAL_GENERATION' : 'GROUP_ID_NOT_FOUND',
      );
    });

  test('a topic that does not exist, and a note that is too long, are refused', async (t) => {
    const { client } = await Member.connect(t);
    const partition = { partitionIndex: 0, committedOffset: 1, committedMetadata: null };
    const { topics } = await client.ask('OffsetCommit', 9, {
      groupId: GROUP,
      memberId: '',
      topics: [
        { name: 'other', topicId: '', partitions: [partition] },
        {
          name: TOPIC.name,
          topicId: '',
          partitions: [
            { ...partition, committedMetadata: 'x'.repeat(5_000) },
            { ...partition, partitionIndex: 1 },
          ],
        },
      ],
    });
    assert.deepEqual(
      topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorNameOf(errorCode))),
      ['UNKNOWN_TOPIC_OR_PARTITION', 'OFFSET_METADATA_TOO_LARGE', 'UNKNOWN_TOPIC_OR_PARTITION'],
    );
  });
});

test('a member with the protocol of KIP-848 gets the topic, and is described', async (t) => {
  const { client } = await Member.connect(t);
  const first = {
    groupId: GROUP,
    memberId: 'member',
    memberEpoch: 0,
    rebalanceTimeoutMs: 60_000,
    subscribedTopicNames: [TOPIC.name],
    topicPartitions: [],
  };
  const assignment = { topicPartitions: [{ topicId: TOPIC.id, partitions: [0] }] };
  const joined = await client.ask('ConsumerGroupHeartbeat', 1, first);
  assert.partialDeepStrictEqual(joined, { errorCode: 0, memberId: 'member', memberEpoch: 1, assignment });
  const next = { ...first, memberEpoch: 1, rebalanceTimeoutMs: -1, topicPartitions: null };
  assert.equal((await client.ask('ConsumerGroupHeartbeat', 1, next)).assignment, null);
  const { groups } = await client.ask('ConsumerGroupDescribe', 1, {
    groupIds: [GROUP, 'other'],
    includeAuthorizedOperations: false,
  });
  assert.deepEqual(
    groups.map(({ errorCode, groupState }) => [errorNameOf(errorCode), groupState]),
    [
      ['NONE', 'Stable'],
      ['GROUP_ID_NOT_FOUND', 'Dead'],
    ],
  );
  assert.partialDeepStrictEqual(groups[0]?.members, [{ memberId: 'member', assignment }]);
});

test('administrators list, describe and delete groups, and delete their offsets', async (t) => {
  const member = await Member.connect(t);
  const { client } = member;
  await member.join(9);
  const assignments = [{ memberId: member.memberId, assignment: Buffer.from('all') }];
  await client.ask('SyncGroup', 5, { ...member.identity, assignments });
  const list = async (statesFilter: string[], typesFilter: string[]) =>
    (await client.ask('ListGroups', 5, { statesFilter, typesFilter })).groups;
  const listed = { groupId: GROUP, protocolType: 'consumer', groupState: 'Stable', groupType: 'classic' };
  assert.deepEqual(await list([], ['Classic']), [listed]);
  assert.deepEqual([await list(['Empty'], []), await list([], ['consumer'])], [[], []]);
  const asked = { groups: [GROUP, 'other'], includeAuthorizedOperations: false };
  const { groups } = await client.ask('DescribeGroups', 5, asked);
  assert.partialDeepStrictEqual(groups, [
    { errorCode: 0, groupState: 'Stable', protocolData: 'range', members: [{ memberMetadata: METADATA }] },
    { errorCode: 0, groupState: 'Dead', members: [] },
  ]);
  assert.equal(
    errorNameOf((await client.ask('DescribeGroups', 6, asked)).groups[1]?.errorCode ?? 0),
    'GROUP_ID_NOT_FOUND',
  );
  const modern = await client.ask('ConsumerGroupDescribe', 1, { groupIds: [GROUP, 'other'] });
  assert.deepEqual(
    modern.groups.map(({ errorMessage }) => errorMessage),
    [`Group ${GROUP} uses the classic protocol`, 'There is no group other'],
  );
  const { results } = await client.ask('DeleteGroups', 2, { groupsNames: [GROUP, 'other'] });
  assert.deepEqual(
    results.map(({ errorCode }) => errorNameOf(errorCode)),
    ['NON_EMPTY_GROUP', 'GROUP_ID_NOT_FOUND'],
  );
  const deleted = await client.ask('OffsetDelete', 0, {
    groupId: GROUP,
    topics: [{ name: TOPIC.name, partitions: [{ partitionIndex: 0 }] }],
  });
  assert.equal(errorNameOf(deleted.topics[0]?.partitions[0]?.errorCode ?? 0), 'GROUP_SUBSCRIBED_TO_TOPIC');
});

test('a logger that does not lead sends clients away', async (t) => {
  const { client } = await Member.connect(t, {
    coordinator() {
      throw new GroupRefusal('NOT_COORDINATOR');
    },
  });
  const { errorCode } = await client.ask('Heartbeat', 4, { groupId: GROUP, memberId: 'a', generationId: 1 });
  assert.equal(errorNameOf(errorCode), 'NOT_COORDINATOR');
  const listed = await client.ask('ListGroups', 5, { statesFilter: [], typesFilter: [] });
  assert.deepEqual([listed.errorCode, listed.groups], [0, []], 'clients ask every logger for its groups');
});

describe('small requests that ask for much', () => {
  async function withOffset(t: TestContext): Promise<Member> {
    const member = await Member.connect(t);
    const offsets = [{ topic: TOPIC.name, offset: 1, leaderEpoch: -1, metadata: 'note' }];
    member.groups.table.apply({ commitOffsets: { group: GROUP, offsets } }, 0);
    return member;
  }

  test('a group that is named twice is described once', async (t) => {
    const { client } = await withOffset(t);
    const request = { groups: [GROUP, GROUP], includeAuthorizedOperations: false };
    assert.equal((await client.ask('DescribeGroups', 5, request)).groups.length, 1);
  });

  test('an offset is fetched once', async (t) => {
    const { client } = await withOffset(t);
    const asked = { groupId: GROUP, topics: [{ name: TOPIC.name, topicId: '', partitionIndexes: [0, 0] }] };
    const { groups } = await client.ask('OffsetFetch', 8, {
      groupId: '',
      topics: [],
      groups: [asked, asked],
    });
    const errors = [...(groups[0]?.topics[0]?.partitions ?? []), ...groups.slice(1)];
    assert.deepEqual(
      errors.map(({ errorCode }) => errorNameOf(errorCode)),
      ['NONE', 'INVALID_REQUEST', 'INVALID_REQUEST'],
    );
  });

  test('too many names close the connection, and nothing is done', async (t) => {
    const { client, groups } = await withOffset(t);
    client.send('DeleteGroups', 2, { groupsNames: Array(KAFKA_ELEMENTS_MAX + 1).fill(GROUP) });
    await client.closed();
    assert.ok(groups.table.has(GROUP));
  });

  test('assignments of megabytes are stored, and larger ones are refused with an error', async (t) => {
    const member = await Member.connect(t, { maxPendingBytes: 2 ** 26 });
    await member.join(5);
    const sync = (sizeBytes: number) =>
      member.client.ask('SyncGroup', 3, {
        ...member.identity,
        assignments: [{ memberId: member.memberId, assignment: Buffer.alloc(sizeBytes) }],
      });
    assert.equal(
      errorNameOf((await sync(GROUP_ASSIGNMENTS_MAX_BYTES + 1)).errorCode),
      'GROUP_MAX_SIZE_REACHED',
    );
    assert.equal((await sync(GROUP_ASSIGNMENTS_MAX_BYTES)).assignment.length, GROUP_ASSIGNMENTS_MAX_BYTES);
  });

  test('a list of many groups arrives whole', async (t) => {
    const { client, groups } = await Member.connect(t);
    const ids = Array.from({ length: 20_000 }, (_, at) => `group-${at}`);
    for (const group of ids) groups.table.apply({ commitOffsets: { group, offsets: [] } }, 0);
    const listed = await client.ask('ListGroups', 5, { statesFilter: ['EMPTY'], typesFilter: [] });
    assert.deepEqual(
      listed.groups.map(({ groupId }) => groupId),
      ids,
    );
  });
});
