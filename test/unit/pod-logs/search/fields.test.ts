import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { addJsonFields } from '../../../../src/pod-logs/search/fields/json.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';

const NOON_MS = Date.UTC(2026, 0, 31, 12);
const STORED_MS = NOON_MS + 5 * 86_400_000;
const NOON = '2026-01-31T12:00:00Z';
const PINO = `{"level":50,"time":${NOON_MS},"pid":1,"name":"checkout","msg":"card declined"}`;
const json = JSON.stringify;

function recognized(line, storedMs = STORED_MS) {
  const { level, service, message, timeMs } = entryOf(line, storedMs);
  return { level, service, message, timeMs };
}

describe('one event in the formats of libraries and shippers', () => {
  const LINES = {
    pino: PINO,
    winston: json({ level: 'error', message: 'card declined', service: 'checkout', timestamp: NOON }),
    'winston with colours': json({
      level: '\u001b[31merror\u001b[39m',
      message: '\u001b[31mcard declined\u001b[39m',
      service: 'checkout',
      timestamp: NOON,
    }),
    'python-json-logger': json({
      asctime: '2026-01-31 12:00:00,000',
      levelname: 'ERROR',
      name: 'checkout',
      message: 'card declined',
    }),
    structlog: json({ event: 'card declined', level: 'error', timestamp: NOON, app: 'checkout' }),
    'slog as JSON': json({
      time: '2026-01-31T13:00:00.000000001+01:00',
      level: 'ERROR+2',
      msg: 'card declined',
      service: 'checkout',
    }),
    'slog as text': `time=${NOON} level=ERROR msg="card declined" service=checkout`,
    zap: `{"level":"error","ts":${NOON_MS / 1000}.0001,"msg":"card declined","service":"checkout"}`,
    'ECS with dots': json({
      '@timestamp': NOON,
      'log.level': 'error',
      message: 'card declined',
      'service.name': 'checkout',
    }),
    'ECS nested': json({
      '@timestamp': NOON,
      log: { level: 'error' },
      message: 'card declined',
      service: { name: 'checkout' },
    }),
    OTLP: json({
      level: 'error',
      service: 'checkout',
      message: 'card declined',
      observedTime: NOON,
      scope: { name: 'http' },
    }),
    'pino in Docker': json({ log: `${PINO}\n`, stream: 'stdout', time: '2026-02-01T00:00:00Z' }),
    'pino in containerd': `2026-02-01T00:00:00.000000001Z stdout F ${PINO}`,
    'pino in Docker in Fluent Bit': json({
      date: 1_800_000_000.5,
      log: json({ log: PINO }),
      kubernetes: { container_name: 'checkout' },
    }),
    'pino in Vector': json({ message: PINO, timestamp: '2026-02-01T00:00:00Z' }),
    'logfmt in Fluent Bit': json({
      date: NOON_MS / 1000,
      log: 'level=error msg="card declined"',
      kubernetes: { labels: { app: 'checkout' } },
    }),
  };
  for (const [name, line] of Object.entries(LINES))
    it(name, () =>
      assert.deepEqual(recognized(line), {
        level: 'error',
        service: 'checkout',
        message: 'card declined',
        timeMs: NOON_MS,
      }),
    );
});

describe('plain text', () => {
  it('is the message, and has the time of its record', () =>
    assert.deepEqual(recognized('no error here'), {
      level: null,
      service: null,
      message: 'no error here',
      timeMs: STORED_MS,
    }));

  it('has a level in the usual places', () => {
    for (const line of [
      'WARNING:root:low',
      '12:00 [warn] low',
      'W0131 12:00:00.1 1 a.go:1] low',
      '2026-01-31T12:00:00.000Z warn: low',
      '2026-01-31T12:00:00.000+0100\twarn\tlow',
      '2026-01-31T12:00:00Z WRN low',
      '<132>Jan 31 low',
      '\u001b[33mWARN\u001b[0m low',
    ])
      assert.equal(recognized(line).level, 'warn', line);
  });

  it('does not take its service and time from the things that it describes', () =>
    assert.partialDeepStrictEqual(recognized(`${NOON} added user name=bob created=1600000000`), {
      service: null,
      timeMs: NOON_MS,
    }));

  it('has a time at its start', () =>
    assert.equal(recognized('[2026-01-31 13:00:00 +0100] up').timeMs, NOON_MS));

  it('has the zone in which it was just written', () =>
    assert.equal(recognized('2026-01-31 07:00:00,000 INFO up', NOON_MS + 300).timeMs, NOON_MS));

  it('is in UTC if it was written long before', () =>
    assert.equal(recognized('2026-01-31 12:00:00 INFO up', NOON_MS + 4_000_000).timeMs, NOON_MS));
});

describe('the time of a text in a wrapping', () => {
  const LATER = '2026-02-03T08:17:00Z';
  const text = '2026-01-31 12:00:00,000 ERROR low';

  it('is its own, and not when a shipper read it', () => {
    for (const wrapping of [
      { message: text, timestamp: LATER },
      { message: text, observedTime: LATER },
      { log: text, date: Date.parse(LATER) / 1000 },
    ])
      assert.equal(recognized(json(wrapping)).timeMs, NOON_MS);
  });

  it('has the zone in which the shipper has just read it', () =>
    assert.equal(
      recognized(json({ message: '2026-01-31 07:00:00 up', timestamp: '2026-01-31T12:00:02Z' })).timeMs,
      NOON_MS,
    ));

  it("is the container runtime's", () => {
    for (const line of [`${LATER} stdout F ${text}`, json({ log: text, time: LATER })])
      assert.equal(recognized(line).timeMs, Date.parse(LATER));
  });
});

describe('JSON', () => {
  const fieldsOf = (line) => {
    const fields = { names: [], values: [] };
    return addJsonFields(line, fields) ? fields.names.map((name, at) => [name, fields.values[at]]) : null;
  };

  it('keeps long numbers and repeated names', () =>
    assert.deepEqual(fieldsOf('{"id":12345678901234567890,"id":1.0}'), [
      ['id', '12345678901234567890'],
      ['id', '1.0'],
    ]));

  it('is text if it is cut off, too deep, or has too many fields', () => {
    for (const line of [
      '{"a":"b',
      '{"a":1} x',
      `{"a":${'['.repeat(100_000)}`,
      `{"a":[${'1,'.repeat(20_000)}1]}`,
    ])
      assert.equal(fieldsOf(line), null);
  });
});
