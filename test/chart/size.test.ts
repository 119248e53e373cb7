// What the two installs for pods' logs request, and how they divide a volume. test/e2e/one-node.test.ts installs the smaller one.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { parse } from 'yaml';
import { AGE_DAYS, BUDGET_BYTES, historyDays, VOLUME_BYTES } from '../bench/pods/volume.ts';
import { get } from '../support/manifests.ts';
import { chartDirectory, conformityProblems, render, renderText } from '../support/tools.ts';
import { merged } from '../support/values.ts';

const NAME = 'distributed-logger';
const GiB = 2 ** 30;
const valuesIn = async (file: string) => parse(await readFile(`${chartDirectory}/${file}`, 'utf8'));
const [pods, oneNode] = [await valuesIn('values-pods.yaml'), await valuesIn('values-one-node.yaml')];

const numberIn = (quantity: string, unit: string): number =>
  Number(new RegExp(`^(\\d+)${unit}$`).exec(quantity)?.[1] ?? assert.fail(`${quantity} is not in ${unit}`));

/** Without the Job for the Secrets, which ends before the other pods start. */
function requestsOf(objects, nodes: number) {
  const total = { pods: 0, millicores: 0, mebibytes: 0 };
  for (const { kind, spec } of objects) {
    if (!['StatefulSet', 'Deployment', 'DaemonSet'].includes(kind)) continue;
    const count = kind === 'DaemonSet' ? nodes : spec.replicas;
    total.pods += count;
    for (const { resources } of spec.template.spec.containers) {
      total.millicores += count * numberIn(resources.requests.cpu, 'm');
      total.mebibytes += count * numberIn(resources.requests.memory, 'Mi');
    }
  }
  return total;
}

test('one node gets at most four pods, which request at most 512 MiB and 0.3 core', async () => {
  const total = requestsOf(await render({ values: oneNode }), 1);
  assert.ok(total.pods <= 4 && total.mebibytes <= 512 && total.millicores <= 300, JSON.stringify(total));
  assert.deepEqual(await conformityProblems(await renderText({ values: oneNode })), []);
});

test('the guide names what both installs request', async () => {
  const guide = await readFile('docs/how-to/install.md', 'utf8');
  for (const [values, nodes] of [
    [oneNode, 1],
    [pods, 3],
  ]) {
    const total = requestsOf(await render({ values }), nodes);
    const text = `${total.pods} pods, ${total.millicores / 1000} core and ${total.mebibytes.toLocaleString('en')} MiB`;
    assert.ok(guide.replaceAll('\n', ' ').includes(text), text);
  }
});

test('a memory limit that fitted the request of 0.10.0 lowers the request, which Kubernetes requires', async () => {
  for (const [limit, request] of [
    ['192Mi', '192Mi'],
    ['250M', '250M'],
    [220_000_000, 220_000_000],
    ['1Gi', '256Mi'],
    [null, '256Mi'],
  ]) {
    const values = merged(pods, { logger: { resources: { limits: { memory: limit } } } });
    const [{ resources }] = get(await render({ values }), 'StatefulSet', NAME).spec.template.spec.containers;
    assert.deepEqual(resources.requests, { cpu: '150m', memory: request });
  }
});

test('the values for one node differ from values-pods.yaml only in the numbers of pods', () => {
  const fewer = { logger: { replicas: 1 }, consul: { replicas: 1 }, producer: { enabled: false } };
  assert.deepEqual(oneNode, merged(pods, fewer));
});

test("the ACLs' program shares Consul's pod only with one server and one logger", async () => {
  for (const [values, containers, hasDeployment] of [
    [{}, ['consul', 'acl'], false],
    [{ logger: { replicas: 3 } }, ['consul'], true],
    [{ consul: { replicas: 3 } }, ['consul'], true],
  ]) {
    const objects = await render({ values: merged(oneNode, values) });
    const { spec } = get(objects, 'StatefulSet', `${NAME}-consul`).spec.template;
    assert.deepEqual(
      spec.containers.map(({ name }) => name),
      containers,
    );
    assert.equal(
      objects.some(({ kind, metadata }) => kind === 'Deployment' && metadata.name === `${NAME}-acl`),
      hasDeployment,
    );
  }
});

test("the benchmark's days of history and the guide's table use the chart's shares of a volume", async () => {
  const objects = await render({ values: pods });
  const [claim] = get(objects, 'StatefulSet', NAME).spec.volumeClaimTemplates;
  assert.equal(numberIn(claim.spec.resources.requests.storage, 'Gi') * GiB, VOLUME_BYTES);
  const topics = JSON.parse(get(objects, 'ConfigMap', `${NAME}-topics`).data['topics.json']);
  const settingsOf = (topic: string) => topics.find(({ name }) => name === topic).settings;
  assert.equal(Number(settingsOf('pods.*')['budget.bytes']), BUDGET_BYTES);
  assert.equal(settingsOf('pods.*')['retention.ms'], `${AGE_DAYS}d`);
  assert.deepEqual([historyDays(1, 0.1), historyDays(10, 0.1).toFixed(2)], [30, '4.29']);

  const [, section] = (await readFile('docs/how-to/retention.md', 'utf8')).split(
    '## How a volume is divided',
  );
  const parts = [...section.split('\n#')[0].matchAll(/\| ([\d.]+) GiB \|/g)].map(([, size]) => Number(size));
  const auditBytes = 4 * Number(settingsOf('__audit')['retention.bytes']);
  const fixed = [BUDGET_BYTES, auditBytes, 0.3 * VOLUME_BYTES, 0.15 * VOLUME_BYTES];
  const rest = VOLUME_BYTES - fixed.reduce((sum, bytes) => sum + bytes);
  assert.deepEqual(
    parts,
    [...fixed, rest].map((bytes) => Number((bytes / GiB).toFixed(2))),
  );
});
