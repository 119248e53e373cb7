// The automaton and the sieve agree with re2js on the parsed record.
import * as fc from 'fast-check';
import { Random } from '../../support/random.ts';
import { checkRandomSieves } from '../../support/sieve.ts';
import { pure, target } from '../target.ts';

export const sieve = target({
  name: 'sieve',
  about: 'expressions on lines with escapes, colours and clocks, compared with re2js',
  shortCases: 10,
  cases: fc.nat(),
  open: pure(async (seed) => {
    await checkRandomSieves(new Random(seed), 20);
  }),
});
