// Runs the producer's program in a child process, sending to a test's loggers.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { guardChild } from '../../src/tools/local-cluster/child.ts';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { programFile } from './programs.ts';

const MAIN = programFile('producer');

/**
 * Starts the producer, which stops when its owner ends. Resolves with host:port of its probes and metrics.
 */
export async function startProducer(
  owner: { after(end: () => Promise<void>): void },
  targets: readonly string[],
  rate: number,
  main = MAIN,
): Promise<string> {
  const [port] = await freePorts(1);
  const child = spawn(process.execPath, [main], {
    env: {
      ...process.env,
      DLOG_PRODUCER_NAME: 'producer-0',
      DLOG_PRODUCER_HOST: '127.0.0.1',
      DLOG_PRODUCER_PORT: String(port),
      DLOG_TARGET: targets.join(','),
      DLOG_RATE: String(rate),
    },
    stdio: 'ignore',
  });
  guardChild(child);
  const exited = once(child, 'exit');
  owner.after(async () => {
    child.kill('SIGKILL');
    await exited;
  });
  return `127.0.0.1:${port}`;
}
