// The alert sender with a logger whose search thread is too slow for the sender's timeout.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { LoggerError } from '../../../src/common/errors.ts';
import { ROUNDS } from '../../../src/pod-logs/alerts/ledger.ts';
import { startReceiver, startSender, startStore } from '../../support/alert-sender.ts';
import { send } from '../../support/api.ts';
import { PodStory } from '../../support/pod-story.ts';

const never = () => new Promise(() => {});
const refusal = () => new LoggerError('too-many-requests', '2 long searches are running already');

/** `slowOpen` replaces the opening of each search, after the thread has started. */
async function setUp(t, slowOpen, timeout = '2s') {
  const { url, store, searches } = await startStore(t);
  await store(new PodStory('cart', Date.now()).isDown(60));
  await send(`${url}/api/v1/search/trouble?topic=pods`);
  const open = searches.open.bind(searches);
  t.mock.method(searches, 'open', (request) => slowOpen(request.output.kind, () => open(request)));
  const { flag, posts } = await startReceiver(t);
  const { rounds } = await startSender(t, ['--url', url, flag, `--timeout=${timeout}`]);
  const sent = () => posts.at(-1).alerts.map(({ labels }) => `${labels.alertname} ${labels.cluster}`);
  return { url, rounds, sent };
}

test('an outage alerts although the search begins only after its timeout', async (t) => {
  const { rounds, sent } = await setUp(t, (_, open) => sleep(3000).then(open));
  await rounds();
  assert.deepEqual(sent(), ['WorkloadStuck east']);
});

test('an outage alerts although no other search than the list gets a response', async (t) => {
  const { rounds, sent } = await setUp(t, async (kind, open) => {
    if (kind !== 'trouble') return await never();
    const search = await open();
    // With doubts, the logger starts a search for hints.
    return { ...search, next: async () => ({ ...(await search.next()), hasDoubts: true }) };
  });
  await rounds();
  assert.deepEqual(sent(), ['WorkloadStuck east']);
});

test('an outage alerts although its search is stopped as a long one, which fails only without rows', async (t) => {
  const { url, rounds, sent } = await setUp(t, async (_, open) => {
    const search = await open();
    async function next() {
      const slice = await search.next();
      if (slice.isDone) throw refusal();
      return slice;
    }
    return { ...search, next };
  });
  await rounds();
  assert.deepEqual(sent(), ['WorkloadStuck east']);
  assert.equal((await send(`${url}/api/v1/search/trouble?topic=pods&q=workload:=web`)).status, 429);
});

test('the sender warns if no search gets a response', async (t) => {
  const { rounds, sent } = await setUp(t, never, '100ms');
  await rounds(ROUNDS.incomplete + 1);
  assert.deepEqual(sent(), ['TroubleListCut undefined']);
});
