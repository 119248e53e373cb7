// A copy of the project, in which a test edits files and runs the documented commands as a user does. Docker, kind and Skaffold come from
// PATH. With LAB, Skaffold is `LAB skaffold`, and the command `engine` beside LAB provides Docker and stand-ins for public images.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { run } from './cluster.ts';
import { dockerfile } from './dockerfile.ts';
import { eventually } from './eventually.ts';
import { imageOf } from './kube-images.ts';

const BUILD_MS = 900_000;
const SHOWN_CHARACTERS = 12_000;
const { LAB } = process.env;

/** Returns the command, after checking that the file gives it to users. */
export async function documented(file: string, command: string): Promise<string> {
  const lines = (await readFile(file, 'utf8')).split('\n').map((line) => line.replace(/ +# .*/, ''));
  assert.ok(lines.includes(command), `${file} has the command ${command}`);
  return command;
}

/** A command in a terminal. */
export class Command {
  /** Both of its streams. */
  output = '';
  /** Its exit code, or the signal that ended it. */
  readonly ended: Promise<number | string>;
  isRunning = true;
  readonly #pid: number;

  constructor(words: string[], cwd: string, env: NodeJS.ProcessEnv) {
    const [program, ...args] = words;
    const child = spawn(program, args, { cwd, env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text) => (this.output += text));
    this.#pid = child.pid;
    this.ended = once(child, 'close').then(([code, signal]) => {
      this.isRunning = false;
      return code ?? signal;
    });
  }

  get lastOutput(): string {
    return this.output.slice(-SHOWN_CHARACTERS);
  }

  /** Waits for a match in the output after its first `from` characters. */
  prints(pattern: RegExp, { from = 0, deadlineMs = BUILD_MS } = {}): Promise<RegExpExecArray> {
    const find = () => {
      const found = pattern.exec(this.output.slice(from));
      assert.ok(found || this.isRunning, `it ended before it printed ${pattern}:\n${this.lastOutput}`);
      return found;
    };
    return eventually(`it prints ${pattern}`, find, deadlineMs);
  }

  /** Like a terminal, it signals the whole process group. */
  pressCtrlC(): Promise<number | string> {
    if (this.isRunning) process.kill(-this.#pid, 'SIGINT');
    return this.ended;
  }
}

export class UserProject implements AsyncDisposable {
  readonly #directory: string;
  readonly #environment = terminalEnvironment();
  readonly #commands: Command[] = [];

  private constructor(directory: string) {
    this.#directory = directory;
  }

  static async copy(): Promise<UserProject> {
    // Compose names its containers and volumes after the folder, so those of the checkout stay untouched.
    const directory = join(
      await mkdtemp(join(tmpdir(), 'distributed-logger-user-')),
      'distributed-logger-test',
    );
    const files = await run('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard']);
    for (const file of files.split('\0').filter(existsSync)) await cp(file, join(directory, file));
    const project = new UserProject(directory);
    Object.assign(project.#environment, await withDocker(project.#environment));
    return project;
  }

  /** Ends the commands that still run. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#commands.map((command) => command.pressCtrlC()));
    await rm(dirname(this.#directory), { recursive: true });
  }

  start(line: string): Command {
    const words = line.split(' ');
    if (LAB && words[0] === 'skaffold') words.unshift(LAB);
    const command = new Command(words, this.#directory, this.#environment);
    this.#commands.push(command);
    return command;
  }

  /** Resolves with the output of a command that succeeds. */
  async run(line: string): Promise<string> {
    const command = this.start(line);
    assert.equal(await command.ended, 0, `${line}:\n${command.lastOutput}`);
    return command.output;
  }

  /** Runs lines of a page in Bash. The folder has no node_modules, so `dlog` is the one of this checkout. */
  async shell(lines: string): Promise<string> {
    const script = `dlog() { '${process.execPath}' '${resolve('bin/dlog.js')}' "$@"; }\n${lines}`;
    const command = new Command(['bash', '-ec', script], this.#directory, this.#environment);
    this.#commands.push(command);
    assert.equal(await command.ended, 0, `${lines}:\n${command.lastOutput}`);
    return command.output;
  }

  /** From now on, commands change only a copy of the kubeconfig. */
  async copyKubeconfig(): Promise<void> {
    const path = join(dirname(this.#directory), 'kubeconfig');
    await writeFile(path, await run('kubectl', ['config', 'view', '--flatten', '--minify']), { mode: 0o600 });
    this.#environment.KUBECONFIG = path;
  }

  async edit(path: string, change: (text: string) => string): Promise<void> {
    const file = join(this.#directory, path);
    const before = await readFile(file, 'utf8');
    assert.notEqual(change(before), before, `the edit changes ${path}`);
    await writeFile(file, change(before));
  }
}

/** With LAB, starts its engine. Returns the variables that lead a command with this environment to Docker. */
export async function withDocker(env: NodeJS.ProcessEnv): Promise<NodeJS.ProcessEnv> {
  if (!LAB) return {};
  const engine = async (...words: string[]): Promise<string> => {
    const command = new Command([join(dirname(LAB), 'engine'), ...words], '.', env);
    assert.equal(await command.ended, 0, command.lastOutput);
    return command.output;
  };
  const [, DOCKER_HOST, programs] = /DOCKER_HOST=(\S+) PATH=([^:]+):/.exec(await engine('up'));
  await engine('node-image', /^FROM (node\S+)/m.exec(dockerfile)[1]);
  await engine('consul-image', await imageOf('consul'));
  return { DOCKER_HOST, PATH: `${programs}:${env.PATH}` };
}

/** Without the variables and programs that `npm run` adds. They would get into the lab's builds. */
export function terminalEnvironment(): NodeJS.ProcessEnv {
  const variables = Object.entries(process.env).filter(([name]) => !/^npm_(?!config_registry)/.test(name));
  const folders = process.env.PATH.split(':').filter((folder) => !folder.endsWith('node_modules/.bin'));
  return { ...Object.fromEntries(variables), PATH: folders.join(':') };
}
