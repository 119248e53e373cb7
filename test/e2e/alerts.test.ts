// docs/how-to/alert.md on the README's install: a rollout that crashes gives one Slack message, and its rollback gives another.
// It prints the time to the first message, and the CPU use with and without the sender.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cp, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, before, describe } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { findAlertmanager } from '../../scripts/tools/index.ts';
import { viewIn } from '../../src/page/view.js';
import { SLACK_CONFIG } from '../support/alertmanager.ts';
import { rowsOf, send } from '../support/api.ts';
import { startCli } from '../support/cli.ts';
import { eventually, Namespace } from '../support/cluster.ts';
import { S3_HOST as HOST } from '../support/kube-bucket.ts';
import { loadImage } from '../support/kube-images.ts';
import { blocksOf, runBlock } from '../support/kube-page.ts';
import { installForPods } from '../support/kube-pods-install.ts';
import { NAME, RECOVERY_MS, type Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { reachLeader } from './pods/access.ts';
import { scriptPod, tokenIn } from './pods/install.ts';

const { LAB } = process.env;
const MONITORING = 'deployment/distributed-logger-prometheus';
const SENDER = 'app.kubernetes.io/component=alerts';
const CAUSE = "KeyError: 'CHF'";
/** Two rounds of the sender. */
const MEASURED_MS = 60_000;
/** More than the sender and Alertmanager need to end an alert and to say so. */
const WATCHED_MS = 80_000;

function pricing(script: string) {
  const labels = { app: 'pricing' };
  const { spec } = scriptPod('pricing', script, { restartPolicy: 'Always' });
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'pricing' },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

/** The lab reaches no public registry, so it gets Debian's Alertmanager under the name that k8s/monitoring asks for. */
async function loadAlertmanagerImage(): Promise<void> {
  const [image] = /prom\/alertmanager:\S+/.exec(await readFile('k8s/monitoring/prometheus.yaml', 'utf8'));
  await using folder = await mkdtempDisposable(join(tmpdir(), 'distributed-logger-image-'));
  await cp(await findAlertmanager(), join(folder.path, 'bin/alertmanager'), { dereference: true });
  await cp('/usr/share/prometheus/alertmanager', join(folder.path, 'share/prometheus/alertmanager'), {
    recursive: true,
  });
  await writeFile(
    join(folder.path, 'Dockerfile'),
    'FROM node:24-slim\nCOPY bin /usr/bin\nCOPY share /usr/share\nENTRYPOINT ["/usr/bin/alertmanager"]\n',
  );
  await loadImage(image, folder.path);
}

describe('alerts on a broken workload', { skip: HOST === '' && 'pods cannot reach this machine' }, () => {
  const cleanup = new AsyncDisposableStack();
  let stack: Stack;
  let shop: Namespace;
  const messages = [];
  const step = storySteps(() => stack.namespace.diagnose());
  const kubectl = (...args: string[]) => stack.namespace.kubectl(args);
  const aboutShop = () => messages.filter(({ title }) => title.includes(`${shop.name}/`));

  async function senderMetrics(): Promise<string> {
    const [{ metadata }] = await stack.namespace.pods(SENDER);
    const pod = `/api/v1/namespaces/${stack.namespace.name}/pods/${metadata.name}`;
    return await kubectl('get', '--raw', `${pod}:8081/proxy/metrics`);
  }
  const senderWorks = () =>
    eventually('the sender searches and delivers', RECOVERY_MS, async () => {
      await sleep(2000);
      assert.equal((await senderMetrics()).match(/^\w+_alerts_(searching|delivering)\S* 1$/gm)?.length, 2);
      return true;
    });

  /** Prints the millicores of all loggers together, and those of the sender. */
  async function measure(what: string, hasSender: boolean): Promise<void> {
    const names = (await stack.loggers()).map(({ name }) => name);
    const sources = [
      ...names.map((name) => () => stack.ask(name, '/metrics')),
      ...(hasSender ? [senderMetrics] : []),
    ];
    const millicores = await Promise.all(
      sources.map(async (source) => {
        const read = async () => [
          Number(/^process_cpu_seconds_total (\S+)/m.exec(await source())[1]),
          Date.now(),
        ];
        const [firstSeconds, firstMs] = await read();
        await sleep(MEASURED_MS);
        const [lastSeconds, lastMs] = await read();
        return ((1e6 * (lastSeconds - firstSeconds)) / (lastMs - firstMs)).toFixed(1);
      }),
    );
    console.log(
      `millicores ${what}: loggers ${millicores.slice(0, names.length).join(' + ')}, sender ${millicores[names.length] ?? 0}`,
    );
  }

  before(async () => {
    const slack = createServer(async (request, response) => {
      const [attachment] = (await json(request)).attachments;
      messages.push({ ...attachment, timeMs: Date.now() });
      response.end('ok');
    });
    await once(slack.listen(0, HOST), 'listening');
    cleanup.defer(() => slack.close().closeAllConnections());
    if (LAB) await loadAlertmanagerImage();
    stack = await installForPods('values-pods.yaml', {}, cleanup);
    shop = cleanup.use(await Namespace.create('shop'));
    await shop.apply(pricing('setInterval(() => console.log("rates are loaded"), 5000)'));
    const config = structuredClone(SLACK_CONFIG);
    config.receivers[0].slack_configs[0].api_url = `http://${HOST}:${slack.address().port}`;
    config.route.group_interval = '10s';
    await stack.namespace.apply({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'distributed-logger-alertmanager' },
      stringData: { 'alertmanager.yaml': JSON.stringify(config) },
    });
  });
  after(async () => {
    await cleanup.disposeAsync();
    console.log(messages.map(({ title, text }) => `${title}\n${text}`).join('\n'));
  });

  step("the guide's commands start Alertmanager and the sender, whose token cannot append", async () => {
    const [monitoring, upgrade] = await blocksOf('docs/how-to/alert.md', '## Turn on alerts');
    await runBlock(stack.namespace, monitoring);
    // The lab has no images of Prometheus and Grafana.
    const patch = [1, 0].map((at) => ({ op: 'remove', path: `/spec/template/spec/containers/${at}` }));
    if (LAB) await kubectl('patch', MONITORING, '--type=json', '--patch', JSON.stringify(patch));
    await kubectl('rollout', 'status', MONITORING, '--timeout=5m');
    await measure('without the sender', false);
    await runBlock(stack.namespace, upgrade);
    await senderWorks();

    await using leader = await reachLeader(stack.namespace);
    const authorization = `Bearer ${await tokenIn(stack.namespace, 'generated-alerts-token')}`;
    const headers = { authorization, 'content-type': 'text/plain' };
    for (const [path, request] of [
      [`topics/pods.${shop.name}/log`, { body: 'forged' }],
      ['log', { body: 'forged' }],
      ['log', {}],
      ['topics/__audit/log', {}],
    ]) {
      const { status, text } = await send(`${leader.url}/api/v1/${path}`, { headers, ...request });
      assert.equal(status, 403, `${path}: ${text}`);
    }
    assert.deepEqual(aboutShop(), []);
  });

  step('a rollout that crashes gives a message with the cause and a link to its lines', async () => {
    const rolloutMs = Date.now();
    await shop.apply(pricing(`console.error("${CAUSE}"); process.exit(1)`));
    const { title, text, timeMs } = await eventually(
      'Slack gets a message',
      RECOVERY_MS,
      async () => aboutShop()[0],
    );
    console.log(`the first message came ${(timeMs - rolloutMs) / 1000} s after the rollout`);
    assert.match(title, /^shop-\w+\/pricing exited (once|\d+ times) with code 1 since the rollout at /);
    const [cause, command] = text.split('\n');
    assert.equal(cause, CAUSE);

    const [, link] = /^dlog page --kube '(.*)'$/.exec(command);
    const page = startCli(['page', '--kube', '--namespace', stack.namespace.name, link]);
    try {
      const url = new URL(
        await eventually('the web UI has an address', RECOVERY_MS, async () => page.lines[0]),
      );
      const { topic, q, since, until } = viewIn(url.search);
      const found = await send(
        new URL(`api/v1/search?${new URLSearchParams({ topic, q, since, until })}`, url).href,
      );
      assert.ok(
        rowsOf(found).some(({ message }) => message === CAUSE),
        found.text,
      );
    } finally {
      await page.interrupt();
    }
    await measure('while the alert fires', true);
  });

  step('deleting the leader and the sender gives no second message', async () => {
    await kubectl('delete', 'pod', '--selector=distributed-logger/role=leader');
    await kubectl('delete', 'pod', `--selector=${SENDER}`);
    await senderWorks();
    await sleep(WATCHED_MS);
    assert.equal(aboutShop().length, 1);
  });

  step('the rollback gives the resolution', async () => {
    const rollbackMs = Date.now();
    await shop.kubectl(['rollout', 'undo', 'deployment/pricing']);
    const { title, timeMs } = await eventually(
      'Slack gets a message',
      RECOVERY_MS,
      async () => aboutShop()[1],
    );
    console.log(`the resolution came ${(timeMs - rollbackMs) / 1000} s after the rollback`);
    assert.match(title, /^Resolved: shop-\w+\/pricing/);
    assert.equal(aboutShop().length, 2);
    assert.ok(!messages.some((one) => one.title.includes(`${NAME}-alerts`)));
  });
});
