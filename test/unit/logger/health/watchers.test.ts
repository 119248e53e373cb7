// When the leader calls a cluster blind, from the heartbeats that its API receives, and what the trouble list then says.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WATCHER_HEARTBEAT, WATCHING } from '../../../../src/common/contract/collectors.ts';
import { Collectors } from '../../../../src/logger/health/collectors.ts';
import { startStore } from '../../../support/alert-sender.ts';
import { send } from '../../../support/api.ts';
import { PodStory } from '../../../support/pod-story.ts';

function setUp(hasLocal: boolean, remotes: string[] = []) {
  const world = { nowMs: 1000, epoch: 1 };
  const collectors = new Collectors({
    epoch: () => world.epoch,
    clusters: () => [...(hasLocal ? [null] : []), ...remotes],
    localNodes: () => [],
    dateMs: () => world.nowMs,
  });
  collectors.refresh();
  /** Hears the samples, and gives the states so many seconds later. */
  function after(seconds: number, ...samples): string[] {
    if (hasLocal) collectors.hear({ node: 'a', hasWatcher: true });
    for (const sample of samples) collectors.hear(sample);
    world.nowMs += 1000 * seconds;
    return collectors
      .unwatched()
      .map(({ cluster = 'local', blind }) => `${cluster} ${blind ? 'blind' : 'unknown'}`);
  }
  return { world, collectors, after };
}

const OLD = { watcher: 'heartbeat' };
const WORKS = { ...OLD, isWatching: true };

test('the local cluster is blind after 90 s without a working watcher, also if that has never sent', () => {
  const { world, after } = setUp(true);
  assert.deepEqual([after(90), after(1)], [['local unknown'], ['local blind']]);
  assert.deepEqual([after(90, WORKS), after(1, OLD), after(1, WORKS)], [[], ['local blind'], []]);
  world.epoch = 2;
  assert.deepEqual([after(1), after(91)], [['local unknown'], ['local blind']]);
  world.epoch = null;
  assert.deepEqual(after(100), []);
});

test('a remote cluster is blind only if it has a watcher, which does not work', () => {
  const { after } = setUp(false, ['old', 'new', 'none', 'other', 'refused', 'off']);
  after(60);
  const states = after(
    31,
    { cluster: 'old', watcher: 'events', remoteNodes: [] },
    { cluster: 'new', watcher: 'events', remoteNodes: [], isWatching: true },
    { cluster: 'none', remoteNode: 'a' },
    { cluster: 'other' },
    { cluster: 'refused', remoteNode: 'a', hasWatcher: true },
    { cluster: 'off', watcher: 'events', remoteNodes: [] },
    { cluster: 'off', remoteNode: 'a', hasWatcher: false },
  );
  assert.deepEqual(states, ['old blind', 'refused blind']);
});

test('the warning about silent nodes names a cluster that has been blind for ten minutes', async () => {
  const { collectors, after } = setUp(true);
  const found = (place, ofNodes = null) => collectors.withWatchers({ find: () => ofNodes }, place).find();
  after(599);
  assert.deepEqual([await found('local'), await found('local', 'No lines')], [null, 'No lines']);
  after(1);
  assert.match(
    await found('local', 'No lines'),
    /^No lines\. Crashes.* the local cluster, because the watcher/,
  );
  assert.equal(await found('remote'), null);
});

test('a blind list is complete but not healthy, and names only the searched clusters', async (t) => {
  let unwatched = [];
  const { url, store, appends } = await startStore(t, { unwatched: () => unwatched });
  for (const prefix of [WATCHING, '']) {
    const story = new PodStory('cart', Date.now()).every(5, 20, 0, 'INFO served');
    await store(story, { headers: { 'dlog-sender': `${prefix}east${WATCHER_HEARTBEAT}` } });
    assert.equal(appends.at(-1).isWatching, prefix ? true : undefined);
  }
  for (const declared of [true, false]) {
    const story = new PodStory('cart', Date.now()).writes(0, 'INFO served');
    await store(story, { headers: { 'dlog-node': 'a', 'dlog-watcher': String(declared) } });
    assert.equal(appends.at(-1).hasWatcher, declared);
  }
  const listOf = async (more = '') =>
    JSON.parse((await send(`${url}/api/v1/search/trouble?topic=pods&maxAge=30s&${more}`)).text);
  const remote = { cluster: 'secret', blind: true, since: 1 };
  unwatched = [remote, { blind: false, since: 1 }];
  assert.partialDeepStrictEqual(await listOf(), { title: 'No trouble found', unwatched: [{ blind: false }] });

  unwatched = [remote, { blind: true, since: 1 }];
  const list = await listOf();
  assert.deepEqual([list.title, list.complete], ['Trouble is unknown', true]);
  assert.match(list.checked, /^Crashes.* the local cluster, because the watcher/);
  assert.doesNotMatch(JSON.stringify(list), /secret/);
  assert.equal((await listOf(`until=${new Date(Date.now() - 600_000).toISOString()}`)).unwatched, undefined);
});
