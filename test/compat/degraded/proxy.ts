import { once } from 'node:events';
import { createServer, type IncomingMessage, request } from 'node:http';
import { pipeline } from 'node:stream';

/** Passes each request to `target`, as soon as `pathOf` has given its path there. */
export async function proxyTo(
  target: string,
  pathOf: (incoming: IncomingMessage) => string | Promise<string>,
) {
  const server = createServer(async (incoming, outgoing) => {
    const { method, headers } = incoming;
    const path = await pathOf(incoming);
    const passed = request(target, { method, path, headers, agent: false }, (answer) => {
      // `pipeline` throws if the client has left meanwhile.
      if (outgoing.destroyed) answer.destroy();
      else pipeline(answer, outgoing.writeHead(answer.statusCode, answer.headers), () => {});
    });
    passed.on('error', () => outgoing.destroy());
    incoming.pipe(passed);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${server.address().port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
