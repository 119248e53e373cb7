// Today's logger continues what 0.7.0 has left (write-release-data.ts), and 0.7.0 takes it back.
import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually } from '../support/eventually.ts';
import { release } from '../support/releases.ts';
import { S3Server } from '../support/s3-server.ts';
import { valuesIn } from '../support/table-rows.ts';
import { unpack, upload } from './contents.ts';
import { ARCHIVE, BUCKET_URL, installationOf } from './release-data.ts';
import { TODAY } from './versions.ts';

const MINUTE_MS = 60_000;

test('the data of 0.7.0', async (t) => {
  const s3 = await S3Server.start();
  const { logger, directory, table, call, start, collect, valuesAt, exportTable } = await installationOf(
    t,
    TODAY,
    s3,
  ).finally(() => t.after(() => s3.close()));
  unpack(ARCHIVE, directory);
  const { endMs, lastRequest, searches } = JSON.parse(
    await readFile(join(directory, 'contents.json'), 'utf8'),
  );
  const marks = await readdir(join(table, '_erased'));
  assert.equal(marks.length, 1);
  await upload(s3, directory, BUCKET_URL, BUCKET_URL);
  await start(endMs + MINUTE_MS);

  async function assertCursorsContinue(): Promise<void> {
    assert.equal(
      new Set(searches.map(({ path }) => /cursor=(.)/.exec(path)[1])).size,
      4,
      'all orders, with and without a mark',
    );
    for (const { path, as, values } of searches) assert.deepEqual(await valuesAt(path, as), values, path);
  }

  async function assertStaysErased(): Promise<void> {
    const erasure = await eventually('no copy is pending', async () => {
      const [state] = await call('GET erasure');
      return state.pending.length === 0 && state;
    });
    assert.deepEqual([erasure.topic, erasure.below, erasure.remaining], ['orders', [3], []]);
    assert.deepEqual(await valuesAt('search?topic=*&q=secret+OR+living'), ['living', 'living']);
  }

  async function assertTableIsKept(): Promise<void> {
    assert.deepEqual(await valuesIn(table, 'orders'), ['expired 0', 'expired 1', 'living', 'next']);
    assert.deepEqual(await valuesIn(table, 'users'), ['living', null]);
    assert.deepEqual(await readdir(join(table, '_erased')), marks);
  }

  await t.test("its receipts stop a collector's repeated request", async () => {
    await collect(lastRequest);
    for (const name of ['shop', 'mail', 'bank'])
      assert.deepEqual(
        await valuesAt(`topics/pods.${name}/log?offset=0`),
        [0, 1, 2, 3].map((round) => `line ${round} of ${name}`),
      );
  });

  await t.test('its cursors of each form continue with the same rows', assertCursorsContinue);
  await t.test('its erasures are complete', assertStaysErased);

  await t.test('its table gets new rows, and keeps the expired ones', async () => {
    await call('POST topics/orders/log', ['next']);
    await exportTable();
    await assertTableIsKept();
  });

  await t.test('its erasures have become harmless to the export of 0.6.0', async () => {
    await assert.rejects(exportTable((await release('5fe409c4')).dlog), /offsets 2 to 2 .* left the bucket/);
    await assertTableIsKept();
  });

  await t.test('the upgrade can be rolled back', async () => {
    const released = await release('d237e23e');
    await logger.terminate();
    await start(endMs + 10 * MINUTE_MS, released.logger);
    await assertCursorsContinue();
    await assertStaysErased();
    await exportTable(released.dlog);
    await assertTableIsKept();
  });
});
