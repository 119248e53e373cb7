// The releases share their blocks with later revisions of the parser, through an upgrade and a rollback. Each version must find in any
// block what its own parser finds in the records.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { atOnce } from '../../src/lib/turns.ts';
import { SIZES } from '../../src/search/blocks/layout.ts';
import { NO, spread, UNSURE, YES } from '../../src/search/filter/match-mask.ts';
import { queryOf } from '../../src/search/filter/query.ts';
import { BlockWriter } from '../../src/search/indexer/block-writer.ts';
import { release } from '../support/releases.ts';
import { indexed } from '../support/search-block.ts';
import { embeddingLine, FIELDS, line, query, START_MS, sizes } from '../support/search-model.ts';

const MODULES = ['indexer/block-writer', 'records/records', 'blocks/block', 'filter/query', 'fields/parse'];
const releases = {};
for (const [name, commit] of Object.entries({ '0.8.0': '42ef1807', '0.9.0': 'ad96d2f7' })) {
  const released = await release(commit);
  releases[name] = {};
  for (const path of MODULES) Object.assign(releases[name], await released.import(`search/${path}.ts`));
}

const inputsOf = (lines) => lines.map((text) => ({ value: Buffer.from(text) }));

function checkAfterRollback(former, path, lines, queries): void {
  using block = new former.OpenBlock(former.readBlock(path));
  const entries = lines.map((text) => former.entryOf(text, START_MS));
  for (const text of queries) {
    const { filterBlock, matches } = former.queryOf(text);
    const mask = spread(filterBlock({ block, isOver: () => false }), lines.length);
    for (const [row, entry] of entries.entries())
      assert.ok([matches(entry) ? YES : NO, UNSURE].includes(mask[row]), `${text} on ${lines[row]}`);
  }
}

const cases = Object.entries(releases).flatMap(([name, former]) => [
  [`${name} has written`, former, { writtenBy: former }],
  [`this version has written, after a rollback to ${name}`, former, {}],
  [`${name} has joined from those of this version`, former, { joinedBy: former }],
]);

for (const [name, former, versions] of cases)
  test(`both versions agree with a block that ${name}`, () =>
    fc.assert(
      fc.asyncProperty(
        fc.array(fc.oneof(line, embeddingLine), { minLength: 30, maxLength: 30 }),
        sizes,
        fc.array(query, { minLength: 20, maxLength: 20 }),
        async (lines, given, random) => {
          const queries = [...random, 'n:>9', 'NOT o:*', 'v:out', 'msg_extracted:ask'];
          using one = await indexed(inputsOf(lines), { ...given, ...versions, joinedRows: 12 });
          for (const text of queries) one.check(queryOf(text), text);
          for (const field of FIELDS) one.checkField(field);
          checkAfterRollback(former, one.block.head.path, lines, queries);
        },
      ),
      { numRuns: Number(process.env.SEARCH_RUNS ?? 8), seed: Number(process.env.SEARCH_SEED ?? 46) },
    ));

test('in a block of 0.8.0, only the lines with JSON and the name of the field are read', async () => {
  const lines = [
    'info: served {"status":503}',
    'info: served {"path":"/"}',
    'info: served status=503 {"status":200}',
    'the status is 503',
    'the status is 503 {"path":"/status"}',
    'patched body={"status":503}',
    '{"level":30,"msg":"got {\\"status\\":503}"}',
  ];
  using one = await indexed(inputsOf(lines), { writtenBy: releases['0.8.0'] });
  const unsure = ['status:503', 'status:404', 'user:*', 'level:info', 'served'].map((text) =>
    one.check(queryOf(text), text),
  );
  assert.deepEqual(unsure, [1, 0, 0, 0, 0]);
});

test('a block takes in no outdated one from its columns', async () => {
  const inputs = inputsOf(Array(4).fill('info: served {"status":503}'));
  using one = await indexed(inputs, { writtenBy: releases['0.8.0'] });
  assert.equal(atOnce(new BlockWriter(0, SIZES).addBlock(one.block)), false);
});
