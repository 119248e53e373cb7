// Tokens and roles: every call of the table with every token.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fastify } from 'fastify';
import { type AccessRole, Permissions, ROLES, Tokens } from '../../../../../src/common/security/index.ts';
import { type Access, knownHosts } from '../../../../../src/interfaces/http/index.ts';
import { guard, permissionsOf } from '../../../../../src/interfaces/http/request/access.ts';
import { OPEN } from '../../../../../src/interfaces/http/request/rule.ts';
import { assertProblem, post, RawClient, send, startApi, until } from '../../../../support/api.ts';

const tokenOf = (role: string): string => `${role}-`.padEnd(32, 'x');
const tokens = new Tokens(ROLES.map((role) => ({ role, token: tokenOf(role) })));
const access: Access = { tokens: () => tokens, metricsNeedToken: false };
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });

/** Calls, and the roles that each allows, as docs/reference/api.md lists them. */
const ALLOWED: Readonly<Record<string, readonly [AccessRole, ...AccessRole[]]>> = {
  'POST /api/v1/log': ['produce'],
  'POST /api/v1/lines': ['produce'],
  'POST /api/v1/topics/{topic}/lines': ['produce'],
  'GET /api/v1/log': ['read'],
  'GET /api/v1/offsets': ['read'],
  'GET /api/v1/stats': ['read'],
  'GET /api/v1/history': ['read'],
  'GET /api/v1/producers/{id}': ['read'],
  // Operators must see the result of their calls.
  'GET /api/v1/status': ['read', 'operate'],
  'GET /api/v1/members': ['read', 'operate'],
  'GET /api/v1/permissions': ['read', 'operate'],
  'POST /api/v1/leader/transfer': ['operate'],
  'PUT /api/v1/members': ['operate'],
  'GET /api/v1/topics': ['read', 'produce'],
  'GET /api/v1/topics/{topic}': ['read', 'produce'],
  'PUT /api/v1/topics/{topic}': ['operate'],
  'DELETE /api/v1/topics/{topic}': ['operate'],
  'GET /api/v1/topics/{topic}/log': ['read'],
  'POST /api/v1/topics/{topic}/log': ['produce'],
  'GET /api/v1/topics/{topic}/offsets': ['read'],
  'GET /api/v1/topics/{topic}/producers/{id}': ['read'],
  'PATCH /api/v1/topics/{topic}': ['operate'],
  'GET /api/v1/search': ['read'],
  'GET /api/v1/search/counts': ['read'],
  'GET /api/v1/search/values': ['read'],
  'GET /api/v1/search/context': ['read'],
  'GET /api/v1/search/fields': ['read'],
  'GET /api/v1/search/patterns': ['read'],
  'GET /api/v1/search/changes': ['read'],
  'GET /api/v1/search/trouble': ['read'],
  'GET /api/v1/search/stats': ['read'],
  'GET /api/v1/topics/{topic}/search': ['read'],
  'GET /api/v1/topics/{topic}/search/counts': ['read'],
  'GET /api/v1/topics/{topic}/search/values': ['read'],
  'GET /api/v1/topics/{topic}/search/context': ['read'],
  'GET /api/v1/topics/{topic}/search/fields': ['read'],
  'GET /api/v1/topics/{topic}/search/patterns': ['read'],
  'GET /api/v1/topics/{topic}/search/changes': ['read'],
  'GET /api/v1/topics/{topic}/search/trouble': ['read'],
  'GET /api/v1/topics/{topic}/search/stats': ['read'],
  'DELETE /api/v1/records': ['operate'],
  'DELETE /api/v1/topics/{topic}/records': ['operate'],
  'GET /api/v1/groups': ['read', 'operate'],
  // As over Kafka's protocol, readers commit their own offsets.
  'PUT /api/v1/groups/{group}/offsets/{topic}': ['read', 'operate'],
  // A reader's token must name the group: see group-deletion.test.ts.
  'DELETE /api/v1/groups/{group}/offsets/{topic}': ['operate'],
  'DELETE /api/v1/groups/{group}': ['operate'],
  'POST /api/v1/register/rebuild': ['operate'],
  'POST /api/v1/leader/give-up': ['operate'],
  'POST /api/v1/backups': ['operate'],
  'GET /api/v1/erasure': ['operate'],
  'GET /api/v1/erasure/plan': ['operate'],
  'POST /api/v1/erasure': ['operate'],
  'POST /api/v1/erasure/lines': ['operate'],
  'POST /api/v1/erasure/lines/plan': ['operate'],
};

