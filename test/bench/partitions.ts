// The throughput of a topic with many partitions against that of a topic with one. Both get the same producers and the same batches, so
// only the partitions differ. Afterwards each topic is read back.
import { LogClient, Producer } from '../../src/client/index.ts';
import { Rig } from './rig.ts';

export interface PartitionsOptions {
  readonly partitions: number;
  readonly sizeBytes: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
}

interface Rates {
  readonly appendsPerSecond: number;
  readonly readsPerSecond: number;
  /** Acknowledged records that were not read back. */
  readonly lost: number;
}

export interface PartitionsResult extends PartitionsOptions {
  readonly work: 'partitions';
  readonly one: Rates;
  readonly many: Rates;
  /** Of `appendsPerSecond`. */
  readonly ratio: number;
  readonly lost: number;
}

/** The default of Kafka's producer. */
const BATCH_BYTES = 16 * 1024;
const READ_RECORDS = 10_000;

export async function partitions(options: PartitionsOptions): Promise<PartitionsResult> {
  const one = await rates(1, options);
  const many = await rates(options.partitions, options);
  const ratio = Number((many.appendsPerSecond / one.appendsPerSecond).toFixed(2));
  return { work: 'partitions', ...options, one, many, ratio, lost: one.lost + many.lost };
}

async function rates(count: number, options: PartitionsOptions): Promise<Rates> {
  const { sizeBytes, seconds, warmupSeconds } = options;
  await using rig = await Rig.start({});
  const reach = { ...(await rig.clientOptions()), topic: 'measured' };
  await using client = new LogClient(reach);
  await client.createTopic(reach.topic, { partitions: count });
  const batch = Array(Math.ceil(BATCH_BYTES / sizeBytes)).fill(Buffer.alloc(sizeBytes, '.'));
  const producers = Array.from(
    { length: options.partitions },
    (_, at) => new Producer({ ...reach, partition: at % count }),
  );
  let records = 0;
  const append = async (forSeconds: number): Promise<number> => {
    const [before, startMs] = [records, performance.now()];
    const sending = producers.map(async (producer) => {
      while (performance.now() < startMs + 1000 * forSeconds) {
        await producer.send(batch);
        records += batch.length;
      }
    });
    await Promise.all(sending);
    return perSecond(records - before, startMs);
  };
  await append(warmupSeconds);
  const appendsPerSecond = await append(seconds);
  await Promise.all(producers.map((producer) => producer.close()));

  const startMs = performance.now();
  let read = 0;
  for (const { partition, commit } of (await client.topic(reach.topic)).partitions ?? [])
    for (let offset = 0; offset < commit;) {
      const page = await client.read({ partition, offset, limit: READ_RECORDS });
      read += page.records.length;
      offset = page.next;
    }
  return { appendsPerSecond, readsPerSecond: perSecond(read, startMs), lost: records - read };
}

const perSecond = (records: number, sinceMs: number): number =>
  Math.round((1000 * records) / (performance.now() - sinceMs));
