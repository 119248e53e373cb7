// A logger of 0.9.0 cannot write the cluster into a line, so it must refuse a remote cluster's token in a way that keeps the lines.
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { send } from '../../support/api.ts';
import { testConsul } from '../../support/consul.ts';
import { collectedRequest } from '../../support/ingest.ts';
import { Loggers } from '../../support/loggers.ts';
import { release } from '../../support/releases.ts';

const [ADMIN, PROD] = ['admin-token-0123456789', 'prod-token-0123456789'];

test('0.9.0 starts with the settings for remote clusters, and accepts nothing from their tokens', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-remote-'));
  t.after(() => rm(directory, { recursive: true }));
  const [tokens, remote] = [join(directory, 'tokens'), join(directory, 'remote')];
  for (const path of [tokens, remote]) await mkdir(path);
  await writeFile(join(tokens, 'read'), ADMIN);
  await writeFile(join(remote, 'prod'), PROD);
  const loggers = await Loggers.start(t, {
    consulUrls: (await testConsul(t)).urls,
    count: 1,
    main: (await release('ad96d2f7')).logger,
    access: { token: ADMIN },
    environment: {
      DLOG_API_TOKENS_DIR: tokens,
      DLOG_REMOTE_TOKENS_DIR: remote,
      DLOG_SAME_NAMESPACES: 'prod',
      DLOG_TOPICS: 'remote-pods.prod',
    },
  });
  const [api] = loggers.apis;
  const headers = {
    authorization: `Bearer ${PROD}`,
    'content-type': 'application/json',
    'dlog-topic': 'remote-pods.prod.{namespace}',
    'dlog-retry-refusals': 'true',
  };
  const body = collectedRequest([{ resource: { 'k8s.cluster.name': 'staging' }, nanos: 1n, line: 'one' }]);
  const { status, text } = await send(`${api}/v1/logs`, { headers, body });
  assert.deepEqual([status, JSON.parse(text).message], [503, 'unauthorized: the token is not valid']);
  assert.equal((await send(`${api}/api/v1/topics/remote-pods.prod/lines`, { headers, body })).status, 401);
});
