// The entry point of the search thread.
import { setPriority } from 'node:os';
import { type MessagePort, workerData } from 'node:worker_threads';
import { Calls } from '../protocol/calls.ts';
import type { ArchiveCalls, CopyBlock, ReadBatches } from '../protocol/types.ts';
import { keepSummariesUpTo } from '../summaries/summary.ts';
import { Engine } from './engine.ts';

const { port, directory, hasBucket, summariesBytes } = workerData as {
  port: MessagePort;
  directory: string;
  hasBucket: boolean;
  summariesBytes: number;
};

/** Two fifths of another thread's share. Outside a container all programs compete with it, and with less, searches time out on a busy machine. */
const NICENESS = 4;

// Only Linux has a priority for each thread. Elsewhere this would lower that of the whole logger.
if (process.platform === 'linux')
  try {
    setPriority(NICENESS);
  } catch {
    // The logger was started with a lower one.
  }

keepSummariesUpTo(summariesBytes);

const archive: ArchiveCalls = {
  listArchive: () => calls.call('listArchive'),
  readArchive: (...parameters) => calls.call('readArchive', ...parameters),
  writeArchive: (...parameters) => calls.call('writeArchive', ...parameters),
};
const engine = new Engine((...parameters) => calls.call('read', ...parameters), {
  directory,
  copyBlock: (wanted) => calls.call('copyBlock', wanted),
  ...(hasBucket && { archive }),
});
const calls: Calls<ArchiveCalls & { read: ReadBatches; copyBlock: CopyBlock }> = new Calls(port, engine);
