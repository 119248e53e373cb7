// People paste a message into the search box. In `dial tcp db:5432: connect` the syntax sees fields, and in `init() failed` a mistake. So a
// text that does not look like a query is also searched as it stands: besides what it means as a query, or instead of being refused.

import { SOURCE_NAMES } from '../../../common/contract/search.ts';
import { quoted } from '../../../common/contract/search-terms.ts';
import { isSourceField } from '../fields/source.ts';
import { hasSourcePairAmongText, isPartOfMessage } from './source-terms.ts';
import { parseQuery, QUERY_MAX, type Syntax, type Term } from './syntax.ts';

/** Without any of these, the words of a text find its line anyway. */
const SPECIAL = /[:()[\]{}"'“\\*?<>!|]|[=&](?!\S)|==|(?:^|\s)[-+/=]|\b(?:and|or|not)\b/i;

const QUOTED = /"(?:[^"\\]|\\.)*"/gs;
const NAME = String.raw`(?:[\p{L}\p{N}_.@-]|\\.){1,512}`;
const VALUE = String.raw`(?:=?${QUOTED.source}|[^\s()"]+)`;
const GROUP = String.raw`\(${NAME}:=?${QUOTED.source}(?:${QUOTED.source}|[^()"])*\)`;
/** The page writes a case-sensitive value as `/^Bob$/`. */
const ANCHORED = String.raw`/\^[^\s()"]*\$/`;
/** Node.js writes `node:fs:12`, `node:internal/process` and `(node:7)`. */
const OF_NODEJS = String.raw`node:(?:\w+[:/]|\d+\))`;
/** A term on the level or the source. */
const NARROWING = String.raw`(?!${OF_NODEJS})-?(?:level|${SOURCE_NAMES.join('|')}|k8s\.pod\.label\.[\w./-]+):(?:${VALUE}|\([^()]*\))`;
/** Conditions around the text, such as those that the page and dlog add. */
const FILTER_AFTER = new RegExp(
  String.raw`\s(?:AND\s+((?:NOT\s+|-)?(?:${NAME}:${VALUE}|${GROUP}))|(?<!(?:OR|NOT|or|not|\|\|)\s+)(${NARROWING}))$`,
  'su',
);
const FILTER_BEFORE = new RegExp(
  String.raw`^(${NARROWING}|(?:NOT\s+)?(?:(?:${NAME}:=|_pattern:)${QUOTED.source}|${NAME}:${ANCHORED}))\s+(?:AND\s|(?!OR\s|or\s|\|\||\s))`,
  'su',
);

