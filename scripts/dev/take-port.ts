// Node imports this before a program of the supervisor. Just before the program listens, it waits until the supervisor has closed the port.
import { subscribe } from 'node:diagnostics_channel';
import { readSync, writeSync } from 'node:fs';

const SUPERVISOR_FD = 3;

subscribe('tracing:net.server.listen:asyncStart', (message) => {
  const { options } = message as { options: { port?: number } };
  if (String(options.port) !== process.env.DEV_PORT) return;
  writeSync(SUPERVISOR_FD, '?');
  readSync(SUPERVISOR_FD, Buffer.alloc(1));
});
