// docs/how-to/alert.md on the README's install: a rollout that crashes gives one Slack message, and its rollback gives another.
// Ordinary events in between raise no alert, and a search raises one. It prints the time to the first message, and the CPU use with and without the sender.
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
import { PATIENCE_MS } from '../../src/common/contract/pod-states.ts';
import { viewIn } from '../../src/interfaces/web/view.ts';
import { Lab } from '../faults/lab.ts';
import { uncordon } from '../faults/nemesis/drains.ts';
import { SLACK_CONFIG, startAlertmanager } from '../support/alertmanager.ts';
import { rowsOf, send } from '../support/api.ts';
import { startCli } from '../support/cli.ts';
import { eventually, Namespace } from '../support/cluster.ts';
import { S3_HOST as HOST } from '../support/kube-bucket.ts';
import { loadGuardImage, loadImage } from '../support/kube-images.ts';
import { blocksOf, runBlock } from '../support/kube-page.ts';
import { installForPods } from '../support/kube-pods-install.ts';
import { RECOVERY_MS, type Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { reachLeader } from './pods/access.ts';
import { scriptPod, tokenIn } from './pods/install.ts';

const { LAB } = process.env;
const MONITORING = 'deployment/distributed-logger-prometheus';
const SENDER = 'app.kubernetes.io/component=alerts';
const CAUSE = "KeyError: 'CHF'";
/** Two rounds of the sender. */
const MEASURED_MS = 60_000;
/** The boot, the restarts of its pods, and a round. */
const BOOT_MS = 240_000;
const LOOKBACK_MS = 15 * 60_000;
const FIRING = ['Declined pay firing', 'WorkloadCrashing pricing firing'];
const SERVES = 'setInterval(() => console.log("rates are loaded"), 5000)';

function deployment(name: string, script: string, replicas = 1, type = 'RollingUpdate') {
  const labels = { app: name };
  const { spec } = scriptPod(name, script, { restartPolicy: 'Always' });
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: {
      replicas,
      strategy: { type },
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec },
    },
  };
}

function job(name: string, script: string, more = {}) {
  const { spec } = scriptPod(name, script);
  return { apiVersion: 'batch/v1', kind: 'Job', metadata: { name }, spec: { template: { spec }, ...more } };
}

