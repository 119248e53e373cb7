// `node test/compat/release-data/write-0.8.0.ts`: lets 0.8.0 write its archive, with pods' states, the watcher's saved states, an index
// with anchors, a retired start, and a history with a leader's fault. The stored one never changes.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { testConsul } from '../../support/consul.ts';
import { filesIn, holders } from '../../support/erasure.ts';
import { eventually } from '../../support/eventually.ts';
import { onVolumesOf } from '../../support/full-volume.ts';
import { pod } from '../../support/kube-objects.ts';
import { Loggers } from '../../support/loggers.ts';
import { linesOf, PodStory, storyRequestOf } from '../../support/pod-story.ts';
import { release } from '../../support/releases.ts';
import { S3Server } from '../../support/s3-server.ts';
import { download, pack } from '../contents.ts';
import { installationOf } from './installation.ts';

/** The data is old from the start, so the test does not change its result as the data ages. */
const AGE_MS = 365 * 24 * 3600 * 1000;
const HISTORY = 'leaderships.json';
const nowMs = (): number => Date.now() - AGE_MS;
const ownerOf = (stack) => ({ after: (end) => stack.defer(end), diagnostic: console.log });
const released = await release('42ef1807');

/** A handover takes three loggers, so the file comes from a cluster of its own. */
async function historyWithFault(): Promise<string> {
  await using stack = new AsyncDisposableStack();
  const owner = ownerOf(stack);
  const consulUrls = (await testConsul(owner)).urls;
  const loggers = await Loggers.make(owner, { consulUrls, ...onVolumesOf(2 ** 30) });
  const [small, roomy] = loggers.all;
  for (const one of loggers.all) one.start(released.logger, one === small ? { VOLUME_BYTES: '2000000' } : {});
  const { LogClient } = await released.client();
  await using client = new LogClient({ target: loggers.apis });
  if ((await loggers.inSync()) !== small) await client.transfer({ to: small.id });
  return await eventually('the leader with the small volume hands over', async () => {
    const text = await readFile(join(roomy.dataDir, HISTORY), 'utf8').catch(() => '');
    return text.includes('"fault":"disk-full"') && text;
  });
}

/** What the watcher keeps in its ConfigMap, and a pod of those that is still stuck afterwards. */
async function watcherStates(endMs: number) {
  const { PodStates } = await released.import('events/states.ts');
  const startMs = endMs - 60_000;
  const [stuckPod, gone] = ['stuck', 'gone'].map((name) =>
    pod(`shop/${name}`, [], {
      metadata: { creationTimestamp: new Date(startMs).toISOString() },
      spec: { nodeName: '' },
      status: { phase: 'Pending' },
    }),
  );
  const states = new PodStates();
  for (const object of [stuckPod, gone]) states.notePod({ type: 'ADDED', object }, startMs, false);
  assert.equal(states.takeDue(endMs).length, 2);
  states.notePod({ type: 'MODIFIED', object: pod('shop/crashed', []) }, endMs, true);
  return { savedStates: states.saved, stuckPod };
}

const [history, s3] = await Promise.all([historyWithFault(), S3Server.shared()]);
await using ends = new AsyncDisposableStack();
const { archive, bucketUrl, logger, directory, table, call, dlog, start, collect, valuesAt, exportTable } =
  await installationOf(ownerOf(ends), released, s3, '0.8.0');
await start(nowMs());
// The later epochs of this logger must not replace those of the history.
const lastEpoch = Math.max(...JSON.parse(history).map(({ epoch }) => epoch));
while ((await logger.status()).epoch <= lastEpoch) {
  await logger.terminate();
  await writeFile(join(logger.dataDir, HISTORY), history);
  await start(nowMs());
}

await dlog(['raise-format', '9', '--yes']);
await call('PUT topics/orders');
await call('POST topics/orders/log', ['expired 0', 'expired 1']);
await exportTable(undefined, ['orders']);
await call('PATCH topics/orders', { settings: { 'retention.ms': 1 } });
await eventually('they have expired', async () => (await call('GET topics/orders'))[0].first === 2);
await call('PATCH topics/orders', { settings: { 'retention.ms': -1 } });
await call('POST topics/orders/log', ['secret', 'living']);
await exportTable(undefined, ['orders']);
await dlog(['erase', 'orders', '--through', '2', '--table', table]);
assert.notDeepEqual(await holders(filesIn(logger.dataDir), 'retired:'), []);

await call('PUT topics/pods', {
  settings: { 'otlp.format': 'line', 'budget.bytes': -1, 'retention.ms': -1 },
});
const storyEndMs = nowMs();
const digests = Array.from({ length: 1000 }, (_, at) => hash('sha256', String(at)));
const stories = [
  new PodStory('cart', storyEndMs)
    .starts(3000)
    .writes(400, 'DEBUG opening the database')
    .every(10, 300, 200, (ago, story) => story.event(ago, 'warn', 'Unhealthy: Readiness probe failed'))
    .is(270, 'unready')
    .is(160, 'ready'),
  new PodStory('ledger', storyEndMs).is(100, 'unscheduled'),
  new PodStory('registry', storyEndMs, { namespace: 'images' }).writes(
    5,
    ...digests.map((digest) => `${'pulled '.repeat(30)}${digest}`),
  ),
];
await collect(JSON.parse(storyRequestOf(linesOf(stories))));
await eventually(
  'all lines are indexed',
  async () => (await call('GET search/counts?topic=pods*'))[0].readBytes === 0,
);

const searches = [];
for (const q of ['namespace:shop', 'level:debug', 'stream:event']) {
  const path = `search?topic=pods*&q=${q}`;
  const values = await valuesAt(path);
  assert.ok(values.length > 0 && !values.join().includes('pod_state'), path);
  searches.push({ path, values });
}

await call('POST backups');
const endMs = nowMs();
const contents = {
  endMs,
  searches,
  digests: digests.slice(0, 8),
  troublePath: `search/trouble?topic=pods.shop&until=${new Date(storyEndMs).toISOString()}`,
  // The log forgets where its old epochs began.
  epochs: (await call('GET history'))[0].epochs.map(({ start: _, ...epoch }) => epoch),
  ...(await watcherStates(endMs)),
};
await writeFile(join(directory, 'contents.json'), JSON.stringify(contents));
await logger.terminate();
await download(s3, bucketUrl, directory);
pack(archive, directory, [basename(logger.dataDir), 'contents.json', 'bucket', 'table']);
