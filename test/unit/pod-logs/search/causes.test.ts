// The cause of a text line, whatever punctuation follows its error field.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CAUSES } from '../../../../src/pod-logs/search/filter/causes.ts';
import { indexed } from '../../../support/search-block.ts';

const LINES = {
  'ERROR failed err=timeout id=7': 'timeout',
  'ERROR failed err=timeout, id=7': 'timeout',
  'ERROR failed (id=7, error=connection refused)': 'connection refused',
  "ERROR failed exception='no route' id=7": 'no route',
  'INFO sent err=<nil>, id=7': '',
  'INFO stored Reply(err=timeout)': '',
  'INFO got {"err":"timeout"} back': '',
};
const blockOf = (lines, sizes = {}) =>
  indexed(
    lines.map((line) => ({ value: Buffer.from(line) })),
    sizes,
  );

for (const sizes of [{}, { joinedRows: 2 }, { columns: 1 }])
  test(`a pair with punctuation gives the cause, in a block with ${JSON.stringify(sizes)}`, async () => {
    using one = await blockOf(Object.keys(LINES), sizes);
    const causeAt = CAUSES.ofBlock(one.block);
    assert.deepEqual(one.entries.map(CAUSES.ofEntry), Object.values(LINES));
    assert.deepEqual(
      one.entries.map((entry, row) => causeAt(row) ?? CAUSES.ofEntry(entry)),
      Object.values(LINES),
    );
  });

test('the index decides about an empty error and about embedded JSON', async () => {
  for (const line of ['INFO sent err=<nil>, id=7', 'INFO got {"err":"timeout"} back']) {
    using one = await blockOf([line]);
    assert.equal(CAUSES.ofBlock(one.block)(0), '', line);
  }
});
