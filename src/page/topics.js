// The topics, with their partitions and settings.
import { byId, element, fill } from './dom.js';
import { count } from './format.js';
import { searchOf, viewIn } from './view.js';

/** @import { TopicInfo } from '../contract/index.ts' */

/** @param {readonly TopicInfo[]} topics */
export function showTopics(topics) {
  fill(byId('topics-rows'), topics.map(topicRow));
}

/** @param {TopicInfo} topic */
function topicRow({ name, partitions = [], settings = {}, timestampType }) {
  const kept = partitions.reduce((sum, { first, commit }) => sum + commit - first, 0);
  const offsets = partitions.map(({ partition, first, commit }) => {
    const range = first === commit ? `empty at ${count(commit)}` : `${count(first)}–${count(commit - 1)}`;
    return partitions.length === 1 ? range : `${partition}: ${range}`;
  });
  const all =
    timestampType === 'CreateTime' ? { ...settings, 'message.timestamp.type': timestampType } : settings;
  const set = Object.entries(all).map(([setting, value]) => `${setting}=${value}`);
  return element(
    'tr',
    {},
    element('th', { scope: 'row' }, element('a', { href: searchOf({ ...viewIn(''), topic: name }) }, name)),
    element('td', { className: 'number wide' }, count(partitions.length)),
    element('td', { className: 'number wide' }, count(kept)),
    element('td', {}, offsets.join(' · ')),
    element('td', {}, set.join(' ') || '–'),
  );
}
