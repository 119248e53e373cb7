// Compact lines with real loggers: beside the same lines as JSON, before and after merging, through a failover, and on a wiped logger.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCli } from '../../support/cli.ts';
import { randomLines } from '../../support/collected-lines.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { succeed } from '../../support/features.ts';
import { NOON_MS } from '../../support/format-lines.ts';
import { type CollectedLine, collectedRequest } from '../../support/ingest.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';
import { Random } from '../../support/random.ts';

const consul = sharedConsul();
/** Not those that get the log's time, which differs between the topics. */
const LINES = randomLines(new Random(1), 3000).filter(
  ({ resource, more }) => resource['k8s.namespace.name'] === 'shop' && !('timeUnixNano' in more),
);
const [COMPACT, JSON_FORM] = ['pods.shop', 'wrapped'];

async function post({ api }: LoggerProcess, topic: string, lines: CollectedLine[]): Promise<number> {
  const headers = { 'content-type': 'application/json', 'dlog-topic': topic, 'dlog-retry-refusals': 'true' };
  const answer = await fetch(`${api}/v1/logs`, { method: 'POST', headers, body: collectedRequest(lines) });
  await answer.text();
  return answer.status;
}

async function textAt({ api }: LoggerProcess, path: string, headers = {}): Promise<string> {
  const answer = await fetch(`${api}${path}`, { headers });
  const text = await answer.text();
  assert.ok(answer.ok, text);
  return text;
}

async function answersOf(logger: LoggerProcess, topic: string): Promise<unknown[]> {
  const answers: unknown[] = [];
  for (const query of [
    '?q=blue+level:error&limit=1000',
    '?q=pod:cart-1+502',
    '?q=&limit=2000',
    '/context?offset=700',
  ]) {
    const text = await textAt(
      logger,
      `/api/v1/topics/${topic}/search${query}&timeout=30s&consistency=linearizable`,
    );
    const rows = text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
      .flatMap((row) => row.rows ?? row)
      .filter((row) => 'message' in row);
    assert.ok(rows.length > 0 && rows.every(({ source }) => source.namespace === 'shop'), text.slice(0, 500));
    answers.push(
      rows.map(({ offset, time, level, message, source, line, value }) => [
        offset,
        time,
        level,
        message,
        source,
        line ?? value,
      ]),
    );
  }
  for (const query of [
    '{pod="cart-0"} |= "GET"',
    'sum by (pod) (bytes_over_time({namespace="shop"} != "colours" [1m]))',
  ]) {
    const period = `start=${NOON_MS / 1000 - 60}&end=${NOON_MS / 1000 + 60}&step=60`;
    const text = await textAt(
      logger,
      `/loki/api/v1/query_range?query=${encodeURIComponent(query)}&${period}`,
      { 'x-scope-orgid': topic },
    );
    const { result } = JSON.parse(text).data;
    assert.ok(result.length > 0, query);
    answers.push(result);
  }
  return answers;
}

test('compact lines are found as the same lines in JSON, wherever they have moved', async (t) => {
  const environment = { DLOG_MERGE_AFTER_MS: '0', DLOG_PRINT_RECORDS: 'false' };
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, environment });
  const first = await loggers.inSync();
  const follower = loggers.all.find((logger) => logger !== first);
  await succeed(first, 'PUT', '/topics/pods', { settings: { 'otlp.format': 'line', 'budget.bytes': '-1' } });
  await succeed(first, 'PUT', `/topics/${JSON_FORM}`, { settings: { 'compression.type': 'producer' } });
  const compress = (type: string | null) =>
    succeed(first, 'PATCH', `/topics/${COMPACT}`, { settings: { 'compression.type': type } });
  for (let at = 0; at < LINES.length; at += 20) {
    const posts = ['pods.{namespace}', JSON_FORM].map((topic) =>
      post(follower, topic, LINES.slice(at, at + 20)),
    );
    assert.deepEqual(await Promise.all(posts), [200, 200]);
    if (at === 0) await compress('producer');
  }
  for (const topic of [COMPACT, JSON_FORM])
    await succeed(first, 'DELETE', `/topics/${topic}/records?below=23`);
  const expected = await answersOf(first, JSON_FORM);
  assert.deepEqual(await answersOf(first, COMPACT), expected);
  const recordsAt = (logger: LoggerProcess) =>
    textAt(logger, `/api/v1/topics/${COMPACT}/log?offset=23&limit=2000`);
  const records = await recordsAt(first);

  await compress(null);
  await eventually('a merge', async () =>
    /_merge_saved_bytes_total [1-9]/.test(await textAt(first, '/metrics')),
  );
  await first.kill();
  await first.wipe();
  first.start();
  await loggers.inSync();
  for (const logger of [follower, first]) {
    assert.deepEqual(await answersOf(logger, COMPACT), expected);
    assert.equal(await recordsAt(logger), records);
  }
  const printed = async (topic: string) =>
    (
      await runCli([
        'search',
        'pod:cart-1 level:error',
        '--plain',
        '--url',
        first.api,
        '--topic',
        topic,
        '--since',
        '2026-01-01',
      ])
    ).output;
  const [compact, wrapped] = await Promise.all([COMPACT, JSON_FORM].map(printed));
  assert.match(compact, /no stock/);
  assert.equal(compact, wrapped);
});
