// The matches grouped by their message. The patterns that are new or far more frequent than in the period before come first.
import { podOf } from './cells.js';
import { byId, element, fill, say, svgElement } from './dom.js';
import { withTerm } from './filters.js';
import { count, moment, span } from './format.js';
import { inOrder } from './line.js';
import { typedQuery, viewButton } from './navigation.js';
import { summaryOf, withoutColours } from './search.js';
import { addressOf } from './view.js';

/** @import { SearchPattern, SearchPatterns } from '../contract/search.ts' */
/** @import { View } from './view.js' */

const WANTED = { limit: 100, buckets: 64 };
const MASK = '<_>';
const COLUMNS = 5;

const table = byId('patterns');
/** @type {SearchPatterns | null} */
let shown = null;

/** @param {View} view @param {boolean} isRenewed @param {AbortSignal} signal */
export async function loadPatterns(view, isRenewed, signal) {
  if (!isRenewed) showPatterns(null);
  if (view.show !== 'patterns') return;
  if (!isRenewed) say(byId('patterns-note'), 'Searching…');
  const compare = view.since === 'all' ? null : 'previous';
  const answer = await summaryOf('patterns', view, { ...WANTED, compare }, signal);
  // A row must not move away under the pointer that is about to hide it.
  if (!(isRenewed && table.querySelector('.choice:hover'))) showPatterns(answer);
}

/** The table as plain values, with the names of its columns first. */
export const patternsTable = () => [
  ['pattern', 'count', 'before', 'change', 'level', 'query', 'example'],
  ...(shown?.patterns ?? []).map(({ pattern, count: lines, before, change, level, query, example }) =>
    [pattern, lines, before, change, level, query, example.line].map((cell) => cell ?? null),
  ),
];

/** Null empties it. @param {SearchPatterns | null} answer */
export function showPatterns(answer) {
  shown = answer;
  const { patterns = [], compared, complete = false, stepMs = 1 } = answer ?? {};
  // Beside an empty period every pattern is new, which says nothing.
  const isCompared = compared !== undefined && compared.matches > 0 && complete;
  const changed = patterns.filter(({ change }) => isCompared && change !== undefined);
  const others = patterns.filter((pattern) => !changed.includes(pattern));
  const title = answer === null || patterns.length === 0 ? '' : titleOf(answer, changed.length);
  const rowsOf = (/** @type {readonly SearchPattern[]} */ some) =>
    some.map((pattern) => rowOf(pattern, stepMs, isCompared));
  fill(byId('patterns-changed'), [headingOf(title), ...rowsOf(changed)]);
  const heading = changed.length > 0 && others.length > 0 ? [headingOf('As before')] : [];
  fill(byId('patterns-others'), [...heading, ...rowsOf(others)]);
  table.hidden = patterns.length === 0;
  say(byId('patterns-note'), answer === null ? '' : noteOn(answer));
}

/** @param {SearchPatterns} answer @param {number} changes */
function titleOf({ compared, complete }, changes) {
  if (!complete) return 'Time ran out, or topics are missing: counts are too low, and nothing was compared';
  if (compared === undefined) return 'Choose a time range to see what is new in it';
  const period = `from ${moment(compared.since)} to ${moment(compared.until)}`;
  if (compared.matches === 0)
    return `Nothing to compare with: no match ${period}. Choose a shorter range, or drag over the chart`;
  return `${changes === 0 ? 'Nothing is new' : 'New'} or far more frequent than ${period}`;
}

/** @param {SearchPatterns} answer */
function noteOn({ patterns, patternCount, exact, matches }) {
  return [
    matches === 0 && 'No record matches.',
    patternCount > patterns.length &&
      `These are the first ${patterns.length} of ${count(patternCount)} patterns.`,
    !exact && 'There were too many patterns, so counts may be too low.',
  ]
    .filter(Boolean)
    .join(' ');
}

/** @param {string} text */
const headingOf = (text) =>
  element('tr', { className: 'heading' }, element('th', { scope: 'rowgroup', colSpan: COLUMNS }, text));

/** @param {SearchPattern} found @param {number} stepMs @param {boolean} isCompared */
function rowOf({ pattern, query, count: lines, level, trend, example, before, change }, stepMs, isCompared) {
  const cell = (/** @type {string} */ className, /** @type {(Node | string)[]} */ ...content) =>
    element('td', { className }, ...content);
  const earlier = element(
    'span',
    { className: change === undefined ? 'more' : 'more change' },
    change === 'new' ? 'new' : `was ${count(before)}`,
  );
  const parts = inOrder(pattern || '(empty)')
    .split(MASK)
    .flatMap((part, at) => [at === 0 ? '' : element('span', { className: 'mask' }, MASK), part]);
  const keep = viewButton(inOrder(`Keep ${pattern}`), 'Keep', '', () => ({
    q: withTerm(typedQuery(), query),
    show: 'lines',
  }));
  const hide = viewButton(inOrder(`Hide ${pattern}`), 'Hide', '', () => ({
    q: withTerm(typedQuery(), `NOT ${query}`),
  }));
  // The class is on each cell, since `fill` keeps the element of a row.
  const colour = `${level ?? 'none'}-level`;
  return element(
    'tr',
    {},
    cell('number', count(lines), isCompared ? earlier : ''),
    cell(`trend ${colour}`, trendOf(trend, stepMs)),
    cell(`level ${colour}`, level ?? ''),
    cell('text', element('bdi', { className: 'pattern' }, ...parts), exampleOf(example)),
    cell('choice', keep, hide),
  );
}

/** Each trend has its own scale. @param {readonly number[]} counts @param {number} stepMs */
function trendOf(counts, stepMs) {
  const highest = Math.max(1, ...counts);
  // One line among a million stays visible.
  const bars = counts.map((lines, at) =>
    lines === 0 ? '' : `M${at} 100h0.8v${-Math.max(8, (100 * lines) / highest)}h-0.8z`,
  );
  const drawing = svgElement('svg', { viewBox: `0 0 ${counts.length} 100`, preserveAspectRatio: 'none' });
  drawing.append(svgElement('path', { d: bars.join('') }));
  const title = `Up to ${count(highest)} in ${span(stepMs)}`;
  return element('span', { role: 'img', ariaLabel: title, title }, drawing);
}

/** @param {SearchPattern['example']} example */
function exampleOf({ topic, partition, offset, line, source }) {
  const href = `${addressOf({ topic: topic ?? null, partition, offset })}&context`;
  return element(
    'a',
    { className: 'example', href, title: 'Show the lines around this example' },
    source?.pod === undefined ? '' : podOf(source),
    element('bdi', {}, inOrder(withoutColours(line).split('\n', 1).join()) || '(empty)'),
  );
}
