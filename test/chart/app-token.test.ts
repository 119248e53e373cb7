// What the generated token for users' programs allows, as a logger reads it from the Job's Secret.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { render } from '../support/tools.ts';
import type { Values } from '../support/values.ts';
import { jobOf, secretsOf, tokensIn } from './secrets-job.ts';

const NAME = 'distributed-logger';
/** MAX_ARG_STRLEN of Linux. */
const ARGUMENT_MAX_BYTES = 128 * 1024;

async function permissionsWith(values: Values, holder = 'app') {
  const { plan, texts } = jobOf(await render({ namespace: 'logs', values }), 'logs');
  for (const { length } of texts) assert.ok(length < ARGUMENT_MAX_BYTES, `an argument has ${length} bytes`);
  const secrets = await secretsOf(plan);
  const tokens = await tokensIn(secrets.get(`logs/${NAME}-generated-api-tokens`));
  return tokens.permissionsOf(secrets.get(`logs/${NAME}-generated-${holder}-token`).token);
}

/** Those of the topics that the token can use. It must have both roles on them, or neither. */
async function usable(values: Values, topics: readonly string[]): Promise<string[]> {
  const permissions = await permissionsWith(values);
  assert.equal(permissions.somewhere(['operate']), false);
  const allowed = (role) => topics.filter((topic) => permissions.onTopic([role], topic));
  assert.deepEqual(allowed('produce'), allowed('read'));
  return allowed('read');
}

const pattern = (name: string) => ({ name, settings: { 'budget.bytes': '10Mi' } });
const nameOf = (topic): string => topic.name ?? topic;

test('it appends to and reads the default topic and the declared ones, and no others', async () => {
  assert.deepEqual(await usable({}, [NAME, 'orders']), [NAME]);
  const topics = ['orders', { name: 'users', partitions: 3 }, pattern('tenant.*'), NAME];
  const allowed = [NAME, 'orders', 'users', 'tenant.a', 'tenant.a.b'];
  const others = ['orders2', 'orders.eu', 'tenant', 'tenants.a', 'other'];
  assert.deepEqual(await usable({ logger: { topics } }, [...allowed, ...others]), allowed);
  assert.deepEqual(await usable({ kafka: { enabled: true, topic: 'main' } }, [NAME, 'main']), ['main']);
});

for (const enabled of [true, false])
  test(`declaring their retention opens neither pod logs nor the audit, with the collector ${enabled ? 'on' : 'off'}`, async () => {
    const collector = { enabled, topic: 'k8s.lines', namespaceTopics: { shop: 'sales', web: 'team.web' } };
    const guarded = [
      ...['pods', 'pods.shop', 'remote-pods.prod', 'remote-pods.prod.shop', '__audit'],
      ...['k8s.lines', 'k8s.lines.shop', 'sales', 'team.web'],
    ];
    const patterns = ['pods.*', 'remote-pods.*', 'remote-pods.prod.*', 'k8s.*', 'k8s.lines.*', 'team.*'];
    const similar = ['podsx', 'pods-archive', 'k8s.other', 'sales.eu', 'team.db', '__audit2'];
    const topics = [...guarded, ...patterns.map(pattern), ...similar];
    assert.deepEqual(await usable({ collector, logger: { topics } }, topics.map(nameOf)), similar);
  });

test('the default topic may not be one for pod logs or the audit', async () => {
  const collector = { enabled: true };
  const named = (topic: string) => ({ kafka: { enabled: true, topic } });
  for (const values of [
    { collector: { ...collector, topic: NAME } },
    { collector: { ...collector, namespaceTopics: { shop: NAME } } },
    { collector, ...named('pods.shop') },
    { collector, ...named('__audit') },
    { collector, fullnameOverride: 'pods' },
    { remoteClusters: { prod: { budgetBytes: '100Mi' } }, ...named('remote-pods.prod') },
  ])
    await assert.rejects(render({ values }), /would hold pod logs or the audit/, JSON.stringify(values));
  assert.deepEqual(await usable(named('pods'), ['pods', 'pods.shop']), ['pods']);
  await render({ values: { api: { open: true }, collector: { ...collector, topic: NAME } } });
});

for (const [count, length, covered] of [
  [99, 10, 99],
  [100, 10, 100],
  [999, 39, 999],
  [1500, 10, 999],
  [500, 249, 160],
])
  test(`of ${count} declared topics with ${length} characters it covers the first ${covered}, within the loggers’ limits`, async () => {
    const topics = Array.from({ length: count }, (_, index) => String(index).padStart(length, 't'));
    const values = { logger: { topics }, collector: { enabled: true } };
    assert.deepEqual(await usable(values, [NAME, ...topics, 'pods']), [NAME, ...topics.slice(0, covered)]);
  });

test('the administrator’s token has no limits, and Grafana’s only reads', async () => {
  const admin = await permissionsWith({}, 'admin');
  for (const role of ['produce', 'read', 'operate'] as const) assert.ok(admin.everywhere([role]), role);
  const grafana = await permissionsWith({}, 'grafana');
  assert.ok(grafana.onTopic(['read'], NAME));
  assert.equal(grafana.somewhere(['produce', 'operate']), false);
});
