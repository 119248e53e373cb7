// What the sender concludes from a response of the loggers.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Lists } from '../../../../src/pod-logs/alerts/lists.ts';
import { Selection } from '../../../../src/pod-logs/alerts/selection.ts';
import { parseQuery } from '../../../../src/pod-logs/search/query/syntax.ts';

const row = (workload: string, more = {}) => ({
  ...{
    cluster: 'east',
    namespace: 'shop',
    workload,
    kind: 'crash',
    urgency: 'critical',
    problem: '',
    cause: 'no rates',
    query: `workload:=${workload}`,
  },
  ...more,
});
const namesOf = (rows) => rows.map(({ cluster, workload }) => `${cluster}/${workload}`);

/** `asked` has the options of each search. */
function setUp(trouble, found = {}, client = {}) {
  const asked = [];
  const standIn = {
    topics: async () => [{ name: 'pods' }],
    async searchTrouble(options) {
      asked.push(options);
      return { trouble, troubleCount: trouble.length, events: [], matches: 9, complete: true, ...found };
    },
    ...client,
  };
  const selection = new Selection({ query: 'namespace:=shop', topics: ['pods*'] });
  return { lists: new Lists(standIn, selection, 20, new AbortController().signal), asked };
}

test('a list is whole only if it is complete and has room for all ongoing problems', async () => {
  const ended = row('over', { ended: 1 });
  for (const [trouble, found, expected] of [
    [[row('cart'), ended], {}, { isWhole: true, isCut: false }],
    [[row('cart'), ended], { troubleCount: 5 }, { isWhole: true, isCut: false }],
    [
      [row('cart'), { ...row('mail'), kind: 'limited' }],
      { troubleCount: 5 },
      { isWhole: true, isCut: false },
    ],
    [[row('cart')], { troubleCount: 5 }, { isWhole: false, isCut: true }],
    [[row('cart')], { complete: false }, { isWhole: false, isCut: false }],
  ]) {
    const list = await setUp(trouble, found).lists.all();
    assert.partialDeepStrictEqual(list, expected);
    assert.deepEqual(namesOf(list.rows), ['east/cart']);
  }
});

test('a row that an incomplete list did not examine is only a suspect', async () => {
  const trouble = [row('cart'), row('web', { cause: undefined })];
  const { rows, suspects } = await setUp(trouble, { complete: false }).lists.all();
  assert.deepEqual([namesOf(rows), namesOf(suspects)], [['east/cart'], ['east/web']]);
});

test('an empty list counts only if the token can read a selected topic', async () => {
  assert.equal((await setUp([], { matches: 0 }).lists.all()).isWhole, true);
  const blind = setUp([], { matches: 0 }, { topics: async () => [{ name: 'orders' }] });
  await assert.rejects(blind.lists.all(), /no topic that the token can read/);
});

test('one search of the leader gives the list, with the cluster of each row', async () => {
  const { lists, asked } = setUp([row('cart')]);
  assert.equal((await lists.all()).rows[0].isOnlyCluster, true);
  assert.deepEqual(
    asked.map(({ linearizable, query }) => [linearizable, query]),
    [[true, '(namespace:=shop) AND (cluster:* OR NOT cluster:*)']],
  );
  const { rows } = await setUp([
    row('cart', { cluster: 'west' }),
    row('web', { cluster: undefined }),
  ]).lists.all();
  assert.deepEqual([namesOf(rows), rows[0].isOnlyCluster], [['west/cart', 'undefined/web'], undefined]);
});

test('without the names of the topics, a row still alerts, but its cause may be a remote one', async () => {
  const remotesOf = async (topics) => {
    const trouble = [row('cart'), row('web', { example: { topic: 'pods' } })];
    const { rows } = await setUp(trouble, { matches: 0, complete: false }, { topics }).lists.all();
    return rows.map(({ remote }) => remote);
  };
  assert.deepEqual(await remotesOf(() => Promise.reject(new Error('timeout'))), ['east', undefined]);
  assert.deepEqual(await remotesOf(async () => [{ name: 'remote-pods.east' }]), ['east', undefined]);
  assert.deepEqual(await remotesOf(async () => [{ name: 'remote-pods.west' }]), [undefined, undefined]);
});

test('a search that gets no response is given up', { timeout: 30_000 }, async (t) => {
  const awake = setInterval(() => {}, 1000);
  t.after(() => clearInterval(awake));
  const searchTrouble = ({ signal }) => once(signal, 'abort').then(() => signal.throwIfAborted());
  await assert.rejects(setUp([], {}, { searchTrouble }).lists.all(), { name: 'TimeoutError' });
});

test('a recheck is a valid query within the selection, whatever the names are', async () => {
  for (const workload of ['a', 'a'.repeat(253), 'a" OR (\\']) {
    const { lists, asked } = setUp([]);
    const wanted = Array.from({ length: 50 }, () => ({ namespace: 'n', workload }));
    const [, checked] = await lists.only(wanted);
    const [{ query }] = asked;
    assert.match(query, /^\(namespace:=shop\) AND /);
    assert.ok(checked.length > 0);
    assert.equal(query.split('pod:=').length - 1, checked.length);
    assert.equal(JSON.stringify(parseQuery(query)).includes(JSON.stringify(workload)), true);
  }
});

test('a list is reported as overdue after the timeout, and still arrives', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const response = Promise.withResolvers();
  const { lists } = setUp([], {}, { searchTrouble: () => response.promise });
  const onOverdue = t.mock.fn();
  const late = lists.all(onOverdue);
  t.mock.timers.tick(19);
  assert.equal(onOverdue.mock.callCount(), 0);
  t.mock.timers.tick(1);
  assert.equal(onOverdue.mock.callCount(), 1);
  response.resolve({ trouble: [row('cart')], troubleCount: 1, events: [], matches: 9, complete: true });
  assert.deepEqual(namesOf((await late).rows), ['east/cart']);
  await lists.all(onOverdue);
  t.mock.timers.tick(20);
  assert.equal(onOverdue.mock.callCount(), 1, 'a list in time is never overdue');
});
