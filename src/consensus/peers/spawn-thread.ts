// Spawns the heartbeat thread. That takes a fifth of a logger's start, so the logger spawns it first and loads its
// libraries meanwhile. This file must not import other modules of the project, because they would delay the spawn.
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';

/** The thread needs little memory: a few sockets and small frames. */
const RESOURCE_LIMITS = { maxOldGenerationSizeMb: 64, maxYoungGenerationSizeMb: 8, stackSizeMb: 2 };

export interface HeartbeatThread {
  readonly worker: Worker;
  /** Carries `HeartbeatSettings` and then `ToHeartbeatThread` to the thread, and `FromHeartbeatThread` back. */
  readonly channel: MessagePort;
}

/** The thread does nothing until it receives its settings. */
export function spawnHeartbeatThread(): HeartbeatThread {
  // A separate channel, because under `--watch` Node posts messages of its own on the worker's.
  const { port1: channel, port2 } = new MessageChannel();
  // Node runs either the TypeScript sources or the built JavaScript. The thread's file has the same extension as this one.
  const file = import.meta.url.endsWith('.ts')
    ? new URL('./heartbeat-thread.ts', import.meta.url)
    : new URL('../peers/heartbeat-thread.js', import.meta.url);
  const worker = new Worker(file, {
    workerData: port2,
    transferList: [port2],
    resourceLimits: RESOURCE_LIMITS,
    name: 'heartbeats',
  });
  return { worker, channel };
}
