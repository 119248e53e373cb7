import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loggerSettings, readConfig } from '../../../../src/common/config.ts';
import { runCli } from '../../../support/cli.ts';

const WITH_SECRETS = ['s3://id:top/secret+key@logs/a', 's3://logs/a?secret=key'];

test('a URL with a secret is refused, and shown without it', () => {
  for (const url of WITH_SECRETS)
    for (const variable of ['DLOG_BUCKET_URL', 'DLOG_RESTORE_FROM'])
      assert.throws(() => readConfig(loggerSettings, { [variable]: url }), /is "s3:\/\/logs\/a": expected/);
});

test('dlog does not repeat the secret either', async () => {
  const { code, errors } = await runCli(['bucket', 'list', WITH_SECRETS[0]]);
  assert.notEqual(code, 0);
  assert.match(errors, /s3:\/\/logs\/a/);
  assert.doesNotMatch(errors, /secret/);
});
