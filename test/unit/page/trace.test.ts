import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { continues, foldFrames, traceAtStart, withTracesUpright } from '../../../src/page/trace.js';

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
  // Each case has the lines of a trace. Those that stay have the number of lines folded after them.
  const cases = {
    Java: [
      ['failed', 0],
      ['a.B: no', 2],
      '\tat a.B(B.java:1)',
      '\tat a.C(C.java:2)',
      ['Caused by: c.D', 1],
      '\t... 2 more',
    ],
    Python: [
      ['Traceback (most recent call last):', 2],
      '  File "a.py", line 1',
      '    b()',
      ["KeyError: 'c'", 0],
    ],
    Go: [
      ['panic: no', 6],
      '',
      'goroutine 1 [running]:',
      'main.(*Cart).add(0x0, {0x1, 0x2})',
      '\t/a.go:7 +0x1d',
      'created by main.main in goroutine 1',
      '\t/a.go:3',
    ],
    Node: [['Error: no', 3], '    at a (a.js:1:2) {', "  code: 'E'", '}'],
    '.NET': [
      ['System.Exception: no', 0],
      [' ---> System.IO.IOException: full', 2],
      '   at A.B()',
      '   --- End of inner exception stack trace ---',
    ],
  };
  for (const [runtime, lines] of Object.entries(cases))
    it(`is folded to what failed: ${runtime}`, () =>
      assert.deepEqual(
        fold(lines.map((line) => [line].flat()[0])).map(({ text, folded }) => [text, folded]),
        lines.filter(Array.isArray),
      ));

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
