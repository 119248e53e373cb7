// test/shippers has the rules for each language. These tests are about order, time and size.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Joiner } from '../../../../src/pod-logs/collector/join.ts';
import { checkJoining, lineAt, writes } from '../../../support/joining.ts';
import { SEED } from '../../../support/random.ts';

const TRACES = new URL('../../../fixtures/traces/', import.meta.url);
const TRACEBACK = 'Traceback (most recent call last):';
const KiB = 1024;

/** A number is a pause in milliseconds. */
function joined(...writes: (string | number)[]): string[] {
  const records: string[] = [];
  const joiner = new Joiner(({ text }) => records.push(text));
  let micros = 0;
  for (const write of writes)
    if (typeof write === 'number') micros += 1000 * write;
    else for (const text of write.split('\n')) joiner.add(lineAt(text, 0, micros), true);
  joiner.flush();
  return records;
}

const assertApart = (...writes: (string | number)[]) =>
  assert.deepEqual(
    joined(...writes),
    writes.filter((write) => typeof write === 'string'),
  );

test('the traces of real programs become their records', () => {
  for (const name of readdirSync(TRACES)) {
    const records = readFileSync(new URL(name, TRACES), 'utf8').slice(0, -1).split('\n=====\n');
    // An uncaught exception ends its program.
    assertApart(...records.flatMap((one) => (/^(Traceback| +\+ Exception)/.test(one) ? [one, 5000] : [one])));
  }
});

test('each line is emitted once and in order, and a backlog is joined like live lines', async () => {
  await fc.assert(fc.property(writes, checkJoining), { seed: SEED, numRuns: 300 });
});

test('an indented error does not join the info line before it', () => {
  for (const level of ['ERR', 'SEVERE', 'crit:'])
    assertApart(' 2026-01-31 12:00:00 INF stored', 0.06, ` 2026-01-31 12:00:00 ${level} failed`);
  assertApart('INFO stored', 0.06, '  Error: failed\n    at charge (/app/pay.js:3:9)');
  assertApart('order failed\n  Error: no stock\n    at charge (/app/pay.js:3:9)');
});

test('a JSON line is emitted at once, after the held records', () => {
  const records: string[] = [];
  const joiner = new Joiner(({ text }) => records.push(text));
  const lines = ['one', 'java.io.IOException: closed', '{"msg":"two"}'];
  for (const [at, text] of lines.entries()) joiner.add(lineAt(text, at), true);
  assert.deepEqual(records, ['one\njava.io.IOException: closed', '{"msg":"two"}']);
});

test('a record waits only as long as its rest may take', () => {
  const waits = [
    ['\tat App.main(App.java:1)', 1000],
    ['ERROR failed', 1500],
    ['java.io.IOException: closed', 2000],
    [`${TRACEBACK}\n  File "a.py", line 1, in f`, 3000],
  ] as const;
  for (const [record, ms] of waits) {
    const joiner = new Joiner(() => {});
    for (const text of record.split('\n')) joiner.add(lineAt(text, 7), true);
    joiner.idle(ms - 1);
    assert.equal(joiner.heldFrom, 7, record);
    joiner.idle(ms);
    assert.equal(joiner.heldFrom, Infinity, record);
  }
});

test('late frames join their record, and a late trace of Python does not', () => {
  const frame = '\tat App.main(App.java:1)';
  assert.deepEqual(joined('failed', 1200, frame), [`failed\n${frame}`]);
  assertApart('failed', 1500, frame);
  const trace = `${TRACEBACK}\n  File "a.py", line 1, in f\nOSError: no`;
  assert.deepEqual(joined('failed', 250, trace), [`failed\n${trace}`]);
  assertApart('failed', 251, trace);
});

test('a steady trickle of lines that continue a record is held for seconds only', () => {
  const lengths = (first: string, line: string) =>
    joined(first, ...Array(100).fill([500, line]).flat()).map((record) => record.split('\n').length);
  assert.equal(Math.max(...lengths('table', '  | row')), 7);
  assert.equal(Math.max(...lengths('/app/a.js:1', '/app/a.js:1')), 7);
  assert.equal(Math.max(...lengths('java.io.IOException: closed', 'prose')), 5);
});

test('the held text is bounded', () => {
  const floods = ['', '\tat f', '/app/a.js:1', 'Caused by: a.bException: c', `\t${'é'.repeat(100 * KiB)}`];
  for (const text of floods) {
    const joiner = new Joiner(() => {});
    joiner.add(lineAt('java.io.IOException: closed', 0), true);
    for (let chars = 0; chars < 512 * KiB; chars += text.length + 1) {
      joiner.add(lineAt(text, 1), true);
      assert.ok(joiner.heldChars <= 300 * KiB);
    }
  }
});

// With quadratic time, each of these would take about a minute.
test('hostile lines take linear time', { timeout: 60_000 }, () => {
  const time = ' 2026-01-31 12:00:00 ';
  const starts = [
    '',
    ' ',
    '\t',
    time,
    ' GET /',
    '#1 /',
    '- /',
    'goroutine 1 ',
    "thread '",
    'Exception in thread "',
  ];
  const pieces = [
    ' ',
    'a',
    'a.',
    '1',
    '(1',
    'a ',
    '" a.',
    'panicked at ',
    '\x1b[1m',
    '^',
    '.js:1',
    'Exception',
  ];
  const began = process.cpuUsage();
  for (const start of starts)
    for (const piece of pieces) {
      const line = start + piece.repeat((100 * KiB) / piece.length);
      joined(`${line}\n  Error: `, 2000, `Error: ${line}\n  prose`, 2000, `a.bError: \n${line}`);
    }
  for (const start of ['a', TRACEBACK, 'a.bException: c'])
    for (const line of ['', ' ', ' ^', ' a.bError'])
      joined(
        `a\n  a`,
        2,
        `  ${start}${`\n${line}`.repeat(30 * KiB)}\n\ta`,
        start + `\n${line}`.repeat(30 * KiB),
      );
  assert.ok(process.cpuUsage(began).user < 20e6);
});

test('a record that awaits its end takes a limited number of parts and bytes', () => {
  const firstLength = (first: string, line: string) =>
    joined(first, ...Array(300).fill(line))[0].split('\n').length;
  assert.equal(firstLength('/app/a.js:1', '/app/a.js:1'), 100);
  assert.equal(firstLength('java.io.IOException: closed', 'prose'), 50);
  assert.equal(firstLength('java.io.IOException: closed', 'x'.repeat(10 * KiB)), 8);
  assert.equal(firstLength('/app/a.js:1', `/${'a'.repeat(10 * KiB)}.js:1`), 14);
});

test('the start and the end of a long line still decide about the next one', () => {
  const long = `INFO ${'x'.repeat(5000)}`;
  assertApart(long, '  Error: failed');
  assertApart(`${long}:\n  Error: failed`);
});

test('the middle of a line of a few KiB still decides about the next line', () => {
  const texts = ['failed', `  ${'x'.repeat(2000)} main.go:7 ${'x'.repeat(2000)}`, '  while reading'];
  const records = [];
  const joiner = new Joiner(({ text }) => records.push(text));
  for (const [at, text] of texts.entries())
    joiner.add({ text, seconds: 1, nanos: at * 1e7, start: at, end: at + 1 }, true);
  joiner.flush();
  assert.deepEqual(records, [texts.join('\n')]);
});
