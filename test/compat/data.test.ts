// Data keeps opening: today's logger starts on a data directory of each format, as the released code wrote it (write-data.ts).
import assert from 'node:assert/strict';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join, relative } from 'node:path';
import { after, before, describe, it, type TestContext, test } from 'node:test';
import { testConsul } from '../support/consul.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers } from '../support/loggers.ts';
import { S3Server } from '../support/s3-server.ts';
import {
  appendAs,
  BUCKET_FORMAT,
  bucketUrlOf,
  type Contents,
  contentsOf,
  FIRST_BATCH,
  FORMATS,
  settingsOf,
  unpack,
} from './contents.ts';

/** Later versions may add fields, but no items. */
function withFieldsOf(model: unknown, value: unknown): unknown {
  if (typeof model !== 'object' || model === null || typeof value !== 'object' || value === null)
    return value;
  if (Array.isArray(value)) return value.map((item, at) => withFieldsOf(Reflect.get(model, at), item));
  return Object.fromEntries(
    Object.entries(model).map(([name, inner]) => [name, withFieldsOf(inner, Reflect.get(value, name))]),
  );
}

const HOUR_MS = 3_600_000;

async function assertServes(t: TestContext, { api }: LoggerProcess, written: Contents): Promise<void> {
  const log = `${api}/api/v1/log`;

  await t.test('has every record, topic, group and producer', async () => {
    assert.deepEqual(withFieldsOf(written, await contentsOf(api, Object.keys(written))), written);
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
    s3 = await S3Server.start();
  });
  after(() => s3?.close());

  /** Stores the archive's objects under a URL. */
  async function upload(directory: string, writtenUrl: string, url: string): Promise<string> {
    const objects = join(directory, 'bucket', new URL(writtenUrl).pathname);
    for (const entry of await readdir(objects, { recursive: true, withFileTypes: true })) {
      const file = join(entry.parentPath, entry.name);
      if (entry.isFile()) await s3.write(`${basename(url)}/${relative(objects, file)}`, await readFile(file));
    }
    return url;
  }

  for (const format of formats.filter((one) => one >= BUCKET_FORMAT)) {
    it(`format ${format} opens as a data directory`, async (t) => {
      const { loggers, logger, directory, written } = await unpacked(t, format, s3.environment);
      logger.start(undefined, {
        ...settingsOf(format),
        DLOG_BUCKET_URL: await upload(directory, bucketUrlOf(format), bucketUrlOf(format)),
      });
      await loggers.inSync();
      await assertServes(t, logger, written);
      const { format: now, warnings } = (await logger.status()) ?? {};
      assert.deepEqual(
        [now?.level, warnings?.filter(({ code }) => code.startsWith('bucket-'))],
        [format, []],
      );
    });

    it(`format ${format} is restored from a copy of its backup of version 1`, async (t) => {
      const { loggers, logger, directory, written } = await unpacked(t, format, s3.environment);
      await logger.wipe();
      const url = await upload(directory, bucketUrlOf(format), s3.newUrl());
      logger.start(undefined, { ...settingsOf(format), DLOG_BUCKET_URL: url, DLOG_RESTORE_FROM: url });
      await loggers.inSync();
      await assertServes(t, logger, written);
    });
  }
});
