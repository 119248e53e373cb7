// Real loggers with a real S3 server. The tests are one story, each continuing where the last one ended.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ListObjectsV2Command, S3Client } from '@aws-sdk/client-s3';
import { recordsOf } from '../../../src/common/batch/index.ts';
import { s3Stores } from '../../../src/storage/bucket/index.ts';
import { runCli } from '../../support/cli.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { KafkaClient } from '../../support/kafka-client.ts';
import { storySteps } from '../../support/kube-story.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';
import { BUCKET, S3Server, SECRET_KEY } from '../../support/s3-server.ts';

const consul = sharedConsul();
const MiB = 1024 * 1024;
const VOLUME_BYTES = MiB;
/** With a C1 control and a direction mark. */
const RARE = 'rare \u009b\u202e';
const BATCHES = 40;
const BATCH = 25;
const RECORDS = BATCHES * BATCH;
const textOf = (offset: number) => `${offset} `.padEnd(10_000, String(offset % 7));

const ends: (() => Promise<void>)[] = [];
const owner = { after: (end) => ends.unshift(end), diagnostic: console.log };
let s3: S3Server;
let url: string;
let restoredUrl: string;
let first: Loggers;
let latest: Loggers;

const step = storySteps(async () => {
  for (const { id, lines } of latest.all) console.log(id, lines.slice(-10));
});

const settings = (more = {}) => ({
  ...s3.environment,
  DLOG_BUCKET_URL: url,
  DLOG_BUCKET_BACKUP_MS: '300',
  DLOG_RETENTION_BYTES: String(VOLUME_BYTES),
  ...more,
});
async function make(environment, count = 3) {
  latest = await Loggers.make(owner, { consulUrls: consul().urls, kafka: true, environment, count });
  return latest;
}
async function start(environment, count = 3) {
  const loggers = await make(environment, count);
  for (const logger of loggers.all) logger.start();
  await loggers.inSync();
  return loggers;
}
const dlog = (...args: string[]) => runCli(args, { environment: s3.environment });
const stop = (loggers: Loggers) => Promise.all(loggers.all.map((logger) => logger.kill()));

async function call(logger: LoggerProcess, method: string, path: string, body?: unknown, headers = {}) {
  const type = body === undefined ? {} : { 'content-type': 'application/json' };
  const request = { method, headers: { ...type, ...headers }, body: JSON.stringify(body) };
  const response = await fetch(`${logger.api}/api/v1${path}`, request);
  const text = await response.text();
  return {
    status: response.status,
    lines: text
      .split('\n')
      .filter(Boolean)
      .map((line) => JSON.parse(line)),
  };
}

/** With a producer, so that it can be repeated through an election. */
function append(loggers: Loggers, batch: number) {
  const values = Array.from({ length: BATCH }, (_, at) => ({ value: textOf(batch * BATCH + at) }));
  const producer = { 'Producer-Id': '7', 'Producer-Epoch': '0', 'Producer-Seq': String(batch * BATCH) };
  return eventually(`batch ${batch} is stored`, async () => {
    const logger = loggers.all.find(({ running }) => running)!;
    const answer = await call(logger, 'POST', '/log', values, producer).catch(() => null);
    assert.ok(!answer || answer.status < 400 || answer.status >= 500, JSON.stringify(answer));
    return answer !== null && answer.status < 300 && answer.lines[0];
  });
}

async function readAll(logger: LoggerProcess, count: number) {
  const rows = [];
  while (rows.length < count) {
    const page = await eventually(`${logger.id} serves offset ${rows.length}`, async () => {
      const { status, lines } = await call(logger, 'GET', `/log?offset=${rows.length}&limit=1000`);
      assert.ok(status === 200 || status === 503, JSON.stringify(lines));
      return status === 200 && lines.length > 0 && lines;
    });
    rows.push(...page);
  }
  assert.equal(rows.length, count);
  assert.equal(
    rows.findIndex((row, at) => row.offset !== at || row.value !== textOf(at)),
    -1,
  );
  return rows;
}

