// Starts transports in separate processes, and blocks main threads.
import { type ChildProcess, fork } from 'node:child_process';
import { on, once } from 'node:events';
import type { Owner } from './nodes.ts';

export interface ToChild {
  readonly blockMs: number;
  /** Counts steps while blocked, as a turn with many requests does. */
  readonly steps: boolean;
}

export interface Child {
  readonly id: string;
  readonly peer: string;
  readonly process: ChildProcess;
  /** Blocks the child's main thread, with or without steps. Calls `blocking` when it starts, and resolves when it is over. */
  block(blockMs: number, blocking: () => void, steps?: boolean): Promise<void>;
}

/** Blocks the calling thread completely. */
export function blockThread(blockMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockMs);
}

export async function startChild(
  owner: Owner,
  id: string,
  options: { readonly peers: readonly { id: string; peer: string }[]; readonly suspectMs: number },
): Promise<Child> {
  const child = fork(new URL('./child.ts', import.meta.url), [JSON.stringify({ id, ...options })]);
  owner.after(async () => {
    if (child.exitCode !== null || child.signalCode !== null) return;
    child.kill('SIGKILL');
    await once(child, 'exit');
  });
  const [address] = (await once(child, 'message')) as [{ id: string; peer: string }];
  return {
    ...address,
    process: child,
    block: async (blockMs, blocking, steps = false) => {
      // Both messages may arrive together.
      const messages = on(child, 'message');
      child.send({ blockMs, steps } satisfies ToChild);
      const [began] = (await messages.next()).value as [string];
      if (began !== 'blocking') throw new Error(`the child says ${began}`);
      blocking();
      await messages.next();
      await messages.return?.();
    },
  };
}
