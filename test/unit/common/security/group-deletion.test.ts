// Who may delete a consumer group or its offsets, over HTTP and Kafka's protocol, with static tokens and with RBAC.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Tokens } from '../../../../src/common/security/index.ts';
import { errorNameOf } from '../../../../src/interfaces/kafka/errors.ts';
import { kafkaAs } from '../../../support/access-matrix.ts';
import { assertProblem, send, startApi } from '../../../support/api.ts';
import { servedLog } from '../../../support/kafka-log.ts';
import { RbacDouble } from '../../../support/rbac.ts';

const files = new Tokens([
  { token: 'reader', role: 'read' },
  { token: 'program', role: 'read', topics: ['orders'] },
  { token: 'program', role: 'produce', topics: ['orders'], groups: ['billing'] },
  { token: 'operator', role: 'operate' },
  { token: 'topic-operator', role: 'operate', topics: ['orders'] },
  { token: 'other-operator', role: 'operate', topics: ['other'] },
  { token: 'other-operator', role: 'read' },
  { token: 'named', role: 'read', groups: ['billing'] },
  { token: 'prefixed', role: 'read', topics: ['orders'], groups: ['bill*'] },
  { token: 'named-other', role: 'read', groups: ['shipping'] },
  { token: 'named-other', role: 'read', topics: ['orders'] },
  { token: 'named-without-topic', role: 'read', topics: ['other'], groups: ['billing'] },
]);
const rbac = new RbacDouble({
  'k-reader': ['read topics logs', 'get pods/log'],
  'k-operator': ['operate topics logs'],
  'k-topic-operator': ['operate topics logs orders'],
  'k-named': ['read topics logs orders', 'delete groups logs billing'],
  'k-all-groups': ['read topics logs orders', 'delete groups logs'],
  'k-named-other': ['read topics logs orders', 'delete groups logs shipping'],
  'k-named-without-topic': ['read topics logs other', 'delete groups logs billing'],
  'k-undecided': ['read topics logs orders', 'delete groups logs billing'],
});
const authorities = { tokens: () => files, reviews: rbac.reviews(() => ['orders', 'other']) };
const { kafka: logger, port } = await servedLog({ after }, authorities);
const { url, service } = await startApi(
  { after },
  { logger, access: { ...authorities, metricsNeedToken: true } },
);
for (const name of ['orders', 'other']) await service.topics.create(name);

const call = (token, method, path, body?) =>
  send(`${url}/api/v1/${path}`, {
    method,
    body,
    headers: { authorization: `Bearer ${token}`, ...(body && { 'content-type': 'application/json' }) },
  });
const DELETE_BIT = 1 << 6;
const MAY = [
  'operator',
  'topic-operator',
  'named',
  'prefixed',
  'k-operator',
  'k-topic-operator',
  'k-named',
  'k-all-groups',
];
const MAY_NOT = [
  'reader',
  'program',
  'other-operator',
  'named-other',
  'named-without-topic',
  'k-reader',
  'k-named-other',
  'k-named-without-topic',
];

for (const token of [...MAY, ...MAY_NOT])
  test(`${token} may ${MAY.includes(token) ? '' : 'not '}delete a group or its offsets`, async (t) => {
    const may = MAY.includes(token);
    const kafka = await kafkaAs({ host: '127.0.0.1', port }, token);
    t.after(() => kafka.close());
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0 }] }];
    const status = may ? 204 : 403;
    const error = may ? 'NONE' : 'GROUP_AUTHORIZATION_FAILED';
    for (const [expected, remove] of [
      [status, async () => (await call(token, 'DELETE', 'groups/billing')).status],
      [status, async () => (await call(token, 'DELETE', 'groups/billing/offsets/orders')).status],
      [
        error,
        async () =>
          errorNameOf(
            (await kafka.ask('DeleteGroups', 2, { groupsNames: ['billing'] })).results[0].errorCode,
          ),
      ],
      [
        error,
        async () =>
          errorNameOf((await kafka.ask('OffsetDelete', 0, { groupId: 'billing', topics })).errorCode),
      ],
    ]) {
      await service.groups.commit('billing', 'orders', 0);
      assert.deepEqual(
        [await remove(), await service.groups.offset('billing', 'orders')],
        [expected, may ? null : 0],
      );
    }
    await service.groups.commit('billing', 'orders', 0);
    const { groups } = await kafka.ask('DescribeGroups', 5, {
      groups: ['billing'],
      includeAuthorizedOperations: true,
    });
    assert.equal((groups[0].authorizedOperations & DELETE_BIT) !== 0, may);
  });

for (const token of ['program', 'k-reader'])
  test(`${token} still joins any group and commits`, async (t) => {
    const kafka = await kafkaAs({ host: '127.0.0.1', port }, token);
    t.after(() => kafka.close());
    const member = { groupId: `of-${token}`, memberId: 'member' };
    const joining = {
      ...member,
      memberEpoch: 0,
      rebalanceTimeoutMs: 1000,
      subscribedTopicNames: ['orders'],
      topicPartitions: [],
    };
    const { errorCode, memberEpoch } = await kafka.ask('ConsumerGroupHeartbeat', 1, joining);
    const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }];
    const topics = [{ name: 'orders', topicId: '', partitions }];
    await kafka.ask('OffsetCommit', 9, { ...member, generationIdOrMemberEpoch: memberEpoch, topics });
    await kafka.ask('ConsumerGroupHeartbeat', 1, { ...member, memberEpoch: -1 });
    assert.deepEqual([errorCode, await service.groups.offset(member.groupId, 'orders')], [0, 0]);
    assert.equal((await call(token, 'PUT', 'groups/new/offsets/orders', '{"offset":0}')).status, 204);
  });

test('a refusal says what is missing', async () => {
  await service.groups.commit('billing', 'orders', 0);
  assert.match((await call('reader', 'DELETE', 'groups/billing')).text, /lacks the role operate .*groups=/);
  assert.match(
    (await call('k-reader', 'DELETE', 'groups/billing')).text,
    /resources: \[groups\], resourceNames: \[billing\], verbs: \[delete\]\} in the namespace logs/,
  );
});

test('the right to delete groups is no right to operate', async () => {
  await service.groups.commit('billing', 'orders', 0);
  assert.equal((await call('k-all-groups', 'DELETE', 'groups/billing')).status, 204);
  assertProblem(await call('k-all-groups', 'DELETE', 'topics/orders'), 'forbidden');
});

test('a failed review is neither a permission nor a denial', async () => {
  await service.groups.commit('billing', 'orders', 0);
  rbac.authorizer = (rule) => assert.doesNotMatch(rule, /^delete/);
  assertProblem(await call('k-undecided', 'DELETE', 'groups/billing'), 'access-unavailable');
  assert.equal(await service.groups.offset('billing', 'orders'), 0);
});
