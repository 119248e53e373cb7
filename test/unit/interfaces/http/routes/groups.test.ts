import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  assertProblem,
  type RunningApi,
  rowsOf,
  send,
  startApi,
  startWithoutTimers,
  until,
} from '../../../../support/api.ts';
import { joining, refusalOf, WEEK_MS } from '../../../../support/groups.ts';
import { settle } from '../../../../support/log-fixture.ts';
import { appendTo } from '../../../../support/service.ts';

const JSON_TYPE = { 'content-type': 'application/json' };
const set = ({ url }: RunningApi, offset: unknown, path = 'billing/offsets/test') =>
  send(`${url}/api/v1/groups/${path}`, {
    method: 'PUT',
    body: JSON.stringify({ offset }),
    headers: JSON_TYPE,
  });
const forget = ({ url }: RunningApi, topic = 'test') =>
  send(`${url}/api/v1/groups/billing/offsets/${topic}`, { method: 'DELETE' });
const groupsOf = async ({ url }: RunningApi) => JSON.parse((await send(`${url}/api/v1/groups`)).text).groups;

test('offsets of groups are set, listed with their lag, and deleted', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b', 'c');
  assert.deepEqual(await groupsOf(api), []);
  assert.equal((await set(api, 1)).status, 204);
  const topics = [{ topic: 'test', offset: 1, end: 3, lag: 2 }];
  assert.deepEqual(await groupsOf(api), [{ id: 'billing', state: 'Empty', members: [], topics }]);
  assertProblem(await set(api, 4), 'offset-out-of-range');
  assertProblem(await set(api, '1'), 'invalid-offset');
  assertProblem(await set(api, 1, 'billing/offsets/none'), 'unknown-topic');
  assertProblem(await set(api, 1, `${'x'.repeat(250)}/offsets/test`), 'invalid-request');
  assert.equal((await forget(api)).status, 204);
  assert.deepEqual(await groupsOf(api), []);
  assertProblem(await forget(api), 'unknown-group');
});

test('the offsets of a group with members stay', async (t) => {
  const api = await startWithoutTimers(t);
  void refusalOf(api.service.groups.coordinator().join('billing', { ...joining(), instanceId: 'static' }));
  await settle();
  assertProblem(await set(api, 0), 'group-in-use');
  assertProblem(await forget(api), 'group-in-use');
  const [group] = await groupsOf(api);
  assert.equal(group.state, 'PreparingRebalance');
  assert.equal(group.members.length, 1);
});

test('readers continue where their group has acknowledged records', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b', 'c');
  const log = `${api.url}/api/v1/log?group=billing`;
  const read = async (more = '') => rowsOf(await send(log + more)).map(({ value }) => value);
  assert.deepEqual(await read('&limit=2'), ['a', 'b']);
  assert.deepEqual(await read('&offset=2'), ['c'], 'a new group begins at the offset');
  await set(api, 1);
  assert.deepEqual(await read('&offset=0'), ['b', 'c']);
  const firstEvent = async (headers: Record<string, string>): Promise<string> => {
    const stream = await fetch(log, { headers: { accept: 'text/event-stream', ...headers } });
    let text = '';
    for await (const chunk of stream.body ?? []) {
      text += Buffer.from(chunk).toString();
      if (text.includes('data: ')) break;
    }
    return /^id: (.*)$/m.exec(text)?.[1] ?? '';
  };
  assert.equal(await firstEvent({}), '1');
  assert.equal(
    await firstEvent({ 'last-event-id': '1' }),
    '2',
    'a stream that was cut resumes after its last event',
  );
  await api.logger.partition.deleteBelow(2);
  assertProblem(await send(log), 'offset-gone');
  api.logger.follow({ id: 'logger-1', api: 'http://127.0.0.1:1' });
  assert.equal((await send(log)).status, 307);
});

test('records that retention has deleted are no lag', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b', 'c', 'd');
  await set(api, 1);
  await api.logger.partition.deleteBelow(3);
  assert.deepEqual((await groupsOf(api))[0].topics, [{ topic: 'test', offset: 1, end: 4, lag: 1 }]);
});

