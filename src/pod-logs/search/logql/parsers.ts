// The parsers of LogQL, which make labels of a line. Unlike fields/json.ts, `| json` needs to know where arrays and objects are.
import { labelNameOf } from '../../../common/contract/loki.ts';
import { Expression } from '../../../common/regexp/expression.ts';
import { withoutColours } from '../fields/colours.ts';
import { closingQuote, FIELDS_MAX, type Fields, NAME_CHARS_MAX, unquoted } from '../fields/json.ts';
import { addLogfmtFields } from '../fields/logfmt.ts';
import type { Path, Stage } from '../protocol/logql.ts';
import type { Row } from './row.ts';
import { refusal } from './tokens.ts';

export type Parser = (row: Row) => void;
type Picks = Extract<Stage, { kind: 'json' | 'logfmt' }>['picks'];

export const JSON_ERROR = 'JSONParserErr';
const DEPTH_MAX = 32;
/** Python writes NaN and Infinity. */
const SCALAR = /-?(?:\d[\d.eE+-]*|Infinity)|true|false|null|NaN/y;

/**
 * Calls `visit` with the path and the text of each whole value in a line, inner ones first. The path is reused. Like Loki, it reads up to
 * the end of the first object or array, or up to a flaw, as in a line that was cut. Returns false after a flaw.
 */
function visitJson(line: string, visit: (path: Path, value: string, isScalar: boolean) => void): boolean {
  const path: (string | number)[] = [];
  let [at, values] = [0, 0];
  const next = (): string | undefined => {
    while (line.charCodeAt(at) <= 0x20) at += 1;
    return line[at];
  };
  const take = (sign: string): boolean => {
    const isNext = next() === sign;
    if (isNext) at += 1;
    return isNext;
  };
  const string = (): string | null => {
    const close = next() === '"' ? closingQuote(line, at) : -1;
    if (close < 0) return null;
    const open = at;
    at = close + 1;
    return unquoted(line, open, close);
  };
  const scalar = (): string | null => {
    SCALAR.lastIndex = at;
    const [text] = SCALAR.exec(line) ?? [];
    at += text?.length ?? 0;
    return text === 'null' ? '' : (text ?? null);
  };
  const items = (close: string, nameChars: number): boolean => {
    for (let place = 0; !take(close); place += 1) {
      if (place > 0 && !take(',')) return false;
      const step = close === ']' ? place : string();
      if (step === null || (close === '}' && !take(':'))) return false;
      path.push(step);
      if (!value(nameChars + (typeof step === 'string' ? step.length : 0))) return false;
      path.pop();
    }
    return true;
  };
  const value = (nameChars: number): boolean => {
    if (path.length > DEPTH_MAX || values >= FIELDS_MAX || nameChars > NAME_CHARS_MAX) return false;
    const [first, from] = [next(), at];
    if (take('{') || take('[')) {
      if (!items(first === '{' ? '}' : ']', nameChars)) return false;
      visit(path, line.slice(from, at), false);
      return true;
    }
    values += 1;
    const text = first === '"' ? string() : scalar();
    if (text !== null) visit(path, text, true);
    return text !== null;
  };
  return value(0);
}

/** The label that `| json` gives a scalar; null within an array. */
const jsonLabelOf = (path: Path): string | null =>
  path.some((step) => typeof step === 'number') ? null : labelNameOf(path.join('_'));

