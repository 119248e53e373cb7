// A block of the index never contradicts its records, and answers the usual questions without them.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { termFor } from '../../../../src/interfaces/web/text/filters.ts';
import { Statistics } from '../../../../src/pod-logs/search/aggregate/statistics.ts';
import { decodeTimes, encodeTimes } from '../../../../src/pod-logs/search/blocks/times.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { forRows, NO, YES } from '../../../../src/pod-logs/search/filter/match-mask.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { podOf, storedLines } from '../../../support/collected-lines.ts';
import { FORMAT_LINES, NOON_MS } from '../../../support/format-lines.ts';
import { jsonText } from '../../../support/json-fields.ts';
import { indexed } from '../../../support/search-block.ts';
import { MODEL_RUNS } from '../../../support/search-engine.ts';
import {
  sizes as blockSizes,
  FIELDS,
  inputOf,
  line,
  query,
  record,
  START_MS,
} from '../../../support/search-model.ts';

const SEEDED = { numRuns: MODEL_RUNS, seed: Number(process.env.SEARCH_SEED ?? 46) };

const sizes = fc
  .tuple(blockSizes, fc.constantFrom(3, 10, 100))
  .map(([given, joinedRows]) => ({ ...given, joinedRows }));
const inputsOf = (lines) => lines.map((text) => ({ value: Buffer.from(text) }));
const hex = (seed, digits = 16) => createHash('sha256').update(String(seed)).digest('hex').slice(0, digits);

