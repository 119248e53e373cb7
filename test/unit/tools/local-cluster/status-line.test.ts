import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StackEvent } from '../../../../src/tools/local-cluster/events.ts';
import { type Sample, StatusLine, statusText } from '../../../../src/tools/local-cluster/status-line.ts';

const leader = { id: 'logger-1', epoch: 7 };
const member = (id: string, lag: number | null, connected = true) => ({
  id,
  uid: id,
  peer: '',
  api: null,
  role: 'follower' as const,
  connected,
  end: null,
  lag,
});
const sample = (atMs: number, commit: number): Sample => ({
  atMs,
  role: 'leader',
  offsets: { first: 0, commit, end: commit },
  members: [member('logger-2', 1_200), member('logger-1', 0), member('logger-0', null, false)],
});

test('the line shows the leader, the rate, and how far each follower is behind', () => {
  assert.equal(
    statusText(leader, sample(3_000, 4_000), sample(1_000, 1_000)),
    'logger-1 leads in epoch 7 · 1,500/s · lag: logger-0 down, logger-2 1,200',
  );
  assert.equal(
    statusText(leader, { ...sample(1_000, 1), members: [member('logger-1', 0)] }, null),
    'logger-1 leads in epoch 7',
  );
});

test('the line says when the leader does not answer or has stepped down', () => {
  assert.equal(statusText(leader, null, null), 'logger-1 leads in epoch 7 · does not answer');
  assert.equal(statusText(leader, { ...sample(1_000, 1), role: 'follower' }, null), 'no leader');
});

test('the line follows the events, and is empty before and after the run', () => {
  const shown: string[] = [];
  const line = new StatusLine((text) => void shown.push(text));
  const events: StackEvent[] = [
    {
      event: 'ready',
      loggers: [],
      producer: null,
      consul: { pid: null, address: '' },
      cluster: 'local',
      data: '',
    },
    { event: 'leader', id: 'logger-0', epoch: 1 },
    { event: 'exit', id: 'logger-2', code: 0, signal: null },
    { event: 'exit', id: 'logger-0', code: null, signal: 'SIGKILL' },
    { event: 'leader', id: 'logger-1', epoch: 2 },
    { event: 'stopping', reason: '' },
    { event: 'exit', id: 'logger-1', code: 0, signal: null },
  ];
  for (const event of events) line.onEvent(event);
  assert.deepEqual(shown, [
    'no leader',
    'logger-0 leads in epoch 1',
    'no leader',
    'logger-1 leads in epoch 2',
    '',
    '',
  ]);
});
