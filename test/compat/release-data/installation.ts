// The installation in which 0.7.0 to 0.10.0 wrote their archives. They have no format of their own, but store more in format 9.
import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { runCli } from '../../support/cli.ts';
import { testConsul } from '../../support/consul.ts';
import { Loggers, type Owner } from '../../support/loggers.ts';
import { lastRelease } from '../../support/releases.ts';
import { BUCKET, type S3Server } from '../../support/s3-server.ts';
import { assertContents, CLUSTER, type Contents } from '../contents.ts';

const TOKENS = {
  admin: 'the-token-of-the-admin',
  team: 'the-token-of-the-team',
  prod: 'the-token-of-the-cluster',
};

/** One logger that has not started, for the archive of the version `writer`. The team may read every topic but `pods.bank`. */
export async function installationOf(owner: Owner, s3: S3Server, writer: string) {
  const bucketUrl = `s3://${BUCKET}/${CLUSTER}-${writer}`;
  const loggers = await Loggers.make(owner, {
    consulUrls: (await testConsul(owner)).urls,
    count: 1,
    access: { token: TOKENS.admin },
    nodeArguments: ['--import', new URL('../../support/wrong-clock.js', import.meta.url).href],
    environment: { ...s3.environment, DLOG_CLUSTER: CLUSTER, DLOG_BUCKET_URL: bucketUrl },
  });
  const [logger] = loggers.all;
  const directory = dirname(logger.dataDir);
  const [tokens, remote, clocks, table] = ['tokens', 'remote', 'clocks', 'table'].map((name) =>
    join(directory, name),
  );
  for (const folder of [tokens, remote, clocks]) await mkdir(folder);
  await writeFile(join(remote, 'prod'), TOKENS.prod);
  for (const role of ['read', 'produce', 'operate']) await writeFile(join(tokens, role), TOKENS.admin);
  await writeFile(
    join(tokens, 'read.team'),
    `${TOKENS.team} topics=pods,pods.shop,pods.mail,orders,users,wide`,
  );

  /** Resolves with the rows of the answer. */
  async function call(request: string, body?: object, { as = 'admin', ...more } = {}) {
    const [method, path] = request.split(' ');
    const headers = {
      authorization: `Bearer ${TOKENS[as]}`,
      ...(body && { 'content-type': 'application/json' }),
      ...more,
    };
    const answer = await fetch(new URL(path, `${logger.api}/api/v1/`), {
      method,
      headers,
      body: JSON.stringify(body),
    });
    const text = await answer.text();
    assert.ok(answer.ok, `${request}: ${text}`);
    return (text.match(/.+/g) ?? []).map((row) => JSON.parse(row));
  }

  async function dlog(args: readonly string[], main?: string): Promise<void> {
    const environment = { ...s3.environment, DLOG_TOKEN: TOKENS.admin, DLOG_URL: logger.api };
    const { code, errors } = await runCli(args, { main, environment });
    assert.equal(code, 0, errors);
  }

  async function start(nowMs: number, main?: string): Promise<void> {
    await writeFile(join(clocks, logger.id), String(nowMs - Date.now()));
    logger.start(main, { DLOG_API_TOKENS_DIR: tokens, DLOG_REMOTE_TOKENS_DIR: remote, TEST_CLOCKS: clocks });
    await loggers.inSync();
  }

  /**
   * Starts today's logger, the last release, and today's again. Each must have the records, topics, settings, producers and groups
   * that the writer `served`, and recognise the last batch of its producer.
   */
  async function assertOpens(nowMs: number, served: Contents): Promise<void> {
    const aheadMs = nowMs - Date.now();
    const stamp = { 'producer-id': '9', 'producer-epoch': '1', 'producer-seq': '1' };
    for (const main of [undefined, (await lastRelease()).logger, undefined]) {
      if (logger.running) await logger.terminate();
      await start(Date.now() + aheadMs, main);
      const [{ offset }] = await call('POST topics/ledger/log?partition=1', ['booked 1', 'booked 2'], stamp);
      assert.equal(offset, 1);
      await assertContents(logger.api, served, { authorization: `Bearer ${TOKENS.admin}` });
    }
  }

  return {
    archive: `9-by-${writer}`,
    bucketUrl,
    logger,
    directory,
    table,
    call,
    start,
    assertOpens,
    collect: (request: object) =>
      call('POST /v1/logs', request, { 'dlog-topic': 'pods.{namespace}', 'dlog-sender': 'node-1' }),
    collectRemote: (request: object) =>
      call('POST /v1/logs', request, {
        as: 'prod',
        'dlog-topic': 'remote-pods.prod.{namespace}',
        'dlog-sender': 'node-1',
      }),
    valuesAt: async (path: string, as = 'admin') =>
      (await call(`GET ${path}`, undefined, { as })).flatMap(({ value }) => value ?? []),
    async exportTable(main?: string, topics = ['orders', 'users']) {
      await call('POST backups');
      await dlog(
        [
          'bucket',
          'export',
          bucketUrl,
          '--format=parquet',
          `--to=${table}`,
          ...topics.map((topic) => `--topic=${topic}`),
        ],
        main,
      );
    },
  };
}
