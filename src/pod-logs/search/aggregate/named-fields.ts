// The fields that a query names, and how its result depends on each.
import { CAUSE_FIELD } from '../filter/causes.ts';
import { PATTERN_FIELD } from '../filter/patterns.ts';
import { parseQuery, type Syntax, type Term, wantedTermsOf } from '../query/syntax.ts';

export type FieldTerm = Term & { readonly field: string };

export interface Mention {
  readonly term: FieldTerm;
  /** Each match of the query has the field. */
  readonly isRequired: boolean;
  /** It is one of several conditions that are negated together, as in `NOT (a:1 AND b:2)`. */
  readonly isInExclusion: boolean;
  /** The term decides about a line only if the line meets all of these. */
  readonly conditions: readonly Syntax[];
}

/** Every line has these. */
const UNIVERSAL_FIELDS = ['message', PATTERN_FIELD, CAUSE_FIELD];

/** The query without its reading as pasted text. Null if it has only that reading. */
export function writtenSyntaxOf(text: string): Syntax | null {
  try {
    return parseQuery(text);
  } catch {
    return null;
  }
}

/** `user=bob` is searched as a text or a field. For such a pair, this gives the term of the field. */
function withoutPairText(syntax: Syntax): Syntax {
  const [text, term, other] = syntax.kind === 'or' ? syntax.operands : [];
  if (text?.kind !== 'text' || text.field !== null || term === undefined || other !== undefined)
    return syntax;
  const field = 'field' in term ? term.field : null;
  return field !== null && text.text.includes(field) && /[=:]/.test(text.text) ? term : syntax;
}

export function mentionsOf(
  given: Syntax,
  place: Omit<Mention, 'term'> = { isRequired: true, isInExclusion: false, conditions: [] },
): Mention[] {
  const syntax = withoutPairText(given);
  if (syntax.kind === 'check') return [];
  if (syntax.kind === 'not') {
    const isInExclusion = place.isInExclusion || syntax.operand.kind === 'and';
    return mentionsOf(syntax.operand, { ...place, isRequired: false, isInExclusion });
  }
  if (!('operands' in syntax)) return syntax.field === null ? [] : [{ ...place, term: syntax as FieldTerm }];
  return syntax.operands.flatMap((operand) => {
    const operands = syntax.operands.filter((one) => one !== operand);
    const others: Syntax =
      syntax.kind === 'and' ? { kind: 'and', operands } : { kind: 'not', operand: { kind: 'or', operands } };
    const isRequired = place.isRequired && syntax.kind === 'and';
    return mentionsOf(operand, { ...place, isRequired, conditions: [...place.conditions, others] });
  });
}

/**
 * Selects the lines that have the fields which a query asks about, or is null if it applies to every line. `termOf` selects the lines with
 * one field, or is null for all. A word needs no field, and neither does `error:*`, which asks whether there is one.
 */
export function applicabilityOf(given: Syntax, termOf: (field: string) => Term | null): Syntax | null {
  const syntax = withoutPairText(given);
  if (syntax.kind === 'check') return null;
  if (syntax.kind === 'not') return applicabilityOf(syntax.operand, termOf);
  if (!('operands' in syntax)) {
    const isStar = syntax.kind === 'wildcard' && syntax.parts.join('') === '*';
    return syntax.field === null || isStar || UNIVERSAL_FIELDS.includes(syntax.field)
      ? null
      : termOf(syntax.field);
  }
  // `level:error -user:bob` also applies to lines without a user.
  const wanted = syntax.kind === 'and' ? syntax.operands.filter((one) => wantedTermsOf(one).length > 0) : [];
  const all = (wanted.length > 0 ? wanted : syntax.operands).map((one) => applicabilityOf(one, termOf));
  const operands = all.filter((one) => one !== null);
  if (operands.length === 0 || (wanted.length === 0 && operands.length < all.length)) return null;
  return { kind: wanted.length > 0 ? 'and' : 'or', operands };
}
