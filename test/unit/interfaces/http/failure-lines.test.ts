// What the logger prints about a request that fails unexpectedly.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { send, startApi } from '../../../support/api.ts';

test('a failed request is logged with its path, and without its query', async (t) => {
  const { url, service, errors } = await startApi(t, { expectsErrors: true });
  t.mock.method(service.topics, 'find', () => {
    throw new Error('a bug');
  });
  const headers = { 'x-scope-orgid': 'orders' };
  await send(`${url}/api/v1/topics/orders/search?q=hunter2`);
  await send(`${url}/loki/api/v1/query_range?query={password="hunter2"}`, { headers });
  assert.deepEqual(
    errors.map((line) => JSON.parse(line).url),
    ['/api/v1/topics/orders/search', '/loki/api/v1/query_range'],
  );
  assert.doesNotMatch(errors.join(), /hunter2/);
});
