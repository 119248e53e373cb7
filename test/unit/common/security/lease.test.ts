import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Lease, VALID_MS } from '../../../../src/common/security/lease.ts';

test('an answer ages from the start of its call, since the right may have been removed meanwhile', async () => {
  let nowMs = 0;
  const lease = new Lease(() => nowMs);
  await lease.renew(async () => {
    nowMs += VALID_MS - 1;
    return 'allowed';
  });
  assert.equal(lease.isValid, true);
  nowMs += 1;
  assert.equal(lease.isValid, false);
});
