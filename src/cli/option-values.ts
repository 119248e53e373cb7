// Parsers of option and argument values. Each throws commander's InvalidArgumentError, which becomes an error message that
// names the option and the expected values.

import { setFlagsFromString } from 'node:v8';
import { InvalidArgumentError } from 'commander';
import { OFFSET_RANGE } from '../common/contract/index.ts';
import { messageOf } from '../common/errors.ts';
import { parseHostPort } from '../common/lib/addresses.ts';
import { parseDurationMs } from '../common/lib/duration.ts';
import { parseMoment } from '../common/lib/moments.ts';
import { notEmpty } from '../common/lib/option-values.ts';
import { BUCKET_URL, ID, TOPIC_NAME } from '../common/lib/text.ts';
import { type Template, templateOf } from './record-text.ts';

const MAX_TIMEOUT_MS = 24 * 3600 * 1000;

/** A bare number means seconds. */
export const durationMs = (text: string): number | null =>
  parseDurationMs(/^\d+$/.test(text) ? `${text}s` : text);

/** A time of day, such as 14:02, means the last one: today's, or else yesterday's. */
function withDate(text: string, nowMs: number): string {
  const [, hours, minutes, seconds = '0'] = /^([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?$/.exec(text) ?? [];
  if (hours === undefined) return text;
  const date = new Date(nowMs);
  date.setHours(Number(hours), Number(minutes), Number(seconds), 0);
  if (date.getTime() > nowMs) date.setDate(date.getDate() - 1);
  return date.toISOString();
}

/** Unix time in milliseconds. `also` names what else the option takes. */
export function momentMs(text: string, nowMs: number, also = ''): number {
  const moment = parseMoment(withDate(text, nowMs), { nowMs, zone: 'local', bareSeconds: true });
  if ('ms' in moment) return moment.ms;
  throw new InvalidArgumentError(`${moment.problem.replace(/^./, (first) => first.toUpperCase())}${also}.`);
}

export function timeout(text: string): number {
  const timeoutMs = durationMs(text) ?? 0;
  if (timeoutMs > 0 && timeoutMs <= MAX_TIMEOUT_MS) return timeoutMs;
  throw new InvalidArgumentError('Expected a time such as 500ms, 30s or 5m, up to 24h.');
}

export const moment = (text: string): number => momentMs(text, Date.now());

export type Start = number | 'earliest' | 'latest';

export function offset(text: string): Start {
  if (text === 'earliest' || text === 'latest') return text;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected an offset, earliest or latest.');
}

/** Where a group continues. */
export type Position = Start | { readonly timeMs: number };

export function position(text: string): Position {
  if (/^(\d{1,15}|earliest|latest)$/.test(text)) return offset(text);
  return { timeMs: momentMs(text, Date.now(), '; earliest, latest and offsets work too') };
}

export function exactOffset(text: string): number {
  const value = offset(text);
  if (typeof value === 'number') return value;
  throw new InvalidArgumentError('Expected an offset.');
}

export function topic(text: string): string {
  if (TOPIC_NAME.test(text)) return text;
  throw new InvalidArgumentError('Expected letters, digits, dots, dashes and underscores, 249 at most.');
}

export function pattern(text: string): RegExp {
  // JavaScript cannot interrupt a match, not even for Ctrl-C. With this flag V8 changes to an engine that takes linear time when a match
  // backtracks too often.
  setFlagsFromString('--enable-experimental-regexp-engine-on-excessive-backtracks');
  try {
    return new RegExp(utf8(text));
  } catch (error) {
    throw new InvalidArgumentError(messageOf(error));
  }
}

export function format(text: string): Template {
  try {
    return templateOf(unescaped(text));
  } catch (error) {
    throw new InvalidArgumentError(messageOf(error));
  }
}

export function hostPort(text: string): string {
  if (parseHostPort(text) !== null) return text;
  throw new InvalidArgumentError('Expected host:port, such as 127.0.0.1:9092.');
}

const matching =
  (pattern: RegExp, takes: string) =>
  (text: string): string => {
    if (pattern.test(text)) return text;
    throw new InvalidArgumentError(takes);
  };

/** Of a logger or a cluster. */
export const id = matching(ID, 'Expected an id such as logger-0.');
export const offsetRange = matching(OFFSET_RANGE, 'Expected offsets such as 12-15 or 12-end.');
export const bucketUrl = matching(BUCKET_URL, 'Expected a URL such as s3://my-bucket/logs.');

/** Of a Kubernetes object or a label value. */
export const name = matching(/^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$/, 'Expected a name such as logs-1.');
export const release = matching(
  /^(?:[a-z0-9-]{1,63}\/)?[a-z0-9][a-z0-9.-]{0,62}$/,
  'Expected a name such as demo or logs/demo.',
);
/** Node.js has already replaced invalid UTF-8 by U+FFFD. */
export function utf8(text: string): string {
  if (!text.includes('\ufffd')) return text;
  throw new InvalidArgumentError('It is not UTF-8, or contains U+FFFD.');
}

export function header(text: string): { readonly key: string; readonly value: string } {
  const [, key, value] = /^([^=]+)=(.*)$/s.exec(utf8(text)) ?? [];
  if (key !== undefined && value !== undefined) return { key, value };
  throw new InvalidArgumentError('Expected KEY=VALUE.');
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', 0: '\0', '\\': '\\' };

/** Text in which `\n` and the like stand for control characters. */
export const unescaped = (text: string): string =>
  utf8(text).replace(/\\(.?)/gs, (sequence, letter: string) => {
    const character = ESCAPES[letter];
    if (character !== undefined) return character;
    throw new InvalidArgumentError(`Unknown escape ${sequence}: expected \\n, \\r, \\t, \\0 or \\\\.`);
  });

export const delimiter = (text: string): string => unescaped(notEmpty(text));

/** For options and arguments that may be repeated. */
export const all =
  <T>(parse: (text: string) => T) =>
  (text: string, previous: readonly T[] = []): readonly T[] => [...previous, parse(text)];

/** For an option that may be repeated, and may have commas. */
export const listOf =
  <Value>(parse: (text: string) => Value) =>
  (text: string, previous: readonly Value[] = []): readonly Value[] => [
    ...previous,
    ...text.split(',').map(parse),
  ];
