// The level, time and fields that lines of common formats get.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { readingOf } from '../../../../src/pod-logs/search/fields/reading.ts';
import { FORMAT_LINES, NOON, NOON_MS } from '../../../support/format-lines.ts';

const DAY_MS = 86_400_000;
const STORED_MS = NOON_MS + 5 * DAY_MS + 1_234_567;
const json = JSON.stringify;

function read(line, { storedMs = STORED_MS, pattern = null, zone = null } = {}) {
  const reading = readingOf({ pattern, zone });
  const { names, values, level, service, message, timeMs } = entryOf(line, storedMs, reading);
  return {
    ...Object.fromEntries(names.map((name, at) => [name, values[at]])),
    level,
    service,
    message,
    timeMs,
  };
}

describe('a line at noon', () => {
  for (const [name, [line, expected]] of Object.entries(FORMAT_LINES))
    it(name, () =>
      assert.partialDeepStrictEqual(read(line), { level: 'error', timeMs: NOON_MS, ...expected }),
    );
});

describe('a level', () => {
  const CASES = {
    trace: ['{"level":15}', '01-31 12:00:00.000 V/Tag( 12): x'],
    debug: ['{"level":100}', '1:M 31 Jan 2026 12:00:00.000 . x', `{"t":{"$date":"${NOON}"},"s":"D2"}`],
    info: [
      '{"level":35}',
      `{"@t":"${NOON}","@mt":"x"}`,
      '2026-01-31 12:00:00 UTC [7] LOG:  ERROR',
      '<6>up',
      `${NOON} 0 [Note] x`,
    ],
    warn: [
      'PHP Deprecated:  x',
      'WARN[0003] x',
      '[ warn] x',
      '2026-01-31 12:00:00 | app | warning | x',
      'myapp level=warn x',
    ],
    fatal: ['{"level":70}', '{"level":550}', 'panic: x', '2026-01-31 12:00:00 CRIT x'],
    null: [
      '{"level":3}',
      'battery low level=20',
      'user typed "ERROR"',
      'Error handling is on',
      '1.2.3.4 - - [31/Jan/2026:12:00:00 +0000] "GET /ERROR HTTP/1.1" 200 1 "-" "-" INFO',
      "2026-01-31 12:00:00 UTC [7] STATEMENT:  SELECT 'INFO'",
    ],
  };
  for (const [level, lines] of Object.entries(CASES))
    it(level, () => {
      for (const line of lines) assert.equal(String(read(line).level), level, line);
    });
});

describe("the application's own level and time win", () => {
  const DATA = { level: 'info', time: 1_600_000_000, created: 1_600_000_000, service: 'other', msg: 'hi' };
  const pino = (msg) => json({ level: 50, time: NOON_MS, name: 'shop', msg });
  const LINES = {
    'over an object in its message': pino(json({ id: 7, created: 1_600_000_000 })),
    'over a line in its message': pino(json(DATA)),
    'over those within a wrapping': json({ log: pino(json(DATA)), time: '2026-02-01T00:00:00Z' }),
    'over a wrapping in its message': pino(json({ log: json(DATA) })),
    'in winston': json({ level: 'error', message: json(DATA), timestamp: NOON }),
    'in logfmt': `time=${NOON} level=error msg=${json(json(DATA))}`,
    "over a request's body": json({ level: 'error', msg: 'refused', body: DATA, date: NOON }),
    "over Python's extras": json({ asctime: NOON, levelname: 'ERROR', level: 'info' }),
    "over zap's fields": json({ level: 'error', ts: NOON, caller: 'a.go:1', time: DATA.time }),
    "over Logback's context": json({
      '@timestamp': NOON,
      '@version': '1',
      level: 'ERROR',
      timestamp: DATA.time,
    }),
    "over Serilog's properties": json({ '@t': NOON, '@l': 'Error', Level: 20, Timestamp: DATA.time }),
    'over pairs in its text':
      '2026-01-31 12:00:00 ERROR not sent severity=info level=20 timestamp=1600000000',
    'over pairs after a first pair': `ts=${NOON} ERROR not sent severity=info`,
    'over pairs in a syslog message': '<11>Jan 31 12:00:00 web app: not sent severity=info time=1600000000',
    'over words in a syslog message': '<11>Jan 31 12:00:00 web app: bad value INFO at 2020-01-01 00:00:00',
    "over journald's priority for the standard output": json({ PRIORITY: '6', MESSAGE: pino('x') }),
    "over syslog's": `<14>Feb  1 00:00:00 web app[1]: ${NOON} ERROR x`,
    "over a thing's date after a prefix": `<11>1 ${NOON} web app - - - {"id":7,"created":1600000000}`,
  };
  for (const [name, line] of Object.entries(LINES))
    it(name, () => assert.partialDeepStrictEqual(read(line), { level: 'error', timeMs: NOON_MS }));

  it('and quoted data keeps its fields, but names no service', () =>
    assert.partialDeepStrictEqual(read(pino(json({ id: 7, service: 'other' }))), {
      id: '7',
      service: 'shop',
    }));

  it('and a line without a time takes none from its data', () => {
    for (const line of [
      json({ level: 50, msg: json({ timestamp: DATA.time }) }),
      'ERROR replay failed timestamp=1600000000',
      'expired 2020-01-01 00:00:00 ERROR',
      '12:00:00 is lunch',
      json({ time: '00:00:01.500' }),
      json({ date: '2020-01-01T00:00:00Z or later' }),
    ])
      assert.equal(read(line).timeMs, STORED_MS, line);
  });
});

