// Selects lines by the words of their messages. A term of a query passes over all messages of a block, once for each word. The rules ask
// for many words in few rows, so this tests only the messages of the rows that the rest of the query has selected, each once.
import type { OpenBlock } from '../blocks/block.ts';
import { BlockCache } from '../blocks/block-cache.ts';
import { has } from '../blocks/vectors.ts';
import type { Entry } from '../fields/entry.ts';
import type { BlockFilter } from '../filter/filter-block.ts';
import { NO, nextRow, spread, UNSURE, wordsOf, YES } from '../filter/match-mask.ts';
import { patternReaderOf } from '../filter/patterns.ts';
import { compileAll } from '../filter/query.ts';
import type { Period } from '../protocol/types.ts';
import { parseQuery, type Syntax } from '../query/syntax.ts';
import type { WalkQuery } from '../scan/block-plan.ts';
import { dropOutside } from '../scan/candidates.ts';
import { COMPLAINT_WORDS } from './cause.ts';
import { parseRuleQuery } from './fields.ts';
import type { Masks } from './masks.ts';

export interface LineFilter {
  readonly query: string;
  /** The message has all of these. They consist of letters. */
  readonly words?: readonly string[];
  /** Only errors, and *complaints*: other lines that may speak of a failure. `speaksOfFailure` is stricter. */
  readonly onlyFailures?: boolean;
}

interface Condition {
  matches(entry: Entry): boolean;
  /** Gives the verdict of a row. Both functions throw DamagedBlock. */
  ofBlock(filter: BlockFilter): (row: number) => number;
}

const wordPatternOf = (words: string): RegExp => new RegExp(`(?<![a-z\\d])(?:${words})(?![a-z\\d])`, 'i');

const COMPLAINT = wordPatternOf(COMPLAINT_WORDS);
const REQUEST = /[A-Z]{3} {1,8}"?\/|(?:Completed|code|status|HTTP):? /;
const ERROR_FIELDS = ['err', 'error', 'err.message', 'error.message', 'exception'];
const NO_ERROR = /^(?:null|<nil>|none|false)$/i;
/**
 * A dictionary may hide the status behind a placeholder, which only a query can resolve. The second condition passes over all messages
 * of a block, and the first mostly makes that unnecessary.
 */
const HAS_5XX = ['NOT status:*', 'message:("500" OR "502" OR "503" OR "504")'].map((text) => {
  const syntax = parseRuleQuery(text);
  return { text, syntax, query: compileAll(syntax, text) };
});
/** With this term, a summary can still rule a block out, but cannot count it. */
const NEEDS_ROWS = parseQuery('message:*');

const maskVerdictOf = (verdict: string | undefined): number =>
  verdict === undefined ? UNSURE : verdict === 'no' ? NO : YES;

/** Gives each line one of `yes`, `no` and `if-5xx`. */
const FAILURES = patternReaderOf(
  [
    {
      fields: ['message'],
      read: (text) => (COMPLAINT.test(text) ? 'yes' : REQUEST.test(text) ? 'if-5xx' : 'if-error'),
    },
    { fields: ['level'], read: (level) => (level === 'error' || level === 'fatal' ? 'yes' : null) },
    {
      fields: ERROR_FIELDS,
      seesPairs: true,
      read: (text) => (/\b[a-z]+\b/i.test(text) && !NO_ERROR.test(text) ? 'yes' : null),
    },
  ],
  ([message, ...others]) => {
    if (message === undefined || message === 'yes') return message;
    if (others.includes('yes')) return 'yes';
    if (others.includes(undefined)) return undefined;
    return message === 'if-5xx' ? message : 'no';
  },
);

/** By row. Every list asks about all lines of the last hour, and to tell their failures takes all messages of their blocks. */
const keptFailures = new BlockCache<Uint8Array>(2 * 1024 * 1024);
/** No verdict has this value. */
const UNREAD = 2;
/** What an entry takes of the memory besides its verdicts, roughly. */
const ENTRY_BYTES = 300;

export function knownFailuresOf(block: OpenBlock): Uint8Array {
  const key = block.head;
  const { rows } = block.head;
  return (
    keptFailures.get(key) ?? keptFailures.set(key, new Uint8Array(rows).fill(UNREAD), ENTRY_BYTES + rows)
  );
}

function failuresCondition(masks: Masks): Condition {
  const filters = HAS_5XX.map(({ text, syntax }) => masks.filterOf(text, syntax));
  return {
    matches(entry) {
      const verdict = FAILURES.ofEntry(entry);
      return verdict === 'if-5xx' ? HAS_5XX.every(({ query }) => query.matches(entry)) : verdict === 'yes';
    },
    ofBlock(filter) {
      const { block } = filter;
      const has5xx: Uint8Array[] = [];
      const read = (row: number): number => {
        const found = FAILURES.ofBlock(block)(row);
        let verdict = maskVerdictOf(found);
        if (found !== 'if-5xx') return verdict;
        for (const [at, maskOf] of filters.entries()) {
          has5xx[at] ??= spread(maskOf(filter), block.head.rows);
          verdict &= has5xx[at][row] as number;
          if (verdict === NO) break;
        }
        return verdict;
      };
      const known = knownFailuresOf(block);
      return (row) => {
        if (known[row] === UNREAD) known[row] = read(row);
        return known[row] as number;
      };
    },
  };
}

function wordsCondition(words: readonly string[]): Condition {
  const patterns = words.map(wordPatternOf);
  const read = (text: string): string => (patterns.every((pattern) => pattern.test(text)) ? 'yes' : 'no');
  const reader = patternReaderOf([{ fields: ['message'], read }], ([found]) =>
    found === null ? 'no' : found,
  );
  return {
    matches: (entry) => reader.ofEntry(entry) === 'yes',
    ofBlock({ block }) {
      const verdictAt = reader.ofBlock(block);
      return (row) => maskVerdictOf(verdictAt(row));
    },
  };
}

const hasAny = (mask: Uint8Array): boolean => has(mask, YES) || has(mask, UNSURE);

/** Adds the other conditions of a filter to its compiled query. */
export function narrowed(
  query: WalkQuery & { syntax: Syntax },
  lines: LineFilter,
  period: Period,
  masks: Masks,
): WalkQuery {
  const conditions = [
    ...(lines.onlyFailures ? [failuresCondition(masks)] : []),
    ...(lines.words?.length ? [wordsCondition(lines.words)] : []),
  ];
  if (conditions.length === 0) return query;
  return {
    matches: (entry) => query.matches(entry) && conditions.every((one) => one.matches(entry)),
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
      const words = wordsOf(mask);
      for (const condition of conditions) {
        if (!hasAny(mask)) return NO;
        const verdictAt = condition.ofBlock(filter);
        for (let row = nextRow(mask, words, 0, rows); row < rows; row = nextRow(mask, words, row + 1, rows))
          (mask[row] as number) &= verdictAt(row);
      }
      return mask;
    },
  };
}
