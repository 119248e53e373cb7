// The worst cases of the routes and APIs of consumer groups: first the largest groups, then 10,000 groups, then as many as fit. The last
// case empties the table again.

import { SEGMENT_SIZE_BYTES } from '../../../src/common/limits.ts';
import { decodeResponse } from '../../../src/interfaces/kafka/wire/codec.ts';
import type { Api, Decoded, Encodable, Fields } from '../../../src/interfaces/kafka/wire/fields.ts';
import { APIS, type ApiName } from '../../../src/interfaces/kafka/wire/schema.ts';
import { GROUP_MEMBERS_MAX } from '../../../src/storage/groups/room.ts';
import { GROUP_PATTERNS_MAX } from '../../../src/storage/groups/subscriptions.ts';
import { frameOf, many, manyTopics, type Send, type Target, type WorstCase } from './target.ts';

const GROUPS = 10_000;
/** With those above, more than the table holds. */
const FURTHER_GROUPS = 100_000;
const CONNECTIONS = 200;
/** All groups read it. */
const SHARED_TOPIC = 'read-by-all';
const PROTOCOLS = many(32, (at) => ({ name: `protocol-${at}`, metadata: Buffer.alloc(40) }));

/** For requests that need an earlier response. */
export async function ask<Name extends ApiName>(
  target: Target,
  name: Name,
  version: number,
  body: Encodable<(typeof APIS)[Name]['request']>,
): Promise<Decoded<(typeof APIS)[Name]['response']>> {
  const api = APIS[name] as unknown as Api<Fields, Fields>;
  let response: unknown;
  const outcome = await target.rawKafka(frameOf(name, version, body), 1, (frame) => {
    response = decodeResponse(api, version, frame).response;
    return 'answered';
  })();
  if (response === undefined) throw new Error(`${name}: ${outcome}`);
  return response as Decoded<(typeof APIS)[Name]['response']>;
}

export const commitOf = (groupId: string, topics: readonly string[], committedMetadata = '') => ({
  groupId,
  memberId: '',
  topics: topics.map((name) => ({
    name,
    topicId: '',
    partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata }],
  })),
});

async function createGroups(
  target: Target,
  ids: readonly string[],
  topicsOf: (at: number) => readonly string[],
): Promise<void> {
  const frames = ids.map((id, at) => frameOf('OffsetCommit', 8, commitOf(id, topicsOf(at))));
  await Promise.all(
    many(CONNECTIONS, (connection) => {
      const own = frames.filter((_, at) => at % CONNECTIONS === connection);
      return target.rawKafka(Buffer.concat(own), own.length, () => 'answered')();
    }),
  );
}

const manyGroups = (target: Target): Promise<string[]> =>
  target.once('groups', async () => {
    const topics = await manyTopics(target);
    await target.json('PUT', `/api/v1/topics/${SHARED_TOPIC}`);
    const ids = many(GROUPS, (at) => `g${at}`);
    await createGroups(target, ids, (at) => [SHARED_TOPIC, topics[at % topics.length] as string]);
    return ids;
  });

const fullTable = (target: Target): Promise<void> =>
  target.once('full table', async () => {
    await manyGroups(target);
    await createGroups(
      target,
      many(FURTHER_GROUPS, (at) => `f${at}`),
      () => [SHARED_TOPIC],
    );
  });

/** Static members stay although they do not take part in a rebalance. */
const joinOf = (instance: number) => ({
  groupId: 'classic',
  sessionTimeoutMs: 30 * 60_000,
  rebalanceTimeoutMs: 1_000,
  memberId: '',
  groupInstanceId: String(instance),
  protocolType: 'consumer',
  protocols: PROTOCOLS,
});

const classicGroup = (target: Target): Promise<void> =>
  target.once('classic group', async () => {
    for (let first = 1; first < GROUP_MEMBERS_MAX; first += CONNECTIONS) {
      const count = Math.min(CONNECTIONS, GROUP_MEMBERS_MAX - first);
      await Promise.all(many(count, (at) => ask(target, 'JoinGroup', 5, joinOf(first + at))));
    }
  });

