// Runs dlog as a separate process and collects its output, errors and exit code.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { programFile } from './programs.ts';

export const MAIN = programFile('cli');

export interface CliResult {
  readonly code: number | null;
  readonly output: string;
  readonly errors: string;
}

export async function runCli(
  args: readonly string[],
  {
    input = '',
    environment = {},
    main = MAIN,
  }: { input?: string | AsyncIterable<string>; environment?: Record<string, string>; main?: string } = {},
): Promise<CliResult> {
  const child = spawn(process.execPath, [main, ...args], { env: { ...process.env, ...environment } });
  // A command that reads no input may exit before all of it is written.
  child.stdin.on('error', () => {});
  if (typeof input === 'string') child.stdin.end(input);
  else Readable.from(input).pipe(child.stdin);
  const ended = once(child, 'close') as Promise<[number | null]>;
  const [output, errors, [code]] = await Promise.all([text(child.stdout), text(child.stderr), ended]);
  return { code, output, errors };
}

export interface RunningCli {
  /** The complete lines printed so far. */
  readonly lines: readonly string[];
  readonly errors: () => string;
  /** The exit code; null while the process runs. */
  readonly code: () => number | null;
  /** Sends SIGINT, like Ctrl-C, and resolves with the exit code. */
  interrupt(): Promise<number | null>;
}

/** Starts a command that runs until it is interrupted. */
export function startCli(args: readonly string[], environment: Record<string, string> = {}): RunningCli {
  const env = { ...process.env, ...environment };
  const child = spawn(process.execPath, [MAIN, ...args], { env, stdio: ['ignore', 'pipe', 'pipe'] });
  const lines: string[] = [];
  let errors = '';
  const ended = once(child, 'close') as Promise<[number | null]>;
  createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
    errors += chunk;
  });
  return {
    lines,
    errors: () => errors,
    code: () => child.exitCode,
    async interrupt() {
      child.kill('SIGINT');
      return (await ended)[0];
    },
  };
}
