// A static pod crashes beside the README's install. Its kubelet knows it by another uid than the API does, as with etcd under kubeadm.
import assert from 'node:assert/strict';
import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { after, before, describe } from 'node:test';
import { parse } from 'yaml';
import { Lab } from '../faults/lab.ts';
import { eventually, Namespace } from '../support/cluster.ts';
import { CHART, RECOVERY_MS, RELEASE, Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { merged } from '../support/values.ts';
import { HOST_PATH, readerOf, scriptPod } from './pods/install.ts';

const lab = Lab.fromEnvironment();
const NODE = 'node-1';
/** The kubelet adds the name of its node. */
const POD = `keystore-${NODE}`;
const CRASH = `console.error('level=fatal msg="cannot open the key: no such file"'); process.exitCode = 1`;

describe('a static pod that crashes', { skip: !lab && 'only the lab can add a static pod' }, () => {
  let stack: Stack;
  let system: Namespace;
  const manifestOf = (prefix = '') => `${lab.staticPodPath(NODE)}/${prefix}${system.name}.json`;
  const step = storySteps(async () => {
    await stack.namespace.diagnose();
    await system.diagnose();
  });

  before(async () => {
    system = await Namespace.create('system');
    const pods = parse(await readFile(`${CHART}/values-pods.yaml`, 'utf8'));
    const own = { logger: {}, producer: { rate: 1 }, collector: { hostPath: HOST_PATH } };
    stack = await Stack.install(merged(pods, own));
  });
  after(async () => {
    if (system) await rm(manifestOf(), { force: true });
    // Deleting the namespace would leave the ClusterRoles.
    await stack?.namespace.helm(['uninstall', RELEASE]);
    for (const made of [stack, system]) await made?.[Symbol.asyncDispose]();
    await stack?.namespace.kubectl(['wait', '--for=delete', 'pod', '--all', '--timeout=3m']).catch(() => {});
    await rm(HOST_PATH, { recursive: true, force: true, maxRetries: 5 });
  });

  step('has its cause in the trouble list', async () => {
    const pod = scriptPod('keystore', CRASH, { restartPolicy: 'Always' });
    // The kubelet ignores a file whose name begins with a dot, so it never reads half a manifest.
    await writeFile(manifestOf('.'), JSON.stringify(merged(pod, { metadata: { namespace: system.name } })));
    await rename(manifestOf('.'), manifestOf());

    const reader = await readerOf(stack);
    const topic = `pods.${system.name}`;
    await reader.found(topic, `pod:=${POD} level:fatal`);
    await reader.found(topic, `pod:=${POD} stream:event exit_code:1`);
    const { metadata } = await system.get('pod', POD);
    const kubeletUid = metadata.annotations['kubernetes.io/config.mirror'];
    assert.ok(kubeletUid && kubeletUid !== metadata.uid, 'the pod has two uids');

    await eventually('the crash has its cause', RECOVERY_MS, async () => {
      const { status, text } = await reader.ask(`/api/v1/search/trouble?topic=${topic}`);
      assert.equal(status, 200, text);
      const row = JSON.parse(text).trouble.find(({ workload, kind }) => workload === POD && kind === 'crash');
      assert.match(row?.cause ?? '', /cannot open the key/, text);
      return row;
    });
  });
});
