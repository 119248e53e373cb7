// `field:*` also matches the fields within that one, which may have got no column.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { indexed } from '../../../support/search-block.ts';

test('records with fields that have no column are read only for a name whose words the block has', async () => {
  const names = ['spec', 'Größe', 'a1b2c3d4e5', 'x'.repeat(200), '_', 'two_words'];
  const inputs = names.map((name) => ({ value: Buffer.from(JSON.stringify({ [name]: { inner: 1 } })) }));
  for (const joinedRows of [2, Number.POSITIVE_INFINITY]) {
    using one = await indexed(inputs, { columns: 0, joinedRows });
    for (const name of names) assert.equal(one.check(queryOf(`${name}:*`), name), names.length);
    assert.equal(one.check(queryOf('absent:*')), 0);
  }
});
