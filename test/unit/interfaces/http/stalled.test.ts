// Each kind of client that stalls, beside a healthy one that needs what it holds.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { post, RawClient, rowsOf, send, startApi, until } from '../../../support/api.ts';
import { STALLED_READERS, STALLED_SENDERS, StalledClients } from '../../../support/stalled-clients.ts';

const MiB = 2 ** 20;
const NDJSON = { 'content-type': 'application/x-ndjson' };
const LARGE_BODY = `"${'x'.repeat(1000)}"\n`.repeat(500);

async function apiOf(t: TestContext, options: Parameters<typeof startApi>[1]) {
  const api = await startApi(t, options);
  const { arbiters } = api.service.memory;
  const evicted: string[] = [];
  arbiters.pollMs = 20;
  arbiters.onEviction = ({ resource }) => evicted.push(resource);
  return { ...api, arbiters, evicted };
}

const TWO_BODIES = { limits: { bodyBytes: MiB }, pending: { maxPendingBytes: 2 * MiB } };

for (const kind of ['body', 'chunked', 'lines', 'otlp', 'loki-push'] as const)
  test(`stalled senders (${kind}) delay no small append, and one gives way to a large one`, async (t) => {
    const api = await apiOf(t, TWO_BODIES);
    {
      using _ = new StalledClients(api.port, 2, STALLED_SENDERS[kind](MiB - 100));
      await until('they hold the memory', () => api.service.admission.pending.bytes > 2 * MiB - 300);
      assert.equal((await post(api, 'x'.repeat(1000))).status, 200);
      assert.deepEqual(api.evicted, []);
      assert.equal((await post(api, LARGE_BODY, NDJSON)).status, 200);
      assert.deepEqual(api.evicted, ['appends']);
    }
    await until('all memory is returned', () => api.service.memory.heldBytes === 0);
  });

test('an evicted sender is told to try again, and nothing of its body is stored', async (t) => {
  const api = await apiOf(t, { ...TWO_BODIES, pending: { maxPendingBytes: MiB } });
  const client = new RawClient(api.port);
  client.write(STALLED_SENDERS.lines(MiB));
  await until('it holds the memory', () => api.service.admission.pending.bytes >= MiB - 1);
  await post(api, LARGE_BODY, NDJSON);
  client.write('x');
  await until('it is answered', () => client.answers.length === 1);
  assert.partialDeepStrictEqual(client.answers[0], { status: 503, headers: { 'retry-after': '1' } });
  assert.equal(api.logger.partition.offsets.end, 500);
});

test('a slow sender keeps its memory while another body waits for it', async (t) => {
  const api = await apiOf(t, { ...TWO_BODIES, pending: { maxPendingBytes: MiB } });
  const request = Buffer.concat([STALLED_SENDERS.lines(MiB), Buffer.from('x')]);
  const slow = new RawClient(api.port);
  let sentBytes = MiB - 60_000;
  slow.write(request.subarray(0, sentBytes));
  await until('it holds the memory', () => api.service.admission.pending.bytes > MiB - 61_000);
  const { arbiter } = api.service.memory.of('appends');
  const waiting = post(api, LARGE_BODY, NDJSON);
  // For longer than a stalled client may keep its memory.
  for (let step = 0; step < 12; step += 1, sentBytes += 2000) {
    slow.write(request.subarray(sentBytes, sentBytes + 2000));
    await sleep(api.arbiters.pollMs);
    assert.equal(arbiter.stalledCount, 0);
  }
  slow.write(request.subarray(sentBytes));
  await until('it is answered', () => slow.answers.length === 1);
  await waiting;
  assert.deepEqual([slow.answers[0]?.status, api.evicted], [200, []]);
});

test('bodies that have not arrived do not count as pending requests', async (t) => {
  const api = await apiOf(t, { pending: { maxPendingRequests: 1 } });
  using _ = new StalledClients(api.port, 3, STALLED_SENDERS.body(11));
  await until('they have begun', () => api.service.admission.pending.bytes === 30);
  assert.equal((await post(api, 'x')).status, 200);
});

const LINE = JSON.stringify({ service: 'mail', msg: 'x'.repeat(20_000) });
const ONE_PLACE = { limits: { readers: 1 }, bounds: { maxReads: 1, maxSearches: 1, maxSearchFollowers: 1 } };
const LIVE = { method: 'HEAD', headers: { accept: 'text/event-stream' } };

for (const [kind, resource, path, sending] of [
  ['read', 'reads', '/log?limit=1', {}],
  ['events', 'liveReaders', '/log', LIVE],
  ['search', 'searches', '/search?limit=1', {}],
  ['live-search', 'liveSearches', '/search', LIVE],
  ['loki-query', 'searches', '/search?limit=1', {}],
  ['loki-tail', 'liveSearches', '/search', LIVE],
] as const)
  test(`a stalled reader (${kind}) loses its place to a healthy one`, async (t) => {
    const api = await apiOf(t, ONE_PLACE);
    const fill = () => api.logger.fill(...Array(400).fill(LINE));
    api.logger.nowMs = Date.now() - 60_000;
    fill();
    using _ = new StalledClients(api.port, 1, STALLED_READERS[kind]());
    const arbiters = api.arbiters.all.filter((one) => one.resource === resource);
    if (kind === 'loki-tail') {
      await until('its tail has begun', () => api.api.connections === 1);
      await send(`${api.url}/api/v1/search?limit=1`);
      fill();
    }
    await until('it has stalled', () => arbiters.some(({ stalledCount }) => stalledCount === 1));
    assert.deepEqual(api.evicted, []);
    assert.equal((await send(`${api.url}/api/v1${path}`, sending)).status, 200);
    assert.deepEqual(api.evicted, [resource]);
  });

test('readers of old records leave room for a read of new ones', async (t) => {
  const api = await apiOf(t, ONE_PLACE);
  api.logger.fill(...Array(400).fill(LINE), 'new');
  await until('the first record has left memory', () => api.logger.partition.sourceOf(0) === 'volume');
  using _ = new StalledClients(api.port, 1, STALLED_READERS.read());
  await until('it has stalled', () => api.arbiters.all.some(({ stalledCount }) => stalledCount === 1));
  assert.equal(rowsOf(await send(`${api.url}/api/v1/log?offset=400`))[0]?.value, 'new');
  assert.deepEqual(api.evicted, []);
});
