// The pattern of a line of an access log needs no mask of its message. That shortcut must not change any pattern.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { maskOf } from '../../../../src/pod-logs/search/fields/mask.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { PATTERNS } from '../../../../src/pod-logs/search/filter/patterns.ts';
import { SEED } from '../../../support/random.ts';
import { indexed } from '../../../support/search-block.ts';

const piece = fc.constantFrom(
  ...' "=?@/:<[\n1a\u0001é',
  '://',
  '1[',
  'Jan',
  '<_>',
  '":',
  '1['.repeat(25),
  '1['.repeat(45),
);
const text = fc.array(piece, { maxLength: 6 }).map((pieces) => pieces.join(''));
const message = fc
  .tuple(text, fc.constantFrom('GET', 'DELETE', 'FACADED'), text, text)
  .map(([before, method, path, after]) => `x${before}"${method} /${path} HTTP/${after}`);

test('a request has the pattern of its fields exactly if its mask shows a request', () =>
  fc.assert(
    fc.property(message, (msg) => {
      const patternWith = (fields) => PATTERNS.ofEntry(entryOf(JSON.stringify({ msg, ...fields }), 0));
      const mask = maskOf(entryOf(JSON.stringify({ msg }), 0).message);
      const expected = /"[A-Z]{3,16} \//.test(mask) ? 'GET /cart 200' : `${mask} (200)`;
      assert.equal(patternWith({ status: 200, method: 'GET', path: '/cart' }), expected);
      assert.equal(patternWith({ status: 200 }), `${mask} (200)`);
      assert.equal(patternWith({}), mask);
    }),
    { seed: SEED, numRuns: 5000 },
  ));

test('the index gives the pattern of a request, also if the line lacks its fields', async () => {
  const lines = [
    '10.0.0.5 - - [31/Jan/2026:13:00:00 +0100] "GET /cart HTTP/1.1" 502 157 "-" "curl/8"',
    'the proxy has answered "GET /cart HTTP/x" itself',
  ];
  using one = await indexed(lines.map((line) => ({ value: Buffer.from(line) })));
  assert.deepEqual([0, 1].map(PATTERNS.ofBlock(one.block)), ['GET /cart 502', lines[1]]);
});
