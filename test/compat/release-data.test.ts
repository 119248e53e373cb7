// Today's logger continues what 0.7.0 to 0.10.0 have left (release-data/), and the last release takes it back.
import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually } from '../support/eventually.ts';
import { PodStory, storyRequestOf } from '../support/pod-story.ts';
import { lastRelease } from '../support/releases.ts';
import { S3Server } from '../support/s3-server.ts';
import { filesOf, rowsOf, valuesIn } from '../support/table-rows.ts';
import { unpack, upload } from './contents.ts';
import { withFieldsOf } from './kept.ts';
import { installationOf } from './release-data/installation.ts';
import { placementOf } from './release-data/placement.ts';

const MINUTE_MS = 60_000;
const released = await lastRelease();

test('the data of 0.7.0', async (t) => {
  const s3 = await S3Server.shared();
  const {
    assertOpens,
    archive,
    bucketUrl,
    logger,
    directory,
    table,
    call,
    start,
    collect,
    valuesAt,
    exportTable,
  } = await installationOf(t, s3, '0.7.0');
  unpack(archive, directory);
  const { endMs, served, lastRequest, searches } = JSON.parse(
    await readFile(join(directory, 'contents.json'), 'utf8'),
  );
  const marks = await readdir(join(table, '_erased'));
  assert.equal(marks.length, 1);
  await upload(s3, directory, bucketUrl, bucketUrl);
  await assertOpens(endMs + MINUTE_MS, served);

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

  await t.test('the upgrade can be rolled back', async () => {
    await logger.terminate();
    await start(endMs + 10 * MINUTE_MS, released.logger);
    await assertCursorsContinue();
    await assertStaysErased();
    await exportTable(released.dlog);
    await assertTableIsKept();
  });
});

test('the data of 0.8.0', async (t) => {
  const s3 = await S3Server.shared();
  const { assertOpens, archive, bucketUrl, logger, directory, table, call, start, valuesAt, exportTable } =
    await installationOf(t, s3, '0.8.0');
  unpack(archive, directory);
  const { endMs, served, searches, digests, troublePath, epochs } = JSON.parse(
    await readFile(join(directory, 'contents.json'), 'utf8'),
  );
  await upload(s3, directory, bucketUrl, bucketUrl);
  await assertOpens(endMs + MINUTE_MS, served);

  async function assertSearches(rows: readonly string[]): Promise<void> {
    for (const { path, values } of searches) assert.deepEqual(await valuesAt(path), values, path);
    for (const [at, digest] of digests.entries()) {
      const query = `{namespace="images"} |= "${digest.slice(4 * at, 4 * at + 32)}"`;
      const [{ data }] = await call(
        `GET /loki/api/v1/query_range?topic=pods*&${new URLSearchParams({ query })}`,
      );
      assert.deepEqual(
        data.result.flatMap(({ values }) => values.map(([, line]) => line.slice(-64))),
        [digest],
      );
    }
    const [{ trouble }] = await call(`GET ${troublePath}`);
    assert.deepEqual(
      trouble.map(({ workload, problem }) => `${workload} ${problem}`),
      rows,
    );
  }

  async function assertHistory(): Promise<void> {
    const [history] = await call('GET history');
    assert.ok(epochs.some(({ fault }) => fault === 'disk-full'));
    assert.deepEqual(withFieldsOf(epochs, history.epochs.slice(-epochs.length)), epochs);
  }

  async function assertStaysErased(dlog?: string): Promise<void> {
    await eventually('no copy is pending', async () => (await call('GET erasure'))[0].pending.length === 0);
    assert.partialDeepStrictEqual(await call('GET erasure'), [{ topic: 'orders', below: [3] }]);
    assert.deepEqual(await valuesAt('search?topic=orders&order=oldest'), ['living', 'next']);
    await eventually("the index's name has the erasure", async () =>
      (await readdir(join(logger.dataDir, 'search'), { recursive: true })).some((path) =>
        path.endsWith('.from-3'),
      ),
    );
    await exportTable(dlog, ['orders', 'pods.shop']);
    assert.deepEqual(await valuesIn(table, 'orders'), ['expired 0', 'expired 1', 'living', 'next']);
  }

  await t.test("its anchors find ids, and its pods' states stay hidden, and give no row of trouble", () =>
    assertSearches([]),
  );
  await t.test("its history keeps a leader's fault", assertHistory);

  await t.test('its retired start still counts, and spares the expired rows', async () => {
    await call('POST topics/orders/log', ['next']);
    await assertStaysErased();
  });

  await t.test("consumers and SQL can tell pods' states as its upgrade steps say", async () => {
    const mark = '"k8s.pod.label.dlog:state"';
    const lines = await valuesAt('search?topic=pods.shop&order=oldest');
    const records = await call('GET topics/pods.shop/log?offset=0');
    const isState = ({ headers }) =>
      headers.some(({ key, value }) => key === 'otlp.resource' && value.includes(mark));
    assert.equal(records.filter(isState).length, 3);
    assert.deepEqual(
      records.filter((one) => !isState(one)).map(({ value }) => value),
      lines,
    );
    const rows = (await rowsOf(await filesOf(table))).get('pods.shop');
    assert.deepEqual(
      rows.map(({ labels }) => (labels ?? '').includes(mark)),
      records.map(isState),
    );
  });

  await t.test('the upgrade can be rolled back', async () => {
    await logger.terminate();
    await start(endMs + 10 * MINUTE_MS, released.logger);
    await assertSearches(['ledger cannot be scheduled']);
    await assertHistory();
    await assertStaysErased(released.dlog);
  });
});

