import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { batchesOf, readHeader, thinned, unmerged } from '../../../src/batch/index.ts';
import { type Entry, isEnvelope } from '../../../src/search/fields/entry.ts';
import { nanosInMs } from '../../../src/search/fields/nanos.ts';
import { USUAL_READING } from '../../../src/search/fields/reading.ts';
import { queryOf } from '../../../src/search/filter/query.ts';
import { Records } from '../../../src/search/records/records.ts';
import { columnsOf, randomLines, storedLines } from '../../support/collected-lines.ts';
import { Random, SEED } from '../../support/random.ts';

async function each<Value>(
  batches: readonly Buffer[],
  read: (records: Records, place: number) => Value,
): Promise<Value[]> {
  const values: Value[] = [];
  for (const batch of batches) {
    using records = await Records.of(batch, readHeader(batch, 0), USUAL_READING);
    for (let place = 0; place < records.count; place += 1) values.push(read(records, place));
  }
  return values;
}

const rolesOf = ({ level, service, message, timeMs, source, line, wrapping }: Entry) => ({
  level,
  service,
  message,
  timeMs,
  source,
  line,
  wrapping,
});

function shown(records: Records, place: number) {
  const entry = records.entryAt(place);
  const fields = entry.names.map(
    (name, at) => `${name}=${entry.values[at]} ${isEnvelope(entry, at)} ${at === entry.timeField}`,
  );
  return {
    ...rolesOf(entry),
    offset: records.offsetAt(place),
    logMs: records.logMsAt(place),
    nanos: nanosInMs(entry),
    fields: fields.filter((field) => !field.startsWith('observedTime= ')).sort(),
  };
}

const lines = randomLines(new Random(SEED), 600);
const asJson = storedLines(lines, false);
const expected = await each(asJson, shown);
const FORMS = {
  'as appended': storedLines(lines),
  'merged by column': [await columnsOf(storedLines(lines))],
};

for (const [name, batches] of Object.entries(FORMS))
  describe(`compact lines, ${name}`, () => {
    test('give the entries of the JSON form', async () => {
      for (const [at, one] of (await each(batches, shown)).entries()) assert.deepEqual(one, expected[at]);
    });

    test('match the same queries, also by labels that only an earlier record has', async () => {
      const queries =
        'node:node-of-cart-1|blue|stderr|colours|user:42|time:2026-01-31T11*|level:error|lonely|-cart|"a map"|502';
      for (const text of queries.split('|')) {
        const { matches, prefilter } = queryOf(text);
        const wanted = await each(asJson, (records, place) => matches(records.entryAt(place)));
        const found = await each(
          batches,
          (records, place) => records.mayMatch(place, prefilter) && matches(records.entryAt(place)),
        );
        assert.ok(wanted.includes(true), text);
        assert.deepEqual(found, wanted, text);
      }
    });

    test('tell their source, time and line without being parsed', async () => {
      const needles = ['cart', 'e', 'otlp', 'colours', 'break\n', ''].map((text) => Buffer.from(text));
      const areLines = await each(batches, (records, place) => {
        const [entry, origin] = [records.entryAt(place), records.originAt(place)];
        if (origin === null) return false;
        assert.deepEqual(
          [origin.source, records.timeMsAt(place), records.nanosAt(place)],
          [entry.source, entry.timeMs, nanosInMs(entry)],
        );
        assert.deepEqual(rolesOf(records.lineEntryAt(place)), rolesOf(entry));
        assert.equal(String(records.valueAt(place)), lines[records.offsetAt(place)].line);
        for (const needle of records.isLineAt(place) ? needles : [])
          assert.equal(records.contains(place, needle), entry.line.includes(String(needle)));
        return records.isLineAt(place);
      });
      assert.ok(areLines.filter(Boolean).length > lines.length / 2);
    });

    test('keep their labels when one is cut out', async () => {
      const singles = await each(batches, (records, place) => records.batchAt(place));
      assert.deepEqual(await each(singles, shown), expected);
    });

    test('keep their labels when others are removed', async () => {
      for (const step of [1, 3]) {
        const keeps = ({ offset }: { offset: number }): boolean => offset > 41 && offset % step === 0;
        const left = await Promise.all(batches.map((batch) => thinned(batch, keeps)));
        const read = await unmerged(Buffer.concat(left.filter((batch) => batch !== null)), 0, Infinity, true);
        assert.deepEqual(
          await each(
            Array.from(batchesOf(read), ({ bytes }) => bytes),
            shown,
          ),
          expected.filter(keeps),
        );
      }
    });
  });
