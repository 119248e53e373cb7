// dlog erase with real loggers and a real S3 server. Each test first shows that its scan finds the secret in every kind of copy.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { cpSync, existsSync, globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { after, before, type TestContext, test } from 'node:test';
import { CreateBucketCommand, GetObjectCommand, PutBucketVersioningCommand } from '@aws-sdk/client-s3';
import { LogClient } from '../../../src/client/index.ts';
import { runCli } from '../../support/cli.ts';
import { podOf } from '../../support/collected-lines.ts';
import { sharedConsul } from '../../support/consul.ts';
import { filesIn, holders } from '../../support/erasure.ts';
import { eventually } from '../../support/eventually.ts';
import { collectedRequest } from '../../support/ingest.ts';
import { batchOf, gzipped } from '../../support/kafka-batches.ts';
import { KafkaClient } from '../../support/kafka-client.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';
import { sendLines } from '../../support/namespaces.ts';
import { lastRelease } from '../../support/releases.ts';
import { BUCKET, S3Server } from '../../support/s3-server.ts';

const consul = sharedConsul();
const SECRET = 'zqxjkvbwpfhunter';
const LINES = 3000;
/** In the middle of a request, and so of a merged batch, a pack and a block of the index. */
const LEAK = 1234;
/** With the hash, the compressed lines are large enough to be merged. */
const lineAt = (at: number): string =>
  `level=info order=${at} state=${at === LEAK ? SECRET : 'paid'} cart=${hash('sha256', String(at))}`;

let s3: S3Server;
before(async () => {
  s3 = await S3Server.start();
});
after(() => s3.close());

async function start(t: TestContext, more = {}, count = 3) {
  const environment = { ...s3.environment, DLOG_MERGE_AFTER_MS: '1000', ...more };
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, kafka: true, environment, count });
  await loggers.inSync();
  const client = new LogClient({ target: loggers.apis });
  t.after(() => client.close());
  const dlog = (...args: string[]) =>
    runCli([...args, ...loggers.apis.flatMap((api) => ['--url', api])], { environment: s3.environment });
  const succeeds = async (...args: string[]): Promise<string> => {
    const { code, output, errors } = await dlog(...args);
    assert.equal(code, 0, errors);
    return output;
  };
  const leader = () => loggers.inSync(loggers.all.map(({ id }) => id));
  return { loggers, client, dlog, succeeds, leader };
}
type Cluster = Awaited<ReturnType<typeof start>>;

async function post({ api }: LoggerProcess, path: string, body: string | Buffer, headers = {}) {
  const request = { method: 'POST', body, headers: { 'content-type': 'application/json', ...headers } };
  const response = await fetch(api + path, request);
  assert.ok(response.ok, await response.text());
}

const copiesOn = ({ dataDir }: LoggerProcess) => holders(filesIn(dataDir), SECRET);
const placesOn = async (logger: LoggerProcess) =>
  [...new Set((await copiesOn(logger)).map((name) => name.split(/[/-]/)[0]))].sort().join();

async function copiesAt(url: string): Promise<string[]> {
  const entries: [string, Buffer][] = [];
  for (const Key of await s3.keys(url)) {
    const { Body } = await s3.client.send(new GetObjectCommand({ Bucket: BUCKET, Key }));
    entries.push([Key, Buffer.from(await Body.transformToByteArray())]);
  }
  return holders(entries, SECRET);
}

