// Data keeps opening: today's logger starts on a data directory of each format, as the released code wrote it (write-data.ts).
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { before, describe, it, type TestContext, test } from 'node:test';
import { INDEX_VERSION, TIMES_VERSION } from '../../src/search/blocks/block.ts';
import { runCli } from '../support/cli.ts';
import { testConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { collectedRequest } from '../support/ingest.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers } from '../support/loggers.ts';
import { S3Server } from '../support/s3-server.ts';
import { filesOf, rowsOf, valuesIn } from '../support/table-rows.ts';
import {
  appendAs,
  BUCKET_FORMAT,
  bucketUrlOf,
  type Contents,
  collect,
  contentsOf,
  exportOf,
  FIRST_BATCH,
  FORMATS,
  LEAK,
  NAMESPACES_FORMAT,
  PODS_FORMAT,
  settingsOf,
  unpack,
  upload,
} from './contents.ts';
import { withFieldsOf } from './kept.ts';

/** 0.5.0 left out the headers that a compact line shares with the line before it. Later versions give them. */
function withAllHeaders(rows: readonly unknown[]): unknown[] {
  const latest = new Map();
  return rows.map((row) => {
    if (row.headers?.[0]?.key !== 'otlp.time') return row;
    for (const header of row.headers) latest.set(header.key, header);
    return { ...row, headers: [...latest.values()] };
  });
}

const HOUR_MS = 3_600_000;

async function assertServes(t: TestContext, { api }: LoggerProcess, written: Contents): Promise<void> {
  const log = `${api}/api/v1/log`;

  await t.test('has every record, topic, group and producer', async () => {
    const served = await contentsOf(api, Object.keys(written));
    // Row by row, since the difference of whole topics takes minutes to print.
    for (const [path, { status, rows }] of Object.entries(written)) {
      assert.deepEqual([path, served[path].status, served[path].rows.length], [path, status, rows.length]);
      for (const [at, row] of withAllHeaders(rows).entries())
        assert.deepEqual([path, withFieldsOf(row, served[path].rows[at])], [path, row]);
    }
  });

  await t.test('recognises a repeated batch', async () => {
    assert.equal(await appendAs(log, FIRST_BATCH.producer, 0, FIRST_BATCH.records), 0);
  });

  await t.test('continues after its last record', async () => {
    const [records] = Object.values(written);
    const { producer, records: first } = FIRST_BATCH;
    assert.equal(await appendAs(log, producer, first.length, ['next']), records?.rows.length);
  });
}

/** A logger that has not started, and the archive of a format beside its data directory. */
async function unpacked(t: TestContext, format: number, environment: Record<string, string>) {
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
  unpack(format, directory);
  const written: Contents = JSON.parse(await readFile(join(directory, 'contents.json'), 'utf8'));
  // From format 5 on a leader writes commands of its own. A year after the data, these would let idle groups expire.
  const first = Object.values(written)[0]?.rows[0] as { timestamp: number };
  if (format >= 5) await writeFile(join(clocks, logger.id), String(first.timestamp + HOUR_MS - Date.now()));
  return { loggers, logger, directory, written };
}

/** The release's erasure counts as complete, and today's export has neither undone nor widened it. */
async function assertStaysErased({ api }: LoggerProcess, table: string): Promise<void> {
  const topic = `pods.${LEAK.namespace}`;
  const erasure = await eventually('no copy is pending', async () => {
    const state = await (await fetch(`${api}/api/v1/erasure`)).json();
    return state.pending.length === 0 && state;
  });
  assert.deepEqual([erasure.topic, erasure.below, erasure.remaining], [topic, [1], []]);
  assert.deepEqual(await valuesIn(table, topic), [LEAK.kept]);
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

const formats = Object.keys(FORMATS).map(Number);

for (const format of formats.filter((one) => one < BUCKET_FORMAT))
  test(`a data directory of format ${format}`, async (t) => {
    const { loggers, logger, written } = await unpacked(t, format, settingsOf(format));
    const files = await readdir(logger.dataDir, { recursive: true });
    assert.ok(files.filter((file) => file.endsWith('.log')).length >= 3, `several segments among ${files}`);
    logger.start();
    await loggers.inSync();
    await assertServes(t, logger, written);
    if (format >= 3) assert.equal((await logger.status())?.format?.level, format, 'the level has not risen');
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
    for (const flags of isRestored ? [['--take-over'], []] : [[]]) {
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

  for (const format of formats.filter((one) => one >= BUCKET_FORMAT)) {
    it(`format ${format} opens as a data directory`, async (t) => {
      const { loggers, logger, directory, written } = await unpacked(t, format, s3.environment);
      logger.start(undefined, {
        ...settingsOf(format),
        DLOG_BUCKET_URL: await upload(s3, directory, bucketUrlOf(format), bucketUrlOf(format)),
      });
      await loggers.inSync();
      await assertServes(t, logger, written);
      const { format: now, warnings } = (await logger.status()) ?? {};
      assert.deepEqual(
        [now?.level, warnings?.filter(({ code }) => code.startsWith('bucket-'))],
        [format, []],
      );
      if (format >= PODS_FORMAT)
        await assertContinuesTable(logger, bucketUrlOf(format), join(directory, 'table'), written);
      if (format >= NAMESPACES_FORMAT) await assertStaysErased(logger, join(directory, 'table'));
    });

    it(`format ${format} is restored from a copy of its backup`, async (t) => {
      const { loggers, logger, directory, written } = await unpacked(t, format, s3.environment);
      await logger.wipe();
      const url = await upload(s3, directory, bucketUrlOf(format), s3.newUrl());
      logger.start(undefined, { ...settingsOf(format), DLOG_BUCKET_URL: url, DLOG_RESTORE_FROM: url });
      await loggers.inSync();
      await assertServes(t, logger, written);
      if (format >= NAMESPACES_FORMAT) assertUsedBucketIndex(logger, directory);
      if (format >= PODS_FORMAT)
        await assertContinuesTable(logger, url, join(directory, 'table'), written, { isRestored: true });
    });
  }
});
