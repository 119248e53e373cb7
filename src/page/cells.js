// The pieces that the tables and the sidebar share: text with its highlights, the name of a pod, and a value with its count.

import { inOrder, shortPod } from '../display/line.js';
import { element } from './dom.js';
import { count } from './format.js';
import { cutsOfMessage } from './shortening.js';

/** @import { Row } from './search.js' */

/** The classes `pod-0` and up. */
const POD_COLOURS = 8;

/** @param {string} text @param {Row['highlights']} highlights @param {number} max @returns {(Node | string)[]} */
export function marked(text, highlights = [], max) {
  const shown = text.slice(0, max);
  /** @type {(Node | string)[]} */
  const pieces = [];
  let at = 0;
  for (const [from = 0, to = 0] of highlights) {
    if (from >= shown.length || from === to) continue;
    pieces.push(inOrder(shown.slice(at, from)), element('mark', {}, inOrder(shown.slice(from, to))));
    at = to;
  }
  return [...pieces, inOrder(shown.slice(at)) + (text.length > max ? '…' : '')];
}

/**
 * As `marked`, with each cut in an element that the style sheet draws as an ellipsis. Cuts never overlap highlights.
 * @param {import('../display/line.js').Marked} whole @param {readonly import('./shortening.js').Cut[]} cuts @param {number} max
 */
export function shortened({ text, highlights }, cuts, max) {
  const markedPart = (/** @type {number} */ from, /** @type {number} */ to) => {
    const inside = highlights.filter(([start = 0]) => start >= from && start < to);
    const moved = inside.map((range) => range.map((end) => end - from));
    return marked(text.slice(from, to), moved, max - from);
  };
  /** @type {(Node | string)[]} */
  const pieces = [];
  let at = 0;
  for (const { from, to, whole } of cuts.filter((cut) => cut.to <= max)) {
    const cut = element('span', { className: 'cut', title: inOrder(whole) }, inOrder(text.slice(from, to)));
    pieces.push(...markedPart(at, from), cut);
    at = to;
  }
  return [...pieces, ...markedPart(at, text.length)];
}

/** A line without highlights, such as a cause or an example. @param {string} text */
export function shortenedLine(text) {
  const line = { text, highlights: [] };
  return shortened(line, cutsOfMessage(line), text.length);
}

/** Splits off the end that tells pods apart, such as `x7k2p` or `master-2`, so that it is never cut. @param {string} name @returns {[string, string]} */
function splitEnd(name) {
  const [, start = name, end = ''] = /^(.+?-)(\w{1,8}-\d{1,3}|\w{1,5})$/s.exec(name) ?? [];
  return [start, end];
}

/** A pod keeps its colour in every search. @param {string} pod */
function colourOf(pod) {
  let hash = 0;
  for (const character of pod) hash = (31 * hash + character.charCodeAt(0)) % 65_521;
  return `pod-${hash % POD_COLOURS}`;
}

/**
 * The pod that wrote a line. Its title has the whole name.
 * @param {NonNullable<Row['source']>} source @param {{ hasCluster?: boolean, hasNamespace?: boolean, hasContainer?: boolean }} [shown]
 */
export function podOf(source, { hasCluster, hasNamespace, hasContainer } = {}) {
  const { namespace, workload, pod = '', container } = source;
  const cluster = hasCluster ? source.cluster : undefined;
  const short = shortPod({ pod, workload });
  const [start, end] = short[1] === '' ? splitEnd(pod) : short;
  const title = inOrder([cluster, namespace, pod, container].filter(Boolean).join(' / '));
  const quiet = (/** @type {string} */ text) => element('span', { className: 'quiet' }, inOrder(text));
  const made = element(
    'bdi',
    { className: `pod ${colourOf(`${cluster ?? ''}${namespace}/${pod}`)}`, title },
    cluster ? element('span', { className: 'quiet pod-cluster' }, inOrder(`${cluster}/`)) : '',
    hasNamespace && namespace ? quiet(`${namespace}/`) : '',
    element('span', {}, inOrder(start)),
    inOrder(end),
    hasContainer && container ? quiet(` ${container}`) : '',
  );
  if (cluster) made.style.setProperty('--cluster', `${cluster.length + 1}ch`);
  return made;
}

/**
 * A value in the sidebar, over a bar. A long one is cut in the middle.
 * @param {string} value @param {{ matches: number, highest: number, isExact: boolean }} amount
 */
export function counted(value, { matches, highest, isExact }) {
  const bar = element('i');
  bar.style.width = `${Math.min(100, Math.round((100 * matches) / highest))}%`;
  const text = inOrder(value || '(empty)');
  const [start, end] = splitEnd(text);
  const number = element('span', { className: 'count' }, `${isExact ? '' : '≥ '}${count(matches)}`);
  return [bar, element('bdi', { title: text }, element('span', {}, start), end), ' ', number];
}