export const consumerOf = (groupId: string, memberId: string, subscription: object) => ({
  groupId,
  memberId,
  memberEpoch: 0,
  rebalanceTimeoutMs: 60_000,
  topicPartitions: [],
  ...subscription,
});

/** Its members send no heartbeats, so each case has them join again. */
async function consumerGroup(target: Target): Promise<string[]> {
  const topics = await manyTopics(target);
  const subscriptions = [
    ...many(GROUP_PATTERNS_MAX, (at) => ({ subscribedTopicRegex: `topic.*|${at}` })),
    ...many(100, (at) => ({ subscribedTopicNames: topics.slice(at) })),
  ];
  await Promise.all(
    subscriptions.map((one, at) =>
      ask(target, 'ConsumerGroupHeartbeat', 1, consumerOf('consumer', `m${at}`, one)),
    ),
  );
  return topics;
}

export const inOrder =
  (...sends: readonly Send[]): Send =>
  async () => {
    const outcomes: string[] = [];
    for (const send of sends) outcomes.push(await send());
    return outcomes.join('+');
  };

type Case = Omit<WorstCase, 'hasOneSize'>;

const LARGE_GROUPS: readonly Case[] = [
  {
    name: 'groups-rebalance',
    covers: ['JoinGroup', 'SyncGroup', 'Heartbeat'],
    expects: 'NONE+NONE',
    async prepare(target) {
      await classicGroup(target);
      return async () => {
        const { memberId, generationId, members } = await ask(target, 'JoinGroup', 5, joinOf(0));
        const identity = { groupId: 'classic', memberId, generationId, groupInstanceId: '0' };
        const assignments = members.map((member) => ({
          memberId: member.memberId,
          assignment: Buffer.alloc(70),
        }));
        return inOrder(
          target.kafka('SyncGroup', 3, { ...identity, assignments }),
          target.kafka('Heartbeat', 3, identity),
        )();
      };
    },
  },
  {
    name: 'groups-leave',
    covers: ['LeaveGroup'],
    expects: 'UNKNOWN_MEMBER_ID',
    async prepare(target) {
      await classicGroup(target);
      const members = many(GROUPS, (at) => ({ memberId: '', groupInstanceId: `x${at}` }));
      return target.kafka('LeaveGroup', 4, { groupId: 'classic', memberId: '', members });
    },
  },
  {
    name: 'groups-assign',
    covers: ['ConsumerGroupHeartbeat'],
    expects: 'NONE+NONE',
    async prepare(target) {
      const subscribedTopicNames = [...(await consumerGroup(target)), ...many(9_000, (at) => `n${at}`)];
      const joining = consumerOf('consumer', 'last', { subscribedTopicNames });
      const leaving = { groupId: 'consumer', memberId: 'last', memberEpoch: -1 };
      return inOrder(...[joining, leaving].map((one) => target.kafka('ConsumerGroupHeartbeat', 1, one)));
    },
  },
  {
    name: 'groups-describe-consumer',
    covers: ['ConsumerGroupDescribe'],
    expects: 'large',
    async prepare(target) {
      await consumerGroup(target);
      const groupIds = ['consumer', ...many(GROUPS - 1, (at) => `x${at}`)];
      return target.kafka('ConsumerGroupDescribe', 1, { groupIds, includeAuthorizedOperations: false });
    },
  },
  {
    name: 'groups-pattern',
    covers: ['ConsumerGroupHeartbeat'],
    expects: 'NONE',
    async prepare(target) {
      await manyTopics(target);
      await target.json('PUT', `/api/v1/topics/${'x'.repeat(249)}`);
      // Each copy is a further state for every character of a name.
      const subscribedTopicRegex = `(${'.*'.repeat(120)}){7}!`;
      return () =>
        target.kafka(
          'ConsumerGroupHeartbeat',
          1,
          consumerOf(crypto.randomUUID(), 'm', { subscribedTopicRegex }),
        )();
    },
  },
  {
    name: 'groups-commit',
    covers: ['OffsetCommit', 'OffsetDelete'],
    expects: 'NONE+NONE',
    async prepare(target) {
      const commit = commitOf('wide', await manyTopics(target), 'x'.repeat(200));
      return inOrder(target.kafka('OffsetCommit', 8, commit), target.kafka('OffsetDelete', 0, commit));
    },
  },
  {
    name: 'groups-delete',
    covers: ['DeleteGroups'],
    expects: 'NONE',
    async prepare(target) {
      const groupsNames = many(GROUPS, (at) => `d${at}`);
      const topics = await manyTopics(target);
      await createGroups(target, groupsNames, () => topics.slice(0, 1));
      return target.kafka('DeleteGroups', 2, { groupsNames });
    },
  },
];