test('the data of 0.9.0', async (t) => {
  const s3 = await S3Server.shared();
  const { assertOpens, archive, bucketUrl, logger, directory, call, start, valuesAt } = await installationOf(
    t,
    s3,
    '0.9.0',
  );
  unpack(archive, directory);
  const { endMs, served, searches, counts } = JSON.parse(
    await readFile(join(directory, 'contents.json'), 'utf8'),
  );
  await upload(s3, directory, bucketUrl, bucketUrl);
  await assertOpens(endMs + MINUTE_MS, served);

  async function assertSearches(): Promise<void> {
    for (const { path, values } of searches) assert.deepEqual(await valuesAt(path), values, path);
    for (const [at, { path, total }] of counts.entries()) {
      const counted = await eventually(`the index answers ${path}`, async () => {
        const [answer] = await call(`GET ${path}`);
        return answer.readBytes === 0 && answer;
      });
      // The archive has only the number of lines searched. Of those, 20 have failed and 100 have a path.
      assert.deepEqual([counted.total, counted.matches], [total, [20, 100][at]], path);
    }
  }

  await t.test('its index answers queries on embedded fields', assertSearches);

  await t.test('the upgrade can be rolled back', async () => {
    await logger.terminate();
    await start(endMs + 10 * MINUTE_MS, released.logger);
    await assertSearches();
  });

  await t.test('its pods still count as once spread, and its evictions count towards the limit', async () => {
    await logger.terminate();
    const look = await placementOf(logger.dataDir, endMs);
    // The stored history has two of the three evictions that are allowed.
    assert.deepEqual(await look('aac', 300), { evicted: ['logger-1'], critical: ['a'] });
  });
});

test('the data of 0.10.0', async (t) => {
  const s3 = await S3Server.shared();
  const { assertOpens, archive, bucketUrl, logger, directory, call, start, collectRemote, valuesAt } =
    await installationOf(t, s3, '0.10.0');
  unpack(archive, directory);
  const { endMs, served, searches, counts, lastRequest } = JSON.parse(
    await readFile(join(directory, 'contents.json'), 'utf8'),
  );
  await upload(s3, directory, bucketUrl, bucketUrl);
  await assertOpens(endMs + MINUTE_MS, served);
  const laterLines = () => valuesAt('search?topic=remote-pods.prod.*&q=cluster:prod+later');

  async function assertSearches(): Promise<void> {
    for (const { path, values } of searches) assert.deepEqual(await valuesAt(path), values, path);
    for (const { path, matches } of counts)
      assert.equal((await call(`GET ${path}`))[0].matches, matches, path);
  }

  await t.test('corrected pairs and levels are found, and the index counts them', async () => {
    await assertSearches();
    for (const { path } of counts)
      await eventually(
        `the index answers ${path}`,
        async () => (await call(`GET ${path}`))[0].readBytes === 0,
      );
    await assertSearches();
  });

  await t.test('its remote cluster continues, and a repeated request is not stored again', async () => {
    await collectRemote(lastRequest);
    await collectRemote(JSON.parse(storyRequestOf(new PodStory('cart', endMs).writes(0, 'later').lines)));
    assert.deepEqual(await laterLines(), ['later']);
    await assertSearches();
  });

  await t.test('the upgrade can be rolled back', async () => {
    await logger.terminate();
    await start(endMs + 10 * MINUTE_MS, released.logger);
    assert.deepEqual(await laterLines(), ['later']);
    await assertSearches();
  });
});
