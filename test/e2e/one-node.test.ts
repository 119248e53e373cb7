// values-one-node.yaml, and its growth to three loggers and three Consul servers while pods print. All other nodes are cordoned at first.
import assert from 'node:assert/strict';
import { after, before, describe } from 'node:test';
import { runCli } from '../support/cli.ts';
import { eventually, run } from '../support/cluster.ts';
import { Lines } from '../support/kube-lines.ts';
import { installForPods } from '../support/kube-pods-install.ts';
import { API_PORT, NAME, RECOVERY_MS, type Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { scriptPod } from './pods/install.ts';

const FIRST = `${NAME}-0`;

describe('the install for one node', () => {
  const cleanup = new AsyncDisposableStack();
  let stack: Stack;
  let lines: Lines;
  let uncordon: () => Promise<void>;
  const step = storySteps(() => stack.namespace.diagnose());

  before(async () => {
    const [, ...others] = (await run('kubectl', ['get', 'nodes', '--output=name'])).trim().split('\n');
    uncordon = async () => void (await run('kubectl', ['uncordon', ...others]));
    cleanup.defer(uncordon);
    await run('kubectl', ['cordon', ...others]);
    stack = await installForPods('values-one-node.yaml', {}, cleanup);
    lines = await Lines.start(stack, cleanup);
  });
  after(() => cleanup.disposeAsync());

  async function assertEachLineOnce(counting = lines.check()): Promise<void> {
    const { inOrder, lost, repeated } = await counting;
    assert.ok(inOrder > 0);
    assert.deepEqual({ lost, repeated }, { lost: 0, repeated: 0 });
  }

  step('stores the lines of all pods, and shows them only with a token', async () => {
    await assertEachLineOnce();
    await assert.rejects(stack.namespace.httpGet(FIRST, API_PORT, '/api/v1/search?topic=pods*'), /: 401: /);
  });

  step('dlog finds the exit code of a crash', async () => {
    await stack.namespace.apply(scriptPod('checkout', 'process.exit(37)'));
    const search = ['search', '--kube', '--namespace', stack.namespace.name, 'pod:=checkout level:>=error'];
    await eventually('the crash is found', RECOVERY_MS, async () => {
      const { code, output, errors } = await runCli(search);
      assert.equal(code, 0, errors);
      assert.match(output, /code\W+37/i);
      return true;
    });
  });

  step('grows to three nodes with the commands of the guide, and stores each line once', async () => {
    await uncordon();
    await stack.upgrade(['--set', 'logger.replicas=3,consul.replicas=3', '--wait']);
    const minQuorum = ['consul', 'operator', 'autopilot', 'set-config', '-min-quorum=3'];
    await stack.namespace.kubectl(['exec', `${NAME}-consul-0`, '--', ...minQuorum]);
    await stack.rolledOut();
    await stack.consulWhole();
    const { members } = await stack.status((await stack.agreedLeader()).name);
    assert.equal(members.filter(({ connected }) => connected).length, 3);
    assert.equal(new Set((await stack.loggers()).map(({ node }) => node)).size, 3);
    await assertEachLineOnce();
  });

  step('has every line without the first logger and the first Consul server', async () => {
    await stack.namespace.kubectl(['delete', 'pod', FIRST, `${NAME}-consul-0`]);
    await stack.agreedLeader();
    await assertEachLineOnce();
    for (const pod of [`${NAME}-1`, `${NAME}-2`]) await assertEachLineOnce(lines.fromStart().check(pod));
  });
});
