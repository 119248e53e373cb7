// What the page shows of a line, and how it writes one into a file.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { csvLine } from '../../../src/page/csv.js';
import {
  continues,
  inOrder,
  otherFields,
  shortMessage,
  traceAtStart,
  withTracesUpright,
} from '../../../src/page/line.js';
import { plotOfCounts, roundUp } from '../../../src/page/series.js';

const time = Date.UTC(2026, 11, 25, 10, 7, 9, 2);
const row = (message: string, more = {}) => ({ message, time, level: 'error', isPlain: true, ...more });

describe('the message in a row', () => {
  const cases = [
    ['2026-12-25 10:07:09.002 ERROR [main] c.e.Shop - failed', '[main] c.e.Shop - failed'],
    ['10:07:09.002 [main] ERROR c.e.Shop - failed', '[main] c.e.Shop - failed'],
    ['2026-12-25 10:07:09,002 - ERROR - failed', 'failed'],
    ['2026-12-25T15:37:09+05:30 ERROR failed', 'failed'],
    ['2026/12/25 10:07:09 [error] 7#7: failed', '7#7: failed'],
    ['[Fri Dec 25 10:07:09 2026] [error] failed', 'failed'],
    ['2026-12-25 10:07:09.002 UTC [77] ERROR:  failed', '[77] failed'],
    ['E1225 10:07:09.002000 1 a.go:7] failed', '1 a.go:7] failed'],
    ['Dec 25 10:07:09 web1 sshd[7]: failed', 'web1 sshd[7]: failed'],
    ['10.1.2.3 - bob [25/Dec/2026:10:07:09 +0000] "GET /" 502', '10.1.2.3 - bob "GET /" 502'],
  ];
  for (const [line, short] of cases)
    it(`has no time and level: ${line}`, () => assert.equal(shortMessage(row(line)).text, short));

  for (const line of [
    '10:07:10 is too late',
    'due at 10:07:09',
    'got ERROR back',
    'WARN was set',
    'Error in 7',
    'ERROR ',
  ])
    it(`keeps what the columns do not say: ${line}`, () => assert.equal(shortMessage(row(line)).text, line));

  it('keeps its highlights on their words', () => {
    const { text, highlights } = shortMessage(
      row('10:07:09 [main] ERROR failed', {
        highlights: [
          [10, 14],
          [16, 21],
          [22, 28],
        ],
      }),
    );
    assert.deepEqual(
      highlights.map(([from, to]) => text.slice(from, to)),
      ['main', '', 'failed'],
    );
  });

  it('is followed by the other fields, those with a match first', () => {
    const pairs = { level: '50', msg: 'order 7', order: '7', ms: '3', user: 'bob' };
    const fields = Object.entries(pairs).map(([name, value]) => ({
      name,
      value,
      ...(name === 'user' && { highlights: [[0, 3]] }),
    }));
    const names = (isPlain: boolean) =>
      otherFields(row('order 7', { fields, isPlain }), ['ms']).map(({ name }) => name);
    assert.deepEqual(names(false), ['user', 'order']);
    assert.deepEqual(names(true), ['user']);
  });

  it('is followed by fields that only have the name of a time or a level', () => {
    const pairs = { ts: '1769860800', levelname: 'ERROR', time: '35ms', severity: 'low' };
    const fields = Object.entries(pairs).map(([name, value]) => ({ name, value }));
    assert.deepEqual(otherFields(row('x', { fields }), []), fields.slice(2));
  });

  it('names a character that would reverse the text', () => assert.equal(inOrder('a\u202eb'), 'a\\u202eb'));
});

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

describe('CSV', () => {
  it('quotes text', () => assert.equal(csvLine(['a,"b"\nc', 7, null, '-1.5']), '"a,""b""\nc",7,,"-1.5"\r\n'));

  for (const text of ['=1+1', '+1+1', '-1+1', '@SUM(A1)', ' =1', '\t=1', '\r=1', '＝1'])
    it(`marks ${JSON.stringify(text)} as text`, () => assert.equal(csvLine([text]), `"'${text}"\r\n`));
});

describe('the chart', () => {
  it('has a round scale, whose middle is whole for counts', () => {
    assert.deepEqual(
      [1, 3, 11, 130, 1000].map((value) => roundUp(value, true)),
      [2, 4, 12, 160, 1000],
    );
    assert.equal(roundUp(0.27, false), 0.3);
  });

  it('counts values that are also the names of properties', () => {
    const buckets = [
      { time: 0, counts: { constructor: 2 } },
      { time: 1, counts: {}, missing: 1 },
    ];
    const { series } = plotOfCounts({ stepMs: 1, series: ['constructor'], buckets }, 'user');
    assert.deepEqual(
      series.map(({ name, values }) => [name, values]),
      [
        ['constructor', [2, 0]],
        ['no user', [0, 1]],
      ],
    );
  });
});
