// The commands on pages for newcomers work as written.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { POD_LOGS } from '../../support/pod-logs.ts';
import { runPage } from './run-page.ts';

test('README.md', async () => {
  const [dlog = '', curl = '', logs = '', pods = ''] = await runPage('README.md', { demo: true });
  assert.equal(pods.match(/^\{.*KeyError/gm)?.length, POD_LOGS.rollout.errors);
  assert.match(pods, /^new .* certificate of the relay has expired$/m);
  assert.equal(logs.match(/^.*payment failed.*$/gm)?.length, 3);
  assert.match(dlog, /^1 record acknowledged, offset \d+\n[\s\S]*^leader +logger-\d at http/m);
  assert.match(curl, /^\{"offset":\d+,"count":1,"epoch":\d+\}\n\{"offset":0,/);
});

test('docs/tutorial/first-failover.md', async () => {
  const [appended = '', read = '', first = '', verified = ''] = await runPage(
    'docs/tutorial/first-failover.md',
  );
  assert.match(appended, /^\{"offset":\d+,"count":1,"epoch":\d+\}\n$/);
  assert.match(read, /^\{"offset":4,.*\}\n$/);
  assert.equal(first.match(/\n/g)?.length, 6);
  assert.match(verified, /Valid: no anomaly was found\./);
});

test('docs/tutorial/find-errors.md', async () => {
  const [, errors = '', order = '', slow = ''] = await runPage('docs/tutorial/find-errors.md');
  const orders = errors
    .trim()
    .split('\n')
    .map((row) => /payment failed for order (\d+)/.exec(row)?.[1]);
  assert.deepEqual(orders.sort(), ['2390', '2590', '2790']);
  assert.match(order, /the bank timed out/);
  assert.match(order, /payment failed for order 2790/);
  assert.equal(slow.match(/^.*the bank timed out.*$/gm)?.length, 3);
});

test('docs/how-to/secure.md', async () => {
  const [status = ''] = await runPage('docs/how-to/secure.md');
  // The logger answers over TLS, perhaps before its first election.
  assert.match(status, /^cluster +default\nrole +(leader|follower)$/m);
});
