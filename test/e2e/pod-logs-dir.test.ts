// A node whose kubelet has another podLogsDir. Only that node runs a collector. The steps run in order, and need the lab.
import assert from 'node:assert/strict';
import { after, before, describe } from 'node:test';
import { runCli } from '../support/cli.ts';
import { eventually, isReady, run } from '../support/cluster.ts';
import { installForPods } from '../support/kube-pods-install.ts';
import { RECOVERY_MS, type Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { scriptPod } from './pods/install.ts';

const { LAB } = process.env;
const NUMBER = '3';
const NODE = `node-${NUMBER}`;
const COLLECTORS = 'app.kubernetes.io/component=collector';
const LINE = 'printed into the moved directory';

async function reasonToSkip(): Promise<string | false> {
  if (!LAB) return 'only the lab can change a kubelet';
  const version = await run('kubectl', [
    'get',
    'node',
    NODE,
    '--output=jsonpath={.status.nodeInfo.kubeletVersion}',
  ]);
  return Number(version.split('.')[1]) < 30 && `a kubelet ${version} has no podLogsDir`;
}

describe('a kubelet with another podLogsDir', { skip: await reasonToSkip() }, () => {
  const cleanup = new AsyncDisposableStack();
  let stack: Stack;
  let directory: string;
  const step = storySteps(() => stack.namespace.diagnose());

  before(async () => {
    // It runs last, when no pod has its logs in the moved directory.
    cleanup.defer(async () => void (await run(LAB, ['node', 'restore-logs', NUMBER])));
    const collector = { events: false, nodeSelector: { 'kubernetes.io/hostname': NODE } };
    stack = await installForPods('values-one-node.yaml', { collector }, cleanup);
  });
  after(() => cleanup.disposeAsync());

  const readyCollector = () =>
    eventually('the collector is ready', RECOVERY_MS, async () =>
      (await stack.namespace.pods(COLLECTORS)).find(isReady),
    );

  step('leaves a new collector not ready, with a warning that names the path and the value', async () => {
    const { namespace } = stack;
    const former = await readyCollector();
    directory = (await run(LAB, ['node', 'move-logs', NUMBER])).trim();
    const printer = scriptPod('printer', `console.log('${LINE}')`);
    await namespace.apply({ ...printer, spec: { ...printer.spec, nodeName: NODE } });
    await namespace.kubectl(['delete', 'pod', former.metadata.name]);
    const [name, warning] = await eventually('the collector has warned twice', RECOVERY_MS, async () => {
      const [{ metadata }] = await namespace.pods(COLLECTORS);
      const lines = (await namespace.kubectl(['logs', metadata.name])).split('\n');
      // The warnings are 10 s apart, so the kubelet has probed it in between.
      const [, second] = lines.filter((line) => line.includes('cannot read its own log'));
      return second === undefined ? undefined : [metadata.name, JSON.parse(second)];
    });
    assert.equal(
      warning.cause,
      `/var/log/pods/${namespace.name}_${name}_*/collector has no log file; set collector.podLogsDir to the kubelet's podLogsDir`,
    );
    assert.equal(isReady(await namespace.get('pod', name)), false);
  });

  step('is collected with collector.podLogsDir', async () => {
    await stack.upgrade(['--set-string', `collector.podLogsDir=${directory}`]);
    await readyCollector();
    const search = ['search', '--kube', '--namespace', stack.namespace.name, 'pod:=printer'];
    await eventually('the line is found', RECOVERY_MS, async () => {
      const { code, output, errors } = await runCli(search);
      assert.equal(code, 0, errors);
      assert.ok(output.includes(LINE), output);
      return true;
    });
  });
});
