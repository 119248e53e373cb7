// The five small charts of the last ten minutes: what each shows, and how uPlot draws it.
import type uPlot from 'uplot';
import type { StatsSample } from '../../../common/contract/index.ts';
import { loggerNow } from '../api.ts';
import { bytes, clock, count, milliseconds, rate } from '../format.ts';

/** One in a gap has no values. */
export type Sample = Pick<StatsSample, 'time' | 'epoch' | 'lag'> & Partial<StatsSample>;
export type Values = (number | null)[];

export interface Series {
  readonly label: string;
  /** For screen readers. */
  readonly words?: string;
  readonly value: (sample: Sample) => number | null | undefined;
}

export interface Chart {
  readonly name: string;
  readonly format: (value: number) => string;
  readonly series: (samples: readonly Sample[]) => Series[];
  /** Shown instead of a missing value. */
  readonly empty?: string;
  /** Followers have no values. */
  readonly isOfLeader?: boolean;
  /** The steps that the vertical axis may take. */
  readonly incrs?: number[];
  /** The vertical axis reaches at least this value. */
  readonly least?: number;
}

export const HEIGHT_PX = 120;
const WINDOW_SECONDS = 600;
/** Samples that are further apart have a gap between them: the logger was away. */
const MAX_STEP_MS = 5000;
/** Between the marks of an axis that counts records. */
const WHOLE_STEPS = Array.from({ length: 13 }, (_, power) =>
  [1, 2, 5].map((one) => one * 10 ** power),
).flat();
const WHOLE_MINUTES = [60, 120, 300, 600];
const DASHES = [[], [5, 4], [2, 3], [8, 3, 2, 3]];

const quantiles = (name: 'append' | 'fsync'): Series[] => [
  { label: 'p50', words: 'median', value: (sample) => sample[name]?.p50Ms },
  { label: 'p99', words: '99th percentile', value: (sample) => sample[name]?.p99Ms },
];

export const CHARTS: readonly Chart[] = [
  {
    name: 'Records committed',
    format: rate,
    series: () => [{ label: 'records', value: (sample) => sample.recordsPerSecond }],
  },
  {
    name: 'Data appended here',
    format: bytes,
    series: () => [{ label: 'bytes', value: (sample) => sample.bytesPerSecond }],
    isOfLeader: true,
  },
  {
    name: 'Append latency',
    format: milliseconds,
    series: () => quantiles('append'),
    empty: 'no appends',
    isOfLeader: true,
  },
  { name: 'fsync', format: milliseconds, series: () => quantiles('fsync'), empty: 'nothing written' },
  {
    name: 'Records behind the leader',
    format: count,
    series: (samples) =>
      [...new Set(samples.flatMap(({ lag }) => Object.keys(lag)))]
        .sort()
        .slice(0, DASHES.length)
        .map((id) => ({ label: id, value: ({ lag }) => lag[id] })),
    empty: 'no followers',
    isOfLeader: true,
    incrs: WHOLE_STEPS,
    // A few records are always on their way, which must not look like a problem.
    least: 10,
  },
];

/** The empty samples have a time only, so every value of them is null. */
export const withGaps = (samples: readonly Sample[]): Sample[] =>
  samples.flatMap((sample, at) => {
    const before = samples[at - 1] ?? sample;
    if (sample.time - before.time <= MAX_STEP_MS) return [sample];
    return [{ time: before.time + 1, epoch: before.epoch, lag: {} }, sample];
  });

/** Screen readers read this instead of the picture. */
export function inWords(
  { name, format, empty }: Chart,
  series: readonly Series[],
  values: readonly Values[],
): string {
  const parts = series.flatMap(({ label, words = label }, at) => {
    const known = values[at]?.filter((value) => value !== null) ?? [];
    if (known.length === 0) return [];
    return `${words}: last ${format(known.at(-1) ?? 0)}, highest ${format(Math.max(0, ...known))}`;
  });
  return `Chart of ${name} over ten minutes. ${parts.join('; ') || (empty ?? 'no data yet')}.`;
}

/** Lines connect neighbours, so a value between two gaps needs a point. */
function lonePoints({ data }: uPlot, series: number): number[] {
  const values = Array.from(data[series] ?? []);
  return values.flatMap((value, at) =>
    value !== null && (values[at - 1] ?? null) === null && (values[at + 1] ?? null) === null ? [at] : [],
  );
}

interface Drawing {
  readonly labels: readonly string[];
  readonly width: number;
  /** The colour that a class of the style sheet has. */
  readonly colourOf: (name: string) => string;
  readonly samples: () => readonly Sample[];
  readonly onCursor: (index: number | null) => void;
}

export function optionsOf(
  { format, incrs, least = 0 }: Chart,
  { labels, width, colourOf, samples, onCursor }: Drawing,
): uPlot.Options {
  const quiet = colourOf('quiet');
  const axis = { stroke: quiet, font: '11px system-ui, sans-serif', ticks: { show: false } };
  return {
    width,
    height: HEIGHT_PX,
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: 'charts', scales: ['x', null] } },
    padding: [6, 16, 0, 0],
    scales: {
      // Always the whole window, so that a minute has the same width in each picture.
      x: { range: () => [loggerNow() / 1000 - WINDOW_SECONDS, loggerNow() / 1000] },
      y: { range: (_plot, _low, high) => [0, Math.max(high * 1.15, least) || 1] },
    },
    axes: [
      {
        ...axis,
        size: 22,
        grid: { show: false },
        space: 50,
        incrs: WHOLE_MINUTES,
        values: (_plot, at) => at.map((seconds) => clock(seconds * 1000).slice(0, 5)),
      },
      {
        ...axis,
        size: 58,
        gap: 4,
        space: 36,
        ...(incrs && { incrs }),
        grid: { stroke: colourOf('faint'), width: 1 },
        values: (_plot, at) => at.map((value) => (value === 0 ? '0' : format(value))),
      },
    ],
    series: [
      {},
      ...labels.map((label, at) => ({
        label,
        stroke: colourOf(`c${at}`),
        width: 1.5,
        dash: DASHES[at] ?? [],
        points: { show: false, filter: lonePoints },
      })),
    ],
    hooks: {
      draw: [(plot) => markEpochs(plot, samples(), quiet)],
      setCursor: [({ cursor }) => onCursor(cursor.idx ?? null)],
    },
  };
}

function markEpochs({ ctx, bbox, valToPos }: uPlot, samples: readonly Sample[], stroke: string): void {
  ctx.save();
  ctx.strokeStyle = stroke;
  ctx.lineWidth = devicePixelRatio;
  ctx.setLineDash([3 * devicePixelRatio, 3 * devicePixelRatio]);
  for (const [at, { epoch, time }] of samples.entries()) {
    if (at === 0 || samples[at - 1]?.epoch === epoch) continue;
    const x = Math.round(valToPos(time / 1000, 'x', true));
    if (x < bbox.left) continue;
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
  }
  ctx.restore();
}
