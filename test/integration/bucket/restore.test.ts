// Disasters, with real loggers and a real S3 server. The tests are one story of one cluster, each continuing where the last one ended.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { LogClient } from '../../../src/client/index.ts';
import { runCli } from '../../support/cli.ts';
import { sharedConsul, testConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { storySteps } from '../../support/kube-story.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';
import { S3Server } from '../../support/s3-server.ts';

const consul = sharedConsul();
const WRONG_CLOCK = new URL('../../support/wrong-clock.js', import.meta.url).href;
const DAY_MS = 24 * 3600 * 1000;

const ends: (() => Promise<void>)[] = [];
const owner = { after: (end) => ends.unshift(end), diagnostic: console.log };
let s3: S3Server;
let url: string;
let loggers: Loggers;
/** What the log must hold. */
const values: string[] = [];

const step = storySteps(async () => {
  for (const { id, lines } of loggers.all) console.log(id, lines.slice(-12));
});

/** Backups are a day apart, so only an order or a stop makes one. */
const settings = (more = {}) => ({
  ...s3.environment,
  DLOG_BUCKET_URL: url,
  DLOG_BUCKET_BACKUP_MS: String(DAY_MS),
  DLOG_PRINT_RECORDS: 'false',
  DLOG_AUTO_RESTORE: 'true',
  ...more,
});
const dlog = (...args: string[]) => runCli(args, { environment: s3.environment });
const listed = async () =>
  (await dlog('bucket', 'list', url, '--json')).output
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
const post = ({ api }: LoggerProcess, path: string, body?: unknown) =>
  fetch(`${api}/api/v1${path}`, {
    method: 'POST',
    ...(body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
  });

const backUp = async (leader: LoggerProcess) =>
  await eventually('a backup', async () => (await (await post(leader, '/backups')).json()).url);

async function append(leader: LoggerProcess, value: string) {
  assert.ok((await post(leader, '/log', [value])).ok);
  values.push(value);
}

async function valuesOf({ api }: LoggerProcess) {
  await using client = new LogClient({ target: [api] });
  const read: string[] = [];
  for (;;) {
    const { records } = await client.read({ offset: read.length });
    if (records.length === 0) return read;
    read.push(...records.map(({ value }) => String(value)));
  }
}

const warning = (logger: LoggerProcess, code: string) =>
  eventually(`a warning ${code}`, async () =>
    (await logger.status())?.warnings?.find((one) => one.code === code),
  );

async function lose(lost: readonly LoggerProcess[]) {
  await Promise.all(loggers.all.map((logger) => logger.kill()));
  await Promise.all(lost.map((logger) => logger.wipe()));
  await fetch(`${consul().urls[0]}/v1/kv/distributed-logger/${loggers.cluster}/leader`, { method: 'DELETE' });
}

function startAll() {
  for (const logger of loggers.all) logger.start();
  return loggers.inSync();
}

before(async () => {
  s3 = await S3Server.start();
  url = s3.newUrl();
  Object.assign(process.env, s3.environment);
});
after(async () => {
  for (const end of ends) await end();
  await s3?.close();
});

step('a cluster without a backup begins empty, and dlog backup saves it at once', async () => {
  loggers = await Loggers.make(owner, { consulUrls: consul().urls, environment: settings() });
  const leader = await startAll();
  await append(leader, 'first');
  const made = await dlog('backup', '--url', loggers.others(leader)[0].api);
  assert.equal(made.code, 0, made.errors);
  const exported = await dlog('bucket', 'export', made.output.trim());
  assert.match(exported.output, /"first"/, exported.errors);
  // A new leader may still be writing commands of its own.
  await eventually('nothing is new', async () => {
    const last = await backUp(leader);
    return (await backUp(leader)) === last;
  });
  const metrics = await (await fetch(`${leader.api}/metrics`)).text();
  assert.match(metrics, /^distributed_logger_bucket_requests_total\{operation="put"\} [1-9]/m);
  assert.match(metrics, /^distributed_logger_bucket_bytes_total\{direction="upload"\} [1-9]/m);
});

step(
  'a cluster that stops in order saves all it has acknowledged, and comes back without its volumes',
  async () => {
    const leader = await loggers.inSync();
    await append(leader, 'last');
    const writing = (async () => {
      for (;;) await append(leader, `during the stop ${values.length}`);
    })().catch(() => {});
    await Promise.all([leader, ...loggers.others(leader)].map((logger) => logger.kill('SIGTERM')));
    await writing;
    await lose(loggers.all);
    const read = await valuesOf(await startAll());
    // The append that failed may have been stored.
    assert.deepEqual(read.slice(0, values.length), values);
    values.push(...read.slice(values.length));
  },
);

step(
  'after a second loss it continues the restored log, and dlog names the folders that are needed',
  async () => {
    const leader = await loggers.inSync();
    await append(leader, 'second life');
    await backUp(leader);
    await lose(loggers.all);
    const next = await startAll();
    assert.deepEqual(await valuesOf(next), values);
    await backUp(next);
    const logs = (await listed()).sort((a, b) => (a.time < b.time ? -1 : 1));
    assert.deepEqual(
      logs.map(({ replaced, neededBy }) => [replaced, neededBy.length]),
      [
        [true, 2],
        [true, 1],
        [false, 0],
      ],
    );
    assert.deepEqual((await next.status()).warnings ?? [], []);
  },
);

step('a forgotten DLOG_RESTORE_FROM restores nothing, and names the log that has all records', async () => {
  const [first] = (await listed()).sort((a, b) => (a.time < b.time ? -1 : 1));
  const latest = (await backUp(await loggers.inSync())).split('/backups/')[0];
  await lose(loggers.all);
  for (const logger of loggers.all) logger.start(undefined, { DLOG_RESTORE_FROM: first.url });
  const { message } = await warning(loggers.all[0], 'restore-blocked');
  assert.ok(message.includes(`is continued by ${latest} `), message);
  await Promise.all(loggers.all.map((logger) => logger.kill()));
  for (const logger of loggers.all) logger.start(undefined, { DLOG_RESTORE_FROM: '' });
  assert.deepEqual(await valuesOf(await loggers.inSync()), values);
  await backUp(await loggers.inSync());
});

step('a rebuild behind the bucket is refused, and if it is forced the newer backup stays', async () => {
  const leader = await loggers.inSync();
  const [survivor] = loggers.others(leader);
  await survivor.kill();
  assert.ok((await post(leader, '/log', ['only in the bucket'])).ok);
  const newer = await backUp(leader);
  await lose(loggers.others(survivor));
  survivor.start(undefined, { DLOG_BUCKET_HISTORY_MS: '1000' });
  await eventually('the register is missed', async () =>
    /is missing/.test((await survivor.status())?.obstacle),
  );
  const { code, detail } = await (await post(survivor, '/register/rebuild')).json();
  assert.equal(code, 'rebuild-impossible');
  assert.ok(detail.includes(`DLOG_RESTORE_FROM=${newer.split('/backups/')[0]}`), detail);

  await eventually(
    'the rebuild',
    async () => (await post(survivor, '/register/rebuild?ignoreBackup=true')).ok,
  );
  await append(await loggers.inSync(), 'after the rebuild');
  const own = await backUp(survivor);
  assert.notEqual(own.split('/backups/')[0], newer.split('/backups/')[0]);
  assert.deepEqual(await valuesOf(survivor), values);
  assert.match((await dlog('bucket', 'export', newer)).output, /only in the bucket/);
});

step('a new log beside a backup of its name warns, and so does a restore that cannot choose', async () => {
  await lose(loggers.all);
  for (const logger of loggers.all) logger.start(undefined, { DLOG_AUTO_RESTORE: 'false' });
  const leader = await loggers.inSync();
  const { message } = await warning(loggers.others(leader)[0], 'backup-ignored');
  assert.ok(message.includes(`${values.length} records`), message);
  await eventually('it is logged', async () => leader.lines.some((line) => line.includes('backup-ignored')));
  assert.ok((await post(leader, '/log', ['mistaken'])).ok);
  await backUp(leader);

  await lose(loggers.all);
  const [logger] = loggers.all;
  logger.start(undefined, { DLOG_AUTO_RESTORE: 'true' });
  await eventually('it is logged', async () =>
    logger.lines.some((line) => /backups of several logs.*DLOG_RESTORE_FROM=BACKUP_URL/.test(line)),
  );
  await logger.kill();
});

test('by default a second install waits, and a lost one comes back only by the steps that it prints', async (t) => {
  const { DLOG_AUTO_RESTORE: _, ...environment } = settings({ DLOG_BUCKET_URL: s3.newUrl() });
  const first = await Loggers.start(t, { consulUrls: consul().urls, environment });
  const leader = await first.inSync();
  await post(leader, '/log', ['of production']);
  const backup = await backUp(leader);
  const choiceOf = (logger: LoggerProcess) =>
    eventually('a choice', async () =>
      (await logger.status())?.warnings?.find(({ message }) => message.includes('waits for your choice')),
    );

  const [wiped] = first.others(leader);
  await wiped.kill();
  await wiped.wipe();
  wiped.start();
  await first.inSync();
  assert.ok(!wiped.lines.some((line) => line.includes('restore-blocked')), 'a joining logger needs no step');

  const second = await Loggers.make(t, {
    consulUrls: (await testConsul(t)).urls,
    count: 1,
    environment: { ...environment, DLOG_CLUSTER: first.cluster },
  });
  const [staging] = second.all;
  staging.start();
  const { message } = await choiceOf(staging);
  assert.ok(message.includes(`${backup.split('/backups/')[0]}/backups/`), message);
  assert.match(message, /taken .* ago, record count 1\).*DLOG_AUTO_RESTORE=true.*DLOG_AUTO_RESTORE=false/);
  assert.doesNotMatch(message, /consul kv/);
  const health = await dlog('health', '--url', staging.api);
  assert.ok(health.code === 1 && health.errors.includes('DLOG_AUTO_RESTORE=true'), health.errors);
  assert.equal((await staging.status()).leader, null);
  await staging.kill();

  await Promise.all(first.all.map((logger) => logger.kill()));
  await Promise.all(first.all.map((logger) => logger.wipe()));
  for (const logger of first.all) logger.start();
  const [, key, rebuild] = /consul kv delete (\S+) && dlog ([^`]+)`/.exec((await choiceOf(leader)).message);
  const { errors } = await dlog('health', '--url', leader.api);
  assert.equal(errors.split('waits for your choice').length, 2, errors);
  await Promise.all(first.all.map((logger) => logger.kill()));
  for (const logger of first.all) logger.start(undefined, { DLOG_AUTO_RESTORE: 'true' });
  await eventually('all run', async () =>
    (await Promise.all(first.all.map((one) => one.status()))).every(Boolean),
  );
  await fetch(`${consul().urls[0]}/v1/kv/${key}`, { method: 'DELETE' });
  const rebuilt = await dlog(...rebuild.split(' '), '--yes', '--url', leader.api);
  assert.equal(rebuilt.code, 0, rebuilt.errors);
  assert.deepEqual(await valuesOf(await first.inSync()), ['of production']);
});

test('a backup that is restored 40 days later has its consumer groups', async (t) => {
  const options = {
    consulUrls: consul().urls,
    count: 1,
    environment: settings({ DLOG_BUCKET_URL: s3.newUrl() }),
  };
  const commit = async ({ api }: LoggerProcess, group: string) => {
    const request = { method: 'PUT', headers: { 'content-type': 'application/json' }, body: '{"offset":1}' };
    assert.ok((await fetch(`${api}/api/v1/groups/${group}/offsets/orders`, request)).ok);
  };
  const clocks = await mkdtemp(join(tmpdir(), 'distributed-logger-clocks-'));
  t.after(() => rm(clocks, { recursive: true }));
  await writeFile(join(clocks, 'logger-0'), String(-40 * DAY_MS));
  const past = {
    nodeArguments: ['--import', WRONG_CLOCK],
    environment: { ...options.environment, TEST_CLOCKS: clocks },
  };
  const [old] = (await Loggers.start(t, { ...options, ...past })).all;
  await using client = new LogClient({ target: [old.api] });
  await client.createTopic('orders');
  await post(old, '/topics/orders/log', ['one']);
  await commit(old, 'billing');
  const backup = await client.backup();
  assert.ok(backup.timestamp < Date.now() - 39 * DAY_MS);
  const environment = { ...options.environment, DLOG_RESTORE_FROM: backup.url };
  await old.kill();
  const [late] = (await Loggers.start(t, { ...options, environment })).all;
  await commit(late, 'shipping');
  const { groups } = await (await fetch(`${late.api}/api/v1/groups`)).json();
  assert.equal(groups.length, 2, JSON.stringify(groups));
});