/** The secret is in the lines of `shop`, in a gzip batch of `orders`, and in the topic `gone`. */
async function leak({ client, loggers, ...cluster }: Cluster): Promise<void> {
  const leader = await cluster.leader();
  await cluster.succeeds('topics', 'create', 'shop', 'gone', '--set', 'otlp.format=line');
  await client.createTopic('orders');
  const send = (topic: string, from: number, length: number) => {
    const nanos = BigInt(Date.now()) * 1_000_000n;
    const lines = Array.from({ length }, (_, at) => ({
      resource: podOf('shop', 'cart'),
      nanos,
      line: lineAt(from + at),
    }));
    return post(leader, '/v1/logs', collectedRequest(lines), { 'dlog-topic': topic });
  };
  for (let from = 0; from < LINES; from += 100) await send('shop', from, 100);
  await send('gone', LEAK, 1);
  const kafka = await KafkaClient.connect(Number(leader.kafka.split(':')[1]));
  const partitionData = [{ index: 0, records: [gzipped(batchOf([SECRET, 'living order']))] }];
  const topicData = [{ name: 'orders', topicId: '', partitionData }];
  const { responses } = await kafka.ask('Produce', 9, { acks: -1, timeoutMs: 30_000, topicData });
  assert.equal(responses[0].partitionResponses[0].errorCode, 0);
  kafka.socket.destroy();
  await eventually('the lines are merged', async () =>
    /^distributed_logger_merge_saved_bytes_total [1-9]/m.test(
      await (await fetch(`${leader.api}/metrics`)).text(),
    ),
  );
  for (const logger of loggers.all)
    await eventually(`${logger.id} has indexed both topics`, async () => {
      const indexes = (await copiesOn(logger)).filter((name) => name.startsWith('search/'));
      return new Set(indexes.map((name) => name.split('/')[2])).size === 2;
    });
}

/** Takes values, or records with a key. */
async function produce({ client, loggers }: Cluster, topic: string, records: readonly unknown[]) {
  await client.createTopic(topic);
  const input = records
    .map((one) => JSON.stringify(typeof one === 'string' ? { value: one } : one))
    .join('\n');
  const { code, errors } = await runCli(
    ['produce', '--topic', topic, '--json-input', '--url', loggers.apis[0]],
    { input },
  );
  assert.equal(code, 0, errors);
}

async function exportTable({ client }: Cluster, url: string, to: string, ...more: string[]) {
  await client.backup();
  const args = ['bucket', 'export', url, '--format', 'parquet', '--to', to, ...more];
  const { code, errors } = await runCli(args, { environment: s3.environment });
  assert.equal(code, 0, errors);
}

const kindsAt = async (url: string) =>
  new Set((await copiesAt(url)).map((key) => /log-[^/]+\/(\w+)/.exec(key)[1]));

async function deleteLeak({ client }: Cluster): Promise<void> {
  await client.deleteRecords('shop', LEAK + 1);
  await client.deleteRecords('orders', 1);
  await client.deleteTopic('gone');
  // `dlog erase shop` follows, and waits for these two as well.
  for (const begin of ['gone', 'orders']) await client.erasure({ begin });
}

async function assertLiving({ api }: LoggerProcess): Promise<void> {
  const rows = (path: string) =>
    eventually(`${api} serves ${path}`, async () => {
      const response = await fetch(`${api}/api/v1/topics/${path}`);
      const text = await response.text();
      assert.ok(response.ok || response.status === 503, text);
      return (
        response.ok &&
        text
          .split('\n')
          .filter(Boolean)
          .map((line) => JSON.parse(line))
      );
    });
  const lines = [];
  while (LEAK + 1 + lines.length < LINES)
    lines.push(...(await rows(`shop/log?offset=${LEAK + 1 + lines.length}&limit=1000`)));
  assert.deepEqual(
    lines.map(({ offset, value }) => [offset, value]),
    Array.from({ length: LINES - LEAK - 1 }, (_, at) => [LEAK + 1 + at, lineAt(LEAK + 1 + at)]),
  );
  assert.deepEqual(
    (await rows('orders/log?offset=1')).map(({ value }) => value),
    ['living order'],
  );
  const found = await rows(`shop/search?q=order=${LEAK + 1}`);
  assert.deepEqual(
    found.filter((row) => 'offset' in row).map(({ offset }) => offset),
    [LEAK + 1],
  );
}

