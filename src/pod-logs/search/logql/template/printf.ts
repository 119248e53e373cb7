// Go's `print` and `printf`, with the verbs v, s, q, t, d, x, f and e.
import type { Meter } from './meter.ts';
import { floatText, textOf, typeOf, unsupportedNow, type Value, withLongExponent } from './values.ts';

const DIRECTIVE = /%([-+0 ]*)(\d{0,7})(?:\.(\d{0,2}))?(.?)/gsu;
/** The limit of `toFixed`. */
const DIGITS_MAX = 100;
const NAMED_ESCAPES: Readonly<Record<string, string>> = {
  '\u0007': 'a',
  '\b': 'b',
  '\f': 'f',
  '\n': 'n',
  '\r': 'r',
  '\t': 't',
  '\v': 'v',
  '\\': '\\',
  '"': '"',
};

function escaped(character: string): string {
  const point = character.codePointAt(0) as number;
  const [letter, digits] = point < 0x80 ? ['x', 2] : point < 0x10000 ? ['u', 4] : ['U', 8];
  return `\\${NAMED_ESCAPES[character] ?? letter + point.toString(16).padStart(digits, '0')}`;
}

const quoted = (text: string): string => `"${text.replace(/[\\"]|(?! )[\p{C}\p{Z}]/gu, escaped)}"`;

/** JavaScript rounds an exact half up, and Go to the even digit. */
function rounded(size: number, digits: number, method: 'toFixed' | 'toExponential'): string {
  if (method === 'toFixed' && size >= 1e21) return `${BigInt(size)}${(0).toFixed(digits).slice(1)}`;
  const half = new RegExp(String.raw`^(\d+\.\d{${digits}})(?<=[02468]\.?)50*(e.*)?$`);
  const [, even, exponent = ''] = half.exec(size[method](DIGITS_MAX)) ?? [];
  return even === undefined ? size[method](digits) : even.replace(/\.$/, '') + exponent;
}

/** Null if the verb does not fit the value. */
function converted(value: Value, verb: string, precision: number | null, meter: Meter): string | null {
  if (typeof value === 'bigint') {
    if (!'vdx'.includes(verb)) return null;
    const digits = (value < 0n ? -value : value).toString(verb === 'x' ? 16 : 10);
    return (value < 0n ? '-' : '') + digits.padStart(precision ?? 0, '0');
  }
  if (typeof value === 'number') {
    if (verb === 'x' || (verb === 'v' && precision !== null)) throw unsupportedNow(`%${verb} of this float`);
    if (!'vfe'.includes(verb)) return null;
    if (verb === 'v' || !Number.isFinite(value)) return floatText(value);
    const digits = rounded(Math.abs(value), precision ?? 6, verb === 'f' ? 'toFixed' : 'toExponential');
    return (value < 0 || Object.is(value, -0) ? '-' : '') + withLongExponent(digits);
  }
  if (typeof value === 'boolean') return 'vt'.includes(verb) ? String(value) : null;
  if (value === null) return verb === 'v' ? textOf(value, meter) : null;
  if (typeof value === 'object' && verb !== 'v') throw unsupportedNow(`%${verb} of a ${typeOf(value)}`);
  const whole = textOf(value, meter);
  if (verb === 'x') return Buffer.from(whole).toString('hex', 0, precision ?? undefined);
  const text = precision === null ? whole : [...whole].slice(0, precision).join('');
  return verb === 'q' ? quoted(text) : 'vs'.includes(verb) ? text : null;
}

function padded(text: string, isNumber: boolean, flags: string, width: number): string {
  const plus = flags.includes('+') ? '+' : flags.includes(' ') ? ' ' : '';
  const signed = isNumber && !/^[+-]/.test(text) ? plus + text : text;
  const length = width === 0 ? 0 : width + signed.length - [...signed].length;
  if (flags.includes('-')) return signed.padEnd(length);
  if (!flags.includes('0')) return signed.padStart(length);
  const sign = isNumber ? (/^[+ -]/.exec(signed)?.[0] ?? '') : '';
  return sign + signed.slice(sign.length).padStart(length - sign.length, '0');
}

/** As in Go, a wrong or missing argument shows in the text. */
export function printf(format: string, values: readonly Value[], meter: Meter): string {
  const typed = (value: Value): string => (value === null ? '' : `${typeOf(value)}=`) + textOf(value, meter);
  let used = 0;
  const text = format.replace(DIRECTIVE, (whole, flags: string, width: string, digits, verb: string) => {
    meter.spend(Number(width) + Number(digits ?? 0));
    if (verb === '%' || verb === '') return verb || '%!(NOVERB)';
    if (!'vsqtdxfe'.includes(verb)) throw unsupportedNow(`${whole} in printf`);
    const value = values[used++];
    if (value === undefined) return `%!${verb}(MISSING)`;
    const own = converted(value, verb, digits === undefined ? null : Number(digits), meter);
    const isNumber = typeof value === 'bigint' || typeof value === 'number';
    return own === null ? `%!${verb}(${typed(value)})` : padded(own, isNumber, flags, Number(width));
  });
  return used < values.length ? `${text}%!(EXTRA ${values.slice(used).map(typed).join(', ')})` : text;
}

/** A space separates two values of which neither is a text. */
export const print = (values: readonly Value[], meter: Meter): string =>
  values
    .map((value, at) => {
      const isApart = at > 0 && typeof value !== 'string' && typeof values[at - 1] !== 'string';
      return (isApart ? ' ' : '') + textOf(value, meter);
    })
    .join('');
