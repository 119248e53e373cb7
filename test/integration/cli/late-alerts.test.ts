// The alerts of searches on lines that are stored late, and the text that they quote, against a logger's API.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientError, LogClient } from '../../../src/client/index.ts';
import { Matches } from '../../../src/pod-logs/alerts/matches.ts';
import { createSenderMetrics } from '../../../src/pod-logs/alerts/metrics.ts';
import { SearchAlerts } from '../../../src/pod-logs/alerts/search-alerts.ts';
import { Searches } from '../../../src/pod-logs/alerts/searches.ts';
import { Selection } from '../../../src/pod-logs/alerts/selection.ts';
import { startStore } from '../../support/alert-sender.ts';
import { PodStory } from '../../support/pod-story.ts';

const [MINUTE, HOUR] = [60, 3600];
const START_MS = Date.parse('2026-03-04T12:00:00Z');

async function setUp(t, atLeast = 1, query = 'declined') {
  t.mock.timers.enable({ apis: ['Date'], now: START_MS });
  const { url, store } = await startStore(t);
  const client = new LogClient({ target: url });
  t.after(() => client.close());
  const faults = { code: null, requests: 0 };
  const searchStats = client.searchStats.bind(client);
  client.searchStats = async (options) => {
    faults.requests += 1;
    if (faults.code === 'no-leader' || (faults.code !== null && options.storedSince !== undefined))
      throw new ClientError(faults.code, 'refused', { outcome: 'refused' });
    return await searchStats(options);
  };
  const search = { name: 'A', query, atLeast, severity: 'warning' };
  let alerts: SearchAlerts;
  let searches: Searches;
  const firing = () => alerts?.outgoing(Date.now()).firing ?? [];
  function restart() {
    const earlier = firing();
    const selection = new Selection({ query: '', topics: ['pods*'] });
    const matches = new Matches(search, client, selection, new AbortController().signal);
    alerts = new SearchAlerts([search], { sender: 'me', topics: ['pods*'], omitsCause: false });
    alerts.adopt(earlier);
    searches = new Searches(
      [matches],
      alerts,
      { note() {} },
      createSenderMetrics({ version: '0', node: '0' }),
    );
  }
  restart();
  /** The workload of each alert that has started. */
  const started = new Map();
  /** Runs a round each minute, and gives the workloads whose alerts then fire. */
  async function minutes(count: number): Promise<string[]> {
    for (let done = 0; done < count; done += 1) {
      t.mock.timers.tick(60_000);
      searches.loggersWork = faults.code !== 'no-leader';
      await Promise.all(searches.start());
      for (const { labels, startsAt } of firing()) started.set(labels.workload + startsAt, labels.workload);
    }
    return firing()
      .map(({ labels }) => labels.workload ?? labels.alertname)
      .sort();
  }
  /** The ages are as of `START_MS`. */
  const declines = (name: string, ...ages: number[]) =>
    store(ages.reduce((all, ago) => all.writes(ago, 'card declined'), new PodStory(name, START_MS)));
  return { store, declines, minutes, firing, restart, faults, started: () => [...started.values()].sort() };
}

test('a late line alerts once with its own time, also across restarts, unless it is older than a day', async (t) => {
  const { declines, minutes, firing, restart, started } = await setUp(t);
  await declines('cart', 3 * HOUR - 5);
  await declines('edge', 23 * HOUR);
  await declines('old', 25 * HOUR);
  assert.deepEqual(await minutes(1), ['cart', 'edge']);
  const [cart, edge] = firing().map(({ annotations }) => annotations);
  assert.equal(cart.summary, 'east/shop/cart logged a line that matches A, most recently at 09:00 UTC');
  assert.match(edge.summary, / at 2026-03-03 13:00 UTC$/);
  assert.equal(cart.cause, 'card declined');
  const view = new URL(cart.link).searchParams;
  assert.deepEqual(
    [view.get('since'), view.get('until')],
    ['2026-03-04T09:00:00.000Z', '2026-03-04T09:00:10.000Z'],
  );
  restart();
  assert.deepEqual(await minutes(13), ['cart', 'edge']);
  assert.deepEqual(await minutes(3), []);
  restart();
  assert.deepEqual(await minutes(3), []);
  assert.deepEqual(started(), ['cart', 'edge']);
});

