/** Settings, searches and LogQL each have their own spellings of these. */
export const UNITS_MS = { ns: 1e-6, us: 1e-3, ms: 1, s: 1e3, m: 60e3, h: 3600e3, d: 86_400e3, w: 604_800e3 };

/** Milliseconds of a duration such as 500ms, 30s or, as Go writes it, 1h30m0s. Null for anything else. */
export function parseDurationMs(text: string): number | null {
  if (!/^(\d{1,9}(\.\d+)?(ms|s|m|h|d))+$/.test(text)) return null;
  let sumMs = 0;
  for (const [, amount, unit] of text.matchAll(/([\d.]+)([a-z]+)/g))
    sumMs += Number(amount) * UNITS_MS[unit as keyof typeof UNITS_MS];
  return sumMs;
}
