// During an upgrade, a search may continue on a logger of another version.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCursor } from '../../src/search/index.ts';
import { CURSOR_FORMS } from '../support/cursor-forms.ts';
import { RELEASES, release } from '../support/releases.ts';

/** Up to 0.7.0, the positions were the map of offsets itself. */
const plain = (positions) => ({
  offsets: new Map(positions.offsets ?? positions),
  markMs: positions.markMs ?? null,
  beginning: positions.beginning ?? null,
});

for (const version of RELEASES.slice(RELEASES.indexOf('5fe409c4')))
  test(`${version} reads today's cursors of each form, and writes the same`, async () => {
    const released = await (await release(version)).import('search/protocol/cursor.ts');
    const forgotten = version === '5fe409c4' ? { beginning: null } : {};
    for (const { name, scope, cursor } of CURSOR_FORMS) {
      const expected = { ...cursor, positions: { ...cursor.positions, ...forgotten } };
      const read = released.decodeCursor(scope, encodeCursor(scope, cursor));
      assert.deepEqual({ ...read, positions: plain(read.positions) }, expected, name);
      assert.equal(released.encodeCursor(scope, read), encodeCursor(scope, expected), name);
    }
  });
