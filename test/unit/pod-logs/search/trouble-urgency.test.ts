// Which failures in the lines are critical, and how soon a sparse one is listed.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { access, app, HOUR, MINUTE, rowOf, rowsOf } from '../../../support/trouble.ts';

describe('failed requests', () => {
  const serving = (to: number) => app().every(5, HOUR, to, access(200));
  const PROBE = access(503).replace('/cart', '/healthz');
  const STORIES = {
    critical: {
      'all have failed for six minutes': serving(360).every(5, 360, 0, access(503)),
      'just over half have failed for ten minutes': serving(0).every(4, 600, 0, access(503)),
    },
    warning: {
      'all have failed for four minutes': serving(240).every(5, 240, 0, access(503)),
      'just under half have failed for ten minutes': serving(0).every(6, 600, 0, access(503)),
      'all failed until most recovered five minutes ago': app()
        .every(5, HOUR, 300, access(503))
        .every(5, 300, 0, access(200))
        .every(15, 300, 0, access(503)),
      'only probes fail': app().every(5, 600, 0, PROBE),
    },
    none: { 'they have ended': app().every(5, HOUR, 1800, access(503)).every(5, 1800, 0, access(200)) },
  };
  for (const [urgency, stories] of Object.entries(STORIES))
    for (const [name, story] of Object.entries(stories))
      it(`have the urgency ${urgency} if ${name}`, async () =>
        assert.partialDeepStrictEqual(await rowOf(story), { kind: 'requests', urgency }));
});

describe('a client that backs off', () => {
  /** It doubles its wait from one second up to five minutes. */
  function retrying(from: number, to = 0) {
    const story = app().every(50, from + 1200, from + 200, 'INFO started a part');
    for (let ago = from, wait = 1; ago > to; ago -= wait, wait = Math.min(300, 2 * wait))
      story.writes(ago, 'ERROR cannot connect to db:5432: connection refused');
    return story;
  }

  it('is listed after nine minutes, and stays listed', async () => {
    for (const minutes of [9, 13, 20])
      assert.equal((await rowOf(retrying(minutes * MINUTE))).urgency, 'warning', `${minutes} minutes`);
  });

  it('is not listed if it succeeds within two minutes, and has ended ten minutes after its last error', async () => {
    assert.deepEqual(await rowsOf(retrying(9 * MINUTE, 7 * MINUTE)), []);
    assert.notEqual((await rowOf(retrying(40 * MINUTE, 12 * MINUTE))).ended, undefined);
  });
});
