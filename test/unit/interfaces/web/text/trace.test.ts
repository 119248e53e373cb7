import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import {
  continues,
  foldFrames,
  traceAtStart,
  withTracesUpright,
} from '../../../../../src/interfaces/web/text/trace.ts';

describe('a stack trace of many records', () => {
  const lines = [
    'before',
    'ERROR failed',
    'java.io.IOException: no',
    '\tat a.B(B.java:1)',
    'Caused by: x',
    'after',
    'TypeError: alone',
  ];
  const rows = lines.map((message, offset) => ({ message, offset, topic: 'a', partition: 0 }));
  const offsets = (some) => some.map(({ offset }) => offset);

  it('reads downwards among the newest first', () =>
    assert.deepEqual(offsets(withTracesUpright(rows.toReversed())), [6, 5, 1, 2, 3, 4, 0]));

  it('joins its error, although its lines have the later time at which they were stored', () =>
    assert.deepEqual(
      offsets(withTracesUpright([4, 3, 2, 5, 1, 0].map((at) => rows[at]))),
      [5, 1, 2, 3, 4, 0],
    ));

  it('takes no line of another partition for its error', () => {
    const mixed = rows.slice(1, 4).map((one, at) => ({ ...one, partition: Math.sign(at) }));
    assert.deepEqual(offsets(withTracesUpright(mixed.toReversed())), [2, 3, 1]);
  });

  it('takes no line of another pod for its error', () => {
    const mixed = rows.slice(1, 4).map((one, at) => ({ ...one, source: { pod: at === 0 ? 'a' : 'b' } }));
    assert.deepEqual(offsets(withTracesUpright(mixed.toReversed())), [2, 3, 1]);
  });

  it('hides the time of a line only directly below the line before it', () => {
    const [, error, first, second] = rows.map((one) => ({ ...one, isPlain: true }));
    assert.deepEqual(
      [continues(first, error), continues(second, error), continues(error, rows[0])],
      [true, false, false],
    );
  });

  it('ends at the next ordinary line, and has an indented one', () => {
    assert.deepEqual(offsets(traceAtStart(rows.slice(2))), [2, 3, 4]);
    assert.deepEqual(traceAtStart(rows.slice(6)), []);
  });
});

describe('a stack trace in one record', () => {
  const fold = (lines: string[], highlights = []) => foldFrames({ text: lines.join('\n'), highlights });
  // Real programs printed these. For a record that contains the first text, the lines that stay begin with the others.
  const cases = [
    ['java', 'could not pay', ['2026', 'java.lang.IllegalStateException', 'Caused by', '\tSuppressed']],
    [
      'python',
      'could not reserve',
      ['2026', 'Traceback', 'KeyError', 'The above', 'Traceback', 'OutOfStock'],
    ],
    ['go', 'SIGSEGV', ['panic: runtime error', '[signal']],
    ['node', 'no configuration', ['Error: no configuration']],
    ['dotnet', 'Unhandled', ['Unhandled exception', ' ---> System.FormatException']],
    ['dotnet', 'info:', ['info:', '      ']],
  ] as const;
  for (const [runtime, part, starts] of cases)
    it(`is folded to what failed: ${runtime}, ${part}`, () => {
      const records = readFileSync(
        new URL(`../../../../fixtures/traces/${runtime}.txt`, import.meta.url),
        'utf8',
      );
      const lines = records
        .split('=====\n')
        .find((record) => record.includes(part))!
        .split('\n');
      const kept = fold(lines);
      assert.deepEqual(
        kept.map(({ text }, at) => text.slice(0, starts[at]?.length)),
        starts,
      );
      assert.equal(
        kept.reduce((sum, { folded }) => sum + 1 + folded, 0),
        lines.filter((line) => line.trim() !== '').length,
      );
    });

  it('keeps a frame that the query matches, with its highlight', () =>
    assert.deepEqual(
      fold(['no', ' at a', ' at b', ' at c'], [[13, 14]]).map(({ text, highlights, folded }) => [
        text,
        highlights,
        folded,
      ]),
      [
        ['no', [], 1],
        [' at b', [[4, 5]], 1],
      ],
    ));

  it('keeps an indented first line, and counts no last line break', () =>
    assert.deepEqual(
      fold(['  a', '']).map(({ text, folded }) => [text, folded]),
      [['  a', 0]],
    ));
});