/** Its first attempt fails. */
function retriedJob() {
  const indexed = { completions: 1, completionMode: 'Indexed', backoffLimitPerIndex: 2 };
  const sync = job('sync', 'process.exit(process.env.FAILURES === "0" ? 1 : 0)', indexed);
  const fieldPath = "metadata.annotations['batch.kubernetes.io/job-index-failure-count']";
  sync.spec.template.spec.containers[0].env = [{ name: 'FAILURES', valueFrom: { fieldRef: { fieldPath } } }];
  return sync;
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
    'FROM node:26-slim\nCOPY bin /usr/bin\nCOPY share /usr/share\nENTRYPOINT ["/usr/bin/alertmanager"]\n',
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
  const aboutPricing = () => messages.filter(({ title }) => title.includes(`${shop.name}/pricing`));
  /** A second Alertmanager runs on this machine, where it keeps its state through drains and reboots. */
  let outside: Awaited<ReturnType<typeof startAlertmanager>>;
  const notifications = () =>
    outside.notified
      .filter(({ labels }) => [undefined, shop.name, stack.namespace.name].includes(labels.namespace))
      .map(({ labels, status }) => `${labels.alertname} ${labels.workload} ${status}`)
      .sort();

  /** On a slow cluster, the line of the search may be too old already. */
  const assertOnlyFiring = () =>
    assert.deepEqual(
      notifications().filter((one) => one !== 'Declined pay resolved'),
      FIRING,
    );

  async function senderMetrics(): Promise<string> {
    const [{ metadata }] = await stack.namespace.pods(SENDER);
    const pod = `/api/v1/namespaces/${stack.namespace.name}/pods/${metadata.name}`;
    return await kubectl('get', '--raw', `${pod}:8081/proxy/metrics`);
  }
  const senderWorks = () =>
    eventually('the sender searches and delivers', RECOVERY_MS, async () => {
      await sleep(2000);
      const states = (await senderMetrics()).match(/^\w+_alerts_(searching|search_working|delivering)\b.*/gm);
      assert.ok(states.length >= 3 && states.every((line) => line.endsWith(' 1')), `${states}`);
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
    if (LAB) await loadGuardImage();
    const folder = cleanup.use(await mkdtempDisposable(join(tmpdir(), 'distributed-logger-alerts-')));
    const owner = { after: (end) => cleanup.defer(end) };
    outside = await startAlertmanager(owner, folder.path, { host: HOST, route: { group_interval: '10s' } });
    stack = await installForPods('values-pods.yaml', {}, cleanup);
    shop = cleanup.use(await Namespace.create('shop'));
    await shop.apply(deployment('pricing', SERVES, 1, 'Recreate'));
    await shop.apply(deployment('web', SERVES, 3));
    const config = structuredClone(SLACK_CONFIG);
    config.receivers[0].slack_configs[0].api_url = `http://${HOST}:${slack.address().port}`;
    Object.assign(config.route, { group_wait: '10s', group_interval: '10s' });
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
    // Its alert lasts for the lookback, so it comes first.
    await shop.apply(job('pay', 'console.log("card declined")'));
    const searches = JSON.stringify([{ name: 'Declined', query: 'workload:=pay "card declined"' }]);
    const extended = upgrade
      .replace(':9093}', `:9093,http://${outside.address}}`)
      .replace('--set ', `--set-json 'alerts.searches=${searches}' --set `);
    await runBlock(stack.namespace, extended);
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
    assert.deepEqual(aboutPricing(), []);
  });

  step('a rollout that crashes gives a message with the cause and a link to its lines', async () => {
    const rolloutMs = Date.now();
    await shop.apply(deployment('pricing', `console.error("${CAUSE}"); process.exit(1)`, 1, 'Recreate'));
    const { title, text, timeMs } = await eventually(
      'Slack gets a message',
      PATIENCE_MS + RECOVERY_MS,
      async () => aboutPricing()[0],
    );
    console.log(`the first message came ${(timeMs - rolloutMs) / 1000} s after the rollout`);
    assert.match(title, /^\[critical\] shop-\w+\/pricing exited \d+ times with code 1 since the rollout at /);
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
    assert.equal(aboutPricing().length, 1);
  });

  step('a rollout, a Job with a retry and a drain of each node raise no alert', async () => {
    await shop.apply(retriedJob());
    await shop.kubectl(['rollout', 'restart', 'deployment/web']);
    await shop.kubectl(['wait', '--for=condition=Complete', 'job/sync', '--timeout=3m']);
    assert.equal((await shop.get('job', 'sync')).status.failed, 1);
    for (const node of new Set((await stack.loggers()).map((logger) => logger.node))) {
      cleanup.defer(() => uncordon(node));
      for (const pods of ['app in (web, pricing)', 'app.kubernetes.io/name=distributed-logger'])
        await kubectl(
          'drain',
          node,
          `--pod-selector=${pods}`,
          '--ignore-daemonsets',
          '--delete-emptydir-data',
          '--timeout=5m',
        );
      await uncordon(node);
      await stack.rolledOut();
    }
    await senderWorks();
    assertOnlyFiring();
  });

  step(
    'a rebooted node raises no alert',
    async () => {
      const lab = Lab.fromEnvironment();
      const [{ spec }] = await shop.pods('app=web');
      await lab.node('kill', spec.nodeName);
      await lab.node('start', spec.nodeName);
      await sleep(BOOT_MS);
      await senderWorks();
      assertOnlyFiring();
    },
    { skip: !LAB && 'only the lab can reboot a node' },
  );

  step('the rollback and the age of the line give one resolution each', async () => {
    const rollbackMs = Date.now();
    await shop.kubectl(['rollout', 'undo', 'deployment/pricing']);
    const { timeMs } = await eventually('Slack gets the resolution', RECOVERY_MS, async () =>
      messages.find(({ title }) => /^Resolved: shop-\w+\/pricing/.test(title)),
    );
    console.log(`the resolution came ${(timeMs - rollbackMs) / 1000} s after the rollback`);
    await eventually(
      'both alerts are resolved',
      LOOKBACK_MS,
      async () => notifications().length >= 4 || undefined,
    );
    const resolved = FIRING.map((one) => one.replace('firing', 'resolved'));
    assert.deepEqual(notifications(), [...FIRING, ...resolved].sort());
  });
});
