// A query, ready to be run: on a parsed record, and on what the index knows of a block.
import { LEVELS } from '../../contract/search.ts';
import { isField } from '../blocks/block.ts';
import type { Column } from '../columns/column.ts';
import type { Role } from '../columns/layout.ts';
import { type Entry, namesFor, readerOf } from '../fields/entry.ts';
import { mayBeTime } from '../fields/roles.ts';
import { fold, type Word } from '../words.ts';
import { allLeaves, fragmentsOf, NO_CLUE } from './clues.ts';
import { allOf, anyOf, MAYBE, type Outlook } from './outlook.ts';
import { limited } from './pace.ts';
import { pastedOf } from './pasted.ts';
import { hasWords, type Probe, type Sifting, siftColumns, siftLines, siftPresent, siftRare } from './sift.ts';
import { invalidQuery, parseQuery, type Syntax, type Term } from './syntax.ts';
import { INSTRUCTIONS_MAX, type ValueTest, valueTestOf } from './values.ts';
import { both, either, joined, NO, opposite, UNSURE, type Verdicts, YES } from './verdicts.ts';

export interface Query {
  /** Call it within `paced`, unless the record is small. */
  matches(entry: Entry): boolean;
  /** What the bytes of a record tell. */
  readonly outlook: Outlook;
  /** What the index tells. Throws DamagedBlock. */
  sift(sifting: Sifting): Verdicts;
}

interface Part extends Query {
  /** Every match has them. An AND looks for the words of all its operands before it reads any column. */
  readonly words: readonly Word[];
}

interface WholeQuery extends Query {
  /** How the text was read: as a query, as a pasted message, or as both. */
  readonly syntax: Syntax;
}

/** A text that nearly matches everywhere is compared at each character of a value, though far faster than an instruction runs. */
const TEXT_CHARS_PER_STEP = 4;

/** Throws LoggerError: invalid-query (extra: position). */
export function queryOf(text: string): WholeQuery {
  try {
    const [syntax, pasted] = [parseQuery(text), pastedOf(text, true)];
    return compileAll(pasted === null ? syntax : { kind: 'or', operands: [syntax, pasted] }, text);
  } catch (refusal) {
    try {
      const pasted = pastedOf(text, false);
      if (pasted !== null) return compileAll(pasted, text);
    } catch {
      // The first refusal has the right position.
    }
    throw refusal;
  }
}

/** Throws LoggerError: invalid-query. */
export function compileAll(syntax: Syntax, text: string): WholeQuery {
  const spent = { instructions: 0 };
  const { matches, outlook, sift } = compile(syntax, spent);
  const cost = spent.instructions + text.length / TEXT_CHARS_PER_STEP;
  return { matches: limited(matches, cost), outlook, sift, syntax };
}

function compile(syntax: Syntax, spent: { instructions: number }): Part {
  switch (syntax.kind) {
    case 'and':
    case 'or': {
      const operands = syntax.operands.map((operand) => compile(operand, spent));
      const isAll = syntax.kind === 'and';
      const quantifier = isAll ? 'every' : 'some';
      const words = isAll ? operands.flatMap((operand) => operand.words) : [];
      return {
        matches: (entry) => operands[quantifier]((operand) => operand.matches(entry)),
        outlook: (isAll ? allOf : anyOf)(operands.map(({ outlook }) => outlook)),
        sift: (sifting) =>
          hasWords(sifting.block, words) ? joined(isAll, operands, ({ sift }) => sift(sifting)) : NO,
        words,
      };
    }
    case 'not': {
      const { matches, outlook, sift } = compile(syntax.operand, spent);
      return {
        matches: (entry) => !matches(entry),
        outlook: typeof outlook === 'boolean' ? !outlook : MAYBE,
        sift: (sifting) => opposite(sift(sifting)),
        words: [],
      };
    }
    case 'check': {
      const { outlook, sift, words } = compile(syntax.like, { instructions: 0 });
      spent.instructions += syntax.cost;
      return {
        matches: syntax.matches,
        outlook: allOf([outlook, MAYBE]),
        sift: (sifting) => both(sift(sifting), UNSURE),
        words,
      };
    }
    default: {
      const value = valueTestOf(syntax);
      spent.instructions += value.cost;
      if (spent.instructions > INSTRUCTIONS_MAX)
        throw invalidQuery(syntax.position, 'the expressions and wildcards are too large');
      if (syntax.kind === 'test' && syntax.names !== undefined) return inFields(syntax.names, value);
      return syntax.field === null ? inAnyField(syntax, value) : inField(syntax.field, syntax, value);
    }
  }
}

