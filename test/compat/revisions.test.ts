// Each version must find in any block what its own parser finds in the records. Today's code reads the blocks of every release, and
// shares its own with the last release, through an upgrade and a rollback.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { encodeBatch, readHeader, stampTime } from '../../src/common/batch/index.ts';
import { atOnce } from '../../src/common/lib/turns.ts';
import { SIZES } from '../../src/pod-logs/search/blocks/layout.ts';
import { USUAL_READING } from '../../src/pod-logs/search/fields/reading.ts';
import { NO, spread, UNSURE, YES } from '../../src/pod-logs/search/filter/match-mask.ts';
import { queryOf } from '../../src/pod-logs/search/filter/query.ts';
import { BlockWriter } from '../../src/pod-logs/search/indexer/block-writer.ts';
import { Records } from '../../src/pod-logs/search/records/records.ts';
import { podOf } from '../support/collected-lines.ts';
import { collectedBatches } from '../support/ingest.ts';
import { Random, SEED } from '../support/random.ts';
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
import { kubernetesLine, TRAVELLING_LINES } from '../support/travelling-lines.ts';
import { blocksBy, CURRENT_WRITERS, inputsOf, opened, RECORDED, REREAD_LINES } from './recorded-index.ts';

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

const formerEntriesOf = (lines) => lines.map((text) => former.entryOf(text, START_MS));

function checkAfterRollback(path, entries, queries): void {
  using block = new former.OpenBlock(former.readBlock(path));
  for (const text of queries) {
    const { filterBlock, matches } = former.queryOf(text);
    const mask = spread(filterBlock({ block, isOver: () => false }), entries.length);
    for (const [row, entry] of entries.entries())
      assert.ok([matches(entry) ? YES : NO, UNSURE].includes(mask[row]), `${text} on ${entry.text}`);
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
        `${field} of ${entry.text}`,
      );
    }
  }
}

const REREAD_FIELDS = ['level', 'service', 'item', 'user', 'city', 'node'];
const REREAD_QUERIES = [
  ...['level:error', 'level:debug', 'level:*', 'error', 'debug', 'service:cart', 'service:*', 'node:x'],
  ...['item:=Shirt', 'item:Blue', 'user:*', 'user:="%d"', 'items:d', 'city:=oslo', 'id:=1', 'oslo'],
  ...['/^oslo$/', String.raw`/^oslo\)$/`, '/^%d$/', '/^cart$/', '/^1$/'],
  ...['node:=x', 'node:="x,"', 'node:*', 'node_extracted:=x', 'service:=cart', 'city:="oslo,"', 'city:*'],
];

const TRAVELLING_QUERIES = [
  ...['level:error', 'level:info', 'level:warn', 'level:*', 'NOT level:*', 'level:>=warn', 'error', 'info'],
  ...['item:=Shirt', 'item:*', 'city:=oslo', 'city:*', 'err:timeout', 'message:pulling'],
];

/** As text, and from a pod in both formats. */
function batchesWith(lines): Buffer[] {
  const collected = lines.map((line) => ({
    resource: podOf('shop', 'cart-0'),
    nanos: BigInt(START_MS) * 1_000_000n,
    line,
  }));
  const batches = [true, false].flatMap((takesLines) => collectedBatches(collected, takesLines));
  for (const batch of batches) stampTime(batch, START_MS, 1);
  return [encodeBatch(inputsOf(lines), { timestampMs: START_MS, producer: null }), ...batches];
}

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
          checkAfterRollback(one.block.head.path, formerEntriesOf(lines), queries);
        },
      ),
      RUNS,
    ));

  // Another line could supply a word or a mark that the block must have, so each also gets a block with only plain lines.
  test(`both versions are right about each reread line in a block that ${name}`, async () => {
    for (const lines of [REREAD_LINES, ...REREAD_LINES.map((one) => ['plain', one, 'plain'])]) {
      using one = await indexed(inputsOf(lines), { ...versions, joinedRows: 2 });
      check(one, REREAD_QUERIES, REREAD_FIELDS);
      checkAfterRollback(one.block.head.path, formerEntriesOf(lines), REREAD_QUERIES);
    }
  });

  test(`both versions are right about the lines that 0.12.0 reads by their way in, in a block that ${name}`, async () => {
    const random = new Random(SEED);
    const shaped = Array.from({ length: 300 }, () => kubernetesLine(random));
    for (const lines of [shaped, ...TRAVELLING_LINES.map((one) => ['plain', one, 'plain'])])
      for (const batch of batchesWith(lines)) {
        using one = await indexed(batch, { ...versions, joinedRows: Math.ceil(lines.length / 2) });
        check(one, TRAVELLING_QUERIES, REREAD_FIELDS);
        const records = await former.Records.of(batch, readHeader(batch, 0), USUAL_READING);
        const entries = lines.map((_, at) => records.entryAt(at));
        checkAfterRollback(one.block.head.path, entries, TRAVELLING_QUERIES);
      }
  });
}

for (const writer of ['0.11.0', '0.12.0'])
  test(`the blocks of ${writer} are right about each reread line`, async () => {
    for (const recorded of blocksBy(writer, 'reread')) {
      using one = await opened(recorded);
      check(one, REREAD_QUERIES, REREAD_FIELDS);
    }
  });

test('an outdated block answers words and sources, and the records decide every other field', async () => {
  // Its lines are `INFO paid n=1` and `sent`, from the pod web-1.
  using one = await opened(blocksBy('0.11.0', 'sources')[0]);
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
  // The joined ones were made of the blocks of a later version, as after a rollback.
  test(`the blocks that ${writer} has written or joined contradict no query`, async () => {
    for (const [at, recorded] of [...blocks.varied, ...(blocks.joined ?? [])].entries()) {
      const random = await fc.sample(query, { numRuns: 3 * RUNS.numRuns, seed: RUNS.seed + at });
      using one = await opened(recorded);
      check(one, [...random, ...WRITTEN_QUERIES], FIELDS);
    }
  });

  test(`a block takes in one of ${writer} from its columns only if that is not outdated`, async () => {
    const [small] = blocks.small;
    using recorded = await opened(small);
    using current = await indexed(inputsOf(small.lines), { hasRoom: true });
    const isTakenIn = ({ block }) => atOnce(new BlockWriter(0, SIZES).addBlock(block));
    assert.deepEqual([recorded, current].map(isTakenIn), [CURRENT_WRITERS.includes(writer), true]);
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
