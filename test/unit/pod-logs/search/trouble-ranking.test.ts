import assert from 'node:assert/strict';
import { test } from 'node:test';
import { access, app, END_MS, HOUR, loggerWith, looping, MINUTE } from '../../../support/trouble.ts';

test('rows are sorted by urgency, then by blame and kind, and the limit cuts the least urgent', async () => {
  const repeating = (name: string, line: string) => {
    const story = app(name);
    return story.every(5, 10 * MINUTE, 0, (ago) => story.writes(ago, line));
  };
  using logger = loggerWith([
    app('once').writes(20, 'ERROR no licence').exits(20, 1),
    repeating('edge', access(503)).every(2, 10 * MINUTE, 0, access(200)),
    repeating('db', 'ERROR could not write to file: no space left on device'),
    looping(app('cart'), 30 * MINUTE, 0, 'ERROR dial tcp db:5432: connection refused'),
  ]);
  const listed = async (limit: number) => {
    const period = { sinceMs: END_MS - 1000 * HOUR, untilMs: END_MS };
    const output = { kind: 'trouble', limit, period, timeoutMs: 600_000 };
    const { trouble } = await logger.search({ query: '', isBackward: true, output });
    return trouble.map(({ workload, urgency, kind }) => `${workload} ${urgency} ${kind}`);
  };
  const all = ['cart critical crash', 'db warning errors', 'edge warning requests', 'once none crash'];
  for (const limit of [100, 3, 1]) assert.deepEqual(await listed(limit), all.slice(0, limit));
});
