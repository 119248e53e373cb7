// The chart above the matches: counts as stacked bars, or a statistic as lines. Dragging, or the arrow keys and Enter, select a time to
// zoom into.

import { inOrder } from '../display/line.js';
import { byId, element, fill, onClick, say, svgElement } from './dom.js';
import { count, moment, span, tick, zone } from './format.js';
import { filterButton, go, isGroupFilterable, viewButton } from './navigation.js';
import { roundUp } from './series.js';
import { between } from './view.js';

/** @import { Plot, Series } from './series.js' */

const TICK_PX = 88;
/** Round times between two labels. */
const TICKS_MS = [
  ...[10, 50, 100, 500],
  ...[1, 2, 5, 10, 15, 20, 30].flatMap((some) => [some * 1000, some * 60_000]),
  ...[1, 3, 6, 12, 24, 48, 168, 336, 720].map((hours) => hours * 3_600_000),
].sort((one, other) => one - other);

const bars = byId('histogram');
/** @type {Plot | null} */
let shown = null;
/** Indexes of buckets: where the selection began, and where it is now. @type {{ from: number, to: number } | null} */
let selected = null;
let isDragging = false;
/** Arrived during a selection. @type {Plot | null} */
let postponed = null;
/** @type {import('../contract/trouble.ts').SearchTrouble['events']} */
let marks = [];

export function makeHistogram() {
  const under = (/** @type {PointerEvent} */ { clientX }) => {
    const { left, width } = bars.getBoundingClientRect();
    return Math.floor(((clientX - left) / width) * bars.childElementCount);
  };
  bars.addEventListener('pointerdown', (event) => {
    if (event.button !== 0) return;
    bars.setPointerCapture(event.pointerId);
    select(under(event));
    isDragging = true;
  });
  bars.addEventListener('pointermove', (event) => select(under(event), isDragging));
  bars.addEventListener('pointerup', () => isDragging && zoomIn());
  for (const type of ['pointerleave', 'pointercancel', 'blur'])
    bars.addEventListener(type, () => select(null));
  bars.addEventListener('keydown', (event) => {
    const last = bars.childElementCount - 1;
    const at = selected?.to ?? last + 1;
    const next = { ArrowLeft: at - 1, ArrowRight: at + 1, Home: 0, End: last }[event.key];
    if (next !== undefined) select(next, event.shiftKey);
    else if (event.key === 'Enter') zoomIn();
    else if (event.key === 'Escape') select(null);
    else return;
    event.preventDefault();
  });
  onClick('log-zoom-out', () => {
    const [fromMs, toMs] = timesOf(0, bars.childElementCount - 1) ?? [];
    if (fromMs === undefined || toMs === undefined) go({ since: 'all', until: '' });
    else go(between(2 * fromMs - toMs, 2 * toMs - fromMs));
  });
  new ResizeObserver(showTicks).observe(bars);
}

export const chartStart = () => shown?.times[0] ?? null;

function zoomIn() {
  const times = timesOf(...selection());
  select(null);
  if (times !== null) go(between(...times));
}

/** The first and the last selected bucket. @returns {[number, number]} */
const selection = () =>
  selected === null ? [-1, -1] : [Math.min(selected.from, selected.to), Math.max(selected.from, selected.to)];

/** @param {number} first @param {number} last @returns {[number, number] | null} */
function timesOf(first, last) {
  const [fromMs, lastMs] = [shown?.times[first], shown?.times[last]];
  return shown === null || fromMs === undefined || lastMs === undefined
    ? null
    : [fromMs, lastMs + shown.stepMs];
}

/** @param {number | null} index */
function select(index, isExtended = false) {
  const to = Math.max(0, Math.min(index ?? 0, bars.childElementCount - 1));
  selected = index === null ? null : { from: isExtended ? (selected?.from ?? to) : to, to };
  if (index === null) isDragging = false;
  const [first, last] = selection();
  for (const [at, bar] of [...bars.children].entries())
    bar.classList.toggle('selected', at >= first && at <= last);
  say(byId('histogram-reading'), shown === null ? '' : readingOf(shown, first, last));
  if (index === null && postponed !== null) showPlot(postponed);
}

/** @param {Plot} plot @param {number} first @param {number} last */
function readingOf({ series, isStacked, format, deletedTime = 0 }, first, last) {
  const times = timesOf(first, last);
  if (times === null) return '';
  const when = `${times.map(moment).join(' – ')} ${zone(times[0])}`;
  // Percentiles and averages of buckets cannot be added.
  if (!isStacked && first !== last) return when;
  const parts = series.flatMap(({ name, values, isEstimate }) => {
    const known = values.slice(first, last + 1).filter((value) => value !== null);
    const sum = known.reduce((one, other) => one + other, 0);
    return known.length === 0 || (isStacked && sum === 0)
      ? []
      : `${inOrder(name)} ${isEstimate ? '~' : ''}${format(sum)}`;
  });
  const events = marksIn(first, last).map(({ kind, workload = 'a pod' }) => `; ${kind} of ${workload}`);
  if (times[0] < deletedTime) parts.push('lines may have been deleted');
  return `${when}: ${parts.join(', ') || 'none'}${inOrder(events.join(''))}`;
}

/** The crashes and rollouts in these buckets. @param {number} first @param {number} last */
function marksIn(first, last) {
  const [fromMs = 0, toMs = 0] = timesOf(first, last) ?? [];
  return marks.filter(({ times }) => times.some((time) => time >= fromMs && time < toMs));
}

/** @param {typeof marks} events */
export function showMarks(events) {
  marks = events;
  const kindsAt = (/** @type {number} */ at) => marksIn(at, at).map(({ kind }) => kind);
  for (const [at, bar] of [...bars.children].entries()) bar.setAttribute('data-marks', kindsAt(at).join(' '));
}

