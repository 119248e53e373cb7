// The entry point of the search thread.
import { constants, setPriority } from 'node:os';
import { type MessagePort, workerData } from 'node:worker_threads';
import { Calls } from '../protocol/calls.ts';
import type { ReadBatches } from '../protocol/types.ts';
import { Engine } from './engine.ts';

const { port, directory } = workerData as { port: MessagePort; directory: string };

// Only Linux has a priority for each thread. Elsewhere this would lower that of the whole logger.
if (process.platform === 'linux')
  try {
    setPriority(constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // The logger was started with a lower one.
  }

const engine = new Engine((...parameters) => calls.call('read', ...parameters), { directory });
const calls: Calls<{ read: ReadBatches }> = new Calls(port, engine);
