// The routes for several topics, the order by time, context and statistics. test/unit/pod-logs/search compares the results with a naive scan.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { Tokens } from '../../../../src/common/security/index.ts';
import { assertProblem, open, rowsOf, send, startApi, until } from '../../../support/api.ts';
import { TestLogger } from '../../../support/test-logger.ts';

const NOON_MS = Date.UTC(2023, 0, 31, 12);
const lineOf = (second, service, msg, more = {}) =>
  JSON.stringify({ level: 'info', time: NOON_MS + 1000 * second, service, msg, ...more });
const GRANTS = [
  { token: 'writer', role: 'produce' },
  { token: 'all', role: 'read' },
  { token: 'shop', role: 'read', topics: ['shop-*'] },
];

const ends = [];
let tokens = new Tokens(GRANTS);
let logger: TestLogger;
let root: string;
const as = (token) => ({ authorization: `Bearer ${token}` });
const get = (path, token = 'all') => send(`${root}/${path}`, { headers: as(token) });
const json = async (path, token?) => JSON.parse((await get(path, token)).text);
async function write(topic, ...lines) {
  await logger.service.topics.create(topic);
  assert.equal(
    (await send(`${root}/topics/${topic}/lines`, { body: lines.join('\n'), headers: as('writer') })).status,
    200,
  );
}
async function search(path, token?) {
  const rows = rowsOf(await get(path, token));
  const { end } = rows.pop();
  return { rows, messages: rows.map(({ message }) => message), end };
}
const start = async (bounds) => {
  const access = { tokens: () => tokens, metricsNeedToken: false };
  return `${(await startApi({ after: (end) => ends.push(end) }, { logger, access, bounds })).url}/api/v1`;
};

before(async () => {
  logger = Object.assign(await TestLogger.open(), { nowMs: NOON_MS + 60_000 });
  root = await start({ searchPauseMs: 5 });
  await write(
    'shop-web',
    lineOf(3, 'web', 'answered', { trace: 't1', took: '2s' }),
    lineOf(0, 'web', 'received', { trace: 't1', took: '10ms' }),
  );
  await write(
    'shop-db',
    lineOf(1, 'db', 'Query timed out', { trace: 't1', took: '1.5s' }),
    '\tat run',
    lineOf(1, 'cache', 'miss'),
    lineOf(2, 'db', 'retried'),
  );
  await write('secret', lineOf(2, 'vault', 'unsealed', { trace: 't1' }));
});
after(() => Promise.all(ends.map((end) => end())));

describe('several topics', () => {
  it('are searched by time, page by page, and each row names its topic', async () => {
    const first = await search(
      'search?topic=shop-web&topic=shop-db,secret&q=t1&sort=time&order=oldest&limit=2',
    );
    const rest = await search(`search?topic=secret,shop-db,shop-web&q=t1&cursor=${first.end.cursor}`);
    assert.deepEqual(
      [...first.rows, ...rest.rows].map(({ topic, message }) => `${topic} ${message}`),
      ['shop-web received', 'shop-db Query timed out', 'secret unsealed', 'shop-web answered'],
    );
    assert.deepEqual([first.end.reason, rest.end.reason], ['limit', 'complete']);
    for (const path of [
      'search?topic=*',
      'topics/shop-db/search?',
      'search?topic=secret,shop-db,shop-web&sort=stored',
    ])
      assertProblem(await get(`${path}&cursor=${first.end.cursor}`), 'invalid-request');
  });

  it('are limited to those of the token, on every route', async () => {
    for (const route of [
      '?',
      '/counts?by=service',
      '/values?field=service',
      '/stats?by=service',
      '/fields?',
    ]) {
      assert.match((await get(`search${route}&topic=*`)).text, /vault/);
      const limited = await get(`search${route}&topic=*`, 'shop');
      assert.match(limited.text, /cache/);
      assert.doesNotMatch(limited.text, /vault/);
      assert.doesNotMatch((await get(`search${route}&topic=sec*`, 'shop')).text, /vault|forbidden/);
    }
    for (const route of ['?', '/counts?', '/values?field=a', '/stats?', '/fields?', '/context?offset=0'])
      for (const path of [
        `search${route}`,
        `search${route}&topic=secret`,
        `search${route}&topic=shop-db,unknown`,
        `topics/secret/search${route}`,
        `topics/secret/search${route}&topic=shop-db`,
      ])
        assertProblem(await get(path, 'shop'), 'forbidden');
  });

  it('are followed live, with those that are created later, until the token loses one', async (t) => {
    t.after(() => {
      tokens = new Tokens(GRANTS);
    });
    const { end } = await search('search?topic=*&sort=time', 'shop');
    const response = await open(`${root}/search?topic=*&cursor=${end.follow}`, {
      headers: { ...as('shop'), accept: 'text/event-stream' },
    });
    let text = '';
    response.on('data', (chunk) => (text += chunk));
    await write('other', 'hidden');
    await write('shop-new', 'fresh');
    await until('the event', () => text.includes('fresh'));
    tokens = new Tokens(GRANTS.with(2, { token: 'shop', role: 'read', topics: ['shop-db'] }));
    await write('shop-new', 'lost');
    await until('the end', () => text.includes('event: problem'));
    assert.deepEqual(text.match(/"topic":"[\w-]+"/g), ['"topic":"shop-new"']);
  });
});

