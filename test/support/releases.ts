// The released versions, for tests that run them beside today's code. Each is unpacked from test/compat/releases and built
// by its own scripts on first use. It runs with today's node_modules.
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { brotliDecompressSync } from 'node:zlib';

/** Oldest first; docs/how-to/upgrade.md has their names. To add one, run scripts/pack-release.ts. */
export const RELEASES = [
  'f669eaa',
  'f2165e4',
  '052873f1',
  'd274a71d',
  '1925b556',
  '5fe409c4',
  'd237e23e',
  '42ef1807',
  'ad96d2f7',
  'ba114533',
  'b6a11135',
] as const;
export type ReleaseName = (typeof RELEASES)[number];

/** Inside the checkout, so that its node_modules is found. */
const CACHE = fileURLToPath(new URL('../../.cache/releases', import.meta.url));
const run = promisify(execFile);

export interface Release {
  readonly name: ReleaseName;
  /** Has src/, dist/, charts/, package.json and the Dockerfile. */
  readonly directory: string;
  /** The logger's main file, for `LoggerProcess.start` and the option `main` of `Loggers`. */
  readonly logger: string;
  readonly producer: string;
  /** dlog's main file. */
  readonly dlog: string;
  /** The chart's directory. */
  readonly chart: string;
  /** Imports a source file, such as `log/index.ts`. */
  // biome-ignore lint/suspicious/noExplicitAny: the compiler does not see the code of a release.
  import(path: string): Promise<any>;
  /** Imports the client: `Producer`, `LogClient` and the rest. */
  client(): ReturnType<Release['import']>;
}

const built = new Map<ReleaseName, Promise<string>>();

export const lastRelease = (): Promise<Release> => release('b6a11135');

export async function release(name: ReleaseName): Promise<Release> {
  if (!built.has(name)) built.set(name, build(name));
  const directory = await (built.get(name) as Promise<string>);
  const load = (path: string) => import(pathToFileURL(join(directory, 'src', path)).href);
  return {
    name,
    directory,
    logger: join(directory, 'dist/logger/main.js'),
    producer: join(directory, 'dist/producer/main.js'),
    dlog: join(directory, 'dist/cli/main.js'),
    chart: join(directory, 'charts/distributed-logger'),
    import: load,
    client: () => load('client/index.ts'),
  };
}

async function build(name: ReleaseName): Promise<string> {
  const packed = await readFile(new URL(`../compat/releases/${name}.tar.br`, import.meta.url));
  const directory = join(CACHE, `${name}-${createHash('sha256').update(packed).digest('hex').slice(0, 8)}`);
  if (existsSync(directory)) return directory;
  await mkdir(CACHE, { recursive: true });
  const draft = await mkdtemp(`${directory}-`);
  try {
    const unpacking = run('tar', ['-xf', '-', '-C', draft]);
    unpacking.child.stdin?.end(brotliDecompressSync(packed));
    await unpacking;
    // The build copies files from ./node_modules.
    await symlink('../../../node_modules', join(draft, 'node_modules'));
    // Where there is this script, `npm run build` may also bundle the client, which tests import from its sources.
    if (existsSync(join(draft, 'scripts/build.ts')))
      await run(process.execPath, ['scripts/build.ts'], { cwd: draft });
    else await run('npm', ['run', 'build'], { cwd: draft });
    await rm(join(draft, 'node_modules'));
    await rename(draft, directory);
  } catch (error) {
    await rm(draft, { recursive: true, force: true });
    // Test files run side by side, so another may have finished first.
    if (!existsSync(directory)) throw error;
  }
  return directory;
}
