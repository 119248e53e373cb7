// Answers `| json`, `| logfmt` and `| pattern`, and the filters and `unwrap` on their labels, from the columns. A row stays unsure unless the
// index knows that its fields are exactly what the parser finds, or that its line is no JSON at all.
import { labelNameOf } from '../../../common/contract/loki.ts';
import { isField, type OpenBlock } from '../blocks/block.ts';
import type { Column } from '../blocks/column.ts';
import { MISSING, OVERFLOW } from '../blocks/layout.ts';
import { EXTRACTED } from '../fields/source.ts';
import type { BlockFilter } from '../filter/filter-block.ts';
import { both, either, joined, type MatchMask, NO, opposite, UNSURE, YES } from '../filter/match-mask.ts';
import { UNLIMITED_STEPS_MAX } from '../filter/pace.ts';
import { compileAll, type Query } from '../filter/query.ts';
import type { LabelFilter, Stage } from '../protocol/logql.ts';
import { type Coded, codedIn, codedOf, maskOf } from '../summaries/coded.ts';
import { ERROR, fieldsOfLabel, isRecognized, type Parsed } from './labels.ts';
import { capturedOf } from './pattern-columns.ts';
import { COMPARISONS, Compiler, isAboutErrors, mayFail } from './stages.ts';
import { NOTHING } from './terms.ts';
import { quantityIn } from './units.ts';

type Filter = Query['filterBlock'];
type Unwrap = Extract<Stage, { kind: 'unwrap' }>;
type Leaf = Exclude<LabelFilter, { operands: unknown }>;

/** Undefined unless the stage is a parser that the columns can answer. */
export function parsedBy(stage: Stage | undefined): Parsed | undefined {
  if (stage?.kind === 'pattern') return stage.parts.some(isAboutErrors) ? undefined : stage.parts;
  return (stage?.kind === 'json' || stage?.kind === 'logfmt') && stage.picks.length === 0
    ? stage.kind
    : undefined;
}

/** By row: see blocks/forms.ts. */
const formOf = (block: OpenBlock, rows?: Uint16Array): Coded =>
  codedIn(
    block.columns.filter(({ layout }) => layout.role === 'recognized' && layout.name === 'form'),
    rows,
  );

function filterCoded({ codes, values }: Coded, verdictOf: (value: string) => number): MatchMask {
  if (codes === null) return verdictOf('') as MatchMask;
  return maskOf(
    codes,
    values.map((value) => (value === undefined ? UNSURE : verdictOf(value ?? ''))),
  );
}

/** The value that the parser gives this label, unless the row has the label already. For some rows, or for all. Throws DamagedBlock. */
export function memberOf(block: OpenBlock, parser: Parsed, label: string, rows?: Uint16Array): Coded {
  if (typeof parser !== 'string') return capturedOf(block, parser, label, rows);
  const isMember = ({ layout }: Column): boolean =>
    isField(layout) && layout.envelope === 'none' && labelNameOf(layout.name) === label;
  // A source renames the members that have the name of one of its fields.
  const mayBeMember = ({ layout }: Column): boolean =>
    layout.role === 'rest' ||
    (isField(layout) &&
      layout.envelope !== 'all' &&
      [label, label + EXTRACTED].includes(labelNameOf(layout.name)));
  const candidates = block.columns.filter(mayBeMember);
  const member = codedIn(candidates.filter(isMember), rows);
  const codes = member.codes?.slice() ?? new Uint16Array(rows?.length ?? block.head.rows);
  for (const column of candidates.filter((one) => !isMember(one))) {
    const other = rows === undefined ? column.codes : column.codesAt(rows);
    for (let row = 0, { length } = codes; row < length; row += 1)
      if (other[row] !== MISSING) codes[row] = OVERFLOW;
  }
  const form = formOf(block, rows);
  // By form, the code of a row that the parser does not read as the index does.
  const others = form.values.map((one) =>
    one === parser ? null : one && parser === 'json' ? MISSING : OVERFLOW,
  );
  for (let row = 0, { length } = codes; row < length; row += 1)
    codes[row] = others[form.codes?.[row] ?? MISSING] ?? (codes[row] as number);
  // The index does not tell null, which gives no label, from "null".
  const entries = member.values.slice(OVERFLOW + 1).map((value) => (value === 'null' ? undefined : value));
  return { codes, values: [null, undefined, ...entries], isComplete: false };
}