it('a search by time that runs out of time says that it is partial', async () => {
  const answer = await send(`${await start({ searchMs: 0 })}/topics/shop-db/search?sort=time`, {
    headers: as('all'),
  });
  assert.partialDeepStrictEqual(rowsOf(answer).at(-1).end, {
    complete: false,
    reason: 'timeout',
    partial: true,
  });
});

it('context has the lines of the source from top to bottom, and says if time ran out', async () => {
  // By default, context gets only a few seconds.
  const path = 'topics/shop-db/search/context?offset=1&timeout=30s';
  assert.partialDeepStrictEqual(await search(path), {
    messages: ['Query timed out', '\tat run', 'retried'],
    end: { source: [{ name: 'service', value: 'db' }], complete: true },
  });
  assert.deepEqual((await search(`${path}&same=&before=0&after=1`)).messages, ['\tat run', 'miss']);
  assert.partialDeepStrictEqual(await search(path.replace('30s', '0')), {
    messages: ['\tat run'],
    end: { complete: false },
  });
  assertProblem(await get('topics/shop-db/search/context?offset=4'), 'offset-out-of-range');
  assertProblem(await get(`${path}&partition=1`), 'unknown-partition');
});

it('rows have the highlights of their query', async () => {
  const [row] = (await search('topics/shop-db/search?q=query+took:>1s&highlight=true&fields=true')).rows;
  assert.deepEqual(row.highlights, [[0, 5]]);
  assert.deepEqual(
    row.fields.filter(({ highlights }) => highlights).map(({ name }) => name),
    ['msg', 'took'],
  );
});

it('statistics measure durations by group, and a sample is marked as incomplete', async () => {
  assert.partialDeepStrictEqual(
    await json('search/stats?topic=shop-*&q=t1&field=took&by=service&by=trace&sort=p50&percentiles=50'),
    {
      unit: 'ms',
      groups: [
        { by: ['db', 't1'], count: 1, percentiles: { 50: 1500 } },
        { by: ['web', 't1'], count: 2, sum: 2010, percentiles: { 50: 10 } },
      ],
      exact: true,
      complete: true,
    },
  );
  assert.partialDeepStrictEqual(await json('topics/shop-db/search/fields?sample=2'), {
    matches: 2,
    complete: false,
  });
});

it('wrong parameters are named', async () => {
  for (const [path, detail] of [
    ['search?topic=', /topic is ""/],
    ['search?topic=a*b', /topic is "a\*b"/],
    ['topics/secret/search?topic=secret', /the path already names a topic/],
    ['search?sort=name', /stored or time/],
    ['search/context', /offset/],
    ['search/context?offset=0&topic=shop-*', /one topic/],
    ['search/context?offset=0&before=501', /before/],
    ['search/counts?by=a,b', /one field/],
    ['search/counts?by=a&limit=100&buckets=1000', /lower one/],
    ['search/stats?by=a,b,c,d,e,f', /more than 5/],
    ['search/stats?field=a&percentiles=101', /percentiles/],
    ['search/stats?field=a&sort=median', /p95/],
    ['search/stats?sort=max', /require the parameter "field"/],
    ['search/patterns?sort=sum', /count or bytes/],
    ['search/patterns?sort=bytes&since=1h&compare=1h', /cannot be combined/],
    ['search/changes?sort=bytes', /sort/],
    ['search/fields?sample=0', /sample/],
  ])
    assert.match(assertProblem(await get(path), 'invalid-request').detail, detail);
  assertProblem(await get('search?topic=shop-db,unknown'), 'unknown-topic');
});

