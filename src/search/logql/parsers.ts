// The parsers of LogQL, which make labels of a line. Unlike fields/json.ts, `| json` needs to know where arrays and objects are.
import { labelNameOf } from '../../contract/loki.ts';
import { Expression } from '../expression.ts';
import { withoutColours } from '../fields/colours.ts';
import { addJsonFields, closingQuote, type Fields, unquoted } from '../fields/json.ts';
import { addLogfmtFields } from '../fields/logfmt.ts';
import type { Path, Stage } from '../protocol/logql.ts';
import type { Row } from './row.ts';
import { refusal } from './tokens.ts';

export type Parser = (row: Row) => void;
type Picks = Extract<Stage, { kind: 'json' | 'logfmt' }>['picks'];

/** What ends a scalar, or lies between two tokens. */
const isGap = (code: number): boolean => code <= 0x20 || code === 0x2c || code === 0x3a;
const isClosing = (character?: string): boolean => character === '}' || character === ']';

/**
 * Calls `visit` with the path and the text of each value in a row's line, inner ones first. The path is reused. Returns false, without a
 * call, unless the line is a JSON object.
 */
export function visitJson(row: Row, visit: (path: Path, value: string, isScalar: boolean) => void): boolean {
  const line = withoutColours(row.line);
  // This also bounds the depth and the number of values.
  if (!row.entry.jsonLines.includes(line) && !addJsonFields(line, { names: [], values: [] })) return false;
  const path: (string | number)[] = [];
  let at = 0;
  const skipGap = (): void => {
    while (isGap(line.charCodeAt(at))) at += 1;
  };
  const string = (): string => {
    const open = at;
    at = closingQuote(line, open) + 1;
    return unquoted(line, open, at - 1);
  };
  const value = (): void => {
    skipGap();
    const [from, first] = [at, line[at]];
    if (first === '"') visit(path, string(), true);
    else if (first === '{' || first === '[') {
      items(first === '{');
      visit(path, line.slice(from, at), false);
    } else {
      while (!isGap(line.charCodeAt(at)) && !isClosing(line[at])) at += 1;
      visit(path, line.startsWith('null', from) ? '' : line.slice(from, at), true);
    }
  };
  const items = (areNamed: boolean): void => {
    at += 1;
    skipGap();
    for (let place = 0; !isClosing(line[at]); place += 1) {
      path.push(areNamed ? string() : place);
      value();
      path.pop();
      skipGap();
    }
    at += 1;
  };
  value();
  return true;
}

/** The label that `| json` gives a scalar; null within an array. */
export const jsonLabelOf = (path: Path): string | null =>
  path.some((step) => typeof step === 'number') ? null : labelNameOf(path.join('_'));

export function jsonParser(picks: Picks): Parser {
  return (row) => {
    const isJson = visitJson(row, (path, value, isScalar) => {
      const name = picks.length === 0 && isScalar ? jsonLabelOf(path) : null;
      if (name !== null) row.extract(name, value);
      for (const pick of picks)
        if (pick.path.length === path.length && pick.path.every((step, at) => step === path[at]))
          row.extract(pick.name, value);
    });
    if (!isJson) row.fail('JSONParserErr', 'the line is not a JSON object');
  };
}

export function logfmtFieldsOf(line: string): Fields {
  const fields = { names: [], values: [] };
  addLogfmtFields(withoutColours(line), fields);
  return fields;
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
