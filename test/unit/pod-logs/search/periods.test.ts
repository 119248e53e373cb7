// A period includes its first millisecond and excludes its last. Records, the rows of a block and its summary each decide that on their own.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loggerOf, rows } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';

const HOUR_MS = 3_600_000;
const ROUND_MS = START_MS - (START_MS % HOUR_MS) - HOUR_MS;
/** In a summary, a whole second has a slot to itself, and the milliseconds between two seconds share one. */
const TIMES_MS = [0, 1, 999, 1000, 2000, 2500, 3000].map((ms) => ROUND_MS + ms);
const EDGES_MS = [...new Set(TIMES_MS.flatMap((ms) => [ms, ms + 1]))];
const OUTPUTS = [
  // One wide bucket, so that no edge of a bucket hides that of the period.
  { kind: 'counts', buckets: 1, span: [ROUND_MS, ROUND_MS + HOUR_MS - 1] },
  { kind: 'values', field: 'level', limit: 9 },
  { kind: 'rows-by-time', limit: 99, after: null },
  rows(99),
];

for (const [source, isIndexed, query] of [
  ['records', false, ''],
  ['rows of a block', true, 'paid'],
  ['a summary', true, 'level:info'],
])
  test(`each period has exactly its lines, from ${source}`, async () => {
    const topic = new ModelTopic(1);
    const records = TIMES_MS.map((time) => ({ value: JSON.stringify({ time, level: 'info', msg: 'paid' }) }));
    topic.append([{ partition: 0, laterMs: 0, codec: 'none', records }]);
    using logger = loggerOf(topic, { sizes: { tailBytes: 1 } });
    if (isIndexed) await logger.index();
    for (const [at, sinceMs] of EDGES_MS.entries())
      for (const untilMs of EDGES_MS.slice(at + 1))
        for (const output of OUTPUTS) {
          const { hits, matches = hits.length } = await logger.search({ query, output, sinceMs, untilMs });
          const { length } = TIMES_MS.filter((ms) => sinceMs <= ms && ms < untilMs);
          assert.equal(matches, length, `${output.kind} from ${sinceMs - ROUND_MS} to ${untilMs - ROUND_MS}`);
        }
  });
