import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, type TestContext, test } from 'node:test';
import * as fc from 'fast-check';
import {
  HistoryError,
  type HistoryLine,
  reportText,
  verifyFiles,
} from '../../../../src/tools/verify/index.ts';
import {
  final,
  header,
  ok,
  read,
  rows,
  textOf,
  unknown,
  verify,
  verifyText,
} from '../../../support/history.ts';
import { historyOf } from '../../../support/history-model.ts';
import { MUTATIONS } from '../../../support/history-mutations.ts';

// Invalid files: the error names the line and what is wrong with it.
describe('damaged and incomplete histories', () => {
  const append = ok('p:1', 0, [10, 20]);
  const whole = [header(), append, ...final(rows(0, 'p:1'), [30, 40])];
  const second = (line: object): string => textOf([header(), line as HistoryLine]);

  const DAMAGED: Readonly<Record<string, readonly [text: string, says: RegExp]>> = {
    'an empty file': ['', /^-: the file is empty$/],
    'no header': [textOf([append]), /^-:1: a history begins with a line of type history, not append$/],
    'another version': [
      textOf([{ ...header(), version: 2 as 1 }]),
      /^-:1: .*version 2, this program reads version 1$/,
    ],
    'no JSON in the middle': [textOf(whole).replace('"append"', 'append'), /^-:2: this is not JSON: /],
    'no object': [second([]), /^-:2: this is not a JSON object$/],
    'an unknown type': [
      second({ type: 'write' }),
      /^-:2: the type of this line is "write", not one of history, /,
    ],
    'a missing field': [
      second({ ...append, values: undefined }),
      /^-:2: a line of type append without "values"$/,
    ],
    'a malformed field': [second({ ...append, start: 'noon' }), /^-:2: "start" is "noon"$/],
    'an append of nothing': [second({ ...append, values: [] }), /^-:2: an append without values$/],
    'an end before the start': [second({ ...append, end: 9 }), /^-:2: it ends before it starts$/],
    'ok without an offset': [
      second({ ...append, offset: undefined }),
      /^-:2: an append that is ok must have "offset"/,
    ],
    'ok without an end': [second({ ...append, end: null }), /^-:2: an append that never ended, but is "ok"$/],
    'a malformed record': [second(read([[0, 'p:1'] as never], [1, 2])), /^-:2: a record read is \[0,"p:1"\]/],
    'a value sent twice': [
      textOf([header(), append, { ...append, call: 2 }]),
      /^-:3: "p:1" was sent before, by line 2 of -/,
    ],
  };

  for (const [name, [text, says]] of Object.entries(DAMAGED))
    test(`${name} is refused`, async () => {
      await assert.rejects(verifyText(text), (error: unknown) => {
        assert.ok(error instanceof HistoryError);
        assert.match(error.message, says);
        return true;
      });
    });

  test('an incomplete last line is skipped and noted', async () => {
    const text = textOf(whole);
    const { verdict, notes } = await verifyText(`${text}{"type":"append","proc`);
    assert.equal(verdict, 'valid');
    assert.deepEqual(notes, ['-:5: the last line was cut off, and is left out']);
    assert.equal((await verifyText(text.slice(0, -1))).verdict, 'valid', 'only the newline is missing');
  });

  test('without a complete final read or an acknowledgement, the verdict is unknown', async () => {
    const [page, end] = final(rows(0, 'p:1'), [30, 40]);
    assert.equal((await verify([append])).verdict, 'unknown');
    const { verdict, notes } = await verify([
      append,
      page,
      { ...end, complete: false, reason: 'no more in time' },
    ]);
    assert.equal(verdict, 'unknown');
    assert.match(
      notes.join(),
      /no complete final read.*http:\/\/a:1 was not read to its end: no more in time/,
    );
    assert.match(
      (await verify([unknown('p:1', [1, 2]), page, end])).notes.join(),
      /no append was acknowledged/,
    );
  });

  test('records deleted by retention count as expired; records that no final read covers are unread', async () => {
    const [page, end] = final(rows(1, 'p:2'), [50, 60]);
    const both = [append, ok('p:2', 1, [30, 40])];
    const expired = await verify([...both, page, end]);
    assert.deepEqual([expired.verdict, expired.summary.expired], ['valid', 1]);
    const above = textOf([header({ base: 1, started: 25 }), ...both, page, end]);
    const { verdict, summary } = await verifyText(above);
    assert.deepEqual([verdict, summary.unread], ['unknown', 1]);
  });

  test('records of other writers are phantoms, unless they are allowed', async () => {
    const lines = [append, ...final(rows(0, 'p:1', 'hello'), [30, 40])];
    assert.deepEqual((await verify(lines)).counts, { phantom: 1 });
    assert.equal((await verify(lines, true)).verdict, 'valid');
    const own = [append, ...final(rows(0, 'p:1', 'p:9'), [30, 40])];
    assert.deepEqual((await verify(own, true)).counts, { phantom: 1 });
  });

  test('all anomalies are counted, and the first hundred of a kind are kept', async () => {
    const values = Array.from({ length: 300 }, (_, index) => `x:${index}`);
    const { anomalies, counts } = await verify([append, ...final(rows(0, 'p:1', ...values), [30, 40])]);
    assert.deepEqual([anomalies.length, counts.phantom], [100, 300]);
  });
});

