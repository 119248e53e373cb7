// Appends at a fixed rate to many topics in turn, while consumer groups of kafkajs read and commit. Each group has one member and an
// equal share of the topics. Measures the latency of appends, and the leader's memory over the run.
import { type Consumer, Kafka, logLevel } from 'kafkajs';
import { LogClient, Producer } from '../../src/client/index.ts';
import { paced } from '../../src/tools/load/index.ts';
import { eventually } from '../support/eventually.ts';
import { type Quantiles, quantiles } from './numbers.ts';
import { Rig } from './rig.ts';
import { measured, rssMiB, type Usage } from './usage.ts';

export interface TopicsOptions {
  readonly topics: number;
  /** At most as many as topics. */
  readonly groups: number;
  readonly sizeBytes: number;
  readonly ratePerSecond: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
}

export interface TopicsResult extends TopicsOptions, Quantiles {
  readonly work: 'topics';
  /** After each fifth of the run. */
  readonly leaderRssMiB: readonly number[];
  readonly usage: Usage;
  /** Records that a group did not get as the next one of their topic. */
  readonly misplaced: number;
}

const RSS_SAMPLES = 5;
/** The default of Kafka's own client. */
const FETCH_WAIT_MS = 500;

class Groups implements AsyncDisposable {
  read = 0;
  misplaced = 0;
  readonly #consumers: Consumer[] = [];
  readonly #next = new Map<string, number>();

  async join(brokers: string[], groupId: string, topics: string[]): Promise<void> {
    const consumer = new Kafka({ brokers, logLevel: logLevel.NOTHING }).consumer({
      groupId,
      maxWaitTimeInMs: FETCH_WAIT_MS,
    });
    this.#consumers.push(consumer);
    await consumer.connect();
    await consumer.subscribe({ topics, fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ topic, message }) => {
        if (Number(message.offset) !== (this.#next.get(topic) ?? 0)) this.misplaced += 1;
        this.#next.set(topic, Number(message.offset) + 1);
        this.read += 1;
      },
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#consumers.map((consumer) => consumer.disconnect()));
  }
}

export async function topics(options: TopicsOptions): Promise<TopicsResult> {
  const { sizeBytes, ratePerSecond, seconds, warmupSeconds } = options;
  await using rig = await Rig.start({ kafka: true });
  const { pid } = await rig.leader();
  const target = await rig.clientOptions();
  await using client = new LogClient(target);
  const names = Array.from({ length: options.topics }, (_, index) => `topic-${index}`);
  for (const name of names) await client.createTopic(name);
  await using groups = new Groups();
  const shareOf = (group: number): string[] => names.filter((_, index) => index % options.groups === group);
  await Promise.all(
    Array.from({ length: options.groups }, (_, group) =>
      groups.join(rig.brokers, `group-${group}`, shareOf(group)),
    ),
  );
  const producers = names.map((topic) => new Producer({ ...target, topic }));
  const value = Buffer.alloc(sizeBytes, '.');
  let sent = 0;
  const send = async (forSeconds: number): Promise<number[]> => {
    const tookMs: Promise<number>[] = [];
    await paced({ count: Math.ceil(forSeconds * ratePerSecond), ratePerSecond }, (dueMs) => {
      const producer = producers[sent++ % producers.length] as Producer;
      tookMs.push(producer.send(value).then(() => performance.now() - dueMs));
    });
    return Promise.all(tookMs);
  };
  await send(warmupSeconds);
  const leaderRssMiB: number[] = [];
  const sampling = setInterval(
    () => leaderRssMiB.push(Math.round(rssMiB(pid ?? 0))),
    (seconds * 1000) / RSS_SAMPLES,
  );
  const { result: tookMs, usage } = await measured(rig.pids, () => send(seconds)).finally(() =>
    clearInterval(sampling),
  );
  await Promise.all(producers.map((producer) => producer.close()));
  if (options.groups > 0) await eventually('the groups have read all records', () => groups.read >= sent);
  return {
    work: 'topics',
    ...options,
    ...quantiles(tookMs),
    leaderRssMiB,
    usage,
    misplaced: groups.misplaced,
  };
}
