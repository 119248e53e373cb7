// During an upgrade, a search may continue on a logger of another version.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCursor } from '../../src/pod-logs/search/index.ts';
import { CURSOR_FORMS } from '../support/cursor-forms.ts';
import { lastRelease } from '../support/releases.ts';

test("the last release reads today's cursors of each form, and writes the same", async () => {
  const released = await (await lastRelease()).import('search/protocol/cursor.ts');
  for (const { name, scope, cursor } of CURSOR_FORMS) {
    const text = encodeCursor(scope, cursor);
    const read = released.decodeCursor(scope, text);
    assert.deepEqual(read, cursor, name);
    assert.equal(released.encodeCursor(scope, read), text, name);
  }
});
