// Gives each stream of a summary the verdict that holds for all its rows. Terms on the source and the level decide; others are unsure.
import { remembered } from '../../../common/lib/bounded-cache.ts';
import { copiesOf, isSourceField } from '../fields/source.ts';
import { joined, type MatchMask, NO, opposite, UNSURE, YES } from '../filter/match-mask.ts';
import { UNLIMITED_STEPS_MAX } from '../filter/pace.ts';
import { type ValueTest, valueTestOf } from '../filter/values.ts';
import type { Syntax, Term } from '../query/syntax.ts';
import { type Coded, maskOf } from './coded.ts';
import type { Summary } from './summary.ts';

export interface StreamFilter {
  /** Throws DamagedBlock. */
  readonly filter: (summary: Summary) => MatchMask;
  /** It has a term on the source or the level, so a summary may rule out its block. */
  readonly selects: boolean;
  /** It has no term that only rows can answer. */
  readonly mayDecide: boolean;
}

const UNDECIDED: StreamFilter = { filter: () => UNSURE, selects: false, mayDecide: false };
const REMEMBERED_CHARS_MAX = 32 * 1024;

/** Most blocks have the same pods, so the verdicts of an expression are remembered. Its work on one block is bounded. */
function codedFilterOf({ test, cost }: Pick<ValueTest, 'test' | 'cost'>): (coded: Coded) => MatchMask {
  const remembered = new Map<string, number>();
  let [chars, steps] = [0, 0];
  const verdictOf = (value: Coded['values'][number]): number => {
    if (typeof value !== 'string') return NO;
    const known = cost > 0 ? remembered.get(value) : undefined;
    if (known !== undefined) return known;
    steps += value.length * cost;
    if (steps > UNLIMITED_STEPS_MAX) return UNSURE;
    const verdict = test(value) ? YES : NO;
    chars += value.length;
    if (cost > 0 && chars < REMEMBERED_CHARS_MAX) remembered.set(copiesOf([value])[0] as string, verdict);
    return verdict;
  };
  return ({ codes, values }) => {
    steps = 0;
    const verdicts = values.map(verdictOf);
    return codes === null ? NO : maskOf(codes, verdicts);
  };
}

function termFilterOf(term: Term): StreamFilter {
  const { field } = term;
  if (term.kind === 'test' && term.names !== undefined) {
    const { names } = term;
    return { ...UNDECIDED, filter: (summary) => (summary.mayHaveField(names) ? UNSURE : NO) };
  }
  // After a name, a star also matches the fields within that one.
  if (term.kind === 'wildcard' && term.parts.join('') === '*')
    return field === null ? { filter: () => YES, selects: false, mayDecide: true } : UNDECIDED;
  const selects = field === 'level' || (field !== null && isSourceField(field));
  if (field === null || !(selects || term.kind === 'test')) return UNDECIDED;
  const filterCoded = codedFilterOf(term.kind === 'test' ? term : valueTestOf(term));
  const filter = (summary: Summary): MatchMask => {
    const coded = summary.coded(field);
    return coded === null ? UNSURE : filterCoded(coded);
  };
  return { filter, selects, mayDecide: true };
}

function compile(syntax: Syntax): StreamFilter {
  if ('operands' in syntax) {
    const operands = syntax.operands.map((operand) => compiled(operand));
    return {
      filter: (summary) => joined(syntax.kind === 'and', operands, ({ filter }) => filter(summary)),
      selects: operands.some(({ selects }) => selects),
      mayDecide: operands.every(({ mayDecide }) => mayDecide),
    };
  }
  if (syntax.kind === 'check') return UNDECIDED;
  if (syntax.kind !== 'not') return termFilterOf(syntax);
  const operand = compile(syntax.operand);
  return { ...operand, filter: (summary) => opposite(operand.filter(summary)) };
}

/** The scans of the trouble list share parts of their queries. */
const compiled: (syntax: Syntax) => StreamFilter = remembered(compile);

/** The query must be valid. */
export const streamFilterOf = (syntax: Syntax | undefined): StreamFilter =>
  syntax === undefined ? UNDECIDED : compiled(syntax);
