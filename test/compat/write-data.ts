// `node test/compat/write-data.ts`: lets the last release write a data directory, a bucket and a table, and stores them in data/ with
// what that release serves of them. Run it once for each release, and add the name that it prints to ARCHIVES. Stored archives never change.
import assert from 'node:assert/strict';
import { existsSync, globSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { FORMAT_MAX } from '../../src/storage/log/index.ts';
import { runCli } from '../support/cli.ts';
import { testConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { collectedRequest } from '../support/ingest.ts';
import { batchOf, gzipped, JAVA_BATCHES, withAttributes } from '../support/kafka-batches.ts';
import { KafkaClient } from '../support/kafka-client.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers } from '../support/loggers.ts';
import { podLogRequests } from '../support/pod-logs.ts';
import { lastRelease } from '../support/releases.ts';
import { S3Server } from '../support/s3-server.ts';
import {
  appendAs,
  BUCKET_FORMAT,
  bucketUrlOf,
  CLUSTER,
  collect,
  contentsOf,
  download,
  exportOf,
  FIRST_BATCH,
  LEAK,
  ORDER_BATCH,
  OUTAGES,
  outagePod,
  pack,
  RENAMED,
  SPILL,
  settingsOf,
} from './contents.ts';

const MiB = 1024 * 1024;
const DAY_MS = 24 * 3600 * 1000;
/** The logger's day ends at this time of the real clock, because the export merges only finished days. */
const MIDNIGHT_MS = Date.now() + 300_000;
/** The data is old from the start, so the test does not change its result as the data ages. */
const AGE_MS = 365 * DAY_MS + (MIDNIGHT_MS % DAY_MS);
const ROUNDS = 7;
const FILLER_BYTES = 400_000;
const BUSY_ROUNDS = 26;
const MERGED_BATCHES = 700;
const POD_REQUESTS = 12;
/** Compaction leaves the records of the last 10 s alone. */
const COMPACTION_LAG_MS = 11_000;
/** For the leader's background work, which runs once a second. */
const SETTLE_MS = 3000;
const ALL = 'log?limit=100000';

async function call(url: string, method: string, body?: object): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const answer = await fetch(url, { method, ...(body && { headers, body: JSON.stringify(body) }) });
  assert.ok(answer.ok, await answer.text());
}

async function produce({ kafka }: LoggerProcess, name: string, batch: Buffer): Promise<void> {
  const client = await KafkaClient.connect(Number(kafka.split(':')[1]));
  const topicData = [{ name, topicId: '', partitionData: [{ index: 0, records: [batch] }] }];
  const { responses } = await client.ask('Produce', 9, { acks: -1, timeoutMs: 10_000, topicData });
  client.socket.destroy();
  assert.equal(responses[0]?.partitionResponses[0]?.errorCode, 0);
}

/** Topics, groups and compressed batches: some in the first segment, some in the last. */
async function addFormat2(logger: LoggerProcess, round: number): Promise<void> {
  const root = `${logger.api}/api/v1`;
  if (round === 0)
    for (const topic of ['orders', 'deleted', 'renewed', 'empty'])
      await call(`${root}/topics/${topic}`, 'PUT');
  await appendAs(`${root}/topics/orders/log`, ORDER_BATCH.producer, 2 * round, ORDER_BATCH.recordsOf(round));
  await produce(logger, 'orders', gzipped(batchOf([`gzip ${round}`, null])));
  await call(`${root}/groups/billing/offsets/orders`, 'PUT', { offset: round });
  if (round === 0) {
    for (const topic of ['deleted', 'renewed']) await appendAs(`${root}/topics/${topic}/log`, 4, 0, ['gone']);
    for (const topic of ['deleted', CLUSTER])
      await call(`${root}/groups/audit/offsets/${topic}`, 'PUT', { offset: 1 });
  }
  if (round !== ROUNDS - 1) return;
  for (const topic of ['deleted', 'renewed']) await call(`${root}/topics/${topic}`, 'DELETE');
  await call(`${root}/topics/renewed`, 'PUT');
  for (const batch of Object.values(JAVA_BATCHES))
    await produce(logger, 'renewed', anonymous(Buffer.from(batch, 'base64')));
}

/** Without its producer, whose sequence does not begin at 0. */
function anonymous(batch: Buffer): Buffer {
  const [producerAt, producerEnd, attributesAt] = [43, 57, 21];
  return withAttributes(batch.fill(0xff, producerAt, producerEnd), batch.readInt16BE(attributesAt));
}

const FORMAT_2_PATHS = [
  '/topics/orders/producers/3',
  '/topics/renewed/producers/4',
  ...['orders', 'deleted', 'renewed', 'empty'].map((topic) => `/topics/${topic}/${ALL}`),
];

/** Partitions, settings and producers' times. */
async function addFormat4({ api }: LoggerProcess): Promise<void> {
  const topic = `${api}/api/v1/topics/parted`;
  await call(topic, 'PUT', { partitions: 2, settings: { 'message.timestamp.type': 'CreateTime' } });
  await call(topic, 'PATCH', { partitions: 3, settings: { 'max.message.bytes': 500_000 } });
  for (const partition of [0, 2]) {
    await appendAs(`${topic}/log?partition=${partition}`, 5, 0, [
      { value: `in ${partition}`, createTime: 1000 },
      { value: 'b', createTime: 5 },
    ]);
    await call(`${api}/api/v1/groups/billing/offsets/parted?partition=${partition}`, 'PUT', { offset: 1 });
  }
}

const FORMAT_4_PATHS = [
  '/topics/parted/producers/5?partition=2',
  ...[0, 1, 2].map((partition) => `/topics/parted/${ALL}&partition=${partition}`),
];

/** Kept, compacted and trimmed topics. Traffic then pushes their segments out, so that they are in packs. */
async function addFormat5({ api }: LoggerProcess): Promise<void> {
  const topics = `${api}/api/v1/topics`;
  const forEver = { settings: { 'retention.ms': -1 } };
  for (const topic of [RENAMED, 'orders', 'renewed', 'parted'])
    await call(`${topics}/${topic}`, 'PATCH', forEver);
  await call(`${topics}/users`, 'PUT', { settings: { 'cleanup.policy': 'compact' } });
  await call(`${topics}/busy`, 'PUT');
  const users = ['a', 'b', 'a', 'c', 'b', 'd'].map((key, at) => ({
    key,
    value: at === 4 ? null : `${key} ${at}`,
  }));
  await appendAs(`${topics}/users/log`, 6, 0, users);
  await call(`${topics}/orders/records?below=3`, 'DELETE');
  await sleep(COMPACTION_LAG_MS);
  for (let round = 0; round < BUSY_ROUNDS; round++) {
    await appendAs(`${topics}/busy/log`, 7, round, [String(round % 10).repeat(FILLER_BYTES)]);
    await sleep(200);
  }
  await eventually('the first segment is deleted', async () => !existsSync(firstSegment));
  await eventually('users is compacted', async () => {
    const path = `/topics/users/${ALL}`;
    return (await contentsOf(api, [path]))[path]?.rows.length === 4;
  });
}

const FORMAT_5_PATHS = ['users', 'busy'].map((topic) => `/topics/${topic}/${ALL}`);

async function restart(format: number): Promise<void> {
  if (logger.running) await logger.terminate();
  const bucket = format >= BUCKET_FORMAT && { ...s3.environment, DLOG_BUCKET_URL: bucketUrl };
  logger.start(undefined, { ...settingsOf(format), ...bucket });
  await loggers.inSync();
}

/** Two backups, so that the newest has a parent. */
async function addFormat6({ api }: LoggerProcess): Promise<void> {
  for (const sequence of [0, 1]) {
    await appendAs(`${api}/api/v1/topics/orders/log`, 8, sequence, ['with a bucket']);
    await sleep(SETTLE_MS);
    await eventually('all is saved', async () => (await logger.status())?.bucket?.backupAgeMs === 0);
  }
}

/** Small batches of several producers and of lines, merged in a pack. The lines also leave an index of that release. */
async function addFormat7({ api }: LoggerProcess): Promise<void> {
  const topic = `${api}/api/v1/topics/merged`;
  await call(topic, 'PUT', { settings: { 'compression.type': 'zstd', 'retention.ms': -1 } });
  for (let number = 0; number < MERGED_BATCHES; number++) {
    const line = {
      level: number % 100 === 0 ? 'error' : 'info',
      msg: `line ${number} `.padEnd(440, 'done '),
    };
    if (number % 10 === 0) await call(`${topic}/lines`, 'POST', line);
    else {
      const record = {
        key: `key ${number}`,
        value: JSON.stringify(line),
        headers: [{ key: 'a', value: 'b' }],
      };
      await appendAs(`${topic}/log`, 10 + (number % 10), Math.floor(number / 10), [record]);
    }
  }
  await eventually('batches are merged', async () => (await mergedBytes(api)) > 0);
}

const FORMAT_7_PATHS = [`/topics/merged/${ALL}`, '/topics/merged/producers/11'];

const mergedBytes = async (api: string): Promise<number> =>
  Number(
    /^distributed_logger_merge_saved_bytes_total (\S+)/m.exec(
      await (await fetch(`${api}/metrics`)).text(),
    )?.[1],
  );

async function dlog(...args: string[]): Promise<void> {
  const { code, errors } = await runCli(args, {
    main: last.dlog,
    environment: s3.environment,
  });
  assert.equal(code, 0, errors);
}

async function exportTo(table: string): Promise<void> {
  await call(`${logger.api}/api/v1/backups`, 'POST');
  await dlog(...exportOf(bucketUrl, table));
}

/** The collector's lines, compact and merged, in topics that share a budget. The table gets the first half. */
async function addFormat8({ api }: LoggerProcess, table: string): Promise<void> {
  const settings = { 'otlp.format': 'line', 'budget.bytes': 64 * MiB, 'retention.ms': -1 };
  await call(`${api}/api/v1/topics/pods`, 'PUT', { settings });
  const before = await mergedBytes(api);
  const requests = (await podLogRequests(Date.now() - AGE_MS)).slice(0, POD_REQUESTS);
  for (const [at, request] of requests.entries()) {
    for (const one of JSON.parse(request).resourceLogs)
      await collect(api, JSON.stringify({ resourceLogs: [one] }));
    if (at + 1 === POD_REQUESTS / 2) await exportTo(table);
  }
  await eventually('lines are merged', async () => (await mergedBytes(api)) > before);
}

const FORMAT_8_PATHS = [
  ...['shop', 'payments', 'ingress', 'ops'].map((namespace) => `/topics/pods.${namespace}/${ALL}`),
  '/search/values?topic=pods*&field=workload',
  '/search/values?topic=pods*&field=level&q=cluster:demo+namespace:shop',
  '/search/values?topic=pods*&field=service&q=service_extracted:*',
];

function print(namespace: string, line: string): Promise<void> {
  const nanos = BigInt(Date.now() - AGE_MS) * 1_000_000n;
  const resource = { 'k8s.namespace.name': namespace };
  return collect(logger.api, collectedRequest([{ line, nanos, resource }]));
}

/** The release's watcher finds two workloads without a ready pod, and one of them recovers. Its saved state goes into `outages.json`. */
async function addOutages({ api }: LoggerProcess): Promise<void> {
  const { Readiness } = await last.import('events/readiness.ts');
  const { entriesFor } = await last.import('events/records.ts');
  const { encodeRequests } = await last.import('shipping/otlp.ts');
  const readiness = new Readiness();
  const endMs = Date.now() - AGE_MS;
  const ago = (minutes: number): number => endMs - minutes * 60_000;
  const reports = [];
  for (const name of [OUTAGES.down, OUTAGES.recovered])
    readiness.notePod({ type: 'ADDED', object: outagePod(name, ago(20), false) }, ago(20));
  for (const minutes of [20, 14, 13]) reports.push(...readiness.takeDue(ago(minutes)));
  readiness.notePod({ type: 'MODIFIED', object: outagePod(OUTAGES.recovered, ago(5), true) }, ago(5));
  reports.push(...readiness.takeDue(ago(4)));
  assert.deepEqual(
    reports.map(({ status }) => status.state),
    ['down', 'down', 'up'],
  );
  const entries = reports.flatMap((report) => entriesFor(report, 'demo', String, endMs));
  const [{ body }] = encodeRequests(entries, endMs);
  const headers = {
    'content-type': 'application/x-protobuf',
    'content-encoding': 'zstd',
    'dlog-topic': 'pods.{namespace}',
  };
  const answer = await fetch(`${api}/v1/logs`, { method: 'POST', headers, body });
  assert.equal(answer.status, 200, await answer.text());
  await writeFile(join(directory, 'outages.json'), JSON.stringify({ endMs, saved: readiness.saved }));
}

/** Namespaces beyond the 510th partition, both kinds of erasure, pods' lines that only the bucket and its index have, and a merged day. */
async function addFormat9({ api }: LoggerProcess, table: string): Promise<void> {
  const topics = `${api}/api/v1/topics`;
  const filesOfShop = () => globSync(`${table}/topic=pods.shop/**/*.parquet`).length;
  await call(`${topics}/wide`, 'PUT', { partitions: 510 });
  await appendAs(`${topics}/wide/log?partition=509`, 20, 0, ['in the last partition']);
  await call(`${topics}/wide`, 'PATCH', { settings: { 'retention.ms': -1 } });
  for (const line of [LEAK.erased, LEAK.kept]) await print(LEAK.namespace, line);
  for (const line of SPILL.lines.slice(0, 2)) await print(SPILL.namespace, line);
  await addOutages(logger);
  await exportTo(table);
  assert.equal(filesOfShop(), 2);
  await call(`${topics}/pods.${LEAK.namespace}/records?below=1`, 'DELETE');
  await dlog('erase', `pods.${LEAK.namespace}`, '--table', table, '--yes', '--url', api);
  for (let round = 0; round < BUSY_ROUNDS; round++) {
    await appendAs(`${topics}/busy/log`, 21, round, ['x'.repeat(FILLER_BYTES)]);
    await sleep(200);
  }
  // The earlier lines have left the volume's segments by now, and these have not.
  for (const line of SPILL.lines.slice(2)) await print(SPILL.namespace, line);
  await exportTo(table);
  await dlog('erase', '--matching', SPILL.secret, '--table', table, '--yes', '--url', api);
  await sleep(Math.max(0, MIDNIGHT_MS + SETTLE_MS - Date.now()));
  await eventually('the bucket has an index', async () =>
    (await s3.keys(bucketUrl)).some((key) => key.includes('/index/')),
  );
  await print('shop', 'on the next day');
  await exportTo(table);
  assert.equal(filesOfShop(), 2, 'one for each day');
}

const FORMAT_9_PATHS = [
  `/topics/wide/${ALL}&partition=509`,
  '/topics/wide/producers/20?partition=509',
  `/topics/pods.${LEAK.namespace}/${ALL}`,
  `/topics/pods.${LEAK.namespace}/log?offset=0`,
  '/search/values?topic=pods*&field=message&q=password',
  ...[SPILL, OUTAGES].map(({ namespace }) => `/topics/pods.${namespace}/${ALL}`),
  `/search/values?topic=pods.${SPILL.namespace}&field=message`,
];

/** Stops the logger, and stores the archive. */
async function store(paths: readonly string[]): Promise<void> {
  await sleep(SETTLE_MS);
  const contents = await contentsOf(logger.api, [`/${ALL}`, '/producers/1', '/topics', '/groups', ...paths]);
  await writeFile(join(directory, 'contents.json'), JSON.stringify(contents));
  await logger.terminate();
  await download(s3, bucketUrl, directory);
  pack(archive, directory, [basename(logger.dataDir), 'contents.json', 'outages.json', 'bucket', 'table']);
  console.log(archive);
}

const last = await lastRelease();
const { version } = JSON.parse(await readFile(join(last.directory, 'package.json'), 'utf8'));
const archive = `${FORMAT_MAX}-by-${version}`;
const bucketUrl = bucketUrlOf(archive);

await using ends = new AsyncDisposableStack();
const owner = { after: (end: () => Promise<void>) => ends.defer(end), diagnostic: console.log };
const clocks = await mkdtemp(join(tmpdir(), 'distributed-logger-clocks-'));
ends.defer(() => rm(clocks, { recursive: true }));
await writeFile(join(clocks, 'logger-0'), String(-AGE_MS));
const s3 = await S3Server.start();
ends.defer(async () => s3.close());
const loggers = await Loggers.start(owner, {
  consulUrls: (await testConsul(owner)).urls,
  count: 1,
  kafka: true,
  main: last.logger,
  nodeArguments: ['--import', new URL('../support/wrong-clock.js', import.meta.url).href],
  environment: { DLOG_CLUSTER: CLUSTER, DLOG_SEGMENT_SIZE_BYTES: String(MiB), TEST_CLOCKS: clocks },
});
const [logger] = loggers.all as [LoggerProcess];
const firstSegment = join(logger.dataDir, 'log', `${'0'.repeat(20)}.log`);
const directory = dirname(logger.dataDir);
const table = join(directory, 'table');
const log = `${logger.api}/api/v1/log`;

await appendAs(log, FIRST_BATCH.producer, 0, FIRST_BATCH.records);
await restart(1);
for (let round = 0; round < ROUNDS; round++) {
  // A further epoch.
  if (round === 3) await restart(1);
  await appendAs(log, 2, 2 * round, [`round ${round}`, String(round).repeat(FILLER_BYTES)]);
  await addFormat2(logger, round);
}
assert.ok(existsSync(firstSegment));
await restart(3);
await addFormat4(logger);
await restart(FORMAT_MAX);
await addFormat5(logger);
await addFormat7(logger);
await addFormat8(logger, table);
await addFormat9(logger, table);
await addFormat6(logger);
await store(
  [
    '/producers/2',
    FORMAT_2_PATHS,
    FORMAT_4_PATHS,
    FORMAT_5_PATHS,
    FORMAT_7_PATHS,
    FORMAT_8_PATHS,
    FORMAT_9_PATHS,
  ].flat(),
);
