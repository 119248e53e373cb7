// The README's `skaffold dev`, on a copy of the project and beside an install. The steps run in order and share one log.
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { after, before, describe } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ROLE_LABEL } from '../../src/common/kubernetes/index.ts';
import { eventually, isReady, run } from '../support/cluster.ts';
import { imageOf } from '../support/kube-images.ts';
import { CHART, RECOVERY_MS } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { type Command, documented, UserProject } from '../support/user-project.ts';

const NAMESPACE = 'logs-dev';
const NAME = 'distributed-logger';
const ADDRESS = 'http://localhost:8080';
const CONSUL = 'http://localhost:8500';
const PROGRAMS = 'app.kubernetes.io/component in (logger,producer)';
/** Loggers and producer import both files. */
const [EDITED, BROKEN] = ['src/common/lib/program.ts', 'src/common/config.ts'];
const TYPO = '\nconst typo = ;\n';
/** Six failed liveness probes, 5 s apart, would restart a container. */
const BEYOND_LIVENESS_MS = 36_000;
const { LAB, IMAGES_LOADED } = process.env;

const kubectl = (...args: string[]) => run('kubectl', ['--namespace', NAMESPACE, ...args]);
const podsOf = async (selector: string) =>
  JSON.parse(await kubectl('get', 'pods', '--selector', selector, '--output', 'json')).items;
const containers = async () =>
  (await podsOf(PROGRAMS)).map(({ metadata, status }) => [
    metadata.uid,
    status.containerStatuses[0].restartCount,
  ]);
const ask = (path: string, options = {}) =>
  fetch(ADDRESS + path, { redirect: 'manual', signal: AbortSignal.timeout(RECOVERY_MS), ...options });
const epoch = async () => (await (await ask('/api/v1/status')).json()).epoch;

const serves = (path: string, pattern: RegExp) =>
  eventually(`${path} has ${pattern}`, RECOVERY_MS, async () =>
    pattern.test(await (await ask(path)).text()) ? true : undefined,
  );

/** Waits until all loggers and the producer are ready, and have printed these lines since their last start. */
const allRun = (...lines: string[]) =>
  eventually(`all programs run ${lines}`, RECOVERY_MS, async () => {
    await sleep(1000);
    const pods = await podsOf(PROGRAMS);
    assert.deepEqual(pods.map(isReady), [true, true, true, true]);
    for (const { metadata } of pods) {
      const printed = (await kubectl('logs', metadata.name))
        .split(/^dev: starting/m)
        .at(-1)
        .split('\n');
      for (const line of lines) assert.ok(printed.includes(line), `${metadata.name} has printed ${line}`);
    }
    return true;
  });

