// Grafana's requests on the lines that the real collector sent.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { parseLogql } from '../../../../../src/pod-logs/search/index.ts';
import { patternTest } from '../../../../../src/pod-logs/search/logql/parsers.ts';
import { startApi } from '../../../../support/api.ts';
import { ask, linesOf, NOON_MS } from '../../../../support/loki.ts';
import { POD_LOGS, sendPodLogs } from '../../../../support/pod-logs.ts';
import { TestLogger } from '../../../../support/test-logger.ts';

const END_MS = NOON_MS;
const PERIOD = { start: `${END_MS - 3_600_000}000000`, end: `${END_MS + 1000}000000` };
const HEADERS = { 'x-scope-orgid': 'pods', 'x-loki-response-encoding-flags': 'categorize-labels' };
const ends = [];
let url: string;

before(async () => {
  const logger = Object.assign(await TestLogger.open(), { nowMs: END_MS });
  const limits = { bodyBytes: 2 ** 22, recordBytes: 2 ** 20 };
  ({ url } = await startApi({ after: (end) => ends.push(end) }, { logger, limits }));
  await sendPodLogs(url, END_MS);
});
after(async () => {
  for (const end of ends.reverse()) await end();
});

const get = async (path, given) => (await ask(url, path, { ...PERIOD, ...given }, HEADERS)).data;
const byLabel = ({ result }, name) =>
  Object.fromEntries(result.map(({ metric, value }) => [metric[name], Number(value[1])]));
const countsOf = async (log, name) =>
  byLabel(
    await get('query', { query: `sum by (${name}) (count_over_time(${log} [1h]))`, time: PERIOD.end }),
    name,
  );

test("the labels of Loki's usual collectors select pods, whatever their lines say", async () => {
  const { byNamespace, byWorkload, byStream, errors } = POD_LOGS;
  assert.deepEqual(await countsOf('{cluster="demo"}', 'k8s_namespace_name'), byNamespace);
  assert.deepEqual(await countsOf('{job=~".+/.+"}', 'app'), byWorkload);
  assert.deepEqual(await countsOf('{instance=~".+"}', 'stream'), byStream);
  assert.deepEqual(await countsOf('{job="shop/cart"}', 'k8s_deployment_name'), { cart: byWorkload.cart });
  assert.deepEqual(await countsOf('{k8s_pod_name=~"checkout.*"} | detected_level="error"', 'service_name'), {
    checkout: errors.checkout,
  });
  assert.deepEqual(
    await countsOf('{namespace="ops"} | json | pod_extracted=~"checkout.*", service="checkout"', 'workload'),
    {
      rightsizer: POD_LOGS.namingCheckout,
    },
  );
});

test('the context of a line has only the lines of its pod', async () => {
  const [{ stream, values }] = (await get('query_range', { query: '{app="cart"} |= "KeyError"', limit: 1 }))
    .result;
  const start = `${values[0][0].slice(0, -6)}000000`;
  const listed = await get('labels', { start, end: start });
  const matchers = Object.entries(stream).filter(([name]) => listed.includes(name));
  const query = `{${matchers.map(([name, value]) => `${name}="${value}"`)}}`;
  const { result } = await get('query_range', { query, start, direction: 'forward' });
  assert.deepEqual(
    result.map((one) => one.stream.pod),
    [POD_LOGS.rollout.pod],
  );
});

test('the volume is the size of the lines', async () => {
  const query = '{namespace="ops"}';
  const lines = linesOf((await get('query_range', { query, limit: 5000 })).result);
  assert.deepEqual(byLabel(await get('index/volume', { query }), 'namespace'), {
    ops: Buffer.byteLength(lines.join('')),
  });
});

test("each of Drilldown's patterns selects its lines again", async () => {
  for (const app of Object.keys(POD_LOGS.byWorkload)) {
    const query = `{app="${app}"}`;
    const lines = linesOf((await get('query_range', { query, limit: 5000 })).result);
    const patterns = await get('patterns', { query, step: '10s' });
    const counts = patterns.map(({ samples }) => samples.reduce((sum, [, count]) => sum + count, 0));
    assert.equal(
      counts.reduce((sum, count) => sum + count),
      POD_LOGS.byWorkload[app],
    );
    for (const [at, { pattern }] of patterns.entries()) {
      const [{ texts }] = parseLogql(`{} |> ${JSON.stringify(pattern)}`).stages;
      const selected = lines.filter(patternTest(texts[0])).length;
      assert.ok(selected >= counts[at], `${pattern} selects ${selected} of ${counts[at]} lines`);
    }
  }
  const [flood] = await get('patterns', { query: '{app="mailer"}' });
  const filter = JSON.stringify(flood.pattern);
  assert.deepEqual(await countsOf(`{} |> ${filter}`, 'app'), { mailer: POD_LOGS.flood.retries });
  assert.deepEqual(await countsOf(`{app="mailer"} !> ${filter}`, 'app'), {
    mailer: POD_LOGS.byWorkload.mailer - POD_LOGS.flood.retries,
  });
});