describe('a time', () => {
  const timeOf = (text, stored, zone = null) =>
    new Date(read(`${text} INFO up`, { storedMs: Date.parse(stored), zone }).timeMs)
      .toISOString()
      .slice(0, 16);
  const CASES = [
    [
      'without a year is in the last one that fits',
      'Dec 31 23:59:00',
      '2027-01-01T00:07Z',
      '2026-12-31T23:59',
    ],
    ['without a year may be a day ahead', 'Jan  1 05:00:00', '2026-12-31T23:07Z', '2027-01-01T05:00'],
    ['on a leap day is in a leap year', 'Feb 29 12:00:00', '2027-03-01T00:07Z', '2024-02-29T12:00'],
    ['without a date is the last such time', '23:50:00.000', '2026-01-31T00:07Z', '2026-01-30T23:50'],
    [
      'without a date is in the zone in which it was just written',
      '09:07:00.000',
      '2026-01-31T00:07Z',
      '2026-01-31T00:07',
    ],
    ['with one possible order has it', '01/25/2025 12:00:00 AM', '2026-01-31T00:07Z', '2025-01-25T00:00'],
    ['with two orders has the recent one', '02/03/2026 01:00:00 PM', '2026-03-02T15:07Z', '2026-03-02T13:00'],
    ['with two old orders is none', '02/03/2025 13:00:00', '2026-01-31T00:07Z', '2026-01-31T00:07'],
    ['with a short year begins with it', '17/06/09 20:10:40', '2026-01-31T00:07Z', '2017-06-09T20:10'],
    ['on a day that does not exist is none', '2025-02-30 12:00:00', '2026-01-31T00:07Z', '2026-01-31T00:07'],
    [
      "is in the topic's zone in winter",
      '2026-01-20 12:00:00',
      '2026-12-01T00:07Z',
      '2026-01-20T11:00',
      'Europe/Berlin',
    ],
    [
      "is in the topic's zone in summer",
      'Mar 29 03:30:00',
      '2026-12-01T00:07Z',
      '2026-03-29T01:30',
      'Europe/Berlin',
    ],
    [
      'in a repeated hour is the earlier',
      '2026-11-01 01:30:00',
      '2026-12-01T00:07Z',
      '2026-11-01T05:30',
      'America/New_York',
    ],
    [
      'keeps its own zone',
      '2026-01-20 12:00:00 JST',
      '2026-12-01T00:07Z',
      '2026-01-20T03:00',
      'Europe/Berlin',
    ],
    [
      "with an ambiguous zone has the topic's",
      '2026-01-20 12:00:00 IST',
      '2026-12-01T00:07Z',
      '2026-01-20T06:30',
      '+05:30',
    ],
  ];
  for (const [name, text, stored, expected, zone] of CASES)
    it(name, () => assert.equal(timeOf(text, stored, zone), expected));
});

describe("a topic's pattern", () => {
  const pattern = String.raw`^job (?<job>\d+) (?<level>\w) (?<time>\d+) (?<service>\w+) (?<ms>\d+)ms (?<message>.*)`;
  const line = `job 7 E ${NOON_MS / 1000} shop 12ms failed user=bob`;

  it('gives level, time, service, message and fields, also in a wrapping', () => {
    for (const one of [line, json({ log: `${line}\n` }), `shop-1  | ${line}`])
      assert.partialDeepStrictEqual(read(one, { pattern }), {
        ...{ level: 'error', timeMs: NOON_MS, service: 'shop', message: 'failed user=bob' },
        ...{ job: '7', ms: '12', user: 'bob', line },
      });
  });

  it('may name the parts of a time', () => {
    const parts = String.raw`(?P<hour>\d\d)h(?<minute>\d\d) on (?<day>\d+) of (?<month>\w+) (?<year>\d+)`;
    assert.equal(read('at 12h00 on 31 of January 2026', { pattern: parts }).timeMs, NOON_MS);
  });

  it('keeps the end of a long message', () =>
    assert.match(read(`${line}${' x'.repeat(5000)} end`, { pattern }).message, / end$/));

  it('leaves other lines, and what it does not name, to the usual rules', () => {
    for (const one of [`${NOON} ERROR job 7`, `${NOON} ERROR up`])
      assert.partialDeepStrictEqual(read(one, { pattern: String.raw`job (?<job>\d+)` }), {
        level: 'error',
        timeMs: NOON_MS,
      });
  });
});

it("uvicorn's default line has no time", () =>
  assert.partialDeepStrictEqual(
    read('INFO:     10.0.0.5:7 - "GET /cart HTTP/1.1" 500 Internal Server Error'),
    {
      level: 'info',
      client: '10.0.0.5:7',
      status: '500',
    },
  ));

it('a record that begins as a crash has a level', () => {
  const CRASHES = [
    'Traceback (most recent call last):\n  File "a.py", line 1\nKeyError: 7\n',
    'Exception in thread "main" java.lang.IllegalStateException: x\n\tat a.B.c(B.java:7)',
    'java.lang.NullPointerException\n\tat a.B.c(B.java:7)',
    'Unhandled exception. System.Exception: x\n   at A.B()',
    'TypeError: x is not a function\n    at f (/app/x.js:3:1)',
    'Error [ERR_X]: x\n    at f (/app/x.js:3:1)',
    '/app/x.js:3\n  throw new RangeError("x");\n  ^\n\nRangeError: x\n    at f (/app/x.js:3:1)',
    'fail: Shop.Cart[0]\n      no stock',
  ];
  for (const line of CRASHES) assert.equal(read(line).level, 'error', line);
  for (const line of ['fatal error: all goroutines are asleep\n\ngoroutine 1', 'panic: x\n\ngoroutine 1'])
    assert.equal(read(line).level, 'fatal', line);
  for (const line of ['Exception handling is on', 'onError called\nat noon'])
    assert.equal(read(line).level, null);
});