describe('a block agrees with its records', () => {
  it('on queries and on the values of fields, whatever it had to give up', () =>
    fc.assert(
      fc.property(
        fc.array(record, { minLength: 1, maxLength: 60, size: 'max' }),
        sizes,
        fc.array(query, { minLength: 40, maxLength: 40 }),
        async (records, given, queries) => {
          using one = await indexed(records.map(inputOf), given);
          for (const text of queries) one.check(queryOf(text), text);
          for (const field of FIELDS) one.checkField(field);
        },
      ),
      SEEDED,
    ));

  it('on a whole value in its own case and in another', () =>
    fc.assert(
      fc.property(fc.array(line, { minLength: 1, maxLength: 12 }), sizes, async (lines, given) => {
        using one = await indexed(inputsOf(lines), given);
        for (const { names, values } of lines.map((text) => entryOf(text, 0)))
          for (const [at, value] of values.entries())
            for (const spelling of names[at] && value.length <= 500 ? [value, value.toUpperCase()] : []) {
              const text = termFor(names[at], [spelling]);
              if (names[at] !== 'level') one.check(queryOf(text), text);
            }
      }),
      SEEDED,
    ));

  it('on any piece of a line, as a phrase, a wildcard or an expression', () =>
    fc.assert(
      fc.property(
        fc.array(
          fc.oneof(
            line,
            line,
            jsonText,
            fc.constantFrom(...Object.values(FORMAT_LINES).map(([text]) => text)),
          ),
          {
            minLength: 1,
            maxLength: 12,
          },
        ),
        sizes,
        fc.array(fc.tuple(fc.nat(100), fc.nat(200), fc.integer({ min: 3, max: 14 })), {
          minLength: 15,
          maxLength: 15,
        }),
        async (lines, given, pieces) => {
          using one = await indexed(inputsOf(lines), given);
          for (const [which, at, length] of pieces) {
            const whole = lines[which % lines.length];
            const piece = whole
              .slice(at % whole.length)
              .slice(0, length)
              .toWellFormed();
            const escaped = [...piece].map((each) =>
              /\w/.test(each) ? each : `\\x{${each.codePointAt(0).toString(16)}}`,
            );
            const word = /[a-z\d]+/i.exec(piece)?.[0] ?? 'none';
            for (const text of [
              `"${piece.replace(/["\\]/g, '\\$&')}"`,
              `/${escaped.join('')}/`,
              `*${word}*`,
              `"${word}"`,
            ])
              if (piece !== '') one.check(queryOf(text), text);
            for (const text of [piece, word, piece.slice(2)]) one.checkLineText(text);
          }
        },
      ),
      SEEDED,
    ));

  it('on an expression whose words stand apart in other lines, which it then rules out', async () => {
    const lines = [
      '{"msg":"timed out after 5ms"}',
      '{"a":"line\\nout after 7ms"}',
      '{"out after 1ms":1}',
      'step=out after=2ms',
      '{"log":"{\\"msg\\":\\"out after 3ms\\"}","stream":"stdout"}',
    ];
    const apart = Array(20).fill('{"msg":"after 9ms","stream":"stdout","note":"out"}');
    using all = await indexed(inputsOf([...lines, ...apart]));
    for (const text of ['/out after \\d+ms/', '/nout after/', '/(?i)OUT AFTER/', '/=out after=/'])
      all.check(queryOf(text), text);
    using some = await indexed(inputsOf([lines[0], ...apart]));
    assert.equal(some.check(queryOf('/out after \\d+ms/')), 0);
  });

  it('on numbers, addresses and ids, in compact lines and in others', () => {
    const token = fc.constantFrom(
      ...[
        'state',
        'State',
        'no',
        'é',
        '数',
        '6',
        '06',
        '60',
        '137',
        '5001',
        '10.0.3.17',
        '10.0.3.1',
        '12:06:60',
      ],
      ...['6a', 'dead6', 'state6', 'no6', '6é', 'critical'],
    );
    const text = fc
      .array(fc.tuple(token, fc.constantFrom(...'    =.:,"\n\\«', '')), { minLength: 1, maxLength: 5 })
      .map((pairs) => pairs.flat().join(''));
    const anyLine = fc.oneof(
      text,
      text,
      line,
      fc.tuple(text, token).map(([msg, state]) => JSON.stringify({ level: 30, msg, no: { state }, pod: 6 })),
      fc.tuple(text, token).map(([msg, state]) => `msg=${JSON.stringify(msg)} no=${state} state=6`),
    );
    const pieces = fc.array(fc.tuple(fc.nat(100), fc.nat(100), fc.integer({ min: 1, max: 12 })), {
      minLength: 25,
      maxLength: 25,
    });
    const lines = fc.array(anyLine, { minLength: 10, maxLength: 30, size: 'max' });
    const tight = { blockBytes: 6000, budgetBytesMin: 30_000, columns: 512 };
    return fc.assert(
      fc.property(lines, sizes, fc.nat(5), pieces, async (all, given, variant, wanted) => {
        // A line without a time stays JSON.
        const collected = all.map((one, n) => ({
          resource: podOf('shop', `cart-${n % 3}`),
          nanos: n % 7 === 6 ? 0n : BigInt(NOON_MS - n) * 1_000_000n,
          line: one,
        }));
        const inputs = variant % 2 === 0 ? inputsOf(all) : storedLines(collected)[0];
        using one = await indexed(inputs, { ...given, ...(variant > 1 && tight) });
        for (const [which, at, length] of wanted) {
          const whole = all[which % all.length];
          const piece = whole.slice(at % whole.length).slice(0, length);
          const phrase = `"${piece.replace(/["\\]/g, '\\$&')}"`;
          for (const asked of [phrase, `msg:${phrase} OR node-of-cart-2`, `pod:cart-1 message:${phrase}`])
            one.check(queryOf(asked), asked);
          for (const asked of [piece, 'cart', 'extracted']) one.checkLineText(asked);
        }
        for (const field of [...FIELDS, 'pod', 'pod_extracted', 'k8s.pod.name']) one.checkField(field);
      }),
      SEEDED,
    );
  });

  it('on values that no dictionary takes', async () => {
    const lines = [
      `{"a":"${'long '.repeat(3000)}end"}`,
      String.raw`{"a":"half \ud800 end"}`,
      '{"a":"half \ufffd end"}',
      '{"a":"half 7 end"}',
    ];
    for (const given of [{}, { budgetBytesMin: 0, blockBytes: 100 }]) {
      using one = await indexed(inputsOf(lines), given);
      for (const text of ['end', 'a:"half \ufffd"', 'a:="half \ufffd end"', 'a:=half?*', '*ong', 'NOT long'])
        one.check(queryOf(text), text);
      assert.ok(one.checkField('a') >= 2);
    }
  });

  it('when a query has no time left', async () => {
    using one = await indexed(inputsOf(['{"a":"one"}', '{"a":"two"}']));
    assert.deepEqual(
      [one.check(queryOf('NOT /o.e/'), '', () => true), one.check(queryOf('a:/o.e/'))],
      [2, 0],
    );
  });

  it('on times', () =>
    fc.assert(
      fc.property(fc.array(fc.oneof(fc.nat(200), fc.maxSafeNat())), (times) =>
        assert.deepEqual([...decodeTimes(encodeTimes(times), times.length)], times),
      ),
    ));
});

