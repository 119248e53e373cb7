// dlog, the command line of distributed-logger. Parses the arguments, runs one command, and exits with a code that scripts can
// rely on (docs/reference/cli.md).
import { once } from 'node:events';
import { setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';
import { createInterface } from 'node:readline/promises';
import { unknownVariables } from '../common/config.ts';
import { DISTANT_ATTEMPT_TIMEOUT_MS } from '../common/lib/addresses.ts';
import { endRequests } from '../common/lib/signals.ts';
import { printableLines } from '../common/lib/text.ts';
import { parseArguments } from './arguments.ts';
import type { Invocation, Terminal } from './context.ts';
import { CliError, EXIT_CODES, type Failure, failureJson, failureOf, failureText } from './failures.ts';
import { line } from './output.ts';
import type { ProgressTerminal } from './progress.ts';
import { RetryLog } from './retry-log.ts';
import { run } from './run.ts';

const DEFAULT_COLUMNS = 80;
const args = process.argv.slice(2);
const parse = () => parseArguments(args, process.env, process.argv[1]?.endsWith('kubectl-dlog'));

async function main(): Promise<number> {
  // The Kubernetes library opens its own connections, to an API server that may be far away.
  setDefaultAutoSelectFamilyAttemptTimeout(DISTANT_ATTEMPT_TIMEOUT_MS);
  const ending = new AbortController();
  const onSignal = endRequests<NodeJS.Signals>(
    (signal) => {
      // The terminal has written ^C.
      if (signal === 'SIGINT' && process.stderr.isTTY) process.stderr.write('\n');
      ending.abort(new CliError('interrupted', signal === 'SIGINT' ? 'interrupted' : 'terminated'));
    },
    (signal) => process.off(signal, onSignal).kill(process.pid, signal),
  );
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal);
  const retryLog = new RetryLog();
  let invocation: Invocation | null = null;
  let outputFault: CliError | null = null;
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // The reader has closed the pipe, as in `dlog tail | head`.
    if (error.code === 'EPIPE' && !invocation?.behaviour.writes) process.exit(EXIT_CODES.ok.number);
    outputFault ??= new CliError('file-error', `cannot write the output: ${error.message}`, {
      hint: 'check for free disk space, and whether the program that reads the output is still running',
      mayHaveWritten: true,
    });
    ending.abort(outputFault);
  });
  process.stderr.on('error', () => {}); // there is no other place to report it
  try {
    const parsed = parse();
    if ('text' in parsed) process.stdout.write(parsed.text);
    else {
      invocation = parsed;
      const terminal = terminalOf(invocation, ending.signal);
      // With --json, stderr contains nothing but the error.
      if (!invocation.json)
        for (const warning of unknownVariables(process.env)) terminal.note(`dlog: ${warning}`);
      // Only this command loads the protocol's libraries. It runs other commands, and has no connection itself.
      const mcp = invocation.command === 'mcp' && (await import('./mcp/server.ts'));
      await (mcp ? mcp.serve(parse as () => Invocation, terminal) : run(invocation, terminal, retryLog));
    }
    await new Promise<unknown>((resolve) => process.stdout.write('', resolve));
    if (outputFault !== null) throw outputFault;
    return EXIT_CODES.ok.number;
  } catch (error) {
    const timeoutMs = invocation?.timeoutMs ?? 0;
    const cause = ending.signal.aborted ? ending.signal.reason : error;
    const failure = failureOf(cause, {
      retryLog,
      timeoutMs,
      writes: invocation?.behaviour.writes === true,
    });
    // The user knows about the interruption.
    if (failure.code !== 'interrupted' || args.includes('--json')) process.stderr.write(shown(failure));
    return failure.exitCode;
  }
}

/** Looks for `--json` itself, because it also applies if the command line cannot be parsed. */
const shown = (failure: Failure): string =>
  args.includes('--json') ? failureJson(failure) : failureText(failure);

const terminalOf = (invocation: Invocation, signal: AbortSignal): Terminal => ({
  out: (text) => process.stdout.write(safeFor(process.stdout, text)),
  note: (text) => void process.stderr.write(line(text)),
  drained: async () => void (await once(process.stdout, 'drain', { signal })),
  isScreen: process.stdout.isTTY === true,
  isKeyboard: process.stdin.isTTY === true,
  progress: progressOn(invocation),
  confirm: process.stdin.isTTY && process.stderr.isTTY ? (question) => ask(question, signal) : null,
  input: process.stdin,
  signal,
});

/** Records, names and messages of other machines must not control the terminal. */
function safeFor<T extends string | Uint8Array>({ isTTY }: NodeJS.WriteStream, text: T): T | string {
  return isTTY && typeof text === 'string' ? printableLines(text) : text;
}

async function ask(question: string, signal: AbortSignal): Promise<boolean> {
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  // Ctrl-C and Ctrl-D mean no.
  const ended = new Promise<string>((resolve) => lines.once('close', () => resolve('')));
  try {
    const answer = await Promise.race([
      lines.question(`${printableLines(question)} [y/N] `, { signal }),
      ended,
    ]);
    return /^\s*y(es)?\s*$/i.test(answer);
  } finally {
    lines.close();
  }
}

/** Null unless stderr is a terminal that can redraw a line and does not show the acknowledgements as well. */
function progressOn({ json }: Invocation): ProgressTerminal | null {
  const { stderr, stdout, env } = process;
  if (!stderr.isTTY || env.TERM === 'dumb' || (json && stdout.isTTY)) return null;
  return {
    write: (text) => void stderr.write(text),
    get columns() {
      return stderr.columns || DEFAULT_COLUMNS;
    },
  };
}

process.exit(await main());
