// A token that is limited to topics, on every API. Each request is sent twice: about the token's own topic and group, and about others'.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROLES, Tokens } from '../../../../../src/common/security/index.ts';
import { errorNameOf } from '../../../../../src/interfaces/kafka/errors.ts';
import { APIS } from '../../../../../src/interfaces/kafka/wire/schema.ts';
import { createTopic, metadataOf, TOPIC_RESOURCE, wish } from '../../../../support/kafka-admin.ts';
import { batchOf } from '../../../../support/kafka-batches.ts';
import { servedLog } from '../../../../support/kafka-log.ts';

const tokens = new Tokens(
  ROLES.flatMap((role) => [
    { token: 'all', role },
    { token: 'limited', role, topics: ['mine*'] },
  ]),
);

const commit = (groupId, name) => ({
  groupId,
  memberId: '',
  topics: [
    { name, topicId: '', partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }] },
  ],
});
const joining = (groupId, subscription) => ({
  ...{
    groupId,
    memberId: `member-${Math.random()}`,
    memberEpoch: 0,
    rebalanceTimeoutMs: 1000,
    topicPartitions: [],
  },
  ...subscription,
});

/** The topics `mine` and `secret`, and a group of the same name with an offset in each. */
async function start(t) {
  const served = await servedLog(t, { tokens: () => tokens, autoCreateTopics: true });
  // The sessions of members would keep the process alive for 45 s.
  t.after(() => served.kafka.service.groups.coordinator().close());
  const login = async (token) => {
    const client = await served.connect();
    await client.ask('SaslAuthenticate', 2, { authBytes: Buffer.from(`\0user\0${token}`) });
    return client;
  };
  const [all, limited] = [await login('all'), await login('limited')];
  for (const name of ['mine', 'secret']) {
    assert.equal(await createTopic(all, name), 'NONE');
    assert.deepEqual(errorsIn(await all.ask('OffsetCommit', 9, commit(name, name))), []);
  }
  return { all, limited, idOf: (name) => served.kafka.service.topics.named(name).topicId };
}

const errorsIn = (answer) => [
  ...new Set(
    Array.from(textOf(answer).matchAll(/"errorCode":(-?[1-9]\d*)/g), ([, code]) => errorNameOf(Number(code))),
  ),
];
const textOf = (answer) =>
  JSON.stringify(answer, (_, value) => (typeof value === 'bigint' ? String(value) : value));

const resource = (resourceName) => ({ resourceType: TOPIC_RESOURCE, resourceName });
const fetching = (name, topicId) => ({
  ...{ maxWaitMs: 0, minBytes: 0, forgottenTopicsData: [] },
  topics: [{ topic: name, topicId, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 100 }] }],
});
const producing = (name, topicId) => ({
  ...{ acks: -1, timeoutMs: 1000 },
  topicData: [{ name, topicId, partitionData: [{ index: 0, records: [batchOf(['a'])] }] }],
});
const describing = (topics) => ({
  topics,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
});

const ABOUT_TOPICS = [
  ['Produce', 12, producing],
  ['Produce', 13, producing],
  ['Fetch', 12, fetching],
  ['Fetch', 13, fetching],
  [
    'ListOffsets',
    7,
    (name) => ({ replicaId: -1, topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: -1 }] }] }),
  ],
  [
    'OffsetForLeaderEpoch',
    4,
    (name) => ({ topics: [{ name, topic: name, partitions: [{ partition: 0, leaderEpoch: 1 }] }] }),
  ],
  ['Metadata', 12, (name) => describing([{ name, topicId: '' }])],
  ['Metadata', 13, (_, topicId) => describing([{ name: null, topicId }])],
  ['DescribeTopicPartitions', 0, (name) => ({ topics: [{ name }] })],
  ['DescribeProducers', 0, (name) => ({ topics: [{ name, partitionIndexes: [0] }] })],
  ['DescribeConfigs', 4, (name) => ({ resources: [{ ...resource(name), configurationKeys: null }] })],
  ['AlterConfigs', 2, (name) => ({ resources: [{ ...resource(name), configs: [] }] })],
  ['IncrementalAlterConfigs', 1, (name) => ({ resources: [{ ...resource(name), configs: [] }] })],
  [
    'DeleteRecords',
    2,
    (name) => ({ topics: [{ name, partitions: [{ partitionIndex: 0, offset: 0 }] }], timeoutMs: 1000 }),
  ],
  ['CreateTopics', 7, (name) => ({ topics: [wish(`${name}-2`)] })],
  ['CreatePartitions', 3, (name) => ({ topics: [{ name, count: 2, assignments: null }], timeoutMs: 1000 })],
  ['DeleteTopics', 5, (name) => ({ topics: [], topicNames: [name], timeoutMs: 1000 })],
  [
    'DeleteTopics',
    6,
    (_, topicId) => ({ topics: [{ name: null, topicId }], topicNames: [], timeoutMs: 1000 }),
  ],
  ['OffsetCommit', 9, (name) => commit('new', name)],
  ['OffsetFetch', 7, (name) => ({ groupId: 'mine', topics: [{ name, partitionIndexes: [0] }], groups: [] })],
  [
    'OffsetDelete',
    0,
    (name) => ({ groupId: 'mine', topics: [{ name, partitions: [{ partitionIndex: 0 }] }] }),
  ],
  ['ConsumerGroupHeartbeat', 1, (name) => joining('new', { subscribedTopicNames: [name] })],
];