const SUBSCRIBED = {
  ...joining(),
  protocols: [{ name: 'range', metadata: Buffer.from('\0\0\0\0\0\x01\0\x04test') }],
};
const BY_PATTERN = {
  ...joining(),
  epoch: 0,
  rackId: null,
  topicNames: null,
  topicRegex: 't.*',
  assignor: null,
  owned: [],
};

test('a group that has never committed lags by all records of its topics', async (t) => {
  const api = await startWithoutTimers(t);
  api.logger.fill('a', 'b', 'c');
  await api.logger.partition.deleteBelow(1);
  void refusalOf(api.service.groups.coordinator().join('classic', SUBSCRIBED));
  await api.service.groups.coordinator().consumerHeartbeat('consumer', BY_PATTERN);
  const topics = [{ topic: 'test', offset: 1, end: 3, lag: 2, committed: false }];
  assert.partialDeepStrictEqual(await groupsOf(api), [
    { id: 'consumer', topics },
    { id: 'classic', topics },
  ]);
});

test('a limit keeps the groups that lag most', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b', 'c', 'd', 'e');
  for (const offset of [4, 1, 5, 3, 0, 2]) await set(api, offset, `at-${offset}/offsets/test`);
  const { groups, total } = JSON.parse((await send(`${api.url}/api/v1/groups?limit=2`)).text);
  assert.deepEqual([groups.map(({ id }: { id: string }) => id), total], [['at-0', 'at-1'], 6]);
  assertProblem(await send(`${api.url}/api/v1/groups?limit=0`), 'invalid-request');
});

test('the list of many groups is whole, and looks up only the topics that they read', async (t) => {
  const api = await startApi(t);
  const offsets = [{ topic: 'test', offset: 0, leaderEpoch: -1, metadata: '' }];
  const ids = Array.from({ length: 3_000 }, (_, at) => `group-${at}`);
  await api.logger.command(...ids.map((group) => ({ commitOffsets: { group, offsets } })));
  await api.service.topics.create('unread');
  const unread = t.mock.getter(api.service.topics.named('unread').partition(0), 'offsets');
  assert.deepEqual(
    (await groupsOf(api)).map(({ id }: { id: string }) => id),
    ids,
  );
  assert.equal(unread.mock.callCount(), 0);
});

test('a group is deleted although it has no offset', async (t) => {
  const api = await startWithoutTimers(t);
  const coordinator = api.service.groups.coordinator();
  const remove = () => send(`${api.url}/api/v1/groups/billing`, { method: 'DELETE' });
  const { memberId } = await coordinator.consumerHeartbeat('billing', BY_PATTERN);
  assertProblem(await remove(), 'group-in-use');
  await coordinator.consumerHeartbeat('billing', { ...BY_PATTERN, memberId, epoch: -1 });
  assert.equal((await remove()).status, 204);
  assert.deepEqual(await groupsOf(api), []);
  assertProblem(await remove(), 'unknown-group');
});

const DAY_MS = WEEK_MS / 7;

test('a consumer that was stopped for eight days continues at its offset', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b', 'c');
  await set(api, 1);
  api.logger.nowMs += 8 * DAY_MS;
  await set(api, 0, 'other/offsets/test');
  const rows = rowsOf(await send(`${api.url}/api/v1/log?group=billing&offset=latest`));
  assert.deepEqual(
    rows.map(({ value }) => value),
    ['b', 'c'],
  );
});

test('an abandoned group has no lag metric and is listed last, until it is used again', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b', 'c');
  const measured = async () => (await api.service.groups.highestLags(5)).map(({ group }) => group);
  const listed = async () =>
    JSON.parse((await send(`${api.url}/api/v1/groups?limit=5`)).text).groups.map(({ id }) => id);
  await set(api, 0);
  api.logger.nowMs += 6 * DAY_MS;
  await set(api, 2, 'other/offsets/test');
  assert.deepEqual(await measured(), ['billing', 'other']);
  api.logger.nowMs += 2 * DAY_MS;
  assert.deepEqual([await measured(), await listed()], [['other'], ['other', 'billing']]);
  await set(api, 1);
  assert.deepEqual([await measured(), await listed()], Array(2).fill(['billing', 'other']));
});

