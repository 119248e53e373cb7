// An empty answer explains a mistaken query, and says nothing about a correct one.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as fc from 'fast-check';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { foreignHintOf } from '../../../../src/pod-logs/search/query/foreign.ts';
import { loggerOf } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';

const json = JSON.stringify;
const LONG = 'kube-prometheus-stack-prometheus-node-exporter';
const LINES = [
  json({
    log: 'up',
    kubernetes: { namespace_name: 'ops', pod_name: `${LONG}-5d7f5dd879-bcdfg`, container_name: 'postgres' },
  }),
  json({ msg: 'old', rare: 'x', class: '2xx' }),
  json({ msg: 'deleted namespace:trial' }),
  json({ msg: 'read failed', err: 'java.net.SocketTimeoutException' }),
  json({ msg: 'idle', latency: 0, node: 'rabbit on host', object: 'Deployment/mail-worker' }),
  json({
    level: 'error',
    app: 'cart',
    msg: 'KeyError',
    status: 502,
    latency: 3.2,
    took: '12ms',
    user: 'ann',
  }),
  json({ log: 'paid', kubernetes: { namespace_name: 'shop', pod_name: 'cart-0' } }),
  json({
    log: 'cluster=pg-main stream=ORDERS service=search pod=cart-0 msg=elected',
    stream: 'stdout',
    cluster: 'eu',
    kubernetes: { namespace_name: 'ops', pod_name: 'db-0', container_name: 'db' },
  }),
  json({ level: 'info', msg: 'done', res: { statusCode: 200 }, wait_ms: 5, error: null }),
];

function topicOf(lines) {
  const topic = new ModelTopic(1);
  for (const value of lines)
    topic.append([{ partition: 0, laterMs: 1, codec: 'none', records: [{ value }] }]);
  return topic;
}
const ask = (logger, query) => logger.search({ query, output: { kind: 'hints', isEmpty: true } });

/** The query to try, or null if the hint has none. */
const MISTAKEN = {
  'unknown-field': {
    'staus:502': 'status:502',
    'Status:>=500 KeyError': 'status:>=500 KeyError',
    'staus=502': 'status=502',
    'statusCode:200': 'res.statusCode:200',
    '@res.status_code:200': 'res.statusCode:200',
    'levle:error': 'level:error',
    'severity:error': 'level:error',
    '(ns:shop) AND pod:="cart-0"': '(namespace:shop) AND pod:="cart-0"',
    'colour:red': null,
    'nothing -staus:1': 'nothing -status:1',
  },
  'unknown-source': {
    'namespace:shpo': 'namespace:shop',
    '(paid) AND (namespace:="sho")': '(paid) AND (namespace:="shop")',
    'namespace:=Shopp': 'namespace:=shop',
    [`pod:="${LONG}x" OR workload:="${LONG}x"`]: `pod:="${LONG}x" OR workload:="${LONG}"`,
    [`workload:=${LONG.replace('ex', 'xe')}`]: `workload:=${LONG}`,
    'container:=postgers': 'container:=postgres',
    'workload:stack up': `workload:${LONG} up`,
    'workload:"node-exporter"': `workload:"${LONG}"`,
    'workload=exporter': `workload=${LONG}`,
    'workload:prom*': `workload:${LONG}`,
    'container:/gres/': 'container:postgres',
    'service:kube': `service:${LONG}`,
    'node:rabbit': null,
    'object:mail': 'object:Deployment/mail-worker',
  },
  'hidden-field': {
    'cluster:pg-main': 'cluster_extracted:pg-main',
    'cluster:pg-main nothing': 'cluster_extracted:pg-main nothing',
    'service:search': 'service_extracted:search',
    'namespace:ops stream:="ORDERS" cluster:pg*':
      'namespace:ops stream_extracted:="ORDERS" cluster_extracted:pg*',
    'pod:cart-0 elected': 'pod_extracted:cart-0 elected',
  },
  'literal-text': {
    'deleted namespace:trial': '"deleted namespace:trial"',
    '(namespace:trial) AND NOT level:warn': '("namespace:trial") AND NOT level:warn',
  },
  'longer-word': {
    TimeoutException: '*TimeoutException*',
    '"timeout"': '*timeout*',
    'err:Socket -paid': 'err:*Socket* -paid',
    'fail TimeoutException': '*fail* *TimeoutException*',
    '(elect) AND namespace:="ops"': '(*elect*) AND namespace:="ops"',
  },
  'incomparable-unit': {
    'latency:>1s': 'latency:>1',
    'latency:[1s TO 10s]': 'latency:[1 TO 10]',
    'took:>100': 'took:>100ms',
    'took:>1MB': null,
    'user:>5': null,
  },
  'foreign-syntax': {
    'status:5xx': 'status:[500 TO 599]',
    'user:ann status=4XX': 'user:ann status:[400 TO 499]',
    'status:500..599': 'status:[500 TO 599]',
    'status:500,502': 'status:(500 OR 502)',
    'user:%nn%': 'user:*nn*',
    '{namespace="shop"} |= "KeyError"': 'namespace:="shop" AND "KeyError"',
    '({pod="a"}) AND level:error': '(pod:="a") AND level:error',
    'sum by (pod) (rate({namespace="shop"}[5m]))': null,
    'level:error | stats count() by service': 'level:error',
    '(level:error | stats count() by service) AND namespace:="shop"': '(level:error) AND namespace:="shop"',
    'KeyError | head 10': 'KeyError',
    'fields @timestamp | filter level = "error"': null,
    '_time:5m KeyError': 'KeyError',
    'index=main sourcetype=nginx': null,
    'user=~"a.*"': 'user:/a.*/',
    'refused|KeyError': 'refused OR KeyError',
    "SELECT * FROM logs WHERE level = 'error'": null,
    "user LIKE '%ann%'": null,
    'status in (500, 502)': null,
    '{"query":{"match":{"msg":"x"}}}': null,
  },
};

