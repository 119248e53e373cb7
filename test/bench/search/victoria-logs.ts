// Runs VictoriaLogs, and measures its ingest.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { processorSeconds, untilQuiet } from '../usage.ts';
import { diskBytesOf, textAt } from './work.ts';

const START_TRIES = 300;

async function freeAddress(): Promise<string> {
  await using server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

interface Ingested {
  readonly ingestSeconds: number;
  readonly ingestProcessorSeconds: number;
  readonly diskBytes: number;
}

export interface Peer extends AsyncDisposable {
  readonly url: string;
  readonly pid: number;
  /** Runs `send`, and waits until the lines are on disk and merged. */
  ingest(send: () => Promise<void>): Promise<Ingested>;
}

export async function startVictoriaLogs(program: string, directory: string): Promise<Peer> {
  const address = await freeAddress();
  const url = `http://${address}`;
  const flags = [
    `-httpListenAddr=${address}`,
    `-storageDataPath=${directory}`,
    '-retentionPeriod=100y',
    '-futureRetention=100y',
    '-loggerLevel=ERROR',
  ];
  const child = spawn(program, flags, { stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(child, 'exit');
  const pid = child.pid as number;
  const isUp = async (): Promise<boolean> => (await textAt(`${url}/health`).catch(() => null)) !== null;
  for (let tries = 0; tries < START_TRIES && !(await isUp()); tries += 1) await sleep(100);
  return {
    url,
    pid,
    async ingest(send) {
      const fromMs = performance.now();
      await send();
      await textAt(`${url}/internal/force_flush`);
      const ingestSeconds = (performance.now() - fromMs) / 1000;
      // It writes its last parts to disk after some seconds, and then merges them.
      await sleep(10_000);
      await untilQuiet([pid]);
      return {
        ingestSeconds,
        ingestProcessorSeconds: processorSeconds(pid),
        diskBytes: diskBytesOf(directory),
      };
    },
    async [Symbol.asyncDispose]() {
      child.kill();
      await exited;
    },
  };
}
