// The works that NATS JetStream can do in place of the loggers. It gets its best case: under load the client is connected to the
// stream's leader, and in a failover it retries far sooner than by default.
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { buildGo } from '../../../scripts/tools/index.ts';
import { guardChild } from '../../../src/tools/local-cluster/child.ts';
import { FAILOVER_RECORD_BYTES, type FailoverOptions, type Gaps, gapsOf, strike } from '../gaps.ts';
import { type Quantiles, quantiles, round } from '../numbers.ts';
import { measured, type Usage } from '../usage.ts';
import { NatsCluster, type NatsServer, natsClient, STREAM } from './cluster.ts';

export interface NatsLoad {
  readonly sizeBytes: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
}

export interface NatsLoadResult extends Quantiles {
  readonly sizeBytes: number;
  readonly ratePerSecond: number;
  readonly megabytesPerSecond: number;
  readonly usage: Usage;
}

interface Sender extends AsyncDisposable {
  readonly pid?: number | undefined;
  /** Resolves with the milliseconds that each record took. */
  send(seconds: number): Promise<number[]>;
}

type Connect = (leader: NatsServer, sizeBytes: number) => Promise<Sender>;

/** A leader that has died never answers, so the client's default of 5 s could be most of a gap. */
const ATTEMPT = { timeout: 25 };
const RETRY_MS = 5;

export const nodeClient =
  (inFlight: number): Connect =>
  async (leader, sizeBytes) => {
    const client = await natsClient([leader]);
    const value = Buffer.alloc(sizeBytes, '.');
    const send = async (seconds: number): Promise<number[]> => {
      const tookMs: number[] = [];
      const endMs = performance.now() + seconds * 1000;
      const oneByOne = async (): Promise<void> => {
        for (let sentMs = performance.now(); sentMs < endMs; sentMs = performance.now()) {
          await client.publish(value);
          tookMs.push(performance.now() - sentMs);
        }
      };
      await Promise.all(Array.from({ length: inFlight }, oneByOne));
      return tookMs;
    };
    return { ...client, send };
  };

/** For throughput, where the client for Node uses a whole core and is the limit. */
export const goClient: Connect = async ({ address }, sizeBytes) => {
  const directory = await buildGo(fileURLToPath(new URL('.', import.meta.url)), ['flood']);
  const child = spawn(`${directory}/flood`, [address, STREAM, String(sizeBytes)], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  guardChild(child);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    pid: child.pid,
    async send(seconds) {
      child.stdin.write(`${seconds}\n`);
      const { done, value } = await lines.next();
      if (done) throw new Error("NATS's client for Go has ended");
      return JSON.parse(value);
    },
    [Symbol.asyncDispose]: async () => void child.kill(),
  };
};

export async function natsLoad(connect: Connect, load: NatsLoad): Promise<NatsLoadResult> {
  const { sizeBytes, seconds, warmupSeconds } = load;
  await using cluster = new NatsCluster();
  await using sender = await connect(await cluster.start(), sizeBytes);
  await sender.send(warmupSeconds);
  const { result: tookMs, usage } = await measured(cluster.pids, () => sender.send(seconds), sender.pid);
  const ratePerSecond = tookMs.length / usage.seconds;
  return {
    sizeBytes,
    ratePerSecond: Math.round(ratePerSecond),
    megabytesPerSecond: round((ratePerSecond * sizeBytes) / 1e6, 2),
    ...quantiles(tookMs),
    usage,
  };
}

export async function natsFailover(options: FailoverOptions): Promise<Gaps> {
  await using cluster = new NatsCluster();
  await cluster.start();
  await using client = await natsClient(cluster.servers);
  const value = Buffer.alloc(FAILOVER_RECORD_BYTES, '.');
  const acksMs: number[] = [];
  let isOver = false;
  const sending = (async () => {
    while (!isOver)
      await client.publish(value, ATTEMPT).then(
        () => {
          acksMs.push(performance.now());
          return sleep(options.pauseMs);
        },
        () => sleep(RETRY_MS),
      );
  })();
  try {
    return await gapsOf(options, async () => {
      const leader = await cluster.leader();
      const gapMs = await strike(acksMs, () => leader.kill(options.signal));
      leader.start();
      return gapMs;
    });
  } finally {
    isOver = true;
    await sending;
  }
}
