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
import { Records } from '../../src/search/records/records.ts';
import { FAILING_LINES } from '../support/failing-lines.ts';
import { FAILURES_WITH_VALUES, MEASUREMENT_LINES, WORKER_LINES } from '../support/level-lines.ts';
import { release } from '../support/releases.ts';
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

const MODULES = [
  'indexer/block-writer',
  'records/records',
  'blocks/block',
  'filter/query',
  'fields/parse',
  'fields/entry',
  'summaries/coded',
];
const releases = {};
for (const [name, commit] of Object.entries({
  '0.8.0': '42ef1807',
  '0.9.0': 'ad96d2f7',
  '0.10.0': 'ba114533',
})) {
  const released = await release(commit);
  releases[name] = {};
  for (const path of MODULES) Object.assign(releases[name], await released.import(`search/${path}.ts`));
}

const RUNS = {
  endOnFailure: true,
  numRuns: Number(process.env.SEARCH_RUNS ?? 8),
  seed: Number(process.env.SEARCH_SEED ?? 46),
};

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

const cases = Object.entries(releases).flatMap(([name, former]) => [
  [`${name} has written`, former, { writtenBy: former }],
  [`this version has written, after a rollback to ${name}`, former, {}],
  [`${name} has joined from those of this version`, former, { joinedBy: former }],
  [
    `this version may join from those of ${name}`,
    former,
    { writtenBy: former, joinedBy: { BlockWriter, Records } },
  ],
]);

for (const [name, former, versions] of cases)
  test(`both versions agree with a block that ${name}`, () =>
    fc.assert(
      fc.asyncProperty(
        fc.array(fc.oneof(line, embeddingLine, correctedLine), { minLength: 30, maxLength: 30 }),
        sizes,
        fc.array(query, { minLength: 20, maxLength: 20 }),
        async (lines, given, random) => {
          const queries = [
            ...random,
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
          using one = await indexed(inputsOf(lines), { ...given, ...versions, joinedRows: 12 });
          for (const text of queries) one.check(queryOf(text), text);
          for (const field of FIELDS) one.checkField(field);
          checkAfterRollback(former, one.block.head.path, lines, queries);
        },
      ),
      RUNS,
    ));

/** 0.10.0 reads each of these differently. */
const CHANGED_LINES = [
  'PositionError: 0.3 m',
  'NOTICE: PHP message: PHP Fatal error:  no price',
  'INFO stored Order { id=7, city=oslo }',
  'INFO [tenant=acme, city=oslo - GET /cart] served',
  `config ${Array.from({ length: 300 }, (_, at) => `f${at}=1`).join(', ')}, city=oslo, done`,
];
const CHANGED_QUERIES = [
  'level:error',
  'error',
  'NOT level:*',
  'fatal',
  'level:info',
  'city:=oslo',
  'city:*',
];

// Each line has a block to itself, since another line could supply a word that the block must have.
for (const [name, former, versions] of cases.filter(([one]) => one.includes('0.10.0')))
  test(`both versions agree on the lines that they read differently, in a block that ${name}`, async () => {
    for (const changed of CHANGED_LINES)
      for (const others of [
        ['plain', 'plain'],
        ['{"n":1}', '{"n":2}'],
        ['KeyError: 3', 'paid service=cart, v=1,'],
      ]) {
        const lines = [changed, ...others];
        using one = await indexed(inputsOf(lines), { ...versions, joinedRows: 1 });
        for (const text of CHANGED_QUERIES) one.check(queryOf(text), text);
        for (const field of ['level', 'city']) one.checkField(field);
        checkAfterRollback(former, one.block.head.path, lines, CHANGED_QUERIES);
      }
  });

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

test('in a block of 0.9.0, only the lines that a correction may change are read', async () => {
  const others = ['INFO paid n=1', 'INFO met a KeyError: 3', 'plain n=2 id', 'WARN slow', '{"n":"A(n=1)"}'];
  const lines = [...others, 'INFO stored Order(id=7, n=3)', 'KeyError: 3', '\u001b[?25lDEBUG drawn'];
  lines.push('INFO paid n=4 user=ann, in time', 'INFO paid service=cart, in time');
  using one = await indexed(inputsOf(lines), { writtenBy: releases['0.9.0'] });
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
  for (const line of FAILING_LINES) {
    const paid = Array.from({ length: 40 }, (_, n) => `paid order ${4711 * n} of worker${n} in time`);
    using one = await indexed(inputsOf([line, ...paid]), {
      writtenBy: releases['0.9.0'],
      budgetBytesMin: 16_000,
    });
    assert.ok(one.block.columnsOf('message')[0].layout.hasPlaceholders);
    for (const text of LEVEL_QUERIES) one.check(queryOf(text), text);
    if (one.checkField('level') > 0) unknown.push(line.split(': ')[0]);
  }
  assert.deepEqual(unknown, ['web-1  | KeyError', 'com.amazonaws.services.s3.model.AmazonS3Exception']);
});

const LEVEL_LINES = [...FAILURES_WITH_VALUES, ...MEASUREMENT_LINES, ...Object.keys(WORKER_LINES)];

test('a block of 0.10.0 gives no wrong level where placeholders hide a value, and knows the errors of PHP', async () => {
  for (const line of LEVEL_LINES) {
    const paid = Array.from({ length: 40 }, (_, n) => `paid order ${4711 * n} of worker${n} in time`);
    using one = await indexed(inputsOf([line, ...paid]), {
      writtenBy: releases['0.10.0'],
      budgetBytesMin: 16_000,
    });
    assert.ok(one.block.columnsOf('message')[0].layout.hasPlaceholders);
    for (const text of [...LEVEL_QUERIES, 'fatal']) one.check(queryOf(text), text);
    const unknown = one.checkField('level');
    if (line.includes('PHP Fatal')) assert.equal(unknown, 0, line);
  }
});

test('a block of 0.9.0 gives no wrong level to a failure that is changed at random', () => {
  const inserted = fc.constantFrom(...'7x é語\ufffd:.\n"=', '', '', 'DEBUG ', '\u001b[?25l', 'Error');
  const wrappers = [
    (log) => log,
    (log) => JSON.stringify({ log }),
    (log) => `a="\\"" msg=${JSON.stringify(log)}`,
  ];
  const changed = fc
    .tuple(
      fc.constantFrom(...FAILING_LINES, ...LEVEL_LINES),
      fc.nat(50),
      inserted,
      fc.constantFrom(wrappers[0], ...wrappers),
    )
    .map(([text, at, more, wrap]) => wrap(text.slice(0, at) + more + text.slice(at)));
  return fc.assert(
    fc.asyncProperty(
      fc.array(changed, { minLength: 100, maxLength: 100 }),
      fc.constantFrom(0, 100_000, 1e7),
      async (lines, budgetBytesMin) => {
        using one = await indexed(inputsOf(lines), { writtenBy: releases['0.9.0'], budgetBytesMin });
        for (const text of LEVEL_QUERIES) one.check(queryOf(text), text);
        one.checkField('level');
      },
    ),
    RUNS,
  );
});