test('the list of calls is complete', async (t) => {
  const { paths } = JSON.parse((await send(`${(await startApi(t)).url}/docs/json`)).text);
  const calls = Object.keys(paths)
    .filter((path) => path.startsWith('/api/'))
    .flatMap((path) => Object.keys(paths[path]).map((method) => `${method.toUpperCase()} ${path}`));
  assert.deepEqual(calls.toSorted(), Object.keys(ALLOWED).toSorted());
});

test('a route without a rule cannot be added, and a request without an identity has no rights', async () => {
  const guarded = { service: null, onChange() {}, checkMs: 60_000 };
  for (const [given, expected] of [
    [access, Permissions.NONE],
    [null, Permissions.ALL],
  ]) {
    const app = fastify();
    guard(app, given, guarded);
    for (const [url, operation] of [['/loki/new'], ['/new', {}], ['/api/v1/new', { rule: OPEN }]])
      assert.throws(() => app.get(url, { config: { operation } }, () => ''), /declares no rule/);
    app.get(
      '/open',
      { config: { operation: { rule: OPEN } } },
      (request) => `${permissionsOf(request) === expected}`,
    );
    assert.equal((await app.inject('/open')).body, 'true');
    await app.close();
  }
});

for (const [call, allowed] of Object.entries(ALLOWED))
  test(`${call} needs the role ${allowed.join(' or ')}`, async (t) => {
    const { url, logger } = await startApi(t, { access });
    const [method, path] = call.replace('{id}', '7').replace('{topic}', 'test').split(' ') as [
      string,
      string,
    ];
    const [needed] = allowed;
    const ask = (headers: Record<string, string>) => send(url + path, { method, headers });
    const none = await ask({});
    assertProblem(none, 'unauthorized');
    assert.equal(none.headers['www-authenticate'], 'Bearer realm="distributed-logger"');
    for (const credentials of [
      'Bearer',
      'Bearer  ',
      `Basic ${tokenOf(needed)}`,
      `Bearer ${tokenOf('other')}`,
    ]) {
      const answer = await ask({ authorization: credentials });
      assertProblem(answer, 'unauthorized');
      assert.match(String(answer.headers['www-authenticate']), /error="invalid_token"/);
    }
    for (const role of ROLES) {
      const answer = await ask(bearer(tokenOf(role)));
      if (allowed.includes(role)) assert.ok(![401, 403].includes(answer.status), answer.text);
      else {
        assertProblem(answer, 'forbidden');
        assert.match(String(answer.headers['www-authenticate']), new RegExp(`scope="${needed}"`));
      }
    }
    assert.equal(logger.transfers.length, call.includes('transfer') ? 1 : 0);
  });

test('probes and pages need no token, and metrics only if configured', async (t) => {
  const { url } = await startApi(t, { access });
  for (const path of ['/livez', '/readyz', '/leaderz', '/metrics', '/', '/docs'])
    assert.equal((await send(url + path)).status, 200, path);
  const closed = await startApi(t, { access: { ...access, metricsNeedToken: true } });
  assertProblem(await send(`${closed.url}/metrics`), 'unauthorized');
  assertProblem(await send(`${closed.url}/metrics`, { headers: bearer(tokenOf('produce')) }), 'forbidden');
  assert.equal((await send(`${closed.url}/metrics`, { headers: bearer(tokenOf('read')) })).status, 200);
  assert.equal((await send(`${closed.url}/livez`)).status, 200);
});

test('a follower redirects only permitted requests, and HEAD needs the same role as GET', async (t) => {
  const { logger, ...api } = await startApi(t, { access });
  assert.equal((await send(`${api.url}/api/v1/log`, { method: 'HEAD' })).status, 401);
  logger.follow({ id: 'logger-1', api: 'https://elsewhere:8080' });
  assertProblem(await post(api, 'a', { 'content-type': 'text/plain' }), 'unauthorized');
  const sent = await post(api, 'a', { 'dlog-follows-redirects': 'true', ...bearer(tokenOf('produce')) });
  assert.equal(sent.status, 307);
  assert.equal(sent.headers.location, 'https://elsewhere:8080/api/v1/log');
});