const metric = async ({ api }: LoggerProcess, name: string) =>
  Number(
    new RegExp(`^distributed_logger_${name} (.*)`, 'm').exec(
      await (await fetch(`${api}/metrics`)).text(),
    )?.[1],
  );
const isSmall = async (logger: LoggerProcess) => (await metric(logger, 'log_size_bytes')) < 2 * VOLUME_BYTES;
/** Also while a member is down. */
const leaderOf = (loggers: Loggers) => loggers.inSync(loggers.all.map(({ id }) => id));
const saved = async (loggers: Loggers) => {
  const leader = await leaderOf(loggers);
  await eventually('all is saved', async () => {
    const { bucket } = (await leader.status()) ?? {};
    return bucket?.backupAgeMs === 0 && bucket.backup?.includes(bucket.folder) && (await isSmall(leader));
  });
  return leader;
};
const warning = (logger: LoggerProcess, code: string) =>
  eventually(`a warning ${code}`, async () =>
    (await logger.status())?.warnings?.find((one) => one.code === code),
  );

before(async () => {
  s3 = await S3Server.start();
  url = s3.newUrl();
  Object.assign(process.env, s3.environment);
});
after(async () => {
  for (const end of ends) await end();
  await s3?.close();
});

test('the store reads ranges, and lists more than one page', async (t) => {
  const store = s3Stores(t.signal)(s3.newUrl());
  const names = Array.from({ length: 10 }, (_, at) => `${1000 + at}`);
  await Promise.all(names.map((name) => store.put(`many/${name}`, Buffer.from(name))));
  // The server's own pages have a thousand keys.
  const { send } = S3Client.prototype;
  const { mock } = t.mock.method(S3Client.prototype, 'send', function (command, options) {
    if (command instanceof ListObjectsV2Command) command.input.MaxKeys = 4;
    return send.call(this, command, options);
  });
  assert.deepEqual((await Array.fromAsync(store.list('many/'))).sort(), names);
  assert.equal(mock.callCount(), 3);
  assert.deepEqual(await Array.fromAsync(store.list('')), ['many/']);
  assert.equal(String(await store.get('many/1002', { at: 2, size: 5 })), '02');
  assert.equal(String(await store.get('many/1002', { at: 9, size: 5 })), '');
  await store.remove('many/1002');
  await store.remove('many/1002');
  assert.equal(await store.get('many/1002', { at: 0, size: 1 }), null);
});

test('a wrong key and a wrong bucket are named, without the key, and appends go on', async () => {
  const wrongKey = `not-the-${SECRET_KEY}`;
  const loggers = await make(settings({ DLOG_BUCKET_URL: s3.newUrl(), AWS_SECRET_ACCESS_KEY: wrongKey }), 1);
  const [logger] = loggers.all;
  // A new log waits, because the bucket may have its backup.
  logger.start();
  await eventually('the cause is named', async () =>
    /check AWS_SECRET_ACCESS_KEY/.test((await warning(logger, 'restore-blocked')).message),
  );
  await logger.kill();
  logger.start(undefined, { DLOG_AUTO_RESTORE: 'false' });
  await loggers.inSync();
  await append(loggers, 0);
  await warning(logger, 'bucket-unusable');
  const health = await dlog('health', '--url', logger.api);
  assert.equal(health.code, 1);
  assert.match(health.errors, /logger-0 cannot use .*SignatureDoesNotMatch.*check AWS_SECRET_ACCESS_KEY/);
  await logger.kill();
  logger.start(undefined, { DLOG_BUCKET_URL: 's3://missing/logs', AWS_SECRET_ACCESS_KEY: SECRET_KEY });
  assert.match((await warning(logger, 'bucket-unusable')).message, /s3:\/\/missing\/logs.*NoSuchBucket/);
  await logger.kill();
  assert.ok(logger.lines.some((line) => line.includes('SignatureDoesNotMatch')));
  assert.ok(!`${logger.lines}${health.errors}`.includes(SECRET_KEY));
});

