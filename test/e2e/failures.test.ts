// Ten real programs fail in ten ways after a rollout, beside the README's install. The steps run in order and share that installation.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import { FAILURES, loadDepotImage, workloadsOf } from '../fixtures/failures/depot.ts';
import { runCli } from '../support/cli.ts';
import { eventually, Namespace } from '../support/cluster.ts';
import { CHART, NAME, RECOVERY_MS, RELEASE, Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { readerOf } from './pods/install.ts';

/** Long enough for each program to log each of its usual messages. */
const HEALTHY_MS = 30_000;
const SILENT_NODE_MS = 8 * 60_000;

describe('ten failures after a rollout', () => {
  let stack: Stack;
  let depot: Namespace;
  let reader: Awaited<ReturnType<typeof readerOf>>;
  const step = storySteps(() => stack.namespace.diagnose());
  const kubectl = (...args: string[]) => stack.namespace.kubectl(args);
  const dlog = (...args: string[]) => runCli([...args, '--kube']);
  const events = (q: string) => reader.search(`pods.${depot.name}`, `stream:event ${q}`);
  const lineOf = ({ value }) => JSON.parse(value);

  before(async () => {
    await loadDepotImage();
    const pods = parse(await readFile(`${CHART}/values-pods.yaml`, 'utf8'));
    // No hostPath, as on GKE Autopilot. Without the loggers' own lines, the nodes are quiet in the last step.
    const collector = { ...pods.collector, hostPath: '', excludeNamespaces: ['dlog-*'] };
    stack = await Stack.install({ logger: {}, producer: { rate: 1 }, consul: {}, ...pods, collector });
    [depot, reader] = [await Namespace.create('depot'), await readerOf(stack)];
  });
  after(async () => {
    // Deleting the namespace would leave the ClusterRoles.
    await stack?.namespace.helm(['uninstall', RELEASE]);
    for (const made of [stack, depot]) await made?.[Symbol.asyncDispose]();
  });

  step('the healthy versions leave no failure', async () => {
    await depot.apply(...workloadsOf(1));
    for (const { name } of FAILURES)
      await reader.found(`pods.${depot.name}`, `workload:=${name} -stream:event`);
    await sleep(HEALTHY_MS);
    assert.deepEqual(await events('exit_code:*'), []);
  });

  step('after the rollout, one command names each workload with its cause', async () => {
    await depot.kubectl(['delete', 'job', '--all']);
    const rolloutMs = Date.now();
    await depot.apply(...workloadsOf(2));
    const answer = await eventually('each cause is named', RECOVERY_MS, async () => {
      const since = ['--since', new Date(rolloutMs).toISOString()];
      const { code, output, errors } = await dlog('patterns', '-n', depot.name, '--changed', ...since);
      assert.equal(code, 0, errors);
      const entries = output.split(/\n(?! {8})/);
      const missed = FAILURES.filter(
        ({ name, cause }) => !entries.some((one) => one.includes(name) && cause.test(one)),
      );
      assert.deepEqual(
        missed.map(({ name }) => name),
        [],
        output,
      );
      return output;
    });
    console.log(answer);
  });

  step('dlog trouble lists the same, without a namespace or a period', async () => {
    await eventually('each workload has a row with its cause', RECOVERY_MS, async () => {
      const { code, output, errors } = await dlog('trouble', '-A');
      assert.equal(code, 0, errors);
      const rows = output.split(/\n(?! )/);
      for (const { name, cause } of FAILURES)
        assert.match(rows.find((row) => row.startsWith(`${depot.name}/${name} `)) ?? '', cause, output);
      return output;
    });
  });

  step('each workload has the Events of its rollout', async () => {
    for (const { name, kind } of FAILURES)
      await reader.found(
        `pods.${depot.name}`,
        `stream:event workload:=${name} workload_kind:=${kind} object:="${kind}/${name}"`,
      );
  });

  step(
    'each failed run has one line, also after the pod for Events was away, and no normal stop has one',
    async () => {
      const scale = (replicas: number) =>
        kubectl('scale', `deployment/${NAME}-events`, `--replicas=${replicas}`);
      await scale(0);
      await kubectl('wait', '--for=delete', 'pod', '--selector=distributed-logger/collects=events');
      const [job] = workloadsOf(2).filter(({ kind }) => kind === 'Job');
      const { spec } = job.spec.template;
      const initContainers = [{ ...spec.containers[0], name: 'setup' }];
      await depot.apply({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: 'brief' },
        spec: { ...spec, initContainers },
      });
      await depot.kubectl(['wait', '--for=jsonpath={.status.phase}=Failed', 'pod/brief']);
      await depot.kubectl(['delete', 'pod', 'brief']);
      await scale(1);

      const { items } = await depot.get('pods');
      const expected = items.flatMap(({ metadata, status }) => {
        const { exit } = FAILURES.find(({ name }) => name === metadata.labels.app);
        const runs = exit ? Math.max(1, status.containerStatuses[0].restartCount) : 0;
        return Array.from({ length: runs }, (_, run) => `${metadata.name} app ${exit.join(' ')} ${run}`);
      });
      expected.push('brief setup Error 1 0');
      const stored = await eventually('each failed run is stored', RECOVERY_MS, async () => {
        const all = (await events('exit_code:* level:error')).map((row) => {
          const { reason, exit_code, restart_count } = lineOf(row);
          return `${row.source.pod} ${row.source.container} ${reason} ${exit_code} ${restart_count}`;
        });
        assert.deepEqual(
          expected.filter((run) => !all.includes(run)),
          [],
        );
        return all;
      });
      assert.equal(new Set(stored).size, stored.length, stored.join('\n'));
      const podsOf = (runs: string[]) => new Set(runs.map((run) => run.split(' ')[0]));
      assert.deepEqual(podsOf(stored), podsOf(expected));
      const scheduled = (await events('reason:Scheduled')).map(({ time, message }) => `${time} ${message}`);
      assert.equal(new Set(scheduled).size, scheduled.length);
    },
  );

  step('the status names a node without a collector, and no quiet node', async () => {
    await depot.kubectl(['delete', 'deployments,statefulsets,daemonsets', '--all']);
    const { items } = await stack.namespace.get('nodes');
    const { name } = items.at(-1).metadata;
    const matchFields = [{ key: 'metadata.name', operator: 'NotIn', values: [name] }];
    const nodeAffinity = {
      requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchFields }] },
    };
    const patch = JSON.stringify({ spec: { template: { spec: { affinity: { nodeAffinity } } } } });
    await kubectl('patch', `daemonset/${NAME}-collector`, '--patch', patch);
    const warning = `No lines arrive from 1 of ${items.length} nodes: ${name}`;
    await eventually('the status has the warning', SILENT_NODE_MS, async () => {
      await sleep(10_000);
      return (await reader.ask('/api/v1/status')).text.includes(warning) || undefined;
    });
    const { output, errors } = await dlog('health', '--namespace', stack.namespace.name);
    assert.ok((output + errors).includes(warning), output + errors);
    assert.deepEqual(await reader.search('pods*', 'heartbeat'), []);
  });
});
