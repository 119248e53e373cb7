import assert from 'node:assert/strict';
import { test } from 'node:test';
import { queryRows } from '../../bench/pods/query-times.ts';
import { firstAndRepeated, unasked, unaskedOnce } from '../../bench/search/work.ts';
import { markdown } from '../../bench/table.ts';

/** A time of null means that the run hit the time limit. */
const run = (ms: number | null) => ({ ms: 1, processorMs: ms ?? 30_000, found: ms === null ? null : 1 });
const runs = (firstMs: number | null, repeatedMs: number | null) => ({
  first: run(firstMs),
  repeated: run(repeatedMs),
});

test('a repeat has the wording of its first run, which no other query has', () => {
  const reword = unaskedOnce();
  const { q } = reword({ q: 'timeout', limit: '100' });
  assert.equal(reword({ q: 'timeout', limit: '100' }).q, q);
  assert.notEqual(reword({ q: 'timeout', buckets: '100' }).q, q);
  assert.notEqual(unasked({ q: 'timeout', limit: '100' }).q, q);
});

test('the first run has no warm-up, and is not one of the repeats', async () => {
  const results = [1, 4, 2, 3];
  const { first, repeated } = await firstAndRepeated(async () => results.shift(), process.pid);
  assert.deepEqual([first.found, repeated.found, results], [1, 3, []]);
});

test('first runs and repeats have separate ratios and means, which leave out time limits', () => {
  const own = {
    word: { example: 'timeout', ...runs(80, 10) },
    pattern: { example: '{a="b"} | pattern `<c>`', ...runs(null, 20) },
    prefix: { example: 'ab*', ...runs(10, 5) },
  };
  const peer = { word: runs(10, 20), pattern: runs(50, 160), prefix: runs(20, null) };
  assert.deepEqual(markdown(queryRows(own, peer)).split('\n').slice(2), [
    '| word | `timeout` | 80 | 10 | 8 | 0.5 |',
    '| pattern | `` {a="b"} \\| pattern `<c>` `` | time limit | 20 |  | 0.13 |',
    '| prefix | `ab*` | 10 | 5 | 0.5 | VictoriaLogs: time limit |',
    '| geometric mean |  |  |  | 2 | 0.25 |',
  ]);
});