step(
  'a bucket is taken into use and frees the volumes while a member is down since before the leader started',
  async () => {
    first = await make(settings());
    for (const logger of first.all) logger.start(undefined, { DLOG_BUCKET_URL: '' });
    await first.inSync();
    await stop(first);
    for (const logger of first.all.slice(1)) logger.start();
    const leader = await leaderOf(first);
    await call(leader, 'PUT', '/topics/audit', { partitions: 2, settings: { 'retention.ms': '-1' } });
    await call(leader, 'POST', '/topics/audit/log?partition=1', [RARE]);
    for (let batch = 0; batch < BATCHES; batch += 1) await append(first, batch);
    await call(leader, 'PUT', '/groups/billing/offsets/audit?partition=1', { offset: 1 });
    await saved(first);
  },
);

step(
  'a log of ten times the volume is read from every logger, also from the late one and a new one',
  async () => {
    const [late] = first.all;
    late.start();
    const wiped = first.others(await first.inSync()).at(-1);
    await wiped.kill();
    await wiped.wipe();
    wiped.start();
    await first.inSync();
    for (const logger of first.all) {
      const rows = await readAll(logger, RECORDS);
      await eventually(`${logger.id} keeps little`, () => isSmall(logger));
      const { timestamp } = rows[10 * BATCH];
      const { lines } = await call(logger, 'GET', `/offsets?timestamp=${timestamp}`);
      assert.equal(
        lines[0].offset,
        rows.findIndex((row) => row.timestamp === timestamp),
      );
    }
  },
);

step('old records are fetched by Kafka clients, and found by a search', async () => {
  const leader = await first.inSync();
  const client = await KafkaClient.connect(Number(leader.kafka.split(':')[1]));
  const partitions = [{ partition: 0, fetchOffset: 30, partitionMaxBytes: 1 }];
  const topics = [{ topic: first.cluster, topicId: '', partitions }];
  const { responses } = await client.ask('Fetch', 11, {
    maxWaitMs: 0,
    minBytes: 1,
    topics,
    forgottenTopicsData: [],
  });
  client.socket.destroy();
  const [record] = recordsOf([responses[0].partitions[0].records].flat(), 30);
  assert.deepEqual([record.offset, String(record.value)], [30, textOf(30)]);
  const { lines } = await call(leader, 'GET', '/topics/audit/search?q=rare');
  assert.deepEqual([lines[0].value, lines[1].end.complete], [RARE, true]);
});

step(
  'while the bucket hangs, a leader is elected and commits, old reads are retriable, and nothing unsaved goes',
  async () => {
    const old = await saved(first);
    s3.pause();
    await old.kill();
    for (let batch = BATCHES; batch < BATCHES + 12; batch += 1) await append(first, batch);
    old.start();
    const leader = await first.inSync();
    const { status, lines } = await call(old, 'GET', '/log?offset=0');
    assert.deepEqual([status, lines[0].code], [503, 'bucket-unavailable']);
    assert.equal((await leader.status()).offsets.first, 0);
    assert.ok((await metric(leader, 'log_size_bytes')) > 12 * BATCH * textOf(0).length);
    assert.ok((await metric(leader, 'bucket_backup_age_seconds')) > 0);
    s3.resume();
    await saved(first);
    await readAll(old, RECORDS + 12 * BATCH);
  },
);

const ALL = RECORDS + 12 * BATCH;