for (const [api, version, requestOf] of ABOUT_TOPICS)
  test(`${api} ${version} is refused for another topic, and served for the token's own`, async (t) => {
    const { limited, idOf } = await start(t);
    const ask = (name) => limited.ask(api, version, requestOf(name, idOf(name)));
    const refused = await ask('secret');
    assert.deepEqual(errorsIn(refused), ['TOPIC_AUTHORIZATION_FAILED']);
    if (!textOf(requestOf('secret', '')).includes('secret')) assert.doesNotMatch(textOf(refused), /secret/);
    assert.deepEqual(errorsIn(await ask('mine')), []);
  });

const ABOUT_GROUPS = [
  ['OffsetCommit', 9, (groupId) => commit(groupId, 'mine')],
  ['OffsetFetch', 7, (groupId) => ({ groupId, topics: null, groups: [] })],
  ['OffsetDelete', 0, (groupId) => ({ groupId, topics: [] })],
  ['DescribeGroups', 5, (groupId) => ({ groups: [groupId] })],
  ['ConsumerGroupDescribe', 1, (groupId) => ({ groupIds: [groupId] })],
  ['DeleteGroups', 2, (groupId) => ({ groupsNames: [groupId] })],
  ['ConsumerGroupHeartbeat', 1, (groupId) => joining(groupId, { subscribedTopicNames: ['mine'] })],
  [
    'LeaveGroup',
    5,
    (groupId) => ({ groupId, memberId: '', members: [{ memberId: '', groupInstanceId: 'static' }] }),
  ],
  [
    'JoinGroup',
    5,
    (groupId) => ({
      ...{
        groupId,
        memberId: '',
        sessionTimeoutMs: 10_000,
        rebalanceTimeoutMs: 1000,
        protocolType: 'consumer',
      },
      protocols: [{ name: 'range', metadata: Buffer.alloc(10) }],
    }),
  ],
];

for (const [api, version, requestOf] of ABOUT_GROUPS)
  test(`${api} is refused for a group of another topic, and not for a group of the token's own`, async (t) => {
    const { limited } = await start(t);
    const errorsFor = async (groupId) => errorsIn(await limited.ask(api, version, requestOf(groupId)));
    assert.deepEqual(await errorsFor('secret'), ['GROUP_AUTHORIZATION_FAILED']);
    assert.doesNotMatch(String(await errorsFor('mine')), /AUTHORIZATION/);
  });

const LISTINGS = [
  ['Metadata', 12, describing(null)],
  ['DescribeTopicPartitions', 0, { topics: [] }],
  ['ListConfigResources', 1, { resourceTypes: [] }],
  ['DescribeLogDirs', 4, { topics: null }],
  ['DescribeLogDirs', 3, { topics: ['mine', 'secret'].map((topic) => ({ topic, partitions: [0] })) }],
  ['ListGroups', 5, { statesFilter: [], typesFilter: [] }],
];

for (const [api, version, request] of LISTINGS)
  test(`${api} ${version} lists only what the token covers`, async (t) => {
    const { all, limited } = await start(t);
    const namesFor = async (client) =>
      textOf(await client.ask(api, version, request))
        .match(/mine|secret/g)
        .sort();
    assert.deepEqual(await namesFor(all), ['mine', 'secret']);
    assert.deepEqual(await namesFor(limited), ['mine']);
  });

test('a group without offsets belongs to the topics of its members', async (t) => {
  const { all, limited } = await start(t);
  await all.ask('ConsumerGroupHeartbeat', 1, joining('new', { subscribedTopicNames: ['secret'] }));
  const answer = await limited.ask(
    'ConsumerGroupHeartbeat',
    1,
    joining('new', { subscribedTopicNames: ['mine'] }),
  );
  assert.deepEqual(errorsIn(answer), ['GROUP_AUTHORIZATION_FAILED']);
});

test('a pattern for the coordinator needs a token for all topics', async (t) => {
  const { all, limited } = await start(t);
  const request = joining('new', { subscribedTopicRegex: '.*' });
  assert.match((await limited.ask('ConsumerGroupHeartbeat', 1, request)).errorMessage, /must name them/);
  assert.deepEqual(errorsIn(await all.ask('ConsumerGroupHeartbeat', 1, request)), []);
});

test('topics are created automatically only within the limits', async (t) => {
  const { all, limited } = await start(t);
  assert.deepEqual(await metadataOf(limited, 'mine-2', true), [0]);
  assert.equal(await metadataOf(limited, 'other', true), 'TOPIC_AUTHORIZATION_FAILED');
  assert.equal(await metadataOf(all, 'other'), 'UNKNOWN_TOPIC_OR_PARTITION');
});

test('every API is tried here, or is known to need no check', () => {
  const aboutTheCluster =
    'ApiVersions SaslHandshake SaslAuthenticate DescribeAcls DescribeCluster DescribeQuorum FindCoordinator InitProducerId ListPartitionReassignments';
  const forUnlimitedTokens = 'ElectLeaders AlterReplicaLogDirs';
  const forMembers = 'SyncGroup Heartbeat';
  const known = [aboutTheCluster, forUnlimitedTokens, forMembers].join(' ').split(' ');
  const tried = [...ABOUT_TOPICS, ...ABOUT_GROUPS, ...LISTINGS].map(([api]) => api);
  assert.deepEqual(
    Object.keys(APIS).filter((api) => ![...known, ...tried].includes(api)),
    [],
  );
});
