// Selects lines by the words of their messages. A term of a query passes over all messages of a block, once for each word. The rules ask
// for many words in few rows, so this tests only the messages of the rows that the rest of the query has selected, each once.
import { has } from '../blocks/vectors.ts';
import { NO, nextRow, spread, UNSURE, wordsOf, YES } from '../filter/match-mask.ts';
import { type PatternReader, patternReaderOf } from '../filter/patterns.ts';
import { compileAll } from '../filter/query.ts';
import type { Period } from '../protocol/types.ts';
import { parseQuery, type Syntax } from '../query/syntax.ts';
import type { WalkQuery } from '../scan/block-plan.ts';
import { dropOutside } from '../scan/candidates.ts';
import { COMPLAINT_WORDS } from './cause.ts';
import { parseRuleQuery } from './fields.ts';

export interface LineFilter {
  readonly query: string;
  /** The message has all of these. They consist of letters. */
  readonly words?: readonly string[];
  /** Only errors, and *complaints*: other lines that may speak of a failure. `speaksOfFailure` is stricter. */
  readonly onlyFailures?: boolean;
}

const wordPatternOf = (words: string): RegExp => new RegExp(`(?<![a-z\\d])(?:${words})(?![a-z\\d])`, 'i');

const COMPLAINT = wordPatternOf(COMPLAINT_WORDS);
const REQUEST = /[A-Z]{3} {1,8}"?\/|(?:Completed|code|status|HTTP):? /;
const ERROR_FIELDS = ['err', 'error', 'err.message', 'error.message', 'exception'];
const NO_ERROR = /^(?:null|<nil>|none|false)$/i;
/** A dictionary may hide the status behind a placeholder, which only a query can resolve. */
const HAS_5XX = compileAll(parseRuleQuery('NOT status:* AND message:("500" OR "502" OR "503" OR "504")'), '');
/** With this term, a summary can still rule a block out, but cannot count it. */
const NEEDS_ROWS = parseQuery('message:*');

/** Gives each line one of `yes`, `no` and `if-5xx`. */
function verdictReaderOf({ words = [], onlyFailures }: LineFilter): PatternReader {
  const patterns = words.map(wordPatternOf);
  const ofMessage = (text: string): string | null => {
    if (!patterns.every((pattern) => pattern.test(text))) return 'no';
    if (!onlyFailures || COMPLAINT.test(text)) return 'yes';
    return REQUEST.test(text) ? 'if-5xx' : 'if-error';
  };
  const ofLevel = (level: string) => (level === 'error' || level === 'fatal' ? 'yes' : null);
  const ofError = (text: string) => (/\b[a-z]+\b/i.test(text) && !NO_ERROR.test(text) ? 'yes' : null);
  const signs = [
    { fields: ['level'], read: ofLevel },
    { fields: ERROR_FIELDS, seesPairs: true, read: ofError },
  ];
  const ingredients = [{ fields: ['message'], read: ofMessage }, ...(onlyFailures ? signs : [])];
  return patternReaderOf(ingredients, ([message, ...others]) => {
    if (message === undefined || message === 'yes' || message === 'no') return message;
    if (message === null && words.length > 0) return 'no';
    if (others.includes('yes')) return 'yes';
    if (others.includes(undefined)) return undefined;
    return message === 'if-5xx' ? message : 'no';
  });
}

/** Adds the other conditions of a filter to its compiled query. */
export function narrowed(
  query: WalkQuery & { syntax: Syntax },
  lines: LineFilter,
  period: Period,
): WalkQuery {
  if (!lines.onlyFailures && !lines.words?.length) return query;
  const verdicts = verdictReaderOf(lines);
  return {
    matches(entry) {
      const verdict = query.matches(entry) && verdicts.ofEntry(entry);
      return verdict === 'yes' || (verdict === 'if-5xx' && HAS_5XX.matches(entry));
    },
    get prefilter() {
      return query.prefilter;
    },
    syntax: { kind: 'and', operands: [query.syntax, NEEDS_ROWS] },
    filterBlock(filter) {
      const { block } = filter;
      const { rows } = block.head;
      const selected = query.filterBlock(filter);
      if (selected === NO) return NO;
      const mask = spread(selected, rows);
      dropOutside(block, period, mask);
      if (!has(mask, YES) && !has(mask, UNSURE)) return NO;
      const verdictAt = verdicts.ofBlock(block);
      let has5xx: Uint8Array | undefined;
      const words = wordsOf(mask);
      for (let row = nextRow(mask, words, 0, rows); row < rows; row = nextRow(mask, words, row + 1, rows)) {
        const verdict = verdictAt(row);
        if (verdict === undefined) mask[row] = UNSURE;
        else if (verdict === 'no') mask[row] = NO;
        else if (verdict === 'if-5xx') {
          has5xx ??= spread(HAS_5XX.filterBlock(filter), mask.length);
          (mask[row] as number) &= has5xx[row] as number;
        }
      }
      return mask;
    },
  };
}