describe('skaffold dev', () => {
  let project: UserProject;
  let skaffold: Command;
  let install: string | undefined;
  let firstContainers: unknown;
  /** Values by their offsets. */
  const acknowledged = new Map<number, string>();
  const step = storySteps(async () => {
    console.log(skaffold?.lastOutput);
    console.log(await kubectl('get', 'pods'), await kubectl('events', '--types=Warning'));
  });
  const installed = () =>
    run('kubectl', [
      ...['get', 'statefulsets,deployments,daemonsets,services,configmaps,secrets'],
      ...['--output', 'custom-columns=:kind,:metadata.name,:metadata.uid,:metadata.generation'],
    ]);

  async function start(command: string): Promise<void> {
    skaffold = project.start(await documented('README.md', command));
    await skaffold.prints(/Port forwarding .* -> http:\/\/127.0.0.1:8080/);
    await skaffold.prints(/Watching for changes/);
  }

  async function append(headers = {}): Promise<void> {
    const body = `append ${acknowledged.size}`;
    const response = await ask('/api/v1/log', { method: 'POST', body, headers });
    const text = await response.text();
    // A leader that stops may leave this open, as it may for any client.
    if (text.includes('"code":"outcome-unknown"')) return append(headers);
    assert.equal(response.status, 200, text);
    acknowledged.set(JSON.parse(text).offset, body);
  }

  /** Appends and loads the page before, during and after the action. No request may fail. */
  async function keepsServing(action: () => Promise<unknown>): Promise<void> {
    const use = async () => {
      await append();
      assert.match(await (await ask('/')).text(), /<title>/);
    };
    await use();
    let isDone = false;
    const using = async () => {
      for (; !isDone; await sleep(200)) await use();
    };
    await Promise.all([using(), action().finally(() => (isDone = true))]);
    await use();
  }

  async function assertLogIsWhole(headers = {}): Promise<void> {
    const response = await ask('/api/v1/log?offset=0&limit=10000&consistency=linearizable', { headers });
    const rows = (await response.text())
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    for (const [offset, value] of acknowledged) assert.equal(rows[offset].value, value);
  }

  async function end(): Promise<void> {
    assert.equal(await skaffold.pressCtrlC(), 0);
    assert.equal(
      await kubectl('get', 'statefulsets,deployments,daemonsets,services', '--output', 'name'),
      '',
    );
    await assert.rejects(ask('/'));
    assert.equal(await installed(), install);
  }

  before(async () => {
    const existing = await run('kubectl', ['get', 'namespace', NAMESPACE, '--ignore-not-found']);
    assert.equal(existing, '', `this test deletes the namespace ${NAMESPACE}, so it must not exist yet`);
    project = await UserProject.copy();
    if (LAB && !IMAGES_LOADED) await run(LAB, ['consul-image', await imageOf('consul')]);
    // The README's install, in the namespace of the context. Only its objects matter here, so no node runs its pods.
    const nowhere = ['logger', 'producer', 'consul', 'collector'].map(
      (part) => `--set=${part}.nodeSelector.no=node`,
    );
    await run('helm', [
      'install',
      NAME,
      CHART,
      `--values=${CHART}/values-pods.yaml`,
      '--no-hooks',
      ...nowhere,
    ]);
    install = await installed();
  });
  after(async () => {
    if (project === undefined) return;
    await project[Symbol.asyncDispose]();
    await run('kubectl', ['delete', 'namespace', NAMESPACE, '--ignore-not-found']);
    if (LAB) await rm(`/var/lib/distributed-logger/${NAMESPACE}`, { recursive: true, force: true });
    if (install === undefined) return;
    await run('helm', ['uninstall', NAME]);
    await run('kubectl', [
      'delete',
      'pvc',
      '--selector',
      `app.kubernetes.io/instance=${NAME}`,
      '--wait=false',
    ]);
  });

  step(
    'starts a leader that prints the producer’s messages, and takes appends at localhost:8080',
    async () => {
      await start('skaffold dev');
      await skaffold.prints(/Received Message: \d+/, { deadlineMs: RECOVERY_MS });
      await append();
      firstContainers = await containers();
    },
  );

  step('localhost:8500 shows the election in Consul', async () => {
    await skaffold.prints(/Port forwarding .* -> http:\/\/127.0.0.1:8500/);
    const response = await fetch(`${CONSUL}/v1/kv/${NAME}/?keys`);
    assert.equal(response.status, 200);
    assert.notDeepEqual(await response.json(), []);
  });

  step('another pod gets no token from the gateway, and cannot change the sources', async () => {
    const [{ status }] = await podsOf('app.kubernetes.io/component=gateway');
    const script = `
      const ask = (url, options) => fetch(url, options).then(({ status }) => status, ({ cause }) => cause.code);
      const sources = async () => (await fetch('http://${NAME}-gateway:8090')).text();
      const before = await sources();
      await ask('http://${NAME}-gateway:8090', { method: 'PUT', body: '{"config.ts":""}' });
      console.log(JSON.stringify([
        await ask('http://${status.podIP}:8080/api/v1/log'),
        await ask('http://${status.podIP}:8500/v1/kv/?keys'),
        await ask('http://${NAME}-leader:8080/api/v1/log'),
        await ask('http://${NAME}-leader:8080/api/v1/log', { method: 'POST', body: 'x' }),
        before === await sources(),
      ]));`;
    const output = await kubectl('exec', `deployment/${NAME}-producer`, '--', 'node', '--eval', script);
    assert.deepEqual(JSON.parse(output), ['ECONNREFUSED', 'ECONNREFUSED', 401, 401, true]);
  });

  step('an edit restarts all programs in their containers, and no request fails', async () => {
    const before = await epoch();
    await keepsServing(async () => {
      await project.edit(EDITED, (text) => `${text}\nconsole.log('the first edit');\n`);
      await allRun('the first edit');
    });
    assert.ok((await epoch()) > before);
    assert.deepEqual(await containers(), firstContainers);
  });

  step('edits of the page show without a restart or a build', async () => {
    const from = skaffold.output.length;
    await project.edit('src/interfaces/web/index.html', (text) => text.replace('<title>', '<title>Edited '));
    await project.edit('src/interfaces/web/styles/page.css', (text) => `${text}\n.edited { color: red; }\n`);
    await project.edit('src/interfaces/web/app.tsx', (text) =>
      text.replace('Skip to the content', 'Edited skip'),
    );
    await serves('/', /<title>Edited /);
    await serves('/page/bundle.css', /\.edited/);
    await serves('/page/bundle.js', /Edited skip/);
    assert.doesNotMatch(skaffold.output.slice(from), /dev: starting|Building \[/);
    assert.deepEqual(await containers(), firstContainers);
  });

  step('a typo stops the programs, and shows in the terminal and at localhost:8080', async () => {
    const from = skaffold.output.length;
    await project.edit(BROKEN, (text) => text + TYPO);
    await serves('/', /config\.ts.*SyntaxError/s);
    await sleep(BEYOND_LIVENESS_MS);
    await skaffold.prints(/SyntaxError/, { from, deadlineMs: RECOVERY_MS });
    assert.deepEqual((await podsOf(PROGRAMS)).map(isReady), [false, false, false, false]);
    assert.deepEqual(await containers(), firstContainers);
  });

  step('after the typo is mended, the earlier edits still run', async () => {
    await project.edit(BROKEN, (text) => text.replace(TYPO, `\nconsole.log('the second edit');\n`));
    await allRun('the first edit', 'the second edit');
    await append();
  });

  step('the leader is deleted: no request fails, and its new pod has the edits', async () => {
    const before = await epoch();
    await keepsServing(async () => {
      await kubectl('delete', 'pod', '--selector', `${ROLE_LABEL}=leader`);
      await allRun('the first edit', 'the second edit');
    });
    assert.ok((await epoch()) > before);
  });

  step('the edits and the log survive the deletion of all pods that have them', async () => {
    await kubectl('delete', 'pod', '--selector', 'app.kubernetes.io/component in (logger,producer,gateway)');
    await allRun('the first edit', 'the second edit');
    await serves('/', /<title>Edited /);
    await append();
    await assertLogIsWhole();
  });

  step('Ctrl-C removes the release, and leaves the other install as it was', end);

  step('the profile pods continues the log, collects lines, and asks for a token', async () => {
    await start('skaffold dev --profile pods');
    assert.equal((await ask('/api/v1/log')).status, 401);
    const token = await kubectl('create', 'token', `${NAME}-admin`, '--audience', NAME);
    const headers = { authorization: `Bearer ${token.trim()}` };
    await append(headers);
    await assertLogIsWhole(headers);
    await project.edit(EDITED, (text) => `${text}\nconsole.log('the third edit');\n`);
    await allRun('the first edit', 'the second edit', 'the third edit');
    await eventually('the collectors and the watcher of Events run the edit', RECOVERY_MS, async () => {
      const pods = await podsOf('app.kubernetes.io/component=collector');
      for (const { metadata } of pods)
        assert.match(await kubectl('logs', metadata.name), /^the third edit$/m);
      return (pods.length > 1 && pods.every(isReady)) || undefined;
    });
    const search = `/api/v1/search?${new URLSearchParams({ topic: `pods.${NAMESPACE}`, q: '"the third edit"' })}`;
    await eventually('the collector has stored the line', RECOVERY_MS, async () => {
      const rows = (await (await ask(search, { headers })).text()).trim().split('\n');
      return rows.find((row) => JSON.parse(row).value?.includes('the third edit'));
    });
  });

  step('Ctrl-C ends that profile too', end);
});
