// Five small charts of the last ten minutes, with one time axis and one crosshair. Their latest and highest values are also shown as
// text, which screen readers read instead of the picture.
import uPlot from 'uplot';
import { loggerNow } from './api.js';
import { byId, element, say } from './dom.js';
import { bytes, clock, count, milliseconds, rate, zone } from './format.js';

/** @import { StatsSample } from '../contract/index.ts' */

/** @typedef {Pick<StatsSample, 'time' | 'epoch' | 'lag'> & Partial<StatsSample>} Sample One in a gap has no values. */
/** @typedef {{ label: string, words?: string, value: (sample: Sample) => number | null | undefined }} Series */
/** @typedef {(number | null)[]} Values */
/**
 * @typedef {object} Chart
 * @property {string} name
 * @property {(value: number) => string} format
 * @property {(samples: readonly Sample[]) => Series[]} series
 * @property {string} [empty] Shown instead of a missing value.
 * @property {boolean} [isOfLeader] Followers have no values.
 * @property {number[]} [incrs] The steps that the vertical axis may take.
 * @property {number} [least] The vertical axis reaches at least this value.
 */
/**
 * @typedef {object} Drawn
 * @property {Chart} chart
 * @property {HTMLElement} figure
 * @property {HTMLElement} caption
 * @property {HTMLElement} plot
 * @property {uPlot | null} uplot
 * @property {string} labels Those of the series that `uplot` was made for.
 * @property {Series[]} series
 * @property {Values[]} values
 */

const WINDOW_SECONDS = 600;
/** Samples that are further apart have a gap between them: the logger was away. */
const MAX_STEP_MS = 5000;
const HEIGHT_PX = 120;
/** Between the marks of an axis that counts records. */
const WHOLE_STEPS = Array.from({ length: 13 }, (_, power) =>
  [1, 2, 5].map((one) => one * 10 ** power),
).flat();
const WHOLE_MINUTES = [60, 120, 300, 600];
const DASHES = [[], [5, 4], [2, 3], [8, 3, 2, 3]];

/** @type {Chart[]} */
const CHARTS = [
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
        .slice(0, 4)
        .map((id) => ({ label: id, value: ({ lag }) => lag[id] ?? null })),
    empty: 'no followers',
    isOfLeader: true,
    incrs: WHOLE_STEPS,
    // A few records are always on their way, which must not look like a problem.
    least: 10,
  },
];

/** @param {'append' | 'fsync'} name @returns {Series[]} */
const quantiles = (name) => [
  { label: 'p50', words: 'median', value: (sample) => sample[name]?.p50Ms ?? null },
  { label: 'p99', words: '99th percentile', value: (sample) => sample[name]?.p99Ms ?? null },
];

/** What the charts draw: the samples, with an empty one in each gap. @type {readonly Sample[]} */
let shown = [];
/** @type {Drawn[]} */
const drawn = [];
const dark = matchMedia('(prefers-color-scheme: dark)');

export function makeCharts() {
  for (const chart of CHARTS) {
    const caption = element('figcaption');
    const plot = element('div', { className: 'plot' });
    plot.setAttribute('role', 'img');
    const figure = element('figure', {}, caption, plot);
    byId('charts').append(figure);
    drawn.push({ chart, figure, caption, plot, uplot: null, labels: '', series: [], values: [] });
  }
  const redraw = () => {
    for (const one of drawn) one.labels = '';
    drawAll();
  };
  dark.addEventListener('change', redraw);
  const resized = new ResizeObserver(() => {
    for (const { uplot, plot } of drawn)
      if (plot.clientWidth > 0) uplot?.setSize({ width: plot.clientWidth, height: HEIGHT_PX });
    drawAll();
  });
  for (const { plot } of drawn) resized.observe(plot);
}

/** @param {readonly Sample[]} samples */
export function showStats(samples) {
  shown = withGaps(samples);
  drawAll();
}

/** The empty samples have a time only, so every value of them is null. @param {readonly Sample[]} samples @returns {Sample[]} */
export const withGaps = (samples) =>
  samples.flatMap((sample, at) => {
    const before = samples[at - 1] ?? sample;
    if (sample.time - before.time <= MAX_STEP_MS) return [sample];
    return [{ time: before.time + 1, epoch: before.epoch, lag: {} }, sample];
  });

function drawAll() {
  if (byId('cluster').hidden) return;
  for (const one of drawn) show(one, shown);
}

