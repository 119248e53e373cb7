// Generated topics come and go on one partition number, and each begins where the others have ended.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { recordsOf } from '../../../../../src/common/batch/index.ts';
import { FORMAT } from '../../../../../src/storage/log/index.ts';
import { TopicTable } from '../../../../../src/storage/log/tables/topic-table.ts';
import { valuesIn } from '../../../../support/bucket-leader.ts';
import { cleanedLog } from '../../../../support/cleaned-log.ts';
import { nextBatch, openOn } from '../../../../support/log-fixture.ts';
import { SEED } from '../../../../support/random.ts';
import { savedLog } from '../../../../support/saved-log.ts';

const NUMBER = 1;
const creation = (id: string, owner = 'pattern') => ({
  create: {
    name: 'pods.a',
    id,
    numbers: [NUMBER],
    settings: [
      ['managed.by', owner],
      ['retention.ms', '-1'],
    ],
  },
});
const deletion = (id: string, keepsOffsets = true) => ({ delete: id, keepsOffsets });

/** Offsets and values from the first record on. */
async function contentOf(log): Promise<string[]> {
  const partition = log.partition(log.tables.placeOf(NUMBER));
  const found: string[] = [];
  for (let next = partition.first; next < log.tables.commitOf(NUMBER); next = partition.first + found.length)
    for (const { offset, value } of recordsOf(await partition.read(next, { maxBytes: 999, below: log.end })))
      if (offset >= next) found.push(`${offset} ${String(value).trim()}`);
  return found;
}

const STEPS = ['write', 'write', 'write', 'other', 'retire', 'retire', 'delete', 'user', 'clean'] as const;

for (const where of ['a volume', 'a bucket'])
  test(`on ${where}, each topic has its own records at its own offsets`, async () => {
    const property = fc.property(
      fc.array(fc.constantFrom(...STEPS), { maxLength: 40, size: 'max' }),
      async (steps) => {
        const sizes = { segmentSizeBytes: 2000 };
        const saved = where === 'a bucket' ? await savedLog({ sizes }) : null;
        const local = saved ? null : await cleanedLog(sizes);
        const { log, appends, cleaner } = saved ?? local;
        const add = (value: string, topic: number) =>
          saved
            ? saved.append(value, topic)
            : local.add(nextBatch(log, { values: [value], topic, timestampMs: local.clock.nowMs }));
        await appends.command({ format: FORMAT.namespaces }, creation('first'));
        let [id, first, floor, values] = ['first', 0, 0, []];
        for (const [at, step] of steps.entries()) {
          if (step === 'write') {
            values.push(`line${at}`);
            await add(`line${at}`.padEnd(200), NUMBER);
          } else if (step === 'other') await add('.'.repeat(700), 0);
          else if (step === 'clean' && saved) {
            const backup = await saved.save();
            assert.deepEqual(await valuesIn(saved.memory, backup, 1), values);
            await saved.clean({ maxBytes: 1 });
          } else if (step === 'clean') {
            await cleaner.reclaim({ maxBytes: 1, maxAgeMs: 0 });
            await log.deleteBelow(log.tables.committed.packs.floor.offset);
          } else {
            await appends.command(deletion(id, step === 'retire'));
            if (step === 'retire') floor = Math.max(floor, first + values.length);
            [id, first, values] = [`topic${at}`, step === 'user' ? 0 : floor, []];
            await appends.command(creation(id, step === 'user' ? 'user' : 'pattern'));
          }
          await log.sync();
          const partition = log.partition(log.tables.placeOf(NUMBER));
          assert.deepEqual(
            await contentOf(log),
            values.map((value, index) => `${first + index} ${value}`),
          );
          assert.equal(await partition.offsetAtTime(0), first);
          if (!saved) assert.equal(Math.floor((await partition.bytesFrom(0)) / 270), values.length);
        }
        if (saved) return;
        const expected = await contentOf(log);
        await log.close();
        const again = (await openOn(local.disk, sizes)).log;
        again.noteCommit(again.end);
        assert.deepEqual(await contentOf(again), expected);
      },
    );
    await fc.assert(property, { seed: SEED, numRuns: 30 });
  });

test('snapshots and copies of the table keep where generated topics begin', () => {
  const table = new TopicTable();
  const run = (one: TopicTable, base: number, ...commands) =>
    one.apply({ topic: 511, base, end: base + 1, timestampMs: 0, commands });
  run(table, 0, { format: FORMAT.namespaces }, creation('one'));
  table.apply({ topic: NUMBER, base: 1, end: 8, timestampMs: 0, commands: [] });
  run(table, 8, deletion('one'));
  for (const other of [table.copy(), TopicTable.fromJSON(JSON.stringify(table), FORMAT.namespaces)]) {
    run(other, 9, creation('two'));
    assert.equal(other.endOf(NUMBER, 10), 7);
  }
});
