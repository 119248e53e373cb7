// Searches answer as if the states of pods were not stored: from the records, from the columns and from the summaries.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { app, END_MS, HOUR, loggerWith } from '../../support/trouble.ts';

const timing = { buckets: 4, span: [END_MS - 1000 * HOUR, END_MS] };
const OUTPUTS = [
  { kind: 'rows', limit: 100 },
  { kind: 'rows-by-time', limit: 3, after: null },
  { kind: 'counts', ...timing },
  { kind: 'counts', buckets: 1, span: timing.span, by: { field: 'pod', limit: 9 } },
  { kind: 'values', field: 'level', limit: 9 },
  { kind: 'values', field: 'since', limit: 9 },
  { kind: 'fields', limit: 99, values: 9, sample: 9 },
  { kind: 'patterns', limit: 9, timing, compared: null },
];
const QUERIES = ['', 'stream:event', 'level:debug', 'pod_state:*', 'ready', 'NOT level:info', '/is.*ready/'];
/** These depend on the offsets, which states take too. */
const PLACES = ['offset', 'logMs', 'batch', 'members', 'cursor', 'follow', 'searched', 'total', 'readBytes'];

function storiesOf(hasStates: boolean) {
  const busy = app('busy')
    .starts(3000)
    .every(100, 2900, 0, 'INFO ready for order 7')
    .event(1500, 'warn', 'Unhealthy: Readiness probe failed')
    // A program cannot hide its line.
    .writes(1450, { level: 'debug', msg: 'mine', pod_state: 'ready', 'k8s.pod.label.dlog:state': 'true' });
  if (!hasStates) return [busy];
  return [busy.is(1470, 'unready').is(5, 'ready'), app('idle').is(700, 'unscheduled')];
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
