// What HTTP clients hear from a logger that has caught up once and knows that it is behind now.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { send, startApi } from '../../../../support/api.ts';

async function statusWhileBehind(t: Parameters<typeof startApi>[0], path: string): Promise<number> {
  const { url, logger } = await startApi(t);
  logger.fill('a');
  logger.catchUp = 'far-behind';
  return (await send(`${url}/api/v1${path}`)).status;
}

for (const path of [
  '/log?offset=latest',
  '/log?offset=1',
  '/log?offset=5&wait=1ms',
  '/topics',
  '/topics/test',
])
  test(`${path} would name an old end, so it is to be repeated`, async (t) => {
    assert.equal(await statusWhileBehind(t, path), 503);
  });

test('the records that it has are served', async (t) => {
  assert.equal(await statusWhileBehind(t, '/log?offset=0'), 200);
});
