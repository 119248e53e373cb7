// Builds a release, and publishes it to a local registry with the workflow's step. Then a user, who has only the release's files in an
// empty folder, runs the commands of the guides on the cluster of KUBECONFIG.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readdir, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import { findVmalert } from '../../scripts/tools/index.ts';
import { scriptPod } from '../e2e/pods/install.ts';
import { copyRepository, Machine } from '../install/machine.ts';
import { eventually, Namespace, run } from '../support/cluster.ts';
import { loadImage } from '../support/kube-images.ts';
import { CHART, RECOVERY_MS } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { Command, terminalEnvironment, withDocker } from '../support/user-project.ts';
import { VMALERT } from '../support/vmalert.ts';
import { Registry } from './registry.ts';

const { LAB } = process.env;
/** vmalert evaluates each minute, and looks half a minute back. */
const ALERT_MS = 300_000;
const ALERT_POLL_MS = 3000;
const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');
const { version } = JSON.parse(read('package.json'));
const VALUES = globSync('values-*.yaml', { cwd: CHART });

/** The commands in each `sh` block of a guide. */
const blocksOf = (guide: string): string[][] =>
  Array.from(read('docs/how-to', guide).matchAll(/^```sh\n(.*?)\n```$/gms), ([, block]) =>
    block.split(/(?<!\\)\n/),
  );
const [PREPARE, FIRST_SEARCH, FOR_GUIDES] = blocksOf('install.md');

// What `npm run` adds would make the user's npm act as if it were in this repository.
for (const name of Object.keys(process.env))
  if (/^npm_(?!config_registry$)/.test(name)) delete process.env[name];