/** Null empties it. @param {Plot | null} plot @param {boolean} [isRenewed] Whether it shows the same search as before. */
export function showPlot(plot, isRenewed = false) {
  // The bars must not move under a selection.
  postponed = isDragging || (isRenewed && selected !== null) ? plot : null;
  if (postponed !== null) return;
  shown = plot;
  const { times = [], series = [], isStacked = true } = plot ?? {};
  const heights = isStacked
    ? times.map((_, at) => series.reduce((sum, { values }) => sum + (values[at] ?? 0), 0))
    : series.flatMap(({ values }) => values.filter((value) => value !== null));
  const low = -roundUp(-Math.min(0, ...heights), false);
  const high = roundUp(Math.max(0, ...heights), isStacked) || (low < 0 ? 0 : 2);
  const share = (/** @type {number} */ value) => (100 * (value - low)) / (high - low);
  const stackAt = (/** @type {number} */ at) =>
    series.flatMap(({ colour, values }) => {
      if (!values[at]) return [];
      const piece = element('i', { className: colour });
      piece.style.height = `${share(values[at])}%`;
      return piece;
    });
  const classAt = (/** @type {number} */ time) =>
    time < (plot?.deletedTime ?? 0) ? 'deleted' : time < (plot?.reachedTime ?? 0) ? 'uncounted' : '';
  bars.replaceChildren(
    ...times.map((time, at) =>
      element('div', { className: classAt(time) }, ...(isStacked ? stackAt(at) : [])),
    ),
  );
  document
    .querySelector('#histogram-lines')
    ?.replaceChildren(...(isStacked ? [] : series.map((one) => lineOf(one, share))));
  const scale =
    plot === null || series.length === 0
      ? []
      : [high, (high + low) / 2, low].map((value) => plot.shortFormat(value || 0));
  fill(
    byId('histogram-scale'),
    scale.map((text) => element('span', {}, text)),
  );
  fill(
    byId('levels'),
    plot === null
      ? []
      : [totalOf(plot), ...series.map((one) => keyOf(one, plot)), ...deletionOf(plot), ...straysOf(plot)],
  );
  const step =
    plot === null || times.length === 0
      ? ''
      : `${span(plot.stepMs)} per ${isStacked ? 'bar' : 'point'}, ${zone(times[0] ?? 0)}`;
  say(byId('histogram-step'), step);
  showTicks();
  showMarks(marks);
  select(null);
}

/** A value between two gaps is a dot: a line of no length with round ends. @param {Series} series @param {(value: number) => number} share */
function lineOf({ colour, values }, share) {
  const steps = values.map((value, at) => {
    if (value === null) return '';
    const point = `${(100 * (at + 0.5)) / values.length} ${100 - share(value)}`;
    return (values[at - 1] ?? null) === null ? `M${point}h0.1` : `L${point}`;
  });
  return svgElement('path', { class: colour, d: steps.join('') });
}

function showTicks() {
  const { times = [], stepMs = 1 } = shown ?? {};
  const bucketPx = bars.clientWidth / times.length;
  const least = Math.ceil(TICK_PX / bucketPx);
  const every = (TICKS_MS.find((ms) => ms % stepMs === 0 && ms >= least * stepMs) ?? least * stepMs) / stepMs;
  const labels = times.flatMap((time, at) => {
    const isNearEnd = (times.length - at) * bucketPx < TICK_PX * 0.8;
    if ((time / stepMs) % every !== 0 || isNearEnd) return [];
    const label = element('span', {}, tick(time, every * stepMs));
    label.style.left = `${(100 * at) / times.length}%`;
    return label;
  });
  fill(byId('histogram-ticks'), labels);
}

/** @param {Plot} plot */
function totalOf({ matches, complete, coverage }) {
  const text = `${count(matches)} ${matches === 1 ? 'match' : 'matches'}`;
  return complete
    ? element('b', {}, text)
    : element('b', { className: 'warn' }, `At least ${text}: ${coverage || 'not all records were counted'}`);
}

/** The key to the shaded bars. @param {Plot} plot */
function deletionOf({ times, deletedTime = 0 }) {
  if (!times.some((time) => time < deletedTime)) return [];
  const text = `Lines before ${moment(deletedTime)} may have been deleted`;
  return [element('span', { id: 'deletion' }, element('i', { className: 'deleted' }), text)];
}

/** Buttons that show the lines before and after the chart's period. @param {Plot} plot */
function straysOf({ period }) {
  if (period === undefined) return [];
  const { since, until } = between(period.fromMs, period.toMs);
  /** @param {number} lines @param {string} side @param {Partial<import('./view.js').View>} change */
  const buttonOf = (lines, side, change) => {
    if (lines === 0) return '';
    const text = `${count(lines)} ${side}`;
    const label = `Show ${text} ${lines === 1 ? 'line' : 'lines'}`;
    const button = viewButton(label, text, 'link', () => change);
    // `fill` keeps an equal button with its handler, so a button for other times must differ.
    button.value = JSON.stringify(change);
    return button;
  };
  const earlier = buttonOf(period.earlier, 'earlier', { until: since });
  const later = buttonOf(period.later, 'later', { since: until });
  return [element('span', { id: 'strays' }, 'Outside the chart:', earlier, later)];
}

/** @param {Series} series @param {Plot} plot */
function keyOf({ name, colour, filter, total, isEstimate }, { format }) {
  const label =
    filter !== null && isGroupFilterable(filter.name, filter.value)
      ? filterButton(filter, name, 'name')
      : inOrder(name);
  return element(
    'span',
    {},
    element('i', { className: colour }),
    label,
    element('span', { className: 'quiet' }, `${isEstimate ? '~' : ''}${format(total)}`),
  );
}
