// Finds the programs that the tests and `npm start` need: by an environment variable, on PATH, in the cache, or by a
// download into the cache. A download gets its final name only when it is complete and its program works, by one rename.
// So two processes may download the same tool at once, and neither sees half of it.
import { execFile } from 'node:child_process';
import { access, constants, mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { messageOf } from '../../../common/errors.ts';

const execute = promisify(execFile);
const RUN_TIMEOUT_MS = 60_000;
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;

/** Where a program can be downloaded from. */
export interface Source {
  /** For messages, such as "Debian's bookworm package". */
  readonly name: string;
  /** Name of its directory in the cache. It contains the version, so that a new version is downloaded. */
  readonly directory: string;
  /** Downloads the program into an empty directory, under the name of its command. */
  fetch(directory: string): Promise<void>;
}

export interface Tool {
  readonly command: string;
  /** The environment variable that may contain the path of the program. */
  readonly variable: string;
  /** What to install by hand, for the error message. */
  readonly install: string;
  /** Tried in this order. */
  readonly sources: readonly Source[];
  /** Rejects if the program does not work. By default it only has to be executable. */
  readonly check?: (path: string) => Promise<unknown>;
}

/** A tool is missing and cannot be downloaded. The message says what to do. */
export class ToolMissing extends Error {
  override readonly name = 'ToolMissing';
}

/** Resolves with the path of the program. `note` receives a line for each download and each program that does not work. */
export async function findTool(tool: Tool, note: (line: string) => void = () => {}): Promise<string> {
  const { command, variable, install, sources, check = isExecutable } = tool;
  const chosen = process.env[variable];
  if (chosen) {
    await check(chosen).catch((error: unknown) => {
      throw new ToolMissing(`${variable} is ${chosen}, which does not work: ${messageOf(error)}`);
    });
    return chosen;
  }
  const copies = sources.map(({ directory }) => join(cacheDirectory(), directory));
  for (const path of [...searchPath(), ...copies].map((directory) => join(directory, command)))
    if (await works(path, check, note)) return path;

  const failures: string[] = [];
  for (const source of sources) {
    try {
      note(`downloading ${command}: ${source.name}`);
      const copy = await cached(source.directory, async (incoming) => {
        await source.fetch(incoming);
        await check(join(incoming, command));
      });
      await check(join(copy, command)); // it may be an older copy, which is damaged
      return join(copy, command);
    } catch (error) {
      const failure = `${source.name}: ${messageOf(error)}`;
      note(`download failed: ${failure}`);
      failures.push(`  ${failure}`);
    }
  }
  throw new ToolMissing(
    [
      `${command} was not found. Install ${install} so that \`${command}\` is on PATH, or set ${variable} to its path.`,
      ...(failures.length > 0 ? ['Downloading it failed:', ...failures] : []),
    ].join('\n'),
  );
}

async function works(path: string, check: NonNullable<Tool['check']>, note: (line: string) => void) {
  try {
    await isExecutable(path);
  } catch {
    return false; // there is no such program here: the search continues
  }
  try {
    await check(path);
    return true;
  } catch (error) {
    note(`ignoring ${path}: ${messageOf(error)}`);
    return false;
  }
}

const isExecutable = (path: string): Promise<void> => access(path, constants.X_OK);

const searchPath = (): string[] =>
  (process.env.PATH ?? '').split(delimiter).filter((directory) => directory !== '');

/** The directory `name` of the cache. If it does not exist, `fill` receives an empty directory to fill. */
export async function cached(name: string, fill: (directory: string) => Promise<void>): Promise<string> {
  const cache = cacheDirectory();
  const target = join(cache, name);
  if (await exists(target)) return target;
  await mkdir(cache, { recursive: true });
  const incoming = await mkdtemp(join(cache, '.incoming-'));
  try {
    await fill(incoming);
    await rename(incoming, target);
  } catch (error) {
    await rm(incoming, { recursive: true, force: true });
    if (!(await exists(target))) throw error; // else another process was faster, and its copy is as good
  }
  return target;
}

const cacheDirectory = (): string =>
  join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'distributed-logger', 'tools');

export const exists = (path: string): Promise<boolean> =>
  access(path).then(
    () => true,
    () => false,
  );

export interface RunOptions {
  readonly cwd?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly timeoutMs?: number;
}

/** Runs a program and resolves with its stdout. The error of a failed program contains its stderr. */
export async function run(
  program: string,
  parameters: readonly string[],
  options: RunOptions = {},
): Promise<string> {
  const { stdout } = await execute(program, [...parameters], {
    cwd: options.cwd,
    env: { ...process.env, ...options.environment },
    timeout: options.timeoutMs ?? RUN_TIMEOUT_MS,
    maxBuffer: MAX_OUTPUT_BYTES,
  });
  return stdout;
}
