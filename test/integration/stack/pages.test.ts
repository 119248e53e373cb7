// The commands on pages for newcomers work as written.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { POD_LOGS } from '../../support/pod-logs.ts';
import { runPage } from './run-page.ts';

test('README.md', async () => {
  const [errors = ''] = await runPage('README.md', { demo: true });
  // The cart keeps failing after the recording.
  assert.ok(errors.match(/^\{.*KeyError/gm)?.length >= POD_LOGS.rollout.errors, errors);
});

test('docs/tutorial/get-started.md', async () => {
  const [appended = '', read = '', errors = '', verified = ''] = await runPage(
    'docs/tutorial/get-started.md',
  );
  assert.match(appended, /^\{"offset":\d+,"count":1,"epoch":\d+\}\n$/);
  assert.equal(read.match(/^\{"offset":\d,.*\}$/gm)?.length, 6);
  const orders = errors.split('\n').flatMap((row) => /payment failed for order (\d+)/.exec(row)?.[1] ?? []);
  assert.deepEqual(orders.sort(), ['2390', '2590', '2790']);
  assert.match(verified, /Valid: no anomaly was found\./);
});

test('docs/how-to/find-logs.md', async () => {
  const [pods = '', logs = '', , upstreams = '', context = '', trace = ''] = await runPage(
    'docs/how-to/find-logs.md',
    {
      demo: true,
    },
  );
  assert.match(pods, /KeyError/);
  assert.match(logs, /^new .* certificate of the relay has expired$/m);
  assert.match(logs, /OOMKilled[\s\S]*KeyError: 'CHF'[\s\S]* cart-/);
  assert.match(upstreams, /inventory-2[\s\S]*inventory-1[\s\S]*payments/);
  assert.match(context, /pool resized from 50 to 2 connections/);
  assert.match(trace, /order received[\s\S]*no connection[\s\S]*answered \/checkout/);
});

test('docs/how-to/secure.md', async () => {
  const [status = ''] = await runPage('docs/how-to/secure.md');
  // The logger answers over TLS, perhaps before its first election.
  assert.match(status, /^cluster +default\nrole +(leader|follower)$/m);
});