const isStar = (term: Term): boolean => term.kind === 'wildcard' && term.parts.join('') === '*';

const probeOf = (value: ValueTest): Probe => ({
  ...value,
  clue: value.words.length > 0 ? allLeaves(value.words) : fragmentsOf(value.needles),
});

function inAnyField(term: Term, value: ValueTest): Part {
  if (isStar(term)) return { matches: () => true, outlook: true, sift: () => YES, words: [] };
  // The word error also finds pino's level 50.
  const named = LEVELS.find((level) => term.kind === 'text' && level === fold(term.text));
  const { words, lines } = value;
  const probe = probeOf(value);
  const ofLevel = { clue: NO_CLUE, test: (level: string) => level === named, cost: 0 };
  const siftValues = (sifting: Sifting): Verdicts => {
    // It stands for a filter on the whole line, which no single value decides.
    if (term.kind === 'test') return siftLines(sifting, probe.clue, 'all');
    const columns = sifting.block.columns.filter(({ layout }) => SEARCHED_ROLES.includes(layout.role));
    const verdicts = siftColumns(sifting, columns, probe, false);
    return lines === undefined || verdicts === YES
      ? verdicts
      : either(verdicts, siftLines(sifting, probe.clue, lines));
  };
  return {
    matches: ({ level, values, timeField, textLines, jsonLines }) =>
      level === named ||
      values.some((one, field) => field !== timeField && value.test(one)) ||
      (lines !== undefined && textLines.some(value.test)) ||
      (lines === 'all' && jsonLines.some(value.test)),
    outlook: named === undefined ? value.needles : MAYBE,
    sift(sifting) {
      const { block } = sifting;
      // The index has the names of levels as words too.
      const verdicts = siftRare(block, words) ?? siftValues(sifting);
      if (named === undefined || !hasWords(block, words)) return verdicts;
      return either(verdicts, siftColumns(sifting, block.columnsOf('level'), ofLevel, true));
    },
    words,
  };
}

const SEARCHED_ROLES: readonly Role[] = ['field', 'message', 'rest'];

function inField(field: string, term: Term, value: ValueTest): Part {
  const read = readerOf(field);
  const matches = (entry: Entry): boolean => read(entry).some(value.test);
  if (isStar(term) && field !== 'level' && field !== 'service') {
    const parents = namesFor(field).map((name) => `${name}.`);
    const isChild = (name: string): boolean => parents.some((one) => name.startsWith(one));
    const mayBeChild = ({ layout }: Column): boolean =>
      layout.role === 'rest' || (isField(layout) && isChild(layout.name));
    return {
      matches: (entry) => matches(entry) || entry.names.some(isChild),
      outlook: MAYBE,
      sift: (sifting) =>
        siftPresent(sifting, [
          ...sifting.block.columnsOf(field),
          ...sifting.block.columns.filter(mayBeChild),
        ]),
      words: [],
    };
  }
  const words = namesFor(field).some(mayBeTime) ? [] : value.words;
  const probe = probeOf(value);
  return {
    matches,
    outlook: field === 'level' ? MAYBE : value.needles,
    sift: (sifting) =>
      siftRare(sifting.block, words) ?? siftColumns(sifting, sifting.block.columnsOf(field), probe, true),
    words,
  };
}

/** If `value` has words, it must match no line's time: the index lacks the words of those. */
function inFields(isNamed: (name: string) => boolean, value: ValueTest): Part {
  const { words, test, needles } = value;
  const probe = probeOf(value);
  const mayBeNamed = ({ layout }: Column): boolean =>
    layout.role === 'rest' || (isField(layout) && isNamed(layout.name));
  return {
    matches: ({ names, values }) => names.some((name, at) => isNamed(name) && test(values[at] as string)),
    outlook: needles,
    sift: (sifting) =>
      siftRare(sifting.block, words) ??
      siftColumns(sifting, sifting.block.columns.filter(mayBeNamed), probe, true),
    words,
  };
}
