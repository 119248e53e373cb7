// The list makes hundreds of scans of the same blocks, so each of them must do little.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { binarySearch } from '../../../../src/common/lib/binary-search.ts';
import { DictionaryPage } from '../../../../src/pod-logs/search/blocks/column.ts';
import { forRows, NO, UNSURE, YES } from '../../../../src/pod-logs/search/filter/match-mask.ts';
import { dropOutside } from '../../../../src/pod-logs/search/scan/candidates.ts';
import { Scans } from '../../../../src/pod-logs/search/trouble/scans.ts';
import { Timeline } from '../../../../src/pod-logs/search/trouble/timeline.ts';
import { access, app, HOUR, loggerWith, rowsOf, troubleOf } from '../../../support/trouble.ts';

for (const isIndexed of [false, true])
  test(`one scan counts the lines, errors and fatal lines of a suspect${isIndexed ? ' in the index' : ''}`, async (t) => {
    const story = app()
      .every(20, HOUR, 0, 'INFO served')
      .every(10, 1800, 1500, 'ERROR dial db:5432: connection refused')
      .every(10, 1795, 1495, 'FATAL dial db:5432: connection refused');
    using logger = loggerWith([story]);
    if (isIndexed) await logger.index();
    const { mock } = t.mock.method(Scans.prototype, 'count');
    const { trouble } = await troubleOf(logger);
    assert.deepEqual(
      trouble.map(({ kind, count }) => [kind, count]),
      [['errors', 60]],
    );
    const ofLines = mock.calls
      .map(({ arguments: [wanted] }) => wanted)
      .filter(({ workload, query, words }) => workload && !words && query.startsWith('NOT stream:=event'));
    assert.equal(ofLines.length, 1);
  });

test('a list that reuses the complaints of another period or workload equals a scan', async (t) => {
  const served = (name: string) => app(name).every(20, 3 * HOUR, 0, 'served');
  const stories = [
    served('refused').every(5, 2 * HOUR, 0, 'dial db:5432: connection refused'),
    served('gateway').every(5, 1800, 0, 'GET /cart 502'),
    served('healthy').every(5, 1800, 0, 'GET /cart 200'),
    // Its status is 200, and 502 is the size of the response.
    served('proxy').every(5, 1800, 0, access(200)),
  ];
  using scanned = loggerWith(stories);
  using indexed = loggerWith(stories);
  await indexed.index();
  for (const options of [{ query: 'workload:=healthy' }, { seconds: 600 }, { seconds: 3 * HOUR }, {}]) {
    const [expected, found] = [await troubleOf(scanned, options), await troubleOf(indexed, options)];
    assert.deepEqual(found.trouble, expected.trouble);
    const names = found.trouble.map(({ workload }) => workload).sort();
    assert.deepEqual(names, options.query ? [] : ['gateway', 'refused']);
  }
  const { mock } = t.mock.method(DictionaryPage.prototype, 'textOf');
  await troubleOf(indexed, { query: 'workload:=healthy' });
  assert.ok(
    mock.calls.every(({ result }) => !/served|GET/.test(result)),
    'no message is read again',
  );
});

test('workloads that share a block and a name or a namespace keep their own lines', async () => {
  const failing = (name: string, namespace: string, seconds: number) =>
    app(name, { namespace }).every(seconds, 600, 0, 'ERROR dial db:5432: connection refused');
  const rows = await rowsOf([
    failing('web', 'shop', 5),
    failing('web', 'bank', 10),
    failing('db', 'shop', 20),
  ]);
  assert.deepEqual(rows.map(({ namespace, workload, count }) => `${namespace}/${workload} ${count}`).sort(), [
    'bank/web 60',
    'shop/db 30',
    'shop/web 120',
  ]);
});

test('a period reads the times only of the parts that it cuts and that have matches', () => {
  const read = [];
  const partOf = (from: number, timesMs: number[]) => ({
    from,
    to: from + timesMs.length,
    minMs: Math.min(...timesMs),
    maxMs: Math.max(...timesMs),
    timesMs() {
      read.push(from);
      return Float64Array.from(timesMs);
    },
  });
  const timedParts = [
    partOf(0, [1, 9]),
    partOf(2, [9, 10, 11]),
    partOf(5, [10, 19]),
    partOf(7, [15, 15, 15, 15, 15, 15, 20, 19, 9, 10]),
  ];
  const mask = forRows(17);
  mask.set([YES, UNSURE, NO, NO, NO, YES, UNSURE]);
  mask.set([YES, UNSURE, UNSURE, YES], 13);
  dropOutside({ head: { minMs: 1, maxMs: 20 }, timedParts }, { sinceMs: 10, untilMs: 20 }, mask);
  assert.deepEqual(
    [...mask.entries()].filter(([, verdict]) => verdict !== NO),
    [
      [5, YES],
      [6, UNSURE],
      [14, UNSURE],
      [16, YES],
    ],
  );
  assert.deepEqual(read, [7]);
});

test('a time falls into the bucket whose edges enclose it, in narrow and in wide buckets', () => {
  for (const untilMs of [1_700_000_000_000, 1_700_000_000_001, 1_700_000_009_999, 123_456]) {
    const census = new Timeline({ sinceMs: untilMs - 3_600_000, untilMs });
    for (const timeline of [census, census.fine])
      for (let bucket = 0; bucket <= timeline.length; bucket += 1)
        for (const timeMs of [-1, 0, 1].map((step) => timeline.startMsOf(bucket) + step))
          assert.equal(
            timeline.bucketOf(timeMs),
            binarySearch(timeline.length - 1, (one) => timeline.endMsOf(one) > timeMs),
          );
  }
});
