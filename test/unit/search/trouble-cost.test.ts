// The list reads no Events that cannot change a row.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Scans } from '../../../src/search/trouble/scans.ts';
import { app, HOUR, loggerWith, rowOf, troubleOf, warning } from '../../support/trouble.ts';

/** The rows, and how often the list has counted and read the lines of a single workload. */
async function costOf(t, story) {
  using logger = loggerWith([story]);
  const spies = (['count', 'newest'] as const).map((name) => t.mock.method(Scans.prototype, name));
  const { trouble } = await troubleOf(logger);
  const [counts, reads] = spies.map(
    ({ mock }) => mock.calls.filter((call) => call.arguments.some((one) => one.workload)).length,
  );
  return { rows: trouble.map(({ urgency, problem }) => `${urgency}: ${problem}`), counts, reads };
}

const crashed = (...hours: number[]) =>
  hours.reduce((story, ago) => story.exits(ago * HOUR, 1).is(ago * HOUR - 40, 'ready'), app());

test('a single crash that is long over is not examined', async (t) => {
  assert.deepEqual(await costOf(t, crashed(8)), { rows: [], counts: 0, reads: 0 });
});

test('the same crash is listed if it repeats earlier ones, also from before the timeline', async () => {
  for (const earlier of [
    [20, 14],
    [70, 30],
  ])
    assert.equal((await rowOf(crashed(...earlier, 8))).urgency, 'warning');
});

test('a workload that is down with a stuck pod has each of its lines read once', async (t) => {
  const story = app()
    .every(300, HOUR, 0, warning('FailedScheduling: 0/3 nodes are available', 'pod'))
    .is(900, 'unscheduled', undefined, HOUR)
    .isDown(800);
  const { rows, reads } = await costOf(t, story);
  assert.deepEqual(rows, ['critical: cannot be scheduled, 12 warnings, and has no ready pod']);
  // The state of the pod, its newest warning, and the state of the workload.
  assert.equal(reads, 3);
});
