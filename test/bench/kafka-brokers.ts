// Three real brokers of Kafka, as durable as the loggers: every append is synced on the replicas before it is acknowledged.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';
import { findJava, kafkaJars, run } from '../../scripts/tools/index.ts';
import { guardChild } from '../../src/tools/local-cluster/child.ts';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { JVM_OPTIONS as TOOL_OPTIONS } from '../kafka/tool.ts';
import { eventually } from '../support/eventually.ts';

const IDS = [0, 1, 2];
const CLUSTER_ID = Buffer.from('logger-benchmark').toString('base64url');
/** Heap and collector as Kafka's start scripts set them. */
const JVM_OPTIONS = [
  '-Xms1g',
  '-Xmx1g',
  '-XX:+UseG1GC',
  '-XX:MaxGCPauseMillis=20',
  '-XX:InitiatingHeapOccupancyPercent=35',
];

export class KafkaBrokers implements AsyncDisposable {
  readonly brokers: string[] = [];
  readonly #children: ChildProcess[] = [];
  #directory: string | null = null;

  get pids(): number[] {
    return this.#children.map(({ pid }) => pid ?? 0);
  }

  /** Resolves when the processes run, some seconds before they answer. */
  async start(retentionBytes: number): Promise<void> {
    this.#directory = await mkdtemp(join(tmpdir(), 'distributed-logger-kafka-'));
    const controllers = (await freePorts(2 * IDS.length)).map((port) => `127.0.0.1:${port}`);
    this.brokers.push(...controllers.splice(IDS.length));
    const java = await findJava();
    const classes = ['-cp', `${await kafkaJars()}/*`];
    for (const id of IDS) {
      const file = join(this.#directory, `${id}.properties`);
      const settings = [
        `node.id=${id}`,
        'process.roles=broker,controller',
        `listeners=PLAINTEXT://${this.brokers[id]},CONTROLLER://${controllers[id]}`,
        'controller.listener.names=CONTROLLER',
        `controller.quorum.voters=${controllers.map((address, voter) => `${voter}@${address}`).join()}`,
        `log.dirs=${join(this.#directory, String(id))}`,
        'log.flush.interval.messages=1',
        'min.insync.replicas=2',
        `log.retention.bytes=${retentionBytes}`,
        'log.retention.check.interval.ms=1000',
        // Not 0: this is also the period of a broker's task that deletes logs.
        'log.segment.delete.delay.ms=1000',
        'group.initial.rebalance.delay.ms=0',
        'offsets.topic.num.partitions=1',
      ];
      await writeFile(file, settings.join('\n'));
      await run(java, [
        ...TOOL_OPTIONS,
        ...classes,
        'kafka.tools.StorageTool',
        'format',
        '-t',
        CLUSTER_ID,
        '-c',
        file,
      ]);
      const child = spawn(java, [...JVM_OPTIONS, ...classes, 'kafka.Kafka', file], {
        stdio: ['ignore', 'ignore', 'inherit'],
      });
      guardChild(child);
      this.#children.push(child);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
    if (this.#directory !== null) await rm(this.#directory, { recursive: true, force: true });
  }
}

/** Resolves with the leader's id. That of a broker of Kafka is also its place in `brokers`. */
export async function leaderOfNewTopic(brokers: string[], topic: string): Promise<number> {
  const admin = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { retries: 0 } }).admin();
  const topics = [{ topic, numPartitions: 1, replicationFactor: brokers.length }];
  const leader = async () => {
    await admin.connect();
    await admin.createTopics({ topics, waitForLeaders: false });
    const [partition] = (await admin.fetchTopicMetadata({ topics: [topic] })).topics[0]?.partitions ?? [];
    return partition?.isr.length === brokers.length && partition.leader;
  };
  try {
    // The requests fail until all brokers have joined.
    return await eventually('the topic is created', () => leader().catch(() => null));
  } finally {
    await admin.disconnect();
  }
}
