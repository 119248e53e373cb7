import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkSettings } from '../../../../src/log/index.ts';
import { zonedMs } from '../../../../src/search/fields/zones.ts';

test('a zone that the IANA database has dropped is still accepted and applied', () => {
  const settings = { 'search.timezone': 'SystemV/EST5EDT' };
  assert.deepEqual(checkSettings(settings), settings);
  assert.equal(zonedMs(Date.UTC(2026, 0, 31, 12), 'SystemV/EST5EDT'), Date.UTC(2026, 0, 31, 17));
});