describe('a release', () => {
  let root: string;
  let registry: Registry;
  let user: Machine;
  let shop: Namespace;
  let image: string;
  /** What the workflow's step passes to the attestations. */
  let digests: string;
  /** The user's REGISTRY is not the published one, so the install works only if the guide copies the image. */
  const shell = (command: string): Promise<string> =>
    user.run('bash', '-c', command.replaceAll('REGISTRY', `${registry.host}/mine`));
  const step = storySteps(async () => console.log(await shell('kubectl get pods,events --namespace logs')));

  /** Leaves the files in the user's folder, and deletes the clone that made them. */
  async function buildAndPublish(): Promise<void> {
    const clone = join(root, 'clone');
    await copyRepository(clone);
    const terminal = terminalEnvironment();
    const env = {
      ...terminal,
      ...(await withDocker(terminal)),
      ...registry.environment,
      REGISTRY: `${registry.host}/owner`,
      GITHUB_REF_NAME: `v${version}`,
      GITHUB_OUTPUT: join(root, 'outputs'),
    };
    const { steps } = parse(read('.github/workflows/release.yml')).jobs.release;
    for (const words of [
      [process.execPath, 'scripts/release.ts', env.REGISTRY, 'release', '--tag', env.GITHUB_REF_NAME],
      ['bash', '-eo', 'pipefail', '-c', steps.find(({ id }) => id === 'push').run],
    ]) {
      const command = new Command(words, clone, env);
      assert.equal(await command.ended, 0, command.lastOutput);
    }
    digests = read(env.GITHUB_OUTPUT);
    await cp(join(clone, 'release'), user.project, { recursive: true });
    await rm(clone, { recursive: true });
  }

  before(async () => {
    root = await realpath(await mkdtemp(join(tmpdir(), 'distributed-logger-release-test-')));
    registry = await Registry.start(join(root, 'registry'));
    image = `${registry.host}/owner/distributed-logger`;
    user = await Machine.make(join(root, 'user'), 22, join(root, 'cache'));
    // The guide changes the context.
    const KUBECONFIG = join(root, 'kubeconfig');
    await writeFile(KUBECONFIG, await run('kubectl', ['config', 'view', '--flatten', '--minify']), {
      mode: 0o600,
    });
    Object.assign(user.environment, registry.environment, { KUBECONFIG, npm_config_prefix: user.prefix });
    await buildAndPublish();
  });

  after(async () => {
    // Without `shop`, nothing was installed, and a namespace `logs` is somebody else's.
    if (shop) {
      await run('kubectl', ['delete', '--ignore-not-found', '--kustomize', 'docs/how-to/alerts']);
      await run('helm', ['uninstall', 'distributed-logger', '--namespace=logs', '--ignore-not-found']);
      await run('kubectl', ['delete', 'namespace', '--ignore-not-found', 'logs', shop.name]);
      // The lab's nodes keep the collectors' queues on this machine.
      const { hostPath } = parse(read(CHART, 'values.yaml')).collector;
      if (LAB) await rm(join(hostPath, 'logs'), { recursive: true, force: true, maxRetries: 5 });
    }
    await registry?.[Symbol.asyncDispose]();
    await rm(root, { recursive: true });
  });

  step('has a checksum for each of its files', async () => {
    const files = [
      `distributed-logger-${version}.tgz`,
      `distributed-logger-client-${version}.tgz`,
      `dlog-${version}.tgz`,
      `image-${version}.tar`,
      `manual-${version}.tar.gz`,
      `sbom-${version}.cdx.json`,
      ...VALUES,
    ].sort();
    assert.deepEqual((await readdir(user.project)).sort(), ['SHA256SUMS', ...files]);
    assert.equal(await shell('sha256sum --check SHA256SUMS'), files.map((file) => `${file}: OK\n`).join(''));
  });

  step("has the client's package, which an application can install", async () => {
    const [install] = /^npm install PATH.*/m.exec(read('docs/reference/client.md'));
    const program = `console.log(typeof require("@distributed-logger/client").Producer, typeof require("@distributed-logger/client/pino").default)`;
    const printed = await shell(
      `mkdir ../application && cd ../application && echo {} > package.json && ${install.replace('PATH/TO', user.project)} >&2 && node --eval '${program}'`,
    );
    assert.equal(printed, 'function function\n');
  });

  step('gives the attestations the digests that the registry has', async () => {
    const digestOf = async (name: string) =>
      (await shell(`skopeo inspect --raw docker://${name}:${version} | sha256sum`)).split(' ')[0];
    const chart = `${registry.host}/owner/charts/distributed-logger`;
    assert.equal(digests, `image=sha256:${await digestOf(image)}\nchart=sha256:${await digestOf(chart)}\n`);
  });

  step("has a chart that gives the repository's installs, with the published image", async () => {
    const published = `oci://${registry.host}/owner/charts/distributed-logger`;
    // Helm 4 prints what it has pulled before the objects.
    const objects = (text: string) => text.slice(text.indexOf('---\n'));
    const requiredForRemote =
      'collector.endpoint=https://logs.example.com,collector.clusterName=prod,collector.tokenSecret.name=logs-token';
    for (const files of [[], ...VALUES.map((file) => [file])]) {
      const flags = (folder: string) => [
        ...files.map((file) => `--values=${join(folder, file)}`),
        ...(files.includes('values-remote.yaml') ? [`--set=${requiredForRemote}`] : []),
      ];
      const expected = await run('helm', [
        'template',
        'x',
        CHART,
        `--set=image.repository=${image}`,
        ...flags(CHART),
      ]);
      assert.ok(expected.includes(`${image}:${version}`));
      assert.equal(objects(await user.run('helm', 'template', 'x', published, ...flags('.'))), expected);
    }
    const [pull] = /^helm pull .*/m.exec(await user.run('helm', 'show', 'readme', published));
    const pulled = await shell(
      `mkdir ../pulled && cd ../pulled && ${pull} >&2 && cat ${CHART}/values-pods.yaml`,
    );
    assert.equal(pulled, read(CHART, 'values-pods.yaml'));
  });

  step('leads to the first search with three commands', async () => {
    assert.equal(await run('kubectl', ['get', 'namespace', 'logs', '--ignore-not-found']), '');
    for (const command of PREPARE) await shell(command);
    const mine = `${registry.host}/mine/distributed-logger:${version}`;
    await registry.offerToNodes(mine);
    shop = await Namespace.create('shop');
    assert.equal(FIRST_SEARCH.length, 3);
    const [installChart, installDlog, search] = FIRST_SEARCH;
    await shell(installChart);
    await shell(installDlog);
    assert.equal(await shell('command -v dlog'), `${user.prefix}/bin/dlog\n`);
    const pod = scriptPod('checkout', `console.log('level=error msg="card declined"'); process.exitCode = 3`);
    pod.spec.containers[0].image = mine;
    await shop.apply(pod);
    await eventually('the line is found', RECOVERY_MS, async () => {
      assert.match(await shell(search), /card declined/);
      return true;
    });
    assert.match(await shell(`kubectl dlog logs --namespace ${shop.name} checkout`), /card declined/);
  });

  step('lists in its bill of materials exactly the packages that dlog has', async () => {
    const folder = join(user.prefix, 'lib/node_modules/distributed-logger');
    const installed = globSync('{dist/licenses/**,node_modules/{*,@*/*}}/package.json', { cwd: folder })
      .map((file) => JSON.parse(read(folder, file)))
      .map(({ name }) => name);
    const listed = JSON.parse(read(user.project, `sbom-${version}.cdx.json`)).components.map(
      ({ name }) => name,
    );
    for (const name of ['fastify', 'consul', 'preact', 'uplot', 'undici'])
      assert.ok(listed.includes(name), name);
    assert.deepEqual(new Set(listed), new Set(installed));
  });

  step('has every path that the guides name, and the same chart there', async () => {
    for (const command of FOR_GUIDES) await shell(command);
    const guides = globSync('docs/how-to/**/*.md', { cwd: user.project }).map((file) =>
      read(user.project, file),
    );
    const paths = guides.join('\n').match(/(?<=^|[\s`=])(src|test|scripts|charts|k8s|docs)\/[\w./-]*\w/gm);
    await user.run('ls', '-d', ...paths);
    const installed = await shell('helm get manifest distributed-logger');
    await shell(`helm upgrade distributed-logger ${CHART} --reuse-values`);
    assert.equal(await shell('helm get manifest distributed-logger'), installed);
  });

  step("raises the alert guide's alert for a container that has failed", async () => {
    if (LAB) await loadVmalertImage(join(root, 'vmalert'));
    const [apply] = blocksOf('alert.md').find(([first]) => first.endsWith('--kustomize docs/how-to/alerts'));
    await shell(apply);
    await shell('kubectl rollout status deployment/vmalert --timeout 3m');
    const pod = (
      await shell('kubectl get pods --selector app.kubernetes.io/name=vmalert --output name')
    ).trim();
    const get = (path: string) =>
      shell(`kubectl get --raw /api/v1/namespaces/logs/${pod.replace('pod/', 'pods/')}:8880/proxy${path}`);
    await eventually('ContainerFailed fires', ALERT_MS, async () => {
      await sleep(ALERT_POLL_MS);
      const { data } = JSON.parse(await get('/api/v1/alerts'));
      return data.alerts.find(
        ({ name, labels }) => name === 'ContainerFailed' && labels.namespace === shop.name,
      );
    });
    const [, page] = /localhost:8880(\S*)>/.exec(read('docs/how-to/alert.md'));
    assert.match(await get(page), /ContainerFailed/);
  });
});

/** The lab reaches no public registry, so it gets Debian's vmalert under the name that the guide asks for. */
async function loadVmalertImage(directory: string): Promise<void> {
  await mkdir(directory);
  await cp(await findVmalert(), join(directory, 'vmalert'), { dereference: true });
  await writeFile(
    join(directory, 'Dockerfile'),
    'FROM node:26-slim\nCOPY vmalert /\nENTRYPOINT ["/vmalert"]\n',
  );
  await loadImage(VMALERT.image, directory);
}
