// `node test/compat/release-data/write-0.7.0.ts`: lets 0.7.0 write its archive, with receipts, cursors, erasures that spare expired rows,
// and `_erased/` in a table. The stored one never changes.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { podOf } from '../../support/collected-lines.ts';
import { eventually } from '../../support/eventually.ts';
import { collectedRequest } from '../../support/ingest.ts';
import { release } from '../../support/releases.ts';
import { S3Server } from '../../support/s3-server.ts';
import { download, pack } from '../contents.ts';
import { installationOf } from './installation.ts';

/** The data is old from the start, so the test does not change its result as the data ages. */
const AGE_MS = 365 * 24 * 3600 * 1000;
const nowMs = (): number => Date.now() - AGE_MS;

await using ends = new AsyncDisposableStack();
const owner = { after: (end: () => Promise<void>) => ends.defer(end), diagnostic: console.log };
const s3 = await S3Server.start();
ends.defer(() => s3.close());
const { archive, bucketUrl, logger, directory, table, call, dlog, start, collect, valuesAt, exportTable } =
  await installationOf(owner, await release('d237e23e'), s3, '0.7.0');
await start(nowMs());

await call('PUT topics/orders');
await call('PUT topics/users', { settings: { 'cleanup.policy': 'compact' } });
await call('POST topics/orders/log', ['expired 0', 'expired 1']);
await call('POST topics/users/log', [
  { key: 'ann', value: 'secret' },
  { key: 'bob', value: 'living' },
]);
await exportTable();
await call('PATCH topics/orders', { settings: { 'retention.ms': 1 } });
await eventually('they have expired', async () => (await call('GET topics/orders'))[0].first === 2);
await call('PATCH topics/orders', { settings: { 'retention.ms': -1 } });
await call('POST topics/orders/log', ['secret', 'living']);
await call('POST topics/users/log', [{ key: 'ann', value: null }]);
await exportTable();
await dlog(['erase', 'users', '--table', table]);
await dlog(['erase', 'orders', '--through', '2', '--table', table]);

await call('PUT topics/pods', {
  settings: { 'otlp.format': 'line', 'budget.bytes': 2 ** 26, 'retention.ms': -1 },
});
await call('PUT topics/wide', { partitions: 510 });
function requestOf(round: number) {
  const nanos = BigInt(nowMs()) * 1_000_000n + 250n;
  const lines = ['shop', 'mail', 'bank'].map((name) => ({
    resource: podOf(name, 'web'),
    nanos,
    line: `line ${round} of ${name}`,
  }));
  return JSON.parse(collectedRequest(lines));
}
for (const round of [0, 1, 2]) await collect(requestOf(round));

const searches = [];
for (const as of ['admin', 'team'])
  for (const scope of ['topics/pods.shop/search?', 'search?topic=pods*&', 'search?topic=*&'])
    for (const order of ['newest', 'oldest', 'newest&sort=time', 'oldest&sort=time']) {
      const { end } = (await call(`GET ${scope}q=line&limit=1&order=${order}`, undefined, { as })).at(-1);
      for (const cursor of new Set([end.cursor, end.follow]))
        searches.push({ as, path: `${scope}q=line&cursor=${cursor}` });
    }
const lastRequest = requestOf(3);
await collect(lastRequest);
// The admin stands for a team that has got a further right.
for (const { path } of searches.filter(({ as }) => as === 'team')) searches.push({ as: 'admin', path });
for (const search of searches) {
  search.values = await valuesAt(search.path, search.as);
  assert.ok(search.values.length > 0, search.path);
}

await call('POST backups');
await writeFile(join(directory, 'contents.json'), JSON.stringify({ endMs: nowMs(), lastRequest, searches }));
await logger.terminate();
await download(s3, bucketUrl, directory);
pack(archive, directory, [basename(logger.dataDir), 'contents.json', 'bucket', 'table']);