test('an erasure outlasts a failover, a member that is down, an old copy of a volume and a wiped one', async (t) => {
  const cluster = await start(t);
  const { loggers, client, dlog, succeeds } = cluster;
  await leak(cluster);
  const leader = await cluster.leader();
  const [down, damaged] = loggers.others(leader);
  await damaged.kill();
  writeFileSync(`${damaged.dataDir}/log/leader-epoch-checkpoint`, 'damaged');
  damaged.start();
  await eventually(
    'a log is in quarantine, and copied again',
    async () => (await placesOn(damaged)) === 'log,quarantine,search',
  );
  await eventually('the new log is a member', async () =>
    (await leader.status()).members.some(({ uid }) => existsSync(`${damaged.dataDir}/quarantine-${uid}`)),
  );
  await down.kill();
  assert.equal(await placesOn(down), 'log,search');
  const snapshot = `${down.dataDir}-snapshot`;
  cpSync(down.dataDir, snapshot, { recursive: true, verbatimSymlinks: true });
  const { format } = await leader.status();

  await deleteLeak(cluster);
  await client.erasure({ begin: 'shop' });
  await leader.kill();
  leader.start();
  const partly = await dlog('erase');
  assert.equal(partly.code, 1, partly.errors);
  assert.match(partly.errors, new RegExp(`${down.id} is down, and erases its volume when it returns`));
  for (const logger of [leader, damaged]) assert.deepEqual(await copiesOn(logger), []);

  down.start();
  await eventually('the member has erased by itself', async () => (await copiesOn(down)).length === 0);
  await cluster.leader();
  assert.match(await succeeds('erase'), new RegExp(`^erased shop below offset ${LEAK + 1}\\. Not erased: `));
  for (const logger of loggers.all) await assertLiving(logger);

  for (const isRestored of [true, false]) {
    await down.kill();
    await down.wipe();
    if (isRestored) {
      cpSync(snapshot, down.dataDir, { recursive: true, verbatimSymlinks: true });
      assert.equal((await runCli(['restore', down.dataDir, '--yes'])).code, 0);
    }
    down.start();
    await eventually('the logger is done', async () => (await dlog('erase')).code === 0);
    assert.deepEqual(await copiesOn(down), []);
    await assertLiving(down);
  }
  assert.deepEqual((await (await cluster.leader()).status()).format, format);
  const invalid = await fetch(`${leader.api}/api/v1/erasure?topic=a/b`, { method: 'POST' });
  assert.equal(invalid.status, 400);
  assert.match(leader.lines.concat(damaged.lines).join('\n'), /"action":"erase"/);
});

test('an erasure reaches the objects, the backups and the table, and a restore brings nothing back', async (t) => {
  const url = s3.newUrl();
  const table = s3.newUrl();
  const folder = mkdtempSync(`${tmpdir()}/dlog-table-`);
  t.after(() => rmSync(folder, { recursive: true }));
  const cluster = await start(t, { DLOG_BUCKET_URL: url, DLOG_BUCKET_BACKUP_MS: '300' });
  const { loggers, client, succeeds } = cluster;
  const exportTo = (to: string) =>
    runCli(['bucket', 'export', url, '--format', 'parquet', '--to', to], { environment: s3.environment });
  await leak(cluster);
  await client.backup();
  await Promise.all([table, folder].map(exportTo));
  assert.ok((await copiesAt(url)).some((key) => key.includes('/shared/')));
  assert.equal((await copiesAt(table)).length, 3);
  assert.equal((await holders(filesIn(folder), SECRET)).length, 3);

  await deleteLeak(cluster);
  await succeeds('erase', 'shop', '--table', table, '--yes');
  assert.deepEqual(await copiesAt(url), []);
  assert.deepEqual(
    (await copiesAt(table)).filter((key) => key.includes('topic=shop')),
    [],
  );
  for (const logger of loggers.all) assert.deepEqual(await copiesOn(logger), []);
  // A table that the command was not told of follows at its next export.
  for (const { code, errors } of await Promise.all([table, folder].map(exportTo)))
    assert.equal(code, 0, errors);
  assert.deepEqual([...(await copiesAt(table)), ...(await holders(filesIn(folder), SECRET))], []);
  assert.equal(globSync(`topic=shop/*/*.${LEAK + 1}-${LINES}.parquet`, { cwd: folder }).length, 1);
  await assertLiving(loggers.all[0]);

  await Promise.all(loggers.all.map((logger) => logger.kill()));
  const restored = await start(t, { DLOG_BUCKET_URL: s3.newUrl(), DLOG_RESTORE_FROM: url }, 1);
  await assertLiving(restored.loggers.all[0]);
  assert.deepEqual(await copiesOn(restored.loggers.all[0]), []);
});