describe('among thousands of different messages', () => {
  const LINES = 4000;
  const wordOf = (n) => hex(n, 6).replace(/\d/g, (digit) => 'ghijklmnop'[digit]);
  const eventOf = (n) => ({
    level: n % 50 === 0 ? 'error' : 'info',
    time: new Date(START_MS + n).toISOString(),
    trace: hex(n),
    ms: (n * 7) % 1000,
    msg: `${wordOf(n % 1500)} of ${n} ${n % 3 === 0 ? 'completed' : 'größer'}`,
  });
  const pairsOf = (event) => Object.entries(event).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  const wrapped = (n, log) =>
    JSON.stringify({ log, stream: 'stdout', kubernetes: { pod_name: `web-6d9f7b-${n % 30}` } });
  const FORMS = {
    JSON: (n) => JSON.stringify({ ...eventOf(n), pod: `web-6d9f7b-${n % 30}` }),
    'wrapped JSON': (n) => wrapped(n, JSON.stringify(eventOf(n))),
    'wrapped logfmt': (n) => wrapped(n, pairsOf(eventOf(n)).join(' ')),
    'wrapped text': (n) => {
      const { time, level, trace, ms, msg } = eventOf(n);
      return wrapped(n, `${time} ${level.toUpperCase()} ${msg} ms=${ms} trace=${trace}`);
    },
  };

  for (const [form, lineOf] of Object.entries(FORMS))
    it(`the index answers alone, and leads to the part with an id: ${form}`, async () => {
      const lines = Array.from({ length: LINES }, (_, n) => lineOf(n));
      using one = await indexed(inputsOf(lines), {
        partBytes: 16_000,
        pageBytes: 8000,
        budgetBytesMin: 2e6,
        joinedRows: 900,
      });
      for (const text of [
        'completed',
        'NOT completed',
        'GRÖßER',
        'ms:>990',
        'level:error AND pod:="web-6d9f7b-10"',
        '*omplet*',
        `*${wordOf(7).slice(1)}*`,
        'ms:*',
        '"of 12"',
        wordOf(7),
      ])
        assert.equal(one.check(queryOf(text), text), 0, text);
      for (const text of ['omplet', 'Completed', 'of 12 comp', 'größ', 'race', 'stdout'])
        assert.equal(one.checkLineText(text), 0, text);
      for (const text of [hex(777), `trace:${hex(777)}`, `NOT ${hex(777)}`, `/${wordOf(7)}x? of \\d+/`]) {
        const unsure = one.check(queryOf(text), text);
        assert.ok(unsure > 0 && unsure < LINES / 20, `${unsure} for ${text}`);
      }
      for (const field of ['ms', 'pod', 'level', 'absent']) assert.equal(one.checkField(field), 0, field);
    });
});

it('the index alone finds an address among lines with the same numbers', async () => {
  const lines = Array.from(
    { length: 1000 },
    (_, n) => `12:10:${n % 60} job ${hex(n)} from 10.${n % 7}.${n % 11}.${n % 13}:443`,
  );
  using one = await indexed(inputsOf(lines), { joinedRows: 300 });
  assert.ok(one.block.columnsOf('message')[0].layout.hasPlaceholders);
  assert.deepEqual([one.check(queryOf('10.3.10.1')), one.checkLineText('10.3.10.1')], [0, 0]);
});

it('groups from the columns are those of the records, also if a block has too many to take at once', async () => {
  const lineOf = (n) =>
    JSON.stringify({ time: START_MS + ((n * 7919) % 5000), a: n % 601, b: n % 599, ms: n % 7 });
  const lines = Array.from({ length: 12_000 }, (_, n) => lineOf(n));
  using one = await indexed(inputsOf(lines), { budgetBytesMin: 1e7, partBytes: 20_000 });
  for (const [by, isTakenWhole] of [
    [['ms'], true],
    [['a', 'b'], false],
  ]) {
    const output = {
      by,
      field: 'ms',
      percents: [50],
      sort: 'max',
      limit: 50,
      timing: { buckets: 7, span: [] },
    };
    const [mixed, naive] = [new Statistics(output), new Statistics(output)];
    const mask = forRows(lines.length, YES);
    mixed.takeRows(one.block, mask);
    assert.deepEqual([mask.includes(NO), mask.every((verdict) => verdict === NO)], [true, isTakenWhole]);
    for (const [row, entry] of one.entries.entries()) {
      naive.take(entry);
      if (mask[row] !== NO) mixed.take(entry);
    }
    assert.deepEqual(mixed.result(), naive.result());
  }
});

it('the index of random values takes a small share of their size', async () => {
  const digitsOf = (n, field) => Number.parseInt(hex(`${n} ${field}`, 2), 16);
  const lines = Array.from({ length: 4000 }, (_, n) =>
    JSON.stringify(Object.fromEntries([...'abcdefghij'].map((name) => [name, digitsOf(n, name)]))),
  );
  using one = await indexed(inputsOf(lines), { blockBytes: 300_000 });
  const { sizeBytes, plainBytes } = one.block.head;
  assert.ok(sizeBytes < plainBytes / 12, `${sizeBytes} of ${plainBytes} bytes`);
  for (const name of 'abcdefghij') one.check(queryOf(`${name}:>100 OR ${name}:7`));
});

it('a column with too many different messages keeps the frequent ones', async () => {
  const wordOf = (n) => hex(n, 12).replace(/\d/g, (digit) => 'ghijklmnop'[digit]);
  const lines = Array.from({ length: 8000 }, (_, n) => (n % 4 === 0 ? 'completed' : wordOf(n % 2500)));
  using one = await indexed(inputsOf(lines), { budgetBytesMin: 1, blockBytes: 90_000 });
  assert.ok(one.block.columnsOf('message')[0].layout.hasOverflow);
  assert.equal(one.check(queryOf('completed')), 0);
});
