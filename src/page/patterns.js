// The matches grouped by their message, below the changes that the loggers have found.

import { inOrder, withoutColours } from '../display/line.js';
import { messageOf } from './api.js';
import { podOf, shortenedLine } from './cells.js';
import { hasSeveralClusters } from './clusters.js';
import { deletedBefore, noMatchText, shortfallNote, shortfallOf } from './coverage.js';
import { byId, element, fill, say, svgElement } from './dom.js';
import { withTerm } from './filters.js';
import { count, moment, span } from './format.js';
import { typedQuery, viewButton } from './navigation.js';
import { wholeSummaryOf } from './search.js';
import { addressOf } from './view.js';

/** @import { SearchChange, SearchChanges, SearchPattern, SearchPatterns } from '../contract/search.ts' */
/** @import { Loading } from './search.js' */
/** @import { View } from './view.js' */
/** @typedef {Omit<SearchPattern, 'change'> & Partial<SearchChange>} Entry */

const WANTED = { limit: 100, buckets: 64 };
const MASK = '<_>';
const COLUMNS = 5;
/** Changes read two periods, so they are renewed less often than the patterns, and the less often the longer they take. */
const CHANGES_RENEWAL_MS = 30_000;

const table = byId('patterns');
/** @type {SearchPatterns | null} */
let shown = null;
/** @type {SearchChanges | null} */
let changed = null;
/** Why the changes are unknown. */
let changesProblem = '';
let changesDueMs = 0;

/** @param {{ cluster?: string, namespace?: string, workload?: string }} source */
export const nameOf = ({ cluster, namespace, workload }) =>
  inOrder([cluster, namespace, workload].filter(Boolean).join('/'));

/** Does not reject. @param {View} view @param {Loading} loading */
export async function loadChanges(view, loading) {
  const { isRenewed, signal } = loading;
  if (!isRenewed) showChanges(null);
  if (view.show !== 'patterns' || view.since === 'all' || (isRenewed && Date.now() < changesDueMs)) return;
  const startMs = Date.now();
  changesDueMs = startMs + CHANGES_RENEWAL_MS;
  try {
    const answer = await wholeSummaryOf('changes', view, { limit: WANTED.limit }, loading, (part) =>
      showChanges(null, shortfallOf(part)),
    );
    changesDueMs += 10 * (Date.now() - startMs);
    showChanges(answer, answer.complete ? '' : 'the search timed out, or some topics could not be searched');
  } catch (error) {
    if (!signal.aborted) showChanges(null, messageOf(error));
  }
}

/** @param {View} view @param {Loading} loading */
export async function loadPatterns(view, loading) {
  const { isRenewed } = loading;
  if (!isRenewed) showPatterns(null);
  if (view.show !== 'patterns') return;
  if (!isRenewed) say(byId('patterns-note'), 'Searching…');
  const answer = await wholeSummaryOf('patterns', view, WANTED, loading, showPatterns);
  // A row must not move away under the pointer that is about to hide it.
  if (!(isRenewed && table.querySelector('.choice:hover'))) showPatterns(answer);
}

/** The table as plain values, with the names of its columns first. */
export const patternsTable = () => [
  ['pattern', 'count', 'before', 'change', 'level', 'query', 'example', 'cause'],
  .../** @type {Entry[]} */ ([changed?.changes ?? [], shown?.patterns ?? []].flat()).map((one) =>
    [one.pattern, one.count, one.before, one.change, one.level, one.query, one.example.line, one.cause].map(
      (cell) => cell ?? null,
    ),
  ),
];

/** Null empties it. @param {SearchPatterns | null} answer */
export function showPatterns(answer) {
  shown = answer;
  showChanges(changed, changesProblem);
  say(byId('patterns-note'), answer === null ? '' : noteOn(answer));
}

