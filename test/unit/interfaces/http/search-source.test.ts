// The source of what the real collector sent, through the routes. test/unit/pod-logs/search/source.test.ts has the other shippers.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { SOURCE_NAMES } from '../../../../src/common/contract/search.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { rowsOf, send, startApi } from '../../../support/api.ts';
import { POD_LOGS, sendPodLogs } from '../../../support/pod-logs.ts';
import { indexed } from '../../../support/search-block.ts';
import { TestLogger } from '../../../support/test-logger.ts';

describe("the collector's lines", () => {
  const END_MS = Date.UTC(2026, 0, 31, 12);
  const ends = [];
  let root: string;
  const get = (route, query) => send(`${root}/search${route}?${new URLSearchParams(query)}`);
  const rows = async (query) => rowsOf(await get('', query)).slice(0, -1);
  async function countsBy(field, more = {}) {
    const { values } = JSON.parse((await get('/values', { field, ...more })).text);
    return Object.fromEntries(values.map(({ value, count }) => [value, count]));
  }

  before(async () => {
    const logger = Object.assign(await TestLogger.open(), { nowMs: END_MS });
    const limits = { bodyBytes: 4 * 1024 * 1024, recordBytes: 1024 * 1024 };
    const { url } = await startApi({ after: (end) => ends.push(end) }, { logger, limits });
    await sendPodLogs(url, END_MS);
    root = `${url}/api/v1/topics/pods`;
  });
  after(async () => {
    for (const end of ends) await end();
  });

  it('count for the pods that wrote them, at the time at which they did', async () => {
    const since = String(END_MS - 1000 * (POD_LOGS.seconds + 1));
    assert.deepEqual(await countsBy('namespace', { since }), POD_LOGS.byNamespace);
    assert.deepEqual(await countsBy('workload', { since }), POD_LOGS.byWorkload);
    assert.deepEqual(await countsBy('stream'), POD_LOGS.byStream);
    assert.deepEqual(await countsBy('service', { q: 'level:error' }), POD_LOGS.errors);
  });

  it('are found by the pod that they speak of only under another name', async () => {
    const { byWorkload, namingCheckout } = POD_LOGS;
    assert.deepEqual(await countsBy('workload', { q: 'pod:checkout' }), { checkout: byWorkload.checkout });
    assert.deepEqual(await countsBy('workload', { q: 'pod_extracted:checkout' }), {
      rightsizer: namingCheckout,
    });
  });

  it('show the cause of a flood as a new pattern, and alone once the flood is hidden', async () => {
    const { since, until, retries, cause } = POD_LOGS.flood;
    const period = { since: END_MS - 1000 * since, until: END_MS - 1000 * until };
    const { patterns } = JSON.parse((await get('/patterns', { ...period, compare: '5m' })).text);
    const [flood, ...others] = patterns.filter(({ change }) => change === 'new');
    assert.partialDeepStrictEqual(flood, {
      count: retries,
      level: 'warn',
      example: { source: { workload: 'mailer' } },
    });
    assert.equal(others.filter(({ pattern }) => pattern.includes(cause)).length, 1);
    const rest = await rows({ ...period, q: `workload:mailer level:warn AND NOT ${flood.query}` });
    assert.deepEqual(
      rest.map(({ message }) => message.includes(cause)),
      [true],
    );
  });

  it('have slow requests by their unit, and a hint for a misspelled source', async () => {
    assert.deepEqual(await countsBy('workload', { q: 'request_time:>1s' }), {
      'ingress-nginx': POD_LOGS.slowMinute.requests,
    });
    const { hints } = JSON.parse((await get('/counts', { q: 'worklaod:cart' })).text);
    assert.partialDeepStrictEqual(hints, [{ code: 'unknown-field', query: 'workload:cart' }]);
  });

  it('have their traces in one line, and their container as context', async () => {
    const [{ source, line, offset }] = await rows({ q: 'workload:cart level:error KeyError', limit: 1 });
    assert.partialDeepStrictEqual(source, {
      cluster: 'demo',
      pod: POD_LOGS.rollout.pod,
      container: 'server',
    });
    assert.match(line, /Could not price the cart.*\nTraceback.*KeyError/s);
    const around = rowsOf(await get('/context', { offset, before: 20, after: 0 })).slice(0, -1);
    assert.deepEqual(
      around.map((row) => row.source.pod),
      Array(21).fill(source.pod),
    );
  });

  it('have sources that the index knows, and the same workloads without their attributes', async () => {
    const some = await rows({ q: 'NOT "delivery failed"', limit: 2000 });
    using one = await indexed(some.map(({ value }) => ({ value: Buffer.from(value) })));
    for (const field of SOURCE_NAMES) assert.equal(one.checkField(field), 0, field);
    for (const { value, source } of some) {
      const earlier = value.replace(
        /"k8s\.(deployment|statefulset|daemonset|job|cronjob)\.name"/g,
        '"other"',
      );
      assert.notEqual(earlier, value);
      assert.deepEqual(entryOf(earlier, END_MS).source.names, source);
    }
  });
});
