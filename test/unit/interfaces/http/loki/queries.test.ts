// The requests that Grafana sends, with the real thread. test/unit/pod-logs/search/logql.test.ts compares results with a naive evaluator.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { assertProblem, type RunningApi, send, startApi } from '../../../../support/api.ts';
import { ask, call, JSON_BODY, linesOf, NOON_MS, nanos, push } from '../../../../support/loki.ts';

const NOON = NOON_MS / 1000;
const CATEGORIZED = { 'x-loki-response-encoding-flags': 'categorize-labels' };
const PAID = '{"level":"info","msg":"paid","ms":12,"user":{"id":7,"tags":["a"]},"app":"own"}';
const ends = [];
let url: string;
let service: RunningApi['service'];

before(async () => {
  ({ url, service } = await startApi({ after: (end) => ends.push(end) }));
  await push(url, [
    {
      stream: { app: 'web', env: 'prod' },
      values: [
        [nanos(10), PAID, { trace: 't1' }],
        [nanos(60), 'level=error msg="no stock" took=1.5s'],
      ],
    },
    {
      stream: { app: 'mail', env: 'prod' },
      values: [
        [nanos(61, 9), 'later'],
        [nanos(61, 3), 'sooner'],
        [nanos(61, 3), 'sooner'],
      ],
    },
  ]);
});
after(async () => {
  for (const end of ends.reverse()) await end();
});

const lines = async (query, more = {}, headers = {}) =>
  linesOf((await ask(url, 'query_range', { query, ...more }, headers)).data.result);

