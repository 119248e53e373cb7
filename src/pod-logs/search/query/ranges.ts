// Compares values with the bounds of a range. The bounds choose the scale, and a value that is not on that scale is not in the range.
import { isIP } from 'node:net';
import { dateMs, epochMs } from '../../../common/lib/moments.ts';
import { UNITS } from '../fields/formats.ts';
import { fold } from '../words.ts';
import { NUMBER, type Quantity, quantityOf, unitOfField } from './quantities.ts';
import { type Bound, presenceOf, type Syntax, type Term } from './syntax.ts';

/** The place of a text on a scale, or null if it has none. */
type Scale = (text: string) => number | bigint | string | null;

export function between(low: Bound | null, high: Bound | null, scale: Scale): (value: string) => boolean {
  const [from, to] = [low && scale(low.value), high && scale(high.value)];
  return (value) => {
    const key = scale(value);
    if (key === null) return false;
    const isAbove = from === null || (low?.isIncluded ? key >= from : key > from);
    return isAbove && (to === null || (high?.isIncluded ? key <= to : key < to));
  };
}

/** A double rounds these. JavaScript compares a BigInt with a number exactly. */
const LONG_INTEGER = /^-?\d{16,64}$/;

/** A plain number is in `unit`. Without one it is a size in bytes, but no duration except 0. */
function quantities(kind: Quantity['kind'], unit: Quantity | null): Scale {
  const factorOf = (of: Quantity['kind']): number | null =>
    unit?.kind === of ? unit.value : of === 'size' ? 1 : null;
  return (text) => {
    if (kind === 'number' && NUMBER.test(text)) return LONG_INTEGER.test(text) ? BigInt(text) : Number(text);
    const found = quantityOf(text);
    if (found === null) return null;
    if (found.kind === kind) return found.value;
    if (kind !== 'number' && found.kind !== 'number') return null;
    const factor = factorOf(kind === 'number' ? found.kind : kind);
    if (factor === null) return found.value === 0 ? 0 : null;
    return Number((kind === 'number' ? found.value / factor : found.value * factor).toPrecision(15));
  };
}

const MAPPED_IPV4 = 0xffffn << 32n;
const ADDRESS_CHARS_MAX = 64;

const ipv4Of = (text: string): bigint =>
  BigInt(text.split('.').reduce((sum, part) => 256 * sum + Number(part), 0));

function ipv6Of(text: string): bigint {
  const [, start = text, ipv4] = /^(.*:)(\d+\.[\d.]+)$/.exec(text) ?? [];
  const [head = [], tail = []] = (ipv4 === undefined ? text : `${start}0:0`)
    .split('::')
    .map((half) => half.split(':').filter((group) => group !== ''));
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill('0'), ...tail];
  return BigInt(`0x${groups.map((group) => group.padStart(4, '0')).join('')}`) | ipv4Of(ipv4 ?? '0');
}

/** An address, which may have a port, as 128 bits. An IPv4 address equals its mapped form, which Node logs. */
function addressOf(text: string): bigint | null {
  if (text.length > ADDRESS_CHARS_MAX) return null;
  const host = text.replace(/^\[(.*)\](?::\d+)?$|^([\d.]+):\d+$|%.*/, '$1$2');
  const family = isIP(host);
  return family === 0 ? null : family === 4 ? MAPPED_IPV4 | ipv4Of(host) : ipv6Of(host);
}

const ADDRESSES =
  /(?<![\w.])\d{1,3}(?:\.\d{1,3}){3}(?!\.?\w)|(?<![\w:])(?:[\da-f]{0,4}:){2,8}(?:\d{1,3}(?:\.\d{1,3}){3}|[\da-f]{0,4})(?!\w)/gi;

/**
 * For a network such as 10.0.0.0/8, or an IPv6 address, which has several spellings: tests whether a value contains an address in it.
 * Null for other text.
 */
export function networkTest(text: string): ((value: string) => boolean) | null {
  const [, host = '', prefix] = /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const family = isIP(host);
  const hostBits = (family === 4 ? 32 : 128) - Number(prefix ?? 128);
  if (family === 0 || hostBits < 0) return null;
  const networkOf = (address: bigint | null): bigint | null =>
    address === null ? null : address >> BigInt(hostBits);
  const network = networkOf(addressOf(host));
  return (value) => (value.match(ADDRESSES) ?? []).some((one) => networkOf(addressOf(one)) === network);
}

const times: Scale = (text) => {
  const ms = dateMs(text, 'utc') ?? epochMs(text);
  return Number.isNaN(ms) ? null : ms;
};

/** 1.10.0 is above 1.9.0, and a pre-release below its release. */
const versions: Scale = (text) => {
  const [, numbers, label] = /^v?(\d{1,9}(?:\.\d{1,9}){1,3})(-[\w.-]+)?(?:\+[\w.-]+)?$/.exec(text) ?? [];
  if (numbers === undefined) return null;
  const parts = [...numbers.split('.'), '0', '0'].slice(0, 4);
  return parts.map((part) => part.padStart(9, '0')).join('') + (label ?? '~');
};

/** Null if one bound is a duration and the other a plain number of no known unit. */
export function scaleOf(bounds: readonly string[], field: string): Scale | null {
  const fits = (scale: Scale): boolean => bounds.length > 0 && bounds.every((one) => scale(one) !== null);
  const kinds = new Set(bounds.map((one) => quantityOf(one)?.kind));
  if (!kinds.has(undefined) && bounds.length > 0) {
    kinds.delete('number');
    const scale = quantities([...kinds][0] ?? 'number', unitOfField(field));
    if (kinds.size <= 1) return fits(scale) ? scale : null;
  }
  return [times, addressOf, versions].find(fits) ?? fold;
}

/** For a range of durations: what else it finds, where a line's format gives a unit to the plain numbers of this field. */
export function rangesInFormats({ field, position, low, high }: Extract<Term, { kind: 'range' }>): Syntax[] {
  if (![low, high].some((bound) => bound !== null && quantityOf(bound.value)?.kind === 'duration')) return [];
  return UNITS.filter(({ fields }) => fields.includes(field ?? '')).map(
    ({ unit, beside, written = NUMBER }) => {
      const scale = quantities('duration', quantityOf(`1${unit}`));
      const isInRange = between(low, high, scale);
      const isComparable = [low, high].every((bound) => bound === null || scale(bound.value) !== null);
      const test = (value: string): boolean => isComparable && written.test(value) && isInRange(value);
      const operands: Syntax[] = [{ kind: 'test', field, position, test, like: null, cost: 0 }];
      if (beside !== undefined) operands.push(presenceOf(beside));
      return { kind: 'and', operands };
    },
  );
}
