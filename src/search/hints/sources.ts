// Hints about the source of a line: a name that no source has, and a line's own field that the source hides.
import { copyOf } from '../aggregate/aggregator.ts';
import type { FieldTerm } from '../aggregate/named-fields.ts';
import { type Entry, readerOf } from '../fields/entry.ts';
import { EXTRACTED } from '../fields/source.ts';
import { nearestOf } from '../query/nearest.ts';
import type { Syntax, Term } from '../query/syntax.ts';
import { type Diagnosis, replaced, TERMS_MAX } from './diagnosis.ts';
import { BUDGETS, type Steps } from './probes.ts';

export const NAMED_SOURCES = ['namespace', 'workload', 'container'];

/** The same query on the line's own field. */
function replacedIn(syntax: Syntax, field: string): Syntax {
  if ('operands' in syntax)
    return { ...syntax, operands: syntax.operands.map((one) => replacedIn(one, field)) };
  return 'field' in syntax && syntax.field === field ? { ...syntax, field: field + EXTRACTED } : syntax;
}

/** The source wins over a line's own field of the same name. */
export async function* explainHidden(diagnosis: Diagnosis, terms: readonly FieldTerm[]): Steps<void> {
  const hidden = new Set<string>();
  for (const term of terms.slice(0, TERMS_MAX)) {
    const { field } = term;
    if (hidden.has(field) || (yield* diagnosis.probes.find({ ...term, field: field + EXTRACTED })) !== 'some')
      continue;
    // If sources have the value too, the line's field must make a difference to the whole query.
    const { syntax } = diagnosis;
    const isMeant =
      (yield* diagnosis.probes.find(term)) !== 'some' ||
      ((yield* diagnosis.probes.find(replacedIn(syntax, field))) === 'some' &&
        (yield* diagnosis.probes.find(syntax)) !== 'some');
    if (isMeant) hidden.add(field);
  }
  if (hidden.size === 0) return;
  const names = [...hidden].map(RegExp.escape).join('|');
  const written = new RegExp(String.raw`(?<=^|[\s("+!-])(?:${names})(?="?\s*[:=<>!])`, 'g');
  diagnosis.add({
    code: 'hidden-field',
    detail: [...hidden]
      .map((field) => `${field} means the source of a line. The line's own field is ${field}${EXTRACTED}.`)
      .join(' '),
    query: diagnosis.text.replace(written, `$&${EXTRACTED}`),
  });
}

/** Searches for names that differ in one eighth, so it finds a quiet workload among loud ones. It sees only lines that the caller may read. */
export async function* explainSource(
  diagnosis: Diagnosis,
  term: Extract<FieldTerm, { kind: 'text' }>,
): Steps<void> {
  const { field, text, position } = term;
  if (!/^[a-z\d-]{3,63}$/i.test(text) || (yield* diagnosis.probes.find(term)) === 'some') return;
  const [name, step] = [text.toLowerCase(), Math.ceil(text.length / 8)];
  const slipAt = (at: number): string => `${name.slice(0, at)}.{0,${step + 2}}${name.slice(at + step + 1)}`;
  const slips = Array.from({ length: Math.ceil(name.length / step) }, (_, at) => slipAt(at * step));
  const near: Term = { kind: 'expression', field, position, source: `^(${slips.join('|')}|${name}.+)$` };
  const names = new Set<string>();
  const take = (entry: Entry): boolean => Boolean(names.add(copyOf(readerOf(field)(entry)[0] ?? '')));
  yield* diagnosis.probes.walk(near, { take }, () => nearestOf(text, names) !== null, BUDGETS.proof);
  const nearest = nearestOf(text, names);
  const detail = `No line of the ${field} ${text} was found. Did you mean ${nearest}?`;
  // A query that is also read as pasted text has the term twice.
  if (nearest === null || diagnosis.hints.some((one) => one.detail === detail)) return;
  diagnosis.add({ code: 'unknown-source', detail, query: replaced(diagnosis.text, term, text, nearest) });
}
