// The logger's program. It prepares V8 before it loads the other parts; start.ts builds and connects them.
import { once } from 'node:events';
import { loadWhole, startSmall, tuneCollector, tuneEngine } from '../common/engine.ts';
import { endOnSignalDuringStart, runProgram } from '../common/lib/program.ts';
import { spawnHeartbeatThread } from '../consensus/peers/spawn-thread.ts';

/** The larger modules of Node that the logger and its libraries load. */
const BUILTINS = ['assert', 'cluster', 'crypto', 'dns', 'fs/promises', 'http', 'http2', 'https', 'zlib'];

endOnSignalDuringStart();

// Node's modules come with compiled code, which V8 rejects once an option has changed. So both threads load them first.
const thread = spawnHeartbeatThread();
for (const name of BUILTINS) process.getBuiltinModule(name);
await once(thread.worker, 'online');

tuneEngine();
tuneCollector();
await startSmall(async () => {
  // Import these libraries before `loadWhole`, which would also compile their many unused functions.
  await Promise.all([
    import('fastify'),
    import('@fastify/static'),
    import('@fastify/swagger'),
    import('@fastify/swagger-ui'),
    import('prom-client'),
  ]);
  const { startLogger } = await loadWhole(() => import('./start.ts'));
  await runProgram((environment) => startLogger(environment, thread));
});
