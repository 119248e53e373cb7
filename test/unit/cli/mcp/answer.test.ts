import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { answerOf, ROWS_MAX } from '../../../../src/cli/mcp/answer.ts';
import { SEED } from '../../../support/random.ts';

const OWN_LINE =
  /^(Now is .*|Cluster: .*|Error usage: see the notes.|Notes:|Long rows are cut.*|\d+ more (rows are|row is) left out.*)$/;
const piece = fc.constantFrom(
  ...['\n', '\n ', '\r', '\u2028', '\x85', '\x1b[2K', '"', '\\', '😀', '\ud800', '\u{e0041}', 'pod', '語'],
);
const text = fc
  .tuple(fc.array(piece, { maxLength: 6 }), fc.constantFrom(1, 30, 1500))
  .map(([pieces, times]) => pieces.join('').repeat(times));

test('whatever pods write, an answer has at most 20 KB, and their text is only in marked lines', async () => {
  const texts = fc.array(text, { maxLength: 12 });
  await fc.assert(
    fc.property(texts, texts, (rows, notes) => {
      const answer = answerOf('語\n'.repeat(500), rows.join('\n'), notes, 'usage');
      assert.ok(Buffer.byteLength(JSON.stringify(answer)) < 19_900);
      assert.ok(answer.isWellFormed());
      assert.doesNotMatch(answer, /(?!\n)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u);
      for (const line of answer.split('\n')) if (!line.startsWith('| ')) assert.match(line, OWN_LINE);
    }),
    { seed: SEED, numRuns: 30 },
  );
});

test('a full page of long rows keeps the start and end of each', () => {
  const rows = Array.from(
    { length: ROWS_MAX },
    (_, at) => `start-${at} ${'"語\n  '.repeat(2000)} end-${at}\n`,
  );
  const answer = answerOf('here', rows.join(''), []);
  for (const at of rows.keys())
    assert.match(answer, new RegExp(`\\| start-${at} .*… cut ….* end-${at}\\n`, 's'));
  assert.match(answer, /\nLong rows are cut: [^\n]*$/);
});

test('short rows stay whole beside a long one, which gets the rest', () => {
  const answer = answerOf('here', `${'a'.repeat(2000)}\n${'b'.repeat(100_000)}\nc\n`, []);
  assert.match(answer, /\n\| a{2000}\n\| b{5000,} \[… cut …\] b{5000,}\n\| c\n/);
});

test('rows that do not fit are counted', () => {
  const answer = answerOf('here', `${'a'.repeat(96)}\n`.repeat(1000), []);
  const [shown, leftOut] = [answer.match(/^\| a{96}$/gm).length, /^(\d+) more rows/m.exec(answer)[1]];
  assert.equal(shown + Number(leftOut), 1000);
});