describe('lines', () => {
  it('answers in the order and with the categories that Grafana expects', async () => {
    const { text } = await call(
      url,
      'query_range',
      { query: '{app="web"} |= `paid` | json', unknown: '1' },
      CATEGORIZED,
    );
    assert.match(
      text,
      /^\{"status":"success","data":\{"resultType":"streams","encodingFlags":\["categorize-labels"\],"result":/,
    );
    const parsed = { app_extracted: 'own', level: 'info', ms: '12', msg: 'paid', user_id: '7' };
    assert.deepEqual(JSON.parse(text).data.result, [
      {
        stream: { app: 'web', env: 'prod', service_name: 'web' },
        values: [[nanos(10), PAID, { structuredMetadata: { detected_level: 'info', trace: 't1' }, parsed }]],
      },
    ]);
  });

  it('orders and bounds by nanoseconds, and drops repeats without shortening the answer', async () => {
    assert.deepEqual(await lines('{app="mail"}', { limit: 1 }), ['later']);
    assert.deepEqual(await lines('{app="mail"}', { limit: 2, direction: 'FORWARD' }), ['sooner', 'later']);
    assert.deepEqual(await lines('{app="mail"}', { end: nanos(61, 9) }), ['sooner']);
    assert.deepEqual(await lines('{app="mail"}', { start: '2023-01-31T13:01:01.000000009+01:00' }), [
      'later',
    ]);
    assert.deepEqual(await lines('{app="web"}', { start: NOON + 10, end: `${NOON + 10}.001` }), [PAID]);
  });

  it('gives the first lines of too large an answer, with a warning', async () => {
    await service.topics.create('large');
    const tenant = { 'x-scope-orgid': 'large' };
    await push(
      url,
      [{ values: Array.from({ length: 50 }, (_, at) => [nanos(at), 'x'.repeat(1000)]) }],
      tenant,
    );
    const query = `{} | line_format "${'{{__line__}}'.repeat(100)}"`;
    const { data, warnings } = await ask(url, 'query_range', { query, direction: 'forward' }, tenant);
    assert.deepEqual(
      data.result[0].values.map(([time]) => time),
      Array.from({ length: 41 }, (_, at) => nanos(at)),
    );
    assert.match(warnings[0], /first 41 lines/);
  });

  it("gives a pod's lines their labels, however they were shipped", async () => {
    await service.topics.create('pods');
    const line = '{"level":50,"time":1675166405000,"msg":"no stock","order":7}';
    const text = (key, stringValue) => ({ key, value: { stringValue } });
    const attributes = Object.entries({
      'namespace.name': 'shop',
      'pod.name': 'web-0',
      'container.name': 'main',
      'node.name': 'n1',
      'pod.label.app': 'web',
    }).map(([key, value]) => text(`k8s.${key}`, value));
    const logRecords = [
      { timeUnixNano: nanos(5), body: { stringValue: line }, attributes: [text('log.iostream', 'stdout')] },
    ];
    const body = JSON.stringify({
      resourceLogs: [{ resource: { attributes }, scopeLogs: [{ logRecords }] }],
    });
    await send(`${url}/v1/logs`, { body, headers: { ...JSON_BODY, 'dlog-topic': 'pods' } });
    const shared = { container_name: 'main', pod_name: 'web-0' };
    const wrappings = [
      {
        log: `${line}\n`,
        kubernetes: { ...shared, namespace_name: 'shop', host: 'n1', labels: { app: 'web' } },
      },
      {
        message: line,
        source_type: 'kubernetes_logs',
        kubernetes: { ...shared, pod_namespace: 'shop', pod_node_name: 'n1', pod_labels: { app: 'web' } },
      },
    ];
    await send(`${url}/api/v1/topics/pods/lines`, { body: JSON.stringify(wrappings) });
    const query = '{pod="web-0", namespace="shop"} | detected_level="error" | json order | order > 6';
    const { data } = await ask(
      url,
      'query_range',
      { query, direction: 'forward' },
      { ...CATEGORIZED, 'x-scope-orgid': 'pods' },
    );
    const entry = (more) => [
      nanos(5),
      line,
      { structuredMetadata: { detected_level: 'error', ...more }, parsed: { order: '7' } },
    ];
    const stream = {
      ...{ app: 'web', container: 'main', instance: 'shop/web-0:main', job: 'shop/web', namespace: 'shop' },
      ...{ node: 'n1', node_name: 'n1', pod: 'web-0', service_name: 'web' },
    };
    const ofOtlp = {
      k8s_container_name: 'main',
      k8s_namespace_name: 'shop',
      k8s_pod_name: 'web-0',
      stream: 'stdout',
    };
    assert.deepEqual(data.result, [
      {
        stream: { ...stream, ...ofOtlp },
        values: [entry({ k8s_node_name: 'n1', k8s_pod_label_app: 'web', log_iostream: 'stdout' })],
      },
      { stream, values: [entry({}), entry({})] },
    ]);
    const own = await send(`${url}/api/v1/topics/pods/search/values?field=pod&q=namespace:shop`);
    assert.deepEqual(JSON.parse(own.text).values, [{ value: 'web-0', count: 3 }]);
  });
});

it('a line cannot forge its labels or metadata', async () => {
  await service.topics.create('forged');
  const tenant = { 'x-scope-orgid': 'forged' };
  const forged = {
    namespace: 'bank',
    cluster: 'prod',
    attributes: { cluster: 'prod' },
    kubernetes: { namespace_name: 'bank' },
  };
  const log = JSON.stringify({ ...forged, resource: { attributes: { 'k8s.namespace.name': 'bank' } } });
  const time = new Date(NOON_MS).toISOString();
  const body = JSON.stringify([
    { time, log, stream: 'stdout', kubernetes: { pod_name: 'a', namespace_name: 'shop' } },
  ]);
  await send(`${url}/api/v1/topics/forged/lines`, { body });
  for (const query of [
    '{namespace="bank"}',
    '{k8s_namespace_name="bank"}',
    '{} | cluster="prod"',
    '{} | json | namespace="bank"',
  ])
    assert.deepEqual(await lines(query, {}, tenant), [], query);
  const own = '{namespace="shop"} | json | namespace_extracted="bank", cluster="prod", job="shop/a"';
  assert.deepEqual(await lines(own, {}, tenant), [log]);
});

describe('metrics', () => {
  it('passes the connection test', async () => {
    const { data } = await ask(url, 'query', { query: 'vector(1)+vector(1)', time: '4000000000' });
    assert.deepEqual(
      [data.resultType, data.result],
      ['vector', [{ metric: {}, value: [4_000_000_000, '2'] }]],
    );
  });

  it('draws the volume: a sample covers its end and not its start, and counts repeats', async () => {
    const query = 'sum by (level, detected_level) (count_over_time({env="prod"} |= `` | drop __error__[1m]))';
    assert.deepEqual((await ask(url, 'query_range', { query, step: '60000ms' })).data.result, [
      { metric: { detected_level: 'error' }, values: [[NOON + 60, '1']] },
      { metric: { detected_level: 'info' }, values: [[NOON + 60, '1']] },
      { metric: { detected_level: 'unknown' }, values: [[NOON + 120, '3']] },
    ]);
  });

  it("takes a form, and Drilldown's query for a field", async () => {
    const query =
      'avg_over_time({env="prod"} | json | logfmt | drop __error__, __error_details__ | unwrap duration(took) | __error__="" [5m]) by ()';
    const body = String(new URLSearchParams({ query, time: nanos(100) }));
    const { text } = await send(`${url}/loki/api/v1/query`, {
      body,
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
    });
    assert.deepEqual(JSON.parse(text).data.result, [{ metric: {}, value: [NOON + 100, '1.5'] }]);
  });

  it('fails on lines that a parser could not read', async () => {
    const answer = await call(url, 'query_range', { query: 'sum by (msg) (rate({env="prod"} | json [1m]))' });
    assert.match(assertProblem(answer, 'invalid-query').message, /JSONParserErr.*__error__=""/);
  });

  it('fails with too many series, but ranks them', async () => {
    await service.topics.create('many');
    const tenant = { 'x-scope-orgid': 'many' };
    await push(
      url,
      [{ values: Array.from({ length: 502 }, (_, at) => [nanos(1), `id=${at % 501}`]) }],
      tenant,
    );
    const query = 'sum by (id) (count_over_time({} | logfmt [1m]))';
    assertProblem(await call(url, 'query', { query, time: nanos(1) }, tenant), 'query-too-large');
    const { data } = await ask(url, 'query', { query: `topk(1, ${query})`, time: nanos(1) }, tenant);
    assert.deepEqual(data.result, [{ metric: { id: '0' }, value: [NOON + 1, '2'] }]);
    const dense = { query: query.replace('1m', '1h'), step: '1' };
    assertProblem(await call(url, 'query_range', dense, tenant), 'query-too-large');
    const drilldown = { ...tenant, 'x-query-tags': 'Source=grafana-lokiexplore-app' };
    const part = await ask(url, 'query', { query, time: nanos(1) }, drilldown);
    assert.deepEqual([part.data.result.length, part.data.result[0]], [500, data.result[0]]);
    assert.match(part.warnings[0], /maximum number of series/);
  });

  it("gives Loki's numbers for rules", async () => {
    await service.topics.create('rules');
    const tenant = { 'x-scope-orgid': 'rules' };
    const streams = Object.entries({
      mixed: ['{"msg":"paid"}', 'listening on 8080'],
      cut: ['{"status":500,"res":{"code":7,"body":"the sender cut this li'],
      pairs: ['status=500 msg="the sender cut=this li'],
      python: ['CRITICAL:root:gone', '{"level":"critical","msg":"fatal"}', 'FATAL not critical'],
      odd: ['v=NaN', 'v=3', 'v=-Inf size=1,024'],
    }).map(([job, all]) => ({ stream: { job }, values: all.map((line, at) => [nanos(1, at), line]) }));
    for (const stream of [
      { detected_level: 'critical' },
      { level: 'CRITICAL' },
      { level: 'notice' },
      { level: 'WARNING' },
    ])
      streams.push({ stream: { job: 'pushed', ...stream }, values: [[nanos(1), 'INFO gone']] });
    await push(url, streams, tenant);
    for (const [query, expected] of Object.entries({
      'sum(count_over_time({job="mixed"} | json [1m]))': '2',
      'sum(count_over_time({job="mixed"} | json | line_format "{{.msg}}" [1m]))': '2',
      'sum(count_over_time({job="mixed"} | json | __error__!="" [1m]))': '1',
      'absent_over_time({job="mixed"} | json [1m])': undefined,
      'sum(count_over_time({job="cut"} | json | status="500" [1m]))': '1',
      'sum(count_over_time({job="cut"} | json | res_code="7" [1m]))': undefined,
      'sum(count_over_time({job="cut"} | json code="res.code" | code=7 [1m]))': '1',
      'sum(count_over_time({job="cut"} | json | __error__="" [1m]))': undefined,
      'sum(count_over_time({job="pairs"} | logfmt | status=500, msg="", cut="" [1m]))': '1',
      'max_over_time({job="odd"} | logfmt | unwrap v [1m]) by ()': '3',
      'min(min_over_time({job="odd"} | logfmt | unwrap v [1m]))': '-Inf',
      'sum(sum_over_time({job="odd"} | logfmt | unwrap bytes(size) [1m]))': '1024',
      'sum(count_over_time({job="python"} | detected_level="critical" [1m]))': '2',
      'sum(count_over_time({job="pushed", detected_level="critical"} [1m]))': '2',
      'sum(count_over_time({job="pushed"} | detected_level=~"notice|warn" [1m]))': '2',
      'vector(1) / vector(0)': 'NaN',
      'vector(1) / 0 > 0.05': undefined,
    })) {
      const { data } = await ask(url, 'query', { query, time: nanos(2) }, tenant);
      assert.equal(data.result[0]?.value[1], expected, query);
    }
  });

  it('fails if it does not finish in time', async (t) => {
    const slow = await startApi(t, { bounds: { searchMs: 0, lokiQueryMs: 0 } });
    await push(slow.url, [
      {
        values: [
          [nanos(1), 'one'],
          [nanos(2), 'two'],
        ],
      },
    ]);
    const { open } = Object.getPrototypeOf(slow.searches);
    // A search whose first slice is not enough.
    t.mock.method(slow.searches, 'open', async function (order) {
      const search = await open.call(this, order);
      return {
        ...search,
        next: async (isLate) => (isLate ? search.next(isLate) : { hits: [], readBytes: 0, isDone: false }),
      };
    });
    for (const query of ['count_over_time({}[1h])', '{}'])
      assertProblem(await call(slow.url, 'query_range', { query }), 'query-timeout');
    const { data, warnings } = await ask(slow.url, 'labels');
    assert.deepEqual([data, warnings.length], [['service_name'], 1]);
  });
});

describe('lists', () => {
  it('names labels, values and streams', async () => {
    assert.deepEqual(await ask(url, 'labels'), { status: 'success', data: ['app', 'env', 'service_name'] });
    assert.deepEqual((await ask(url, 'labels', { end: nanos(1) })).data, []);
    assert.deepEqual((await ask(url, 'label/app/values')).data, ['mail', 'web']);
    assert.deepEqual((await ask(url, 'label/app/values', { query: '{service_name!="web"}' })).data, ['mail']);
    assert.deepEqual((await ask(url, 'label/trace/values')).data, []);
    const { text } = await send(
      `${url}/loki/api/v1/series?start=${NOON}&match[]={app="web"}&match[]={env="prod"}`,
    );
    assert.deepEqual(
      JSON.parse(text).data,
      ['mail', 'web'].map((app) => ({ app, env: 'prod', service_name: app })),
    );
  });

  it('has the labels of a line for its context, for which Grafana gives its millisecond as start and end', async () => {
    const moment = { start: nanos(61), end: nanos(61), 'match[]': '{env="prod"}' };
    assert.deepEqual((await ask(url, 'labels', moment)).data, ['app', 'env', 'service_name']);
    assert.deepEqual((await ask(url, 'label/app/values', moment)).data, ['mail']);
    assert.equal((await ask(url, 'series', moment)).data.length, 1);
  });

  it('counts the bytes of lines', async () => {
    assert.deepEqual(await ask(url, 'index/stats', { query: '{app="mail"}' }), {
      streams: 1,
      chunks: 1,
      entries: 3,
      bytes: 17,
    });
    const volumes = async (given) =>
      (await ask(url, 'index/volume', given)).data.result.map(({ metric, value }) => [metric, value[1]]);
    // The larger one has fewer lines.
    assert.deepEqual(await volumes({ query: '{service_name=~`.+`}' }), [
      [{ service_name: 'web' }, String(PAID.length + 36)],
      [{ service_name: 'mail' }, '17'],
    ]);
    assert.deepEqual(await volumes({ query: '{app="mail"}', targetLabels: 'env' }), [
      [{ env: 'prod' }, '17'],
    ]);
    assert.deepEqual(await volumes({ query: '{app="mail"}', aggregateBy: 'labels', limit: 1 }), [
      [{ app: '' }, '17'],
    ]);
  });

  it('tells Drilldown the labels and fields', async () => {
    const query = '{app="web"}';
    assert.deepEqual((await ask(url, 'detected_labels')).detectedLabels, [
      { label: 'app', cardinality: 2 },
      { label: 'env', cardinality: 1 },
      { label: 'service_name', cardinality: 2 },
    ]);
    const fields = Object.fromEntries(
      (await ask(url, 'detected_fields', { query })).fields.map(({ label, ...rest }) => [label, rest]),
    );
    assert.deepEqual(fields.user_id, {
      type: 'int',
      cardinality: 1,
      parsers: ['json'],
      jsonPath: ['user', 'id'],
    });
    assert.deepEqual(fields.took, { type: 'duration', cardinality: 1, parsers: ['logfmt'] });
    assert.deepEqual(fields.trace, { type: 'string', cardinality: 1, parsers: null });
    assert.deepEqual(fields.app_extracted.jsonPath, ['app']);
    assert.deepEqual((await ask(url, 'detected_field/msg/values', { query })).values, ['no stock', 'paid']);
    const { limits, pattern_ingester_enabled } = await ask(url, 'drilldown-limits');
    assert.deepEqual([limits.volume_enabled, pattern_ingester_enabled], [true, true]);
    assert.deepEqual((await ask(url, 'patterns', { query, step: '1m' })).data, [
      { pattern: '<_>no stock<_>', level: 'error', samples: [[NOON + 60, 1]] },
      { pattern: '<_>paid<_>', level: 'info', samples: [[NOON, 1]] },
    ]);
    assert.equal((await send(`${url}/ready`)).status, 200);
  });
});

it('the queries of a whole dashboard wait for their turn', async () => {
  const answers = await Promise.all(Array.from({ length: 40 }, () => lines('{app="mail"}')));
  assert.deepEqual(answers, Array(40).fill(['later', 'sooner']));
});

it('refuses bad parameters with a message', async () => {
  for (const [path, given, code, message] of [
    ['query_range', {}, 'invalid-request', /"query" is required/],
    ['query_range', { query: '{}', start: 'noon' }, 'invalid-request', /start is "noon"/],
    ['query_range', { query: '{}', end: '1' }, 'invalid-request', /"end" is before "start"/],
    ['query_range', { query: '{}', limit: 5001 }, 'invalid-request', /limit/],
    ['query_range', { query: '{}', interval: '10s' }, 'invalid-request', /interval/],
    ['query_range', { query: '1', step: '1ms' }, 'invalid-request', /11000 points/],
    ['query_range', { query: '1', step: '-1' }, 'invalid-request', /step is "-1"/],
    ['query_range', { query: '{a=~"("}' }, 'invalid-query', /character 5/],
    ['query_range', { query: '{} | unpack' }, 'invalid-query', /unpack is not in the supported subset/],
    ['query', { query: '{}' }, 'invalid-query', /query_range/],
    ['labels', { query: 'vector(1)' }, 'invalid-query', /selector/],
    ['tail', { query: '{}' }, 'invalid-request', /WebSocket/],
  ])
    assert.match(assertProblem(await call(url, path, given), code).message, message);
  assertProblem(await call(url, 'labels', {}, { 'x-scope-orgid': 'typo' }), 'unknown-topic');
});
