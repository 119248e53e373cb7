// Valid JSON. The fuzz target `json` damages it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { linesIn } from '../../../../support/ingest.ts';
import { checkAgainstParse, checkMeasures, jsonTexts } from '../../../../support/json-texts.ts';

const RUNS = { seed: 45, numRuns: 300 };
const several = fc.array(jsonTexts, { minLength: 1, maxLength: 3 });

test('the scanner, the reader and the reader of elements agree with JSON.parse', async () => {
  await fc.assert(
    fc.property(jsonTexts, (text) => checkAgainstParse(Buffer.from(text))),
    RUNS,
  );
});

test('the measures of a value are right, and stay so while the scanner continues', async () => {
  await fc.assert(fc.property(several, checkMeasures), { ...RUNS, examples: [[['1', '1234567890123456']]] });
});

test('the elements of an array become lines as they are written', async () => {
  await fc.assert(
    fc.property(several, (texts) => {
      assert.deepEqual(
        linesIn(`[${texts}]`).values.map(String),
        texts.map((text) => text.trim()),
      );
    }),
    RUNS,
  );
});