/** A value that is no number passes a comparison with an error, which only its row can carry. */
function verdictMakerOf(leaf: Leaf | Unwrap): (filter: BlockFilter) => (value: string) => number {
  if (leaf.kind !== 'text')
    return () => (value) => {
      if (value === '') return NO;
      const number = quantityIn(value, leaf.kind === 'unwrap' ? leaf.unit : leaf.kind);
      if (number === null) return UNSURE;
      return leaf.kind === 'unwrap' || COMPARISONS[leaf.operator](number, leaf.value) ? YES : NO;
    };
  const compiler = new Compiler();
  const test = compiler.matcher(leaf);
  return ({ isOver }) =>
    (value) => {
      if (compiler.cost > 0 && (value.length * compiler.cost > UNLIMITED_STEPS_MAX || isOver()))
        return UNSURE;
      return test(value) ? YES : NO;
    };
}

/** UNSURE where `doubt` is not NO. */
function doubted(mask: MatchMask, doubt: () => MatchMask): MatchMask {
  const first = both(doubt(), UNSURE);
  return first === NO ? mask : both(either(mask, first), opposite(both(doubt(), UNSURE)));
}

function leafFilterOf(leaf: Leaf | Unwrap, parser: Parsed): Filter | null {
  const label = fieldsOfLabel(leaf.name);
  if (label === null || isRecognized(leaf.name)) return null;
  const exception = compileAll(label.exception ?? NOTHING, '');
  const verdictsFor = verdictMakerOf(leaf);
  return (filter) => {
    if (filter.isOver()) return UNSURE;
    const verdictOf = verdictsFor(filter);
    let mask = filterCoded(memberOf(filter.block, parser, leaf.name), verdictOf);
    for (const own of label.fields.toReversed().map((field) => codedOf(filter.block, field))) {
      const absent = filterCoded(own, (value) => (value === '' ? YES : NO));
      mask = either(
        both(mask, absent),
        filterCoded(own, (value) => (value === '' ? NO : verdictOf(value))),
      );
    }
    return doubted(mask, () => exception.filterBlock(filter));
  };
}

/** Null for `or` over a comparison, which may leave an error on a row that passes by the other operand. */
function labelFilterOf(given: LabelFilter | Unwrap, parser: Parsed): Filter | null {
  if (!('operands' in given)) return leafFilterOf(given, parser);
  const operands = given.operands.flatMap((operand) => labelFilterOf(operand, parser) ?? []);
  if (operands.length < given.operands.length || (given.kind === 'or' && mayFail(given))) return null;
  return (filter) => joined(given.kind === 'and', operands, (operand) => operand(filter));
}

/**
 * For a parser and the stages after it. YES means that a row passes without an error, and that `memberOf` gives its new labels.
 * Null if a stage needs the record.
 */
export function parserFilterOf([first, ...stages]: readonly Stage[]): Filter | null {
  const parser = parsedBy(first);
  if (parser === undefined) return null;
  const filters: Filter[] = [];
  /** The verdict of a line that is no JSON, for `| json`. UNSURE while it has its error. */
  let ofText = UNSURE;
  for (const stage of stages) {
    if (stage.kind === 'drop' && stage.labels.every(isAboutErrors)) {
      if (ofText === UNSURE && stage.labels.includes(ERROR)) ofText = YES;
    } else if (stage.kind !== 'filter' && stage.kind !== 'unwrap') return null;
    else if (stage.kind === 'filter' && skipsErrors(stage.filter)) ofText = ofText === UNSURE ? NO : ofText;
    else {
      const filter = labelFilterOf(stage.kind === 'filter' ? stage.filter : stage, parser);
      if (filter === null) return null;
      filters.push(filter);
    }
  }
  const byForm: Filter = ({ block }) => {
    // A pattern fails on no line.
    if (typeof parser !== 'string') return YES;
    // A member may have the name of the error.
    if (block.columns.some(({ layout }) => labelNameOf(layout.name) === ERROR)) return UNSURE;
    const rest = codedIn(block.columns.filter(({ layout }) => layout.role === 'rest'));
    const mask = filterCoded(formOf(block), (form) =>
      form === parser ? YES : form !== '' && parser === 'json' ? ofText : UNSURE,
    );
    return both(
      mask,
      filterCoded(rest, () => YES),
    );
  };
  return (filter) => joined(true, [...filters, byForm], (one) => one(filter));
}

const skipsErrors = (filter: LabelFilter): boolean =>
  filter.kind === 'text' && filter.name === ERROR && filter.operator === '=' && filter.value === '';
