// `skaffold dev --profile dev` on a cluster, step by step. Skaffold itself deploys, checks and deletes. Its build and its file sync
// need a Docker daemon, so the test builds the same stage by other means, and copies a change with the command that Skaffold uses.
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, describe } from 'node:test';
import { ROLE_LABEL } from '../../src/kubernetes/index.ts';
import { eventually, isReady, Namespace, run } from '../support/cluster.ts';
import { DEV_IMAGE, devSetting, loadDevImage } from '../support/kube-images.ts';
import { API_PORT, LOGGERS, RECOVERY_MS } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';

const PROFILE = ['--profile', 'dev'];
const CHANGED = 'src/logger/main.ts';
const SLOW = { timeoutMs: 900_000 };
const { LAB } = process.env;

describe('skaffold with the profile dev', () => {
  let namespace: Namespace;
  let directory: string;
  const step = storySteps(() => namespace.diagnose());

  function skaffold(...words: string[]): Promise<string> {
    const all = [
      ...words,
      ...PROFILE,
      '--namespace',
      namespace.name,
      '--interactive=false',
      '--update-check=false',
    ];
    return LAB ? run(LAB, ['skaffold', ...all], SLOW) : run('skaffold', all, SLOW);
  }

  /** Resolves once the labelled pod leads, and has committed more than `beyond` of the producer's messages. */
  const leading = (beyond: number) =>
    eventually('the leader has new messages', RECOVERY_MS, async () => {
      const [pod] = await namespace.pods(`${LOGGERS},${ROLE_LABEL}=leader`);
      const status = JSON.parse(await namespace.httpGet(pod.metadata.name, API_PORT, '/api/v1/status'));
      return status.role === 'leader' && status.offsets.commit > beyond ? status : undefined;
    });

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'distributed-logger-skaffold-'));
    await loadDevImage();
    namespace = await Namespace.create('skaffold');
  });
  after(async () => {
    await namespace?.[Symbol.asyncDispose]();
    await rm(directory, { recursive: true });
  });

  step('deploys the chart, whose loggers run the sources and elect a leader', async () => {
    assert.match(
      await skaffold('deploy', '--images', `distributed-logger=${DEV_IMAGE}`),
      /Deployments stabilized/,
    );
    const pods = await namespace.pods(LOGGERS);
    assert.deepEqual(
      pods.map((pod) => [pod.spec.containers[0].image, isReady(pod)]),
      Array(3).fill([DEV_IMAGE, true]),
    );
    await leading(0);
  });

  step('a changed source runs in the same containers, and the log continues', async () => {
    const before = await leading(0);
    const restartsOf = (pods) =>
      pods.map(({ metadata, status }) => [metadata.uid, status.containerStatuses[0].restartCount]);
    const pods = await namespace.pods(LOGGERS);
    const [{ dest }] = (await devSetting('/sync')).manual;
    const file = join(directory, dest, CHANGED);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, `${await readFile(CHANGED, 'utf8')}\nconsole.log('the change runs');\n`);
    const input = await run('tar', ['-cf', '-', '-C', directory, join('.', dest, CHANGED)]);
    for (const { metadata } of pods)
      await namespace.kubectl(
        ['exec', '-i', metadata.name, '--', 'tar', 'xmf', '-', '-C', '/', '--no-same-owner'],
        { input },
      );
    for (const { metadata } of pods)
      await eventually(`${metadata.name} runs the change`, RECOVERY_MS, async () =>
        (await namespace.kubectl(['logs', metadata.name])).includes('the change runs') ? true : undefined,
      );
    const restarted = await leading(before.offsets.commit);
    assert.ok(restarted.epoch > before.epoch);
    await leading(restarted.offsets.commit);
    assert.deepEqual(restartsOf(await namespace.pods(LOGGERS)), restartsOf(pods));
  });

  step('deletes what it has deployed', async () => {
    await skaffold('delete');
    assert.equal(
      await namespace.kubectl(['get', 'statefulsets,deployments,services', '--output', 'name']),
      '',
    );
  });
});
