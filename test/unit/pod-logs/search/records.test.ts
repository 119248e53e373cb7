import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { batchesOf, readHeader, thinned, unmerged } from '../../../../src/common/batch/index.ts';
import { type Entry, isEnvelope } from '../../../../src/pod-logs/search/fields/entry.ts';
import { nanosInMs } from '../../../../src/pod-logs/search/fields/nanos.ts';
import { USUAL_READING } from '../../../../src/pod-logs/search/fields/reading.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { Records } from '../../../../src/pod-logs/search/records/records.ts';
import { columnsOf, randomLines, storedLines } from '../../../support/collected-lines.ts';
import { Random, SEED } from '../../../support/random.ts';

async function each<Value>(
  batches: readonly Buffer[],
  read: (records: Records, recordIndex: number) => Value,
): Promise<Value[]> {
  const values: Value[] = [];
  for (const batch of batches) {
    using records = await Records.of(batch, readHeader(batch, 0), USUAL_READING);
    for (let recordIndex = 0; recordIndex < records.count; recordIndex += 1)
      values.push(read(records, recordIndex));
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

function shown(records: Records, recordIndex: number) {
  const entry = records.entryAt(recordIndex);
  const fields = entry.names.map(
    (name, at) => `${name}=${entry.values[at]} ${isEnvelope(entry, at)} ${at === entry.timeField}`,
  );
  return {
    ...rolesOf(entry),
    offset: records.offsetAt(recordIndex),
    logMs: records.logMsAt(recordIndex),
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
        const wanted = await each(asJson, (records, recordIndex) => matches(records.entryAt(recordIndex)));
        const found = await each(
          batches,
          (records, recordIndex) =>
            records.mayMatch(recordIndex, prefilter) && matches(records.entryAt(recordIndex)),
        );
        assert.ok(wanted.includes(true), text);
        assert.deepEqual(found, wanted, text);
      }
    });

    test('tell their source, time and line without being parsed', async () => {
      const needles = ['cart', 'e', 'otlp', 'colours', 'break\n', ''].map((text) => Buffer.from(text));
      const areLines = await each(batches, (records, recordIndex) => {
        const [entry, origin] = [records.entryAt(recordIndex), records.originAt(recordIndex)];
        if (origin === null) return false;
        assert.deepEqual(
          [origin.source, records.timeMsAt(recordIndex), records.nanosAt(recordIndex)],
          [entry.source, entry.timeMs, nanosInMs(entry)],
        );
        assert.deepEqual(rolesOf(records.lineEntryAt(recordIndex)), rolesOf(entry));
        assert.equal(String(records.valueAt(recordIndex)), lines[records.offsetAt(recordIndex)].line);
        for (const needle of records.isLineAt(recordIndex) ? needles : [])
          assert.equal(records.contains(recordIndex, needle), entry.line.includes(String(needle)));
        return records.isLineAt(recordIndex);
      });
      assert.ok(areLines.filter(Boolean).length > lines.length / 2);
    });

    test('keep their labels when one is cut out', async () => {
      const singles = await each(batches, (records, recordIndex) => records.batchAt(recordIndex));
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
