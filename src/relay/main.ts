// The relay beside each Collector of a remote cluster: `main.js PORT ENDPOINT [CA_FILE]`. It listens only on the pod's loopback address.
import { once } from 'node:events';
import { runProgram } from '../lib/program.ts';
import { createRelay } from './relay.ts';

const [port = '', endpoint = '', caFile] = process.argv.slice(2);

await runProgram(async () => {
  const server = createRelay({ endpoint, caFile });
  await once(server.listen(Number(port), '127.0.0.1'), 'listening');
  return { stop: () => server[Symbol.asyncDispose]() };
});
