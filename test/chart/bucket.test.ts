import assert from 'node:assert/strict';
import { test } from 'node:test';
import { get } from '../support/manifests.ts';
import { render } from '../support/tools.ts';

test('bucket.url takes off without quotes, which YAML reads as false, but not on', async () => {
  assert.match(
    JSON.stringify(await render({ values: { bucket: { url: false } } })),
    /"DLOG_BUCKET_URL":"off"/,
  );
  await assert.rejects(render({ values: { bucket: { url: true } } }), /bucket.url/);
});

test('the loggers are told to restore or to start empty only if a value says so', async () => {
  const settingWith = async (bucket: object) =>
    get(await render({ values: { bucket } }), 'ConfigMap', 'distributed-logger').data.DLOG_AUTO_RESTORE;
  assert.equal(await settingWith({ url: 's3://b1/logs' }), undefined);
  assert.equal(await settingWith({ url: 's3://b1/logs', autoRestore: true }), 'true');
  assert.equal(await settingWith({ url: 's3://b1/logs', autoRestore: false }), 'false');
  assert.equal(await settingWith({}), undefined);
});

test('the export needs a bucket, and a retention of at least a day', async () => {
  const url = 's3://b1/table';
  await assert.rejects(render({ values: { export: { url } } }), /export.url needs bucket.url/);
  const values = { bucket: { url: 's3://b1/logs' }, export: { url, retentionMs: '12m' } };
  await assert.rejects(render({ values }), /at least 1d/);
});

test('the export follows a restored log, and may reach its bucket', async () => {
  const bucket = { restoreFrom: 's3://b1/logs/log-20260131-5f2c09ab31de', endpoint: 'http://s3.test:9000' };
  const objects = await render({
    values: { bucket, export: { url: 's3://b1/table' }, networkPolicy: { enabled: true } },
  });
  const textOf = (kind: string) => JSON.stringify(get(objects, kind, 'distributed-logger-export'));
  assert.match(textOf('CronJob'), /"export","s3:\/\/b1\/logs",/);
  assert.match(textOf('NetworkPolicy'), /"port":9000/);
});
