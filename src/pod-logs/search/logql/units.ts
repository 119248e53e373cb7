// Numbers, durations and sizes as LogQL writes them, in queries and in the values of labels. Each reader returns null for other text.
import { UNITS_MS } from '../../../common/lib/duration.ts';
import { bytesPer } from '../../../common/lib/units.ts';
import type { Unit } from '../protocol/logql.ts';

const CHARS_MAX = 64;
const MS: Readonly<Record<string, number>> = { ...UNITS_MS, µs: 1e-3, μs: 1e-3, y: 365 * UNITS_MS.d };
const DECIMAL = String.raw`(?:\d+(?:\.\d*)?|\.\d+)`;
const PART = `(${DECIMAL})(${Object.keys(MS).join('|')})`;
const [PARTS, DURATION] = [new RegExp(PART, 'g'), new RegExp(`^[+-]?(?:${PART})+$`)];
const NUMBER = new RegExp(String.raw`^[+-]?${DECIMAL}(?:e[+-]?\d+)?$`, 'i');
const SIZE = new RegExp(`^(${DECIMAL}) ?(?:([kmgtpe])(i?))?b?$`, 'i');

const numberOf = (text: string): number | null =>
  text.length <= CHARS_MAX && NUMBER.test(text) ? Number(text) : null;

function secondsOf(text: string): number | null {
  if (text === '0') return 0;
  if (text.length > CHARS_MAX || !DURATION.test(text)) return null;
  let nanos = 0;
  // `matchAll` would copy the expression for each value.
  for (let part = PARTS.exec(text); part !== null; part = PARTS.exec(text))
    nanos += Math.round(Number(part[1]) * Math.round(1e6 * (MS[part[2] as string] as number)));
  return (text[0] === '-' ? -nanos : nanos) / 1e9;
}

function bytesOf(text: string): number | null {
  const [, count, prefix, binary] = (text.length <= CHARS_MAX && SIZE.exec(text)) || [];
  if (count === undefined) return null;
  return Math.floor(Number(count) * bytesPer(prefix, Boolean(binary)));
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
