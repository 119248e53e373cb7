// `Prefer: leader` with a follower whose leader is another API, or a scripted server that fails in some way.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { LogClient } from '../../../src/client/index.ts';
import { EVENTS, NDJSON, PREFER_LEADER } from '../../../src/contract/index.ts';
import { post, send, startApi } from '../../support/api.ts';
import { runInProcess } from '../../support/cli-in-process.ts';
import { testConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';
import { BEGAN_MS } from '../../support/test-logger.ts';

const SEARCH = '/api/v1/search?q=line';
const LOKI = `/loki/api/v1/query_range?start=${BEGAN_MS / 1000 - 60}&end=${BEGAN_MS / 1000 + 3600}&query=${encodeURIComponent('{service_name=~".*"} |= "line"')}`;
const headers = PREFER_LEADER;

/** Each has a log of its own, so a response shows who has searched. */
async function loggerWith(t, line: string, options = {}) {
  const running = await startApi(t, options);
  assert.equal((await post(running, line)).status, 200);
  return running;
}

async function followerOf(t, api: string | null, options = {}) {
  const follower = await loggerWith(t, 'line of the follower', options);
  const leader = api === null ? null : { id: 'other', api };
  t.mock.method(follower.service.cluster, 'leadership', () => ({ leading: false, leader }));
  return follower;
}

async function serving(t, listener): Promise<string> {
  const server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

const whoAnswers = async (url: string, fields: Record<string, string> = headers) => {
  const { status, text } = await send(url, { headers: fields });
  assert.equal(status, 200, text);
  return /line of the (\w+)/.exec(text)?.[1];
};

test('a follower passes on the searches that ask for it, once, and nothing else', async (t) => {
  const leader = await loggerWith(t, 'line of the leader');
  const { url } = await followerOf(t, leader.url);
  for (const path of [SEARCH, '/api/v1/search/patterns', LOKI]) {
    assert.equal(await whoAnswers(url + path), 'leader', path);
    assert.equal(await whoAnswers(url + path, {}), 'follower', path);
  }
  assert.equal(await whoAnswers(`${url}/api/v1/log?offset=0`), 'follower');
  assert.equal(await whoAnswers((await followerOf(t, url)).url + SEARCH), 'follower');
  assert.equal(leader.requests.filter(({ route }) => /search|loki/.test(route)).length, 3);
});

test("the leader gets the caller's token and tenant", async (t) => {
  const api = await serving(t, (request, response) => response.end(JSON.stringify(request.headers)));
  const fields = { authorization: 'Bearer secret', 'x-scope-orgid': 'pods*', 'x-query-tags': 'a=b' };
  const { text } = await send((await followerOf(t, api)).url + LOKI, { headers: { ...headers, ...fields } });
  assert.partialDeepStrictEqual(JSON.parse(text), fields);
});

const FAILURES = {
  'breaks the connection': (request) => request.socket.destroy(),
  'refuses the search': (_, response) => response.writeHead(429).end(),
  'does not know the token': (_, response) => response.writeHead(401).end(),
  'is frozen': () => {},
  'freezes after the head': (request, response) => request.url === '/livez' || response.flushHeaders(),
};

for (const [name, listener] of Object.entries(FAILURES))
  test(`the follower answers if the leader ${name}`, async (t) => {
    const { url } = await followerOf(t, await serving(t, listener), { bounds: { leaderProbeMs: 100 } });
    for (const path of [SEARCH, LOKI]) assert.equal(await whoAnswers(url + path), 'follower');
  });

test('the follower answers without a leader, and if the leader is down', async (t) => {
  const gone = await startApi(t);
  await gone.api.close(0);
  for (const api of [null, gone.url])
    assert.equal(await whoAnswers((await followerOf(t, api)).url + SEARCH), 'follower');
});

test('a frozen leader delays only the first search', async (t) => {
  const asked: string[] = [];
  const api = await serving(t, ({ url }) => asked.push(url));
  const { url } = await followerOf(t, api, { bounds: { leaderProbeMs: 500, silentLeaderMs: 600_000 } });
  for (const _ of [1, 2, 3]) await whoAnswers(url + SEARCH);
  assert.equal(asked.filter((path) => path === SEARCH).length, 1);
});

test('a slow search stays at a leader that answers probes', async (t) => {
  let [probes, search] = [0, null];
  const api = await serving(t, ({ url }, response) => {
    if (url !== '/livez') search = response;
    else if (response.end() && ++probes === 3) search.end('line of the leader');
  });
  assert.equal(await whoAnswers((await followerOf(t, api)).url + SEARCH), 'leader');
});

test('a leader without a free place leaves the search to the follower', async (t) => {
  const leader = await loggerWith(t, 'line of the leader', { bounds: { maxSearches: 0 } });
  assert.equal(await whoAnswers((await followerOf(t, leader.url)).url + SEARCH), 'follower');
  assert.equal(leader.requests.find(({ route }) => route === '/api/v1/search')?.status, 429);
});

test('a follower answers by itself while it is sending too many responses of the leader', async (t) => {
  const open = [];
  const api = await serving(t, ({ url }, response) => {
    if (url.endsWith('held')) open.push(response);
    else response.end('line of the leader');
  });
  const { url } = await followerOf(t, api, { bounds: { maxRelayedResponses: 1 } });
  const held = () => fetch(`${url}${SEARCH}+OR+held`, { headers });
  const first = held();
  await eventually('the leader has the first search', () => open.length === 1);
  const second = held();
  await eventually('the leader has both searches', () => open.length === 2);
  open[0].write('line of the leader');
  const response = await first;
  open[1].write('line of the leader');
  assert.match(await (await second).text(), /line of the follower/);
  assert.equal(await whoAnswers(url + SEARCH), 'follower');
  open[0].end();
  assert.equal(await response.text(), 'line of the leader');
  await eventually('there is room again', async () => (await whoAnswers(url + SEARCH)) === 'leader');
});

test("the follower serves an event stream, which takes none of the leader's places", async (t) => {
  const leader = await loggerWith(t, 'line of the leader');
  const { url } = await followerOf(t, leader.url);
  const { body } = await fetch(`${url}${SEARCH}&since=0`, { headers: { ...headers, accept: EVENTS } });
  let text = '';
  for await (const chunk of body) {
    text += Buffer.from(chunk);
    if (/line of the \w+"/.test(text)) break;
  }
  assert.match(text, /line of the follower/);
});

async function firstLine(target: string[]): Promise<string | undefined> {
  await using client = new LogClient({ target, onRetry: () => {} });
  return (await client.search({ query: 'line' }).next()).value?.records[0]?.message;
}

test('the client and dlog page prefer the leader, unless they are given one logger', async (t) => {
  const leader = await loggerWith(t, 'line of the leader');
  const { url } = await followerOf(t, leader.url);
  for (const [target, who] of [
    [[url], 'follower'],
    [[url, leader.url], 'leader'],
  ]) {
    assert.equal(await firstLine(target), `line of the ${who}`);
    await using client = new LogClient({ target });
    assert.match(JSON.stringify(await client.searchPatterns()), new RegExp(who));
    const page = runInProcess(['page', ...target.flatMap((one) => ['--url', one])]);
    const address = await eventually('it listens', () => page.output.trim() || null);
    assert.equal(await whoAnswers(address + SEARCH.slice(1), {}), who);
    page.ending.abort();
    await page.done;
  }
});

test('the client repeats a search without the leader if that fails in the middle', async (t) => {
  const api = await serving(t, (_, response) =>
    response.writeHead(200, { 'content-type': NDJSON }).write('{"progress":', () => response.destroy()),
  );
  const followers = [await followerOf(t, api), await followerOf(t, api)];
  assert.equal(await firstLine(followers.map(({ url }) => url)), 'line of the follower');
});

test('a real follower answers Grafana while its leader is well, frozen and dead, and without a majority', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: (await testConsul(t)).urls, count: 3 });
  const leader = await loggers.inSync();
  const [follower, other] = loggers.others(leader);
  await post({ url: leader.api }, 'line of the cluster');
  const query = `${follower.api}/loki/api/v1/query_range?query=${encodeURIComponent('{service_name=~".*"}')}`;
  await eventually('the follower has the line', () => whoAnswers(query, {}));
  assert.equal(await whoAnswers(query), 'cluster');
  await eventually('the leader has answered', async () =>
    (await send(`${leader.api}/metrics`)).text.includes('route="/loki/api/v1/query_range"'),
  );
  for (const fault of [() => process.kill(leader.pid, 'SIGSTOP'), () => leader.kill(), () => other.kill()]) {
    await fault();
    assert.equal(await whoAnswers(query), 'cluster');
  }
});
