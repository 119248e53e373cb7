import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArguments } from '../../../../src/cli/arguments.ts';

test('dlog erase reports its own topic, also if another erasure begins while it waits', async () => {
  const invocation = parseArguments(['erase', 'leak', '--yes', '--json', '--url', 'http://localhost:1'], {});
  const states = [
    { topic: 'leak', below: [7], pending: ['logger-1'], remaining: [] },
    { topic: 'other', below: [3], pending: [], remaining: [] },
  ];
  const printed = [];
  const terminal = { signal: new AbortController().signal, out: (text) => printed.push(JSON.parse(text)) };
  await invocation.behaviour.act(
    { client: { erasure: async () => states.shift() }, invocation, terminal },
    'leak',
  );
  assert.deepEqual(printed, [{ topic: 'leak', below: [7], pending: [], remaining: [] }]);
});

test('dlog erase prints "erased" only if no copy remains', async () => {
  const invocation = parseArguments(['erase', '--url', 'http://localhost:1'], {});
  const printed = [];
  const terminal = { signal: new AbortController().signal, out: (text) => printed.push(text) };
  const erase = (remaining) => {
    const erasure = async () => ({ topic: 'leak', below: [7], pending: [], remaining });
    return invocation.behaviour.act({ client: { erasure }, invocation, terminal });
  };
  await assert.rejects(erase(['logger-1 is down']), { code: 'copies-remain', message: 'logger-1 is down' });
  assert.deepEqual(printed, []);
  await erase([]);
  assert.match(printed.join(), /^erased leak below offset 7\./);
});
