import assert from 'node:assert/strict';
import { it } from 'node:test';
import { KEYS_MAX, RateLimitedLog } from '../../../../src/common/lib/rate-limited-log.ts';
import { skippingTime } from '../../../support/expiry.ts';

it('repeated warnings are logged once in a while, and the number of keys is bounded', () => {
  const lines: string[] = [];
  const log = new RateLimitedLog({ warn: (_, text) => void lines.push(text) });
  for (let i = 0; i < 100; i += 1) log.warn('a', {}, 'cannot reach');
  log.warn('b', {}, 'cannot reach');
  log.warn('a', {}, 'refused');
  assert.deepEqual(lines, ['cannot reach', 'cannot reach', 'refused']);
  for (let i = 0; i < 2 * KEYS_MAX; i += 1) log.warn(`peer ${i}`, {}, 'cannot reach');
  assert.equal(lines.length, 3 + 2 * KEYS_MAX);
});

it('a warning is logged again after ten seconds, with the number of those left out', (t) => {
  const skip = skippingTime(t);
  const logged: object[] = [];
  const log = new RateLimitedLog({ warn: (fields) => void logged.push(fields) });
  for (const laterMs of [0, 0, 0, 10_000, 10_000]) {
    skip(laterMs);
    log.warn('a', {}, 'cannot reach');
  }
  assert.deepEqual(logged, [{}, { silent: 2 }, {}]);
});

it('too many keys release the earlier ones', (t) => {
  const warn = t.mock.fn();
  const log = new RateLimitedLog({ warn });
  for (let i = 0; i <= KEYS_MAX; i += 1) log.warn(`peer ${i}`, {}, 'cannot reach');
  log.warn('peer 0', {}, 'cannot reach');
  assert.equal(warn.mock.callCount(), KEYS_MAX + 2);
});
