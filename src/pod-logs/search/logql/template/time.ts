// Times in templates, always in UTC. Go describes a format by writing one reference time in it, as in 2006-01-02 15:04:05.

const NANOS_PER_SECOND = 1_000_000_000n;
const MONTHS = 'January February March April May June July August September October November December'.split(
  ' ',
);
const DAYS = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');
const DAY_MS = 86_400_000;

const padded = (number: number, width = 2, filler = '0'): string => String(number).padStart(width, filler);
const dayOfYear = (date: Date): number =>
  1 + Math.floor((date.getTime() - Date.UTC(date.getUTCFullYear(), 0)) / DAY_MS);

/** A longer part comes before those that begin it. */
const PARTS: readonly (readonly [pattern: string, write: (date: Date) => string | number])[] = [
  ['January', (date) => MONTHS[date.getUTCMonth()] as string],
  ['Jan(?![a-z])', (date) => (MONTHS[date.getUTCMonth()] as string).slice(0, 3)],
  ['Monday', (date) => DAYS[date.getUTCDay()] as string],
  ['Mon(?![a-z])', (date) => (DAYS[date.getUTCDay()] as string).slice(0, 3)],
  ['MST', () => 'UTC'],
  ['2006', (date) => padded(date.getUTCFullYear(), 4)],
  ['002', (date) => padded(dayOfYear(date), 3)],
  ['__2', (date) => padded(dayOfYear(date), 3, ' ')],
  ['_2(?!006)', (date) => padded(date.getUTCDate(), 2, ' ')],
  ['01', (date) => padded(date.getUTCMonth() + 1)],
  ['02', (date) => padded(date.getUTCDate())],
  ['03', (date) => padded(date.getUTCHours() % 12 || 12)],
  ['04', (date) => padded(date.getUTCMinutes())],
  ['05', (date) => padded(date.getUTCSeconds())],
  ['06', (date) => padded(date.getUTCFullYear() % 100)],
  ['15', (date) => padded(date.getUTCHours())],
  ['1', (date) => date.getUTCMonth() + 1],
  ['2', (date) => date.getUTCDate()],
  ['3', (date) => date.getUTCHours() % 12 || 12],
  ['4', (date) => date.getUTCMinutes()],
  ['5', (date) => date.getUTCSeconds()],
  ['PM', (date) => (date.getUTCHours() < 12 ? 'AM' : 'PM')],
  ['pm', (date) => (date.getUTCHours() < 12 ? 'am' : 'pm')],
];
const ZONE = '[Z-]07(?:0000|:00:00|00|:00)?';
const FRACTION = String.raw`[.,](?:0+|9+)(?!\d)`;
const LAYOUT = new RegExp([...PARTS.map(([pattern]) => `(${pattern})`), ZONE, FRACTION].join('|'), 'g');

export class Time {
  /** Since 1970, and never negative. */
  readonly nanos: bigint;

  constructor(nanos: bigint) {
    this.nanos = nanos;
  }

  format(layout: string): string {
    const date = new Date(Number(this.nanos / 1_000_000n));
    return layout.replace(LAYOUT, (part, ...groups: unknown[]) => {
      const write = PARTS[groups.findIndex((group) => group !== undefined)]?.[1];
      if (write !== undefined) return String(write(date));
      if (part[0] === 'Z' || part[0] === '-') return part[0] === 'Z' ? 'Z' : part.replace('-07', '+00');
      const digits = String(this.nanos % NANOS_PER_SECOND).padStart(9, '0');
      const fraction = part[0] + digits.slice(0, part.length - 1);
      return part[1] === '0' ? fraction : fraction.replace(/[.,]?0*$/, '');
    });
  }

  toString(): string {
    return this.format('2006-01-02 15:04:05.999999999 -0700 MST');
  }
}
