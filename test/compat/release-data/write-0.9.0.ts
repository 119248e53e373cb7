// `node test/compat/release-data/write-0.9.0.ts`: lets 0.9.0 write its archive, with index columns for embedded fields, and with
// `placement` in peers.json. The stored one never changes.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { eventually } from '../../support/eventually.ts';
import { linesOf, PodStory, storyRequestOf } from '../../support/pod-story.ts';
import { release } from '../../support/releases.ts';
import { S3Server } from '../../support/s3-server.ts';
import { download, pack } from '../contents.ts';
import { installationOf } from './installation.ts';
import { placementOf } from './placement.ts';

/** The data is old from the start, so the test does not change its result as the data ages. */
const AGE_MS = 365 * 24 * 3600 * 1000;
const nowMs = (): number => Date.now() - AGE_MS;
const released = await release('ad96d2f7');
const s3 = await S3Server.shared();
await using ends = new AsyncDisposableStack();
const owner = { after: (end) => ends.defer(end), diagnostic: console.log };
const { archive, bucketUrl, logger, directory, call, dlog, start, collect, valuesAt } = await installationOf(
  owner,
  released,
  s3,
  '0.9.0',
);
await start(nowMs());
await dlog(['raise-format', '9', '--yes']);
await call('PUT topics/pods', {
  settings: { 'otlp.format': 'line', 'budget.bytes': -1, 'retention.ms': -1 },
});

const texts = Array.from({ length: 2000 }, (_, at) => {
  if (at % 20 !== 0) return `info: ${'the cache is warm, '.repeat(8)}round ${at}`;
  const fields = {
    status: at % 100 === 0 ? 503 : 200,
    req: { path: `/items/${at % 3}` },
    namespace: 'other',
  };
  return `info: served after ${at}ms ${JSON.stringify(fields)}`;
});
await collect(JSON.parse(storyRequestOf(linesOf([new PodStory('gateway', nowMs()).writes(5, ...texts)]))));
await eventually(
  'all lines are indexed',
  async () => (await call('GET search/counts?topic=pods*'))[0].readBytes === 0,
);

const searches = [];
for (const q of [
  'status:503',
  'status:* NOT status:200',
  'req.path:="/items/1"',
  'namespace_extracted:other status:>=500',
  String.raw`/after (?<took>\d+)ms/ took:>=1900`,
]) {
  const path = `search?${new URLSearchParams({ topic: 'pods*', q })}`;
  const values = await valuesAt(path);
  assert.ok(values.length > 0, path);
  searches.push({ path, values });
}

const counts = [];
for (const q of ['status:>=500', 'req.path:*']) {
  const path = `search/counts?${new URLSearchParams({ topic: 'pods*', q })}`;
  const [{ total, readBytes }] = await call(`GET ${path}`);
  assert.ok(total > 0 && readBytes === 0, path);
  counts.push({ path, total });
}

await call('POST backups');
const endMs = nowMs();
await writeFile(join(directory, 'contents.json'), JSON.stringify({ endMs, searches, counts }));
await logger.terminate();

const placement = {
  ...(await released.import('logger/agreements/peer-notes.ts')),
  ...(await released.import('logger/placement/keeper.ts')),
};
const look = await placementOf(placement, logger.dataDir, endMs - 60_000);
await look('abc', 3);
assert.deepEqual((await look('aac', 40)).evicted, ['logger-1', 'logger-1']);

await download(s3, bucketUrl, directory);
pack(archive, directory, [basename(logger.dataDir), 'contents.json', 'bucket']);
