// A problem that returns in cycles keeps its warning between them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { app, rowsOf } from '../../support/trouble.ts';

const alertsOf = async (story) =>
  (await rowsOf(story)).flatMap(({ urgency }) => (urgency === 'none' ? [] : urgency));

test('SIGTERM counts if it follows soon after each recovery', async () => {
  const exiting = (cycle: number) =>
    app().every(cycle, 5 * cycle + 100, 100, (ago, one) => one.exits(ago, 143).is(ago - 40, 'ready'));
  assert.deepEqual([await alertsOf(exiting(660)), await alertsOf(exiting(900))], [['warning'], []]);
});

test('evictions hold for two more cycles', async () => {
  const evicted = (last: number) => {
    const story = app();
    for (const ago of [last + 1800, last + 900, last])
      story.event(ago, 'warn', 'Evicted: The node was low on resource: memory.').starts(ago - 5);
    return story;
  };
  assert.deepEqual([await alertsOf(evicted(1700)), await alertsOf(evicted(1900))], [['warning'], []]);
});