/** Calls `found` with each label that `| json` makes of a line. Returns false unless the line begins with a whole object. */
export function visitJsonLabels(
  line: string,
  found: (name: string, value: string, path: Path) => void,
): boolean {
  // Loki gives no labels for an inner object that was cut.
  const inner: Parameters<typeof found>[] = [];
  const visit = (path: Path, value: string, isScalar: boolean): void => {
    const name = isScalar ? jsonLabelOf(path) : null;
    if (name !== null && path.length > 1) inner.push([name, value, [...path]]);
    else if (name !== null) found(name, value, path);
    else if (path.length === 1) for (const label of inner.splice(0)) found(...label);
  };
  return /^\s*\{/.test(line) && visitJson(line, visit);
}

function pickJson(row: Row, line: string, picks: Picks): boolean {
  // As in Loki, only the beginning of the line must be right.
  if (!/^(?:\s*\{|["[]|$)/.test(line)) return false;
  visitJson(line, (path, value) => {
    for (const pick of picks)
      if (pick.path.length === path.length && pick.path.every((step, at) => step === path[at]))
        row.extract(pick.name, value);
  });
  return true;
}

/** Loki stops parsing once a metric query has its `required` labels, and so does not notice a later flaw. */
export function jsonParser(picks: Picks, required: readonly string[] | null): Parser {
  return (row) => {
    const line = withoutColours(row.line);
    const isJson =
      picks.length > 0
        ? pickJson(row, line, picks)
        : visitJsonLabels(line, (name, value) => row.extract(name, value));
    if (!isJson && !required?.every((name) => row.label(name)?.origin === 'parsed'))
      row.fail(JSON_ERROR, 'the line is not a JSON object');
  };
}

/** As in Loki, a quotation that was cut gives no label, and neither does the text in it. */
export function logfmtFieldsOf(coloured: string): Fields {
  const line = withoutColours(coloured);
  const fields: Fields = { names: [], values: [] };
  addLogfmtFields(line, fields);
  const { names, values } = fields;
  const cut = values.findLastIndex((value) => value[0] === '"');
  if (cut < 0) return fields;
  const start = line.lastIndexOf(`${names[cut]}=${values[cut]}`);
  const isCut = start >= 0 && closingQuote(line, line.indexOf('"', start)) < 0;
  return isCut ? { names: names.slice(0, cut), values: values.slice(0, cut) } : fields;
}

export function logfmtParser(picks: Picks): Parser {
  return (row) => {
    const { names, values } = logfmtFieldsOf(row.line);
    for (const [at, key] of names.entries()) {
      const value = values[at] as string;
      if (picks.length === 0 && value !== '') row.extract(labelNameOf(key), value);
      for (const { name, path } of picks) if (path[0] === key) row.extract(name, value);
    }
  };
}

/** The size of the expression must have been checked. */
export function regexpParser(source: string, position: number): Parser {
  const expression = new Expression(source);
  const groups = Object.entries(expression.program.namedGroups());
  if (groups.length === 0) throw refusal(position, 'regexp needs a named group, such as (?P<status>\\d+)');
  return (row) => {
    const line = withoutColours(row.line);
    // `test` keeps count of the automaton's memory.
    if (!expression.test(line)) return;
    const matcher = expression.program.matcher(line);
    if (!matcher.find()) return;
    for (const [name, group] of groups) row.extract(labelNameOf(name), matcher.group(group) ?? '');
  };
}

/** A capture ends at the text after it. If that is missing, it takes the rest of the line. */
export function patternParser(parts: readonly string[]): Parser {
  const [start = ''] = parts;
  return (row) => {
    const line = withoutColours(row.line);
    if (!line.startsWith(start)) return;
    for (let part = 1, at = start.length; part < parts.length; part += 2) {
      const [name, after] = [parts[part] as string, parts[part + 1] as string];
      const end = after === '' ? -1 : line.indexOf(after, at);
      if (name !== '_') row.extract(name, line.slice(at, end < 0 ? line.length : end));
      if (end < 0) return;
      at = end + after.length;
    }
  };
}

/** The line filter `|>`. `<_>` stands for at least one character. As in Loki, the line must end where the pattern does, but may begin earlier. */
export function patternTest(pattern: string): (line: string) => boolean {
  const texts = pattern.split('<_>');
  const last = texts.pop() as string;
  return (line) => {
    let end = 0;
    for (const text of texts) {
      const at = line.indexOf(text, end);
      if (at < 0 || end > line.length) return false;
      end = at + text.length + 1;
    }
    return pattern === '' ? line === '' : line.length - last.length >= end && line.endsWith(last);
  };
}
