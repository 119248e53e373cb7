// Real consumers of `pods.*`, each in its own group.
import { setTimeout as sleep } from 'node:timers/promises';
import { buildJava, findJava, findPython, kafkaForPython } from '../../../../scripts/tools/index.ts';
import { Child } from '../../../../src/tools/local-cluster/child.ts';
import { sourceOf } from '../../../kafka/programs.ts';
import { JVM_OPTIONS } from '../../../kafka/tool.ts';
import { threadsMs } from '../../usage.ts';
import { ADMIN, FILE_TOKEN } from './installation.ts';

/** Two of the clients' automatic commits. Two such pauses are shorter than a group's session. */
const IDLE_MS = 10_000;
const SETTLE_MS = 1000;

export class Consumer extends Child {
  lines = 0;

  constructor(name: string, program: string, parameters: readonly string[], env = process.env) {
    super(name);
    const { stdout } = this.launch(program, parameters, { env, stdio: ['ignore', 'pipe', 'inherit'] });
    stdout?.on('data', (chunk: Buffer) => {
      this.lines += chunk.toString('latin1').split('\n').length - 1;
    });
  }
}

export async function startJava(brokers: string): Promise<Consumer> {
  const classPath = await buildJava(sourceOf('AllPods.java'));
  const java = [...JVM_OPTIONS, '-Xmx1g', '-cp', classPath, 'AllPods', brokers, 'java', '1', ADMIN];
  return new Consumer('Java', await findJava(), java);
}

export async function startLibrdkafka(brokers: string, start: 'earliest' | 'latest'): Promise<Consumer> {
  const settings = [
    `auto.offset.reset=${start}`,
    'security.protocol=SASL_PLAINTEXT',
    'sasl.mechanism=PLAIN',
    'sasl.username=any',
    // The logger matches this consumer's pattern, which needs the right to read all topics.
    `sasl.password=${FILE_TOKEN}`,
  ];
  const python = [sourceOf('all_pods.py'), brokers, `librdkafka-${start}`, ...settings];
  const environment = { ...process.env, PYTHONPATH: await kafkaForPython() };
  return new Consumer('librdkafka', await findPython(), python, environment);
}

/** The cores that the leader's main thread takes while all consumers but `running` are frozen. Its other threads still index. */
export async function idleCores(pid: number, all: readonly Consumer[], running?: Consumer): Promise<number> {
  for (const consumer of all) if (consumer !== running) consumer.pause();
  running?.resume();
  await sleep(SETTLE_MS);
  const mainThread = [String(pid)];
  const beforeMs = threadsMs(pid, mainThread);
  await sleep(IDLE_MS);
  return (threadsMs(pid, mainThread) - beforeMs) / IDLE_MS;
}