const OFFSET_ROUTE = '/api/v1/groups/{group}/offsets/{topic}';

const MANY_GROUPS: readonly Case[] = [
  {
    name: 'groups-offset',
    covers: [`PUT ${OFFSET_ROUTE}`, `DELETE ${OFFSET_ROUTE}`, 'DELETE /api/v1/groups/{group}'],
    expects: '204+204+204+204',
    async prepare(target) {
      await manyGroups(target);
      const path = `/api/v1/groups/one/offsets/${SHARED_TOPIC}`;
      const put = target.http('PUT', path, {
        body: '{"offset":0}',
        headers: { 'content-type': 'application/json' },
      });
      return inOrder(put, target.http('DELETE', path), put, target.http('DELETE', '/api/v1/groups/one'));
    },
  },
  {
    name: 'groups-describe',
    covers: ['DescribeGroups'],
    expects: 'NONE',
    async prepare(target) {
      const groups = ['classic', ...(await manyGroups(target)).slice(1)];
      return target.kafka('DescribeGroups', 5, { groups, includeAuthorizedOperations: false });
    },
  },
  {
    name: 'groups-fetch',
    covers: ['OffsetFetch'],
    expects: 'NONE',
    async prepare(target) {
      const groups = (await manyGroups(target)).map((groupId) => ({ groupId, topics: null }));
      return target.kafka('OffsetFetch', 8, { groupId: '', topics: [], groups });
    },
  },
];

/** What costs more with every group. */
function ofAllGroups(prefix: string, fill: (target: Target) => Promise<unknown>): readonly Case[] {
  const one = (
    name: string,
    covers: readonly string[],
    expects: string,
    send: (target: Target) => Send,
  ): Case => ({
    name: `${prefix}-${name}`,
    covers,
    expects,
    prepare: (target) => fill(target).then(() => send(target)),
  });
  const body = Buffer.alloc(512 * 1024, 'x');
  return [
    one('list', ['GET /api/v1/groups'], '200', (target) => target.http('GET', '/api/v1/groups')),
    one('page', ['GET /api/v1/groups'], '200', (target) => target.http('GET', '/api/v1/groups?limit=100')),
    one('metrics', ['GET /metrics'], '200', (target) => target.http('GET', '/metrics')),
    one('kafka-list', ['ListGroups'], prefix === 'groups' ? 'NONE' : 'large', (target) =>
      target.kafka('ListGroups', 5, { statesFilter: [], typesFilter: [] }),
    ),
    {
      ...one('snapshot', [], '200', (target) => async () => {
        let outcome = '';
        for (let sent = 0; sent <= SEGMENT_SIZE_BYTES; sent += body.length)
          outcome = await target.http('POST', '/api/v1/log', {
            body,
            headers: { 'content-type': 'text/plain' },
          })();
        return outcome;
      }),
      crowd: 1,
    },
  ];
}

const TOPIC_DELETION: Case = {
  name: 'groups-full-delete-topic',
  covers: ['DELETE /api/v1/topics/{topic}'],
  expects: '204',
  async prepare(target) {
    await fullTable(target);
    return target.http('DELETE', `/api/v1/topics/${SHARED_TOPIC}`);
  },
};

export const GROUP_CASES: readonly WorstCase[] = [
  ...LARGE_GROUPS,
  ...MANY_GROUPS,
  ...ofAllGroups('groups', manyGroups),
  ...ofAllGroups('groups-full', fullTable),
  TOPIC_DELETION,
].map((one) => ({ ...one, hasOneSize: true }));