step('one logger that leads with short limits and without the bucket deletes nothing', async () => {
  const leader = await saved(first);
  const [odd] = first.others(leader);
  await odd.kill();
  odd.start(undefined, { DLOG_BUCKET_URL: 'off', DLOG_BUCKET_RETENTION_MS: '1', DLOG_RETENTION_MS: '1' });
  await eventually('it leads', async () => {
    const now = await first.inSync();
    return now === odd || void (await call(now, 'POST', '/leader/transfer', { to: odd.id }));
  });
  assert.match(
    (await warning(odd, 'bucket-unusable')).message,
    /only when DLOG_BUCKET_URL is off on all members/,
  );
  // The leader's jobs run every second.
  await sleep(2500);
  await odd.kill();
  odd.start();
  await saved(first);
  await readAll(odd, ALL);
});

step('dlog exports a topic without a logger, as the API shows it', async () => {
  const leader = await saved(first);
  const rows = await readAll(leader, ALL);
  await stop(first);
  const exported = (await dlog('bucket', 'export', url)).output.trim().split('\n');
  assert.deepEqual(
    exported.map((line) => JSON.parse(line)),
    rows.map((row) => ({ ...row, partition: 0 })),
  );
  const { output } = await dlog('bucket', 'export', url, '--topic', 'audit');
  assert.doesNotMatch(output, /[^\n -~]/);
  const { value, partition } = JSON.parse(output);
  assert.deepEqual([value, partition], [RARE, 1]);
});

step('dlog writes a table once, and fails if it cannot', async () => {
  const table = s3.newUrl();
  const exportTo = (place: string) =>
    dlog('bucket', 'export', url, '--format=parquet', '--topic=au*', '--to', place);
  assert.match(
    (await exportTo(table)).output,
    /wrote 1 record in 1 file, removed 0 files; the backup is from 2/,
  );
  assert.match((await exportTo(table)).output, /wrote 0 records/);
  const [mark, ...files] = (await s3.keys(table)).sort();
  assert.match(mark, /\/_merged\/log-[^/]+\.0-of-1\.\d+\.\d{4}-\d\d-\d\d$/);
  assert.match(String(files), /^[^,]+\/topic=audit\/date=[^,]+\.0-1\.parquet$/);
  const taken = await dlog(
    'bucket',
    'export',
    url,
    '--format=parquet',
    '--to',
    table,
    '--take-over',
    '--yes',
  );
  assert.match(taken.output, /the table has no files of a log that log-\S+ was restored from/);
  const refused = await exportTo(`${import.meta.filename}/table`);
  assert.deepEqual([refused.code, refused.output], [1, '']);
  assert.match(refused.errors, /cannot write .*ENOTDIR/);
  assert.match(
    (await exportTo(`${url}/log-20260131-5f2c09ab31de/shared`)).errors,
    /is inside the backup folder of a log/,
  );
});

step(
  'a restore finds the backup beside that of an empty cluster, continues it, and changes none of its objects',
  async () => {
    const objects = await s3.keys(url);
    const mistaken = await start(settings(), 1);
    await saved(mistaken);
    await stop(mistaken);

    const loggers = await start(settings({ DLOG_RESTORE_FROM: url, DLOG_BUCKET_HISTORY_MS: '1000' }));
    const leader = await loggers.inSync();
    const rows = await readAll(loggers.others(leader)[0], ALL);
    const [audit] = (await call(leader, 'GET', '/topics/audit')).lines;
    assert.deepEqual([audit.partitions.length, audit.settings], [2, { 'retention.ms': '-1' }]);
    assert.equal((await call(leader, 'GET', '/topics/audit/log?partition=1&offset=0')).lines[0].value, RARE);
    assert.equal((await call(leader, 'GET', '/groups')).lines[0].groups[0].topics[0].offset, 1);
    const last = ALL / BATCH - 1;
    assert.equal((await append(loggers, last)).offset, last * BATCH, 'a repeated batch is not stored again');
    const next = await append(loggers, last + 1);
    assert.equal(next.offset, ALL);
    assert.ok(next.epoch > rows.at(-1).epoch + 1000, 'also above the epochs that the backup has missed');

    // The variable stays set.
    const [wiped] = loggers.others(await saved(loggers));
    await stop(loggers);
    await wiped.wipe();
    for (const logger of loggers.all) logger.start();
    const { bucket } = await (await loggers.inSync()).status();
    restoredUrl = `${url}/${bucket.folder}`;
    await readAll(wiped, ALL + BATCH);
    const backups = async () => (await s3.keys(`${url}/${bucket.folder}/backups`)).length;
    await eventually('the sweep has left one backup', async () => (await backups()) === 1);
    await stop(loggers);
    const kept = new Set(await s3.keys(url));
    assert.deepEqual(
      objects.filter((key) => !kept.has(key)),
      [],
    );
  },
);

