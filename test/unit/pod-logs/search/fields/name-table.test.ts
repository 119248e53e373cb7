import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NameTable } from '../../../../../src/pod-logs/search/fields/name-table.ts';

test('names with the same length and ends stay apart, and a later value hides an earlier one', () => {
  const table = new NameTable<number>();
  for (const [value, name] of ['time', 'tide', 'time', 'é'].entries()) table.set(name, value);
  assert.deepEqual(
    ['time', 'tide', 'é', 'tile', 'Time', '', 'constructor'].map((name) => table.get(name)),
    [2, 1, 3, undefined, undefined, undefined, undefined],
  );
});
