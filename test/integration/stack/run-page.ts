// Runs the shell blocks of a page, one after the other, against a real `npm start`, as a reader would enter them. Only
// /tmp and the ports differ, since they may be in use: all ports of this machine are moved by the same distance.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { busyPorts, layoutOf } from '../../../src/tools/local-cluster/layout.ts';
import { freePorts, reserve } from '../../../src/tools/local-cluster/ports.ts';
import { type Owner, StackProcess } from './stack-process.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
/** What commands on the pages use. */
const LINKED = ['bin', 'docs', 'node_modules', 'package.json', 'scripts', 'src'];
const SHELL_BLOCK = /^( *)```sh\n([\s\S]*?)^ *```$/gm;
/** Blocks that need a cluster, or whose work this file or the test of the client's package does. The edit of printer.ts is for Skaffold. */
const SKIPPED =
  /\b(npm ci|npm start|npm pack|kind \w+ cluster|kubectl|kube|helm|skaffold|printer\.ts|docker|consul acl)\b/;
/** Such a program runs until the reader ends it. The next block is for another terminal. */
const SERVER = /\bdlog serve\b/;
const BLOCK_TIMEOUT_MS = 300_000;
const USUAL_PORT = 8081;
/** For a logger that the reader starts. */
const READER_PORTS = { api: 8080, peer: 9090 };
/** Other tests may have reserved a fifth of all ports, and a stack needs a dozen at fixed distances. */
const PORT_ATTEMPTS = 500;
/** Pages read the first records. */
const LAST_OFFSET_READ = 5;

/** Resolves with the output of each block. Rejects if a command fails. */
export async function runPage(page: string, { demo = false } = {}): Promise<string[]> {
  const ends: (() => Promise<unknown>)[] = [];
  const owner: Owner = { after: (end) => void ends.push(end) };
  try {
    const directory = await checkout(owner);
    const distance = (await basePort()) - USUAL_PORT;
    const moved = (port: number | string): string => String(Number(port) + distance);
    const data = join(directory, 'data');
    const flags = ['--base-port', moved(USUAL_PORT), '--data', data, ...(demo ? ['--demo'] : [])];
    const stack = new StackProcess(owner, flags);
    await stack.event('record', ({ offset }) => offset >= LAST_OFFSET_READ);
    if (demo) await stack.event('note', ({ message }) => message.startsWith('the demo logs are stored'));

    const environment = {
      PATH: `${directory}:${process.env.PATH}`,
      CURL_HOME: directory,
      DLOG_URL: `http://127.0.0.1:${moved(USUAL_PORT)}`,
      DLOG_API_PORT: moved(READER_PORTS.api),
      DLOG_PEER_PORT: moved(READER_PORTS.peer),
      DLOG_CONSUL_URLS: `http://127.0.0.1:${moved(8500)}`,
    };
    const outputs: string[] = [];
    for (const block of shellBlocks(await readFile(join(ROOT, page), 'utf8'))) {
      const commands = block
        .replaceAll(' /tmp/', ` ${directory}/`)
        .replaceAll(/(127\.0\.0\.1|localhost):(\d+)/g, (_, host, port) => `${host}:${moved(port)}`);
      const shell = startShell(owner, commands, directory, environment);
      if (!SERVER.test(commands)) outputs.push(await shell);
    }
    return outputs;
  } finally {
    for (const end of ends.reverse()) await end();
  }
}

const shellBlocks = (text: string): string[] =>
  [...text.matchAll(SHELL_BLOCK)]
    .map(([, indent = '', block = '']) => block.replaceAll(new RegExp(`^${indent}`, 'gm'), ''))
    .filter((block) => !SKIPPED.test(block));

/** A directory that looks like the repository, in which commands may create files. */
export async function checkout(owner: Owner): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-page-'));
  owner.after(() => rm(directory, { recursive: true, force: true }));
  for (const name of LINKED) await symlink(join(ROOT, name), join(directory, name));
  // The guides assume an installed dlog.
  await symlink(join(ROOT, 'bin/dlog.js'), join(directory, 'dlog'));
  // Without this, curl succeeds whatever the status of the answer is.
  await writeFile(join(directory, '.curlrc'), 'silent\nshow-error\nfail-with-body\n');
  return directory;
}

/** A base port for `npm start` whose other ports are free and reserved too. */
async function basePort(): Promise<number> {
  for (let attempt = 0; attempt < PORT_ATTEMPTS; attempt += 1) {
    const [port = 0] = await freePorts(1);
    const flags = { nodes: 3, basePort: port, rate: 1, data: null, consul: null };
    const layout = await layoutOf(flags);
    const others = [
      ...layout.loggers.flatMap(({ apiPort, peerPort, kafkaPort }) => [apiPort, peerPort, kafkaPort]),
      ...[layout.producerPort, layout.consulPort as number],
      ...Object.values(READER_PORTS).map((usual) => usual + port - USUAL_PORT),
    ].filter((other) => other !== port);
    let isReserved = true;
    for (const other of others) isReserved &&= await reserve(other);
    if (isReserved && (await busyPorts(layout, flags)).length === 0) return port;
  }
  throw new Error('found no free ports for npm start');
}

/** Resolves with the output when the commands have succeeded, or when the owner ends them. */
export async function startShell(
  owner: Owner,
  commands: string,
  cwd: string,
  environment: Readonly<Record<string, string>>,
): Promise<string> {
  const shell = spawn('bash', ['-e', '-o', 'pipefail', '-c', commands], {
    cwd,
    env: { ...process.env, ...environment },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  let output = '';
  for (const stream of [shell.stdout, shell.stderr])
    stream.setEncoding('utf8').on('data', (text) => {
      output += text;
    });
  const closed = once(shell, 'close');
  let isEnded = false;
  const end = (): void => {
    isEnded = true;
    if (shell.exitCode === null && shell.signalCode === null) process.kill(-(shell.pid as number), 'SIGKILL');
  };
  owner.after(async () => {
    end();
    await closed;
  });
  const timer = setTimeout(() => shell.kill(), BLOCK_TIMEOUT_MS);
  const [code] = await closed;
  clearTimeout(timer);
  assert.ok(code === 0 || isEnded, `these commands failed:\n${commands}\n${output}`);
  return output;
}
