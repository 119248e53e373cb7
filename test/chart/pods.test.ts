// values-pods.yaml, as far as its manifests show it. test/e2e/pods.test.ts installs it.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { parse } from 'yaml';
import { parseDeclaredTopics } from '../../src/storage/operations/index.ts';
import { get } from '../support/manifests.ts';
import { chartDirectory, conformityProblems, render, runHelm } from '../support/tools.ts';
import { merged, OPEN } from '../support/values.ts';

const NAME = 'distributed-logger';
const FILE = `${chartDirectory}/values-pods.yaml`;
const pods = parse(await readFile(FILE, 'utf8'));

const rendered = (values = {}) => render({ values: merged(pods, values) });
const planOf = (objects) =>
  JSON.parse(
    get(objects, 'Job', `${NAME}-secrets`).spec.template.spec.containers[0].args[0].replaceAll(
      '$(POD_NAMESPACE)',
      'default',
    ),
  );

test('an installation and an upgrade render the same valid objects without a cluster', async () => {
  const template = ['template', NAME, chartDirectory, '--values', FILE];
  const text = await runHelm(template);
  assert.equal(await runHelm([...template, '--is-upgrade']), text);
  assert.deepEqual(await conformityProblems(text), []);
});

test('each Secret is generated in the namespace of the objects that use it', async () => {
  const objects = await rendered({ collector: { namespace: 'agents' }, monitoring: { enabled: true } });
  const { secrets, directory } = planOf(objects);
  const generated = new Set([...secrets, directory].map(({ namespace, name }) => `${namespace}/${name}`));
  const used = objects
    .filter(({ kind }) => kind !== 'Job')
    .flatMap((object) =>
      (JSON.stringify(object).match(/[\w-]+-generated-[\w-]+/g) ?? []).map(
        (name) => `${object.metadata.namespace ?? 'default'}/${name}`,
      ),
    );
  // Only the user's programs mount this one.
  assert.deepEqual(new Set([...used, `default/${NAME}-generated-app-token`]), generated);
});

test('a Secret that the values name is used, and not generated', async () => {
  const objects = await rendered({
    peers: { tls: { secretName: 'mine' } },
    api: { tokens: { secretName: 'more' } },
  });
  assert.doesNotMatch(JSON.stringify(objects), /generated-peer-tls/);
  const { volumes } = get(objects, 'StatefulSet', NAME).spec.template.spec;
  const { sources } = volumes.find(({ name }) => name === 'api-tokens').projected;
  assert.deepEqual(
    sources.map(({ secret }) => secret.name),
    ['more', `${NAME}-generated-api-tokens`],
  );
});

test('neither the collector nor the producer may read the pods’ lines', async () => {
  const grantsOf = async (holder) =>
    planOf(await rendered()).secrets.find(({ name }) => name.endsWith(`-${holder}-token`)).grants;
  assert.deepEqual(await grantsOf('collector'), { 'produce.chart-collector': 'topics=pods,pods.*' });
  assert.equal((await grantsOf('client'))['read.chart-client'], `topics=${NAME}`);
});

const half = String(4 * 2 ** 30);
const days = (count: number) => String(count * 86_400_000);

/** The budget, the namespaces' age, and that of the main topic. */
async function limitsWith(values) {
  const topics = parseDeclaredTopics(
    get(await rendered(values), 'ConfigMap', `${NAME}-topics`).data['topics.json'],
  );
  const [pattern, main] = ['pods.*', 'pods'].map((name) => topics.find((one) => one.name === name).settings);
  assert.equal(pattern['managed.by'], 'pattern');
  return [pattern['budget.bytes'], pattern['retention.ms'], { ...pattern, ...main }['retention.ms']];
}

test('no default shortens what the user has declared for the main topic, or for a bucket that is left', async () => {
  const main = (settings, more = {}) => ({ topics: [{ name: 'pods', settings }], ...more });
  const year = { 'retention.ms': '365d' };
  const bucket = { url: 's3://logs/a' };
  for (const [values, expected] of [
    [{ logger: main({ ...year, 'retention.bytes': '6Gi' }) }, [String(6 * 2 ** 30), days(365), days(365)]],
    [{ logger: main({ 'retention.ms': -1, 'retention.bytes': -1 }) }, ['-1', '-1', '-1']],
    [{ logger: main({ 'retention.ms': 86_400_000, 'retention.bytes': '1Gi' }) }, [half, days(30), days(1)]],
    [{ logger: main(year, { retentionMs: '7d' }) }, [half, days(365), days(365)]],
    [{ logger: main(year, { retentionMs: '400d' }) }, [half, null, days(365)]],
    [{ logger: main(year), bucket: { ...bucket, retentionMs: '7d' } }, ['-1', days(365), days(365)]],
    [{ logger: main(year, { retentionMs: '1d' }), bucket }, ['-1', null, days(365)]],
    [{ bucket: { url: 'off', retentionMs: '90d' } }, [half, days(90), null]],
  ])
    assert.deepEqual(await limitsWith(values), expected, JSON.stringify(values));
});

