// `node test/compat/release-data/write-0.10.0.ts`: lets 0.10.0 write its archive, with index blocks of parser revision 2, and with the
// topics of a remote cluster. The stored one never changes.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { eventually } from '../../support/eventually.ts';
import { linesOf, PodStory, storyRequestOf } from '../../support/pod-story.ts';
import { release } from '../../support/releases.ts';
import { S3Server } from '../../support/s3-server.ts';
import { download, pack } from '../contents.ts';
import { installationOf } from './installation.ts';

/** The data is old from the start, so the test does not change its result as the data ages. */
const AGE_MS = 365 * 24 * 3600 * 1000;
const nowMs = (): number => Date.now() - AGE_MS;
const released = await release('ba114533');
const s3 = await S3Server.shared();
await using ends = new AsyncDisposableStack();
const owner = { after: (end) => ends.defer(end), diagnostic: console.log };
const { archive, bucketUrl, logger, directory, call, dlog, start, collect, collectRemote, valuesAt } =
  await installationOf(owner, released, s3, '0.10.0');
await start(nowMs());
await dlog(['raise-format', '9', '--yes']);
for (const topic of ['pods', 'remote-pods.prod'])
  await call(`PUT topics/${topic}`, {
    settings: { 'otlp.format': 'line', 'budget.bytes': -1, 'retention.ms': -1 },
  });

function requestFrom(place: string) {
  const texts = Array.from({ length: 2000 }, (_, at) => {
    if (at % 200 === 0) return `KeyError: 'basket ${at} in ${place}'`;
    if (at % 20 !== 0) return `info: ${'the cache is warm, '.repeat(8)}round ${at}`;
    return `stored Order(id=${at}, city=${at % 100 === 0 ? 'oslo' : 'rome'}) in ${place}`;
  });
  return JSON.parse(storyRequestOf(linesOf([new PodStory('gateway', nowMs()).writes(5, ...texts)])));
}
const lastRequest = requestFrom('prod');
await collect(requestFrom('local'));
await collectRemote(lastRequest);

const searches = [];
const counts = [];
for (const topic of ['pods*', 'remote-pods.*'])
  for (const q of ['city:=oslo', 'id:>=1900', 'level:>=error']) {
    const query = new URLSearchParams({ topic, q });
    const values = await valuesAt(`search?${query}`);
    const { matches } = await eventually(`the index answers ${query}`, async () => {
      const [answer] = await call(`GET search/counts?${query}`);
      return answer.readBytes === 0 && answer;
    });
    assert.ok(matches > 0, String(query));
    assert.equal(values.length, matches);
    searches.push({ path: `search?${query}`, values });
    counts.push({ path: `search/counts?${query}`, matches });
  }
const path = 'search?topic=*&q=cluster:prod+basket';
searches.push({ path, values: await valuesAt(path) });
assert.equal(searches.at(-1).values.length, 10);

await call('POST backups');
const contents = { endMs: nowMs(), searches, counts, lastRequest };
await writeFile(join(directory, 'contents.json'), JSON.stringify(contents));
await logger.terminate();
await download(s3, bucketUrl, directory);
pack(archive, directory, [basename(logger.dataDir), 'contents.json', 'bucket']);