test('a group that polls a quiet topic is not abandoned', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a');
  await set(api, 1);
  for (let day = 0; day < 10; day += 1) {
    api.logger.nowMs += DAY_MS;
    await set(api, 0, 'other/offsets/test');
    assert.deepEqual(rowsOf(await send(`${api.url}/api/v1/log?group=billing`)), [], `day ${day}`);
  }
  assert.equal(api.service.groups.coordinator().isAbandoned('billing'), false);
});

test('nor is one with an open event stream', async (t) => {
  const api = await startApi(t, { bounds: { heartbeatMs: 5 } });
  api.logger.fill('a');
  await set(api, 1);
  const headers = { accept: 'text/event-stream', 'last-event-id': '0' };
  const stream = await fetch(`${api.url}/api/v1/log?group=billing`, { headers });
  const { logger } = api;
  logger.nowMs += DAY_MS;
  await until(
    'the group is renewed',
    () => logger.log.tables.committed.groups.idleSinceMs('billing') === logger.nowMs,
  );
  await stream.body?.cancel();
});

test('a group that has taken its offset back begins at the given offset', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b');
  const offsets = [{ topic: 'test', offset: -1, leaderEpoch: -1, metadata: '' }];
  await api.logger.command({ commitOffsets: { group: 'billing', offsets } });
  const answer = await send(`${api.url}/api/v1/log?group=billing&offset=1`);
  assert.equal(answer.status, 200);
  assert.deepEqual(
    rowsOf(answer).map(({ value }) => value),
    ['b'],
  );
});

test('followers lead to the leader', async (t) => {
  const api = await startApi(t);
  api.logger.follow({ id: 'logger-1', api: 'http://127.0.0.1:1' });
  for (const answer of [await send(`${api.url}/api/v1/groups`), await set(api, 0), await forget(api)])
    assert.equal(answer.status, 307);
});

test('offsets and lag are by partition, and summed for the topic', async (t) => {
  const api = await startApi(t);
  await api.service.topics.create('orders', { partitions: 3 });
  for (const [index, values] of ['ab', 'cdef'].entries())
    await appendTo(
      api.service.topics.named('orders').partition(index),
      Array.from(values, (value) => ({ value: Buffer.from(value) })),
    );
  await set(api, 3, 'billing/offsets/orders?partition=1');
  await set(api, 0, 'billing/offsets/orders?partition=0');
  assertProblem(await set(api, 3, 'billing/offsets/orders?partition=0'), 'offset-out-of-range');
  assertProblem(await set(api, 0, 'billing/offsets/orders?partition=3'), 'unknown-partition');
  assertProblem(await set(api, 0, 'billing/offsets/orders?partition=-1'), 'invalid-request');
  const partitions = [
    { partition: 0, offset: 0, end: 2, lag: 2 },
    { partition: 1, offset: 3, end: 4, lag: 1 },
    { partition: 2, offset: 0, end: 0, lag: 0, committed: false },
  ];
  assert.deepEqual((await groupsOf(api))[0].topics, [
    { topic: 'orders', offset: 3, end: 6, lag: 3, partitions },
  ]);
  await send(`${api.url}/api/v1/groups/billing/offsets/orders?partition=0`, { method: 'DELETE' });
  assert.deepEqual((await groupsOf(api))[0].topics, [
    {
      topic: 'orders',
      offset: 3,
      end: 6,
      lag: 3,
      partitions: partitions.with(0, { ...partitions[0], committed: false }),
    },
  ]);
  assert.partialDeepStrictEqual(await api.service.groups.highestLags(1), [{ group: 'billing', lag: 3 }]);
  await forget(api, 'orders');
  assert.deepEqual(await groupsOf(api), []);
});
