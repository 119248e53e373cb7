// Our own readers of JSON accept what JSON.parse accepts, and read the same values.
import * as fc from 'fast-check';
import { checkAgainstParse, jsonTexts } from '../../support/json-texts.ts';
import { byteDamage, damageBytes } from '../mutate.ts';
import { pure, target } from '../target.ts';

/** Random bytes seldom make JSON that is nearly right. */
const edit = fc.record({
  at: fc.nat(),
  removed: fc.nat(1),
  added: fc.constantFrom('', ...'"\\[]{},:-+.0eEu \n\f'),
});

export const json = target({
  name: 'json',
  about: 'JSON for the scanner and the reader, compared with JSON.parse',
  shortCases: 500,
  cases: fc.record({
    text: jsonTexts,
    edits: fc.array(edit, { maxLength: 2 }),
    damages: fc.array(byteDamage, { maxLength: 1 }),
  }),
  open: pure(({ text, edits, damages }) => {
    const characters = [...text];
    for (const { at, removed, added } of edits) characters.splice(at % characters.length, removed, added);
    checkAgainstParse(damageBytes(Buffer.from(characters.join('')), damages));
  }),
});
