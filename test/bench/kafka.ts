// Runs Kafka's own performance tools, and kcat, against the loggers and against Kafka in turn, with the same settings.
import { findKcat, run } from '../../scripts/tools/index.ts';
import { tool } from '../kafka/tool.ts';
import { eventually } from '../support/eventually.ts';
import { KafkaBrokers } from './kafka-brokers.ts';
import { median, round } from './numbers.ts';
import { Rig } from './rig.ts';
import { measured, type Usage, untilQuiet } from './usage.ts';

/** Medians over the runs. */
interface Figure {
  readonly ratePerSecond: number;
  readonly cores: Usage['cores'];
}

export interface KafkaResult {
  readonly work: 'kafka';
  readonly runs: number;
  readonly rows: readonly {
    readonly name: string;
    readonly own: Figure;
    readonly peer: Figure;
    readonly ratio: number;
  }[];
}

type Cluster = Pick<Rig, 'brokers' | 'pids'>;
/** Resolves with records per second. */
type Workload = (cluster: Cluster) => Promise<number>;

const TOPIC = 'bench';
/** Keeps the gigabyte that the consumer reads. */
const RETENTION_BYTES = 1200 * 1024 * 1024;
const LARGE_BATCHES = ['batch.size=262144', 'linger.ms=5'];
const CONSUMED_RECORDS = 1_000_000;
const KCAT_RECORDS = 300_000;

const onTopic = ({ brokers }: Cluster): string[] => ['--bootstrap-server', brokers.join(), '--topic', TOPIC];

/** The first third of the records warms up the client's JVM, and is not counted. */
const producing =
  (records: number, sizeBytes: number, settings: readonly string[]): Workload =>
  async (cluster) => {
    const load = `--num-records ${records} --warmup-records ${records / 3} --record-size ${sizeBytes} --throughput -1`;
    const printed = await tool('ProducerPerformance', [
      ...onTopic(cluster),
      ...load.split(' '),
      '--command-property',
      'acks=all',
      ...settings,
    ]);
    const rate = /steady state records sent, ([\d.]+) records/.exec(printed)?.[1];
    if (rate === undefined) throw new Error(`ProducerPerformance printed no result: ${printed}`);
    return Number(rate);
  };

/** The time for joining the group is not counted. */
const consuming: Workload = async (cluster) => {
  const printed = await tool('ConsumerPerformance', [
    ...onTopic(cluster),
    '--num-records',
    String(CONSUMED_RECORDS),
  ]);
  const [, , , , records, ...rest] = printed.trimEnd().split('\n').at(-1)?.split(', ') ?? [];
  if (!(Number(records) >= CONSUMED_RECORDS)) throw new Error(`ConsumerPerformance ended early: ${printed}`);
  return Number(rest.at(-1));
};

const kcat: Workload = async ({ brokers }) => {
  const script = `yes ${'x'.repeat(1024)} | head -n ${KCAT_RECORDS} | "$0" -P -b ${brokers.join()} -t ${TOPIC}`;
  const program = await findKcat();
  const startMs = performance.now();
  await run('sh', ['-c', script, program]);
  return (KCAT_RECORDS * 1000) / (performance.now() - startMs);
};

interface NamedWorkload {
  readonly name: string;
  readonly run: Workload;
}

/** By their names in `--only`. The consumer is first: it reads the records of 1 KiB that warmed up the clusters. */
export const KAFKA_WORKLOADS: Readonly<Record<string, NamedWorkload>> = {
  consumer: { name: 'ConsumerPerformance, 1 GB', run: consuming },
  'producer-1024': { name: 'ProducerPerformance, 1 KiB', run: producing(510_000, 1024, LARGE_BATCHES) },
  'producer-100': { name: 'ProducerPerformance, 100 B', run: producing(3_000_000, 100, LARGE_BATCHES) },
  'producer-defaults': { name: 'ProducerPerformance, 1 KiB, defaults', run: producing(120_000, 1024, []) },
  kcat: { name: 'kcat, 1 KiB, defaults', run: kcat },
};

interface KafkaOptions {
  readonly runs: number;
  readonly workloads: readonly NamedWorkload[];
}

export async function kafka({ runs, workloads }: KafkaOptions): Promise<KafkaResult> {
  await using rig = await Rig.start({
    kafka: true,
    environment: { DLOG_RETENTION_BYTES: String(RETENTION_BYTES) },
  });
  await using brokers = new KafkaBrokers();
  await brokers.start(RETENTION_BYTES);
  await eventually('all brokers have joined', async () => {
    // The tool fails while no broker listens.
    const printed = await tool('BrokerApiVersionsCommand', [
      '--bootstrap-server',
      brokers.brokers.join(),
    ]).catch(() => '');
    return printed.match(/isFenced: false/g)?.length === brokers.brokers.length;
  });
  for (const cluster of [rig, brokers]) {
    await tool('TopicCommand', [...onTopic(cluster), '--create', '--replication-factor', '3']);
    // In two runs, because a single one could exceed the tool's time limit on a slow machine.
    for (let half = 0; half < 2; half += 1) await producing(510_000, 1024, LARGE_BATCHES)(cluster);
  }
  const rows = [];
  for (const { name, run: workload } of workloads) {
    const [ours, theirs]: [Run[], Run[]] = [[], []];
    for (let done = 0; done < runs; done += 1) {
      await untilQuiet(brokers.pids);
      ours.push(await measured(rig.pids, () => workload(rig)));
      await untilQuiet(rig.pids);
      theirs.push(await measured(brokers.pids, () => workload(brokers)));
    }
    const [own, peer] = [figureOf(ours), figureOf(theirs)];
    const ratio = round(own.ratePerSecond / peer.ratePerSecond, 2);
    process.stderr.write(`${name}: ${ratio}\n`);
    rows.push({ name, own, peer, ratio });
  }
  return { work: 'kafka', runs, rows };
}

interface Run {
  readonly result: number;
  readonly usage: Usage;
}

function figureOf(runs: readonly Run[]): Figure {
  const cores = (of: keyof Usage['cores']): number => median(runs.map(({ usage }) => usage.cores[of]));
  return {
    ratePerSecond: Math.round(median(runs.map(({ result }) => result))),
    cores: { servers: cores('servers'), client: cores('client'), other: cores('other') },
  };
}
