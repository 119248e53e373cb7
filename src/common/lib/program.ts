// Runs a program that works until it is stopped. A signal, or the end of the parent process that started it with an IPC channel, stops it in
// an orderly way; a second request ends it at once.
import { ConfigError } from './settings.ts';
import { endRequests } from './signals.ts';
import { printableLines } from './text.ts';

export interface Running {
  /** An orderly stop. Must end within bounds of its own. */
  stop(reason: string): Promise<void>;
}

/** EX_SOFTWARE: an internal error, or a failure of the disk. */
export const EXIT_SOFTWARE = 70;

/** As a shell reports an end by SIGTERM. */
const EXIT_TERMINATED = 143;
const exitTerminated = (): never => process.exit(EXIT_TERMINATED);

/**
 * SIGTERM ends a program that is still starting. But a container's first process ignores a signal without a handler, and the kubelet
 * would wait for the whole grace period. `runProgram` calls this; call it earlier if loading the program takes long.
 */
export function endOnSignalDuringStart(): void {
  if (process.pid === 1 && !process.listeners('SIGTERM').includes(exitTerminated))
    process.on('SIGTERM', exitTerminated);
}

/** Exits with 78 and a message for people if `start` rejects with ConfigError. */
export async function runProgram(start: (environment: NodeJS.ProcessEnv) => Promise<Running>): Promise<void> {
  endOnSignalDuringStart();
  let running: Running;
  try {
    running = await start(process.env);
  } catch (error) {
    report(error instanceof ConfigError ? error.message : describe(error));
    process.exit(error instanceof ConfigError ? ConfigError.exitCode : EXIT_SOFTWARE);
  }
  const stop = endRequests<string>(
    (reason) =>
      running.stop(reason).then(
        () => process.exit(0),
        (error: unknown) => {
          report(describe(error));
          process.exit(EXIT_SOFTWARE);
        },
      ),
    () => process.exit(EXIT_SOFTWARE),
  );
  process.on('SIGTERM', stop);
  process.off('SIGTERM', exitTerminated);
  process.on('SIGINT', stop);
  process.on('disconnect', () => stop('the parent process ended'));
}

const report = (text: string): void => void process.stderr.write(printableLines(`${text}\n`));

const describe = (error: unknown): string =>
  error instanceof Error ? (error.stack ?? error.message) : String(error);

const PORT_PROBLEMS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'another process uses this port',
  EADDRNOTAVAIL: 'this machine does not have this address',
  EACCES: 'this user may not listen on this port',
};
const PATH_CODES: readonly string[] = ['EACCES', 'EPERM', 'EROFS', 'EEXIST', 'ENOTDIR', 'ENOENT'];
const LOCK_ERRORS: readonly string[] = ['DirectoryLockedError', 'DirectoryUnusableError'];

/** Turns an error caused by a setting, such as a port in use, into a ConfigError that names the setting. */
export async function asSettingError<T>(setting: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    const problem = error instanceof Error ? problemOf(error) : null;
    throw problem === null ? error : new ConfigError([`${setting}: ${problem}`]);
  }
}

function problemOf(error: NodeJS.ErrnoException): string | null {
  const { name, message, code = '', path } = error;
  if (LOCK_ERRORS.includes(name)) return message;
  if (message.startsWith('listen ') && code in PORT_PROBLEMS) return `${message}: ${PORT_PROBLEMS[code]}`;
  if (path === undefined || !PATH_CODES.includes(code)) return null;
  const uid = process.getuid?.() ?? 'unknown';
  return `uid ${uid} cannot use ${path}: ${message}; it must be a directory that this user can read and write`;
}
