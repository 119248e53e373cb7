// The topics, with their usage, partitions and settings.
import { byId, element, fill } from './dom.js';
import { count, exactMoment, measure, rate, span } from './format.js';
import { searchOf, TOPICS_SHOWN_MAX, viewIn } from './view.js';

/** @import { TopicInfo } from '../contract/index.ts' */

const PARTITIONS_MAX = 4;

/** @param {readonly TopicInfo[]} topics */
export function showTopics(topics) {
  // The topics of a budget may be thousands. They come last, the largest first.
  const own = topics.filter(({ settings }) => !settings['budget.topic']);
  const sharing = topics.filter(({ settings }) => settings['budget.topic']);
  sharing.sort((one, other) => (other.usage?.storedBytes ?? 0) - (one.usage?.storedBytes ?? 0));
  const rows = [...own, ...sharing].slice(0, TOPICS_SHOWN_MAX).map(topicRow);
  const rest = `${count(topics.length - rows.length)} more: dlog topics lists all`;
  if (rows.length < topics.length) rows.push(element('tr', {}, element('td', { colSpan: 8 }, rest)));
  fill(byId('topics-rows'), rows);
}

/** @param {TopicInfo['usage']} usage */
function usageCells(usage) {
  const oldest = usage?.oldestTime;
  const title = oldest ? `Since ${exactMoment(oldest)}` : '';
  return [
    element('td', { className: 'number' }, usage ? measure(usage.storedBytes, 'bytes') : '–'),
    element('td', { className: 'number' }, usage ? rate(usage.recordsPerSecond) : '–'),
    element('td', { className: 'number', title }, oldest ? span(Math.max(1000, Date.now() - oldest)) : '–'),
  ];
}

/** @param {TopicInfo} topic */
function topicRow({ name, partitions, settings, usage }) {
  const kept = partitions.reduce((sum, { first, commit }) => sum + commit - first, 0);
  const offsets = partitions.slice(0, PARTITIONS_MAX).map(({ partition, first, commit }) => {
    const range = first === commit ? `empty at ${count(commit)}` : `${count(first)}–${count(commit - 1)}`;
    return partitions.length === 1 ? range : `${partition}: ${range}`;
  });
  if (offsets.length < partitions.length) offsets.push(`${count(partitions.length - offsets.length)} more`);
  const set = Object.entries(settings).map(([setting, value]) => `${setting}=${value}`);
  return element(
    'tr',
    {},
    element('th', { scope: 'row' }, element('a', { href: searchOf({ ...viewIn(''), topic: name }) }, name)),
    ...usageCells(usage),
    element('td', { className: 'number wide' }, count(partitions.length)),
    element('td', { className: 'number wide' }, count(kept)),
    element('td', { className: 'wide' }, offsets.join(' · ')),
    element('td', { className: 'wide' }, set.join(' ') || '–'),
  );
}
