import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, it, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { readSocket } from '../../../../src/common/lib/socket-reads.ts';
import { Authority } from '../../../support/authority.ts';

const SENT = randomBytes(3_000_000);

/** Sends `SENT` to a server, and resolves with the socket that it accepted. */
async function accepted(t: TestContext, isSecure: boolean): Promise<Socket> {
  const authority = isSecure ? await Authority.make('test') : null;
  const pair = await authority?.certificate('server', { names: ['127.0.0.1'] });
  const server = pair ? createTlsServer(pair) : createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const client = authority ? connectTls({ ...address, ca: authority.ca }) : connect(address);
  t.after(() => {
    client.destroy();
    server.close();
  });
  client.end(SENT);
  const [socket] = await once(server, isSecure ? 'secureConnection' : 'connection');
  return socket;
}

for (const isSecure of [false, true])
  describe(isSecure ? 'a socket with TLS' : 'a socket without TLS', () => {
    // Fails with a Node that has other private fields, with which loggers would only be slower.
    it('is read into the target, and the chunks before and after it stay intact', async (t) => {
      const socket = await accepted(t, isSecure);
      const frame = Buffer.alloc(1_000_000);
      const chunks: Buffer[] = [];
      let filled = 0;
      readSocket(socket, {
        target: () => (chunks.length > 2 ? frame.subarray(filled) : null),
        receive(chunk) {
          chunks.push(chunk);
          if (chunk.buffer === frame.buffer) filled += chunk.length;
        },
      });
      await once(socket, 'end');
      assert.ok(Buffer.concat(chunks).equals(SENT));
      assert.ok(filled > 900_000, `${filled} bytes were read into the target`);
    });

    it('is not read while it is paused', async (t) => {
      const socket = await accepted(t, isSecure);
      const chunks: Buffer[] = [];
      const paused = Promise.withResolvers<void>();
      readSocket(socket, {
        target: () => null,
        receive(chunk) {
          if (chunks.push(chunk) > 1) return;
          socket.pause();
          paused.resolve();
        },
      });
      await paused.promise;
      await sleep(50);
      // TLS still delivers what it has taken from the kernel.
      assert.ok(Buffer.concat(chunks).length < 200_000);
      await once(socket.resume(), 'end');
      assert.ok(Buffer.concat(chunks).equals(SENT));
    });
  });

it('keeps the order if bytes wait in the stream already', async (t) => {
  const socket = await accepted(t, false);
  await once(socket, 'readable');
  const chunks: Buffer[] = [];
  readSocket(socket, { target: () => null, receive: (chunk) => chunks.push(chunk) });
  await once(socket.resume(), 'end');
  assert.ok(Buffer.concat(chunks).equals(SENT));
});
