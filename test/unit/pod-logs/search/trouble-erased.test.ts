import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ERASED_TEXT } from '../../../../src/common/contract/erasure.ts';
import { linesOf } from '../../../support/pod-story.ts';
import { app, HOUR, MINUTE, rowsOf } from '../../../support/trouble.ts';

function erasing(story, state) {
  const erased = app('app', { hasOldWatcher: true });
  for (const line of linesOf([story]))
    erased.lines.push(line.text.includes(`"pod_state":"${state}"`) ? { ...line, text: ERASED_TEXT } : line);
  return erased;
}

test('an erased record lists no trouble', async () => {
  const stuck = app()
    .writes(HOUR, 'started')
    .waits(20 * MINUTE);
  assert.equal((await rowsOf(stuck)).length, 1);
  assert.deepEqual(await rowsOf(erasing(stuck, 'open')), []);
});

test('a problem whose end was erased is listed only while its last record holds', async () => {
  const recovered = (ago) =>
    erasing(
      app()
        .writes(30, 'working')
        .waits(ago)
        .stops(ago - MINUTE),
      'over',
    );
  assert.equal((await rowsOf(recovered(14 * MINUTE))).length, 1);
  assert.deepEqual(await rowsOf(recovered(16 * MINUTE)), []);
});
