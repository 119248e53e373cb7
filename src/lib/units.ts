// Sizes and ages in settings, as people write them. The chart's templates/_units.tpl reads the same forms.
import { parseDurationMs } from './duration.ts';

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
