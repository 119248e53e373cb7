// Numbers, durations and sizes for people, and bars of them.
import { grouped } from '../common/lib/text.ts';

/** The largest first. A query reads each of these units. */
const SCALES: Readonly<Record<string, readonly (readonly [name: string, factor: number])[]>> = {
  ms: [
    ['h', 3_600_000],
    ['min', 60_000],
    ['s', 1000],
    ['ms', 1],
    ['µs', 0.001],
  ],
  bytes: [
    ['TB', 1e12],
    ['GB', 1e9],
    ['MB', 1e6],
    ['kB', 1e3],
    ['B', 1],
  ],
};

/** Whole numbers stay exact. Others get three digits, or all before the point. */
const short = (value: number): string =>
  Math.abs(value) >= 100 ? grouped(Math.round(value)) : String(Number(value.toPrecision(3)));

/** `unit` is that of /search/stats. */
export function quantityText(value: number, unit: string | null): string {
  const scales = unit !== null && Object.hasOwn(SCALES, unit) ? SCALES[unit] : undefined;
  const [name, factor] = scales?.find(([, least]) => Math.abs(value) >= least) ?? [
    scales?.find(([, one]) => one === 1)?.[0] ?? '',
    1,
  ];
  return short(value / factor) + name;
}

const DAY_MS = 86_400_000;

export const ageText = (ms: number): string =>
  ms < DAY_MS ? quantityText(Math.max(0, ms), 'ms') : `${short(ms / DAY_MS)}d`;

const HEIGHTS = '▁▂▃▄▅▆▇█';

/** One character for each value, from zero to `max`. A space stands for no value. */
export const sparkline = (values: readonly (number | undefined)[], max: number): string =>
  values
    .map((value) =>
      value === undefined
        ? ' '
        : HEIGHTS[Math.round((Math.max(0, value) / (max || 1)) * (HEIGHTS.length - 1))],
    )
    .join('');

/** Any value above zero is visible. */
export const barOf = (value: number, max: number, columns: number): string =>
  '█'.repeat(Math.ceil((value / (max || 1)) * columns));

/** Such as `1 line` or `1,200 lines`. */
export const counted = (count: number, noun: string, plural = `${noun}s`): string =>
  `${grouped(count)} ${count === 1 ? noun : plural}`;
