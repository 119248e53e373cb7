// Commands that cannot be undone: with a typo, declined because it is the wrong cluster, in a script, and a second time.
// Those for a cluster without a leader are in replication/restore.test.ts and replication/odd-tail.test.ts.
import assert from 'node:assert/strict';
import { existsSync, globSync } from 'node:fs';
import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { runCli } from '../../support/cli.ts';
import { runInProcess } from '../../support/cli-in-process.ts';
import { sharedConsul } from '../../support/consul.ts';
import { succeed } from '../../support/features.ts';
import { Loggers } from '../../support/loggers.ts';
import { S3Server } from '../../support/s3-server.ts';

const consul = sharedConsul();
const decline = async () => false;

async function directoryOf(t: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-destructive-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

test('deleting', async (t) => {
  const tokens = await directoryOf(t);
  const [admin, operator] = ['a', 'o'].map((letter) => letter.repeat(32));
  for (const role of ['read', 'produce']) await writeFile(join(tokens, role), admin);
  await writeFile(join(tokens, 'operate'), `${admin}\n${operator}`);
  const loggers = await Loggers.start(t, {
    consulUrls: consul().urls,
    access: { token: admin },
    environment: { DLOG_API_TOKENS_DIR: tokens },
  });
  const leader = await loggers.inSync();
  const heading = `In the cluster ${loggers.cluster} at ${leader.api}, this will:`;
  async function dlog(words: string, { token = admin, confirm = null } = {}) {
    const ran = runInProcess([...words.split(' '), '--url', leader.api, '--token', token], { confirm });
    const error = await ran.done;
    return { code: error && (error.code ?? error), output: ran.output, notes: ran.notes };
  }
  const refused = (code: string) => ({ code, output: '', notes: [] });

  for (const [who, token] of Object.entries({ admin, operator }))
    await t.test(`topics, as ${who}`, async () => {
      await dlog('topics create orders');
      await dlog('produce --topic orders a b');
      assert.deepEqual(await dlog('topics delete orders paymnets', { token }), refused('unknown-topic'));
      assert.deepEqual(
        await dlog(`topics delete orders ${loggers.cluster}`, { token }),
        refused('default-topic'),
      );
      const notes = [heading, '- delete the topic orders with 2 records'];
      assert.deepEqual(await dlog('topics delete orders', { token, confirm: decline }), {
        ...refused('not-confirmed'),
        notes,
      });
      assert.deepEqual(await dlog('topics delete orders', { token }), { ...refused('not-confirmed'), notes });
      assert.deepEqual(await dlog('topics delete orders --json', { token }), refused('not-confirmed'));
      assert.deepEqual(await dlog('topics delete orders orders --yes', { token }), {
        code: null,
        output: 'deleted orders\n',
        notes,
      });
      assert.deepEqual(await dlog('topics delete orders', { token }), refused('unknown-topic'));
    });

  await t.test('a group', async () => {
    await dlog('topics create bills');
    await dlog('groups reset billing --topic bills --to 0');
    assert.deepEqual(await dlog('groups delete biling'), refused('no-such-group'));
    assert.deepEqual(await dlog('groups delete billing', { confirm: decline }), {
      ...refused('not-confirmed'),
      notes: [heading, '- delete the group billing', '- delete its offsets in bills, where its lag is 0'],
    });
    assert.equal((await dlog('groups delete billing')).code, 'not-confirmed');
    const deleted = await dlog('groups delete billing --yes --json', { confirm: decline });
    assert.deepEqual(deleted, { code: null, output: '{"deleted":"billing"}\n', notes: [] });
    assert.deepEqual(await dlog('groups delete billing'), refused('no-such-group'));
  });

  await t.test('a member', async () => {
    const [{ id }] = loggers.others(leader);
    assert.match(
      (await dlog('members remove loger-1')).notes.join(),
      /^dlog: loger-1 is not a member of the cluster/,
    );
    assert.equal((await dlog(`members remove ${id}`, { confirm: decline })).code, 'not-confirmed');
    assert.equal((await dlog(`members remove ${id}`)).code, 'not-confirmed');
    assert.equal(JSON.parse((await dlog('members --json')).output).wanted, null);
    const removed = await dlog(`members remove ${id} --yes`, { token: operator });
    assert.deepEqual(removed.notes.slice(0, 2), [heading, `- remove ${id} from the members`]);
    const again = await dlog(`members remove ${id}`);
    assert.equal(again.code, null);
    assert.match(again.notes.join(), /is not a member/);
  });
});

test('restoring from a bucket, and shortening and taking over its table', async (t) => {
  const s3 = await S3Server.start();
  t.after(() => s3.close());
  const directory = await directoryOf(t);
  const [url, restoredUrl] = [s3.newUrl(), s3.newUrl()];
  const dlog = (...words: string[]) => runCli(words, { environment: s3.environment });
  async function backupOf(more: Record<string, string>): Promise<string> {
    const environment = { ...s3.environment, DLOG_CLUSTER: 'taken-over', ...more };
    const loggers = await Loggers.start(t, { consulUrls: consul().urls, count: 1, environment });
    const leader = await loggers.inSync();
    await succeed(leader, 'POST', '/log', ['a line']);
    const { output } = await dlog('backup', '--url', leader.api);
    await leader.terminate();
    await fetch(`${consul().urls[0]}/v1/kv/distributed-logger/taken-over/leader`, { method: 'DELETE' });
    return output.trim();
  }
  const backup = await backupOf({ DLOG_BUCKET_URL: url });

  const data = join(directory, 'data');
  assert.match((await dlog('restore', '--from', `${url}-typo`, data)).errors, /there is no backup/);
  assert.equal(existsSync(data), false);
  for (const _ of [1, 2]) assert.equal((await dlog('restore', '--from', url, data)).errors, '');
  assert.equal((await dlog('restore', '--from', backup, data)).code, 64);
  assert.match(
    (await dlog('restore', '--from', backup, data, '--yes')).errors,
    /- restore s3:\S+ instead of s3:/,
  );

  const table = join(directory, 'table');
  assert.equal((await dlog('bucket', 'export', url, '--format=parquet', '--to', table)).code, 0);
  const expire = (...flags: string[]) =>
    dlog('bucket', 'export', url, '--format=parquet', '--to', table, '--retention=30d', ...flags);
  assert.equal((await expire()).code, 0);
  const [today] = globSync(`${table}/topic=*/date=*`);
  const old = today.replace(/date=.*/, 'date=2020-01-31');
  await rename(today, old);
  const unasked = await expire();
  assert.match(unasked.errors, /would delete up to 1 record of the days from 2020-01-31 to 2020-01-31/);
  assert.match(unasked.output, /: wrote 0 records/);
  assert.deepEqual([unasked.code, globSync(`${old}/*`).length], [64, 1]);
  assert.deepEqual([(await expire('--yes')).code, globSync(`${old}/*`)], [0, []]);

  await backupOf({ DLOG_BUCKET_URL: restoredUrl, DLOG_RESTORE_FROM: url });
  const takeOver = (source: string, to = table, flags = ['--yes']) =>
    dlog('bucket', 'export', source, '--format=parquet', '--to', to, '--take-over', ...flags);
  for (const typo of [`${table}-typo`, s3.newUrl()])
    assert.match((await takeOver(restoredUrl, typo)).errors, /contains no table/);
  assert.equal(existsSync(`${table}-typo`), false);
  const unconfirmed = await takeOver(restoredUrl, table, ['--json']);
  assert.equal(unconfirmed.code, 64);
  assert.match(
    JSON.parse(unconfirmed.errors).error.message,
    /^nothing was changed. In the table .* would give log-/,
  );
  const taken = await takeOver(restoredUrl);
  assert.match(taken.errors, /^In the table .*\n- give log-\S+ of the cluster taken-over the files of log-/);
  assert.match(taken.output, /now owns/);
  assert.deepEqual(await takeOver(restoredUrl), {
    code: 0,
    output: taken.output.replace('now', 'already'),
    errors: '',
  });
  assert.match((await takeOver(url)).output, /owns its files again/);
});
