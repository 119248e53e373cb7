// `npm start` and `dlog start`: runs the whole stack on this machine. This file connects the stack with the command line and the terminal, and
// stops it in order, whether by a key, a signal, or the end of the program that reads the output.

import { readFileSync } from 'node:fs';
import { setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';
import type { ReadStream } from 'node:tty';
import { ConfigError } from '../../common/config.ts';
import { messageOf } from '../../common/errors.ts';
import { DISTANT_ATTEMPT_TIMEOUT_MS } from '../../common/lib/addresses.ts';
import { EXIT_SOFTWARE } from '../../common/lib/program.ts';
import { endRequests } from '../../common/lib/signals.ts';
import { jsonLine, printableLines } from '../../common/lib/text.ts';
import { Display } from './display.ts';
import { dlogCommand } from './dlog-command.ts';
import type { Emit, StackEvent } from './events.ts';
import { defineFlags, type StackFlags } from './flags.ts';
import { KEYS, renderer } from './render.ts';
import { Stack, StackError } from './stack.ts';
import { StatusLine } from './status-line.ts';

/** From sysexits.h: a wrong command line, something is missing, an internal fault. */
const EXIT_USAGE = 64;
const EXIT_UNAVAILABLE = 69;

const flags = defineFlags()
  .showHelpAfterError()
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : EXIT_USAGE));
await run(flags.parse().opts<StackFlags>());

async function run(flags: StackFlags): Promise<void> {
  // The servers from which tools are downloaded may be far away.
  setDefaultAutoSelectFamilyAttemptTimeout(DISTANT_ATTEMPT_TIMEOUT_MS);
  const keys = !flags.json && isInteractive();
  const { emit, help } = output(flags, keys);
  const stack = new Stack(flags, emit);
  let isEnding = false;
  const end = (reason: string, exitCode = 0): void => {
    if (isEnding) return;
    isEnding = true;
    stack.stop(reason).then(
      () => process.exit(exitCode),
      (error: unknown) => {
        process.stderr.write(printableLines(`${messageOf(error)}\n`));
        process.exit(EXIT_SOFTWARE);
      },
    );
  };
  const onEnd = endRequests<string>(end, () => {
    // When this process ends, the guards kill Consul and all others.
    stack.killAll();
    process.exit(EXIT_SOFTWARE);
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => onEnd(signal));
  // The program that read the output has ended, or the one that started this process with a channel.
  process.stdout.on('error', () => end('the output is closed'));
  process.on('disconnect', () => end('the parent process exited'));
  if (keys)
    readKeys(process.stdin, {
      k: () => stack.killLeader(),
      t: () => void stack.transfer(),
      p: () => stack.togglePause(),
      q: () => onEnd('q was pressed'),
      '?': help,
      '\u0003': () => onEnd('Ctrl-C'),
    });
  try {
    await stack.start();
  } catch (error) {
    if (isEnding) return; // stopped during the start, which is not a failure
    const told = error instanceof StackError || error instanceof ConfigError;
    process.stderr.write(printableLines(`${told ? error.message : (error as Error).stack}\n`));
    return end('it could not be started', exitCodeOf(error));
  }
}

/** Whether a user can press keys here. The kernel stops a background process that changes the mode of its terminal. */
function isInteractive(): boolean {
  const { stdin, stdout, env, platform } = process;
  if (!stdin.isTTY || !stdout.isTTY || env.TERM === 'dumb') return false;
  if (platform !== 'linux') return true;
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  const [, , processGroup, , , foregroundGroup] = fields;
  return processGroup === foregroundGroup;
}

type Keys = Readonly<Record<string, () => void>>;

/** Calls the function of each key that is pressed. In raw mode Ctrl-C is a key too. The terminal's mode is restored at exit. */
function readKeys(input: ReadStream, keys: Keys): void {
  const onData = (chunk: string): void => {
    for (const key of chunk) if (Object.hasOwn(keys, key)) keys[key]?.();
  };
  input.setRawMode(true);
  input.setEncoding('utf8');
  input.on('data', onData);
  input.resume();
  process.once('exit', () => void input.setRawMode(false));
}

function exitCodeOf(error: unknown): number {
  if (error instanceof ConfigError) return ConfigError.exitCode;
  return error instanceof StackError ? EXIT_UNAVAILABLE : EXIT_SOFTWARE;
}

interface Output {
  readonly emit: Emit;
  /** Shows the keys. */
  help(): void;
}

function output({ json, verbose }: StackFlags, keys: boolean): Output {
  const { stdout, env } = process;
  const printed = (text: (event: StackEvent) => string): Output => ({
    emit: (event) => void stdout.write(text(event)),
    help() {},
  });
  if (json) return printed((event) => jsonLine({ ...event, time: new Date().toISOString() }));
  const colour = env.NO_COLOR === undefined && (stdout.isTTY === true || env.FORCE_COLOR === '1');
  const columns = (): number => stdout.columns || Number.POSITIVE_INFINITY;
  const render = renderer({ colour, keys, verbose: verbose === true, dlog: dlogCommand(env), columns });
  if (!stdout.isTTY) return printed(render);
  const display = new Display(stdout, render, colour);
  // In the background, the shell uses the last line.
  if (!keys) return { emit: (event) => display.show(event), help() {} };
  const statusLine = new StatusLine((text) => display.setStatus(text && `${text} · ? keys`));
  process.once('exit', () => display.end());
  return {
    emit(event) {
      statusLine.onEvent(event);
      display.show(event);
    },
    help: () => display.write(`  ${KEYS}\n`),
  };
}
