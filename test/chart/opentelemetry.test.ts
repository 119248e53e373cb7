// The templates of the OpenTelemetry Collector are frozen: they must render what the chart 0.10.0 does, apart from the fixes listed here.
// The tests that run the Collector are in the release tier, so run `npm run test:opentelemetry` before you add a fix.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { cp, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { parse } from 'yaml';
import { release } from '../support/releases.ts';
import { chartDirectory, manifests, renderText } from '../support/tools.ts';
import { merged, type Values } from '../support/values.ts';

/** The templates that were fixed since, each with the start of its SHA-256. */
const FIXED = {
  // An indented error no longer joins the info record before it.
  '_indented.tpl': 'b3173445b97f5e9f',
};

const chart = await mkdtemp(join(tmpdir(), 'distributed-logger-chart-'));
after(() => rm(chart, { recursive: true }));
await cp((await release('ba114533')).chart, chart, { recursive: true });
for (const name of Object.keys(FIXED))
  await cp(`${chartDirectory}/templates/opentelemetry/${name}`, `${chart}/templates/collector/${name}`);

const valuesIn = async (file: string) => parse(await readFile(`${chart}/${file}`, 'utf8'));
const { version } = parse(await readFile(`${chartDirectory}/Chart.yaml`, 'utf8'));

const pods = await valuesIn('values-pods.yaml');
const CASES: Readonly<Record<string, Values>> = {
  'the defaults': { collector: { enabled: true } },
  'values-pods.yaml': pods,
  'values-remote.yaml': merged(await valuesIn('values-remote.yaml'), {
    networkPolicy: { enabled: true },
    collector: {
      endpoint: 'https://logs.test/',
      clusterName: 'prod',
      tokenSecret: { name: 'token' },
      caSecret: { name: 'ca' },
    },
  }),
  'every feature': merged(await valuesIn('values-secure.yaml'), {
    monitoring: { enabled: true },
    collector: {
      ...pods.collector,
      namespaceTopics: { shop: 'sales' },
      includeNamespaces: ['team-*'],
      excludeNamespaces: ['team-x'],
      multilineExcludePods: ['shop/web-*'],
      mask: { presets: ['passwords', 'tokens'], fields: ['iban'], expressions: ['pin="\\d+"$'] },
      flushInterval: '2s',
      hostPath: '',
    },
  }),
  extraConfig: merged(pods, {
    collector: {
      namespaceTopics: { shop: 'sales' },
      extraConfig: {
        receivers: { 'file_log/sales': { operators: [{ type: 'container' }] } },
        exporters: { debug: {} },
        service: { pipelines: { 'logs/pods': { exporters: ['otlp_http/pods', 'debug'] } } },
      },
    },
  }),
};

const collectorObjects = (text: string) =>
  manifests(text.replaceAll(/checksum\/config: .*/g, 'checksum/config: any')).filter(
    ({ metadata }) => metadata.labels?.['app.kubernetes.io/component'] === 'collector',
  );

for (const [name, values] of Object.entries(CASES))
  test(`the OpenTelemetry Collector has the objects of 0.10.0 with ${name}`, async () => {
    const before = (await renderText({ chart, values })).replaceAll('0.10.0', version);
    const today = collectorObjects(await renderText({ values }));
    assert.ok(today.some(({ kind }) => kind === 'DaemonSet'));
    assert.deepEqual(today, collectorObjects(before));
  });

test('the fixed templates have not changed again', async () => {
  for (const [name, expected] of Object.entries(FIXED)) {
    const text = await readFile(`${chartDirectory}/templates/opentelemetry/${name}`);
    assert.equal(hash('sha256', text).slice(0, expected.length), expected, name);
  }
});