const CORRECT = [
  'status:418',
  'status:>600 level:fatal service:none',
  'rare:y',
  'ParseException',
  'TimeoutException namespace:shop',
  'err:=TimeoutException',
  'service:car',
  'workload:=stack',
  'workload:kube* nothing',
  'nothing -workload:stack',
  'nothing -TimeoutException',
  'cluster:us',
  'namespace:shop nothing',
  'namespace:billing',
  'pod:cart-0 nothing',
  'pod:cart-0',
  'res:* nothing',
  'class:5xx',
  'took:>1s',
  'wait_ms:>1s',
  'latency:>100',
  'user:zed,bob',
  'user:>zed',
  'nothing -status:1',
  'order=7',
  'localhost:8080',
  'Cart.java:42',
  'Error: no stock',
  'dial tcp db:5432: connect: refused',
  '"a | stats count() by b"',
  '12:00 | INFO | filter applied',
  'SELECT * FROM users WHERE id IN (1, 2)',
  'the value is null',
  '_pattern:"a | head 1"',
];

for (const isIndexed of [false, true])
  describe(isIndexed ? 'with an index' : 'without an index', () => {
    const logger = loggerOf(topicOf(LINES));
    before(() => isIndexed && logger.index());
    after(() => logger[Symbol.dispose]());

    for (const [code, cases] of Object.entries(MISTAKEN))
      it(`a mistaken query gets the hint ${code}`, async () => {
        for (const [query, better] of Object.entries(cases)) {
          const { hints } = await ask(logger, query);
          assert.deepEqual(
            hints.map((one) => [one.code, one.query ?? null]),
            [[code, better]],
            query,
          );
        }
      });

    it('a correct query gets none', async () => {
      for (const query of CORRECT) assert.deepEqual((await ask(logger, query)).hints, [], query);
    });
  });

it('a part of a name gets the whole name rather than a similar one, and the wildcard', async () => {
  using logger = loggerOf(topicOf(['abandoned-cart', 'card'].map((workload) => json({ workload }))));
  const [{ detail }] = (await ask(logger, 'workload:cart')).hints;
  assert.equal(
    detail,
    'No line of the workload cart was found. Did you mean abandoned-cart? Only whole names match. To find every name that contains cart, write workload:*cart*.',
  );
});

it('an empty topic has no unknown fields', async () => {
  using logger = loggerOf(topicOf([]));
  assert.deepEqual((await ask(logger, 'status:500')).hints, []);
});

it('a long log is read only in part, and then only a field with a near name is called unknown', async () => {
  const pad = 'x'.repeat(5000);
  using logger = loggerOf(topicOf([json({ rare: 1 }), ...Array(3000).fill(json({ status: 200, pad }))]));
  assert.deepEqual((await ask(logger, 'rare:2')).hints, []);
  const { hints, readBytes } = await ask(logger, 'staus:500');
  assert.equal(hints[0].detail, 'None of the newest records has the field staus. Did you mean status?');
  assert.ok(readBytes < 7_000_000, `${readBytes} bytes`);
});

it('beside matches, only the name of an exception gets the hint at longer words', async () => {
  using logger = loggerOf(topicOf(['TimeoutException', 'SocketTimeoutException', 'timeout', 'KeyError']));
  const offered = async (query) => {
    const { hints } = await logger.search({ query, output: { kind: 'hints', isEmpty: false } });
    return hints.map((one) => one.query);
  };
  assert.deepEqual(await offered('TimeoutException'), ['*TimeoutException*']);
  assert.deepEqual(await offered('timeout'), []);
  assert.deepEqual(await offered('KeyError'), []);
});

it('a longer word beyond the newest records is called possible', async () => {
  using logger = loggerOf(topicOf(['SocketTimeoutException', ...Array(3000).fill('x '.repeat(2500))]));
  const { hints } = await ask(logger, 'TimeoutException');
  assert.equal(
    hints[0].detail,
    'Only whole words match. Lines may have TimeoutException inside a longer word.',
  );
  assert.deepEqual((await ask(logger, 'panic')).hints, []);
});

it('a long query that only begins like SQL or LogQL is examined without endless backtracking', () => {
  const chain = (part, between = '') => Array(60).fill(part).join(between);
  for (const query of [
    chain('status!=200', ' AND '),
    chain('a>=1', ' or '),
    chain('aby(aby()('),
    chain('a by(by('),
  ])
    assert.equal(foreignHintOf(query), null);
});

it('a refusal names a foreign syntax too', () =>
  assert.throws(
    () => queryOf('{app=~"c.+"} !~ `a/b` | json | status >= 500'),
    ({ code, message }) =>
      code === 'invalid-query' &&
      message.endsWith(' Try: service:/^(?:c.+)$/ AND NOT /a\\/b/ AND status:>=500'),
  ));

it('any valid query can be explained, and the query of a hint is valid', async () => {
  using logger = loggerOf(topicOf(LINES));
  const queries = Object.values(MISTAKEN).flatMap(Object.keys);
  const piece = fc.constantFrom(
    ...new Set([...queries, ...queries.flatMap((one) => one.split(/\b/)), 'é', '\\', '$&']),
  );
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 4 }), fc.constantFrom('', ' '), async (pieces, gap) => {
      const text = pieces.join(gap);
      foreignHintOf(text);
      const { hints } = await ask(logger, text).catch((error) => {
        assert.throws(() => queryOf(text), { message: error.message });
        return { hints: [] };
      });
      for (const { query = '' } of hints) queryOf(query);
    }),
    { seed: Number(process.env.SEARCH_SEED ?? 55), numRuns: 300 },
  );
});
