import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AppendCall } from '../../../src/tools/verify/index.ts';
import { appendsIn, longestGap, measure } from '../../faults/measure.ts';

let calls = 0;
const append = (end: number, given: Partial<AppendCall> = {}): string =>
  JSON.stringify({
    type: 'append',
    process: 'p/producer-0',
    call: calls++,
    start: end - 1,
    end,
    outcome: 'ok',
    values: ['v'],
    producer: '7',
    ...given,
  } satisfies AppendCall);

async function* lines(...texts: string[]): AsyncGenerator<string> {
  yield* texts;
}

const span = (sinceMs: number, untilMs = Number.POSITIVE_INFINITY) => ({ sinceMs, untilMs });

test('the gap is the longest time between two acknowledgements that ends after the fault, in any order', () => {
  assert.deepEqual(longestGap([1000, 100, 1400, 1300], span(1200)), { ms: 300, fromMs: 1000 });
  assert.deepEqual(longestGap([100, 1000], span(1200)), { ms: 0, fromMs: 1200 });
});

test('a gap that began before everything had recovered counts completely, a later one does not', () => {
  assert.deepEqual(longestGap([1000, 1300, 2300], span(1200, 1301)), { ms: 1000, fromMs: 1300 });
  assert.deepEqual(longestGap([1000, 1300, 2300], span(1200, 1300)), { ms: 300, fromMs: 1000 });
});

test('each producer has its own gap, and the longest is reported', async () => {
  const other = { process: 'p/producer-1' };
  const history = lines(append(0), append(0, other), append(10), append(90), append(60, other), append(100));
  const { gapMs, gapFromMs, acknowledged } = measure(await appendsIn(history), span(5));
  assert.deepEqual({ gapMs, gapFromMs, acknowledged }, { gapMs: 80, gapFromMs: 10, acknowledged: 6 });
});

test('sends that the client gave up after the fault are counted by code; appenders show the Service alone', async () => {
  const { producer: _, ...plain } = JSON.parse(append(0)) as AppendCall;
  const appender = (end: number, outcome: AppendCall['outcome']) =>
    JSON.stringify({ ...plain, process: 'p/appender-0', end, outcome, code: 'connect-failed' });
  const history = lines(
    append(1, { outcome: 'unknown', code: 'aborted' }),
    append(20, { outcome: 'unknown', code: 'aborted' }),
    append(21, { outcome: 'refused', code: 'aborted' }),
    append(22),
    appender(10, 'ok'),
    appender(15, 'refused'),
    appender(16, 'unknown'),
    appender(40, 'ok'),
    '{"type":"read","cut off',
  );
  const { failed, plainGapMs, plainUnknown, acknowledged } = measure(await appendsIn(history), span(5));
  assert.deepEqual(
    { failed, plainGapMs, plainUnknown, acknowledged },
    { failed: { aborted: 2 }, plainGapMs: 30, plainUnknown: 1, acknowledged: 1 },
  );
});
