// A query, ready to be run: on a parsed record, and on what the index knows of a block.
import { LEVELS, type Level } from '../../contract/search.ts';
import { type Entry, namesFor, readerOf } from '../fields/entry.ts';
import { mayBeTime } from '../fields/roles.ts';
import { fold } from '../words.ts';
import { allOf, anyOf, MAYBE, type Outlook } from './outlook.ts';
import { limited } from './pace.ts';
import { pastedOf } from './pasted.ts';
import { invalidQuery, parseQuery, type Syntax, type Term } from './syntax.ts';
import { INSTRUCTIONS_MAX, type ValueTest, valueTestOf } from './values.ts';

/** What some records of a block have in common. */
export interface Kind {
  readonly level: Level | null;
  readonly service: string | null;
}

export interface WordFilter {
  /** False if no record has a word with this hash. */
  mayHave(hash: number): boolean;
}

export interface Query {
  /** Call it within `paced`, unless the record is small. */
  matches(entry: Entry): boolean;
  /** For records of this kind with these words. Null stands for unknown. */
  outlook(kind: Kind | null, words: WordFilter | null): Outlook;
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
  const { matches, outlook } = compile(syntax, spent);
  const cost = spent.instructions + text.length / TEXT_CHARS_PER_STEP;
  return { matches: limited(matches, cost), outlook, syntax };
}

function compile(syntax: Syntax, spent: { instructions: number }): Query {
  switch (syntax.kind) {
    case 'and':
    case 'or': {
      const operands = syntax.operands.map((operand) => compile(operand, spent));
      const [quantifier, join] =
        syntax.kind === 'and' ? (['every', allOf] as const) : (['some', anyOf] as const);
      return {
        matches: (entry) => operands[quantifier]((operand) => operand.matches(entry)),
        outlook: (kind, words) => join(operands.map((operand) => operand.outlook(kind, words))),
      };
    }
    case 'not': {
      const operand = compile(syntax.operand, spent);
      return {
        matches: (entry) => !operand.matches(entry),
        outlook(kind, words) {
          const outlook = operand.outlook(kind, words);
          return typeof outlook === 'boolean' ? !outlook : MAYBE;
        },
      };
    }
    case 'check': {
      const like = compile(syntax.like, { instructions: 0 });
      spent.instructions += syntax.cost;
      return { matches: syntax.matches, outlook: (kind, words) => allOf([like.outlook(kind, words), MAYBE]) };
    }
    default: {
      const value = valueTestOf(syntax);
      spent.instructions += value.cost;
      if (spent.instructions > INSTRUCTIONS_MAX)
        throw invalidQuery(syntax.position, 'the expressions and wildcards are too large');
      return syntax.field === null ? inAnyField(syntax, value) : inField(syntax.field, syntax, value);
    }
  }
}

const isStar = (term: Term): boolean => term.kind === 'wildcard' && term.parts.join('') === '*';

const inValues = ({ words, needles }: ValueTest, filter: WordFilter | null): Outlook =>
  filter === null || words.every((hash) => filter.mayHave(hash)) ? needles : false;

function inAnyField(term: Term, value: ValueTest): Query {
  if (isStar(term)) return { matches: () => true, outlook: () => true };
  // The word error also finds pino's level 50.
  const named = LEVELS.find((level) => term.kind === 'text' && level === fold(term.text));
  return {
    matches: ({ level, values, timeField, textLines, jsonLines }) =>
      level === named ||
      values.some((one, field) => field !== timeField && value.test(one)) ||
      (value.lines !== undefined && textLines.some(value.test)) ||
      (value.lines === 'all' && jsonLines.some(value.test)),
    outlook(kind, words) {
      if (named !== undefined && kind === null) return MAYBE;
      return (named !== undefined && kind?.level === named) || inValues(value, words);
    },
  };
}

function inField(field: string, term: Term, value: ValueTest): Query {
  if (field === 'level' || field === 'service') {
    const test = (kind: Kind): boolean => {
      const name = kind[field];
      return name !== null && value.test(name);
    };
    const unknown = (words: WordFilter | null): Outlook =>
      field === 'level' ? MAYBE : inValues(value, words);
    return { matches: test, outlook: (kind, words) => (kind === null ? unknown(words) : test(kind)) };
  }
  const read = readerOf(field);
  const matches = (entry: Entry): boolean => read(entry).some(value.test);
  if (isStar(term)) {
    const parents = namesFor(field).map((name) => `${name}.`);
    const hasChild = ({ names }: Entry): boolean =>
      names.some((name) => parents.some((one) => name.startsWith(one)));
    return { matches: (entry) => matches(entry) || hasChild(entry), outlook: () => MAYBE };
  }
  const isIndexed = !namesFor(field).some(mayBeTime);
  return { matches, outlook: (_, words) => inValues(value, isIndexed ? words : null) };
}
