import assert from 'node:assert/strict';
import { test } from 'node:test';
import { confirming } from '../../../support/confirming.ts';

test('tail --group asks only if it would commit past records that it does not print', async (t) => {
  const { api, dlog, fill } = await confirming(t);
  await api.service.topics.create('orders', { partitions: 2 });
  for (const partition of [0, 1]) await fill('orders', 5, { partition });
  await api.service.groups.commit('billing', 'orders', 2, 0);
  for (const [words, skipped] of [
    ['--grep x', 8],
    ['--key x --partition 0', 3],
    ['--from latest', 5],
    ['--from 2', 2],
    ['--from latest --partition 0', 0],
    ['--from earliest', 0],
    ['--grep x', 0],
  ]) {
    const { code, effects } = await dlog(`tail --topic orders --group billing ${words}`);
    assert.equal(code, skipped > 0 ? 'not-confirmed' : null, words);
    if (skipped > 0) assert.match(effects, new RegExp(`billing skip up to ${skipped} unread records`), words);
  }
  assert.match((await dlog('tail --topic orders --group new --grep x')).effects, /new skip up to 10 unread/);
  assert.equal((await dlog('tail --topic orders --group late --grep x --from 5')).code, null);
  await fill('orders', 1);
  assert.equal((await dlog('tail --topic orders --group billing --grep x --yes')).code, null);
});
