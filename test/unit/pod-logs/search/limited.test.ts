// A reader who may see only the lines since some time, against a naive scan, whatever the state of the index.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { history, live, loggerOf, rows, searched } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';

test('rows and counts have exactly the lines that were written and stored since then', () =>
  fc.assert(
    fc.property(history, searched, fc.nat(100), async (past, given, percent) => {
      const topic = new ModelTopic(past.partitions);
      using logger = loggerOf(topic, { sizes: past.sizes });
      await live(past, topic, logger);
      const sinceMs = START_MS + Math.round(((topic.logMs - START_MS) * percent) / 100);
      logger.scope.sinceMsOf = () => sinceMs;
      for (const request of [given, { query: '', sinceMs: 0, untilMs: Number.POSITIVE_INFINITY }]) {
        const due = topic
          .scan(request)
          .filter(({ logMs, entry }) => logMs >= sinceMs && entry.timeMs >= sinceMs)
          .map(({ partition, offset }) => `${partition}/${offset}`);
        for (const output of [rows(10_000), { ...rows(10_000), kind: 'rows-by-time', after: null }])
          for (const isBackward of [true, false]) {
            const { hits } = await logger.search({ ...request, output, isBackward });
            assert.deepEqual(hits.map((hit) => `${hit.rangeIndex}/${hit.offset}`).sort(), due.sort());
          }
        const counts = await logger.search({ ...request, output: { kind: 'counts', buckets: 1, span: [] } });
        assert.equal(counts.matches, due.length);
      }
    }),
    { numRuns: 12, endOnFailure: true },
  ));

test('a hint names no field of an indexed line that was stored late', async () => {
  const topic = new ModelTopic(1);
  using logger = loggerOf(topic);
  const lineOf = (timeMs, field) => ({ value: JSON.stringify({ time: new Date(timeMs), [field]: 1 }) });
  const records = [lineOf(START_MS - 1, 'former_field'), lineOf(START_MS, 'present_field')];
  topic.partitions[0].append({ records, codec: 'none' }, START_MS);
  await logger.index();
  assert.notDeepEqual(logger.files(), []);
  logger.scope.sinceMsOf = () => START_MS;
  const hintsFor = async (query) =>
    JSON.stringify((await logger.search({ query, output: { kind: 'hints', isEmpty: true } })).hints);
  assert.match(await hintsFor('present_fild:1'), /present_field/);
  assert.doesNotMatch(await hintsFor('former_fild:1'), /former_field/);
});
