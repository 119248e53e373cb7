import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfigError } from '../../../src/common/config.ts';
import { startProducer } from '../../../src/producer/start.ts';

test('a missing token file is a configuration error that names the variable', async () => {
  const environment = {
    DLOG_PRODUCER_NAME: 'producer-0',
    DLOG_TARGET: 'http://127.0.0.1:1',
    DLOG_TOKEN_FILE: `${import.meta.filename}.missing`,
  };
  await assert.rejects(
    startProducer(environment),
    (error) => error instanceof ConfigError && /DLOG_TOKEN_FILE: ENOENT/.test(error.message),
  );
});
