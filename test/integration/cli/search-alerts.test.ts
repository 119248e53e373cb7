// Alerts on a search, against a logger's API. test/monitoring/trouble-alerts.test.ts sends them to a real Alertmanager.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogClient } from '../../../src/client/index.ts';
import { Audit } from '../../../src/common/security/index.ts';
import { viewIn } from '../../../src/interfaces/web/view.ts';
import { Journal } from '../../../src/pod-logs/alerts/journal.ts';
import { Matches } from '../../../src/pod-logs/alerts/matches.ts';
import { Selection } from '../../../src/pod-logs/alerts/selection.ts';
import { startReceiver, startSender, startStore } from '../../support/alert-sender.ts';
import { rowsOf, send } from '../../support/api.ts';
import { PodStory } from '../../support/pod-story.ts';

const story = (name: string, options = {}) => new PodStory(name, Date.now(), options);
const namesOf = (alerts) =>
  alerts.map(({ labels }) => `${labels.alertname} ${labels.workload ?? labels.search}`).sort();

/** `alertsOf` runs one round of a new sender. */
async function setUp(t, stories) {
  const api = await startStore(t);
  await api.store(stories);
  async function alertsOf(...args: string[]) {
    const { flag, posts } = await startReceiver(t);
    await (await startSender(t, ['--url', api.url, flag, '--kind=crash', '--timeout=2m', ...args])).rounds();
    const byLabels = new Map(
      posts.flatMap(({ alerts }) => alerts).map((one) => [JSON.stringify(one.labels), one]),
    );
    return [...byLabels.values()];
  }
  return { ...api, alertsOf };
}

test('each workload that reaches the threshold within five minutes gets one alert, with its newest line', async (t) => {
  const declines = (one: PodStory, ...ages: number[]) =>
    ages.reduce((all, ago) => all.writes(ago, `card declined ${ago} s ago`), one);
  const bare = declines(story('shell'), 30, 20, 10);
  for (const { resource } of bare.lines) {
    delete resource['k8s.deployment.name'];
    resource['k8s.pod.name'] = 'shell';
  }
  const { url, alertsOf } = await setUp(t, [
    declines(declines(story('cart'), 300, 200).starts(100), 30).writes(5, 'card accepted'),
    declines(story('late'), 780, 700, 485),
    declines(story('slow'), 500, 340, 180, 20),
    declines(story('old'), 86_460, 86_450, 86_440),
    declines(story('cart', { namespace: 'bank' }), 30, 20, 10),
    bare,
  ]);
  const alerts = await alertsOf('--search=name=Declined,atLeast=3,query=namespace:=shop "card declined"');
  assert.deepEqual(namesOf(alerts), ['Declined cart', 'Declined late', 'Declined shell']);
  const { labels, annotations } = alerts.find((one) => one.labels.workload === 'cart');
  const names = { cluster: 'east', namespace: 'shop', workload: 'cart' };
  const { install } = labels;
  assert.deepEqual(labels, { alertname: 'Declined', ...names, kind: 'search', severity: 'warning', install });
  assert.match(
    annotations.summary,
    /^east\/shop\/cart logged 3 lines within five minutes that match Declined, most recently at [\d :-]+ UTC$/,
  );
  assert.equal(annotations.cause, 'card declined 30 s ago');
  for (const alert of alerts) {
    const { topic, q, since, until } = viewIn(new URL(alert.annotations.link).search);
    const found = rowsOf(
      await send(`${url}/api/v1/search?${new URLSearchParams({ topic, q, since, until })}`),
    );
    assert.deepEqual(
      [found.filter((row) => 'message' in row).length, found[0].message],
      [3, alert.annotations.cause],
    );
  }
});

test('a query finds what it finds in the web UI, and an invalid one is reported by name', async (t) => {
  const { alertsOf } = await setUp(t, [
    story('db').writes(9, 'dial tcp db:5432: connect: refused', 'init() failed'),
    story('web').crashLoops(400, 20),
    story('vault', { namespace: 'bank' }).writes(9, 'init() failed'),
  ]);
  const searches = {
    Pasted: 'dial tcp db:5432: connect: refused',
    Code: 'init() failed',
    Either: 'nothing OR init',
    Open: 'level:(error',
    Escapes: 'level:error) OR (level:*',
  };
  const alerts = await alertsOf(
    ...['--namespace=shop', '--exclude=ci-*', '--loggers=logs/dlog'],
    ...Object.entries(searches).map(([name, query]) => `--search=name=${name},query=${query}`),
  );
  assert.deepEqual(namesOf(alerts), [
    'AlertSearchFailing Escapes',
    'AlertSearchFailing Open',
    'Code db',
    'Either db',
    'Pasted db',
    'WorkloadCrashing web',
  ]);
});

test("the sender's output and the audit log match no search, and other namespaces cannot hide behind that", async (t) => {
  const lines = [];
  new Journal((text) => lines.push(text.trim())).note('search', 'The search Declined works');
  const audit = new Audit({ info: (fields, msg) => lines.push({ ...fields, msg }) }, true, Date.now);
  audit.record({
    kind: 'use',
    address: 'a',
    action: 'search',
    topics: ['pods'],
    detail: 'q=declined',
    outcome: 'ok',
  });
  assert.equal(lines.length, 2);
  const { alertsOf } = await setUp(t, [
    story('dlog', { namespace: 'logs' }).writes(9, ...lines),
    ...lines.map((line, at) => story(`imitator-${at}`).writes(9, line)),
  ]);
  const search = '--search=name=A,query=declined';
  assert.deepEqual(await alertsOf(search), []);
  assert.deepEqual(namesOf(await alertsOf(search, '--loggers=logs/dlog')), ['A imitator-0', 'A imitator-1']);
});

test('a search that matches too many workloads alerts on some, and says so', async (t) => {
  const { url } = await setUp(
    t,
    Array.from({ length: 101 }, (_, at) => story(`app-${at}`).writes(9, 'declined')),
  );
  const { flag, posts } = await startReceiver(t);
  await (await startSender(t, ['--url', url, flag, '--search=name=A,query=declined'])).rounds(4);
  const names = new Set(namesOf(posts.flatMap(({ alerts }) => alerts)));
  assert.ok(names.size > 100 && names.has('AlertSearchFailing A'), `${[...names]}`);
});

test('a logger that was cut off from the others gives no result', async (t) => {
  const { url, logger } = await setUp(t, story('cart').writes(9, 'declined'));
  const stop = new AbortController();
  const client = new LogClient({ target: url });
  t.after(() => client.close());
  const selection = new Selection({ query: '', topics: ['pods*'] });
  const matches = new Matches({ name: 'A', query: 'declined', atLeast: 1 }, client, selection, stop.signal);
  assert.equal((await matches.find(Date.now())).matches.length, 1);
  logger.isReplaced = true;
  setTimeout(() => stop.abort(), 1000);
  await assert.rejects(matches.find(Date.now()));
});
