import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ERASED_TEXT } from '../../../src/contract/erasure.ts';
import { app, HOUR, MINUTE, rowsOf } from '../../support/trouble.ts';

function erasing(story, state) {
  for (const line of story.lines) if (line.text.includes(`"pod_state":"${state}"`)) line.text = ERASED_TEXT;
  return story;
}

test('an erased state lists no trouble', async () => {
  const stuck = () =>
    app()
      .writes(HOUR, 'started')
      .is(20 * MINUTE, 'waiting');
  assert.equal((await rowsOf(stuck())).length, 1);
  assert.deepEqual(await rowsOf(erasing(stuck(), 'waiting')), []);
});

test('a pod whose recovery was erased counts as stuck only while its last state holds', async () => {
  const recovered = (ago) =>
    erasing(
      app()
        .writes(30, 'working')
        .is(ago, 'waiting')
        .is(ago - MINUTE, 'ready'),
      'ready',
    );
  assert.equal((await rowsOf(recovered(20 * MINUTE))).length, 1);
  assert.deepEqual(await rowsOf(recovered(HOUR + 6 * MINUTE)), []);
});
