// Two releases export into one table on a real S3 server. Spark and DuckDB run the manual's recipes, and must count what the loggers did.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { duckdbForPython, sparkConnectors, sparkSource } from '../../scripts/tools/engines.ts';
import { LogClient } from '../../src/client/index.ts';
import { requestsOf, send } from '../bench/pods/requests.ts';
import { Workload } from '../bench/pods/workload.ts';
import { runCli } from '../support/cli.ts';
import { closedInstall } from '../support/closed-install.ts';
import { sharedConsul } from '../support/consul.ts';
import { Loggers } from '../support/loggers.ts';
import { BUCKET, S3Server } from '../support/s3-server.ts';
import { type Python, startDuckdb, startSpark } from './python.ts';

const PAGE = readFileSync(new URL('../../docs/reference/export.md', import.meta.url), 'utf8');
const recipeWith = (text: string): string =>
  PAGE.split(/^```\w*\n/m)
    .find((block) => block.includes(text))
    .replaceAll('my-bucket', BUCKET);

const consul = sharedConsul();
const ends: (() => Promise<void>)[] = [];
const owner = { after: (end) => ends.unshift(end), diagnostic: console.log };
const workload = new Workload({ megabytes: 4 }, 3);
const lines = [];
const releases: { loggers: Loggers; url: string }[] = [];
/** Release, pod, level and count. */
const searched = [];
let s3: S3Server;
let spark: Python;
let closed: Awaited<ReturnType<typeof closedInstall>>;

const sorted = (rows): string[] => rows.map((row) => JSON.stringify(row)).sort();

async function dlog(...words: string[]) {
  const { code, output, errors } = await runCli([...words, '--json'], { environment: s3.environment });
  assert.equal(code, 0, errors);
  return JSON.parse(output);
}

async function exported(url: string, workers: number): Promise<number> {
  const runs = Array.from({ length: workers }, (_, index) =>
    dlog(
      'bucket',
      'export',
      url,
      '--format=parquet',
      `--to=s3://${BUCKET}/table`,
      `--worker=${index}/${workers}`,
    ),
  );
  return (await Promise.all(runs)).reduce((sum, { records }) => sum + records, 0);
}

async function call(api: string, method: string, path: string, body?: object) {
  const content = body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(`${api}/api/v1/${path}`, { method, ...content });
  assert.ok(response.ok, await response.clone().text());
  return await response.json();
}

async function addMegabyte({ apis: [api], cluster }: Loggers): Promise<void> {
  const polls = [...workload.polls(workload.textBytes / 1e6 + 1)];
  for (const { pod, lines: written } of polls.flatMap(({ pods }) => pods))
    lines.push(...written.map((line) => ({ ...line, pod, cluster })));
  await send(`${api}/v1/logs`, 'pods.{namespace}', await requestsOf(polls));
  await using client = new LogClient({ target: api });
  await client.backup();
}

before(async () => {
  await Promise.all([sparkSource(), sparkConnectors(), duckdbForPython()]);
  s3 = await S3Server.start();
  owner.after(() => s3.close());
  closed = await closedInstall(owner, { collector: { enabled: true } });
  // The second release stores OTLP's JSON form.
  for (const format of ['line', 'json']) {
    const url = s3.newUrl();
    const environment = { ...s3.environment, DLOG_BUCKET_URL: url, DLOG_PRINT_RECORDS: 'false' };
    const loggers = await Loggers.start(owner, {
      consulUrls: consul().urls,
      count: 1,
      kafka: true,
      access: closed.loggers.access,
      environment,
    });
    const [api] = loggers.apis;
    releases.push({ loggers, url });
    await call(api, 'PUT', 'topics/pods', { settings: { 'otlp.format': format, 'budget.bytes': '-1' } });
    await addMegabyte(loggers);
    if (format === 'line') await exported(url, 1);
    await addMegabyte(loggers);
    const { groups } = await call(api, 'GET', 'search/stats?topic=pods*&by=pod&by=level&limit=1000');
    searched.push(...groups.map(({ by, count }) => [loggers.cluster, ...by, count]));
  }
  assert.equal(
    searched.reduce((sum, row) => sum + row.at(-1), 0),
    workload.lines,
  );
  spark = await startSpark(owner, s3);
});

after(async () => {
  for (const end of ends) await end();
});

test("Spark reads the lines through Kafka's port, with a token that only reads pod logs", async () => {
  const [{ loggers }] = releases;
  const [logger] = loggers.all;
  await logger.terminate();
  logger.start(undefined, { DLOG_API_TOKENS_DIR: closed.loggers.environment.DLOG_API_TOKENS_DIR });
  await loggers.inSync();
  await spark(`import os; os.environ["DLOG_TOKEN"] = "${closed.tokenOf('grafana')}"`);
  const recipe = recipeWith('format("kafka")').replace(/[\w.-]+:9092/, logger.kafka);
  const expected = lines
    .filter(({ cluster }) => cluster === loggers.cluster)
    .map(({ pod: { namespace, name, attributes }, text }) => [
      `pods.${namespace}`,
      `${namespace}/${name}/${attributes['k8s.container.name']}`,
      text,
    ]);
  assert.deepEqual(sorted(await spark(recipe, 'lines.collect()')), sorted(expected));
});

test('two workers export each release while its loggers are stopped, and a repeat adds nothing', async () => {
  for (const { loggers } of releases) await loggers.all[0].kill();
  for (const { url } of releases) assert.ok((await exported(url, 2)) > 0);
  assert.equal(await exported(releases[0].url, 1), 0);
});

/** A query for one pod's lines from a time on, which relies on the statistics and the types of the columns, and its answer. */
function onePod(micros: string, text: string) {
  const { pod, nanos } = lines.filter((line) => line.pod.format === 'json')[10];
  const sinceMs = nanos / 1_000_000n;
  const since = new Date(Number(sinceMs)).toISOString().replace('T', ' ').replace('Z', '');
  const expected = lines
    .filter(
      (line) => line.pod === pod && line.nanos / 1_000_000n >= sinceMs && line.cluster === lines[0].cluster,
    )
    .map(({ nanos, text }) => [Number(nanos / 1000n), JSON.parse(text).msg, JSON.parse(text).trace_id, text]);
  const query = `SELECT ${micros}, message, fields['trace_id'], ${text} FROM logs
    WHERE topic = 'pods.${pod.namespace}' AND pod = '${pod.name}' AND release = '${lines[0].cluster}' AND time >= '${since}'`;
  return { query: JSON.stringify(query), expected: sorted(expected) };
}

test('Spark, with two executor processes, counts as the searches did', async () => {
  assert.deepEqual(sorted(await spark(recipeWith('read.parquet'), 'counts.collect()')), sorted(searched));
  const { query, expected } = onePod('unix_micros(time)', 'CAST(value AS STRING)');
  assert.deepEqual(
    sorted(await spark('logs.createTempView("logs")', `spark.sql(${query}).collect()`)),
    expected,
  );
  assert.deepEqual(await spark('', '[tasks_of(executor) > 0 for executor in "01"]'), [true, true]);
});

test('DuckDB counts as the searches did', async () => {
  const duckdb = await startDuckdb(owner, s3);
  const recipe = JSON.stringify(recipeWith('CREATE VIEW'));
  assert.deepEqual(sorted(await duckdb('', `db.sql(${recipe}).fetchall()`)), sorted(searched));
  const { query, expected } = onePod('epoch_us(time)', 'decode(value)');
  assert.deepEqual(sorted(await duckdb('', `db.sql(${query}).fetchall()`)), expected);
});
