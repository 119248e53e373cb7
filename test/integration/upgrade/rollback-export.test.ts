// A rollback also brings back the release's export, which the chart runs as a CronJob.
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { LogClient } from '../../../src/client/index.ts';
import { runCli } from '../../support/cli.ts';
import { sharedConsul } from '../../support/consul.ts';
import { filesIn, holders } from '../../support/erasure.ts';
import { eventually } from '../../support/eventually.ts';
import { succeed } from '../../support/features.ts';
import { Loggers } from '../../support/loggers.ts';
import { lastRelease } from '../../support/releases.ts';
import { S3Server } from '../../support/s3-server.ts';
import { valuesIn } from '../../support/table-rows.ts';

const SECRET = 'zqxjkvbwpfhunter';
const consul = sharedConsul();
let s3: S3Server;
before(async () => {
  s3 = await S3Server.start();
});
after(() => s3?.close());

test("after an erasure beside the last release and a rollback, each version's export keeps the expired rows", async (t) => {
  const released = await lastRelease();
  const url = s3.newUrl();
  const environment = { ...s3.environment, DLOG_BUCKET_URL: url };
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, environment });
  const [older] = loggers.others(await loggers.inSync());
  const table = join(dirname(older.dataDir), 'table');
  const client = new LogClient({ target: loggers.apis });
  t.after(() => client.close());
  const dlog = (args: string[], main?: string) =>
    runCli(args, { environment: s3.environment, ...(main && { main }) });
  const exportWith = (main?: string) =>
    dlog(['bucket', 'export', url, '--format=parquet', `--to=${table}`, '--topic=shop'], main);
  const appendAndExport = async (values: string[], main?: string) => {
    await succeed(await loggers.inSync(), 'POST', '/topics/shop/log', values);
    await client.backup();
    const { code, errors } = await exportWith(main);
    assert.equal(code, 0, errors);
  };

  const rows = Array.from({ length: 500 }, (_, at) => `expired ${at}`);
  await client.createTopic('shop');
  await appendAndExport(rows);
  await client.alterTopic('shop', { settings: { 'retention.ms': '1' } });
  await eventually('they have expired', async () => (await client.topic('shop')).first === rows.length);
  await client.alterTopic('shop', { settings: { 'retention.ms': null } });
  await appendAndExport([SECRET, 'living']);
  rows.push('living');

  await older.terminate();
  const erase = ['erase', '--yes', '--table', table, '--url', loggers.others(older)[0].api];
  assert.match((await dlog([...erase, 'shop', '--through', '500'])).errors, /is down/);
  assert.notDeepEqual(await holders(filesIn(older.dataDir), SECRET), []);
  older.start(released.logger);
  await loggers.inSync();
  const { code, errors } = await dlog(erase);
  assert.equal(code, 0, errors);
  assert.deepEqual(await holders(filesIn(older.dataDir), SECRET), []);

  for (const [name, logger, main] of [
    ['rolled back', released.logger, released.dlog],
    ['upgraded again', undefined, undefined],
  ])
    await t.test(name, async () => {
      // Killed, so that the export finds the backup that was the newest when dlog succeeded.
      await Promise.all(loggers.all.map((one) => one.kill()));
      const first = await exportWith(main);
      assert.equal(first.code, 0, first.errors);
      assert.deepEqual(await valuesIn(table, 'shop'), rows);
      for (const one of loggers.all) one.start(logger);
      await loggers.inSync();
      const waited = await dlog(erase, main);
      assert.equal(waited.code, 0, waited.errors);
      assert.match(waited.output, /^erased shop below offset 501/m);
      await appendAndExport([name], main);
      rows.push(name);
      assert.deepEqual(await valuesIn(table, 'shop'), rows);
    });
});