test('the threshold applies to the times of the lines, and joins a burst that an outage has split', async (t) => {
  const { declines, minutes, firing, started } = await setUp(t, 5);
  for (const name of ['split', 'brief', 'apart']) await declines(name, 30, 20, 10);
  await declines('alerted', 50, 40, 30, 20, 10);
  assert.deepEqual(await minutes(14), ['alerted']);
  assert.deepEqual(await minutes(2), []);
  await declines('brief', -200, -210);
  assert.deepEqual(await minutes(2), ['brief']);
  assert.deepEqual(await minutes(20), []);
  await declines('split', -10, -20);
  await declines('apart', -290, -300);
  await declines('alerted', -10);
  await declines('hourly', ...Array.from({ length: 8 }, (_, at) => at * HOUR));
  await declines('across', ...[-20, -10, 10, 20, 30].map((ago) => 2 * HOUR + ago));
  assert.deepEqual(await minutes(2), ['across', 'split']);
  for (const { annotations } of firing()) assert.match(annotations.summary, / 5 lines within five minutes /);
  assert.deepEqual(await minutes(16), []);
  assert.deepEqual(started(), ['across', 'alerted', 'brief', 'split']);
});

test('lines that were stored on time alert once while they leave the last 15 minutes', async (t) => {
  const { declines, minutes, started } = await setUp(t, 5);
  for (let at = 0; at < 5; at += 1) {
    await declines('cart', 20 - at * MINUTE);
    await minutes(1);
  }
  assert.deepEqual(await minutes(20), []);
  assert.deepEqual(started(), ['cart']);
});

test('a backlog of a day is examined once, and ends no alert of an earlier sender meanwhile', async (t) => {
  const { declines, minutes, restart, faults, started } = await setUp(t, 5);
  await declines('steady', ...Array.from({ length: 46 }, (_, at) => (at + 1.5) * 30 * MINUTE));
  await declines('cart', ...[1, 2, 3, 4, 5].map((ago) => 23 * HOUR + ago));
  assert.deepEqual(await minutes(12), ['cart']);
  faults.requests = 0;
  await minutes(1);
  assert.ok(faults.requests < 10, `${faults.requests} requests`);
  restart();
  await minutes(3);
  assert.deepEqual(started(), ['cart']);
});

test('lines that are stored just before a long outage of the loggers alert after it', async (t) => {
  const { declines, minutes, faults, started } = await setUp(t);
  await declines('before', HOUR);
  await minutes(20);
  await declines('cart', HOUR);
  faults.code = 'no-leader';
  assert.deepEqual(await minutes(40), []);
  faults.code = null;
  assert.deepEqual(await minutes(1), ['cart']);
  assert.deepEqual(await minutes(8), []);
  assert.deepEqual(started(), ['before', 'cart']);
});

test('recent lines alert and late ones do not repeat while the search for late lines fails', async (t) => {
  const { declines, minutes, faults, started } = await setUp(t);
  await declines('cart', HOUR);
  await minutes(6);
  faults.code = 'bucket-unavailable';
  await declines('web', -5 * MINUTE);
  assert.deepEqual(await minutes(3), ['cart', 'web']);
  faults.code = null;
  await minutes(1);
  assert.deepEqual(started(), ['cart', 'web']);
});

test('an alert quotes the first line of a long record, and the text that matches', async (t) => {
  const { store, minutes, firing } = await setUp(t, 1, 'declined OR code:4711 OR level:fatal');
  const frames = (count: number) => '\n    at shop.Cart.pay(Cart.java:12)'.repeat(count);
  const trace = (count: number) =>
    `ERROR payment failed${frames(count)}\nCaused by: card declined${frames(9)}`;
  const filler = 'word '.repeat(400);
  const records = {
    short: trace(1),
    trace: trace(50),
    huge: trace(500),
    wide: `ERROR ${filler}card declined ${filler}`,
    first: `ERROR card declined${frames(50)}`,
    level: `FATAL payment failed${frames(50)}`,
    field: JSON.stringify({ msg: 'failed', filler, code: 4711 }),
    nested: JSON.stringify({ msg: 'failed', err: { stack: trace(50) } }),
  };
  await store(Object.entries(records).map(([name, text]) => new PodStory(name, START_MS).writes(9, text)));
  await minutes(1);
  const start = (text: string, chars: number) => `${text.slice(0, chars)}…`;
  assert.deepEqual(Object.fromEntries(firing().map((one) => [one.labels.workload, one.annotations.cause])), {
    short: records.short,
    trace: 'ERROR payment failed\nCaused by: card declined',
    huge: 'ERROR payment failed\nCaused by: card declined',
    wide: start(`${start(records.wide, 400)}\n…${'word '.repeat(29)}card declined ${filler}`, 999),
    first: start(records.first, 999),
    level: start(records.level, 999),
    field: `${start(records.field, 400)}\ncode: 4711`,
    nested: `${start(records.nested, 400)}\nerr.stack: Caused by: card declined`,
  });
});
