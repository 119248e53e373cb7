// Recognizes queries in the languages of other tools. Most are valid here, as words or as a pasted message, and just find nothing. People
// also paste lines that contain SQL or bars, so each rule asks for more than a keyword.

import type { SearchHint } from '../../../common/contract/search.ts';
import { quoted } from '../../../common/contract/search-terms.ts';
import { textBeforeFilters } from './pasted.ts';

const { raw } = String;
const QUOTED = /"(?:[^"\\]|\\.)*"|`[^`]*`|'[^']*'/gs;

interface Language {
  /** For the text in which all quoted parts are filled with underscores. A repeated group must match in one way only, or time explodes. */
  readonly shows: RegExp;
  readonly detail: string;
  /** Null if it is too much for a simple translation. `at` is where `shows` has matched. */
  readonly translate?: (text: string, at: number) => string | null;
}

const STRING = raw`("(?:[^"\\]|\\.)*"|${'`[^`]*`'})`;
const MATCHER = new RegExp(raw`\s*[{,]\s*(\w+)\s*(=~?|![=~])\s*${STRING}`, 'y');
const STAGE = new RegExp(
  raw`\s*(?:\}|\|\s*(?:json|logfmt)(?=\s*(?:$|[|!]))|(\|[=~]|![=~])\s*${STRING}|\|\s*(\w+)\s*(?:(=~?|![=~])\s*${STRING}|([<>]=?|[!=]?=)\s*([\w.]+)))`,
  'y',
);
const FIELDS_OF_LABELS: ReadonlyMap<string, string> = new Map([
  ['app', 'service'],
  ['service_name', 'service'],
  ['detected_level', 'level'],
]);

/** `label` is null for a filter on the line. */
function termOf(label: string | null, operator: string, literal: string): string {
  const text = literal[0] === '"' ? literal.slice(1, -1).replace(/\\(["\\])/g, '$1') : literal.slice(1, -1);
  const field = label === null ? '' : `${FIELDS_OF_LABELS.get(label) ?? label}:`;
  const source = text.replaceAll('/', raw`\/`);
  const value = operator.endsWith('~')
    ? `/${label === null ? source : `^(?:${source})$`}/`
    : `${label === null ? '' : '='}${quoted(text)}`;
  return `${operator[0] === '!' ? 'NOT ' : ''}${field}${value}`;
}

function fromLogql(text: string): string | null {
  const terms: string[] = [];
  let at = 0;
  const next = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at;
    const found = pattern.exec(text);
    at += found?.[0].length ?? 0;
    return found;
  };
  for (let found = next(MATCHER); found !== null; found = next(MATCHER))
    terms.push(termOf(found[1] as string, found[2] as string, found[3] as string));
  for (let found = next(STAGE); found !== null; found = next(STAGE)) {
    const [, filter, line = '', label = '', operator, literal = '', comparison, number] = found;
    if (filter !== undefined && line.length > 2) terms.push(termOf(null, filter, line));
    if (operator !== undefined) terms.push(termOf(label, operator, literal));
    if (comparison !== undefined) terms.push(`${label}:${comparison}${number}`);
  }
  return at === text.length && terms.length > 0 ? terms.join(' AND ') : null;
}

const COMMAND = [
  raw`(?:stats|timechart|chart|summarize)\s+(?:by\b|\w+\s*\(|count\b|span=)`,
  raw`(?:head|tail|limit|take|top|rare)\s+(?:-n\s*)?-?\d`,
  raw`(?:sort|order|uniq|count|top)\s+by\b`,
  raw`(?:grep|egrep|jq|wc|where|search|filter|fields|table|project|rex|eval|sort|dedup|top|parse|extract)\s+[^|]*(?:$|\|)`,
  raw`(?:json|logfmt|unpack_json|unpack_logfmt|spath|count|head|tail|sort|uniq)\s*(?:$|\|)`,
].join('|');
const LOG_TABLE = raw`["\x60]?(?:[\w.]*logs?|records|lines|default|_+)["\x60]?(?![\w.])`;
const SQL_TEST = raw`[\w.]+\s+(?:(?:NOT\s+)?(?:I?LIKE|i?like)\s+'|(?:NOT\s+)?(?:IN|in)\s*\(\s*['"\d]|IS\s+(?:NOT\s+)?NULL|BETWEEN\s+\S+\s+AND)`;

const LANGUAGES: readonly Language[] = [
  {
    shows:
      /^(?:\w+\b\s*(?:(?:by|without)\s*\([^()]*\)\s*)?\(\s*(?:[\d.]+\s*,\s*)?)*\{\s*\w+\s*(?:=~?|![=~])\s*["`]|^\|[=~]\s*["`]/,
    detail: 'This looks like LogQL, which only the Loki API accepts. Here a label is written name:value.',
    translate: fromLogql,
  },
  {
    shows: new RegExp(raw`(?<=^[^|]*)\|\s*(?:${COMMAND})|\|[=~]\s*["\x60]`),
    detail:
      'A query has no pipes: it only selects lines. Counts, statistics and the limit are separate options, as in dlog stats.',
    translate: (text, at) => (/^\s*(?:fields\s|$)/.test(text.slice(0, at)) ? null : text.slice(0, at).trim()),
  },
  {
    shows: new RegExp(
      raw`^(?i:select\s.+\sfrom\s+${LOG_TABLE})|^(?:WHERE\s|where\s+[\w.]+\s*[=<>!])|^(?:[\w.]+\s*[=<>!]+\s*[^\s=<>!]\S*\s+(?i:and|or)\s+)*${SQL_TEST}`,
    ),
    detail:
      'This looks like SQL. Write conditions such as level:>=error AND status:(500 OR 502), path:*cart*, ms:[1 TO 5] or NOT user:*.',
  },
  {
    shows: /(?:^|\s)(?:_time:[\d[]|(?:earliest|latest)=(?:-\d|now|@))/,
    detail: 'A query cannot set the time range. Use since and until.',
    translate: (text) =>
      text.replace(/(?:^|\s+)(?:AND\s+)?(?:_time:\w+|(?:earliest|latest)=\S+)/g, '').trim(),
  },
  {
    shows: /(?:^|\s)(?:sourcetype=|_stream:\{)|^index=[a-z*"]/,
    detail:
      'This looks like a query for Splunk or VictoriaLogs. Choose the topic separately, and write a field as name:value.',
  },
  {
    shows: /(?:^|[\s(])[\w.]+\s*(?:[=!:]~)\s*["'`]/,
    detail: 'A regular expression is written name:/expression/.',
    translate: (text) =>
      text.replace(
        /([\w.]+)\s*([=!:])~\s*(["'`])(.*?)\3/g,
        (_, name, sign, __, source) =>
          `${sign === '!' ? 'NOT ' : ''}${name}:/${source.replaceAll('/', raw`\/`)}/`,
      ),
  },
  {
    shows: /^\p{L}+(?:\\?\|\p{L}+)+$/u,
    detail: 'Alternatives are joined by OR.',
    translate: (text) => text.split(/\\?\|/).join(' OR '),
  },
  {
    shows: /^\{\s*\$\.\w|^select\(\s*\.\w/,
    detail: 'This looks like a filter of CloudWatch or jq. Write a field as name:value.',
  },
];
/** Its names are quoted, so it is looked for in the text as it is. */
const ELASTICSEARCH = /^\{\s*"(?:query|bool|match|match_phrase|term)"\s*:\s*\{/;

/** The hint's query keeps the filters around the text, and may be invalid. */
export function foreignHintOf(query: string): SearchHint | null {
  const code = 'foreign-syntax';
  const text = textBeforeFilters(query);
  if (ELASTICSEARCH.test(text))
    return {
      code,
      detail: "This looks like Elasticsearch's JSON. Write the query as in Kibana's search bar.",
    };
  const bare = text.replace(QUOTED, (quoted) => `${quoted[0]}${'_'.repeat(quoted.length - 2)}${quoted[0]}`);
  for (const { shows, detail, translate } of LANGUAGES) {
    const found = shows.exec(bare);
    if (found === null) continue;
    const better = translate?.(text, found.index);
    return { code, detail, ...(better && { query: query.replace(text, () => better) }) };
  }
  return null;
}
