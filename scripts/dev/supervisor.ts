// `node scripts/dev/supervisor.ts PROGRAM…`: the entrypoint of the image's stage `dev`. It fetches the sources from DEV_SOURCES_URL before
// it starts the program, and restarts the program when they change. Until the program listens, it holds its port, to show errors and to
// pass the liveness probe: Kubernetes would restart the container with growing pauses, in which Skaffold's sync fails.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { basename, dirname } from 'node:path';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { fetchSources, writeSources } from './sources.ts';

const SOURCES = fileURLToPath(new URL('../../src', import.meta.url));
const TAKE_PORT = import.meta.resolve('./take-port.ts');
const POLL_MS = 300;
/** An edit may have broken the program's orderly stop. */
const STOP_TIMEOUT_MS = 10_000;
/** A program may also end for reasons outside its sources. */
const RETRY_MS = 15_000;
const ERROR_MAX_CHARACTERS = 8192;

const { DEV_SOURCES_URL, DLOG_API_PORT = '8080', DLOG_PRODUCER_PORT = '8081' } = process.env;
const command = process.argv.slice(2);
const COLLECTOR_PORT = '8888';
/** The programs that run until they are stopped, by their folders in `dist`. */
const PORTS: Readonly<Record<string, string>> = {
  logger: DLOG_API_PORT,
  producer: DLOG_PRODUCER_PORT,
  collector: COLLECTOR_PORT,
  events: COLLECTOR_PORT,
};
const port = PORTS[basename(dirname(command[0] ?? ''))];

class Program {
  #child: ChildProcess | null = null;
  /** The end of its stderr, if it has ended since the last edit without listening again. */
  #failure: string | null = null;
  #retry: NodeJS.Timeout | undefined;
  readonly #server = createServer(({ url }, response) => {
    if (url === '/livez') response.end();
    // The gateway repeats a request after this error.
    else if (this.#failure === null) response.writeHead(503, { 'dlog-error': 'no-leader' }).end();
    else response.writeHead(503, { 'content-type': 'text/plain; charset=utf-8' }).end(this.#failure);
  });

  holdPort(): void {
    if (!this.#server.listening) this.#server.listen(Number(port));
  }

  start(): void {
    this.holdPort();
    const child = spawn(process.execPath, ['--import', TAKE_PORT, ...command], {
      stdio: ['ignore', 'inherit', 'pipe', 'pipe'],
      env: { ...process.env, DEV_PORT: port },
    });
    this.#child = child;
    const portRequests = child.stdio[3] as Duplex;
    // The program may end before it reads the answer.
    portRequests.on('error', () => {});
    portRequests.on('data', () => {
      this.#server.close().closeAllConnections();
      this.#failure = null;
      portRequests.write('!');
    });
    let errorText = '';
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      process.stderr.write(text);
      errorText = (errorText + text).slice(-ERROR_MAX_CHARACTERS);
    });
    child.once('close', (code, signal) => {
      if (this.#child !== child) return;
      this.#child = null;
      const ending = `${command[0]} ended with ${signal ?? code}`;
      say(`${ending}; it starts again after an edit, or in ${RETRY_MS / 1000} s`);
      this.#failure = `${ending}:\n${errorText}`;
      this.holdPort();
      this.#retry = setTimeout(() => this.start(), RETRY_MS);
    });
  }

  /** Without a timeout, Kubernetes' grace period bounds the wait. */
  async stop(timeoutMs?: number): Promise<void> {
    clearTimeout(this.#retry);
    this.#failure = null;
    const child = this.#child;
    if (child === null) return;
    this.#child = null;
    // After SIGTERM, a collector goes on until its pod is being deleted, which an edit does not cause.
    child.kill(timeoutMs === undefined ? 'SIGTERM' : 'SIGINT');
    const timer = timeoutMs === undefined ? undefined : setTimeout(() => child.kill('SIGKILL'), timeoutMs);
    await once(child, 'close');
    clearTimeout(timer);
  }
}

const say = (text: string): void => console.error(`dev: ${text}`);

async function supervise(url: string): Promise<never> {
  const program = new Program();
  program.holdPort();
  const ending = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => ending.abort());
  let etag = '';
  let wasReached = true;
  while (!ending.signal.aborted) {
    try {
      const sources = await fetchSources(url, etag, ending.signal);
      wasReached = true;
      if (sources !== null) {
        const changed = writeSources(SOURCES, sources.files);
        if (changed.length > 0) say(`starting with the edits of ${changed.join(', ')}`);
        if (changed.length > 0 || etag === '') {
          await program.stop(STOP_TIMEOUT_MS);
          if (!ending.signal.aborted) program.start();
        }
        etag = sources.etag;
      }
    } catch (error) {
      if (wasReached && !ending.signal.aborted) say(`waiting for the sources at ${url}: ${error}`);
      wasReached = false;
    }
    await sleep(POLL_MS);
  }
  await program.stop();
  process.exit();
}

if (DEV_SOURCES_URL !== undefined && port !== undefined) await supervise(DEV_SOURCES_URL);
// Other programs, such as the export and the chart's scripts, replace this process and run once.
const sources = DEV_SOURCES_URL && (await fetchSources(DEV_SOURCES_URL, '', new AbortController().signal));
if (sources) writeSources(SOURCES, sources.files);
process.execve?.(process.execPath, [process.execPath, ...command], process.env);
