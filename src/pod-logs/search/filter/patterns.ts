// The pattern of a record, from the record itself or from the index, and the term that selects by it. A pattern is the masked message. That
// of a request also has its status, which the mask would hide: `GET /cart/<_> 502`, or `request completed (502)`.
import { quoted } from '../../../common/contract/search-terms.ts';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import type { OpenBlock } from '../blocks/block.ts';
import type { Column } from '../blocks/column.ts';
import { FIRST_ENTRY, MISSING, OVERFLOW } from '../blocks/layout.ts';
import { type Entry, ownReaderOf } from '../fields/entry.ts';
import { MASKED_CHARS_MAX, maskOf } from '../fields/mask.ts';
import { needleOf } from '../records/prefilter.ts';
import type { BlockFilter } from './filter-block.ts';
import { forRows, type MatchMask, NO, UNSURE, YES } from './match-mask.ts';

export const PATTERN_FIELD = '_pattern';
/** In a term, this word stands for any word of a pattern. No pattern has it. */
export const ANY_WORD = '<*>';

export const patternQueryOf = (pattern: string): string => `${PATTERN_FIELD}:${quoted(pattern)}`;

/** Something that a pattern is made of. Of several values, the lowest counts: the index does not know their order. */
export interface Ingredient {
  /** Embedded fields do not count: the mask of the message shows them, and saved queries name that pattern. */
  readonly fields: readonly string[];
  /** Whether a text pair after a space counts too, as in `failed err=timeout, id=7`. */
  readonly seesPairs?: boolean;
  /** Null for a value that is not of this kind, and undefined if a placeholder hides what matters. */
  readonly read: (value: string, isIndexed: boolean) => string | null | undefined;
}

/** Where access logs have the status of HTTP. */
export const STATUS_FIELDS =
  `status status_code statusCode res.statusCode response_code DownstreamStatus http.status_code
  http.response.status_code`.split(/\s+/);

