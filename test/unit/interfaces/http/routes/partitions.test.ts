// Requests that name no partition, over HTTP and through the client.
import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { LogClient, Producer } from '../../../../../src/client/index.ts';
import { assertProblem, open, send, startApi, until } from '../../../../support/api.ts';

const JSON_BODY = { 'content-type': 'application/json' };
const EVENTS = { accept: 'text/event-stream' };
const REQUIRED = { code: 'partition-required' };

/** The topic `users` has one record, in partition 0. */
async function usersWith(t: TestContext, partitions: number) {
  const api = await startApi(t, { bounds: { heartbeatMs: 20 } });
  const client = new LogClient({ target: api.url, topic: 'users' });
  t.after(() => client.close());
  await client.createTopic('users', { partitions });
  const url = `${api.url}/api/v1/topics/users`;
  const post = (records: unknown[], query = '', headers = {}) =>
    send(`${url}/log${query}`, {
      method: 'POST',
      headers: { ...JSON_BODY, ...headers },
      body: JSON.stringify(records),
    });
  await post(['first']);
  return {
    api,
    client,
    url,
    post,
    grow: () => client.alterTopic('users', { partitions: partitions + 1 }),
    commits: async () => (await client.topic('users')).partitions.map(({ commit }) => commit),
  };
}

const REQUESTS = [
  ['GET', 'topics/users/log?offset=0'],
  ['GET', 'topics/users/log?group=billing'],
  ['GET', 'topics/users/offsets?timestamp=0'],
  ['GET', 'topics/users/offsets?createTime=0'],
  ['GET', 'topics/users/search/context?offset=0'],
  ['GET', 'search/context?topic=users&offset=0'],
  ['PUT', 'groups/billing/offsets/users?', '{"offset":1}'],
  ['DELETE', 'topics/users/records?below=1'],
];

test('a request about offsets needs a partition only if the topic has several', async (t) => {
  const [one, several] = [await usersWith(t, 1), await usersWith(t, 3)];
  for (const [method, path, body] of REQUESTS) {
    const ask = ({ api }, more = '') =>
      send(`${api.url}/api/v1/${path}${more}`, { method, body, headers: body ? JSON_BODY : {} });
    assertProblem(await ask(several), 'partition-required');
    for (const answer of [await ask(several, '&partition=0'), await ask(one)])
      assert.equal(answer.status, method === 'PUT' ? 204 : 200, `${path}: ${answer.text}`);
  }
  assertProblem(await send(`${several.url}/log`, { headers: EVENTS }), 'partition-required');
});

test('an append needs a partition only if a record has a key', async (t) => {
  const { post, url, commits } = await usersWith(t, 2);
  assertProblem(await post(['no key', { key: 'ada', value: null }]), 'partition-required');
  assertProblem(await post([{ key: '', value: 'a' }]), 'partition-required');
  assert.deepEqual(await commits(), [1, 0]);
  await post([{ value: 'a', headers: [{ key: 'unit', value: 'kWh' }] }]);
  await send(`${url}/lines`, { method: 'POST', headers: { 'content-type': 'text/plain' }, body: 'a line\n' });
  for (const partition of [0, 1]) await post([{ key: 'ada', value: 'a' }], `?partition=${partition}`);
  assert.deepEqual(await commits(), [4, 1]);
});

test('a keyed append that was stored before its topic gained a partition can be repeated', async (t) => {
  const { post, grow, commits } = await usersWith(t, 1);
  const append = (sequence: string) =>
    post([{ key: 'ada', value: 'a' }], '', {
      'producer-id': '7',
      'producer-epoch': '0',
      'producer-seq': sequence,
    });
  const first = await append('0');
  await grow();
  assert.deepEqual([first.status, (await append('0')).text], [200, first.text]);
  assertProblem(await append('1'), 'partition-required');
  assert.deepEqual(await commits(), [2, 0]);
});

test('when a topic gains a partition, only the readers that named none are ended', async (t) => {
  const { api, url, grow, post } = await usersWith(t, 1);
  const waits = t.mock.method(api.service.topics.named('users').partition(0), 'waitForCommit');
  const poll = send(`${url}/log?offset=1&wait=30s`);
  await until('the poll waits', () => waits.mock.callCount() > 0);
  const unnamed = await open(`${url}/log?offset=1`, { headers: EVENTS });
  const named = await open(`${url}/log?offset=1&partition=0`, { headers: EVENTS });
  await grow();
  assert.match(await text(unnamed), /event: problem\ndata: .*"partition-required"/);
  await post(['second']);
  assertProblem(await poll, 'partition-required');
  let events = '';
  for await (const chunk of named) {
    events += chunk;
    if (events.includes('second')) break;
  }
  assert.match(events, /second/);
});

test('the client names partition 0 only if its caller does', async (t) => {
  const { api, client, grow, commits } = await usersWith(t, 1);
  await using unnamed = new Producer({ target: api.url, topic: 'users' });
  await using named = new Producer({ target: api.url, topic: 'users', partition: 0 });
  const keyed = { key: 'ada', value: 'a' };
  const records = client.follow();
  assert.equal((await records.next()).value.value, 'first');
  await unnamed.send(keyed);
  await grow();

  await assert.rejects(records.next(), REQUIRED);
  await assert.rejects(client.offsetAt(0), REQUIRED);
  await assert.rejects(client.deleteRecords('users', 1), REQUIRED);
  await assert.rejects(client.setGroupOffset('billing', 'users', 1), REQUIRED);
  await assert.rejects(unnamed.send(keyed), { ...REQUIRED, outcome: 'refused' });
  assert.equal((await unnamed.resume()).lastOffset, 1);
  await unnamed.send('no key');
  await named.send(keyed);
  assert.deepEqual(await commits(), [4, 0]);
  assert.equal((await client.read({ partition: 0 })).records.length, 4);
  assert.equal((await named.client.read()).records.length, 4);
});
