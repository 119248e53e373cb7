// 0.7.0 knows no states of pods. Its logger stores them and keeps its list of trouble. After the upgrade, its queries and its dlog
// give what they gave before any state was stored.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sharedConsul } from '../support/consul.ts';
import { Loggers } from '../support/loggers.ts';
import { linesOf, PodStory, storyRequestOf } from '../support/pod-story.ts';
import { release } from '../support/releases.ts';
import { answerOf } from './answers.ts';
import { collect } from './contents.ts';
import { END_MS } from './generated.ts';
import { withFieldsOf } from './kept.ts';
import { TODAY } from './versions.ts';

const consul = sharedConsul();
const [since, until] = [END_MS - 3_600_000, END_MS].map((ms) => new Date(ms).toISOString());
const IN_PODS = `--topic pods* --since ${since} --until ${until}`;
const COMMANDS = [
  'logs -A',
  'logs -A --json',
  'logs -A --tail 2 stream:event',
  'search --json',
  'search --count',
  'search --count level:debug',
  'stats --json --by pod',
  'patterns --json',
  'fields --json',
];
const SELECTOR = encodeURIComponent('{namespace=~".+"}');
const OF_LOKI = [
  `query_range?query=${SELECTOR}`,
  `query_range?query=sum by (pod) (count_over_time(${SELECTOR}[10m]))&step=10m`,
  `series?match[]=${SELECTOR}`,
  `label/namespace/values?query=${SELECTOR}`,
  `detected_fields?query=${SELECTOR}`,
  `index/stats?query=${SELECTOR}`,
];

function storyLines() {
  const cart = new PodStory('cart', END_MS)
    .starts(3000)
    .every(3, 2900, 0, 'INFO the cart has another item')
    .writes(400, 'DEBUG opening the database')
    .every(10, 300, 0, (ago, story) => story.event(ago, 'warn', 'Unhealthy: Readiness probe failed'))
    .is(270, 'unready');
  const ledger = new PodStory('ledger', END_MS, { namespace: 'bank' }).is(100, 'unscheduled');
  return Object.groupBy(linesOf([cart, ledger]), ({ text }) =>
    /pod_state/.test(text) ? 'states' : 'others',
  );
}

test('the states of pods change no answer of 0.7.0', async (t) => {
  const old = await release('d237e23e');
  const loggers = await Loggers.start(t, {
    consulUrls: consul().urls,
    count: 1,
    main: old.logger,
  });
  const [logger] = loggers.all;
  const askLoki = async (path: string) => {
    const url = `${logger.api}/loki/api/v1/${path}&start=${since}&end=${until}`;
    const answer = await fetch(url, { headers: { 'x-scope-orgid': 'pods*' } });
    const text = await answer.text();
    assert.ok(answer.ok, text);
    return JSON.parse(text, (name, value) => (name === 'stats' ? undefined : value));
  };
  const answers = async () => {
    const all = {};
    for (const command of COMMANDS) {
      all[command] = await answerOf(old, logger, { args: `${command} ${IN_PODS}`.split(' ') });
      assert.equal(all[command].outcome, 'ok', command);
      // A search's progress is counted in offsets.
      for (const row of all[command].rows) delete row.total;
    }
    for (const path of OF_LOKI) all[path] = await askLoki(path);
    return all;
  };
  const listed = async (topic: string) => {
    const answer = await fetch(`${logger.api}/api/v1/search/trouble?topic=${topic}&until=${until}`);
    return (await answer.json()).trouble.map(({ workload, problem }) => `${workload} ${problem}`);
  };
  const { others, states } = storyLines();
  const failsProbe = 'cart fails its probe, 30 warnings';

  const body = JSON.stringify({ settings: { 'otlp.format': 'line', 'budget.bytes': -1 } });
  const headers = { 'content-type': 'application/json' };
  assert.ok((await fetch(`${logger.api}/api/v1/topics/pods`, { method: 'PUT', headers, body })).ok);
  await collect(logger.api, storyRequestOf(others));
  const before = await answers();
  await collect(logger.api, storyRequestOf(states));
  assert.deepEqual(await listed('pods*'), [failsProbe]);

  await logger.terminate();
  logger.start(TODAY.logger);
  await loggers.inSync();
  const now = await answers();
  for (const [input, answer] of Object.entries(before))
    assert.deepEqual(withFieldsOf(answer, now[input]), answer, input);
  assert.deepEqual(await listed('pods*'), [failsProbe, 'ledger cannot be scheduled']);
  assert.deepEqual(await listed('pods.shop'), [failsProbe]);
});
