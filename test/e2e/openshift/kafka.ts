// A Kafka client in its own pod writes and reads the log while the leader is deleted.
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { runCli } from '../../support/cli.ts';
import { eventually, run } from '../../support/cluster.ts';
import { longestGapMs } from '../../support/kube-numbers.ts';
import { IMAGE, NAME, RECOVERY_MS, type Row, type Stack } from '../../support/kube-stack.ts';
import type { Step } from '../../support/kube-story.ts';

export const APP_SECRET = `${NAME}-generated-app-token`;
const TOPIC = 'numbers';
const COUNT = 300;
const PAUSE_MS = 50;
const NODE_PORTS = '3109{ordinal}';
const CLIENT = 'kafka-client';
const CLIENT_SOURCE = fileURLToPath(new URL('../../support/kafka-pod/child.ts', import.meta.url));
async function bundledClient(): Promise<object> {
  const { outputFiles } = await build({
    entryPoints: [CLIENT_SOURCE],
    bundle: true,
    write: false,
    minify: true,
    platform: 'node',
    format: 'esm',
    banner: {
      js: "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);",
    },
  });
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: CLIENT },
    data: { 'client.mjs': outputFiles[0]!.text },
  };
}

const clientPod = (bootstrap: string): object => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: CLIENT },
  spec: {
    restartPolicy: 'Never',
    automountServiceAccountToken: false,
    securityContext: { runAsNonRoot: true, runAsUser: 65532, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [
      {
        name: 'client',
        image: IMAGE,
        imagePullPolicy: 'IfNotPresent',
        // kafkajs 2.2.4 sets a timer with a negative delay.
        args: [
          '--disable-warning=TimeoutNegativeWarning',
          '/client/client.mjs',
          bootstrap,
          TOPIC,
          String(COUNT),
          String(PAUSE_MS),
        ],
        env: [{ name: 'TOKEN', valueFrom: { secretKeyRef: { name: APP_SECRET, key: 'token' } } }],
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
        volumeMounts: [{ name: 'client', mountPath: '/client' }],
      },
    ],
    volumes: [{ name: 'client', configMap: { name: CLIENT } }],
  },
});

async function nodeAddress(): Promise<string> {
  const jsonPath = `jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}`;
  return (await run('kubectl', ['get', 'nodes', '--output', jsonPath])).split(' ')[0];
}

/** The client must be the only writer of the default topic. */
export async function kafkaValues() {
  const outside = { type: 'NodePort', address: `${await nodeAddress()}:${NODE_PORTS}` };
  return { kafka: { enabled: true, topic: TOPIC, outside }, producer: { enabled: false } };
}

export function kafkaSteps(step: Step, installed: () => Stack): void {
  const clientLines = async (): Promise<string[]> =>
    (await installed().namespace.kubectl(['logs', CLIENT])).trim().split('\n');

  const bootstrap = (): string => `${NAME}.${installed().namespace.name}.svc:9092`;

  step('dlog kafka check finds every logger, inside and outside of the cluster', async () => {
    const stack = installed();
    await stack.agreedLeader();
    const inside = ['exec', `${NAME}-0`, '--', 'dlog', 'kafka', 'check', bootstrap()];
    const outside = ['kafka', 'check', `${await nodeAddress()}:${NODE_PORTS.replace('{ordinal}', '0')}`];
    // DNS and each node's routes learn of a ready pod a moment after Helm does.
    const reports = await eventually('both checks pass', RECOVERY_MS, async () => {
      const { code, output, errors } = await runCli(outside, { environment: { DLOG_TOKEN: stack.token } });
      assert.equal(code, 0, output + errors);
      return output + (await stack.namespace.kubectl(inside));
    });
    console.log(reports);
  });

  step('a client in another pod loses nothing when the leader is deleted', async () => {
    const stack = installed();
    const old = await stack.agreedLeader();
    // Do not use `apply`: it copies the object into an annotation, which is too small for the bundled client.
    const objects = {
      apiVersion: 'v1',
      kind: 'List',
      items: [await bundledClient(), clientPod(bootstrap())],
    };
    await stack.namespace.kubectl(['create', '--filename', '-'], { input: JSON.stringify(objects) });
    await eventually('a third of the numbers is acknowledged', RECOVERY_MS, async () =>
      (await clientLines()).length >= COUNT / 3 ? true : undefined,
    );
    await stack.namespace.kubectl(['delete', 'pod', old.name, '--wait=false']);
    const leader = await stack.agreedLeader(old.epoch + 1);
    const done = ['wait', `pod/${CLIENT}`, '--for=jsonpath={.status.phase}=Succeeded'];
    await stack.namespace.kubectl([...done, `--timeout=${RECOVERY_MS}ms`]);

    const log = await stack.log(leader.name);
    assert.deepEqual(
      log.map(({ offset, value }) => [offset, value]),
      Array.from({ length: COUNT }, (_, at) => [at, `Kafka: ${at + 1}`]),
    );
    const read = JSON.parse((await clientLines()).at(-1) ?? '') as Pick<Row, 'offset' | 'value'>[];
    assert.deepEqual(
      read,
      log.map(({ offset, value }) => ({ offset, value })),
    );
    const epochs = new Set(log.map(({ epoch }) => epoch));
    assert.ok(epochs.size > 1, 'the leader was deleted while the client sent');
    console.log(
      `${COUNT} numbers, each once and in order; longest time between two: ${longestGapMs(log)} ms`,
    );
  });
}
