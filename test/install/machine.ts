// A user's machine: an empty directory, an empty cache, and Node.js with npm.
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, mkdir, symlink } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { cached, run } from '../../src/tools/local-cluster/tools/tool.ts';

export const ROOT = join(import.meta.dirname, '../..');
const TIMEOUT_MS = 600_000;

export class Machine {
  /** The user's project, and the prefix of global installations. */
  readonly project: string;
  readonly prefix: string;
  readonly environment: Record<string, string>;

  private constructor(directory: string, node: string) {
    this.project = join(directory, 'project');
    this.prefix = join(directory, 'prefix');
    // Without what `npm run` adds, which would lead to the repository's programs.
    const path = (process.env.PATH ?? '').split(delimiter).filter((each) => !each.includes('node_modules'));
    this.environment = {
      PATH: [join(this.prefix, 'bin'), node, ...path].join(delimiter),
      XDG_CACHE_HOME: join(directory, 'cache'),
    };
  }

  /** `node` is the directory of the machine's Node.js. */
  static async make(directory: string, node = dirname(process.execPath)): Promise<Machine> {
    const machine = new Machine(directory, node);
    await mkdir(machine.project, { recursive: true });
    return machine;
  }

  /** Runs a command in the project, and resolves with its stdout. */
  async run(program: string, ...words: string[]): Promise<string> {
    const options = { cwd: this.project, env: { ...process.env, ...this.environment }, timeout: TIMEOUT_MS };
    return (await promisify(execFile)(program, words, options)).stdout;
  }
}

export const nodeDirectory = (version: string): Promise<string> =>
  cached(`machine-node-${version}`, async (cwd) => {
    const name = `node-${process.platform}-${process.arch}@${version}`;
    const archive = await run('npm', ['pack', '--silent', name], { cwd, timeoutMs: TIMEOUT_MS });
    await run('tar', ['-xzf', archive.trim(), '--strip-components=2', 'package/bin/node'], { cwd });
  });

/** Commits the files of this checkout, changed ones included, to a new repository in `directory`. */
export async function copyRepository(directory: string): Promise<void> {
  const listed = await run('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
    cwd: ROOT,
  });
  for (const file of listed.split('\0').filter((file) => file !== '' && existsSync(join(ROOT, file)))) {
    await mkdir(dirname(join(directory, file)), { recursive: true });
    await cp(join(ROOT, file), join(directory, file));
  }
  const git = (...words: string[]) => run('git', words, { cwd: directory });
  await git('init', '--quiet');
  await git('add', '--all');
  await git(
    '-c',
    'user.name=test',
    '-c',
    'user.email=test@example.com',
    'commit',
    '--quiet',
    '--message=copy',
  );
  await symlink(join(ROOT, 'node_modules'), join(directory, 'node_modules'));
}