test('a bucket that keeps versions is named, also that of the table', async (t) => {
  const Bucket = 'versioned';
  await s3.client.send(new CreateBucketCommand({ Bucket }));
  await s3.client.send(
    new PutBucketVersioningCommand({ Bucket, VersioningConfiguration: { Status: 'Enabled' } }),
  );
  const { client, dlog } = await start(t, { DLOG_BUCKET_URL: `s3://${Bucket}/logs` }, 1);
  await eventually('there is a backup', async () => (await client.status()).bucket?.backup);
  const { code, errors } = await dlog('erase', 'gone', '--deleted', '--yes');
  assert.equal(code, 1);
  assert.match(
    errors,
    /because a copy remains.*\ndlog: s3:\/\/versioned\/logs keeps versions of deleted objects/s,
  );
  const url = s3.newUrl();
  const other = await start(t, { DLOG_BUCKET_URL: url }, 1);
  await produce(other, 'shop', [SECRET]);
  await exportTable(other, url, `s3://${Bucket}/table`);
  const inTable = await other.dlog(
    'erase',
    'shop',
    '--through',
    '0',
    '--table',
    `s3://${Bucket}/table`,
    '--yes',
  );
  assert.equal(inTable.code, 1);
  assert.match(inTable.errors, /because a copy remains.*\ndlog: s3:\/\/versioned\/table keeps versions/s);
});

test('mistakes destroy nothing, one command trims and erases, and the table keeps what only expired', async (t) => {
  const url = s3.newUrl();
  const table = s3.newUrl();
  const cluster = await start(t, { DLOG_BUCKET_URL: url }, 1);
  const { client, dlog, succeeds, loggers } = cluster;
  await produce(
    cluster,
    'shop',
    Array.from({ length: 500 }, (_, at) => lineAt(at)),
  );
  await exportTable(cluster, url, table);
  await client.alterTopic('shop', { settings: { 'retention.ms': '1' } });
  await eventually('the lines have expired', async () => (await client.topic('shop')).first === 500);
  await client.alterTopic('shop', { settings: { 'retention.ms': null } });
  await produce(cluster, 'shop', [SECRET, 'living']);
  await exportTable(cluster, url, table);
  const stored = async () => [await s3.keys(url), await s3.keys(table), (await client.topic('shop')).first];
  const before = await stored();
  assert.equal((await copiesAt(table)).length, 1);
  for (const [reason, ...args] of [
    [/no topic shpo/, 'shpo'],
    [/no trim or tombstone.*--through/s, 'shop'],
    [/no terminal.*--yes/s, 'shpo', '--deleted'],
    [/no terminal.*--yes/s, 'shop', '--through', '500', '--table', table],
    [/no offset 5000/, 'shop', '--through', '5000'],
    [/has no file of this log/, 'shop', '--through', '500', '--table', `${table}x`],
  ]) {
    const { code, errors } = await dlog('erase', ...args);
    assert.notEqual(code, 0);
    assert.match(errors, reason);
  }
  assert.deepEqual(await stored(), before);

  const command = ['erase', 'shop', '--through', '500', '--table', table, '--yes'];
  const { code, errors, output } = await dlog(...command);
  assert.equal(code, 0, errors);
  assert.match(output, /erased shop below offset 501. Not erased: the expired offsets 0-499/);
  assert.match(errors, /delete offset 500 of shop.*replace \d backups.*500-502.parquet/s);
  assert.deepEqual(
    [await copiesAt(url), await copiesAt(table), await copiesOn(loggers.all[0])],
    [[], [], []],
  );
  const ranges = (await s3.keys(table)).flatMap(
    (key) => /topic=shop.*\.(\d+-\d+)\.parquet/.exec(key)?.[1] ?? [],
  );
  assert.deepEqual(ranges, ['0-500', '501-502']);
  await client.backup();
  const erased = await stored();
  await succeeds(...command);
  assert.deepEqual(await stored(), erased, 'a second run deletes no backup');
});

