// Measures the time from `send` to the acknowledgement of a record, either with one record in flight or at a
// fixed rate. At a fixed rate, the time counts from when the record was due. Otherwise a stall would be
// hidden by the records that were not sent during it.
import { Producer } from '../../src/client/index.ts';
import { type Checked, type Load, LoadGenerator } from '../../src/tools/load/index.ts';
import { type Quantiles, quantiles } from './numbers.ts';
import { Rig } from './rig.ts';
import { measured, type Usage } from './usage.ts';

export interface LatencyOptions {
  readonly sizeBytes: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
  readonly members: number;
  /** Records per second. Null sends each record after the previous acknowledgement. */
  readonly ratePerSecond: number | null;
}

export interface LatencyResult extends Quantiles {
  readonly work: 'latency' | 'rate';
  readonly sizeBytes: number;
  readonly members: number;
  readonly warmupSeconds: number;
  readonly ratePerSecond: number;
  readonly usage: Usage;
  readonly readBack: Checked;
}

export async function latency(options: LatencyOptions): Promise<LatencyResult> {
  const { sizeBytes, seconds, warmupSeconds, members, ratePerSecond } = options;
  await using rig = await Rig.start({ members });
  const producer = new Producer(await rig.clientOptions());
  const tookMs: number[] = [];
  const generator = new LoadGenerator({
    producers: [producer],
    sizeBytes,
    onAcknowledged: (_, fromMs) => tookMs.push(performance.now() - fromMs),
  });
  const load: Omit<Load, 'seconds'> = ratePerSecond === null ? { pauseMs: 0 } : { ratePerSecond };
  await generator.send({ ...load, seconds: warmupSeconds });
  tookMs.length = 0;
  const { usage } = await measured(rig.pids, () => generator.send({ ...load, seconds }));
  await producer.close();
  return {
    work: ratePerSecond === null ? 'latency' : 'rate',
    sizeBytes,
    members,
    warmupSeconds,
    ratePerSecond: Math.round(tookMs.length / usage.seconds),
    ...quantiles(tookMs),
    usage,
    readBack: await rig.readBack(generator),
  };
}