const MESSAGE: Ingredient = { fields: ['message'], read: maskOf };
/** The mask of a message that begins so shows the request, unless it is cut before the space after the path. */
const ACCESS_LINE = /^[^"=\n]{0,100}"(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) \/[^"\s]{0,100} HTTP\//;
/** Masks make a text at most twice as long, so these characters are never cut. */
const UNCUT_CHARS = MASKED_CHARS_MAX / 2 - 1;
const isAccessLine = (message: string): boolean =>
  (ACCESS_LINE.exec(message)?.[0].length ?? Infinity) <= UNCUT_CHARS;
/** Stands for the mask of such a message. No mask has a control character. */
const SOME_REQUEST = '"GET /\0';
/** Nearly each line of an access log has its own entry, and its pattern does not use the mask. */
const MESSAGE_UNLESS_REQUEST: Ingredient = {
  fields: ['message'],
  read: (value) => (isAccessLine(value) ? SOME_REQUEST : maskOf(value)),
};
const OF_REQUEST: readonly Ingredient[] = [
  {
    fields: STATUS_FIELDS,
    read: (value) => (/^[1-5]\d\d$/.test(value) ? value : value === '\ufffd' ? undefined : null),
  },
  {
    fields: ['method', 'RequestMethod', 'req.method', 'http.method', 'http.request.method'],
    read: (value) => (/^[A-Z]{3,16}$/.test(value) ? value : null),
  },
  {
    fields: ['path', 'RequestPath', 'req.url', 'uri', 'request_uri', 'url.path', 'x-envoy-origin-path'],
    read: (value) => (value[0] === '/' ? maskOf(value.replace(/[?\s].*/s, '')) : null),
  },
];

/** The place of the status. Without one, the later ingredients do not matter. */
const STATUS = 1;

/** The values of the ingredients: null for a missing one, and undefined for one that only the record has. */
type Values = readonly (string | null | undefined)[];

/** `line` is the mask of the whole line, which stands in for a missing message. Undefined if only the record tells. */
function composed(values: Values, line: () => string | undefined): string | undefined {
  const [message, status, ...request] = values;
  if (message === undefined) return undefined;
  const masked = (): string | undefined => (message === null || message === SOME_REQUEST ? line() : message);
  if (values.length <= STATUS || status === null) return masked();
  if (status === undefined) return undefined;
  const [method, path] = request;
  const hasNoProse = message === null || message === '' || message[0] === '{';
  if (hasNoProse || /"[A-Z]{3,16} \//.test(message)) {
    if (request.includes(undefined)) return undefined;
    if (method !== null && path !== null) return `${method} ${path} ${status}`;
  }
  const text = masked();
  return text === undefined ? undefined : `${text} (${status})`;
}

const lowerOf = (one: string | null, other: string | null): string | null =>
  one === null || (other !== null && other < one) ? other : one;

/** More different values of an ingredient in a block are left to the records. Four such numbers make one safe integer. */
const VALUES_MAX = { first: 2 ** 15, others: 2 ** 12 } as const;
const ABSENT = 0;
const UNDECIDED = 1;
const UNREAD = -1;

/** Numbers the values of an ingredient in a block. It reads an entry of a dictionary when a row first has it. */
class IndexedIngredient {
  readonly values: (string | null | undefined)[] = [null, undefined];
  readonly #numbers = new Map<string, number>();
  readonly #valuesMax: number;
  readonly #columns: readonly {
    codes: Uint16Array;
    numbers: Int16Array;
    valueAt: (code: number) => Values[number];
  }[];

  /** Throws DamagedBlock, which `numberAt` never does. */
  constructor(block: OpenBlock, { fields, seesPairs, read }: Ingredient, valuesMax: number) {
    this.#valuesMax = valuesMax;
    const paired = seesPairs ? fields.flatMap((field) => block.pairColumnsOf(field)) : [];
    this.#columns = [...new Set(fields.flatMap((field) => block.ownColumnsOf(field))), ...paired].map(
      (column) => {
        const numbers = new Int16Array(column.size).fill(UNREAD);
        numbers[MISSING] = ABSENT;
        numbers[OVERFLOW] = UNDECIDED;
        const textOf = textsOf(block, column);
        const valueAt = (code: number): Values[number] => {
          const value = read(textOf(code), true);
          // Only the record tells such a pair from an embedded field.
          return value !== null && paired.includes(column) ? undefined : value;
        };
        return { codes: column.codes, numbers, valueAt };
      },
    );
  }

  numberAt(row: number): number {
    let best = ABSENT;
    for (const { codes, numbers, valueAt } of this.#columns) {
      const code = codes[row] as number;
      if (numbers[code] === UNREAD) numbers[code] = this.#numberOf(valueAt(code));
      const number = numbers[code] as number;
      if (number === UNDECIDED) return number;
      if (number === ABSENT) continue;
      if (best === ABSENT || (this.values[number] as string) < (this.values[best] as string)) best = number;
    }
    return best;
  }

  #numberOf(value: string | null | undefined): number {
    if (typeof value !== 'string') return value === null ? ABSENT : UNDECIDED;
    if (!this.#numbers.has(value) && this.values.length < this.#valuesMax)
      this.#numbers.set(value, this.values.push(value) - 1);
    return this.#numbers.get(value) ?? UNDECIDED;
  }
}

function textsOf(block: OpenBlock, { layout }: Column): (code: number) => string {
  const pages = layout.pages.map((one) => ({ entries: one.entries, page: block.page(one) }));
  return (code) => {
    let entry = code - FIRST_ENTRY;
    for (const { entries, page } of pages) {
      if (entry < entries) return page.textOf(entry);
      entry -= entries;
    }
    return '';
  };
}

/** By row. Undefined if only the record tells. */
export type RowPatterns = (row: number) => string | undefined;

export interface PatternReader {
  ofEntry(entry: Entry): string;
  /** Throws DamagedBlock, which its result never does. */
  ofBlock(block: OpenBlock): RowPatterns;
}

