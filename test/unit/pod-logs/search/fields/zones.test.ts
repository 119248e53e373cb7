import assert from 'node:assert/strict';
import { test } from 'node:test';
import { zonedMs } from '../../../../../src/pod-logs/search/fields/zones.ts';
import { checkSettings } from '../../../../../src/storage/log/index.ts';

test('a zone that the IANA database has dropped is still accepted and applied', () => {
  const settings = { 'search.timezone': 'SystemV/EST5EDT' };
  assert.deepEqual(checkSettings(settings), settings);
  assert.equal(zonedMs(Date.UTC(2026, 0, 31, 12), 'SystemV/EST5EDT'), Date.UTC(2026, 0, 31, 17));
});