/** Words that people write in a query and programs rarely in a message. */
const MARKS = [
  /^\(*(?:AND|OR|NOT|&&|\|\||[<>]=?|[!=]=)\)*$/,
  /^[-+!(]*(?:level|service|_exists_):\S/,
  /\w:(?:=|\*\)*$|[<>[{]=?(?:[-\d*"]|now)[^\]}>,]*$)|\*:\S/,
  /^[-+!(]*[a-zA-Z_][\w.]*[<>]=?\d/,
  /^[-+!(]*(?:[\w.]+:(?!\/\/))?\/.+\/i?\)*$/,
  /\w(?:~[\d.]*|\^[\d.]+)$/,
];
const FIRST_MARK = /^(?:[-!][^\s-]|not\s|level(?!=\w+ msg=")\s*[:=<>!])/;
/** An expression, a phrase or a pair, and nothing else. */
const ONE_TERM = /^(?:(?:[\w.]+:)?\/.*\/i?|(?:[\w.@-]+(?!:\s)\s*[:=]\s*|"":\s*)?""|"":\s*[\w.-]+)$/s;
/** Signs of source code and data: `{"a":`, `"a"="b"`, `a => b`, `a["b`, `{}["b`, `main(int` or a closing bracket first. */
const CODE = /[{,]"[^"\s]+":|\w"=["{]|\s=>\s|[\w}]\["|(?<!\b(?:and|or|not))(?<=[a-z])\((?![\w(]*\{)|^[\]}]/;
/** Signs of a message: an item such as `1) no table`, the lines of a drawn tree, or a pair that was cut from a list, as in `level=10,`. */
const LAYOUT = /^\d+\)\s[^()":]*$|^[\u2500-\u257f]|^\w+=\d+,$/;

/** A wrong query is refused unless it has more ordinary words than this for each mark, and for an open quote or parenthesis. */
const WORDS_PER = { mark: 6, opening: 3 } as const;
/** It costs a valid query little to be searched as text too. */
const WORDS_MIN = 3;
/** Each reading is one more phrase to search for. */
const READINGS_MAX = 4;

function readsAsText(text: string, isValid: boolean): boolean {
  // curl and npm begin lines with `>`, which compares nothing there.
  const bare = text.replace(QUOTED, '""').replace(/^[<>]\s+/, '');
  if (text === '' || ONE_TERM.test(bare)) return false;
  if (isValid && !SPECIAL.test(text)) return hasSourcePairAmongText(text);
  if (!isValid && LAYOUT.test(text)) return true;
  let [marks, words] = [0, 0];
  for (const { 0: word, index } of bare.matchAll(/\S+/g)) {
    const isMark = (index === 0 && FIRST_MARK.test(bare)) || MARKS.some((mark) => mark.test(word));
    if (isMark && !isPartOfMessage(bare, index)) marks += 1;
    else if (/[\p{L}\p{N}]/u.test(word) && !/^(?:and|or|not)$/.test(word)) words += 1;
  }
  if (isValid) return marks === 0 || (words >= WORDS_MIN && words > marks);
  const count = (part: string): number => bare.split(part).length - 1;
  // Code compares too. With any other mark this is a mistyped query, for which a refusal is more useful than no match.
  if (CODE.test(text) && marks === count(' == ')) return true;
  const isOpen = count('"') % 2 === 1 || count('(') !== count(')');
  return (
    words > WORDS_PER.mark * marks + (isOpen ? WORDS_PER.opening : 0) ||
    (marks === 0 && /^\{".*\}$/s.test(text))
  );
}

interface Split {
  readonly text: string;
  readonly filters: readonly string[];
}

const filterIn = (found: RegExpExecArray): string => found[1] ?? found[2] ?? '';

function without({ text, filters }: Split, found: RegExpExecArray): Split {
  const rest = (text.slice(0, found.index) + text.slice(found.index + found[0].length)).trim();
  return {
    // In `(text) AND (group)`, the first parenthesis does not belong to the last.
    text: FILTER_AFTER.test(rest) ? rest : rest.replace(/^\((.*)\)$/s, '$1'),
    filters: [...filters, filterIn(found)],
  };
}

/** The query without the filters at its end. With `onlyAfterAnd`, without those that the page and dlog add. */
export function textBeforeFilters(query: string, { onlyAfterAnd = false } = {}): string {
  let split: Split = { text: query.trim(), filters: [] };
  while (split.filters.length < QUERY_MAX.depth) {
    const found = FILTER_AFTER.exec(split.text);
    if (found === null || (onlyAfterAnd && found[1] === undefined)) break;
    split = without(split, found);
  }
  return split.text;
}

/** The ways to read a query as a text between filters. `lost node:a` has two: the whole text, and `lost` on the node a. */
function splitsOf(query: string): Split[] {
  const splits: Split[] = [];
  let split: Split = { text: query.trim(), filters: [] };
  while (split.filters.length < QUERY_MAX.depth) {
    const { text } = split;
    const atEdges = [FILTER_AFTER.exec(text), FILTER_BEFORE.exec(text)].filter((found) => found !== null);
    const certain = atEdges.find(
      (found) => !isPartOfMessage(text, text.indexOf(filterIn(found), found.index)),
    );
    const next = certain ?? atEdges[0];
    if (next === undefined) break;
    if (certain === undefined) splits.push(split);
    split = without(split, next);
  }
  return [...splits, split];
}

/** Whether a term of `query` limits the sources in which `text`, a part of the query, is searched. */
function narrows({ field, position }: Term, query: string, text: string): boolean {
  if (field === null || !isSourceField(field)) return false;
  const before = query.slice(0, position);
  // As in `cannot create pod: timeout`.
  if (/\w:\s+$/.test(before)) return false;
  if (!before.endsWith(`${field}:`)) return true;
  const start = position - `${field}:`.length;
  if (new RegExp(`^${OF_NODEJS}`).test(query.slice(start))) return false;
  const inText = start - query.indexOf(text);
  return inText < 0 || !isPartOfMessage(text, inText);
}

/** What a query requires through the terms that count, whatever its other terms give. Null if they require nothing. */
function conditionOf(syntax: Syntax, counts: (term: Term) => boolean, isNegated = false): Syntax | null {
  if (syntax.kind === 'check') return null;
  if (syntax.kind === 'not') return conditionOf(syntax.operand, counts, !isNegated);
  if (!('operands' in syntax)) {
    if (!counts(syntax)) return null;
    return isNegated ? { kind: 'not', operand: syntax } : syntax;
  }
  const operands = syntax.operands.flatMap((one) => conditionOf(one, counts, isNegated) ?? []);
  if ((syntax.kind === 'and') !== isNegated) return operands.length === 0 ? null : { kind: 'and', operands };
  return operands.length < syntax.operands.length ? null : { kind: 'or', operands };
}

/** Null if the text is meant as a query, or if a filter is invalid, as in `[lost node:a]`. */
function readingOf({ text, filters }: Split, query: string, parsed: Syntax | null): Syntax | null {
  if (!readsAsText(text, parsed !== null)) return null;
  const ofSource = parsed && conditionOf(parsed, (term) => narrows(term, query, text));
  const pasted: Term = { kind: 'text', field: null, position: 0, isWhole: false, text, origin: 'pasted' };
  try {
    return { kind: 'and', operands: [...filters.map(parseQuery), ...(ofSource ? [ofSource] : []), pasted] };
  } catch {
    return null;
  }
}

/** The query as pasted text, or null if it is meant as a query. `parsed` is null for a wrong query. */
export function pastedOf(query: string, parsed: Syntax | null): Syntax | null {
  if (query.length > QUERY_MAX.chars) return null;
  const splits = splitsOf(query).slice(-READINGS_MAX);
  const operands = splits.flatMap((split) => readingOf(split, query, parsed) ?? []);
  return operands.length > 1 ? { kind: 'or', operands } : (operands[0] ?? null);
}

/** The query with its text in quotes, so that nothing in it is syntax. Null if the words alone find that text. */
export function quotedQueryOf(query: string): string | null {
  const text = textBeforeFilters(query, { onlyAfterAnd: true });
  if (!SPECIAL.test(text)) return null;
  return query.replace(text, () => quoted(text));
}