// Requests that a web page can make a browser send, with the browser's header fields, to each call that
// changes something.
const CHANGES = Object.keys(ALLOWED)
  .map((call) => call.split(' ') as [string, string])
  .filter(([method]) => method !== 'GET');

const STRANGERS: readonly Record<string, string>[] = [
  { origin: 'http://elsewhere.test' },
  { origin: 'null' },
  { origin: 'http://127.0.0.1:1' },
  { 'sec-fetch-site': 'cross-site' },
  // Another program's page on this machine.
  { 'sec-fetch-site': 'same-site', origin: 'http://localhost:3000' },
];

test('pages of other sites cannot change anything, by any call', async (t) => {
  const { url, logger } = await startApi(t);
  assert.ok(CHANGES.length >= 4, 'which calls are there?');
  // What a page can send without a preflight request: a text or a form.
  for (const [method, path] of CHANGES)
    for (const headers of STRANGERS)
      for (const type of ['text/plain', 'application/x-www-form-urlencoded'])
        assertProblem(
          await send(url + path, { method, headers: { ...headers, 'content-type': type }, body: 'x' }),
          'cross-site',
        );
  assert.deepEqual(await logger.values(), []);
  assert.deepEqual(logger.transfers, []);
  assert.deepEqual(logger.rebuilds, []);
});

test('the logger’s own page, a proxy in front of it and programs may change things', async (t) => {
  const api = await startApi(t);
  const text = { 'content-type': 'text/plain' };
  const own: Record<string, string>[] = [
    {},
    { origin: api.url },
    { origin: api.url, 'sec-fetch-site': 'same-origin' },
    { 'sec-fetch-site': 'none' },
    // Behind a proxy that uses another host name than the browser.
    { origin: 'https://logs.example.com', 'sec-fetch-site': 'same-origin' },
  ];
  for (const headers of own) assert.equal((await post(api, 'x', { ...text, ...headers })).status, 200);
  assert.equal(api.logger.partition.offsets.end, own.length);
});

test('pages of other sites may send reads; browsers hide the answers from them', async (t) => {
  const { url } = await startApi(t);
  const answer = await send(`${url}/api/v1/status`, { headers: { origin: 'http://elsewhere.test' } });
  assert.equal(answer.status, 200);
  assert.equal(answer.headers['access-control-allow-origin'], undefined);
});

test('a listener on a loopback address rejects other host names for every call', async (t) => {
  const api = await startApi(t, { hosts: ['logger.example.com'] });
  const asked = (host: string, path = '/api/v1/log') => send(api.url + path, { headers: { host } });
  const known = [
    'localhost',
    'localhost:8081',
    '127.0.0.1:8081',
    '[::1]:8081',
    'logger.example.com',
    'LOGGER.example.com:1',
  ];
  for (const host of known) assert.equal((await asked(host)).status, 200, host);
  const unknown = [
    'rebound.test',
    'rebound.test:8081',
    '10.0.0.1.rebound.test:8081',
    'localhost.rebound.test',
    'localhost:1@rebound.test',
    'a b',
  ];
  for (const host of unknown)
    for (const path of ['/api/v1/log', '/metrics', '/', '/docs/json', '/nothing'])
      assertProblem(await asked(host, path), 'unknown-host');
  assertProblem(await post(api, 'x', { 'content-type': 'text/plain', host: 'rebound.test' }), 'unknown-host');
  assert.deepEqual(await api.logger.values(), []);
  const old = new RawClient(api.port);
  old.write('GET /livez HTTP/1.0\r\n\r\n');
  await until('it is answered', () => old.text.startsWith('HTTP/1.1 200'));
});

test("the name in the API's URL is accepted", () => {
  assert.deepEqual(knownHosts('https://Logger-0.example.com:8080'), ['logger-0.example.com']);
});

test('further host names are accepted, and the refusal of others names the setting', async (t) => {
  const hosts = knownHosts('http://127.0.0.1:8080', ['Host.Docker.Internal']);
  assert.ok(hosts);
  const api = await startApi(t, { hosts });
  const asked = (host: string) => send(`${api.url}/metrics`, { headers: { host } });
  assert.equal((await asked('host.docker.internal:8081')).status, 200);
  assert.match((await asked('other.internal')).text, /DLOG_API_HOST_NAMES/);
});
