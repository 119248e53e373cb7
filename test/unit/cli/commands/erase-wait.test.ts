import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { finished } from '../../../../src/cli/commands/erase-wait.ts';

const DONE = { topic: 'leak', below: [], pending: [], remaining: [] };
const DOWN = { ...DONE, remaining: ['logger-1 is down, and erases its volume when it returns'] };
const RUNNING = { ...DONE, pending: ['logger-1'] };

for (const [title, begun, downPolls, expected] of [
  ['is waited for until it returns', RUNNING, 30, [DONE, 31]],
  ['is given up after a minute', RUNNING, Infinity, [DOWN, 121]],
  ['is reported at once if it was down before', DOWN, Infinity, [DOWN, 0]],
])
  test(`a member that is down ${title}`, async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] });
    syncBuiltinESMExports();
    t.after(() => {
      t.mock.timers.reset();
      syncBuiltinESMExports();
    });
    let polls = 0;
    let state = null;
    const client = { erasure: async () => (polls++ < downPolls ? DOWN : DONE) };
    const terminal = { signal: new AbortController().signal, note() {} };
    void finished({ client, terminal, invocation: { timeoutMs: 1000 } }, begun).then(
      (last) => (state = last),
    );
    while (state === null) {
      await nextTurn();
      t.mock.timers.tick(500);
    }
    assert.deepEqual([state, polls], expected);
  });
