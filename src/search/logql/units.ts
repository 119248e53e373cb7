// Numbers, durations and sizes as LogQL writes them, in queries and in the values of labels. Each reader returns null for other text.
import type { Unit } from '../protocol/logql.ts';

const CHARS_MAX = 64;
const NANOS: Readonly<Record<string, number>> = {
  ns: 1,
  us: 1e3,
  µs: 1e3,
  μs: 1e3,
  ms: 1e6,
  s: 1e9,
  m: 60e9,
  h: 3600e9,
  d: 86_400e9,
  w: 7 * 86_400e9,
  y: 365 * 86_400e9,
};
const DECIMAL = String.raw`(?:\d+(?:\.\d*)?|\.\d+)`;
const PART = `(${DECIMAL})(${Object.keys(NANOS).join('|')})`;
const [PARTS, DURATION] = [new RegExp(PART, 'g'), new RegExp(`^[+-]?(?:${PART})+$`)];
const NUMBER = new RegExp(String.raw`^[+-]?${DECIMAL}(?:e[+-]?\d+)?$`, 'i');
const SIZE = new RegExp(`^(${DECIMAL}) ?(?:([kmgtpe])(i?))?b?$`, 'i');

const numberOf = (text: string): number | null =>
  text.length <= CHARS_MAX && NUMBER.test(text) ? Number(text) : null;

function secondsOf(text: string): number | null {
  if (text === '0') return 0;
  if (text.length > CHARS_MAX || !DURATION.test(text)) return null;
  let nanos = 0;
  for (const [, count, unit = ''] of text.matchAll(PARTS))
    nanos += Math.round(Number(count) * (NANOS[unit] as number));
  return (text[0] === '-' ? -nanos : nanos) / 1e9;
}

function bytesOf(text: string): number | null {
  const [, count, prefix, binary] = (text.length <= CHARS_MAX && SIZE.exec(text)) || [];
  if (count === undefined) return null;
  const power = prefix === undefined ? 0 : 1 + 'kmgtpe'.indexOf(prefix.toLowerCase());
  return Math.floor(Number(count) * (binary ? 1024 : 1000) ** power);
}

export const UNITS: Readonly<Record<Unit, (text: string) => number | null>> = {
  number: numberOf,
  duration: secondsOf,
  bytes: bytesOf,
};

/** For the value of a label, in which Go also reads NaN, infinities, and sizes such as 1,024. */
export function quantityIn(text: string, unit: Unit): number | null {
  if (unit === 'bytes') return bytesOf(text.replaceAll(',', ''));
  if (unit === 'number' && /^(?:nan|[+-]?inf(?:inity)?)$/i.test(text))
    return Number(text.replace(/inf.*/i, 'Infinity'));
  return UNITS[unit](text);
}
