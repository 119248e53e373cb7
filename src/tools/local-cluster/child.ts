// A child process that can be frozen, ended and started again. It runs in its own process group, so that Ctrl-C only reaches this
// process, which then ends its children in order.

import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { messageOf } from '../../common/errors.ts';
import { linesIn } from '../../common/lib/lines.ts';

const STOP_TIMEOUT_MS = 10_000;

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export class Child {
  readonly id: string;
  /** Resolves when the latest process has ended and its output is closed. */
  exited: Promise<Exit> = Promise.resolve({ code: null, signal: null });
  #process: ChildProcess | null = null;
  #paused = false;

  constructor(id: string) {
    this.id = id;
  }

  /** Null while the process is not running. */
  get pid(): number | null {
    return this.#process?.pid ?? null;
  }

  get paused(): boolean {
    return this.#paused;
  }

  /** Alive and not frozen. */
  get running(): boolean {
    return this.#process !== null && !this.#paused;
  }

  protected launch(program: string, parameters: readonly string[], options: SpawnOptions): ChildProcess {
    if (this.#process) throw new Error(`${this.id} is already running`);
    const child = spawn(program, parameters, { ...options, detached: true });
    this.#process = child;
    this.#paused = false;
    guardChild(child);
    child.once('error', () => {}); // it could not be started, and closes
    this.exited = new Promise((resolve) => {
      child.once('close', (code, signal) => {
        this.#process = null;
        this.#paused = false;
        resolve({ code, signal });
      });
    });
    return child;
  }

  /** Ends the process like a crash, unless another signal is given. */
  kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<Exit> {
    this.#process?.kill(signal);
    return this.exited;
  }

  /** Freezes the process by SIGSTOP: its connections stay open, but nothing answers. */
  pause(): void {
    this.#paused = this.#process?.kill('SIGSTOP') ?? false;
  }

  resume(): void {
    this.#process?.kill('SIGCONT');
    this.#paused = false;
  }

  /** Sends SIGTERM, and SIGKILL after a timeout. */
  async stop(): Promise<void> {
    const timer = setTimeout(() => void this.kill(), STOP_TIMEOUT_MS);
    void this.kill('SIGTERM');
    this.resume(); // a frozen process handles SIGTERM only after SIGCONT
    await this.exited;
    clearTimeout(timer);
  }
}

/**
 * Kills the child when this process ends, even by SIGKILL, which leaves no chance to clean up. A shell reads from a pipe of this process.
 * The kernel closes the pipe when this process ends, and the shell then kills the child by its id.
 */
export function guardChild(child: ChildProcess): void {
  if (child.pid === undefined) return;
  const script = ['-c', 'read _; kill -KILL "$1" 2>/dev/null', 'guard', String(child.pid)];
  // Ctrl-C signals the whole process group, and must not end the guard.
  const guard = spawn('/bin/sh', script, { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  guard.once('error', () => {}); // without a shell the child is unguarded
  guard.stdin.once('error', () => {}); // the guard may end before the pipe is closed
  guard.unref();
  child.once('exit', () => guard.kill('SIGKILL')); // another process may get the id
}

// A logger or producer of the local stack as a child process, whose output is read line by line.

/** A logger prints a record of up to 64 MiB in one line, and JSON may escape every byte. */
const MAX_LINE_BYTES = 400 * 1024 * 1024;

export interface ProcessHandlers {
  /** A line of its stdout or stderr. */
  onLine(line: string, stream: 'stdout' | 'stderr'): void;
  /** Called after the last line. */
  onExit(code: number | null, signal: NodeJS.Signals | null): void;
}

export type Program = 'logger' | 'producer';

export class ManagedProcess extends Child {
  readonly #entry: string;
  readonly #environment: Readonly<Record<string, string>>;
  readonly #handlers: ProcessHandlers;

  constructor(
    id: string,
    program: Program,
    environment: Readonly<Record<string, string>>,
    handlers: ProcessHandlers,
  ) {
    super(id);
    // The sources, or their bundle.
    const main = import.meta.url.endsWith('.ts') ? `../../${program}/main.ts` : `../${program}/main.js`;
    this.#entry = fileURLToPath(new URL(main, import.meta.url));
    this.#environment = environment;
    this.#handlers = handlers;
  }

  /** Returns the process id. Throws if the process cannot be created. */
  start(): number {
    const child = this.launch(process.execPath, [this.#entry], {
      env: { ...process.env, ...this.#environment },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    if (child.pid === undefined) throw new Error(`${this.id} cannot be started`);
    const read = [this.#read(child.stdout, 'stdout'), this.#read(child.stderr, 'stderr')];
    this.exited = this.exited.then(async (exit) => {
      await Promise.all(read);
      this.#handlers.onExit(exit.code, exit.signal);
      return exit;
    });
    return child.pid;
  }

  async #read(input: Readable | null, stream: 'stdout' | 'stderr'): Promise<void> {
    const tooLong = () =>
      new Error(`a line has more than ${MAX_LINE_BYTES} bytes: its output is no longer read`);
    try {
      for await (const { bytes } of linesIn(input as Readable, MAX_LINE_BYTES, tooLong))
        this.#handlers.onLine(bytes.toString('utf8'), stream);
    } catch (error) {
      this.#handlers.onLine(messageOf(error), stream);
    }
  }
}
