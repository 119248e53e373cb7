// The commands on pages for newcomers work as written.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPage } from './run-page.ts';

test('README.md', async () => {
  const [dlog = '', curl = ''] = await runPage('README.md');
  assert.match(dlog, /^1 record acknowledged, offset \d+\n[\s\S]*^leader +logger-\d at http/m);
  assert.match(curl, /^\{"offset":\d+,"count":1,"epoch":1\}\n\{"offset":0,/);
});

test('docs/tutorial/first-failover.md', async () => {
  const [appended = '', read = '', first = '', verified = ''] = await runPage(
    'docs/tutorial/first-failover.md',
  );
  assert.match(appended, /^\{"offset":\d+,"count":1,"epoch":1\}\n$/);
  assert.match(read, /^\{"offset":4,.*\}\n$/);
  assert.equal(first.match(/\n/g)?.length, 6);
  assert.match(verified, /Valid: no anomaly was found\./);
});

test('docs/how-to/secure.md', async () => {
  const [status = ''] = await runPage('docs/how-to/secure.md');
  // The logger answers over TLS, perhaps before its first election.
  assert.match(status, /^cluster +default\nrole +(leader|follower)$/m);
});
