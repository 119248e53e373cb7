import assert from 'node:assert/strict';
import { test } from 'node:test';
import { meaningOf } from '../../../../src/tools/local-cluster/events.ts';

const meaning = (fields: object, id = 'logger-0') =>
  meaningOf(id, JSON.stringify({ level: 30, time: 1, id, ...fields }), 'stdout');

test('the line of a printed record becomes a record event', () => {
  assert.deepEqual(meaning({ msg: 'Received Message: 7', offset: 6, epoch: 2 }), {
    event: { event: 'record', id: 'logger-0', offset: 6, epoch: 2, value: 'Message: 7' },
    leads: null,
    started: false,
  });
});

test('a record that is not UTF-8 is marked as base64', () => {
  const { event } = meaning({ msg: 'Received 2 bytes', offset: 6, epoch: 2, base64: '/w8=' });
  assert.deepEqual(event, {
    event: 'record',
    id: 'logger-0',
    offset: 6,
    epoch: 2,
    value: '/w8=',
    base64: true,
  });
});

test('a record names its topic', () => {
  const { event } = meaning({ msg: 'Received a', topic: 'orders', offset: 0, epoch: 1 });
  assert.partialDeepStrictEqual(event, { event: 'record', topic: 'orders', offset: 0 });
});

test('the line of an acknowledgement becomes a sent event', () => {
  const { event } = meaning(
    { msg: 'Sent Message: 7', offset: 6, attempts: 2, ms: 3.5, count: 1 },
    'producer',
  );
  assert.deepEqual(event, {
    event: 'sent',
    id: 'producer',
    message: 'Message: 7',
    offset: 6,
    attempts: 2,
    ms: 3.5,
  });
});

test('lines report leadership and readiness', () => {
  assert.equal(meaning({ event: 'leading', epoch: 3, msg: 'Leading in epoch 3' }).leads, 3);
  assert.equal(meaning({ event: 'started', msg: 'Started' }).started, true);
  assert.equal(meaning({ event: 'following', epoch: 3, msg: 'Following' }).leads, null);
});

for (const peer of ['logger-2', { id: 'logger-2', uid: 'u', peer: '127.0.0.1:9092' }])
  test(`a log event names the other logger: ${JSON.stringify(peer)}`, () => {
    const { event } = meaning({ level: 40, msg: 'cannot reach a logger', peer });
    const message = 'cannot reach a logger (logger-2)';
    assert.deepEqual(event, { event: 'log', id: 'logger-0', level: 40, message, attempt: true });
  });

test('only warnings about attempts to reach a process are marked as such', () => {
  const isAttempt = (fields: object) => 'attempt' in meaning({ msg: 'text', ...fields }).event;
  assert.ok(isAttempt({ level: 40, attempt: 2, url: 'http://127.0.0.1:8081' }));
  assert.ok(isAttempt({ level: 40, remote: '127.0.0.1' }));
  assert.ok(!isAttempt({ level: 40, event: 'no-leader' }));
  assert.ok(!isAttempt({ level: 30, peer: 'logger-2' }));
  assert.ok(!isAttempt({ level: 50, peer: 'logger-2' }));
});

for (const line of ['Error: no', '{"level":30}', 'null', '{', '[1]'])
  test(`a line that is not a log line is shown as an error: ${line}`, () => {
    const { event } = meaningOf('logger-0', line, 'stdout');
    assert.deepEqual(event, { event: 'log', id: 'logger-0', level: 50, message: line });
  });

test('stderr is never parsed as log lines', () => {
  assert.equal(meaningOf('a', '{"level":30,"msg":"x"}', 'stderr').event.event, 'log');
  assert.equal(meaningOf('a', '{"level":30,"msg":"x","event":"started"}', 'stderr').started, false);
});
