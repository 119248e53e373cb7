// Both readers of JSON against JSON.parse.
import { it } from 'node:test';
import * as fc from 'fast-check';
import { compareReaders, jsonText } from '../../../support/json-fields.ts';

const damaged = fc
  .tuple(jsonText, fc.nat(), fc.nat(2), fc.constantFrom('', ...'"\\{}[],: 0e-.x\n\u001b'))
  .map(
    ([text, at, cut, put]) => text.slice(0, at % text.length) + put + text.slice((at % text.length) + cut),
  );

for (const seed of [1, 2]) {
  it(`the readers find the fields that JSON.parse finds, with seed ${seed}`, () =>
    fc.assert(fc.property(jsonText, compareReaders), { seed, numRuns: 500 }));

  it(`they do so for damaged lines too, with seed ${seed}`, () =>
    fc.assert(fc.property(damaged, compareReaders), { seed, numRuns: 500 }));
}
