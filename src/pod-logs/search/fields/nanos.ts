// The part of an event's time below its millisecond. Only sorting needs it, so it is read from the text of the time on demand.
import type { Entry } from './entry.ts';
import { LazyEntry } from './lazy-entry.ts';

/** The milliseconds and the digits after them: of a time of day, or of seconds, microseconds or nanoseconds since 1970. */
const FRACTION = /(?::\d\d[.,]|^\d{10}\.?)(\d{3})(\d{1,6})/;
/** A line of text has its time near its start. */
const HEAD_CHARS = 100;
const NANO_DIGITS = 6;

function nanosIn(text: string, timeMs: number): number | null {
  const [, ms, rest = ''] = FRACTION.exec(text) ?? [];
  // The text may have another time than the one that counts.
  return Number(ms) === timeMs % 1000 ? Number(rest.padEnd(NANO_DIGITS, '0')) : null;
}

/** The nanoseconds of an entry's time beyond its whole millisecond. */
export function nanosInMs(entry: Entry): number {
  if (entry instanceof LazyEntry) return entry.nanosInMs;
  const { nanos, timeMs, timeField, values, line } = entry;
  // A pushed time far in the future is not believed.
  if (nanos !== null)
    return Number(nanos.slice(0, -NANO_DIGITS)) === timeMs ? Number(nanos.slice(-NANO_DIGITS)) : 0;
  const inField = nanosIn(values[timeField] ?? '', timeMs);
  return inField ?? (line[0] === '{' ? null : nanosIn(line.slice(0, HEAD_CHARS), timeMs)) ?? 0;
}
