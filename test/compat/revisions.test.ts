// Each version must find in any block what its own parser finds in the records. Today's code reads the blocks of every release, and
// shares its own with the last release, through an upgrade and a rollback.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { atOnce } from '../../src/lib/turns.ts';
import { SIZES } from '../../src/search/blocks/layout.ts';
import { NO, spread, UNSURE, YES } from '../../src/search/filter/match-mask.ts';
import { queryOf } from '../../src/search/filter/query.ts';
import { BlockWriter } from '../../src/search/indexer/block-writer.ts';
import { Records } from '../../src/search/records/records.ts';
import { FAILURES_WITH_VALUES, MEASUREMENT_LINES } from '../support/level-lines.ts';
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
import { TRACED_LINES } from '../support/traced-lines.ts';
import { blocksBy, inputsOf, opened, RECORDED } from './recorded-index.ts';

const MODULES = [
  'indexer/block-writer',
  'records/records',
  'blocks/block',
  'filter/query',
  'fields/parse',
  'fields/entry',
  'summaries/coded',
  'summaries/summary',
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
  const summary = former.Summary.of(block);
  for (const field of ['level', 'service']) {
    const { codes, values } = summary.coded(field) ?? {};
    if (values === undefined) continue;
    const known = new Set(codes === null ? [null] : Array.from(codes, (code) => values[code]));
    assert.deepEqual(known, new Set(entries.map((entry) => entry[field])), `${field} of the summary`);
  }
  for (const field of ['level', 'service', 'v', 'city', 'item', 'user', 'id', 'node', 'node_extracted']) {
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

/** The two parsers differ in some of these, or store them differently. */
const REREAD_LINES = [
  ...Object.keys(TRACED_LINES),
  ...FAILURES_WITH_VALUES.slice(0, 10),
  ...MEASUREMENT_LINES.slice(0, 3),
  'QuorumError: 1 of 3 (DEBUG)',
  'saved order 17 (qty=1, item=Shirt - Blue)',
  '[item=Shirt - Blue] saved, too',
  'stored Order(node=x, city=oslo) service=cart, id=1, id=2',
  'sent body.city=oslo, n=1',
  JSON.stringify({ log: 'moved node=x, service=cart, n=1', kubernetes: { pod_name: 'web-1' } }),
  JSON.stringify({ log: 'moved node=x, service=cart, n=1', stream: 'stdout' }),
];
const REREAD_QUERIES = [
  ...['level:error', 'level:debug', 'level:*', 'error', 'debug', 'service:cart', 'service:*', 'node:x'],
  ...['item:=Shirt', 'item:Blue', 'user:*', 'user:="%d"', 'items:d', 'city:=oslo', 'id:=1', 'oslo'],
  ...['/^oslo$/', String.raw`/^oslo\)$/`, '/^%d$/', '/^cart$/', '/^1$/'],
  ...['node:=x', 'node:="x,"', 'node:*', 'node_extracted:=x', 'service:=cart', 'city:="oslo,"', 'city:*'],
];

for (const [name, versions] of Object.entries({
  'the last release has written': { writtenBy: former },
  'this version has written': {},
  'the last release has joined from those of this version': { joinedBy: former },
  'this version may join from those of the last release': {
    writtenBy: former,
    joinedBy: { BlockWriter, Records },
  },
})) {
  test(`both versions agree with a block that ${name}`, () =>
    fc.assert(
      fc.property(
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

  // Another line could supply a word or a mark that the block must have, so each also gets a block with only plain lines.
  test(`both versions keep their own reading of a line in a block that ${name}`, async () => {
    for (const lines of [REREAD_LINES, ...REREAD_LINES.map((one) => ['plain', one, 'plain'])]) {
      using one = await indexed(inputsOf(lines), { ...versions, joinedRows: 2 });
      check(one, REREAD_QUERIES, ['level', 'service', 'item', 'user', 'city', 'node']);
      checkAfterRollback(one.block.head.path, lines, REREAD_QUERIES);
    }
  });
}

test('the marks for the last release cost this version no read', async () => {
  using one = await indexed(inputsOf(REREAD_LINES), { joinedRows: 12 });
  for (const text of ['level:error', 'user:*', 'item:Blue'])
    assert.equal(one.check(queryOf(text), text), 0, text);
});

test('an outdated block answers words and sources, and the records decide every other field', async () => {
  const kubernetes = { namespace_name: 'shop', pod_name: 'web-1' };
  const lines = ['INFO paid n=1', 'sent'].map((log) => JSON.stringify({ log, kubernetes }));
  using one = await indexed(inputsOf(lines), { writtenBy: former });
  const expected = {
    paid: 0,
    'pod:web-1': 0,
    'NOT cluster:*': 0,
    'city:oslo': 0,
    'n:>0': 2,
    'level:info': 2,
  };
  for (const [text, unsure] of Object.entries(expected))
    assert.equal(one.check(queryOf(text), text), unsure, text);
});

for (const [writer, { blocks }] of Object.entries(RECORDED)) {
  // The joined ones were made of the blocks of 0.11.0, as after a rollback.
  test(`the blocks that ${writer} has written or joined contradict no query`, async () => {
    for (const [at, recorded] of [...blocks.varied, ...(blocks.joined ?? [])].entries()) {
      const random = await fc.sample(query, { numRuns: 3 * RUNS.numRuns, seed: RUNS.seed + at });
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

const LEVEL_QUERIES = ['level:error', 'level:*', 'NOT level:<warn', 'error', 'fatal', 'error AND NOT paid'];

for (const [writer, set] of [
  ['0.8.0', 'embedded'],
  ['0.9.0', 'corrected'],
  ['0.9.0', 'failures'],
  ['0.9.0', 'changedFailures'],
  ['0.10.0', 'levels'],
])
  test(`the blocks "${set}" of ${writer} give no wrong field or level`, async () => {
    for (const recorded of blocksBy(writer, set)) {
      using one = await opened(recorded);
      check(one, [...LEVEL_QUERIES, 'status:503', 'n:>0', 'id:7', 'service:=cart'], ['level', 'service']);
    }
  });
