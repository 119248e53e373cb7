// Closes the connections to a proxy that Node.js 26 leaves open (createConnection in lib/https.js).
import type { Agent } from 'node:http';
import type { Duplex } from 'node:stream';

/**
 * Closes a connection whose CONNECT the proxy refuses. A request has no socket until its tunnel is established, so each new connection is
 * also added to the request's option `opened`, for a caller that stops waiting.
 */
export function closingFailedTunnels<T extends Agent>(agent: T): T {
  const connect = agent.createConnection.bind(agent);
  agent.createConnection = (options, callback) => {
    const socket = connect(options, (error, stream) => {
      callback?.(error, stream);
      if (error) stream?.destroy();
    });
    if (socket) (options as { opened?: Duplex[] }).opened?.push(socket);
    return socket;
  };
  return agent;
}
