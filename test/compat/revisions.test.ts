// Each version must find in any block what its own parser finds in the records. Today's code reads the blocks of every release, and
// shares its own with the last release, through an upgrade and a rollback.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { atOnce } from '../../src/lib/turns.ts';
import { SIZES } from '../../src/search/blocks/layout.ts';
import { NO, spread, UNSURE, YES } from '../../src/search/filter/match-mask.ts';
import { queryOf } from '../../src/search/filter/query.ts';
import { BlockWriter } from '../../src/search/indexer/block-writer.ts';
import { Records } from '../../src/search/records/records.ts';
import { lastRelease } from '../support/releases.ts';
import { indexed } from '../support/search-block.ts';
import {
  correctedLine,
  embeddingLine,
  FIELDS,
  line,
  query,
  START_MS,
  sizes,
} from '../support/search-model.ts';
import { blocksBy, inputsOf, opened, RECORDED } from './recorded-index.ts';

const MODULES = [
  'indexer/block-writer',
  'records/records',
  'blocks/block',
  'filter/query',
  'fields/parse',
  'fields/entry',
  'summaries/coded',
];
const last = await lastRelease();
const former = {};
for (const path of MODULES) Object.assign(former, await last.import(`search/${path}.ts`));

const RUNS = {
  endOnFailure: true,
  numRuns: Number(process.env.SEARCH_RUNS ?? 8),
  seed: Number(process.env.SEARCH_SEED ?? 46),
};

const WRITTEN_QUERIES = [
  'n:>9',
  'NOT o:*',
  'v:out',
  'msg_extracted:ask',
  'level:error',
  'warn',
  'v:=out',
  'o:*',
  'service:=out',
];

function check(one, queries, fields): void {
  for (const text of queries) one.check(queryOf(text), text);
  for (const field of fields) one.checkField(field);
}

function checkAfterRollback(path, lines, queries): void {
  using block = new former.OpenBlock(former.readBlock(path));
  const entries = lines.map((text) => former.entryOf(text, START_MS));
  for (const text of queries) {
    const { filterBlock, matches } = former.queryOf(text);
    const mask = spread(filterBlock({ block, isOver: () => false }), lines.length);
    for (const [row, entry] of entries.entries())
      assert.ok([matches(entry) ? YES : NO, UNSURE].includes(mask[row]), `${text} on ${lines[row]}`);
  }
  for (const field of ['level', 'service', 'v', 'city']) {
    const { codes, values } = former.codedOf(block, field);
    for (const [row, entry] of entries.entries()) {
      const value = values[codes?.[row] ?? 0];
      if (value === undefined) continue;
      assert.deepEqual(
        value === null ? [] : [value],
        former.readerOf(field)(entry),
        `${field} of ${lines[row]}`,
      );
    }
  }
}

for (const [name, versions] of Object.entries({
  'the last release has written': { writtenBy: former },
  'this version has written': {},
  'the last release has joined from those of this version': { joinedBy: former },
  'this version may join from those of the last release': {
    writtenBy: former,
    joinedBy: { BlockWriter, Records },
  },
}))
  test(`both versions agree with a block that ${name}`, () =>
    fc.assert(
      fc.asyncProperty(
        fc.array(fc.oneof(line, embeddingLine, correctedLine), { minLength: 30, maxLength: 30 }),
        sizes,
        fc.array(query, { minLength: 20, maxLength: 20 }),
        async (lines, given, random) => {
          const queries = [...random, ...WRITTEN_QUERIES];
          using one = await indexed(inputsOf(lines), { ...given, ...versions, joinedRows: 12 });
          check(one, queries, FIELDS);
          checkAfterRollback(one.block.head.path, lines, queries);
        },
      ),
      RUNS,
    ));

