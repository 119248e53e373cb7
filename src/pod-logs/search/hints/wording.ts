// Hints about a query that means something else than it seems to: a part of a word, pasted text, one level alone, or the syntax of another tool.
import type { FieldTerm } from '../aggregate/named-fields.ts';
import { queryOf } from '../filter/query.ts';
import type { Period } from '../protocol/types.ts';
import { isCamelCase, namesException, wantedWordsOf, withWildcards } from '../query/longer-words.ts';
import { quotedQueryOf } from '../query/pasted.ts';
import { parseQuery, type Syntax, type Term, wantedTermsOf } from '../query/syntax.ts';
import { type Diagnosis, isValid } from './diagnosis.ts';
import { type Steps, WILDCARD_LIMITS } from './probes.ts';

const ERROR_ALONE = /(?<![\w.])level ?[:=] ?(?:(?:error|"error")(?![^\s)])|(\([^()]*\berror\b))/gi;

/** How other tools write a range, alternatives or a wildcard, and the same here. */
const SPELLINGS: readonly (readonly [RegExp, (...parts: string[]) => string])[] = [
  [/^(\d+)(?:\.\.|-)(\d+)$/, (_, low, high) => `[${low} TO ${high}]`],
  [/^[\w.-]+(?:[,|][\w.-]+)+$/, (all) => `(${all.split(/[,|]/).join(' OR ')})`],
  [/^(?=.*%)%?[\w./-]*[a-z][\w./-]*%?$/i, (all) => all.replaceAll('%', '*')],
];

/** Looks for a line that has the query's words only inside longer ones. Beside matches, only names of exceptions count. */
export async function* explainWords(diagnosis: Diagnosis, period: Period, isEmpty: boolean): Steps<void> {
  const { syntax } = diagnosis;
  const words = wantedWordsOf(diagnosis.text, syntax).filter(({ text }) => isEmpty || namesException(text));
  const query = withWildcards(diagnosis.text, words);
  if (words.length === 0 || !isValid(query)) return;
  const missed: Syntax = { kind: 'not', operand: syntax };
  const operands = [queryOf(query).syntax, missed];
  const found = yield* diagnosis.probes.find({ kind: 'and', operands }, period, WILDCARD_LIMITS);
  // In a long log, the small search seldom reaches a rare line.
  const isPossible = found === 'none so far' && isEmpty && words.some(({ text }) => isCamelCase(text));
  if (found !== 'some' && !isPossible) return;
  const names = words.map(({ text }) => text).join(' or ');
  const lines = isPossible ? 'Lines may have' : isEmpty ? 'Some lines have' : 'Further lines have';
  const detail = `Only whole words match. ${lines} ${names} inside a longer word.`;
  diagnosis.add({ code: 'longer-word', detail, query });
}

/** `deleted namespace:shop` is only read as a query. This looks for a line that has it as text. */
export async function* explainText(diagnosis: Diagnosis, period: Period): Steps<void> {
  const query = quotedQueryOf(diagnosis.text);
  if (query === null || !isValid(query)) return;
  const missed: Syntax = { kind: 'not', operand: diagnosis.syntax };
  const detail =
    'This was read as query syntax, but some lines contain it as text. Put it in quotes to find them.';
  if (
    (yield* diagnosis.probes.find({ kind: 'and', operands: [queryOf(query).syntax, missed] }, period)) ===
    'some'
  )
    diagnosis.add({ code: 'literal-text', detail, query });
}

/** `level:error` is that level alone. This looks for a line that only `level:>=error` would find. */
export async function* explainFatal(diagnosis: Diagnosis, period: Period): Steps<void> {
  const query = diagnosis.text.replace(ERROR_ALONE, (all, list) =>
    list ? `${all} OR fatal` : 'level:>=error',
  );
  const { syntax } = diagnosis;
  if (query === diagnosis.text || !wantedTermsOf(syntax).some(({ field }) => field === 'level')) return;
  const missed: Syntax = { kind: 'not', operand: syntax };
  const operands = [parseQuery('level:fatal'), queryOf(query).syntax, missed];
  const detail = 'There are also fatal lines, which level:error leaves out.';
  if ((yield* diagnosis.probes.find({ kind: 'and', operands }, period)) === 'some')
    diagnosis.add({ code: 'higher-level', detail, query });
}

export async function* explainValue(diagnosis: Diagnosis, term: FieldTerm, value: string): Steps<void> {
  const isClass = /^[1-5]xx$/i.test(value);
  const [pattern, spell] = SPELLINGS.find(([one]) => one.test(value)) ?? [];
  const better = isClass ? `[${value[0]}00 TO ${value[0]}99]` : spell?.(...(pattern?.exec(value) ?? []));
  if (better === undefined) return;
  // Some programs do write 2xx.
  const literal: Term = isClass ? { ...term, kind: 'wildcard', isWhole: true, parts: ['', '?', 'xx'] } : term;
  if ((yield* diagnosis.probes.find(literal)) === 'some') return;
  const corrected = `${term.field.replace(/[^\w.@]/g, '\\$&')}:${better}`;
  if (!isClass && (yield* diagnosis.probes.find(parseQuery(corrected))) !== 'some') return;
  const written = new RegExp(
    String.raw`${RegExp.escape(term.field)}\s*(?::=?|==?)\s*${RegExp.escape(value)}`,
  );
  diagnosis.add({
    code: 'foreign-syntax',
    detail: `${value} is searched as literal text. Write ${corrected}.`,
    query: diagnosis.text.replace(written, () => corrected),
  });
}
