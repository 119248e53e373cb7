// Runs the commands of the Kubernetes tutorial in the page's order, on a copy of the project, and compares their output with the page.
// It prints each output, from which the page can be updated.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { cp, mkdtempDisposable, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe } from 'node:test';
import { parse, parseAllDocuments } from 'yaml';
import { installConda } from '../../scripts/tools/conda.ts';
import { findBusybox, findPromtool } from '../../scripts/tools/index.ts';
import { eventually, run } from '../support/cluster.ts';
import { imageOf, loadGuardImage, loadImage } from '../support/kube-images.ts';
import { CHART, RECOVERY_MS } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { UserProject } from '../support/user-project.ts';

const NAME = 'distributed-logger';
const NAMESPACES = ['logs', 'logs-dev'];
/** The pod whose log the tutorial searches. */
const CHECKOUT = ['pod', 'checkout', '--namespace=default', '--ignore-not-found'];
/** The test uses an existing cluster, and has neither a browser nor a Git checkout. */
const NOT_RUN = /kind (create|delete) cluster|port-forward|git checkout/;
const { LAB, IMAGES_LOADED } = process.env;

const page = readFileSync('docs/tutorial/get-started.md', 'utf8');
const fences = [...page.slice(page.indexOf('## 4. ')).matchAll(/^```(\w*)\n(.*?)\n```$/gms)];
/** Each block of commands, with the output that the page shows for it. */
const blocks = fences.flatMap(([, language, commands], at) => {
  const [, nextLanguage, next] = fences[at + 1] ?? [];
  return language === 'sh' && !NOT_RUN.test(commands)
    ? { commands, shown: nextLanguage === '' ? next : '' }
    : [];
});

/** A line without what differs between runs: numbers, generated names, times and the width of columns. */
const shapeOf = (line: string): string =>
  line
    .replaceAll(/(collector|events|producer|prometheus|grafana|dashboards|tokens)(-[a-z0-9]{5,10})+\b/g, '$1')
    .replaceAll(/\d[\w.:-]*( m?s\b)?/g, '#')
    .replaceAll(/\s+/g, ' ')
    .trim();

/** Every line on the page must occur in the output. An ellipsis stands for text that the page leaves out. */
function assertShown(shown: string, output: string): void {
  const printed = output.split('\n').map(shapeOf);
  const isPrinted = (line: string) =>
    printed.some((one) => line.split('…').every((piece) => one.includes(shapeOf(piece))));
  assert.deepEqual(
    shown.split('\n').filter((line) => !isPrinted(line)),
    [],
    output,
  );
}

const rolesIn = (pods: string): string[][] =>
  Array.from(pods.matchAll(/^(\S+) .* (leader|follower)$/gm), ([, pod, role]) => [pod, role]);
const numbersIn = (text: string): number[] =>
  Array.from(text.matchAll(/Message: (\d+)/g), ([, number]) => Number(number));

function assertConsecutive(numbers: number[], count: number): void {
  assert.deepEqual(
    numbers,
    Array.from({ length: count }, (_, at) => numbers[0] + at),
  );
}

/** The lab has no registry, so the Prometheus image is made from conda-forge's build. Debian's build lacks the discovery of pods. */
async function loadPrometheusImage(): Promise<void> {
  const objects = parseAllDocuments(readFileSync('k8s/monitoring/prometheus.yaml', 'utf8'));
  const { image } = objects.at(-1).toJS().spec.template.spec.containers[0];
  await using folder = await mkdtempDisposable(join(tmpdir(), 'distributed-logger-image-'));
  await installConda('prometheus', '2.34.0', join(folder.path, 'conda'));
  await cp(await findBusybox(), join(folder.path, 'wget'), { dereference: true });
  await cp(await findPromtool(), join(folder.path, 'promtool'), { dereference: true });
  await writeFile(
    join(folder.path, 'Dockerfile'),
    'FROM node:26-slim\nCOPY conda/bin/prometheus promtool wget /usr/local/bin/\nENTRYPOINT ["prometheus"]\n',
  );
  await loadImage(image, folder.path);
}

/** The tutorial's pod only runs `echo`, so the lab's Node.js image can stand in for BusyBox. */
async function loadEchoImage(): Promise<void> {
  const [image] = /busybox:\S+/.exec(page);
  await using folder = await mkdtempDisposable(join(tmpdir(), 'distributed-logger-image-'));
  await writeFile(join(folder.path, 'Dockerfile'), 'FROM node:26-slim\nCMD ["sh"]\n');
  await loadImage(image, folder.path);
}

