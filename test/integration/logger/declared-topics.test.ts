import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCli } from '../../support/cli.ts';
import { testConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';

test('a declared topic says that it comes back, and one that cannot be applied is a warning', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-topics-'));
  t.after(() => rm(directory, { recursive: true }));
  const file = join(directory, 'topics.json');
  const declare = (partitions: number) => writeFile(file, JSON.stringify([{ name: 'audit', partitions }]));
  await declare(2);
  const environment = { DLOG_TOPICS_FILE: file, DLOG_RETENTION_BYTES: '6Gi', DLOG_RETENTION_MS: '7d' };
  const loggers = await Loggers.start(t, { consulUrls: (await testConsul(t)).urls, count: 1, environment });
  const logger = await loggers.inSync();
  const dlog = (...words: string[]) => runCli([...words, '--url', logger.api]);
  const exists = async () => (await fetch(`${logger.api}/api/v1/topics/audit`)).ok;
  const warning = async () =>
    (await logger.status())?.warnings?.find(({ code }) => code === 'topics-not-applied');

  await eventually('audit exists', exists);
  const created = await dlog('topics', 'create', 'other', '--set', 'retention.ms=7d');
  assert.equal(created.code, 0, created.errors);
  const { settings } = await (await fetch(`${logger.api}/api/v1/topics/other`)).json();
  assert.deepEqual(settings, { 'retention.ms': '604800000' });
  const { output } = await dlog('topics', 'delete', 'audit', 'other', '--yes');
  assert.match(output, /^deleted audit; it will come back empty.*\ndeleted other\n$/);
  await eventually('audit is back', exists);

  await declare(1);
  await eventually('a warning names it', async () => (await warning())?.message.includes('applied: audit: '));
  await declare(2);
  await eventually('the warning ends', async () => (await warning()) === undefined);
});
