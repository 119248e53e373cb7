import assert from 'node:assert/strict';
import { test } from 'node:test';
import { render } from '../support/tools.ts';

test('bucket.url takes off without quotes, which YAML reads as false, but not on', async () => {
  assert.match(
    JSON.stringify(await render({ values: { bucket: { url: false } } })),
    /"DLOG_BUCKET_URL":"off"/,
  );
  await assert.rejects(render({ values: { bucket: { url: true } } }), /bucket.url/);
});

test('bucket.autoRestore is refused without a bucket, where it would protect nothing', async () => {
  await assert.rejects(render({ values: { bucket: { autoRestore: true } } }), /needs bucket.url/);
});
