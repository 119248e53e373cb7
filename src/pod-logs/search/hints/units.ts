// Hints about a range whose unit differs from that of the values.
import { notComparedHint } from '../aggregate/measure.ts';
import type { FieldTerm } from '../aggregate/named-fields.ts';
import type { OpenBlock } from '../blocks/block.ts';
import { dropSure, YES } from '../filter/match-mask.ts';
import type { RangeTerm } from '../filter/other-units.ts';
import type { Period } from '../protocol/types.ts';
import { quantityOf } from '../query/quantities.ts';
import { rangesInFormats, scaleOf } from '../query/ranges.ts';
import type { Syntax, Term } from '../query/syntax.ts';
import { type Diagnosis, replaced } from './diagnosis.ts';
import { BUDGETS, type Steps, WILDCARD_LIMITS } from './probes.ts';

const ZERO = { value: '0', isIncluded: true };

/** Selects the values that can be compared with a bound of this range. */
function comparableWith(term: RangeTerm, bound: string): Syntax {
  const end = { value: bound, isIncluded: true };
  const operands = [
    { ...term, low: end, high: null },
    { ...term, low: null, high: end },
  ];
  return { kind: 'or', operands };
}

const boundsOf = ({ low, high }: RangeTerm): string[] => [low, high].flatMap((one) => one?.value ?? []);

/** The bound that decides the unit of a range. */
const leadingOf = (bounds: readonly string[]): string =>
  bounds.find((one) => quantityOf(one)?.kind !== 'number') ?? bounds[0] ?? '';

export async function* explainRange(
  diagnosis: Diagnosis,
  term: Extract<FieldTerm, { kind: 'range' }>,
): Steps<void> {
  const { field } = term;
  const bounds = boundsOf(term);
  const bound = leadingOf(bounds);
  const kind = quantityOf(bound)?.kind;
  if (kind === undefined) return;
  // A plain 0 counts as a duration, which says nothing about the other values.
  const zero: Term = { kind: 'range', field, position: 0, low: ZERO, high: ZERO };
  const operands: Syntax[] = [comparableWith(term, bound), { kind: 'not', operand: zero }];
  if ((yield* diagnosis.probes.find({ kind: 'and', operands })) === 'some') return;
  const sample = yield* diagnosis.probes.newestValueOf(field);
  const own = sample === undefined ? undefined : (quantityOf(sample)?.kind ?? 'text');
  if (own === undefined || own === kind || Number(sample) === 0) return;
  const unit = /^[\d.]+ ?([a-zµμ]+)$/i.exec(sample ?? '')?.[1];
  const better = (one: string): string | null =>
    own === 'number' ? one.replace(/[^\d.]+$/, '') : kind === 'number' && unit ? one + unit : null;
  const advice =
    own === 'number'
      ? 'Their unit is not known: give a plain number in that unit.'
      : own === 'text'
        ? 'They are text.'
        : `Give a ${own} with its unit.`;
  const query = bounds.reduce((text, one) => replaced(text, term, one, better(one) ?? one), diagnosis.text);
  diagnosis.add({
    code: 'incomparable-unit',
    detail: `${bound} cannot be compared with the values of ${field}, such as ${JSON.stringify(sample)}. ${advice}`,
    query,
  });
}

/** Counts the lines of the period about which a range would have decided, if their values had its unit. */
export async function* countNotCompared(
  diagnosis: Diagnosis,
  term: FieldTerm & RangeTerm,
  conditions: readonly Syntax[],
  period: Period,
): Steps<void> {
  const { field, position } = term;
  const bounds = boundsOf(term);
  const [bound, scale] = [leadingOf(bounds), scaleOf(bounds, field)];
  if (scale === null || quantityOf(bound) === null) return;
  const test = (value: string): boolean => scale(value) === null && quantityOf(value) !== null;
  const operands: Syntax[] = [
    { kind: 'test', field, position, test, like: null, cost: 0 },
    { kind: 'not', operand: comparableWith(term, bound) },
    ...conditions,
  ];
  const omitted: Syntax = { kind: 'and', operands };
  // Where a format gives plain numbers their unit, correct queries get here too, and must not wait long.
  if (
    rangesInFormats(term).length > 0 &&
    (yield* diagnosis.probes.find(omitted, period, WILDCARD_LIMITS)) !== 'some'
  )
    return;
  let count = 0;
  const take = (): boolean => {
    count += 1;
    return true;
  };
  const takeRows = (_: OpenBlock, mask: Uint8Array): void => {
    for (let row = mask.indexOf(YES); row >= 0; row = mask.indexOf(YES, row + 1)) count += 1;
    dropSure(mask);
  };
  const isExact = yield* diagnosis.probes.walk(omitted, { take, takeRows }, () => false, {
    ...BUDGETS.proof,
    period,
  });
  if (count > 0) diagnosis.add(notComparedHint(field, count, bound, isExact));
}
