import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PAGE, withSection } from '../../bench/page.ts';
import type { Fault } from '../../faults/fault.ts';
import { FAULTS, PAIRS } from '../../faults/nemesis/index.ts';
import {
  medianAndLongest,
  missedGoals,
  renderConnections,
  renderFailovers,
  renderLostNode,
  renderTable,
} from '../../faults/page.ts';
import type { Result } from '../../faults/result.ts';

const fault = (name: string, gapMs?: number): Fault => ({
  name,
  needs: 'kubectl',
  ...(gapMs !== undefined && { goal: { gapMs, noFailure: true } }),
  prepare: () => Promise.reject(new Error('not made here')),
});
const result = (name: string, gapMs: number, given: Partial<Result> = {}): Result => ({
  fault: name,
  target: 'logger-0',
  gapMs,
  gapAfterMs: -5,
  failed: {},
  plainGapMs: null,
  plainUnknown: 0,
  emptied: 0,
  budget: null,
  acknowledged: 1000,
  verdict: 'valid',
  counts: {},
  ...given,
});
const page = (results: Result[], faults: Fault[], failures: string[] = []) =>
  renderTable({ machine: 'a machine', command: 'npm test', results, failures }, faults);

test('shows the median and the longest gap of several runs', () => {
  const steps = { voteMs: 5, registerMs: 20, promiseMs: 10 };
  const budget = { leadingMs: 40, steps, labelledMs: 60, routedMs: 80 };
  const runs = [
    result('a', 100, { budget: { ...budget, routedMs: 900 } }),
    result('a', 400, { budget }),
    result('a', 200, { budget: { ...budget, routedMs: 70 } }),
    result('b', 100),
  ];
  const text = page(runs, [fault('a'), fault('b')]);
  assert.match(text, /\| a \| 3 \| 200 ms, 400 ms \| 80 ms, 900 ms \| {2}\|/);
  assert.match(text, /\| b \| 1 \| 100 ms \| {2}\|/);
  assert.match(text, /4,000 appends acknowledged: 0 lost, 0 twice, 0 out of order/);
});

test('shows the percentiles of each kind of failover and of all, and what became of the lines', () => {
  const results = Array.from({ length: 100 }, (_, at) => result(at % 2 ? 'a' : 'b', 100 - at));
  const lines = { inOrder: 1990, misordered: 7, repeated: 20, lost: 3 };
  const text = renderFailovers({
    machine: 'm',
    command: 'c',
    results: results.with(0, { ...results[0], lines }),
    failures: [],
  });
  assert.match(text, /\| a \| 50 \| 49 ms \| 99 ms \| 99 ms \| 0 \|/);
  assert.match(text, /\| all \| 100 \| 50 ms \| 99 ms \| 100 ms \| 0 \|/);
  assert.match(text, /Of 2,000 log lines: 3 lost, 20 twice, 7 out of order/);
});

test('counts the unknown outcomes of a plain client', () => {
  const runs = [100, 300, 200].map((plainGapMs) => result('a', 10, { plainGapMs, plainUnknown: 1 }));
  assert.match(page(runs, [fault('a')]), /\| 200 ms, 300 ms; 3 unknown \|/);
});

test('a time has two digits, and the unit that fits after rounding', () => {
  const times = [7.4, 228, 996, 1910, 61_410].map((ms) => medianAndLongest([ms]));
  assert.deepEqual(times, ['7 ms', '230 ms', '1 s', '1.9 s', '61 s']);
});

test('the page has a place for each table that is measured on a cluster', () => {
  for (const name of ['failovers', 'faults', 'sizing', 'node-rate'])
    assert.notEqual(withSection(readFileSync(PAGE, 'utf8'), name, ''), null, name);
});

test('renders the tables of new connections and of a lost node', () => {
  const timesMs = { default: [100, 300, 200] };
  assert.match(renderConnections(timesMs, false), /^\| default \| 3 \| 200 ms, 300 ms \|$/m);
  assert.match(renderLostNode([['a client', '30 s', 'gives up']]), /^\| a client \| 30 s \| gives up \|$/m);
});

test('a long gap or a failed call misses the goal', () => {
  const runs = [result('a', 301), result('b', 300), result('c', 10, { failed: { aborted: 2 } })];
  assert.deepEqual(missedGoals([fault('a', 300), fault('b', 300), fault('c', 300)], runs), ['a', 'c']);
});

test('a plain client has separate goals', () => {
  const runs = [100, 300, 200].map((plainGapMs) => result('a', 10, { plainGapMs }));
  const missed = (plain: object) => missedGoals([{ ...fault('a'), goal: { gapMs: 300, plain } }], runs);
  assert.deepEqual(missed({ medianMs: 200, longestMs: 300 }), []);
  assert.deepEqual(missed({ medianMs: 199 }), ['a']);
  assert.deepEqual(missed({ longestMs: 299 }), ['a']);
});

test('an invalid history comes first, and faults that did not run are left out', () => {
  const text = page(
    [result('a', 10, { failed: { aborted: 2 }, verdict: 'invalid', counts: { lost: 1 } })],
    [fault('a', 300), fault('b')],
  );
  assert.match(text, /\| 10 ms; 2 failed \|/);
  assert.match(text, /The history was not valid in: a\.\*\* Found lost: 1\./);
  assert.doesNotMatch(text, /^\| b \|/m);
});

test('a failed fault has a row, and is named before any total', () => {
  const faults = ['a', 'b', 'c'].map((name) => fault(name));
  const text = page([result('a', 100), result('c', 200)], faults, ['b', 'c', 'c']);
  assert.match(text, /^\*\*The test failed in: b; c\.\*\*/);
  assert.match(text, /^\| a \| 1 \| 100 ms \|/m);
  assert.match(text, /^\| b \| 1 \| \*\*1 run failed\*\* \|/m);
  assert.match(text, /^\| c \| 3 \| \*\*2 runs failed\*\*; 200 ms \|/m);
});

test('failovers that fail before their first result have a row, and no figure', () => {
  const text = renderFailovers({ machine: 'm', command: 'c', results: [], failures: ['100 failovers'] });
  assert.match(text, /^\| 100 failovers \| \| \*\*1 run failed\*\* \|/m);
  assert.doesNotMatch(text, /0 lost|NaN|\| all \|/);
});

test('every row of the page is a fault of the suite', () => {
  const [, text] = readFileSync(PAGE, 'utf8').split(/<!-- (?:end of )?faults\b/);
  const names = [...FAULTS, ...PAIRS].map(({ name }) => name);
  const rows = [...text.matchAll(/^\| (.*?) \| \d+ \|/gm)];
  assert.ok(rows.length > 10);
  for (const [, name] of rows) assert.ok(names.includes(name), name);
});