// Histories of several files, each with its own clock. Times in different files are compared only beyond the clock
// skew.
describe('histories of several files', () => {
  async function check(
    t: TestContext,
    files: Readonly<Record<string, readonly HistoryLine[]>>,
    clockSkewMs: number,
  ) {
    const dir = await mkdtemp(join(tmpdir(), 'distributed-logger-history-'));
    t.after(() => rm(dir, { recursive: true, force: true }));
    const paths: string[] = [];
    for (const [name, lines] of Object.entries(files)) {
      paths.push(join(dir, name));
      await writeFile(join(dir, name), textOf([header(), ...lines]));
    }
    return verifyFiles(paths, { clockSkewMs, others: false, input: Readable.from([]) });
  }

  /** The second append began 5 ms after the end of the first one, and has a lower offset. */
  const high = ok('p:1', 1, [10, 20]);
  const low = ok('q:1', 0, [25, 30]);
  const end = final(rows(0, 'q:1', 'p:1'), [900, 910]);

  test('files of several topics cannot be checked together', async (t) => {
    const orders = header({ settings: { topic: 'orders' } });
    await assert.rejects(
      check(t, { a: [high], b: [orders, low] }, 0),
      /^HistoryError: the files cover several topics/,
    );
  });

  test('between two files, the order is only checked beyond the clock skew', async (t) => {
    const files = { 'p.jsonl': [high], 'q.jsonl': [low, ...end] };
    const { verdict, anomalies } = await check(t, files, 4);
    assert.equal(verdict, 'invalid');
    assert.deepEqual(
      anomalies.map(({ kind, evidence }) => [
        kind,
        evidence.map(({ file, line }) => `${file.at(-7)}:${line}`),
      ]),
      [['order', ['p:2', 'q:2']]],
    );
    assert.equal((await check(t, files, 6)).verdict, 'valid');
  });

  test('within one file, the order is checked for any clock skew', async (t) => {
    const files = { 'a.jsonl': [high, low], 'b.jsonl': end };
    assert.deepEqual((await check(t, files, 1000)).counts, { order: 1 });
  });

  test('the text report starts with the verdict and shows the lines of the evidence', async (t) => {
    const wrong = reportText(await check(t, { 'a.jsonl': [high, low, ...end] }, 0));
    assert.match(
      wrong,
      /^INVALID: 1 anomaly \(order 1\)\.\n\nappends {3}2 acknowledged, 0 refused, 0 unknown/,
    );
    assert.match(
      wrong,
      /\norder: a record was sent after others were known, and has a lower offset\n {2}an append began when/,
    );
    assert.match(
      wrong,
      /a\.jsonl:2: p appends "p:1", 00:00:00\.010 to 00:00:00\.020: acknowledged at offset 1, epoch 1\n/,
    );
    const right = reportText(
      await check(
        t,
        { 'a.jsonl': [high, ...final(rows(0, 'q:1', 'p:1'), [900, 910]), ok('q:1', 0, [5, 30])] },
        0,
      ),
    );
    assert.match(right, /^Valid: no anomaly was found\.\n/);
  });
});

// Random histories of a correct log are valid. With one change that no correct log could produce, they are not.
describe('random histories', () => {
  const choices = fc.array(fc.nat(8 * 60 - 1), { minLength: 20, maxLength: 120 });
  const RUNS = 200;
  /** Limit of histories to which a mutation does not apply. A mutation that hardly ever applies shows nothing. */
  const SKIPS_MAX = 10;

  test('a correct history is valid', async () => {
    await fc.assert(
      fc.property(choices, async (steps) => {
        const { verdict, anomalies, notes } = await verifyText(textOf(historyOf(steps)));
        assert.deepEqual([verdict, anomalies, notes], ['valid', [], []]);
      }),
      { numRuns: 5 * RUNS },
    );
  });

  for (const [name, mutate] of Object.entries(MUTATIONS))
    test(`found: ${name}`, async () => {
      await fc.assert(
        fc.property(choices, fc.nat(1000), async (steps, pick) => {
          const changed = mutate(historyOf(steps), pick);
          // If a history has nothing to change, try another one. Too many of these fail the test.
          fc.pre(changed !== null);
          if (changed === null) return;
          const { verdict } = await verifyText(textOf(changed));
          assert.equal(verdict, 'invalid');
        }),
        { numRuns: RUNS / 2, maxSkipsPerRun: SKIPS_MAX },
      );
    });
});