describe('patterns', () => {
  it('name their example and what has changed, and their query finds their lines', async () => {
    const since = NOON_MS + 2000;
    const found = await json(
      `search/patterns?topic=shop-*&since=${since}&until=${since + 2000}&compare=previous&buckets=2`,
    );
    assert.deepEqual(found.compared, { since: NOON_MS, until: since, matches: 3 });
    assert.deepEqual(found.patterns[0], {
      pattern: 'answered',
      query: '_pattern:"answered"',
      count: 1,
      level: 'info',
      trend: [0, 1],
      example: {
        topic: 'shop-web',
        partition: 0,
        offset: 0,
        time: NOON_MS + 3000,
        line: lineOf(3, 'web', 'answered', { trace: 't1', took: '2s' }),
      },
      before: 0,
      change: 'new',
    });
    const { messages } = await search(`search?topic=shop-*&q=${encodeURIComponent(found.patterns[0].query)}`);
    assert.deepEqual(messages, ['answered']);
    assert.equal(
      (await json(`search/patterns?since=${since}&compare=1h&limit=1000`)).compared.since,
      since - 3_600_000,
    );
  });

  it('refuse a comparison without a period, and too many points', async () => {
    for (const wrong of [
      'compare=previous',
      'since=1h&compare=yes',
      'since=1h&compare=0s',
      'limit=1000&buckets=11',
    ])
      assertProblem(await get(`search/patterns?${wrong}`), 'invalid-request');
  });
});

it('an empty answer has hints on every route, and a correct query has none', async () => {
  const hints = [
    {
      code: 'unknown-field',
      detail: 'No record has the field trcae. Did you mean trace?',
      query: 'trace:t1',
    },
  ];
  const asked = 'topic=shop-*&q=trcae:t1';
  for (const sort of ['stored', 'time'])
    assert.deepEqual((await search(`search?${asked}&sort=${sort}`)).end.hints, hints);
  for (const route of ['counts?', 'values?field=a&', 'stats?', 'fields?', 'patterns?'])
    assert.deepEqual((await json(`search/${route}${asked}`)).hints, hints, route);
  for (const other of ['topic=shop-*&q=trace:t9+OR+miss', 'topic=shop-*&q=trace:t1&since=1m']) {
    assert.equal((await search(`search?${other}`)).end.hints, undefined);
    assert.equal((await json(`search/counts?${other}`)).hints, undefined);
  }
});

it('an answer says so if level:error has left out fatal lines of its query and period', async () => {
  await write(
    'crashes',
    lineOf(1, 'web', 'refused', { level: 'error' }),
    lineOf(5, 'web', 'died', { level: 'fatal' }),
  );
  const hintsOf = async (q, more = '') => {
    const parameters = `topic=crashes&q=${encodeURIComponent(q)}${more}`;
    const { hints } = (await search(`search?sort=time&${parameters}`)).end;
    assert.deepEqual((await json(`search/counts?${parameters}`)).hints, hints);
    return hints?.map(({ code, query }) => `${code} ${query}`).join();
  };
  assert.equal(await hintsOf('level:error AND service:web'), 'higher-level level:>=error AND service:web');
  assert.equal(await hintsOf('levle:error'), 'unknown-field level:error');
  assert.equal(await hintsOf('died level:ERROR'), 'higher-level died level:>=error');
  assert.equal(await hintsOf('level:(error OR warn)'), 'higher-level level:(error OR fatal OR warn)');
  for (const q of [
    'level:>=error',
    'level:error refused',
    'level:error OR level:fatal',
    'NOT level:error',
    'level:="error"',
  ])
    assert.equal(await hintsOf(q), undefined, q);
  assert.equal(await hintsOf('level:error', `&until=${NOON_MS + 3000}`), undefined);
});
