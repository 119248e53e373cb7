// People paste a message into the search box. In `dial tcp db:5432: connect` the syntax sees fields, and in `init() failed` a mistake. So a
// text that does not look like a query is also searched as it stands: besides what it means as a query, or instead of being refused.
import { SOURCE_NAMES } from '../../contract/search.ts';
import { isSourceField } from '../fields/source.ts';
import { parseQuery, QUERY_MAX, type Syntax, type Term } from './syntax.ts';

/** Without any of these, the words of a text find its line anyway. */
const SPECIAL = /[:()[\]{}"'“\\*?<>!|]|[=&]\s|==|(?:^|\s)[-+/=]|\b(?:and|or|not)\b/i;

const QUOTED = /"(?:[^"\\]|\\.)*"/gs;
const NAME = String.raw`(?:[\p{L}\p{N}_.@-]|\\.){1,512}`;
const VALUE = String.raw`(?:=?${QUOTED.source}|[^\s()"]+)`;
const GROUP = String.raw`\(${NAME}:=?${QUOTED.source}(?:${QUOTED.source}|[^()"])*\)`;
/** Node.js writes `node:fs:12`, `node:internal/process` and `(node:7)`. */
const OF_NODEJS = String.raw`node:(?:\w+[:/]|\d+\))`;
/** A term that narrows the search wherever it stands. */
const NARROWING = String.raw`(?!${OF_NODEJS})-?(?:level|${SOURCE_NAMES.join('|')}|k8s\.pod\.label\.[\w./-]+):(?:${VALUE}|\([^()]*\))`;
/** Conditions around the text, such as those that the page and dlog add. */
const FILTER_AFTER = new RegExp(
  String.raw`\s(?:AND\s+((?:NOT\s+|-)?(?:${NAME}:${VALUE}|${GROUP}))|(?<!(?:OR|NOT|or|not|\|\|)\s+)(${NARROWING}))$`,
  'su',
);
const FILTER_BEFORE = new RegExp(
  String.raw`^(${NARROWING}|(?:NOT\s+)?(?:${NAME}:=|_pattern:)${QUOTED.source})\s+(?:AND\s|(?!OR\s|or\s|\|\||\s))`,
  'su',
);

/** Words that people write in a query and programs rarely in a message. */
const MARKS = [
  /^\(*(?:AND|OR|NOT|&&|\|\||[<>]=?|[!=]=)\)*$/,
  /^[-+!(]*(?:level|service|_exists_):\S/,
  /\w:(?:=|\*\)*$|[<>[{]=?(?:[-\d*"]|now)[^\]}>,]*$)|\*:\S/,
  /^[-+!(]*[a-zA-Z_][\w.]*[<>]=?\d/,
  /^[-+!(]*(?:[\w.]+:)?\/.+\/i?\)*$/,
  /\w(?:~[\d.]*|\^[\d.]+)$/,
];
const FIRST_MARK = /^(?:[-!][^\s-]|not\s|level\s*[:=<>!])/;
/** An expression, a phrase or a pair, and nothing else. */
const ONE_TERM = /^(?:(?:[\w.]+:)?\/.*\/i?|(?:[\w.@-]+\s*[:=]\s*|"":\s*)?""|"":\s*[\w.-]+)$/s;

/** A wrong query is refused unless it has more ordinary words than this for each mark, and for an open quote or parenthesis. */
const WORDS_PER = { mark: 6, opening: 3 } as const;
/** It costs a valid query little to be searched as text too. */
const WORDS_MIN = 3;

function readsAsText(text: string, isValid: boolean): boolean {
  const bare = text.replace(QUOTED, '""');
  if (text === '' || ONE_TERM.test(bare) || (isValid && !SPECIAL.test(text))) return false;
  let [marks, words] = [0, 0];
  for (const [at, word] of bare.split(/\s+/).entries())
    if ((at === 0 && FIRST_MARK.test(bare)) || MARKS.some((mark) => mark.test(word))) marks += 1;
    else if (/[\p{L}\p{N}]/u.test(word) && !/^(?:and|or|not)$/.test(word)) words += 1;
  if (isValid) return marks === 0 || (words >= WORDS_MIN && words > marks);
  const count = (character: string): number => bare.split(character).length - 1;
  const isOpen = count('"') % 2 === 1 || count('(') !== count(')');
  return (
    words > WORDS_PER.mark * marks + (isOpen ? WORDS_PER.opening : 0) ||
    (marks === 0 && /^\{".*\}$/s.test(text))
  );
}

/** The text between the filters of a query, and those filters. With `keepsStart`, only those at its end. */
export function splitFilters(
  query: string,
  keepsStart = false,
): { readonly text: string; readonly filters: readonly string[] } {
  const filters: string[] = [];
  let text = query.trim();
  while (filters.length < QUERY_MAX.depth) {
    const found = FILTER_AFTER.exec(text) ?? (keepsStart ? null : FILTER_BEFORE.exec(text));
    if (found === null) break;
    filters.push(found[1] ?? found[2] ?? '');
    text = (text.slice(0, found.index) + text.slice(found.index + found[0].length)).trim();
    // In `(text) AND (group)`, the first parenthesis does not belong to the last.
    if (!FILTER_AFTER.test(text)) text = text.replace(/^\((.*)\)$/s, '$1');
  }
  return { text, filters };
}

/** `cannot create pod: timeout` is a sentence, and not a term on the source. */
function isOnSource({ field, position }: Term, query: string): boolean {
  if (field === null || !isSourceField(field)) return false;
  const isOfNodeJs = new RegExp(`^${OF_NODEJS}`).test(query.slice(Math.max(0, position - 'node:'.length)));
  return !isOfNodeJs && !/\w:\s+$/.test(query.slice(0, position));
}

/** What a query requires of the source, whatever its other terms give. Null if it allows every source. */
function sourceConditionOf(syntax: Syntax, query: string, isNegated = false): Syntax | null {
  if (syntax.kind === 'check') return null;
  if (syntax.kind === 'not') return sourceConditionOf(syntax.operand, query, !isNegated);
  if (!('operands' in syntax)) {
    if (!isOnSource(syntax, query)) return null;
    return isNegated ? { kind: 'not', operand: syntax } : syntax;
  }
  const operands = syntax.operands.flatMap((one) => sourceConditionOf(one, query, isNegated) ?? []);
  if ((syntax.kind === 'and') !== isNegated) return operands.length === 0 ? null : { kind: 'and', operands };
  return operands.length < syntax.operands.length ? null : { kind: 'or', operands };
}

/** The query as pasted text, or null if it is meant as a query. `parsed` is null for a wrong query. Throws LoggerError: invalid-query. */
export function pastedOf(query: string, parsed: Syntax | null): Syntax | null {
  if (query.length > QUERY_MAX.chars) return null;
  const { text, filters } = splitFilters(query);
  if (!readsAsText(text, parsed !== null)) return null;
  const ofSource = parsed && sourceConditionOf(parsed, query);
  return {
    kind: 'and',
    operands: [
      ...filters.map(parseQuery),
      ...(ofSource === null ? [] : [ofSource]),
      { kind: 'text', field: null, position: 0, isWhole: false, text, origin: 'pasted' },
    ],
  };
}
