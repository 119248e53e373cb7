import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, get } from 'node:http';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { writeAndDrain } from '../../../../../src/interfaces/http/reading/readers.ts';

const ROW = '日'.repeat(23_000);
const ROWS = 300;
const HUNG_MS = 30_000;

test('text beyond ASCII reaches a client that reads late', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const request = get({ host: '127.0.0.1', port: server.address().port, agent: false });
  const [, response] = await once(server, 'request');
  response.flushHeaders();
  const [answer] = await once(request, 'response');

  const signal = AbortSignal.timeout(HUNG_MS);
  let received: Promise<string> | undefined;
  for (let row = 0; row < ROWS; row += 1) {
    const written = writeAndDrain(response, ROW, signal);
    await setImmediate();
    // The kernel's buffers are full.
    if (response.writableLength > 0) received ??= text(answer);
    assert.ok(await written, `no drain came after row ${row}`);
  }
  response.end();
  assert.equal((await received)?.length, ROWS * ROW.length);
});
