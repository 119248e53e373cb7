// What the functions of templates do with texts. One whose result can be far larger than its arguments asks the meter first.
import type { Matcher } from 're2js';
import type { Expression } from '../../../../common/regexp/expression.ts';
import type { Meter } from './meter.ts';
import { fail, type Value } from './values.ts';

const MATCHES_PER_TIME_CHECK = 32;

/** As in Go, an empty match directly after another match does not count. */
export function* matchesOf(expression: Expression, text: string, meter: Meter): Generator<Matcher> {
  meter.checkTime();
  // `test` keeps count of the automaton's memory.
  if (!expression.test(text)) return;
  const matcher = expression.program.matcher(text);
  for (let count = 1, end = -1; matcher.find(); count += 1) {
    meter.spend(0);
    if (count % MATCHES_PER_TIME_CHECK === 0) meter.checkTime();
    if (matcher.end() > end) yield matcher;
    end = matcher.end();
  }
}

export function replaceMatches(
  expression: Expression,
  text: string,
  meter: Meter,
  replace: (match: Matcher) => string,
): string {
  let [result, end] = ['', 0];
  for (const match of matchesOf(expression, text, meter)) {
    result += text.slice(end, match.start()) + replace(match);
    meter.expect(result.length);
    end = match.end();
  }
  return result + text.slice(end);
}

/** Fills in `$1`, `$name` and `${name}`. An unknown group is empty. */
export function expanded(replacement: string, match: Matcher, meter: Meter): string {
  meter.spend(replacement.length);
  return replacement.replace(/\$(?:\$|(\w+)|\{(\w+)\})/g, (_, bare?: string, braced?: string) => {
    const name = bare ?? braced;
    if (name === undefined) return '$';
    const named = match.pattern().namedGroups();
    const group = /^(?:0|[1-9]\d*)$/.test(name)
      ? Number(name)
      : Object.hasOwn(named, name)
        ? named[name]
        : -1;
    const text =
      group === undefined || group < 0 || group > match.groupCount() ? '' : (match.group(group) ?? '');
    meter.spend(text.length);
    return text;
  });
}

/** The first `most` occurrences; all if it is negative. An empty `old` is around each character. */
export function replaced(text: string, old: string, fresh: string, most: number, meter: Meter): string {
  const parts = old === '' ? ['', ...text, ''] : text.split(old);
  const count = most < 0 ? parts.length : Math.min(parts.length, most + 1);
  meter.expect(text.length + (count - 1) * (fresh.length - old.length));
  return [parts.slice(0, count).join(fresh), ...parts.slice(count)].join(old);
}

export function repeated(text: string, count: number, meter: Meter): string {
  meter.expect(text.length * count);
  return count < 0 ? fail('the count is negative') : text.repeat(text === '' ? 0 : count);
}

export const indented = (count: number, text: string, meter: Meter): string =>
  replaced(`\n${text}`, '\n', `\n${repeated(' ', count, meter)}`, -1, meter);

export function trimmed(text: string, cutset: string, side?: 'left' | 'right'): string {
  const [cut, characters] = [new Set(cutset), [...text]];
  const isKept = (character: string): boolean => !cut.has(character);
  const from = side === 'right' ? 0 : characters.findIndex(isKept);
  const to = side === 'left' ? characters.length : characters.findLastIndex(isKept) + 1;
  return from < 0 ? '' : characters.slice(from, to).join('');
}

export const withoutPrefix = (text: string, prefix: string): string =>
  text.startsWith(prefix) ? text.slice(prefix.length) : text;
export const withoutSuffix = (text: string, suffix: string): string =>
  text.endsWith(suffix) ? text.slice(0, text.length - suffix.length) : text;

export function sliced<Items extends Buffer | Value[]>(items: Items, from: number, to = items.length): Items {
  if (from < 0 || from > to || to > items.length) fail(`${from} to ${to} is out of range`);
  return items.slice(from, to) as Items;
}

/** Go counts the bytes of a text. */
export const bytesOf = (text: string, from: number, to?: number): string =>
  sliced(Buffer.from(text), from, to).toString();

export function aligned(width: number, text: string, isLeft: boolean, meter: Meter): string {
  if (width < 0) return text;
  const characters = [...text];
  const padding = repeated(' ', Math.max(0, width - characters.length), meter);
  if (isLeft) return characters.slice(0, width).join('') + padding;
  return padding + characters.slice(Math.max(0, characters.length - width)).join('');
}

/** Go never turns one letter into several, as ß into SS. */
export const upper = (text: string): string =>
  text.replace(/[a-z]+|\P{ASCII}/gu, (part) =>
    part.toUpperCase().length > part.length ? part : part.toUpperCase(),
  );

export const urlEncoded = (text: string): string =>
  encodeURIComponent(text.toWellFormed())
    .replace(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`)
    .replaceAll('%20', '+');

export function urlDecoded(text: string): string {
  if (/%(?![\da-f]{2})/i.test(text)) fail('invalid URL escape');
  return text
    .replaceAll('+', ' ')
    .replace(/(?:%..)+/g, (escapes) => Buffer.from(escapes.replaceAll('%', ''), 'hex').toString());
}

/** Like Loki's, it gives a message as its result and not as an error. */
export const base64Decoded = (text: string): string =>
  /^[a-z\d+/]*={0,2}$/i.test(text) ? Buffer.from(text, 'base64').toString() : 'illegal base64 data';