test('what a tombstone has deleted leaves both indexes and the table, whichever version leads', async (t) => {
  const url = s3.newUrl();
  const table = s3.newUrl();
  const cluster = await start(t, { DLOG_BUCKET_URL: url });
  const { client, succeeds, loggers } = cluster;
  const [older] = loggers.others(await cluster.leader());
  await older.kill();
  older.start((await lastRelease()).logger);
  await cluster.leader();
  await client.createTopic('users', {
    settings: { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': '86400000' },
  });
  await produce(
    cluster,
    'users',
    Array.from({ length: LINES }, (_, at) => ({ key: `user-${at}`, value: lineAt(at) })),
  );
  const found = async ({ api }: LoggerProcess, text: string) =>
    (await (await fetch(`${api}/api/v1/topics/users/search?q=${text}`)).text()).includes('"offset"');
  for (const logger of loggers.all)
    await eventually(
      'it is indexed',
      async () => (await found(logger, SECRET)) && (await placesOn(logger)) === 'log,search',
    );
  // After any erasure, the records have left the volumes, and so their index goes to the bucket.
  await succeeds('erase', 'other', '--deleted', '--yes');
  await eventually('the bucket has an index', async () => (await kindsAt(url)).has('index'));
  await exportTable(cluster, url, table);
  assert.equal((await copiesAt(table)).length, 1);

  await produce(cluster, 'users', [{ key: `user-${LEAK}`, value: null }]);
  assert.notEqual((await cluster.leader()).id, older.id);
  const erased = /^erased the records that tombstones have deleted in users/m;
  assert.match(await succeeds('erase', 'users', '--table', table, '--yes'), erased);
  assert.deepEqual([await copiesAt(url), await copiesAt(table)], [[], []]);
  for (const logger of loggers.all) {
    assert.deepEqual(await copiesOn(logger), []);
    assert.deepEqual([await found(logger, SECRET), await found(logger, `order=${LEAK - 1}`)], [false, true]);
  }

  await client.transfer({ to: older.id });
  await eventually('the last release leads', async () => (await cluster.leader()).id === older.id);
  await produce(cluster, 'users', [
    { key: 'late', value: SECRET },
    { key: 'late', value: null },
  ]);
  assert.match(await succeeds('erase', 'users', '--yes'), erased);
  assert.deepEqual(await copiesAt(url), []);
  for (const logger of loggers.all) assert.deepEqual(await copiesOn(logger), []);
});

test("a restored log erases in the lost log's folder and table, and can be restored again", async (t) => {
  const url = s3.newUrl();
  const table = s3.newUrl();
  const cluster = await start(t, { DLOG_BUCKET_URL: url }, 1);
  await leak(cluster);
  await cluster.succeeds('erase', 'other', '--deleted', '--yes');
  await eventually('the bucket has an index', async () => (await kindsAt(url)).has('index'));
  await exportTable(cluster, url, table);
  const [logger] = cluster.loggers.all;
  const { cluster: name, bucket } = await logger.status();
  const restore = async () => {
    await logger.kill();
    await logger.wipe();
    await fetch(`${consul().urls[0]}/v1/kv/distributed-logger/${name}/?recurse`, { method: 'DELETE' });
    logger.start(undefined, { DLOG_AUTO_RESTORE: 'true' });
    await cluster.leader();
    await cluster.client.backup();
  };
  await restore();
  const erase = ['erase', 'shop', '--through', String(LEAK), '--table', table, '--yes'];
  assert.match((await cluster.dlog(...erase)).errors, /--take-over first/);
  await exportTable(cluster, url, table, '--take-over', '--yes');
  await deleteLeak(cluster);
  const objects = await s3.keys(`${url}/${bucket.folder}`);
  const unnamed = await cluster.dlog(...erase);
  assert.equal(unnamed.code, 1);
  assert.match(unnamed.errors, new RegExp(`--lost ${bucket.folder}`));
  assert.deepEqual(await s3.keys(`${url}/${bucket.folder}`), objects);
  for (const begin of ['gone', 'orders']) await cluster.client.erasure({ begin, lost: [bucket.folder] });
  await cluster.succeeds(...erase, '--lost', bucket.folder);
  await exportTable(cluster, url, table);
  assert.deepEqual([await copiesAt(url), await copiesAt(table), await copiesOn(logger)], [[], [], []]);
  const listed = await runCli(['bucket', 'list', url], { environment: s3.environment });
  assert.match(listed.output, /replaced/, listed.errors);
  await restore();
  await assertLiving(logger);
});

test("deletions are remembered through a rollback, and the last release's dlog erases them", async (t) => {
  const older = await lastRelease();
  const cluster = await start(t, {}, 1);
  const [logger] = cluster.loggers.all;
  const olderDlog = (...args: string[]) => runCli([...args, '--url', logger.api], { main: older.dlog });
  const restart = async (main?: string) => {
    await logger.kill();
    logger.start(main);
    await cluster.leader();
  };
  for (const topic of ['trimmed', 'gone', 'late']) await produce(cluster, topic, [SECRET]);
  await cluster.client.deleteRecords('trimmed', 1);
  await cluster.client.deleteTopic('gone');
  // Each erasure leaves only a snapshot of what came before it.
  await cluster.succeeds('erase', 'other', '--deleted', '--yes');
  await restart(older.logger);
  await cluster.succeeds('erase', 'another', '--deleted', '--yes');
  await cluster.client.deleteTopic('late');
  await restart();
  assert.match((await olderDlog('erase', 'gnoe')).errors, /no topic gnoe/);
  for (const topic of ['trimmed', 'gone', 'late']) {
    const { output, errors } = await olderDlog('erase', topic, '--yes');
    assert.match(output, /^erased/, errors);
  }
  assert.deepEqual(await copiesOn(logger), []);
});

test('dlog erase --table finishes the erasure of a trim, also if single lines of the topic were erased before', async (t) => {
  const [url, table] = [s3.newUrl(), mkdtempSync(`${tmpdir()}/table-`)];
  t.after(() => rmSync(table, { recursive: true }));
  const cluster = await start(t, { DLOG_BUCKET_URL: url }, 1);
  const send = (lines: string[]) =>
    sendLines(cluster.loggers.apis[0], 'shop', lines, { 'dlog-topic': 'shop' });
  await cluster.client.createTopic('shop', { settings: { 'otlp.format': 'line' } });
  await send([SECRET, 'living']);
  await exportTable(cluster, url, table);
  // No file of the table has this line.
  await send(['user=4711']);
  await cluster.succeeds('erase', '--matching', 'user:=4711', '--yes');
  await cluster.succeeds('erase', 'shop', '--through', '0', '--yes');
  assert.equal((await holders(filesIn(table), SECRET)).length, 1);
  await cluster.succeeds('erase', '--table', table, '--yes');
  assert.deepEqual(await holders(filesIn(table), SECRET), []);
  assert.equal((await holders(filesIn(table), 'living')).length, 1);
});