/** @param {Drawn} one @param {readonly Sample[]} samples */
function show(one, samples) {
  const { chart, figure, plot } = one;
  const series = chart.series(samples);
  const values = series.map(({ value }) => samples.map((sample) => value(sample) ?? null));
  Object.assign(one, { series, values });
  const isEmpty = values.flat().every((value) => value === null);
  plot.classList.toggle('empty', isEmpty);
  figure.hidden = isEmpty && chart.isOfLeader === true && samples.at(-1)?.role === 'follower';
  if (figure.hidden) return;
  plot.setAttribute('aria-label', inWords(chart, series, values));
  const labels = series.map(({ label }) => label).join();
  if (one.uplot === null || one.labels !== labels) {
    one.uplot?.destroy();
    one.labels = labels;
    one.uplot = new uPlot(optionsOf(one), [[]], plot);
  }
  one.uplot.setData([samples.map(({ time }) => time / 1000), ...values]);
  showValues(one);
}

/** The values under the crosshair, or the last ones. @param {Drawn} one */
function showValues({ chart, caption, series, values, uplot }) {
  const at = uplot?.cursor.idx ?? null;
  const wanted = values.map((of) => of.at(at ?? -1) ?? null);
  caption.replaceChildren(...captionOf(chart, series, wanted, at !== null));
  const time = at === null ? undefined : shown[at]?.time;
  say(
    byId('charts-hint'),
    time === undefined
      ? `Times in ${zone(loggerNow())}. A dashed line marks a new epoch`
      : `At ${clock(time)} ${zone(time)}`,
  );
}

/** @param {Chart} chart @param {Series[]} series @param {Values} last @param {boolean} isPast */
function captionOf({ name, format, empty }, series, last, isPast) {
  const value = element('span', { className: 'value' });
  if (last.every((one) => one === null)) value.append(isPast ? '–' : (empty ?? 'no data yet'));
  else
    for (const [at, { label }] of series.entries()) {
      const item = element('span', { className: 'item' });
      if (series.length > 1) item.append(element('i', { className: `c${at}` }), `${label} `);
      const latest = last[at] ?? null;
      item.append(latest === null ? '–' : format(latest));
      value.append(item);
    }
  return [element('b', {}, name), value];
}

/** @param {Chart} chart @param {Series[]} series @param {Values[]} values */
function inWords({ name, format, empty }, series, values) {
  const parts = series.flatMap(({ label, words = label }, at) => {
    const known = values[at]?.filter((value) => value !== null) ?? [];
    if (known.length === 0) return [];
    const highest = known.reduce((one, other) => Math.max(one, other), 0);
    return `${words}: last ${format(known.at(-1) ?? 0)}, highest ${format(highest)}`;
  });
  return `Chart of ${name} over ten minutes. ${parts.join('; ') || (empty ?? 'no data yet')}.`;
}

/** @param {string} name */
function colour(name) {
  const probe = element('span', { className: name, hidden: true });
  document.body.append(probe);
  const { color } = getComputedStyle(probe);
  probe.remove();
  return color;
}

/** Lines connect neighbours, so a value between two gaps needs a point. @param {uPlot} plot @param {number} series */
const lonePoints = ({ data }, series) => {
  const values = Array.from(data[series] ?? []);
  return values.flatMap((value, at) =>
    value !== null && (values[at - 1] ?? null) === null && (values[at + 1] ?? null) === null ? [at] : [],
  );
};

/** @param {Drawn} one @returns {uPlot.Options} */
function optionsOf(one) {
  const { chart, series, plot } = one;
  const { format, incrs, least = 0 } = chart;
  const quiet = colour('quiet');
  const faint = dark.matches ? '#323842' : '#e3e6ea';
  const axis = { stroke: quiet, font: '11px system-ui, sans-serif', ticks: { show: false } };
  return {
    width: plot.clientWidth,
    height: HEIGHT_PX,
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: 'charts', scales: ['x', null] } },
    padding: [6, 16, 0, 0],
    scales: {
      x: { range: () => timesShown() },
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
        ...(incrs === undefined ? {} : { incrs }),
        grid: { stroke: faint, width: 1 },
        values: (_plot, at) => at.map((value) => (value === 0 ? '0' : format(value))),
      },
    ],
    series: [
      {},
      ...series.map(({ label }, at) => ({
        label,
        stroke: colour(`c${at}`),
        width: 1.5,
        dash: DASHES[at] ?? [],
        points: { show: false, filter: lonePoints },
      })),
    ],
    hooks: {
      draw: [(uplot) => markEpochs(uplot, shown, quiet)],
      setCursor: [() => one.uplot && showValues(one)],
    },
  };
}

/** Always the whole window, so that a minute has the same width in each picture. @returns {[number, number]} */
function timesShown() {
  const now = loggerNow() / 1000;
  return [now - WINDOW_SECONDS, now];
}

/** @param {uPlot} plot @param {readonly Sample[]} samples @param {string} stroke */
function markEpochs({ ctx, bbox, valToPos }, samples, stroke) {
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
