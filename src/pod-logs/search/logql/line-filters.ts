// The line filters of a query, without parsing: the index settles them where it can, and the bytes of the lines settle the rest.

import { withoutColours } from '../fields/colours.ts';
import type { BlockFilter } from '../filter/filter-block.ts';
import { lineFilterOf, type Substring } from '../filter/filter-line.ts';
import { both, either, joined, type MatchMask, NO, opposite, UNSURE, YES } from '../filter/match-mask.ts';
import { UNLIMITED_STEPS_MAX } from '../filter/pace.ts';
import { compileAll, type Query } from '../filter/query.ts';
import type { Stage } from '../protocol/logql.ts';
import type { Syntax } from '../query/syntax.ts';
import { isNeedle, type Needle, type Prefilter } from '../records/prefilter.ts';
import type { Records } from '../records/records.ts';
import { Compiler, literalsIn } from './stages.ts';
import { all, any, containing, expressionOf } from './terms.ts';

export type LineStage = Extract<Stage, { kind: 'line' }>;

const PATTERN_TEXTS_MAX = 16;

const TERMS = {
  text: containing,
  expression: expressionOf,
  pattern: (pattern: string) => all(pattern.split('<_>').slice(0, PATTERN_TEXTS_MAX).map(containing)),
};

/** Matches at least the lines that have one of the texts. */
export const lineTerm = ({ texts, syntax }: LineStage): Syntax => any(texts.map(TERMS[syntax]));

/** Bytes that are no UTF-8 are read as U+FFFD, so only the decoded line shows whether it has that character. */
const isFoundInBytes = (text: string): boolean =>
  text !== '' && text.isWellFormed() && !text.includes('\ufffd');

const IGNORES_CASE = '(?i)';
/** Each takes a pass over the dictionaries. */
const ALTERNATIVES_MAX = 8;
const ASCII = /^[^\u0080-\uffff]*$/;
/** Without case, only these letters also match characters beyond ASCII: the Kelvin sign and the long s. */
const OTHER_CASES = Object.entries({ k: '\u212a', s: '\u017f' });

/** Null unless the expression only lists texts, as Grafana's `(?i)error` does, or `warn|error`. */
function substringsIn(expression: string): Substring[] | null {
  const ignoresCase = expression.startsWith(IGNORES_CASE);
  const texts = literalsIn(ignoresCase ? expression.slice(IGNORES_CASE.length) : expression);
  if (texts === null || texts.length > ALTERNATIVES_MAX) return null;
  if (!texts.every((text) => (ignoresCase ? ASCII.test(text) : text.isWellFormed()))) return null;
  return texts.map((text) => ({ text: ignoresCase ? text.toLowerCase() : text, ignoresCase }));
}

/** A line passes the positive filter if it has one of them. Null for other filters. */
function substringsOf({ syntax, texts }: LineStage): Substring[] | null {
  if (syntax === 'text') return texts.map((text) => ({ text, ignoresCase: false }));
  if (syntax === 'pattern') return null;
  const lists = texts.map(substringsIn);
  return lists.every((list) => list !== null) ? lists.flat() : null;
}

/** Whether a line has one of the stage's texts. `like` matches at least those lines. */
function blockFilterOf(stage: LineStage, like: Query): Query['filterBlock'] {
  const roughly: Query['filterBlock'] = (filter) => both(like.filterBlock(filter), UNSURE);
  const substrings = substringsOf(stage);
  if (substrings === null) return roughly;
  const own = substrings.map(lineFilterOf);
  const otherCases = OTHER_CASES.filter(([letter]) =>
    substrings.some(({ text, ignoresCase }) => ignoresCase && text.includes(letter)),
  ).map(([, text]) => lineFilterOf({ text, ignoresCase: false }));
  return (filter) => {
    const found = joined(false, own, (one) => one(filter));
    const unusual = joined(false, otherCases, (one) => one(filter));
    return unusual === NO ? found : either(found, both(unusual, roughly(filter)));
  };
}

/** Pages have a shorter text too often, and addresses and clocks look like one without a letter. */
const RARE_CHARS_MIN = 6;

const rareNeedleOf = (prefilter: Prefilter): Needle | null =>
  isNeedle(prefilter) && prefilter.text.length >= RARE_CHARS_MIN && /[a-z]/.test(prefilter.text)
    ? prefilter
    : null;

interface Filter {
  readonly stage: LineStage;
  readonly like: Query;
  readonly inIndex: Query['filterBlock'];
  /** Whether a line has one of the texts. */
  readonly test: (line: string) => boolean;
  /** The texts, if they can be looked for as bytes. */
  readonly needles: readonly Buffer[] | null;
  /** Each line with one of the texts has it. A page that lacks it need not be decoded. */
  readonly rare: Needle | null;
}

export class LineFilters {
  readonly #filters: readonly Filter[];
  /** A longer line is left to the query, which runs under a time limit. */
  readonly #lineBytesMax: number;

  /** Throws LoggerError: invalid-query. */
  constructor(stages: readonly LineStage[]) {
    const compiler = new Compiler();
    this.#filters = stages.map((stage) => {
      const like = compileAll(lineTerm(stage), '');
      const isInBytes = stage.syntax === 'text' && stage.texts.every(isFoundInBytes);
      return {
        stage,
        like,
        inIndex: blockFilterOf(stage, like),
        test: compiler.lineTest(stage),
        needles: isInBytes ? stage.texts.map((text) => Buffer.from(text)) : null,
        rare: rareNeedleOf(like.prefilter),
      };
    });
    this.#lineBytesMax = UNLIMITED_STEPS_MAX / compiler.cost;
  }

  /** Throws DamagedBlock. */
  filterBlock(filter: BlockFilter): MatchMask {
    return joined(true, this.#filters, ({ stage, inIndex }) =>
      stage.isNegated ? opposite(inIndex(filter)) : inIndex(filter),
    );
  }

  /** Only a record in another form than the compact one is parsed, and only if its bytes may have a text. */
  verdictAt(records: Records, recordIndex: number): number {
    let isOpen = false;
    for (const { stage, rare } of this.#filters) {
      if (rare === null || !records.isOnPageWithout(recordIndex, rare)) isOpen = true;
      else if (!stage.isNegated) return NO;
    }
    if (!isOpen) return YES;
    if (records.plainBytesAt(recordIndex) > this.#lineBytesMax) return UNSURE;
    const isLine = records.isLineAt(recordIndex);
    let line: string | undefined;
    for (const { stage, like, test, needles } of this.#filters) {
      let isFound = false;
      if (isLine && needles !== null)
        for (const needle of needles) isFound ||= records.contains(recordIndex, needle);
      else if (records.mayMatch(recordIndex, like.prefilter)) {
        line ??= isLine
          ? String(records.valueAt(recordIndex) ?? '')
          : withoutColours(records.entryAt(recordIndex).line);
        isFound = test(line);
      }
      if (isFound === stage.isNegated) return NO;
    }
    return YES;
  }
}