step('dlog restore --from prepares a directory, and the logger names a damaged object', async () => {
  // The other one has no order, and must not begin an empty log.
  const loggers = await make(settings({ DLOG_BUCKET_URL: s3.newUrl() }), 2);
  const [other, logger] = loggers.all;
  const refused = await dlog('restore', '--from', url, logger.dataDir);
  assert.match(refused.errors, new RegExp(`name one of them: .*${restoredUrl} `));
  const prepared = await dlog('restore', '--from', restoredUrl, logger.dataDir);
  assert.equal(prepared.code, 0, prepared.errors);
  const key = (await s3.keys(url)).filter((one) => one.includes('/partitions/default-0/')).sort(byStamp)[0];
  const bytes = await s3Stores(new AbortController().signal)(`s3://${BUCKET}`).get(key);
  await s3.write(key, Buffer.from(bytes).fill(1, 0, 8));
  for (const one of [other, logger]) one.start();
  await saved(loggers);
  const answers = [];
  for (let offset = 0; offset < ALL && answers.at(-1)?.status !== 503; offset += BATCH)
    answers.push(await call(logger, 'GET', `/log?offset=${offset}&limit=1`));
  const [{ code, detail }] = answers.at(-1).lines;
  assert.equal(code, 'bucket-damaged');
  assert.ok(detail.includes(key) && (await warning(logger, 'bucket-damaged')).message.includes(key), detail);
  await s3.write(key, bytes);
  await readAll(logger, ALL + BATCH);
  await stop(loggers);
  assert.match((await dlog('restore', '--from', url, logger.dataDir)).errors, /already contains a log/);
});

step('a log that leaves its bucket begins with what the volumes have', async () => {
  for (const logger of latest.all) logger.start(undefined, { DLOG_BUCKET_URL: 'off' });
  const leader = await latest.inSync();
  await eventually('it has left', async () => (await leader.status()).bucket === undefined);
  const { status, lines } = await call(leader, 'GET', '/log?offset=0');
  assert.deepEqual([status, lines[0].first], [410, ALL + BATCH]);
});

step(
  'after the bucket was emptied while all loggers were down, they upload their volumes again',
  async () => {
    await stop(latest);
    const emptied = s3.newUrl();
    const loggers = await start(
      settings({ DLOG_BUCKET_URL: emptied, DLOG_RETENTION_BYTES: String(100 * MiB) }),
    );
    for (const batch of [0, 1]) await append(loggers, batch);
    await saved(loggers);
    await stop(loggers);
    const store = s3Stores(new AbortController().signal)(`s3://${BUCKET}`);
    for (const key of await s3.keys(emptied)) await store.remove(key);
    for (const logger of loggers.all.slice(1)) logger.start();
    await warning(await leaderOf(loggers), 'bucket-damaged');
    await eventually('there is a backup', async () =>
      (await s3.keys(emptied)).some((key) => key.includes('/backups/')),
    );
    await stop(loggers);
    assert.equal((await dlog('bucket', 'export', emptied)).output.trim().split('\n').length, 2 * BATCH);
  },
);

/** The first log's epochs are the lowest. */
const byStamp = (a: string, b: string) => (a.split('/').at(-1) < b.split('/').at(-1) ? -1 : 1);
