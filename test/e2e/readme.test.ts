// The README's install with the chart's own resources. The steps run in order and share that installation.

import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import { after, before, describe } from 'node:test';
import { parse } from 'yaml';
import { runCli } from '../support/cli.ts';
import { eventually, Namespace } from '../support/cluster.ts';
import { assertExactlyOnce, numbersOf } from '../support/kube-numbers.ts';
import { CHART, NAME, RECOVERY_MS, RELEASE, Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { merged } from '../support/values.ts';
import { accessSteps } from './pods/access.ts';
import { HOST_PATH, readerOf, scriptPod } from './pods/install.ts';

const { LAB } = process.env;
const LEADER = 'distributed-logger/role=leader';
const PROGRESS = 10;
const PAGE_RECORDS = 1000;

const web = ({ name }: Namespace) =>
  scriptPod(
    'web',
    `let n = 0; setInterval(() => console.log(JSON.stringify({ msg: 'paid in ${name}', n: n++ })), 500)`,
  );

/** Installs values-pods.yaml, with two namespaces whose pods print numbers. */
async function install() {
  const [shop, noisy] = [await Namespace.create('shop'), await Namespace.create('noisy')];
  for (const namespace of [shop, noisy]) await namespace.apply(web(namespace));
  const pods = parse(await readFile(`${CHART}/values-pods.yaml`, 'utf8'));
  // The steps on access also ask Kafka's port.
  const own = {
    logger: {},
    producer: { rate: 5 },
    collector: { hostPath: HOST_PATH },
    kafka: { enabled: true },
  };
  const stack = await Stack.install(merged(pods, own));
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
    for (const rows = []; ;) {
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
    installed = await install();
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
