// Searches of real loggers: each indexes the lines that the leader got, and all give the same answers through failures.

import assert from 'node:assert/strict';
import { existsSync, globSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { test } from 'node:test';
import { LogClient } from '../../../src/client/index.ts';
import { BOUNDS } from '../../../src/interfaces/http/bounds.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();
const TOPIC = 'lines';
/** Each of their batches is enough for a block of the index, also the last one. */
const LINES = 6900;
const QUERY = 'level:error AND service:checkout';
const SERVICES = ['checkout', 'checkout-v2', 'cart'];

const lineOf = (n) =>
  JSON.stringify({
    level: n % 2 === 0 ? 50 : 30,
    name: SERVICES[n % 3],
    msg: `line ${n}`,
    pad: 'x '.repeat(30),
  });
const numbers = (from, count) => Array.from({ length: count }, (_, at) => from + at);
const matches = (from, count) =>
  numbers(from, count)
    .filter((n) => n % 6 === 0)
    .map((n) => `line ${n}`);
const indexFiles = ({ dataDir }) => globSync(`${dataDir}/search/*/*/*`);

async function ship({ api }, from, count) {
  const response = await fetch(`${api}/api/v1/topics/${TOPIC}/lines`, {
    method: 'POST',
    body: numbers(from, count).map(lineOf).join('\n'),
  });
  assert.equal(response.status, 200, await response.text());
}

async function found(target, options = {}) {
  await using client = new LogClient({ target, topic: TOPIC });
  const pages = await Array.fromAsync(
    client.search({ query: QUERY, limit: Number.POSITIVE_INFINITY, ...options }),
  );
  return { ...pages.at(-1), messages: pages.flatMap(({ records }) => records.map(({ message }) => message)) };
}

test('a cluster is searched', { timeout: 180_000 }, async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  await using client = new LogClient({ target: loggers.apis, topic: TOPIC });
  await client.createTopic(TOPIC);
  const leader = await loggers.inSync();
  const [follower, other] = loggers.others(leader);
  const newestFirst = matches(0, LINES).reverse();

  await t.test('without lines and searches there is no index', () => {
    for (const { dataDir } of loggers.all) assert.ok(!existsSync(`${dataDir}/search`));
  });

  await t.test('every logger indexes lines before anybody searches, and counts from that', async () => {
    await ship(follower, 0, LINES);
    await eventually('every logger has an index', () =>
      loggers.all.every((logger) => indexFiles(logger).length > 0),
    );
    await using counter = new LogClient({ target: other.api, topic: TOPIC });
    // A file of the index exists before it is complete.
    await eventually('the logger finds them', async () => {
      const { matches, readBytes } = await counter.searchCounts({ query: QUERY, since: '10m' });
      return matches === LINES / 6 && readBytes === 0;
    });
    const { values } = await counter.searchValues('service', { query: 'error', limit: 1 });
    assert.deepEqual(values, [{ value: 'cart', count: LINES / 6 }]);
  });

  await t.test('a wrong query is refused at once', () =>
    assert.rejects(
      found(follower.api, { query: 'a AND' }),
      (error) => error.code === 'invalid-query' && error.extra.position === 5,
    ),
  );

  await t.test('a mistaken query gets a hint, and a flood is one pattern', async () => {
    const { hints } = await found(follower.api, { query: 'servcie:cart' });
    assert.partialDeepStrictEqual(hints, [{ code: 'unknown-field', query: 'service:cart' }]);
    const { patterns } = await client.searchPatterns({
      since: '10m',
      compare: 'previous',
      linearizable: true,
    });
    assert.partialDeepStrictEqual(patterns, [
      { pattern: 'line <_>', count: LINES, level: 'error', change: 'new' },
    ]);
  });

  await t.test('a linearizable search through a follower sees what was just acknowledged', async () => {
    const url = `${follower.api}/api/v1/search/counts?consistency=linearizable`;
    const { status, headers } = await fetch(url, { redirect: 'manual' });
    assert.deepEqual([status, headers.get('location')], [307, url.replace(follower.api, leader.api)]);
    assert.equal((await fetch(url.replace('linearizable', 'strong'))).status, 400);
    await using reader = new LogClient({ target: follower.api });
    for (let count = 1; count <= 5; count += 1) {
      await (await fetch(`${leader.api}/api/v1/lines`, { method: 'POST', body: 'fresh' })).text();
      const [{ records }] = await Array.fromAsync(reader.search({ query: 'fresh', linearizable: true }));
      assert.equal(records.length, count);
    }
  });

  await t.test('clients that leave give their places back', async () => {
    const url = `${follower.api}/api/v1/topics/${TOPIC}/search?limit=100000&fields=true`;
    const statusOf = () =>
      new Promise((resolve, reject) => {
        const request = get(url, { agent: false }, ({ statusCode }) =>
          resolve([statusCode, request.destroy()][0]),
        ).on('error', reject);
      });
    for (let left = 0; left <= BOUNDS.maxSearches; left += 1)
      await eventually('the search succeeds', async () => (await statusOf()) === 200);
  });

  await t.test('a search and its live tail continue after the leader is killed', async (t) => {
    const first = await found(leader.api, { limit: 300 });
    await ship(leader, LINES, 60);
    const live = [];
    const following = (async () => {
      for await (const { message } of client.followSearch({
        query: QUERY,
        cursor: first.follow,
        signal: t.signal,
      }))
        if (live.push(message) === 20) break;
    })();
    await leader.kill();
    await ship(await loggers.inSync(loggers.all.map(({ id }) => id)), LINES + 60, 60);
    const rest = await found(other.api, { cursor: first.cursor });
    assert.deepEqual([...first.messages, ...rest.messages], newestFirst);
    await following;
    assert.deepEqual(live, matches(LINES, 120));
  });

  await t.test('a wiped logger builds its index again, and a damaged index changes no answer', async () => {
    await leader.wipe();
    leader.start();
    await eventually('the leader has an index', () => indexFiles(leader).length > 0);
    for (const file of indexFiles(leader)) writeFileSync(file, 'damaged'.repeat(100));
    await leader.terminate();
    leader.start();
    await loggers.inSync();
    assert.deepEqual((await found(leader.api, { order: 'oldest' })).messages, matches(0, LINES + 120));
  });
});
