import assert from 'node:assert/strict';
import { it } from 'node:test';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { highlightsOf } from '../../../../src/pod-logs/search/scan/highlights.ts';

function marked(query, line) {
  const entry = entryOf(line, 0);
  const spans = highlightsOf(query)(entry)(entry.message, null) ?? [];
  return spans.map(([start, end]) => entry.message.slice(start, end));
}

it('marks what the positive terms match in the message', () => {
  const line = '😀 Timeout, timeouts: Größe timed out user=bob took=12s';
  for (const [query, expected] of [
    ['timeout', ['Timeout']],
    ['"timed out" out größe', ['Größe', 'timed out']],
    ['time*', ['Timeout', 'timeouts', 'timed']],
    ['*out', ['Timeout', 'out']],
    ['t?med', ['timed']],
    ['/out.?/', ['out,', 'outs', 'out ']],
    ['timeout AND NOT (bob OR NOT timed)', ['Timeout', 'timed']],
    ['user:bob took:>1s', ['bob', '12s']],
    ['user:timeout OR message:timed', ['timed']],
    ['timeouts: Größe', ['timeouts: Größe']],
    ['Größe timed out user=bob took=12s (', []],
    ['*', []],
    ['', []],
  ])
    assert.deepEqual(marked(query, line), expected, query);
});

it('gives up on an expression that would take long, and keeps the other terms', () => {
  assert.deepEqual(marked('/[ab].{900}c/ OR end', `${'a'.repeat(8000)}c end`), ['end']);
});

it('a term on the source marks nothing in the content', () => {
  const entry = entryOf('{"log":"shop is open","kubernetes":{"namespace_name":"shop","pod_name":"a"}}', 0);
  assert.equal(highlightsOf('namespace:="shop"')(entry)(entry.message, null), undefined);
});

it('marks a field that has thousands of values, each of which is in the message many times', () => {
  const line = JSON.stringify({ msg: 'a '.repeat(100), k: Array(9000).fill('a') });
  assert.deepEqual(marked('k:a', line), Array(100).fill('a'));
});
