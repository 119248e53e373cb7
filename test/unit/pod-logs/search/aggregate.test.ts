// Tallies that outgrow their memory stay within it, and say what they have lost.
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { FieldList } from '../../../../src/pod-logs/search/aggregate/field-list.ts';
import { Counts, Statistics } from '../../../../src/pod-logs/search/aggregate/statistics.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';

const LINES = 5000;
const STATS = { by: [], field: 'n', percents: [50, 99], sort: 'max', limit: 1, timing: null };

function aggregating(aggregator, objectOf, maxBytes = 100_000) {
  for (let n = 1; n <= LINES; n += 1) {
    aggregator.take(entryOf(JSON.stringify(objectOf(n)), n));
    while (aggregator.sizeBytes > maxBytes) aggregator.shrink();
  }
  return aggregator.result();
}

it('too many different numbers are rounded, by no more than the answer says', () => {
  for (const [maxBytes, error] of [
    [1e6, 0],
    [200_000, 0.005],
    [30_000, 0.056],
  ]) {
    const { groups, exact, percentileError } = aggregating(
      new Statistics(STATS),
      (n) => ({ n: 7 * n }),
      maxBytes,
    );
    assert.deepEqual([exact, percentileError], [true, error]);
    assert.partialDeepStrictEqual(groups[0], { min: 7, max: 35_000, sum: (7 * LINES * (LINES + 1)) / 2 });
    for (const percent of STATS.percents)
      assert.ok(Math.abs(groups[0].percentiles[percent] / (350 * percent) - 1) <= error);
  }
});

it('of too many groups, those that sort first stay', () => {
  const found = aggregating(new Statistics({ ...STATS, by: ['id'] }), (id) => ({
    id,
    n: id === 9 ? 2 : 1,
  }));
  assert.partialDeepStrictEqual(found, { exact: false, matches: LINES, groups: [{ by: ['9'], max: 2 }] });
});

it('forgotten values are still counted as other', () => {
  const counts = new Counts({ by: { field: 'id', limit: 1 }, buckets: 1, span: [] });
  assert.partialDeepStrictEqual(
    aggregating(counts, (n) => ({ id: n % 2 === 0 ? 'even' : n })),
    {
      exact: false,
      buckets: [{ counts: { even: LINES / 2 }, other: LINES / 2 }],
    },
  );
});

it('a sum beyond the largest number is still a number', () => {
  assert.equal(aggregating(new Statistics(STATS), () => ({ n: 1e308 })).groups[0].sum, Number.MAX_VALUE);
});

it('a field with few values stays exact beside ids, and beside names that differ in each line', () => {
  const output = { limit: 2, values: 1, sample: LINES };
  const status = {
    name: 'code',
    count: LINES,
    type: 'number',
    distinct: 2,
    exact: true,
    values: [{ value: '0', count: LINES / 2 }],
  };
  const withIds = aggregating(new FieldList(output), (n) => ({ code: n % 2, id: `x${n}` }));
  assert.partialDeepStrictEqual(withIds, {
    exact: true,
    fields: [status, { count: LINES, type: 'text', exact: false }],
  });
  const withNames = aggregating(new FieldList(output), (n) => ({ code: n % 2, [`x${n}`]: 1 }));
  assert.partialDeepStrictEqual(withNames, { exact: false, fields: [status] });
});
