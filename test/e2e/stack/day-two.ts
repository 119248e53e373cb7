// Day two of an installation: declared topics, an upgrade with a logger down, a restore, and its removal. The commands are those of the manual.
import assert from 'node:assert/strict';
import { freePorts } from '../../../src/tools/local-cluster/ports.ts';
import { eventually } from '../../support/cluster.ts';
import { blocksOf, runBlock } from '../../support/kube-page.ts';
import {
  API_PORT,
  CONSUL,
  IMAGE,
  LOGGERS,
  NAME,
  RECOVERY_MS,
  RELEASE,
  type Row,
  type Stack,
} from '../../support/kube-stack.ts';
import type { Step } from '../../support/kube-story.ts';

const BACKUP = 'backup';
const RESTORES = 2;
/** A kubelet updates a mounted ConfigMap about once a minute. */
const MOUNT_UPDATE_MS = 180_000;

interface Named {
  readonly metadata: { readonly name: string };
}

/** Stands in for a VolumeSnapshot, which needs a storage driver that has them. */
const copier = (from: string, to: string): object => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'copy' },
  spec: {
    restartPolicy: 'Never',
    securityContext: { runAsUser: 65532, fsGroup: 65532 },
    containers: [
      {
        name: 'copy',
        image: IMAGE,
        args: ['-e', `fs.cpSync('/from', '/to', { recursive: true, verbatimSymlinks: true })`],
        volumeMounts: ['from', 'to'].map((name) => ({ name, mountPath: `/${name}` })),
      },
    ],
    volumes: Object.entries({ from, to }).map(([name, claimName]) => ({
      name,
      persistentVolumeClaim: { claimName },
    })),
  },
});

