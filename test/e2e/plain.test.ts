// The installs without a values file, by Helm and by Kustomize. They are closed, and work without a further step.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { Kafka, logLevel } from 'kafkajs';
import { runCli } from '../support/cli.ts';
import { eventually, Namespace, run } from '../support/cluster.ts';
import { reachPod } from '../support/kube-reach.ts';
import { API_PORT, defaults, KAFKA_PORT, RECOVERY_MS, RELEASE, Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { assertClosedDoors } from './pods/doors.ts';

const { LAB } = process.env;
const LEADER = '--selector=distributed-logger/role=leader';

/** Deletes the leader, and reads the producer's messages as the README does. */
async function assertFailover(namespace: Namespace): Promise<void> {
  const tail = async () => {
    const args = ['tail', '--kube', '--namespace', namespace.name, '--from', 'earliest', '--json'];
    const { code, output, errors } = await runCli(args);
    assert.equal(code, 0, errors);
    const rows = output
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    return rows.filter(({ value }) => value.startsWith('Message: '));
  };
  const epoch = await eventually(
    'the producer appends',
    RECOVERY_MS,
    async () => (await tail()).at(-1).epoch,
  );
  await namespace.kubectl(['delete', 'pod', LEADER]);
  const rows = await eventually('a new leader takes messages', RECOVERY_MS, async () => {
    const rows = await tail();
    return rows.at(-1).epoch > epoch ? rows : undefined;
  });
  assert.deepEqual(
    rows.map(({ value }) => value),
    rows.map((_, at) => `Message: ${at + 1}`),
  );
  await eventually('it prints them', RECOVERY_MS, async () => {
    assert.match(await namespace.kubectl(['logs', LEADER, '--tail=-1']), /Received Message: \d+/);
    return true;
  });
}

describe('the plain install', () => {
  let stack: Stack;
  /** The line of the notes that sets TOKEN, and their other lines. */
  let login: string;
  let notes: string[];
  const step = storySteps(() => stack.namespace.diagnose());

  before(async () => {
    const logger = { ...defaults.logger, topics: ['orders'] };
    stack = await Stack.install({ logger, producer: { rate: 2 }, kafka: { enabled: true } });
    notes = (await stack.namespace.helm(['get', 'notes', RELEASE])).split('\n').map((line) => line.trim());
    login = notes.find((line) => line.startsWith('TOKEN=')) as string;
  });
  after(() => stack?.[Symbol.asyncDispose]());

  step('refuses a pod without a token', async () => {
    await using other = await Namespace.create('other');
    await assertClosedDoors(stack.namespace, other, [['GET', '/api/v1/topics/orders/log?offset=0']]);
  });

  step('passes helm test', () => stack.namespace.helm(['test', RELEASE, '--timeout=3m']));

  step('appends, reads and searches with the curl commands of the notes', async () => {
    await using api = await reachPod(stack.namespace, (await stack.agreedLeader()).name, API_PORT);
    const [append, read, search] = notes
      .filter((line) => line.startsWith('curl '))
      .map(
        (line) =>
          `${login}; ${line.replace('localhost:8080', `${api.host}:${api.port}`)} --noproxy '*' --fail`,
      );
    assert.equal(JSON.parse(await run('sh', ['-ec', append])).count, 1);
    assert.match(await run('sh', ['-ec', read]), /"Message: 1"/);
    assert.match(await run('sh', ['-ec', search]), /"value":"hello"/);
  });

  step(
    'serves a Kafka client that has the settings of the notes',
    async () => {
      const settings = Object.fromEntries(
        notes.filter((line) => /^[a-z.]+=/.test(line)).map((line) => line.split('=')),
      );
      assert.equal(settings['security.protocol'], 'SASL_PLAINTEXT');
      const password = await run('sh', ['-ec', `${login}; printf %s "${settings['sasl.password']}"`]);
      // This machine cannot resolve the names of the cluster.
      await using broker = await reachPod(stack.namespace, (await stack.agreedLeader()).name, KAFKA_PORT);
      const kafka = new Kafka({
        brokers: [`${broker.host}:${broker.port}`],
        sasl: {
          mechanism: settings['sasl.mechanism'].toLowerCase(),
          username: settings['sasl.username'],
          password,
        },
        logLevel: logLevel.NOTHING,
      });
      const [producer, consumer, admin] = [
        kafka.producer(),
        kafka.consumer({ groupId: 'billing' }),
        kafka.admin(),
      ];
      await using clients = new AsyncDisposableStack();
      for (const client of [producer, consumer, admin]) {
        await client.connect();
        clients.defer(() => client.disconnect());
      }
      await producer.send({ topic: 'orders', messages: [{ value: 'order 1' }] });
      const values: string[] = [];
      await consumer.subscribe({ topic: 'orders', fromBeginning: true });
      await consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) });
      await eventually('the group commits', RECOVERY_MS, async () => {
        const [{ partitions }] = await admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] });
        return partitions[0].offset === '1' || undefined;
      });
      assert.deepEqual(values, ['order 1']);
      await assert.rejects(admin.deleteTopics({ topics: ['orders'] }), {
        type: 'CLUSTER_AUTHORIZATION_FAILED',
      });
      assert.doesNotMatch(await stack.namespace.kubectl(['logs', LEADER, '--tail=-1']), /order 1/);
    },
    { skip: !LAB && 'the addresses of pods are reachable only on the lab' },
  );

  step('continues after the leader is deleted, as dlog --kube shows', () => assertFailover(stack.namespace));

  step('opens its API with api.open, and keeps Consul and replication closed', async () => {
    // The chart refuses an upgrade until the deleted leader is back.
    await stack.rolledOut();
    await stack.upgrade(['--set=api.open=true', '--wait', '--timeout=5m']);
    await stack.rolledOut();
    stack.token = '';
    assert.equal((await stack.log((await stack.agreedLeader()).name))[0].value, 'Message: 1');
    await using other = await Namespace.create('other');
    await assertClosedDoors(stack.namespace, other, null);
  });
});

test('k8s/base is closed, and works in any namespace', async (t) => {
  await using namespace = await Namespace.create('base');
  const directory = await mkdtemp(join(tmpdir(), 'dlog-overlay-'));
  t.after(() => rm(directory, { recursive: true }));
  const { repository: newName, tag: newTag } = defaults.image;
  const overlay = {
    resources: [relative(directory, 'k8s/base')],
    images: [{ name: 'distributed-logger', newName, newTag }],
  };
  await writeFile(join(directory, 'kustomization.yaml'), JSON.stringify(overlay));
  try {
    await namespace.kubectl(['apply', '--kustomize', directory]);
    await namespace.kubectl(['rollout', 'status', 'statefulset/distributed-logger', '--timeout=4m']);
    await assert.rejects(
      namespace.httpGet('distributed-logger-0', API_PORT, '/api/v1/log?offset=0'),
      /: 401: /,
    );
    await assertFailover(namespace);
    await namespace.kubectl(['apply', '--kustomize', directory]);
  } catch (error) {
    await namespace.diagnose();
    throw error;
  }
});
