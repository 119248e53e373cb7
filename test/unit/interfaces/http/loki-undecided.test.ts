// A Loki metric query or tail without a tenant, while Kubernetes has not decided about the pod logs.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import { Tokens } from '../../../../src/common/security/index.ts';
import { RETRY_MS } from '../../../../src/common/security/lease.ts';
import { assertProblem, send, startApi, until } from '../../../support/api.ts';
import { collectedRequest } from '../../../support/ingest.ts';
import { RbacDouble } from '../../../support/rbac.ts';
import { TestLogger } from '../../../support/test-logger.ts';

const as = (token, headers = {}) => ({ headers: { authorization: `Bearer ${token}`, ...headers } });

/** `app` reads the default topic, which has two lines. `team` also reads the namespace shop, whose reviews fail until `recover`. */
async function start(t, bounds = {}) {
  const logger = await TestLogger.open();
  logger.nowMs = Date.now();
  const { topics } = logger.service;
  const tokens = new Tokens([{ token: 'admin', role: 'produce' }]);
  const own = `read topics logs ${topics.default.name}`;
  const rbac = new RbacDouble({ app: [own], team: [own, 'get pods/log shop'] });
  const reviews = rbac.reviews(() => topics.all.map(({ name }) => name));
  const access = { tokens: () => tokens, reviews, metricsNeedToken: false };
  const { url } = await startApi(t, { logger, access, bounds });
  await send(`${url}/api/v1/lines`, { ...as('admin'), body: 'line of default\nline of default' });
  await topics.create('pods', { settings: { 'budget.bytes': '1000000000', 'otlp.format': 'line' } });
  const log = (line) =>
    send(`${url}/v1/logs`, {
      ...as('admin', { 'content-type': 'application/json', 'dlog-topic': 'pods.{namespace}' }),
      body: collectedRequest([
        { resource: { 'k8s.namespace.name': 'shop' }, nanos: BigInt(logger.nowMs) * 1_000_000n, line },
      ]),
    });
  await log('line of shop');
  rbac.authorizer = (rule) => assert.doesNotMatch(rule, /shop/);
  const recover = () => Object.assign(rbac, { authorizer() {}, nowMs: rbac.nowMs + RETRY_MS });
  const query = new URLSearchParams({
    query: 'sum(count_over_time({service_name=~".+"}[1h]))',
    time: new Date(logger.nowMs + 60_000).toISOString(),
  });
  const count = (user, headers?) => send(`${url}/loki/api/v1/query?${query}`, as(user, headers));
  return { url, logger, rbac, log, recover, count, tenant: topics.default.name };
}

const valueIn = ({ text }) => JSON.parse(text).data.result[0].value[1];

for (const [user, expected] of Object.entries({ app: '2', team: '3' }))
  test(`a metric query of ${user} waits for the reviews, and counts what they allow`, async (t) => {
    const { rbac, recover, count } = await start(t);
    const counting = count(user);
    await until('the failed review', () => rbac.asked.includes('get pods/log shop'));
    recover();
    assert.equal(valueIn(await counting), expected);
  });

test('if they stay undecided, it gives no low count, and says what works', async (t) => {
  const { count, tenant } = await start(t, { searchMs: 600 });
  const refused = await count('team');
  assertProblem(refused, 'access-unavailable');
  assert.match(refused.text, /names its topic in X-Scope-OrgID/);
  assert.equal(valueIn(await count('team', { 'x-scope-orgid': tenant })), '2');
});

test('a tail begins, and catches up on a namespace only if that is allowed', async (t) => {
  const { url, logger, log, recover } = await start(t, { searchMs: 900 });
  const [app, team] = ['app', 'team'].map((user) => {
    const socket = new WebSocket(`${url}/loki/api/v1/tail?query={service_name=~".%2B"}`, as(user));
    t.after(() => socket.terminate());
    const tail = { text: '', begun: once(socket, 'message') };
    socket.on('message', (message) => (tail.text += message));
    return tail;
  });
  await Promise.all([app.begun, team.begun]);
  assert.doesNotMatch(app.text + team.text, /shop/);
  logger.nowMs += 1000;
  await log('written meanwhile');
  recover();
  await until('the line of the namespace', () => team.text.includes('written meanwhile'));
  await send(`${url}/api/v1/lines`, { ...as('admin'), body: 'last line' });
  await until('the last line', () => app.text.includes('last line'));
  assert.doesNotMatch(app.text, /shop|meanwhile/);
});