export function dayTwoSteps(step: Step, installed: () => Stack): void {
  const kubectl = (...args: string[]): Promise<string> => installed().namespace.kubectl(args);
  const logOfLeader = async (): Promise<Row[]> => installed().log((await installed().agreedLeader()).name);
  const copy = async (from: string, to: string): Promise<void> => {
    await installed().namespace.apply(copier(from, to));
    await kubectl(
      'wait',
      'pod/copy',
      '--for=jsonpath={.status.phase}=Succeeded',
      `--timeout=${RECOVERY_MS}ms`,
    );
    await kubectl('delete', 'pod/copy');
  };

  step('a declared topic is created without a restart', async () => {
    const stack = installed();
    const processes = (): Promise<string> =>
      kubectl(
        ...['get', 'pods', '--selector=app.kubernetes.io/component=logger', '--output'],
        'jsonpath={.items[*].metadata.uid} {.items[*].status.containerStatuses[*].restartCount}',
      );
    const before = await processes();
    const audit = { name: 'audit', partitions: 3, settings: { 'retention.ms': -1 } };
    await stack.upgrade(['--set-json', `logger.topics=${JSON.stringify(['plain', audit])}`]);
    // A change of a pod makes its kubelet update the mounts at once.
    await kubectl('annotate', 'pods', `--selector=${LOGGERS}`, 'example.com/nudge=1');
    const topic = await eventually('the topic exists', MOUNT_UPDATE_MS, async () => {
      const { name } = await stack.agreedLeader();
      const { topics } = JSON.parse(await stack.ask(name, '/api/v1/topics'));
      return topics.length === 3 ? topics.find((one) => one.name === audit.name) : undefined;
    });
    assert.deepEqual([topic.partitions.length, topic.settings], [3, { 'retention.ms': '-1' }]);
    assert.equal(await processes(), before);
  });

  step('an upgrade with a logger down is refused, and the manual’s way on keeps a majority', async () => {
    const stack = installed();
    const broken = `${NAME}-0`;
    // For the next step: a logger looks for these when it starts.
    await kubectl('exec', broken, '--', '/nodejs/bin/node', '-e', `fs.mkdirSync('/data/quarantine-x')`);
    // Consul's image is on the nodes, and fails with a logger's arguments.
    const [consul] = await stack.namespace.pods<{ spec: { containers: { image: string }[] } }>(CONSUL);
    await kubectl('set', 'image', `pod/${broken}`, `logger=${consul?.spec.containers[0]?.image}`);
    await kubectl(
      'wait',
      stack.loggerSet,
      '--for=jsonpath={.status.readyReplicas}=2',
      `--timeout=${RECOVERY_MS}ms`,
    );
    await assert.rejects(
      stack.upgrade(['--set', 'logger.logLevel=debug']),
      new RegExp(`not ready: ${broken}\\.`),
    );

    const [block = ''] = await blocksOf('docs/how-to/upgrade.md', '## While a pod is down');
    const ready: number[] = [];
    let isOver = false;
    const watched = eventually('the rollout is over', 2 * RECOVERY_MS, async () => {
      ready.push((await stack.loggers()).filter((pod) => pod.ready).length);
      return isOver || undefined;
    });
    try {
      await runBlock(stack.namespace, block);
      await stack.rolledOut();
    } finally {
      isOver = true;
      await watched;
    }
    assert.equal(Math.min(...ready), 2);
    const limits = 'jsonpath={.items[*].spec.containers[0].resources.limits.memory}';
    assert.equal(
      await kubectl('get', 'pods', '--selector=app.kubernetes.io/component=logger', '--output', limits),
      '1Gi 1Gi 1Gi',
    );
  });

  step('a log that was set aside shows as a Warning Event', async () => {
    const stack = installed();
    const selector = `--field-selector=type=Warning,reason=LogSetAside,involvedObject.name=${NAME}-0`;
    await eventually('there is an Event', RECOVERY_MS, async () =>
      (await stack.namespace.get<{ items: Named[] }>('events', selector)).items.at(0),
    );
  });

  step('the manual’s restore works twice', async () => {
    const stack = installed();
    const [stop = '', claim = '', identity = '', start = ''] = await blocksOf(
      'docs/how-to/back-up-and-restore.md',
      '### Restore the whole log',
    );
    const saved = await logOfLeader();
    await kubectl('scale', stack.loggerSet, '--replicas=0');
    await eventually(
      'no logger is left',
      RECOVERY_MS,
      async () => (await stack.loggers()).length === 0 || undefined,
    );
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '256Mi' } } };
    await stack.namespace.apply({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: BACKUP },
      spec,
    });
    await copy(`data-${NAME}-2`, BACKUP);
    const savedMs = Date.now();

    for (let restore = 0; restore < RESTORES; restore += 1) {
      const beganMs = Date.now();
      const [port] = await freePorts(1);
      await runBlock(stack.namespace, stop);
      await runBlock(stack.namespace, claim.replace(/^ *dataSource:.*\n/m, ''));
      await copy(BACKUP, `data-${NAME}-0`);
      await runBlock(stack.namespace, identity);
      // In one pass: a second could match digits that the first put in.
      const localPort = new RegExp(`(?<= )${API_PORT}(?=:)|(?<=127\\.0\\.0\\.1:)${API_PORT}`, 'g');
      await runBlock(stack.namespace, start.replace(localPort, `${port}`));
      // The block ends with `kill`, so its status does not tell.
      const replicas = await kubectl('get', stack.loggerSet, '--output=jsonpath={.spec.replicas}');
      assert.equal(replicas, '3', 'the register was not rebuilt');
      const log = await eventually('three members take new records', RECOVERY_MS, async () => {
        const { name } = await stack.agreedLeader();
        assert.equal((await stack.status(name)).members.length, 3);
        const rows = await stack.log(name);
        return rows.some(({ timestamp }) => timestamp > beganMs) ? rows : undefined;
      });
      assert.deepEqual(log.slice(0, saved.length), saved);
      assert.deepEqual(
        log.filter(({ timestamp }) => timestamp > savedMs && timestamp < beganMs),
        [],
        'records from after the backup',
      );
    }
  });

  step('the guide’s commands then delete every claim of the release', async () => {
    const stack = installed();
    const [block] = await blocksOf('docs/how-to/install.md', '## Uninstall');
    await stack.namespace.helm(['uninstall', RELEASE]);
    await runBlock(stack.namespace, block);
    const { items } = await stack.namespace.get<{ items: Named[] }>('persistentvolumeclaims');
    assert.deepEqual(
      items.map(({ metadata }) => metadata.name),
      [BACKUP],
    );
  });
}
