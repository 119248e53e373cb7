// The order of a sender's requests.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Turns } from '../../../../../src/interfaces/http/ingest/repeats/turns.ts';

test('a task waits for all earlier ones of its key, also after one has failed', async () => {
  const turns = new Turns();
  const started: string[] = [];
  function begin(key: string, name: string) {
    const task = Promise.withResolvers<void>();
    const run = () => {
      started.push(name);
      return task.promise;
    };
    return { ...task, ended: turns.run(key, run) };
  }
  const first = begin('a', 'first');
  const second = begin('a', 'second');
  begin('b', 'other');
  first.reject(new Error('failed'));
  await assert.rejects(first.ended, /failed/);
  begin('a', 'third');
  await setImmediate();
  assert.deepEqual(started, ['first', 'other', 'second']);
  second.resolve();
  await setImmediate();
  assert.equal(started.at(-1), 'third');
});
