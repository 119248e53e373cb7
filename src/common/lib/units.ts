// Sizes and ages in settings, as people write them. The chart's templates/_units.tpl reads the same forms.
import { parseDurationMs, UNITS_MS } from './duration.ts';

const WHOLE = /^\d+$/;
/** No `m`: to Kubernetes, 500m is half a byte. */
const SIZE = /^(\d{1,15}(?:\.\d{1,9})?) ?(?:B|([kKMGT])(i?)B?)$/;

/** Of a prefix from k to e in any case, or of none. */
export const bytesPer = (prefix: string | undefined, isBinary: boolean): number =>
  prefix ? (isBinary ? 1024 : 1000) ** (1 + 'kmgtpe'.indexOf(prefix.toLowerCase())) : 1;

/** Bytes of `1000`, `6Gi`, `1.5GiB` or `500MB`, rounded down. Null for anything else. */
export function bytesOf(text: string): number | null {
  if (WHOLE.test(text)) return Number(text);
  const [, amount, prefix, binary] = SIZE.exec(text) ?? [];
  if (amount === undefined) return null;
  return wholeOf(Number(amount) * bytesPer(prefix, Boolean(binary)));
}

/** Milliseconds of `1000`, `7d` or `1h30m`, rounded down. Null for anything else. */
export function millisecondsOf(text: string): number | null {
  if (WHOLE.test(text)) return Number(text);
  const ms = parseDurationMs(text);
  return ms === null ? null : wholeOf(ms);
}

/** The precision hides the errors of binary fractions: 4.35s is 4350 ms. Null for what would become 0, which often means no limit. */
function wholeOf(value: number): number | null {
  const whole = Math.floor(Number.isInteger(value) ? value : Number(value.toPrecision(15)));
  return whole === 0 && value > 0 ? null : whole;
}

/** The value of a topic's setting as Kafka writes it: `7d` of `retention.ms` becomes `604800000`. Other values stay as they are. */
export function withoutUnit(name: string, value: string): string {
  if (WHOLE.test(value)) return value;
  const number = name.endsWith('.ms')
    ? millisecondsOf(value)
    : name.endsWith('.bytes')
      ? bytesOf(value)
      : null;
  return number === null ? value : String(number);
}

const BINARY_UNITS = [...'TGMK'].map((prefix) => [`${prefix}iB`, bytesPer(prefix, true)] as const);
const DECIMAL_UNITS = [...'TGMk'].map((prefix) => [`${prefix}B`, bytesPer(prefix, false)] as const);
const TIME_UNITS = (['d', 'h', 'm', 's', 'ms'] as const).map((unit) => [unit, UNITS_MS[unit]] as const);
const SIZE_UNITS = [...BINARY_UNITS, ...DECIMAL_UNITS].sort(([, one], [, other]) => other - one);

/** The opposite of `withoutUnit`. A value that is no round number of any unit is rounded, and begins with `~`. */
export function withUnit(name: string, value: string): string {
  const all = name.endsWith('.ms') ? TIME_UNITS : name.endsWith('.bytes') ? SIZE_UNITS : [];
  const number = Number(value);
  const units = WHOLE.test(value) ? all.filter(([, size]) => size <= number) : [];
  const round = units.find(([, size]) => (10 * number) % size === 0 && number / size < 10_000);
  if (round !== undefined) return `${number / round[1]}${round[0]}`;
  const [unit, size] = units[0] ?? [];
  return size === undefined ? value : `~${Number((number / size).toPrecision(3))}${unit}`;
}
