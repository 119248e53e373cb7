// Data keeps opening: today's logger starts on a data directory of each format, as a release wrote it (write-data.ts), and raises its
// level. It must serve what that release served, also after a restart, and so must the last release after a rollback.
import assert from 'node:assert/strict';
import { existsSync, globSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { before, describe, it, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { INDEX_VERSION, readBlock, TIMES_VERSION } from '../../src/pod-logs/search/blocks/block.ts';
import { FORMAT_MAX } from '../../src/storage/log/index.ts';
import { runCli } from '../support/cli.ts';
import { testConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { collectedRequest } from '../support/ingest.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers } from '../support/loggers.ts';
import { lastRelease } from '../support/releases.ts';
import { S3Server } from '../support/s3-server.ts';
import { filesOf, rowsOf, valuesIn } from '../support/table-rows.ts';
import {
  ARCHIVES,
  appendAs,
  assertContents,
  BUCKET_FORMAT,
  bucketUrlOf,
  type Contents,
  collect,
  contentsOf,
  exportOf,
  FIRST_BATCH,
  formatOf,
  LEAK,
  NAMESPACES_FORMAT,
  ORDER_BATCH,
  OUTAGES,
  PODS_FORMAT,
  SPILL,
  settingsOf,
  unpack,
  upload,
} from './contents.ts';

/** Stored data: 0.5.0 left out the headers that a compact line shares with the line before it. Later versions give them. */
function withAllHeaders(rows: readonly unknown[]): unknown[] {
  const latest = new Map();
  return rows.map((row) => {
    if (row.headers?.[0]?.key !== 'otlp.time') return row;
    for (const header of row.headers) latest.set(header.key, header);
    return { ...row, headers: [...latest.values()] };
  });
}

const HOUR_MS = 3_600_000;
/** Far beyond the expiry of idle producers. Groups must stay. */
const YEAR_MS = 365 * 24 * HOUR_MS;
/** From this format on, the archives have work for the leader's background jobs. */
const JOBS_FORMAT = 5;
/** For the leader's background work, which runs once a second. */
const SETTLE_MS = 2500;

async function assertContinues(t: TestContext, { api }: LoggerProcess, written: Contents): Promise<void> {
  const log = `${api}/api/v1/log`;

  await t.test('recognises a repeated batch', async () => {
    assert.equal(await appendAs(log, FIRST_BATCH.producer, 0, FIRST_BATCH.records), 0);
    const { producer, recordsOf } = ORDER_BATCH;
    for (const { lastSequence, lastOffset } of written[`/topics/orders/producers/${producer}`]?.rows ?? []) {
      const sequence = lastSequence - 1;
      const offset = await appendAs(
        `${api}/api/v1/topics/orders/log`,
        producer,
        sequence,
        recordsOf(sequence / 2),
      );
      assert.equal(offset, lastOffset - 1);
    }
  });

  await t.test('continues after its last record', async () => {
    const [records] = Object.values(written);
    const { producer, records: first } = FIRST_BATCH;
    assert.equal(await appendAs(log, producer, first.length, ['next']), records?.rows.length);
  });
}

/** Leaves today's logger running. */
async function assertOpens(t: TestContext, loggers: Loggers, written: Contents, settings): Promise<void> {
  const [logger] = loggers.all;
  async function restart(main?: string): Promise<void> {
    if (logger.running) await logger.terminate();
    logger.start(main, settings);
    await loggers.inSync();
  }

  await t.test('has the same contents at the highest level', async () => {
    await restart();
    await eventually('the level has risen', async () => (await logger.status())?.format.level === FORMAT_MAX);
    await sleep(SETTLE_MS);
    await assertContents(logger.api, written);
  });

  await t.test('has them after a rollback', async () => {
    await restart((await lastRelease()).logger);
    await assertContents(logger.api, written);
  });

  await t.test('has them after a restart', async () => {
    await restart();
    await assertContents(logger.api, written);
  });
}

/** A logger that has not started, and an archive beside its data directory. Its clock is `laterMs` after the first record. */
async function unpacked(
  t: TestContext,
  archive: string,
  environment: Record<string, string>,
  laterMs: number,
) {
  // Each test has the same cluster name, so each needs a Consul.
  const consulUrls = (await testConsul(t)).urls;
  const nodeArguments = ['--import', new URL('../support/wrong-clock.js', import.meta.url).href];
  const clocks = await mkdtemp(join(tmpdir(), 'distributed-logger-clocks-'));
  t.after(() => rm(clocks, { recursive: true }));
  const options = {
    consulUrls,
    count: 1,
    nodeArguments,
    environment: { ...environment, TEST_CLOCKS: clocks },
  };
  const loggers = await Loggers.make(t, options);
  const [logger] = loggers.all as [LoggerProcess];
  const directory = dirname(logger.dataDir);
  unpack(archive, directory);
  const written: Contents = JSON.parse(await readFile(join(directory, 'contents.json'), 'utf8'));
  for (const one of Object.values(written)) one.rows = withAllHeaders(one.rows);
  const first = Object.values(written)[0]?.rows[0] as { timestamp: number };
  await writeFile(join(clocks, logger.id), String(first.timestamp + laterMs - Date.now()));
  return { loggers, logger, directory, written };
}

/** The release's erasure counts as complete, and today's export has neither undone nor widened it. */
async function assertStaysErased({ api }: LoggerProcess, table: string, written: Contents): Promise<void> {
  const topic = `pods.${LEAK.namespace}`;
  const erasure = await eventually('no copy is pending', async () => {
    const state = await (await fetch(`${api}/api/v1/erasure`)).json();
    return state.pending.length === 0 && state;
  });
  const last = hasSpill(written) ? { erasesLines: true } : { topic, below: [1] };
  assert.partialDeepStrictEqual(erasure, last);
  assert.deepEqual([erasure.below, erasure.remaining], [last.below ?? [], []]);
  assert.deepEqual(await valuesIn(table, topic), [LEAK.kept]);
}

const hasSpill = (written: Contents): boolean =>
  `/topics/pods.${SPILL.namespace}/log?limit=100000` in written;

async function valuesAt(api: string, path: string): Promise<string[]> {
  const { status, rows } = (await contentsOf(api, [path]))[path];
  assert.equal(status, 200, path);
  return rows.flatMap(({ value }) => value ?? []);
}

/** The overwritten lines are so in the log, in searches and in the table, and their neighbours are unchanged. */
async function assertLinesStayErased({ api }: LoggerProcess, table: string): Promise<void> {
  const topic = `pods.${SPILL.namespace}`;
  const kept = SPILL.lines.filter((line) => !line.includes(SPILL.secret));
  const lines = SPILL.lines.map((line) => (kept.includes(line) ? line : '[erased]'));
  assert.deepEqual(await valuesAt(api, `/topics/${topic}/log?offset=0`), lines);
  assert.deepEqual(await valuesAt(api, `/search?topic=${topic}&order=oldest&q=login+OR+retry`), kept);
  assert.deepEqual(await valuesAt(api, `/search?topic=*&q=${SPILL.secret}`), []);
  assert.deepEqual(await valuesIn(table, topic), kept);
}

/** The states `down` and `up` decide the list of trouble, and searches leave them out. */
async function assertOutages({ api }: LoggerProcess, directory: string): Promise<void> {
  const { endMs } = JSON.parse(await readFile(join(directory, 'outages.json'), 'utf8'));
  const topic = `pods.${OUTAGES.namespace}`;
  const until = new Date(endMs).toISOString();
  const { trouble } = await (
    await fetch(`${api}/api/v1/search/trouble?topic=${topic}&until=${until}`)
  ).json();
  assert.deepEqual(
    trouble.flatMap(({ workload, problem, urgency, ended }) =>
      ended ? [] : `${workload} ${problem}, ${urgency}`,
    ),
    [`${OUTAGES.down} has no ready pod, critical`],
  );
  assert.deepEqual(await valuesAt(api, `/search?topic=${topic}`), []);
  const states = await valuesAt(api, `/search?topic=${topic}&order=oldest&podStates=true`);
  assert.deepEqual(
    states.map((line) => JSON.parse(line).pod_state),
    ['down', 'down', 'up'],
  );
}

/** A search leaves a file for each block that it has fetched. Blocks of another version are not read. */
function assertUsedBucketIndex({ dataDir }: LoggerProcess, directory: string): void {
  const versions = globSync(`${directory}/bucket/**/index/*`).map((path) => basename(path));
  assert.equal(versions.length, 1);
  if (versions[0] === `${TIMES_VERSION}.${INDEX_VERSION}`)
    assert.notDeepEqual(globSync(`${dataDir}/search/**/*.part`), []);
}

// It warms up during the tests without a bucket. Those with one report its failure.
S3Server.shared().catch(() => {});

for (const archive of ARCHIVES.filter((one) => formatOf(one) < BUCKET_FORMAT))
  test(`a data directory of format ${archive}`, async (t) => {
    const { loggers, logger, written } = await unpacked(
      t,
      archive,
      {},
      formatOf(archive) < JOBS_FORMAT ? YEAR_MS : HOUR_MS,
    );
    const files = await readdir(logger.dataDir, { recursive: true });
    if ('/producers/2' in written)
      assert.ok(files.filter((file) => file.endsWith('.log')).length >= 3, `several segments among ${files}`);
    await assertOpens(t, loggers, written, settingsOf(formatOf(archive)));
    await assertContinues(t, logger, written);
  });

for (const [writer, revision] of Object.entries({ '0.11.0': 3, '0.12.0': 4 }))
  test(`the archive of ${writer} has index blocks of parser revision ${revision}`, async (t) => {
    const { logger } = await unpacked(t, `9-by-${writer}`, {}, HOUR_MS);
    const revisions = globSync(`${logger.dataDir}/search/**/*.block`).map((path) => readBlock(path).revision);
    assert.deepEqual(new Set(revisions), new Set([revision]));
  });

// The groups must stay, however long they have been idle. Without its jobs a logger opens no bucket, so no records are read.
for (const archive of ARCHIVES.filter((one) => formatOf(one) >= JOBS_FORMAT))
  test(`the tables of format ${archive} after a year, without background jobs`, async (t) => {
    const NODE_OPTIONS = `--import ${import.meta.resolve('./without-jobs.js')}`;
    const { loggers, written } = await unpacked(t, archive, { NODE_OPTIONS }, YEAR_MS);
    const tables = Object.entries(written).filter(([path]) => !/\/log\?|^\/search/.test(path));
    await assertOpens(t, loggers, Object.fromEntries(tables), settingsOf(formatOf(archive)));
  });

describe('with its bucket', () => {
  let s3: S3Server;
  before(async () => {
    s3 = await S3Server.shared();
  });

  /** Collects a line of an old and of a new namespace. The release's table must then get each missing line once, and keep its files. */
  async function assertContinuesTable(
    { api }: LoggerProcess,
    url: string,
    table: string,
    written: Contents,
    { isRestored = false } = {},
  ) {
    const before = await filesOf(table);
    assert.ok(before.size > 0);
    const { timestamp } = Object.values(written)[0].rows[0];
    for (const namespace of ['shop', 'later'])
      await collect(
        api,
        collectedRequest([
          {
            line: 'next',
            nanos: BigInt(timestamp) * 1_000_000n,
            resource: { 'k8s.namespace.name': namespace },
          },
        ]),
      );
    assert.equal((await fetch(`${api}/api/v1/backups`, { method: 'POST' })).status, 200);
    for (const flags of isRestored ? [['--take-over', '--yes'], []] : [[]]) {
      const { code, errors } = await runCli([...exportOf(url, table), ...flags], {
        environment: s3.environment,
      });
      assert.equal(code, 0, errors);
    }
    const files = await filesOf(table);
    for (const [path, bytes] of before) assert.ok(files.get(path)?.equals(bytes), `${path} is kept`);
    const rows = await rowsOf(files);
    for (const namespace of ['shop', 'payments', 'ingress', 'ops', 'later']) {
      const old = written[`/topics/pods.${namespace}/log?limit=100000`]?.rows ?? [];
      const lines = [
        ...old.map(({ value }) => value),
        ...(['shop', 'later'].includes(namespace) ? ['next'] : []),
      ];
      assert.deepEqual(
        rows
          .get(`pods.${namespace}`)
          .map((row) => [row.offset, row.namespace, Buffer.from(row.value).toString()]),
        lines.map((line, offset) => [offset, namespace, line]),
      );
    }
    const [old] = (await rowsOf(before)).get('pods.shop');
    assert.deepEqual(
      Object.keys(old).filter((column) => !(column in rows.get('pods.shop').at(-1))),
      [],
      'new files have all columns',
    );
  }

  for (const archive of ARCHIVES.filter((one) => formatOf(one) >= BUCKET_FORMAT)) {
    const format = formatOf(archive);
    const writtenUrl = bucketUrlOf(archive);

    it(`format ${archive} opens as a data directory`, async (t) => {
      const { loggers, logger, directory, written } = await unpacked(t, archive, s3.environment, HOUR_MS);
      await upload(s3, directory, writtenUrl, writtenUrl);
      await assertOpens(t, loggers, written, { ...settingsOf(format), DLOG_BUCKET_URL: writtenUrl });
      await assertContinues(t, logger, written);
      const { warnings } = await logger.status();
      assert.deepEqual(
        warnings.filter(({ code }) => code.startsWith('bucket-')),
        [],
      );
      if (format >= PODS_FORMAT)
        await assertContinuesTable(logger, writtenUrl, join(directory, 'table'), written);
      if (format >= NAMESPACES_FORMAT) await assertStaysErased(logger, join(directory, 'table'), written);
      if (hasSpill(written)) await assertLinesStayErased(logger, join(directory, 'table'));
      if (existsSync(join(directory, 'outages.json'))) await assertOutages(logger, directory);
    });

    it(`format ${archive} is restored from a copy of its backup`, async (t) => {
      const { loggers, logger, directory, written } = await unpacked(t, archive, s3.environment, HOUR_MS);
      await logger.wipe();
      const url = await upload(s3, directory, writtenUrl, s3.newUrl());
      logger.start(undefined, { ...settingsOf(format), DLOG_BUCKET_URL: url, DLOG_RESTORE_FROM: url });
      await loggers.inSync();
      await assertContents(logger.api, written);
      await assertContinues(t, logger, written);
      if (format >= NAMESPACES_FORMAT) assertUsedBucketIndex(logger, directory);
      if (format >= PODS_FORMAT)
        await assertContinuesTable(logger, url, join(directory, 'table'), written, { isRestored: true });
      if (hasSpill(written)) await assertLinesStayErased(logger, join(directory, 'table'));
    });
  }
});
