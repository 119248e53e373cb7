// A search says up to which log time it reaches, and `storedUntil` makes later requests cover the same records.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertProblem, rowsOf, send, startApi } from '../../../support/api.ts';

async function start(t) {
  const { url, service, logger } = await startApi(t);
  logger.nowMs = Date.now() - 10_000;
  for (const name of ['app-a', 'app-b']) await service.topics.create(name);
  const add = async (topic, ...numbers) => {
    logger.nowMs += 10;
    const body = numbers.map((number) => `level=info msg=line n=${number}`).join('\n');
    assert.equal((await send(`${url}/api/v1/topics/${topic}/lines`, { body })).status, 200);
  };
  const get = (route, parameters, options) =>
    send(`${url}/api/v1/${route}?topic=app-*&${parameters}`, options);
  await add('app-a', 1, 2);
  await add('app-b', 3);
  const storedUntil = (await get('search', '')).headers['log-stored-until'];
  await add('app-a', 4);
  await service.topics.create('app-c');
  await add('app-c', 5);
  return { get, storedUntil };
}

const numbersIn = (rows) => rows.flatMap(({ value }) => (value ? Number(value.at(-1)) : []));

test('every page of rows leaves out the later records, in each order', async (t) => {
  const { get, storedUntil } = await start(t);
  for (const order of ['newest', 'oldest'])
    for (const sort of ['stored', 'time']) {
      const found = [];
      for (let next = `order=${order}&sort=${sort}`; next;) {
        const rows = rowsOf(await get('search', `storedUntil=${storedUntil}&limit=1&${next}`));
        found.push(...numbersIn(rows));
        next = rows.at(-1).end.cursor && `cursor=${rows.at(-1).end.cursor}`;
      }
      assert.deepEqual(found, order === 'newest' ? [3, 2, 1] : [1, 2, 3], `${order} by ${sort}`);
    }
});

test('a ranking and each aggregation leave them out, but only with the parameter', async (t) => {
  const { get, storedUntil } = await start(t);
  const ranking = await get('search', `highest=n&storedUntil=${storedUntil}`);
  assert.deepEqual(
    [numbersIn(rowsOf(ranking)), ranking.headers['log-stored-until']],
    [[3, 2, 1], storedUntil],
  );
  for (const [route, more] of Object.entries({
    counts: '',
    values: '&field=n',
    stats: '',
    fields: '',
    patterns: '',
  })) {
    const matches = async (parameters) =>
      JSON.parse((await get(`search/${route}`, parameters + more)).text).matches;
    assert.deepEqual([await matches(`storedUntil=${storedUntil}`), await matches('since=1h')], [3, 5], route);
  }
});

test('a wrong time and an event stream are refused', async (t) => {
  const { get, storedUntil } = await start(t);
  assertProblem(await get('search', 'storedUntil=soon'), 'invalid-request');
  assertProblem(
    await get('search', `storedUntil=${storedUntil}`, { headers: { accept: 'text/event-stream' } }),
    'invalid-request',
  );
});
