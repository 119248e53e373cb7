// The corrections to what a search covers. See corrections.ts.
import { readerOf } from '../../src/search/fields/entry.ts';
import { entryOf } from '../../src/search/fields/parse.ts';
import { queryOf } from '../../src/search/filter/query.ts';
import { valueTestOf } from '../../src/search/filter/values.ts';
import { type Term, wantedTermsOf } from '../../src/search/query/syntax.ts';
import { fixtureLines } from '../support/fixture-lines.ts';
import type { Correction } from './corrections.ts';
import { AMBIGUOUS_LINES, type Input } from './generated.ts';
import { isKept } from './kept.ts';

const ENTRIES = [...(await fixtureLines()), ...AMBIGUOUS_LINES].map(
  (line) => [line, entryOf(line, 0)] as const,
);

function nameTermsOf(query: string): Term[] {
  try {
    const { syntax } = queryOf(query);
    const terms = [...wantedTermsOf(syntax), ...wantedTermsOf(syntax, true)];
    return terms.filter(({ field }) => field === 'namespace' || field === 'cluster');
  } catch {
    return [];
  }
}

/** The lines of which a term matches a part of the name, as it would for a pod, but not the whole name, as it must for a service. */
function partlyMatchedBy(input: Input) {
  const terms = 'query' in input ? nameTermsOf(input.query) : [];
  const matches = terms.map((term) => {
    const [part, whole] = ['pod', 'service'].map((field) => valueTestOf({ ...term, field }).test);
    return (entry) => readerOf(term.field)(entry).some((value) => part(value) !== whole(value));
  });
  return new Map(ENTRIES.filter(([, entry]) => matches.some((one) => one(entry))));
}

export const SCOPE_CORRECTIONS: readonly Correction[] = [
  {
    note: '`namespace` and `cluster` match the whole name',
    reason: 'shop-staging is another namespace than shop, so its errors were counted as those of production.',
    example: { query: 'cluster:pg' },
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
  },
  {
    note: '`dlog search` prints all matches into a pipe',
    reason: 'A program got the newest 100 matches, and with --json no sign that there were more.',
    example: { args: ['search', '--json', '--topic', 'pods*'] },
    isWrong: (input, { rows, isCut }) =>
      'args' in input && input.args[0] === 'search' && (isCut || rows.length === 100),
    keepsTheRest: (_, { outcome, rows }, now) =>
      isKept({ outcome, rows }, { ...now, rows: now.rows.slice(0, rows.length) }),
  },
];
