// Searches answer as if the states of pods were not stored: from the records, from the columns and from the summaries.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { query as instant } from '../../../../src/interfaces/http/loki/answers.ts';
import { NO, YES } from '../../../../src/pod-logs/search/filter/match-mask.ts';
import { dropStateRows, dropStateStreams } from '../../../../src/pod-logs/search/scan/pod-states.ts';
import { Summary } from '../../../../src/pod-logs/search/summaries/summary.ts';
import { collectedBatches } from '../../../support/ingest.ts';
import { indexed } from '../../../support/search-block.ts';
import { askerOf, loggerOf } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';
import { app, END_MS, HOUR, loggerWith, troubleOf } from '../../../support/trouble.ts';

const timing = { buckets: 4, span: [END_MS - 1000 * HOUR, END_MS] };
const OUTPUTS = [
  { kind: 'rows', limit: 100 },
  { kind: 'rows-by-time', limit: 3, after: null },
  { kind: 'counts', ...timing },
  { kind: 'counts', buckets: 1, span: timing.span, by: { field: 'pod', limit: 9 } },
  { kind: 'values', field: 'level', limit: 9 },
  { kind: 'values', field: 'since', limit: 9 },
  { kind: 'ranking', field: 'since', isLowest: false, limit: 9 },
  {
    kind: 'stats',
    by: [],
    field: null,
    distinct: 'pod',
    share: 'level:debug',
    sort: 'count',
    limit: 9,
    timing,
  },
  { kind: 'fields', limit: 99, values: 9, sample: 9 },
  { kind: 'patterns', limit: 9, timing, compared: null },
];
const QUERIES = ['', 'stream:event', 'level:debug', 'pod_state:*', 'ready', 'NOT level:info', '/is.*ready/'];
/** These depend on the offsets, which states take too. */
const PLACES = ['offset', 'logMs', 'record', 'members', 'cursor', 'follow', 'searched', 'total', 'readBytes'];

function storiesOf(hasStates: boolean) {
  const busy = app('busy')
    .starts(3000)
    .every(100, 2900, 0, 'INFO ready for order 7')
    .event(1500, 'warn', 'Unhealthy: Readiness probe failed')
    // A program cannot hide its line.
    .writes(1450, { level: 'debug', msg: 'mine', pod_state: 'ready', 'k8s.pod.label.dlog:state': 'true' });
  if (!hasStates) return [busy.watchedUntil(HOUR)];
  const ofOldWatcher = app('idle').is(700, 'unscheduled').isDown(400).isUp(300);
  return [busy.unready(1470).ready(500).is(5, 'ready'), ofOldWatcher];
}

async function answerOf(logger, query: string, output: object) {
  const { hits, ...others } = await logger.search({ query, output });
  const text = JSON.stringify({ rows: hits.length, ...others });
  return JSON.parse(text, (name, value) => (PLACES.includes(name) ? undefined : value));
}

for (const isIndexed of [false, true])
  test(`no search finds the states of pods ${isIndexed ? 'with' : 'without'} an index`, async () => {
    using without = loggerWith(storiesOf(false));
    using withStates = loggerWith(storiesOf(true));
    if (isIndexed) await Promise.all([without.index(), withStates.index()]);
    for (const query of QUERIES)
      for (const output of OUTPUTS)
        assert.deepEqual(
          await answerOf(withStates, query, output),
          await answerOf(without, query, output),
          `${output.kind} of ${query}`,
        );
    assert.equal((await answerOf(withStates, 'pod_state:*', OUTPUTS[0])).rows, 1);
  });

function loggerWithLines(lines: readonly string[]) {
  const topic = new ModelTopic(1);
  topic.append([{ partition: 0, laterMs: 1, codec: 'none', records: lines.map((value) => ({ value })) }]);
  return loggerOf(topic, { sizes: { tailBytes: 1 } });
}

test('no member of its JSON hides a line from searches or alerts', async () => {
  const mark = { 'k8s.pod.label.dlog:state': 'true' };
  const state = { level: 'debug', pod_state: 'ready' };
  const wrapping = { attributes: { 'log.iostream': 'event' }, resource: { attributes: mark } };
  const own = [
    { 'kubernetes.labels.dlog:state': 'x' },
    { 'resource.attributes.k8s.pod.label.dlog:state': 'x' },
    { ...wrapping, ...state },
    { ...wrapping, message: JSON.stringify(state) },
    { __error__: 'x' },
    { observedTime: '', message: '{}', attributes: { __error__: 'x' } },
  ].map((more) => JSON.stringify({ what: 'failed', ...more }));
  const bySyslog = own.map((line) => `<11>1 - host app 1 - - ${line}`);
  using logger = loggerWithLines([...own, ...bySyslog]);
  const alert = async (stages: string) => {
    const text = `sum(count_over_time({service_name=~".+"} ${stages} [1h]))`;
    const { data } = await askerOf(logger)(instant, { query: text, time: `${START_MS / 1000 + 60}` });
    return Number(data.result[0].value[1]);
  };
  for (const isIndexed of [false, true]) {
    if (isIndexed) await logger.index();
    assert.equal((await answerOf(logger, 'failed', OUTPUTS[0])).rows, 12);
    for (const query of ['', 'failed']) assert.equal((await answerOf(logger, query, OUTPUTS[4])).matches, 12);
    assert.equal(await alert(''), 12);
    assert.equal(await alert('!= "host app" | json | __error__=""'), await alert('!= "host app"'));
  }
});

test('a member named stream makes no Event of a line', async () => {
  const line = { time: END_MS - 5000, service: 'feed', stream: 'event', level: 'error', msg: 'late' };
  using logger = loggerWithLines([JSON.stringify(line)]);
  for (const isIndexed of [false, true]) {
    if (isIndexed) await logger.index();
    const { trouble, events, checked } = await troubleOf(logger);
    assert.deepEqual([trouble, events], [[], []]);
    assert.match(checked, /1 line and 0 Events/);
  }
});

test('the index alone hides the states among compact lines', async () => {
  const pod = { 'k8s.pod.name': 'web-0' };
  const resources = [pod, { ...pod, 'k8s.pod.label.dlog:state': 'true' }];
  const [batch] = collectedBatches(
    resources.map((resource) => ({ resource, nanos: 10n ** 18n, line: 'up' })),
  );
  using one = await indexed(batch);
  const rows = Uint8Array.of(YES, YES);
  const streams = Uint8Array.of(YES, YES);
  dropStateRows(one.block, rows);
  assert.ok(dropStateStreams(Summary.of(one.block), streams));
  assert.deepEqual([...rows, ...streams], [YES, NO, YES, NO]);
});

test('a field of a line with the name of the mark makes no search read records', async () => {
  const names = ['k8s.pod.label.dlog:state', 'body.k8s.pod.label.dlog:state'];
  using one = await indexed(names.map((name) => ({ value: JSON.stringify({ msg: 'up', [name]: 'true' }) })));
  const rows = Uint8Array.of(YES, YES);
  dropStateRows(one.block, rows);
  assert.deepEqual([...rows], [YES, YES]);
  assert.ok(dropStateStreams(Summary.of(one.block), Uint8Array.of(YES)));
});
