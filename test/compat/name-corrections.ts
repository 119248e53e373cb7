// The correction to terms on names. See corrections.ts.
import { readerOf } from '../../src/pod-logs/search/fields/entry.ts';
import { entryOf } from '../../src/pod-logs/search/fields/parse.ts';
import { queryOf } from '../../src/pod-logs/search/filter/query.ts';
import { valueTestOf } from '../../src/pod-logs/search/filter/values.ts';
import { isOnName } from '../../src/pod-logs/search/hints/sources.ts';
import { type Term, wantedTermsOf } from '../../src/pod-logs/search/query/syntax.ts';
import { fixtureLines } from '../support/fixture-lines.ts';
import type { Correction } from './corrections.ts';
import { AMBIGUOUS_LINES, type Input } from './generated.ts';
import { isKept } from './kept.ts';

const ENTRIES = [...(await fixtureLines()), ...AMBIGUOUS_LINES].map(
  (line) => [line, entryOf(line, 0)] as const,
);
const WHOLE_IN_RELEASE = ['service', 'namespace', 'cluster'];

function nameTermsOf(query: string): Term[] {
  try {
    const { syntax } = queryOf(query);
    const terms = [...wantedTermsOf(syntax), ...wantedTermsOf(syntax, true)];
    return terms.filter((term) => isOnName(term) && !WHOLE_IN_RELEASE.includes(term.field));
  } catch {
    return [];
  }
}

/** The lines with a name for which a term gives another result than it would for a pod. */
function partlyMatchedBy(input: Input) {
  const terms = 'query' in input ? nameTermsOf(input.query) : [];
  const matches = terms.map((term) => {
    const [part, whole] = ['pod', term.field].map((field) => valueTestOf({ ...term, field }).test);
    return (entry) => readerOf(term.field)(entry).some((value) => part(value) !== whole(value));
  });
  return new Map(ENTRIES.filter(([, entry]) => matches.some((one) => one(entry))));
}

export const WHOLE_NAMES: Correction = {
  note: '`workload:cart` no longer counts `cart-worker`',
  reason:
    'cart-worker is another workload than cart, so its errors were counted, and its lines erased, as those of cart.',
  example: { query: 'workload:batch' },
  isWrong: (input, { rows }) =>
    'query' in input &&
    [...partlyMatchedBy(input)].some(
      ([line, entry]) => rows.includes(line) !== queryOf(input.query).matches(entry),
    ),
  keepsTheRest(input, before, now) {
    const disputed = partlyMatchedBy(input);
    const [former, present] = [before, now].map((answer) => ({
      ...answer,
      rows: answer.rows.filter((row) => !disputed.has(row as string)),
    }));
    return isKept(former, present);
  },
};
