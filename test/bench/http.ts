// Many HTTP clients that send one record per request and wait for each response, without batching. They use
// plain sockets to leave as much CPU as possible to the loggers.
import { randomBytes } from 'node:crypto';
import { Acknowledged, type Checked, Payload, readBack } from '../../src/tools/load/index.ts';
import { Caller } from './caller.ts';
import { type Quantiles, quantiles, round } from './numbers.ts';
import { Rig } from './rig.ts';
import { measured, type Usage } from './usage.ts';

export interface HttpOptions {
  readonly sizeBytes: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
  readonly members: number;
  readonly clients: number;
}

export interface HttpResult extends Quantiles {
  readonly work: 'http';
  readonly sizeBytes: number;
  readonly members: number;
  readonly clients: number;
  readonly ratePerSecond: number;
  readonly megabytesPerSecond: number;
  readonly usage: Usage;
  readonly readBack: Checked;
}

const READ_PAGE_MS = 30_000;

export async function http(options: HttpOptions): Promise<HttpResult> {
  const { sizeBytes, seconds, warmupSeconds, members, clients } = options;
  await using rig = await Rig.start({ members });
  const { api } = await rig.leader();
  const run = randomBytes(4).toString('hex');
  const crowd = Array.from({ length: clients }, (_, index) => ({
    caller: new Caller(api),
    payload: new Payload(run, index, sizeBytes),
    acknowledged: new Acknowledged(),
  }));
  await appendAll(crowd, warmupSeconds);
  const { result, usage } = await measured(rig.pids, () => appendAll(crowd, seconds));
  for (const { caller } of crowd) caller.end();
  const client = await rig.followerClient();
  const checked = await readBack(
    client,
    crowd.map(({ acknowledged }) => acknowledged),
    { run, sizeBytes, signal: () => AbortSignal.timeout(READ_PAGE_MS) },
  );
  await client.close();
  const ratePerSecond = result.length / usage.seconds;
  return {
    work: 'http',
    sizeBytes,
    members,
    clients,
    ratePerSecond: Math.round(ratePerSecond),
    megabytesPerSecond: round((ratePerSecond * sizeBytes) / 1e6, 2),
    ...quantiles(result),
    usage,
    readBack: checked,
  };
}

interface Client {
  readonly caller: Caller;
  readonly payload: Payload;
  readonly acknowledged: Acknowledged;
}

async function appendAll(crowd: readonly Client[], seconds: number): Promise<number[]> {
  const tookMs: number[] = [];
  const endMs = performance.now() + seconds * 1000;
  await Promise.all(
    crowd.map(async ({ caller, payload, acknowledged }) => {
      for (let nowMs = performance.now(); nowMs < endMs;) {
        const { status, text } = await caller.post(payload.next());
        if (status !== 200) throw new Error(text);
        const afterMs = performance.now();
        tookMs.push(afterMs - nowMs);
        acknowledged.add(Number(/"offset":(\d+)/.exec(text)?.[1]));
        nowMs = afterMs;
      }
    }),
  );
  return tookMs;
}
