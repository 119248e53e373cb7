// The steps of docs/how-to/connect.md on the README's install. test/shippers/connect.test.ts runs its examples.
import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import { after, before, describe } from 'node:test';
import { parse } from 'yaml';
import { eventually, Namespace, run } from '../support/cluster.ts';
import { blocksOf, TOKEN_PATH } from '../support/connect-guide.ts';
import { CHART, NAME, RECOVERY_MS, RELEASE, Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { merged } from '../support/values.ts';
import { HOST_PATH, readerOf, scriptPod } from './pods/install.ts';

const DECLARED_MS = 180_000;

/** Appends a number to each topic ten times a second, and prints each status. */
const loop = (url: string) => `
const { readFileSync } = require('node:fs');
let n = 0;
setInterval(() => {
  for (const topic of ['orders', 'pods']) {
    const headers = { authorization: 'Bearer ' + readFileSync('${TOKEN_PATH}'), 'content-type': 'text/plain' };
    const body = process.env.HOSTNAME + ' ' + n++;
    fetch('${url}/api/v1/topics/' + topic + '/log', { method: 'POST', headers, body }).then(
      async (response) => console.log(JSON.stringify({ topic, body, status: response.status, text: await response.text() })),
      () => {},
    );
  }
}, 100);`;

describe('connecting a program', () => {
  let stack: Stack;
  let shop: Namespace;
  const step = storySteps(() => stack.namespace.diagnose());
  const blocks = (heading: string) =>
    blocksOf(heading, {
      '--namespace logs': `--namespace ${stack.namespace.name}`,
      '--namespace shop': `--namespace ${shop.name}`,
      'namespace: shop': `namespace: ${shop.name}`,
      'distributed-logger-generated': `${NAME}-generated`,
    });
  const responsesOf = async (pod: string) =>
    (await shop.kubectl(['logs', pod]))
      .split('\n')
      .filter(Boolean)
      .map((line) => JSON.parse(line));
  const acknowledged = async (pod: string) => (await responsesOf(pod)).filter(({ status }) => status === 200);

  async function startLoop(name: string, ...parts: object[]) {
    const pod = scriptPod(name, loop(`http://${NAME}.${stack.namespace.name}.svc:8080`));
    const spec = Object.assign({}, pod.spec, ...parts);
    spec.containers = [{ ...pod.spec.containers[0], ...spec.containers[0] }];
    await shop.apply({ ...pod, spec });
    await eventually(
      `${name} appends`,
      DECLARED_MS,
      async () => (await acknowledged(name)).length > 0 || undefined,
    );
  }

  before(async () => {
    shop = await Namespace.create('shop');
    await shop.kubectl(['create', 'serviceaccount', 'checkout']);
    const pods = parse(await readFile(`${CHART}/values-pods.yaml`, 'utf8'));
    stack = await Stack.install(merged(pods, { logger: {}, collector: { hostPath: HOST_PATH } }));
  });
  after(async () => {
    // Deleting the namespace would leave the ClusterRoles.
    await stack?.namespace.helm(['uninstall', RELEASE, '--wait']);
    for (const made of [stack, shop]) await made?.[Symbol.asyncDispose]();
    if (process.env.LAB) await rm(HOST_PATH, { recursive: true, force: true, maxRetries: 5 });
  });

  step('a ServiceAccount and the generated token can append, and no logger restarts', async () => {
    const uids = async () => (await stack.loggers()).map(({ uid }) => uid);
    const former = await uids();
    const [values] = blocks('Declare the topic');
    await stack.namespace.helm(['upgrade', RELEASE, CHART, '--reuse-values', '--values', '-'], {
      input: values,
    });
    const [grant, mount] = blocks('Use a ServiceAccount');
    await run('sh', ['-c', grant]);
    await startLoop('account', parse(mount).spec);
    const [copy, volume] = blocks('Use the generated token');
    await run('sh', ['-c', copy]);
    await startLoop('token', parse(mount).spec, parse(volume).spec);
    assert.deepEqual(await uids(), former);
  });

  step('fetch gets no 401 while the leader is deleted five times, and other topics stay closed', async () => {
    for (let count = 0; count < 5; count += 1) {
      await stack.namespace.kubectl(['delete', 'pod', '--selector=distributed-logger/role=leader']);
      await stack.rolledOut();
      for (const pod of ['account', 'token']) {
        const { length } = await acknowledged(pod);
        await eventually(
          `${pod} goes on`,
          RECOVERY_MS,
          async () => (await acknowledged(pod)).length > length || undefined,
        );
      }
    }
    const reader = await readerOf(stack);
    for (const pod of ['account', 'token']) {
      const responses = await responsesOf(pod);
      const statusesOf = (name: string) =>
        responses.filter(({ topic }) => topic === name).map(({ status }) => status);
      const sinceFirst = statusesOf('orders').slice(statusesOf('orders').indexOf(200));
      console.log(
        pod,
        Map.groupBy(sinceFirst, String)
          .entries()
          .map(([status, all]) => `${status}: ${all.length}`)
          .toArray(),
      );
      assert.deepEqual(
        sinceFirst.filter((status) => status !== 200 && status < 500),
        [],
      );
      assert.deepEqual(new Set(statusesOf('pods').filter((status) => status < 500)), new Set([403]));
      const { text } = await reader.ask(
        `/api/v1/search?topic=orders&q=${pod}&limit=100000&consistency=linearizable`,
      );
      const stored = text
        .trim()
        .split('\n')
        .flatMap((row) => JSON.parse(row).value ?? []);
      assert.equal(new Set(stored).size, stored.length);
      const missing = responses.filter(({ status, body }) => status === 200 && !stored.includes(body));
      assert.deepEqual(missing, []);
    }
  });
});
