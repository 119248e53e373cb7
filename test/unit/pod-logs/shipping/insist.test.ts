import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';
import { insist } from '../../../../src/pod-logs/shipping/insist.ts';

test('a call that rejects is reported, and repeated after a pause', async () => {
  const errors = [];
  let calls = 0;
  const result = insist(
    async () => {
      calls += 1;
      if (calls === 1) throw new Error('ENOSPC');
      return 'saved';
    },
    (error: Error) => errors.push(error.message),
  );
  const early = settled().then(() => calls);
  assert.deepEqual([await early, await result, errors], [1, 'saved', ['ENOSPC']]);
});
