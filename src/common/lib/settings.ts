// Settings from environment variables. A program has a table of them; `readConfig` checks all and reports every problem at once.
import { isUtf8 } from 'node:buffer';
import { parseHostPort } from './addresses.ts';
import { ID, withoutUserInfo } from './text.ts';
import { bytesOf, millisecondsOf } from './units.ts';

export interface Setting<T> {
  readonly variable: string;
  /** The default, as text; null if the setting is required. */
  readonly fallback: string | null;
  /** The accepted values, for people. */
  readonly takes: string;
  readonly about: string;
  /** Throws if the text is not accepted. */
  readonly parse: (text: string) => T;
}

type Table = Readonly<Record<string, Setting<unknown>>>;
export type Values<T extends Table> = { readonly [K in keyof T]: T[K] extends Setting<infer V> ? V : never };

/** All problems of a configuration, one line each. Programs print them and exit with 78 (EX_CONFIG). */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  static readonly exitCode = 78;
  readonly problems: readonly string[];
  constructor(problems: readonly string[]) {
    super(
      problems.length === 1
        ? `invalid configuration: ${problems[0]}`
        : `invalid configuration:\n${problems.map((problem) => `  ${problem}`).join('\n')}`,
    );
    this.problems = problems;
  }
}

/** Empty variables count as not set. Throws ConfigError. */
export function readConfig<T extends Table>(
  table: T,
  environment: Readonly<Record<string, string | undefined>>,
): Values<T> {
  const problems: string[] = [];
  const values: Record<string, unknown> = {};
  for (const [name, setting] of Object.entries(table)) {
    const given = environment[setting.variable] || setting.fallback;
    if (given === null) {
      problems.push(`${setting.variable} is not set: expected ${setting.takes}`);
      continue;
    }
    try {
      values[name] = setting.parse(given);
    } catch {
      const shown = JSON.stringify(withoutUserInfo(given));
      problems.push(`${setting.variable} is ${shown}: expected ${setting.takes}`);
    }
  }
  if (problems.length > 0) throw new ConfigError(problems);
  return values as Values<T>;
}

/** `readConfig` reports the problem with the setting's own words. */
const refuse = (): never => {
  throw new Error('not accepted');
};

export const text = (
  variable: string,
  fallback: string | null,
  about: string,
  pattern = /^[\s\S]+$/,
  takes = 'text',
): Setting<string> => ({
  variable,
  fallback,
  about,
  takes,
  parse: (value) => (pattern.test(value) && isUtf8(Buffer.from(value)) ? value : refuse()),
});

export const id = (variable: string, fallback: string, about: string): Setting<string> =>
  text(
    variable,
    fallback,
    about,
    ID,
    'lower-case letters, digits and dashes, 63 at most, beginning and ending with a letter or digit',
  );

export const file = (variable: string, about: string): Setting<string> =>
  text(variable, '', about, /^[\s\S]*$/, 'a file or nothing');

/** Without an address Node listens on all, of IPv6 and IPv4. */
export const listenHost = (
  variable: string,
  about: string,
  ifEmpty = 'all IPv6 and IPv4 addresses are used',
): Setting<string> => text(variable, '', `${about}. If empty, ${ifEmpty}`, /^\S*$/, 'an address, or nothing');

/** Texts that match `pattern`, separated by commas. */
export const list = (
  variable: string,
  about: string,
  pattern: RegExp,
  takes: string,
): Setting<readonly string[]> => ({
  variable,
  fallback: '',
  about,
  takes: `${takes}, separated by commas, or nothing`,
  parse: (value) =>
    value === '' ? [] : value.split(',').map((part) => (pattern.test(part.trim()) ? part.trim() : refuse())),
});

/** The value is null if the variable is not set. */
export const optional = <T>(inner: Setting<T>): Setting<T | null> => ({
  ...inner,
  fallback: '',
  takes: `${inner.takes}, or nothing`,
  parse: (value) => (value === '' ? null : inner.parse(value)),
});

type Range = readonly [low: number, high: number];

/** Returns a function that declares settings of one kind. `read` returns null for text that is no such number. */
const numeric =
  (read: (text: string) => number | null, takes: (low: number, high: number) => string) =>
  (variable: string, fallback: number, [low, high]: Range, about: string): Setting<number> => ({
    variable,
    fallback: String(fallback),
    about,
    takes: takes(low, high),
    parse(value) {
      const number = read(value);
      return number !== null && number >= low && number <= high ? number : refuse();
    },
  });

const matching = (pattern: RegExp) => (text: string) => (pattern.test(text) ? Number(text) : null);

export const whole = numeric(matching(/^\d+$/), (low, high) => `a whole number from ${low} to ${high}`);
export const real = numeric(matching(/^\d+(\.\d+)?$/), (low, high) => `a number from ${low} to ${high}`);
export const size = numeric(
  bytesOf,
  (low, high) => `${low} to ${high} bytes, or such a size with a unit, as in 64Mi`,
);
export const time = numeric(
  millisecondsOf,
  (low, high) => `${low} to ${high} milliseconds, or such a time with a unit, as in 30s or 7d`,
);

export const choice = <const C extends readonly string[]>(
  variable: string,
  fallback: C[number],
  choices: C,
  about: string,
): Setting<C[number]> => ({
  variable,
  fallback,
  about,
  takes: choices.join(' | '),
  parse: (value) => (choices.includes(value) ? value : refuse()),
});

export const flag = (variable: string, fallback: boolean, about: string): Setting<boolean> => ({
  variable,
  fallback: String(fallback),
  about,
  takes: 'true or false',
  parse: (value) => (value === 'true' ? true : value === 'false' ? false : refuse()),
});

function baseUrl(value: string): string {
  const url = new URL(value);
  if (!['http:', 'https:'].includes(url.protocol) || url.search || url.hash) refuse();
  return url.href.replace(/\/$/, '');
}

export const url = (variable: string, fallback: string | null, about: string): Setting<string> => ({
  variable,
  fallback,
  about,
  takes: 'an http:// or https:// URL',
  parse: baseUrl,
});

export const urls = (
  variable: string,
  fallback: string | null,
  about: string,
): Setting<readonly string[]> => ({
  variable,
  fallback,
  about,
  takes: 'http:// or https:// URLs, separated by commas',
  parse: (value) => value.split(',').map((part) => baseUrl(part.trim())),
});

const isAddress = (value: string): boolean => (parseHostPort(value)?.port ?? 0) > 0;

export const hostPort = (variable: string, fallback: string | null, about: string): Setting<string> => ({
  variable,
  fallback,
  about,
  takes: 'host:port',
  parse: (value) => (isAddress(value) ? value : refuse()),
});

/** The value is '' if the variable is not set. `{ordinal}` may occur in it, so that all loggers can have the same setting. */
export const advertised = (variable: string, about: string): Setting<string> => ({
  variable,
  fallback: '',
  about: `${about}. {ordinal} is replaced by the number at the end of DLOG_ID`,
  takes: 'host:port or nothing',
  parse: (value) => (value === '' || isAddress(value.replaceAll('{ordinal}', '0')) ? value : refuse()),
});

export interface Peer {
  readonly id: string;
  /** host:port */
  readonly peer: string;
}

export const peerList = (variable: string, about: string): Setting<readonly Peer[]> => ({
  variable,
  fallback: '',
  about,
  takes: 'id=host:port,… or nothing',
  parse: (value) =>
    value === ''
      ? []
      : value.split(',').map((part) => {
          const [name = '', peer = '', ...rest] = part.split('=');
          return ID.test(name) && isAddress(peer) && rest.length === 0 ? { id: name, peer } : refuse();
        }),
});
