// Applies a prefilter to the records of one batch, without parsing them. A record passes a needle or an expression by its line, its
// labels or its headers. Most neighbours have the same labels, so each test keeps its last verdict on them.
import type { LineLabels } from '../../../common/batch/index.ts';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import type { Expression } from '../../../common/regexp/expression.ts';
import type { Fields } from '../fields/json.ts';
import { originOf } from '../fields/origin.ts';
import { mayBeInStored, SEARCHED_BYTES_MAX } from './page.ts';
import { type ExpressionFilter, leadingNeedleOf, type Needle, type Prefilter } from './prefilter.ts';
import type { Sieve, Table } from './table.ts';

/** Lines with a trace id each have their own labels. */
const LABELS_MAX = 1024;
/** Labels with this have an origin. */
const POD_NAME = /"k8s\.pod\.name":"\w/;
/** A terminal's colours are removed from a line, and `\u` may stand for any character. */
const HIDING = [Buffer.from('\u001b'), Buffer.from('\\u')];

/** Whether labels may have a needle or a match. */
interface LabelTest {
  /** `text` has a character for each of their bytes. */
  inBytes(labels: LineLabels, text: string): boolean;
  inValues(fields: Fields): boolean;
}

const needleTestOf = remembered((needle: Needle): LabelTest => {
  // A literal, so V8 never backtracks far.
  const pattern = new RegExp(RegExp.escape(needle.text), 'i');
  return {
    inBytes: (_, text) => text.includes('\\') || pattern.test(text),
    inValues: remembered(({ values }: Fields) => pattern.test(values.join('\n'))),
  };
});

const mayBeIn = (expression: Expression, bytes: Buffer): boolean =>
  HIDING.some((one) => bytes.includes(one)) ||
  expression.automaton('words').testBytes(bytes, 0, bytes.length) !== false;

const mayBeInValues = (expression: Expression, { values }: Fields): boolean =>
  mayBeIn(expression, Buffer.from(values.join('\n')));

const expressionTestOf = remembered(
  (expression: Expression): LabelTest => ({
    inBytes: ({ resource, fields }) => mayBeIn(expression, resource) || mayBeIn(expression, fields),
    inValues: remembered((fields: Fields) => mayBeInValues(expression, fields)),
  }),
);

function mayBeInLabels(labels: LineLabels, test: LabelTest): boolean {
  // To parse labels takes as long as to scan a hundred lines, and a week has more pods than the cache of origins holds.
  const text = labels.resource.toString('latin1') + labels.fields.toString('latin1');
  if (POD_NAME.test(text) && !test.inBytes(labels, text)) return false;
  const origin = originOf(labels);
  return origin === null || test.inValues(origin);
}

function labelSieveOf(table: Table, test: LabelTest): Sieve {
  const verdicts = new Map<LineLabels, boolean>();
  let last: LineLabels | null = null;
  let verdict = false;
  return (recordIndex) => {
    const labels = table.labelsAt(recordIndex);
    if (labels === null) return false;
    if (labels === last) return verdict;
    const known = verdicts.get(labels);
    last = labels;
    verdict = known ?? mayBeInLabels(labels, test);
    if (known === undefined && verdicts.size < LABELS_MAX) verdicts.set(labels, verdict);
    return verdict;
  };
}

function needleSieveOf(table: Table, needle: Needle, cutsWords: boolean): Sieve {
  const inLabels = labelSieveOf(table, needleTestOf(needle));
  const inPage = table.pageSieveOf?.((stored) => mayBeInStored(stored, needle));
  return (recordIndex) => {
    if (inLabels(recordIndex)) return true;
    if (inPage?.(recordIndex) === false) return false;
    return table.pageAt(recordIndex).mayHave(table.cellAt(recordIndex), needle, cutsWords);
  };
}

function expressionSieveOf(table: Table, filter: ExpressionFilter, cutsWords: boolean): Sieve {
  const { expression, needles } = filter;
  const leading = sieveOf(table, leadingNeedleOf(filter) ?? true, cutsWords);
  const inLabels = labelSieveOf(table, expressionTestOf(expression));
  const byNeedles = sieveOf(table, needles, cutsWords);
  const mode = cutsWords ? 'anywhere' : 'words';
  return (recordIndex) => {
    if (!leading(recordIndex)) return false;
    if (inLabels(recordIndex)) return byNeedles(recordIndex);
    const from = table.valueFrom(recordIndex);
    const to = table.valueTo(recordIndex);
    // A word may end where the searched part does.
    if (to - from > SEARCHED_BYTES_MAX) return true;
    const page = table.pageAt(recordIndex);
    const cell = table.cellAt(recordIndex);
    if (HIDING.some((one) => page.contains(cell, one))) return byNeedles(recordIndex);
    const verdict = expression.automaton(mode).testBytes(page.bytes, from, to);
    if (verdict !== false) return verdict ?? byNeedles(recordIndex);
    const headers = table.labelsAt(recordIndex) === null ? table.headersAt(recordIndex) : null;
    return headers !== null && mayBeInValues(expression, headers);
  };
}

/** `cutsWords` is for a topic with a pattern, which may cut a value out of a word, such as 12 out of 12ms. */
export function sieveOf(table: Table, prefilter: Prefilter, cutsWords: boolean): Sieve {
  if (typeof prefilter === 'boolean') return () => prefilter;
  if (prefilter.kind === 'needle') return needleSieveOf(table, prefilter, cutsWords);
  if (prefilter.kind === 'expression') return expressionSieveOf(table, prefilter, cutsWords);
  const parts = prefilter.parts.map((part) => sieveOf(table, part, cutsWords));
  const decisive = prefilter.kind === 'any';
  return (recordIndex) => {
    for (const part of parts) if (part(recordIndex) === decisive) return decisive;
    return !decisive;
  };
}
