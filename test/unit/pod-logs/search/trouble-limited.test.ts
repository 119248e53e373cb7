// The rows of workloads whose lines a collector drops under a limit.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limitNoticeOf } from '../../../../src/pod-logs/shipping/rejections.ts';
import { ageOf, app, HOUR, looping, MINUTE, rowOf, rowsOf } from '../../../support/trouble.ts';

const NOTICE = limitNoticeOf({ lines: 1000, bytes: 200_000 });
const busy = () => app().every(20, 3 * HOUR, 0, 'level=info msg=sent');

test('a limited workload is listed without an alert, with all its dropped lines', async () => {
  const row = await rowOf(busy().every(MINUTE, 2 * HOUR, 30, NOTICE));
  assert.partialDeepStrictEqual(row, {
    kind: 'limited',
    limited: true,
    urgency: 'none',
    new: false,
    count: 120_000,
    problem: '120,000 lines dropped',
  });
  assert.deepEqual([ageOf(row.since), row.ended], [2 * HOUR, undefined]);
});

test('its row ends when the notices stop, and leaves the list with the period', async () => {
  assert.equal(ageOf((await rowOf(busy().writes(600, NOTICE))).ended), 600);
  assert.deepEqual(await rowsOf(busy().writes(2 * HOUR, NOTICE)), []);
});

test('a limit never hides other trouble, and marks its row', async () => {
  for (const [to, urgency] of [
    [0, 'warning'],
    [1200, 'none'],
  ] as const) {
    const failing = () => busy().every(5, 2400, to, 'ERROR connection refused');
    const row = await rowOf(failing().every(MINUTE, HOUR, 0, NOTICE));
    assert.partialDeepStrictEqual(row, { kind: 'errors', urgency, limited: true });
    assert.equal((await rowOf(failing())).limited, undefined);
  }
});

test('a program’s own field of that name is no notice', async () =>
  assert.deepEqual(await rowsOf(busy().every(MINUTE, HOUR, 0, 'level=warn msg=full dropped_lines=5')), []));

test('a notice is no part of the cause of a crash', async () => {
  const row = await rowOf(looping(app(), 600, 0, NOTICE, 'level=error msg="shutting down"'));
  assert.partialDeepStrictEqual(row, { kind: 'crash', cause: 'shutting down', limited: true });
});