test('the namespaces share half of a volume; the default age spares a bucket and the earlier history', async () => {
  assert.deepEqual(await limitsWith({}), [half, String(30 * 86_400_000), null]);
  assert.deepEqual(await limitsWith({ bucket: { url: 's3://logs/a' } }), ['-1', null, null]);
  const topics = ['plain', { name: 'pods.*', settings: { 'retention.ms': '5ms' } }];
  assert.deepEqual(await limitsWith({ logger: { topics } }), [half, '5', '5']);
});

test('the main topic tells the loggers which limits of the pattern are defaults', async () => {
  for (const [settings, expected] of [
    [{}, { 'retention.bytes': null, 'retention.ms': null }],
    [{ 'budget.bytes': '1Gi' }, { 'retention.ms': null }],
    [{ 'retention.ms': '7d' }, { 'retention.bytes': null }],
  ]) {
    const objects = await rendered({ logger: { topics: [{ name: 'pods.*', settings }] } });
    const topics = JSON.parse(get(objects, 'ConfigMap', `${NAME}-topics`).data['topics.json']);
    assert.deepEqual(topics.find(({ name }) => name === 'pods').settings, expected);
  }
});

test('a small volume with a budget gets small segments', async () => {
  const segmentWith = async (size, values = {}) =>
    get(await rendered({ logger: { persistence: { size } }, ...values }), 'ConfigMap', NAME).data
      .DLOG_SEGMENT_SIZE_BYTES;
  assert.equal(await segmentWith('512Mi'), String(8 * 2 ** 20));
  assert.equal(await segmentWith('32Mi'), String(2 ** 20));
  assert.equal(await segmentWith('8Gi'), undefined);
  assert.equal(await segmentWith('512Mi', { bucket: { url: 's3://logs/a' } }), undefined);
  assert.equal(await segmentWith('512Mi', { collector: { topicPerNamespace: false } }), undefined);
});

test('lines and Events are masked', async () => {
  const objects = await rendered();
  for (const part of ['collector', 'events']) {
    const { mask } = JSON.parse(get(objects, 'ConfigMap', `${NAME}-${part}`).data['config.json']);
    assert.deepEqual(mask.presets, ['passwords', 'tokens']);
  }
});

test('values that cannot work are refused', async () => {
  const masking = (expression) => rendered({ collector: { mask: { expressions: [expression] } } });
  await assert.rejects(masking('(?<=a)b'), /error parsing regexp/);
  await assert.rejects(masking('a*'), /matches the empty string/);
  await assert.rejects(
    rendered({ ...OPEN, api: { kubernetesAccess: true } }),
    /needs an API that requires tokens/,
  );
});

test('the audit has a topic beside the budget, unless the name is taken', async () => {
  const settingsIn = (objects) =>
    JSON.parse(get(objects, 'ConfigMap', `${NAME}-topics`).data['topics.json']).find(
      ({ name }) => name === '__audit',
    )?.settings;
  const usual = { 'managed.by': 'logger', 'retention.ms': '90d', 'retention.bytes': '53687091' };
  assert.deepEqual(settingsIn(await rendered()), usual);
  const longer = [{ name: '__audit', settings: { 'retention.ms': '365d' } }];
  assert.deepEqual(settingsIn(await rendered({ logger: { topics: longer, retentionBytes: '2GB' } })), {
    ...usual,
    'retention.ms': '365d',
    'retention.bytes': '10000000',
  });
  const taken = { name: '__audit', settings: { 'managed.by': 'user' } };
  assert.deepEqual(settingsIn(await rendered({ logger: { topics: [taken] } })), taken.settings);
  const plain = (topics) => render({ values: { api: { audit: true }, logger: { topics } } });
  assert.deepEqual(settingsIn(await plain(['orders'])), usual);
  assert.deepEqual(settingsIn(await plain(['__audit'])), usual);
  assert.equal(settingsIn(await rendered({ api: { audit: false } })), undefined);
});