/** It takes up to four ingredients. */
export function patternReaderOf(ingredients: readonly Ingredient[], compose = composed): PatternReader {
  const readers = ingredients.map(({ fields, seesPairs, read }) => {
    const all = fields.map((field) => ownReaderOf(field, seesPairs));
    return (entry: Entry): string | null => {
      let best: string | null = null;
      for (const valuesOf of all)
        for (const value of valuesOf(entry)) best = lowerOf(best, read(value, false) ?? null);
      return best;
    };
  });
  const ofEntry = (entry: Entry): string => {
    const values: (string | null)[] = [];
    for (const read of readers)
      values.push(compose === composed && values[STATUS] === null ? null : read(entry));
    return compose(values, () => maskOf(entry.message)) as string;
  };
  const ofBlock = (block: OpenBlock): RowPatterns => {
    const indexed = ingredients.map(
      (one, at) => new IndexedIngredient(block, one, at === 0 ? VALUES_MAX.first : VALUES_MAX.others),
    );
    const patterns = new Map<number, string | undefined>();
    return (row) => {
      // The first ingredient gets the low bits. Most keys are then small integers, which a map finds faster.
      let key = 0;
      for (let at = indexed.length - 1; at >= 0; at -= 1)
        key =
          key * (at === 0 ? VALUES_MAX.first : VALUES_MAX.others) +
          (indexed[at] as IndexedIngredient).numberAt(row);
      const known = patterns.get(key);
      if (known !== undefined || patterns.has(key) || patterns.size === VALUES_MAX.first) return known;
      const values = indexed.map((one) => one.values[one.numberAt(row)]);
      const pattern = compose(values, () => undefined);
      patterns.set(key, pattern);
      return pattern;
    };
  };
  // A query may have several terms for patterns, and an aggregation follows them.
  return { ofEntry: remembered(ofEntry), ofBlock: remembered(ofBlock) };
}

const QUICK = patternReaderOf([MESSAGE_UNLESS_REQUEST, ...OF_REQUEST]);
/** For the lines that look like those of an access log, but lack its fields. */
const THOROUGH = patternReaderOf([MESSAGE, ...OF_REQUEST]);

export const PATTERNS: PatternReader = {
  ofEntry: QUICK.ofEntry,
  ofBlock(block) {
    const quick = QUICK.ofBlock(block);
    const thorough = THOROUGH.ofBlock(block);
    return (row) => quick(row) ?? thorough(row);
  },
};
/** Without the status of a request, so that the pieces of a pattern are in its lines, as Loki's filter for patterns needs. */
export const MESSAGE_PATTERNS = patternReaderOf([MESSAGE]);

/** Both are the words of a pattern. */
export const fitsWords = (wanted: readonly string[], words: readonly string[]): boolean =>
  wanted.length === words.length && wanted.every((word, at) => word === ANY_WORD || word === words[at]);

const ROWS_PER_CLOCK_READ = 1024;

/** The terms `_pattern:"…"` and `_cause:"…"`. */
export function withPattern(text: string, reader = PATTERNS) {
  const wanted = text.split(' ');
  const fits = (pattern: string): boolean =>
    wanted.includes(ANY_WORD) ? fitsWords(wanted, pattern.split(' ')) : pattern === text;
  const longestWord = text.split(/[^A-Za-z]+/).reduce((best, one) => (one.length > best.length ? one : best));
  return {
    matches: (entry: Entry): boolean => fits(reader.ofEntry(entry)),
    prefilter: needleOf(longestWord, false),
    filterBlock({ block, isOver }: BlockFilter): MatchMask {
      const patternAt = reader.ofBlock(block);
      const verdicts = new Map<string | undefined, number>([[undefined, UNSURE]]);
      const mask = forRows(block.head.rows, UNSURE);
      for (let row = 0; row < mask.length && !(row % ROWS_PER_CLOCK_READ === 0 && isOver()); row += 1) {
        const pattern = patternAt(row);
        if (!verdicts.has(pattern)) verdicts.set(pattern, fits(pattern as string) ? YES : NO);
        mask[row] = verdicts.get(pattern) as number;
      }
      return mask;
    },
    words: [],
  };
}
