// The entry point of the search thread.
import { setPriority } from 'node:os';
import { type MessagePort, workerData } from 'node:worker_threads';
import { Calls } from '../protocol/calls.ts';
import type { ReadBatches } from '../protocol/types.ts';
import { Engine } from './engine.ts';

const { port, directory } = workerData as { port: MessagePort; directory: string };

/** Two fifths of another thread's share. Outside a container all programs compete with it, and with less, searches time out on a busy machine. */
const NICENESS = 4;

// Only Linux has a priority for each thread. Elsewhere this would lower that of the whole logger.
if (process.platform === 'linux')
  try {
    setPriority(NICENESS);
  } catch {
    // The logger was started with a lower one.
  }

const engine = new Engine((...parameters) => calls.call('read', ...parameters), { directory });
const calls: Calls<{ read: ReadBatches }> = new Calls(port, engine);
