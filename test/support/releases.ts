// The last release, for tests that run it beside today's code. It is unpacked from test/compat/releases and built
// by its own scripts on first use. It runs with today's node_modules, where @node-rs/crc32 is only for it.
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { brotliDecompressSync } from 'node:zlib';

/** The commit of 0.12.0. scripts/pack-release.ts makes its archive. */
const COMMIT = 'a35ffadd';

/** Inside the checkout, so that its node_modules is found. */
const CACHE = fileURLToPath(new URL('../../.cache/releases', import.meta.url));
const run = promisify(execFile);

export interface Release {
  /** Its commit. */
  readonly name: string;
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

let built: Promise<string> | undefined;

export async function lastRelease(): Promise<Release> {
  built ??= build();
  const directory = await built;
  const load = (path: string) => import(pathToFileURL(join(directory, 'src', path)).href);
  return {
    name: COMMIT,
    directory,
    logger: join(directory, 'dist/logger/main.js'),
    producer: join(directory, 'dist/producer/main.js'),
    dlog: join(directory, 'dist/cli/main.js'),
    chart: join(directory, 'charts/distributed-logger'),
    import: load,
    client: () => load('client/index.ts'),
  };
}

async function build(): Promise<string> {
  const packed = await readFile(new URL(`../compat/releases/${COMMIT}.tar.br`, import.meta.url));
  const directory = join(CACHE, `${COMMIT}-${createHash('sha256').update(packed).digest('hex').slice(0, 8)}`);
  if (existsSync(directory)) return directory;
  await mkdir(CACHE, { recursive: true });
  const draft = await mkdtemp(`${directory}-`);
  try {
    const unpacking = run('tar', ['-xf', '-', '-C', draft]);
    unpacking.child.stdin?.end(brotliDecompressSync(packed));
    await unpacking;
    // The build copies files from ./node_modules.
    await symlink('../../../node_modules', join(draft, 'node_modules'));
    // `npm run build` would also bundle the client, which tests import from its sources.
    await run(process.execPath, ['scripts/build.ts'], { cwd: draft });
    await rm(join(draft, 'node_modules'));
    await rename(draft, directory);
  } catch (error) {
    await rm(draft, { recursive: true, force: true });
    // Test files run side by side, so another may have finished first.
    if (!existsSync(directory)) throw error;
  }
  return directory;
}
