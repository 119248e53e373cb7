// Hints about the source of a line: a name that no source has, a part of a name, and a line's own field that the source hides.
import { copyOf } from '../aggregate/aggregator.ts';
import type { FieldTerm } from '../aggregate/named-fields.ts';
import { type Entry, readerOf } from '../fields/entry.ts';
import { EXTRACTED } from '../fields/source.ts';
import { isNameField, isReferenceField } from '../filter/name-fields.ts';
import { valueTestOf } from '../filter/values.ts';
import { nearestOf } from '../query/nearest.ts';
import type { Syntax, Term } from '../query/syntax.ts';
import { type Diagnosis, replaced, TERMS_MAX } from './diagnosis.ts';
import { BUDGETS, type Steps } from './probes.ts';

/** The fields in which a misspelled name is looked for. */
const SPELLED_FIELDS = ['namespace', 'workload', 'container'];
/** A query can have such a name without quotes. */
const PLAIN_NAME = /^\w[\w./@-]*$/;
const NAME_CHARS_MAX = 253;

type NameTerm = Extract<FieldTerm, { kind: 'text' | 'wildcard' | 'expression' }>;

export const isOnName = (term: Term): term is NameTerm =>
  term.kind !== 'range' && term.kind !== 'test' && (isNameField(term.field) || isReferenceField(term.field));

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

/** A name that the term would match by its parts, as it does the name of a pod. */
async function* longerNameOf({ probes }: Diagnosis, term: NameTerm): Steps<string | null> {
  const { field, position } = term;
  const like = { ...term, field: 'pod' };
  const { test, cost } = valueTestOf(like);
  const read = readerOf(field);
  let name: string | null = null;
  const take = (entry: Entry): boolean => {
    name ??= copyOf((read(entry).find(test) ?? '').slice(0, NAME_CHARS_MAX));
    return false;
  };
  const inPart: Term = { kind: 'test', field, position, test, cost, like };
  yield* probes.walk(inPart, { take }, () => name !== null, BUDGETS.proof);
  return name;
}

/** Searches for names that differ in one eighth, so it finds a quiet workload among loud ones. */
async function* nearestNameOf({ probes }: Diagnosis, term: NameTerm, text: string): Steps<string | null> {
  const { field, position } = term;
  const [name, step] = [text.toLowerCase(), Math.ceil(text.length / 8)];
  const slipAt = (at: number): string => `${name.slice(0, at)}.{0,${step + 2}}${name.slice(at + step + 1)}`;
  const slips = Array.from({ length: Math.ceil(name.length / step) }, (_, at) => slipAt(at * step));
  const near: Term = { kind: 'expression', field, position, source: `^(${slips.join('|')}|${name}.+)$` };
  const names = new Set<string>();
  const take = (entry: Entry): boolean => Boolean(names.add(copyOf(readerOf(field)(entry)[0] ?? '')));
  yield* probes.walk(near, { take }, () => nearestOf(text, names) !== null, BUDGETS.proof);
  return nearestOf(text, names);
}

function writtenOf(term: NameTerm): string {
  if (term.kind === 'expression') return `/${term.source}/`;
  return term.kind === 'text' ? term.text : term.parts.join('');
}

/** For a term that matches no name: suggests one that contains it, or else a similar one. It sees only lines that the caller may read. */
export async function* explainName(diagnosis: Diagnosis, term: NameTerm): Steps<void> {
  const { field } = term;
  const text = writtenOf(term);
  // With `:=`, the user has asked for the whole name.
  const mayBePart = text !== '*' && (term.kind === 'expression' || !term.isWhole);
  const mayBeMisspelled = SPELLED_FIELDS.includes(field) && /^[a-z\d-]{3,63}$/i.test(text);
  if (!(mayBePart || mayBeMisspelled) || (yield* diagnosis.probes.find(term)) === 'some') return;
  const longer = mayBePart ? yield* longerNameOf(diagnosis, term) : null;
  const name = longer ?? (mayBeMisspelled ? yield* nearestNameOf(diagnosis, term, text) : null);
  if (name === null) return;
  const sentences = [`No line of the ${field} ${text} was found. Did you mean ${name}?`];
  if (longer !== null) sentences.push('Only whole names match.');
  if (longer !== null && PLAIN_NAME.test(text))
    sentences.push(`To find every name that contains ${text}, write ${field}:*${text}*.`);
  const detail = sentences.join(' ');
  // A query that is also read as pasted text has the term twice.
  if (diagnosis.hints.some((one) => one.detail === detail)) return;
  const query =
    longer === null || PLAIN_NAME.test(name) ? replaced(diagnosis.text, term, text, name) : undefined;
  diagnosis.add({ code: 'unknown-source', detail, query });
}
