import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { followRows } from '../../../../../src/interfaces/web/search/requests.ts';

test('the page gives up a stream whose heartbeats stop, so it can go on at another logger', async (t) => {
  const storage = Object.getOwnPropertyDescriptor(globalThis, 'sessionStorage');
  Object.defineProperty(globalThis, 'sessionStorage', { value: { getItem: () => null }, configurable: true });
  t.after(() =>
    storage ? Object.defineProperty(globalThis, 'sessionStorage', storage) : delete globalThis.sessionStorage,
  );
  const { readable, writable } = new TransformStream();
  const logger = writable.getWriter();
  let request: AbortSignal;
  t.mock.method(globalThis, 'fetch', async (_, { signal }) => {
    request = signal;
    return new Response(readable);
  });
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const following = followRows({ topic: 'pods*', q: '' }, { cursor: '', signal: t.signal, onOpen() {} });
  for (let beat = 0; beat < 5; beat += 1) {
    await logger.write(Buffer.from(': still here\n\n'));
    await turn();
    t.mock.timers.tick(15_000);
  }
  assert.equal(request.aborted, false);
  t.mock.timers.tick(30_000);
  assert.equal(request.aborted, true);
  await logger.close();
  await following;
});
