// Reads the fields From and To. A period is two instants, so a field always gives back the instant that it shows.
import { isUtc } from '../address.ts';
import { loggerNow } from '../api.ts';
import { fieldTime, zone } from '../format.ts';
import { timeIn } from '../text/pasted-time.ts';
import { fixedPeriod, instantOf, type View } from '../view.ts';
import type { SearchState } from './state.ts';

export type End = 'from' | 'to';
export type Texts = Readonly<Record<End, string>>;
export interface Mistake {
  readonly end: End;
  readonly reason: string;
}

const wholeSecondFrom = (ms: number): number => 1000 * Math.ceil(ms / 1000);

/** The period in view. Null is an open end. */
export function instantsOf({ view, listedAtMs }: SearchState): {
  fromMs: number | null;
  toMs: number | null;
} {
  const nowMs = wholeSecondFrom(view.live ? loggerNow() : listedAtMs);
  return { fromMs: instantOf(view.since, nowMs), toMs: instantOf(view.until || 'now', nowMs) };
}

/** If the clocks change in the period, no one zone holds for both fields. */
export function textsOf(fromMs: number | null, toMs: number | null): Texts {
  const showsZones = fromMs !== null && toMs !== null && zone(fromMs) !== zone(toMs);
  const textOf = (ms: number | null): string => (ms === null ? '' : fieldTime(ms, showsZones));
  return { from: textOf(fromMs), to: textOf(toMs) };
}

/** A time, an age such as 15m, or `now`; see `timeIn`. A time without a date is on the day of `dayMs`. */
export function timeOf(text: string, dayMs: number | null): number | null {
  const nowMs = loggerNow();
  const { since } = fixedPeriod({ since: text.trim().replace(/^now-/, ''), until: '' }, nowMs);
  return timeIn(since, { isUtc: isUtc.value, nowMs, dayMs: dayMs ?? nowMs });
}

/** What a field shows after a paste, or null if that has no time. The end of a period is excluded, but a pasted line belongs in it. */
export function pastedText(end: End, text: string, dayMs: number | null): string | null {
  const ms = timeOf(text, dayMs);
  return ms === null || Number.isNaN(ms) ? null : fieldTime(end === 'to' ? wholeSecondFrom(ms + 1) : ms);
}

/** An empty field leaves its end of the period open. */
export function periodIn(texts: Texts, dayMs: number | null): Pick<View, 'since' | 'until'> | Mistake {
  const times = { from: timeOf(texts.from, dayMs), to: timeOf(texts.to, dayMs) };
  for (const end of ['from', 'to'] as const) {
    if (times[end] === null && texts[end].trim() !== '')
      return { end, reason: 'Enter a time such as 2026-01-31 14:02, or an age such as 15m.' };
    if (Number.isNaN(times[end]))
      return {
        end,
        reason:
          'This time does not exist in your time zone, because the clocks were set forward. Enter another time, or add an offset such as UTC+1.',
      };
  }
  const { from, to } = times;
  if (from !== null && to !== null && to <= from)
    return { end: 'to', reason: 'The “To” time must be later than the “From” time.' };
  return {
    since: from === null ? 'all' : new Date(from).toISOString(),
    until: to === null ? '' : new Date(to).toISOString(),
  };
}