for (const [writer, { blocks }] of Object.entries(RECORDED)) {
  // The joined ones were made of the blocks of 0.11.0, as after a rollback.
  test(`the blocks that ${writer} has written or joined contradict no query`, async () => {
    for (const [at, recorded] of [...blocks.varied, ...(blocks.joined ?? [])].entries()) {
      const random = fc.sample(query, { numRuns: 3 * RUNS.numRuns, seed: RUNS.seed + at });
      using one = await opened(recorded);
      check(one, [...random, ...WRITTEN_QUERIES], FIELDS);
    }
  });

  test(`a block takes in no outdated one of ${writer} from its columns`, async () => {
    const [small] = blocks.small;
    using outdated = await opened(small);
    using current = await indexed(inputsOf(small.lines), { hasRoom: true });
    const isTakenIn = ({ block }) => atOnce(new BlockWriter(0, SIZES).addBlock(block));
    assert.deepEqual([outdated, current].map(isTakenIn), [false, true]);
  });
}

const CHANGED_QUERIES = [
  'level:error',
  'error',
  'NOT level:*',
  'fatal',
  'level:info',
  'city:=oslo',
  'city:*',
];

// Each such line has a block to itself, since another line could supply a word that the block must have.
test('a block of 0.10.0 is right about the lines that its parser read differently', async () => {
  for (const recorded of blocksBy('0.10.0', 'reread')) {
    using one = await opened(recorded);
    check(one, CHANGED_QUERIES, ['level', 'city']);
  }
});

test('in a block of 0.8.0, only the lines with JSON and the name of the field are read', async () => {
  using one = await opened(blocksBy('0.8.0', 'embedded')[0]);
  const unsure = ['status:503', 'status:404', 'user:*', 'level:info', 'served'].map((text) =>
    one.check(queryOf(text), text),
  );
  assert.deepEqual(unsure, [1, 0, 0, 0, 0]);
});

test('in a block of 0.9.0, only the lines that a correction may change are read', async () => {
  using one = await opened(blocksBy('0.9.0', 'corrected')[0]);
  const expected = {
    'n:>0': 1,
    'id:7': 1,
    'city:*': 0,
    'level:>=error': 0,
    debug: 0,
    paid: 0,
    'pod:a': 0,
    'service:=cart': 1,
  };
  for (const [text, unsure] of Object.entries(expected))
    assert.equal(one.check(queryOf(text), text), unsure, text);
});

const LEVEL_QUERIES = ['level:error', 'level:*', 'NOT level:<warn', 'error', 'error AND NOT paid'];

test('a block of 0.9.0 gives the level of each failure, except behind the name of a container, or if a placeholder hides its class', async () => {
  const unknown = [];
  for (const recorded of blocksBy('0.9.0', 'failures')) {
    const [line] = recorded.lines;
    using one = await opened(recorded);
    assert.ok(one.block.columnsOf('message')[0].layout.hasPlaceholders);
    for (const text of LEVEL_QUERIES) one.check(queryOf(text), text);
    if (one.checkField('level') > 0) unknown.push(line.split(': ')[0]);
  }
  assert.deepEqual(unknown, ['web-1  | KeyError', 'com.amazonaws.services.s3.model.AmazonS3Exception']);
});

test('a block of 0.10.0 gives no wrong level where placeholders hide a value, and knows the errors of PHP', async () => {
  for (const recorded of blocksBy('0.10.0', 'levels')) {
    const [line] = recorded.lines;
    using one = await opened(recorded);
    assert.ok(one.block.columnsOf('message')[0].layout.hasPlaceholders);
    for (const text of [...LEVEL_QUERIES, 'fatal']) one.check(queryOf(text), text);
    const unknown = one.checkField('level');
    if (line.includes('PHP Fatal')) assert.equal(unknown, 0, line);
  }
});

test('a block of 0.9.0 gives no wrong level to a failure that is changed at random', async () => {
  for (const recorded of blocksBy('0.9.0', 'changedFailures')) {
    using one = await opened(recorded);
    check(one, LEVEL_QUERIES, ['level']);
  }
});