/** @param {SearchChanges | null} answer */
function showChanges(answer, problem = '') {
  changesProblem = problem;
  changed = answer;
  const changes = answer?.changes.map((change) => rowOf(change, answer.stepMs)) ?? [];
  const rest = shown?.patterns.map((pattern) => rowOf(pattern, shown?.stepMs ?? 1)) ?? [];
  const title = problem ? `Cannot compare with the previous period: ${problem}` : answer && titleOf(answer);
  fill(byId('patterns-changed'), title ? [headingOf(title), ...changes] : []);
  fill(byId('patterns-others'), [headingOf('All messages, the most frequent first'), ...rest]);
  table.hidden = changes.length + rest.length === 0;
}

/** @param {SearchChanges} answer */
function titleOf({ changes, changeCount, compared, hints }) {
  const period = `from ${moment(compared.since)} to ${moment(compared.until)}`;
  if (compared.matches === 0 && deletedBefore(hints) !== undefined)
    return `Cannot compare with the previous period: the lines ${period} may have been deleted`;
  if (compared.matches === 0)
    return `All patterns are new, because nothing matches ${period}. Choose a shorter time range`;
  const first = changeCount > changes.length ? `The first ${changes.length} of ` : '';
  return `${first}${count(changeCount)} ${changeCount === 1 ? 'change' : 'changes'} compared with the period ${period}`;
}

/** @param {SearchPatterns} answer */
function noteOn(answer) {
  const { patterns, patternCount, exact, sampled, matches, complete } = answer;
  return [
    complete && matches === 0 && noMatchText(answer.hints),
    patternCount > patterns.length &&
      `These are the first ${patterns.length} of ${count(patternCount)} patterns.`,
    !complete && shortfallNote(answer),
    sampled &&
      'Counts are estimates from a sample, and rare patterns may be missing. Narrow the search to get exact counts.',
    !exact && !sampled && 'There were too many patterns, so counts may be too low.',
  ]
    .filter(Boolean)
    .join(' ');
}

/** @param {string} text */
const headingOf = (text) =>
  element('tr', { className: 'heading' }, element('th', { scope: 'rowgroup', colSpan: COLUMNS }, text));

/** @param {Entry} entry @param {number} stepMs */
function rowOf(entry, stepMs) {
  const { pattern, query, count: lines, level, trend, example, before, change, workloads, cause } = entry;
  const cell = (/** @type {string} */ className, /** @type {(Node | string)[]} */ ...content) =>
    element('td', { className }, ...content);
  const earlier = change === 'new' ? change : `${change}, was ${count(before)}`;
  const parts = inOrder(pattern || '(empty)')
    .split(MASK)
    .flatMap((part, at) => [at === 0 ? '' : element('span', { className: 'mask' }, MASK), part]);
  const keep = viewButton(inOrder(`Keep ${pattern}`), 'Keep', '', () => ({
    q: withTerm(typedQuery(), `(${query})`),
    ...(change === 'stopped' && { since: new Date(changed?.compared.since ?? 0).toISOString() }),
    show: 'lines',
  }));
  const hide = viewButton(inOrder(`Hide ${pattern}`), 'Hide', '', () => ({
    q: withTerm(typedQuery(), `NOT (${query})`),
  }));
  const names = element('bdi', { className: 'workload' }, workloads?.map(nameOf).join(', ') ?? '');
  const message = element('div', { className: 'pattern' }, names, element('bdi', {}, ...parts));
  const why = cause ? element('bdi', { className: 'pattern cause' }, inOrder(cause)) : '';
  // The class is on each cell, since `fill` keeps the element of a row.
  const colour = `${level ?? 'none'}-level`;
  return element(
    'tr',
    {},
    cell('number', count(lines), change ? element('span', { className: 'more change' }, earlier) : ''),
    cell(`trend ${colour}`, trendOf(trend, stepMs)),
    cell(`level ${colour}`, level ?? ''),
    cell('text', message, why, exampleOf(example)),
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
    source?.pod === undefined ? '' : podOf(source, { hasCluster: hasSeveralClusters() }),
    element('bdi', {}, ...shortenedLine(withoutColours(line).split('\n', 1).join() || '(empty)')),
  );
}