describe('the Kubernetes tutorial', () => {
  let project: UserProject;
  let leader: string;
  const step = storySteps(async () =>
    console.log(await project.shell('kubectl get pods; kubectl events --types=Warning')),
  );

  function take(pattern: RegExp) {
    const block = blocks.shift();
    assert.match(block.commands, pattern);
    return block;
  }

  /** Runs the next block. With `check`, it repeats the block until the cluster has settled, as a reader would. */
  async function enter(pattern: RegExp, check?: (output: string) => void): Promise<string> {
    const { commands, shown } = take(pattern);
    const attempt = async () => {
      const output = await project.shell(commands);
      check?.(output);
      return { output };
    };
    const { output } = await (check ? eventually(commands, RECOVERY_MS, attempt) : attempt());
    if (shown) console.log(`$ ${commands}\n${output}`);
    assertShown(shown, output);
    return output;
  }

  function noteLeader(pods: string): void {
    const roles = rolesIn(pods);
    assert.deepEqual(roles.map(([, role]) => role).sort(), ['follower', 'follower', 'leader']);
    [leader] = roles.find(([, role]) => role === 'leader');
  }

  const routesToLeader = (slices: string): void =>
    assert.deepEqual(slices.match(/distributed-logger-\d/g), [leader]);

  before(async () => {
    const existing = await run('kubectl', ['get', 'namespace', ...NAMESPACES, '--ignore-not-found']);
    assert.equal(existing, '', `this test deletes the namespaces ${NAMESPACES}, so they must not exist yet`);
    assert.equal(
      await run('kubectl', ['get', ...CHECKOUT]),
      '',
      'this test deletes the pod default/checkout',
    );
    project = await UserProject.copy();
    await project.copyKubeconfig();
    if (!LAB) return;
    if (!IMAGES_LOADED) await run(LAB, ['consul-image', await imageOf('consul')]);
    await loadPrometheusImage();
    await loadGuardImage();
    await loadEchoImage();
  });
  after(async () => {
    if (project === undefined) return;
    await project[Symbol.asyncDispose]();
    await run('kubectl', ['delete', ...CHECKOUT]);
    // Deleting the namespace would leave the ClusterRoles.
    await run('helm', ['uninstall', NAME, '--namespace=logs', '--ignore-not-found']);
    await run('kubectl', ['delete', 'namespace', ...NAMESPACES, '--ignore-not-found']);
    const { hostPath } = parse(readFileSync(`${CHART}/values.yaml`, 'utf8')).collector;
    if (LAB) await rm(join(hostPath, 'logs'), { recursive: true, force: true, maxRetries: 5 });
  });

  step('installs the chart', async () => {
    const cluster = (await run('kubectl', ['config', 'current-context'])).trim().replace(/^kind-/, '');
    await project.shell(take(/^docker build/).commands.replace(`--name ${NAME}`, `--name ${cluster}`));
    await enter(/helm install/);
  });

  step('finds the leader by its label, its Service and its messages', async () => {
    await enter(/^kubectl get pods/, noteLeader);
    await enter(/endpointslices/, routesToLeader);
    await enter(/^kubectl logs/, (output) => assertConsecutive(numbersIn(output), 3));
  });

  step('deletes the leader, and the numbers continue under another', async () => {
    const deleted = leader;
    assert.match(await enter(/^kubectl delete pod/), new RegExp(deleted));
    await enter(/kubectl get pods/, noteLeader);
    assert.notEqual(leader, deleted);
    await enter(/endpointslices/, routesToLeader);
    await enter(/dlog tail/, (output) => assertConsecutive(numbersIn(output), 6));
    assert.match(await enter(/dlog history/), new RegExp(leader));
  });

  step("finds a pod's error, also after the pod is deleted", async () => {
    const linesOf = (output: string) => output.split('\n').filter((line) => line.includes('card declined'));
    await enter(/^kubectl run checkout/);
    await enter(/dlog search/, (output) =>
      assert.deepEqual(linesOf(output), ['checkout  error  card declined']),
    );
    assert.deepEqual(linesOf(await enter(/dlog logs/)), ['level=error msg="card declined"']);
  });

  step('Prometheus names the new leader', async () => {
    await enter(/k8s\/monitoring/);
    // The lab has no images of Grafana and Alertmanager.
    const patch = JSON.stringify(
      [2, 1].map((at) => ({ op: 'remove', path: `/spec/template/spec/containers/${at}` })),
    );
    if (LAB)
      await project.shell(`kubectl patch deployment ${NAME}-prometheus --type json --patch '${patch}'`);
    await enter(/^kubectl wait/);
    await enter(/promtool query/, (output) => {
      assert.deepEqual(output.match(/=> \d/g), ['=> 1', '=> 0', '=> 0']);
      assert.match(output, new RegExp(`"${leader}"} => 1`));
    });
    const query = `promtool query instant http://127.0.0.1:9090 'sum(up{job="${NAME}-consul"})'`;
    await eventually('Prometheus scrapes Consul', RECOVERY_MS, async () => {
      const output = await project.shell(
        `kubectl exec deployment/${NAME}-prometheus -c prometheus -- ${query}`,
      );
      return output.includes('=> 3 ') || undefined;
    });
  });

  step('an edit under skaffold dev changes what the leader prints', async () => {
    const started = take(/^skaffold dev$/);
    const skaffold = project.start(started.commands);
    await skaffold.prints(/Watching for changes/);
    await skaffold.prints(/Received Message: \d+/, { deadlineMs: RECOVERY_MS });
    const from = skaffold.output.length;
    const edit = take(/printer\.ts/);
    await project.shell(edit.commands);
    await skaffold.prints(/(Stored Message: \d+.*){2}/s, { from, deadlineMs: RECOVERY_MS });
    console.log(skaffold.output);
    assertShown(started.shown, skaffold.output);
    assertShown(edit.shown, skaffold.output);
    assert.equal(await skaffold.pressCtrlC(), 0);
    assert.deepEqual(blocks, [], 'every block has run');
  });
});
