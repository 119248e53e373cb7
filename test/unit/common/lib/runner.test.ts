import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { LoggerError } from '../../../../src/common/errors.ts';
import { Runner } from '../../../../src/common/lib/runner.ts';

/** Runs a round for each outcome. Resolves with the pause and the problem after each, and with what was reported. */
async function rounds(outcomes, options = {}) {
  const [seen, reported, ending] = [[], [], new AbortController()];
  let next = () => {};
  const after = (ms, due) => {
    seen.push([ms, runner.problemOf([job])]);
    next = due;
    return () => {};
  };
  const runner = new Runner({ after }, ending.signal, (_, error) => reported.push(error.message));
  const work = async () => {
    const outcome = outcomes[seen.length];
    if (outcome) throw outcome;
  };
  const job = { name: 'job', everyMs: 100, work, ...options };
  runner.start(job);
  for (await turn(); seen.length < outcomes.length; await turn()) next();
  ending.abort();
  return { seen, reported };
}

test('a problem is reported once, outlasts passing errors, and ends with a good round', async () => {
  const [broken, passing] = [new Error('broken'), new LoggerError('not-leader')];
  assert.deepEqual(await rounds([passing, broken, broken, passing, null]), {
    seen: [null, 'broken', 'broken', 'broken', null].map((problem) => [100, problem]),
    reported: ['broken'],
  });
});

test('the pause doubles with each failure, unless the job gets ahead', async () => {
  const failures = Array(4).fill(new Error('broken'));
  const pauses = async (options) => (await rounds([...failures, null], options)).seen.map(([ms]) => ms);
  assert.deepEqual(await pauses({ backoffMaxMs: 5000 }), [1000, 2000, 4000, 5000, 100]);
  assert.deepEqual(await pauses({ backoffMaxMs: 5000, progress: () => ({}) }), [1000, 1000, 1000, 1000, 100]);
});
