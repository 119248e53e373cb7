import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { Turnstile } from '../../../../../src/interfaces/http/connections/turnstile.ts';

test('when silence follows a burst, every connection still gets its turn, in order', async () => {
  const turnstile = new Turnstile(3);
  const passed: number[] = [];
  for (let connection = 0; connection < 11; connection += 1)
    if (turnstile.pass()) passed.push(connection);
    else turnstile.wait(() => passed.push(connection));
  const counts = [passed.length];
  for (let turns = 0; turns < 4; turns += 1) counts.push(await turn().then(() => passed.length));
  assert.deepEqual(counts, [3, 6, 9, 11, 11]);
  assert.deepEqual(passed, [...Array(11).keys()]);
  assert.equal(turnstile.pass(), true);
});
