// The chart reads sizes and times as the variables do, and gives the loggers plain numbers.
import assert from 'node:assert/strict';
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { parse } from 'yaml';
import { get } from '../support/manifests.ts';
import { chartDirectory, render, runHelm } from '../support/tools.ts';
import { NO_SIZES, NO_TIMES, SIZES, TIMES } from '../support/units.ts';

it('sizes and times have the values that the variables give them', async (t) => {
  const chart = await mkdtemp(join(tmpdir(), 'distributed-logger-units-'));
  t.after(() => rm(chart, { recursive: true }));
  await mkdir(join(chart, 'templates'));
  await cp(join(chartDirectory, 'templates/_units.tpl'), join(chart, 'templates/_units.tpl'));
  const named = (values, unit) =>
    Object.entries(values).map(([text, value], at) => [`v${at}${unit}`, text, value]);
  const cases = [...named(SIZES, 'Bytes'), ...named(TIMES, 'Ms')];
  const lines = cases.map(
    ([name]) => `${name}: {{ include "distributed-logger.number" (list . "all.${name}") }}`,
  );
  await writeFile(join(chart, 'templates/all.yaml'), lines.join('\n'));
  await writeFile(join(chart, 'values.yaml'), JSON.stringify({ all: Object.fromEntries(cases) }));
  await writeFile(
    join(chart, 'Chart.yaml'),
    JSON.stringify({ apiVersion: 'v2', name: 'units', version: '1.0.0' }),
  );
  assert.deepEqual(
    parse(await runHelm(['template', chart])),
    Object.fromEntries(cases.map(([name, , value]) => [name, value])),
  );
});

it('the schema takes the same forms', async () => {
  const { logger } = JSON.parse(
    await readFile(join(chartDirectory, 'values.schema.json'), 'utf8'),
  ).properties;
  for (const [name, right, wrong] of [
    ['retentionBytes', SIZES, NO_SIZES],
    ['retentionMs', TIMES, NO_TIMES],
  ]) {
    const fits = (text) => new RegExp(logger.properties[name].pattern).test(text);
    // The template refuses less than one byte or millisecond.
    const all = [...Object.keys(right), ...wrong.filter((text) => !text.startsWith('0.5'))];
    assert.deepEqual(all.filter(fits), Object.keys(right));
  }
});

it('every size and age of the chart takes a unit', async () => {
  const topics = [
    { name: 'a', settings: { 'retention.ms': '7d', 'retention.bytes': '1Gi', 'max.message.bytes': '1Mi' } },
  ];
  const values = {
    logger: { retentionBytes: '6Gi', retentionMs: '7d', topics },
    bucket: { url: 's3://logs/a', backupMs: '1m', historyMs: '2h', retentionMs: '30d' },
  };
  const { data } = get(await render({ values }), 'ConfigMap', 'distributed-logger');
  const names = [
    'RETENTION_BYTES',
    'RETENTION_MS',
    'BUCKET_BACKUP_MS',
    'BUCKET_HISTORY_MS',
    'BUCKET_RETENTION_MS',
  ];
  assert.deepEqual(
    names.map((name) => data[`DLOG_${name}`]),
    ['6442450944', '604800000', '60000', '7200000', '2592000000'],
  );
});

const declared = (name, setting) => (value) => ({
  logger: { topics: [{ name, settings: { [setting]: value } }] },
});
const inBucket = (name) => (value) => ({ bucket: { url: 's3://logs/a', [name]: value } });

for (const [place, valuesWith, special] of [
  ['logger.retentionMs', (retentionMs) => ({ logger: { retentionMs } }), [0]],
  ['bucket.retentionMs', inBucket('retentionMs'), [0]],
  ['bucket.historyMs', inBucket('historyMs'), []],
  ['retention.ms of "orders"', declared('orders', 'retention.ms'), [0, -1, null]],
  ['delete.retention.ms of "orders"', declared('orders', 'delete.retention.ms'), [0]],
  ['retention.ms of "pods.*"', declared('pods.*', 'retention.ms'), [-1]],
])
  it(`${place} needs a unit below a minute`, async () => {
    const rendered = (value) => render({ values: { collector: { enabled: true }, ...valuesWith(value) } });
    for (const value of [7000, '59999'])
      await assert.rejects(rendered(value), ({ message }) =>
        message.includes(`${place} is ${value}: a retention below a minute needs a unit`),
      );
    for (const value of ['7000ms', 60_000, ...special]) await rendered(value);
  });

it('the scheduled export confirms what its retention deletes', async () => {
  const values = { bucket: { url: 's3://logs/a' }, export: { url: 's3://logs/table' } };
  const job = get(await render({ values }), 'CronJob', 'distributed-logger-export');
  assert.ok(job.spec.jobTemplate.spec.template.spec.containers[0].args.includes('--yes'));
});
