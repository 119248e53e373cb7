// The README's install with the chart's own resources, new and as an upgrade of the last release. The steps of each share its installation.

import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import { after, before, describe } from 'node:test';
import { parse } from 'yaml';
import { send } from '../support/api.ts';
import { runCli } from '../support/cli.ts';
import { eventually, Namespace } from '../support/cluster.ts';
import { loadReleaseImage } from '../support/kube-images.ts';
import { assertExactlyOnce, numbersOf } from '../support/kube-numbers.ts';
import { CHART, defaults, NAME, RECOVERY_MS, RELEASE, Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { RELEASES, release } from '../support/releases.ts';
import { merged } from '../support/values.ts';
import { accessSteps, reachLeader } from './pods/access.ts';
import { HOST_PATH, readerOf, scriptPod, tokenIn } from './pods/install.ts';

const { LAB } = process.env;
const LEADER = 'distributed-logger/role=leader';
const PROGRESS = 10;
const PAGE_RECORDS = 1000;

const web = ({ name }: Namespace) =>
  scriptPod(
    'web',
    `let n = 0; setInterval(() => console.log(JSON.stringify({ msg: 'paid in ${name}', n: n++ })), 500)`,
  );

/** Installs values-pods.yaml of a chart, with two namespaces whose pods print numbers. */
async function install(chart: string, image: object, more = {}) {
  const [shop, noisy] = [await Namespace.create('shop'), await Namespace.create('noisy')];
  for (const namespace of [shop, noisy]) await namespace.apply(web(namespace));
  const pods = parse(await readFile(`${chart}/values-pods.yaml`, 'utf8'));
  const own = { logger: {}, producer: { rate: 5 }, collector: { hostPath: HOST_PATH }, image };
  const values = merged(merged(pods, own), more);
  const stack = await Stack.install(values, { chart });
  return { stack, shop, noisy, reader: await readerOf(stack) };
}
type Installed = Awaited<ReturnType<typeof install>>;

async function uninstall(installed?: Installed): Promise<void> {
  if (!installed) return;
  const { stack, shop, noisy } = installed;
  // Deleting the namespace would leave the ClusterRoles.
  await stack.namespace.helm(['uninstall', RELEASE]);
  for (const made of [stack, shop, noisy]) await made[Symbol.asyncDispose]();
  await stack.namespace.kubectl(['wait', '--for=delete', 'pod', '--all', '--timeout=3m']).catch(() => {});
  if (LAB) await rm(HOST_PATH, { recursive: true, force: true, maxRetries: 5 });
}

/** Waits for new numbers of the producer and of a pod. Both are stored exactly once. */
async function assertNumbersGoOn({ reader, shop }: Installed): Promise<void> {
  const stored = async () => {
    for (const rows = []; ; ) {
      const { status, text } = await reader.ask(`/api/v1/log?offset=${rows.length}&limit=${PAGE_RECORDS}`);
      assert.equal(status, 200, text);
      const page = text.split('\n').filter(Boolean);
      rows.push(...page.map((row) => JSON.parse(row)));
      if (page.length < PAGE_RECORDS) return { count: numbersOf(rows).length, rows };
    }
  };
  const { count } = await eventually('the leader answers', RECOVERY_MS, stored);
  const { rows } = await eventually('the producer goes on', RECOVERY_MS, async () => {
    const now = await stored();
    return now.count >= count + PROGRESS ? now : undefined;
  });
  assertExactlyOnce(new Map([['the leader', rows]]));
  const printed = (await shop.kubectl(['logs', 'web'])).trim().split('\n');
  await eventually('each line of the pod is stored', RECOVERY_MS, async () => {
    for (let from = 0; from < printed.length; from += 25) {
      const wanted = printed.slice(from, from + 25);
      const found = await reader.search(`pods.${shop.name}`, `pod:=web n:>=${from} n:<${from + 25}`);
      assert.deepEqual(
        wanted.filter((line) => found.filter(({ value }) => value.includes(line)).length !== 1),
        [],
      );
    }
    return true;
  });
}

describe("the README's install", () => {
  let installed: Installed;
  const step = storySteps(() => installed.stack.namespace.diagnose());

  before(async () => {
    // The steps on access also ask Kafka's port.
    installed = await install(CHART, defaults.image, { kafka: { enabled: true } });
  });
  after(() => uninstall(installed));

  step('dlog finds the error of a pod that has ended', async () => {
    const { stack, shop, noisy, reader } = installed;
    await shop.apply(scriptPod('checkout', `console.log('level=error msg="card declined"')`));
    const search = ['search', '--kube', '--namespace', stack.namespace.name, 'pod:=checkout level:>=error'];
    await eventually('the line is found', RECOVERY_MS, async () => {
      const { code, output, errors } = await runCli(search);
      assert.equal(code, 0, errors);
      return output.includes('card declined') || undefined;
    });
    for (const { name } of [shop, noisy])
      await reader.found(`pods.${name}`, 'cluster:=kubernetes pod:=web n:0');
  });

  step('kubectl delete pod of the leader moves label and Service, and loses nothing', async () => {
    const { stack } = installed;
    const leaders = async () => (await stack.loggers()).filter(({ role }) => role === 'leader');
    const [old] = await leaders();
    await stack.namespace.kubectl(['delete', 'pod', `--selector=${LEADER}`]);
    await eventually('the Service routes only to a new leader, which prints', RECOVERY_MS, async () => {
      const [leader, ...others] = await leaders();
      assert.deepEqual([leader.epoch > old.epoch, others], [true, []]);
      const { items } = await stack.namespace.get(
        'endpointslices',
        `--selector=kubernetes.io/service-name=${NAME}-leader`,
      );
      assert.deepEqual(
        items.flatMap(({ endpoints }) => endpoints ?? []).map(({ targetRef }) => targetRef.uid),
        [leader.uid],
      );
      assert.match(await stack.namespace.kubectl(['logs', leader.name]), /Received Message: \d+/);
      return true;
    });
    await assertNumbersGoOn(installed);
    await stack.rolledOut();
  });

  accessSteps(step, () => installed);

  step('a namespace that is created again shows its team only the new lines', async () => {
    const { stack, reader } = installed;
    const logs = stack.namespace;
    await using again = await Namespace.create('again');
    const topic = `pods.${again.name}`;
    await again.apply(scriptPod('first', `console.log('of the old team')`));
    await reader.found(topic, '"of the old team"');
    await logs.kubectl(['delete', 'namespace', again.name]);
    await logs.kubectl(['create', 'namespace', again.name]);
    await logs.kubectl(['create', 'serviceaccount', 'new-team']);
    await again.kubectl([
      'create',
      'rolebinding',
      'team',
      '--clusterrole=view',
      `--serviceaccount=${logs.name}:new-team`,
    ]);
    await eventually('the pod is admitted', RECOVERY_MS, async () => {
      await again.apply(scriptPod('second', `console.log('of the new team')`));
      return true;
    });
    await reader.found(topic, '"of the new team"');
    const token = await logs.kubectl(['create', 'token', 'new-team', '--audience=distributed-logger']);
    for (const path of ['/api/v1/search?topic=pods*', `/api/v1/topics/${topic}/log?offset=0`]) {
      const { text } = await reader.ask(path, { authorization: `Bearer ${token.trim()}` });
      assert.match(text, /of the new team/);
      assert.doesNotMatch(text, /of the old team/);
    }
    await reader.found(topic, '"of the old team"');
  });
});

async function sendAsCollector({ namespace: logs }: Stack, { name }: Namespace, line: string): Promise<void> {
  const resource = { attributes: [{ key: 'k8s.namespace.name', value: { stringValue: name } }] };
  const scopeLogs = [{ logRecords: [{ body: { stringValue: line } }] }];
  const body = JSON.stringify({ resourceLogs: [{ resource, scopeLogs }] });
  const headers = {
    authorization: `Bearer ${await tokenIn(logs, 'generated-collector-token')}`,
    'content-type': 'application/json',
    'dlog-topic': 'pods.{namespace}',
  };
  await eventually('the line is stored in the topic of its namespace', RECOVERY_MS, async () => {
    await using leader = await reachLeader(logs);
    await send(`${leader.url}/v1/logs`, { headers, body });
    return (await send(`${leader.url}/api/v1/topics/pods.${name}`, { headers })).status === 200 || undefined;
  });
}

describe("the README's install of the last release", () => {
  let installed: Installed;
  const step = storySteps(() => installed.stack.namespace.diagnose());

  before(async () => {
    const released = await release(RELEASES.at(-1));
    // No node runs its collectors, whose image the lab would have to compile. switch.test.ts upgrades running ones.
    const collector = { nodeSelector: { 'kubernetes.io/os': 'none' }, events: false };
    const values = { consul: { replicas: 1 }, collector };
    installed = await install(released.chart, await loadReleaseImage(released), values);
  });
  after(() => uninstall(installed));

  step('keeps its lines through an upgrade, and gives a new namespace a topic', async () => {
    const { stack, shop, reader } = installed;
    await sendAsCollector(stack, shop, 'before the upgrade');
    await reader.found(`pods.${shop.name}`, '"before the upgrade"');
    const { repository, tag } = defaults.image;
    await stack.upgrade([
      `--values=${CHART}/values-pods.yaml`,
      '--set-json=collector.nodeSelector={"kubernetes.io/os":"linux"}',
      '--set-string',
      `image.repository=${repository},image.tag=${tag}`,
      '--wait',
      '--timeout=5m',
    ]);
    await stack.rolledOut();
    await stack.namespace.kubectl(['rollout', 'status', `daemonset/${NAME}-collector`, '--timeout=5m']);
    await assertNumbersGoOn(installed);
    await reader.found(`pods.${shop.name}`, '"before the upgrade"');
    await using later = await Namespace.create('later');
    await later.apply(web(later));
    await reader.found(`pods.${later.name}`, 'pod:=web n:0');
  });
});
