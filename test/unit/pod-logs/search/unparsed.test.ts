// Expressions and LogQL's `pattern` decide most lines without parsing or reading them, and never differ from the parsed record.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { readHeader } from '../../../../src/common/batch/index.ts';
import { USUAL_READING } from '../../../../src/pod-logs/search/fields/reading.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { patternParser } from '../../../../src/pod-logs/search/logql/parsers.ts';
import { capturedOf } from '../../../../src/pod-logs/search/logql/pattern-columns.ts';
import { Row } from '../../../../src/pod-logs/search/logql/row.ts';
import { Records } from '../../../../src/pod-logs/search/records/records.ts';
import { podOf, storedLines } from '../../../support/collected-lines.ts';
import { FORMAT_LINES, NOON_MS } from '../../../support/format-lines.ts';
import { SEED } from '../../../support/random.ts';
import { indexed } from '../../../support/search-block.ts';
import { RUNS } from '../../../support/search-engine.ts';
import { line } from '../../../support/search-model.ts';

const SEEDED = { seed: SEED, numRuns: RUNS };
/** With these sizes, even a few messages get placeholders. */
const TIGHT = { blockBytes: 6000, budgetBytesMin: 30_000 };
const inputsOf = (lines) => lines.map((text) => ({ value: Buffer.from(text) }));
const escaped = (text) => text.replace(/\W/gu, (one) => `\\x{${one.codePointAt(0).toString(16)}}`);

describe('an expression', () => {
  async function assertSameUnparsed(text, sources) {
    const [batch] = storedLines([
      { resource: podOf('shop', 'cart-1'), nanos: BigInt(NOON_MS) * 1_000_000n, line: text },
    ]);
    using records = await Records.of(batch, readHeader(batch, 0), USUAL_READING);
    for (const source of sources) {
      const { matches } = queryOf(`/${source}/`);
      assert.equal(matches(records.lazyEntryAt(0)), matches(records.entryAt(0)), `/${source}/ on ${text}`);
    }
  }

  it("decides a pod's line as its fields do", () =>
    fc.assert(
      fc.property(
        fc.oneof(line, fc.constantFrom(...Object.values(FORMAT_LINES).map(([text]) => text))),
        fc.array(fc.nat(300), { minLength: 8 }),
        (text, starts) => {
          const pieces = starts.map(
            (at) =>
              text
                .slice(at % text.length)
                .slice(0, 1 + (at % 7))
                .toWellFormed() || 'x',
          );
          return assertSameUnparsed(
            text,
            pieces.map(escaped).flatMap((one) => [one, `^${one}`, `${one}\\b`]),
          );
        },
      ),
      SEEDED,
    ));

  it('allows for anchors, labels, names, escapes, and space at the end', async () => {
    await assertSameUnparsed('{"msg":"paid","error":null}', ['^paid$', 'cart-\\d', 'error', 'error":n']);
    await assertSameUnparsed('{"msg":"a\\tb"}', ['a\\sb']);
    await assertSameUnparsed('paid ', ['paid\\s']);
  });

  it('reads only lines that can have its inner words, though ids have their trigrams', async () => {
    const lines = Array.from({ length: 300 }, (_, n) => `session ${n}refused7 has ended`);
    using one = await indexed(inputsOf([...lines, 'it refused 3 times']), TIGHT);
    assert.equal(one.check(queryOf('/ refused \\d+/')), 1);
  });

  it('finds such a word in a name of JSON, and after a colour', async () => {
    using one = await indexed(inputsOf(['{"was refused by":7}', '{"msg":"\\u001b[31mred alert"}']));
    for (const source of [' refused by":7', '\\[31mred alert']) one.check(queryOf(`/${source}/`), source);
  });
});

it('the start of an id is not looked for behind short numbers', async () => {
  const lines = Array.from({ length: 300 }, (_, n) => `the queue has ${n} jobs`);
  using one = await indexed(inputsOf([...lines, 'began 4f2a9c01d7']), TIGHT);
  assert.equal(one.check(queryOf('4f2a9*')), 1);
});

describe('the captures of a pattern, from the index', () => {
  /** Returns for how many rows the index knows the value. */
  function checkCapture({ block, entries }, pattern, label) {
    const parts = pattern.split(/<(\w+)>/);
    const { codes, values } = capturedOf(block, parts, label);
    const known = entries.filter((entry, at) => {
      const row = new Row(entry);
      patternParser(parts)(row);
      const value = values[codes?.[at] ?? 0];
      if (value !== undefined)
        assert.equal(value ?? '', row.get(label), `${label} of ${pattern} in ${entry.text}`);
      return value !== undefined;
    });
    return known.length;
  }

  it('are those of the parser', () => {
    const token = fc.constantFrom('in', 'ms', '7', '07', '503', '5001', '7ms', 'in7', '10.0.3.17', 'é', '7é');
    const text = fc
      .array(fc.tuple(token, fc.constantFrom(...'    ."\t', '  ')), { minLength: 1, maxLength: 7 })
      .map((pairs) => pairs.flat().join(''));
    const delimiter = fc.constantFrom(
      ' ',
      ' ',
      '  ',
      '.',
      '" ',
      'ms',
      'ms ',
      ' in',
      ' in ',
      '7',
      ' 503 ',
      'é',
      '\t',
    );
    const pattern = fc
      .tuple(fc.constantFrom('', '', 'in ', '7'), delimiter, delimiter, fc.oneof(delimiter, fc.constant('')))
      .map(([start, first, second, third]) => `${start}<a>${first}<b>${second}<c>${third}`);
    const wrapped = text.map((log) => JSON.stringify({ log, stream: 'stdout', time: new Date(NOON_MS) }));
    const lines = fc.array(fc.oneof(text, text, wrapped, wrapped, line), { minLength: 30 });
    const sizes = fc.constantFrom({}, TIGHT, { ...TIGHT, joinedRows: 7 }, { budgetBytesMin: 1 });
    return fc.assert(
      fc.property(lines, sizes, fc.array(pattern, { minLength: 10 }), async (all, given, patterns) => {
        using one = await indexed(inputsOf(all), given);
        for (const asked of patterns) for (const label of 'abcd') checkCapture(one, asked, label);
      }),
      SEEDED,
    );
  });

  it("include an access log's status and client", async () => {
    const lines = Array.from(
      { length: 300 },
      (_, n) => `10.0.3.${n % 9} "GET /cart/${1000 + n} HTTP/1.1" ${200 + (n % 5)} 4711`,
    );
    using one = await indexed(inputsOf(lines));
    const pattern = '<client> "<method> <path> <_>" <code> <_>';
    const known = ['client', 'method', 'code', 'path'].map((label) => checkCapture(one, pattern, label));
    assert.deepEqual(known, [300, 300, 300, 0]);
  });
});
