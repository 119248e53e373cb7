// The controls around the matches: topics, query and time, what is wrong with a query, the tabs, and the way to a record by its offset.

import { ALL_CLUSTERS, hasRemoteTopics } from './clusters.js';
import { remember } from './completion.js';
import { byId, element, fill, onClick, onSubmit, say } from './dom.js';
import { groupNamesIn, withPicksLast } from './filters.js';
import { useUtc } from './format.js';
import { clearHints } from './hints.js';
import { currentView, go, viewButton } from './navigation.js';
import { makePeriod, showPeriod, showTimes } from './period.js';
import { ALL_PODS, addressOf, hasNamespaceTopics, TABS, TOPICS_SHOWN_MAX } from './view.js';

/** @import { TopicInfo } from '../contract/index.ts' */
/** @import { View } from './view.js' */

const NAMED_MAX = 512;
const menu = byId('log-topics');
const query = byId('log-query', HTMLInputElement);
const partition = byId('log-partition', HTMLInputElement);
/** @type {readonly string[]} */
let chosenNames = [];

const isUtc = () => currentView().zone === 'utc';

export function makeControls() {
  onSubmit('log-form', () => {
    remember(query.value);
    go({ q: withPicksLast(query.value), ...groupChangesFor(query.value) });
  });
  makePeriod();
  onClick('log-utc', () => go({ zone: isUtc() ? '' : 'utc' }));
  onClick('log-live', () =>
    go(currentView().live ? { live: false } : { live: true, until: '', order: 'newest' }),
  );
  for (const show of TABS) onClick(`show-${show}`, () => go({ show }));
  onSubmit('log-offset-form', () => {
    const offset = byId('log-offset', HTMLInputElement).valueAsNumber;
    const topic = chosenNames[0] ?? null;
    location.hash = addressOf({ topic, partition: partition.valueAsNumber || 0, offset });
  });
  menu.addEventListener('beforetoggle', () => {
    const { left, bottom } = byId('log-topic').getBoundingClientRect();
    Object.assign(menu.style, { left: `${left}px`, top: `${bottom + 4}px` });
  });
  addEventListener('keydown', (event) => {
    if (event.key !== '/' || document.activeElement?.matches('input, select, dialog *')) return;
    event.preventDefault();
    query.focus();
  });
  // The form gets the key after the suggestions, which take the first Escape while they are open.
  byId('log-form').addEventListener('keydown', ({ key, target, defaultPrevented, isComposing }) => {
    if (key !== 'Escape' || target !== query || defaultPrevented || isComposing) return;
    const shown = byId('results').querySelector('.scroll:not([hidden])');
    const first = shown?.querySelector('.opener') ?? shown;
    if (first instanceof HTMLElement) first.focus();
  });
}

/** @param {readonly TopicInfo[]} all @param {readonly TopicInfo[]} chosen @param {string} named As the address has them. */
export function offerTopics(all, chosen, named) {
  chosenNames = chosen.map(({ name }) => name);
  const several = named.split(',').length;
  const groups = new Map([['*', 'All topics']]);
  const hasRemote = hasRemoteTopics(all);
  if (hasRemote) groups.set(ALL_CLUSTERS, 'All pods');
  if (hasNamespaceTopics(all)) groups.set(ALL_PODS, hasRemote ? 'Local pods' : 'All pods');
  const text = groups.get(named) ?? (several > 2 ? `${several} topics` : named.replace(',', ', '));
  say(byId('log-topic-names'), text);
  const [first, ...others] = all.map(({ name }) => name);
  const names = first === undefined ? [] : [first, ...others.slice(-TOPICS_SHOWN_MAX).sort()];
  fill(menu, [
    ...Array.from(groups, (group) => choiceOf(...group)),
    ...names.map((name) => choiceOf(name, name)),
  ]);
  const checked = new Set(chosenNames);
  for (const box of menu.querySelectorAll('input'))
    box.checked = groups.has(box.value) ? named === box.value : checked.has(box.value);
  const partitions = chosen[0]?.partitions?.length ?? 1;
  byId('log-by-offset').hidden = chosen.length !== 1;
  byId('log-partitions').hidden = partitions === 1;
  partition.max = String(partitions - 1);
  if (partition.valueAsNumber >= partitions) partition.value = '0';
}

/** The name chooses this topic alone, and the box adds it to the others. @param {string} name @param {string} text */
function choiceOf(name, text) {
  const box = element('input', { type: 'checkbox', value: name, ariaLabel: text });
  box.addEventListener('change', () => {
    if (name.endsWith('*')) return go({ topic: box.checked ? name : '' });
    const others = chosenNames.filter((one) => one !== name);
    // A request cannot name so many.
    go({ topic: others.length >= NAMED_MAX ? name : (box.checked ? [...others, name] : others).join() });
  });
  const only = viewButton(name.endsWith('*') ? text : `Only ${text}`, text, 'name', () => {
    menu.hidePopover();
    return { topic: name };
  });
  return element('div', {}, box, only);
}

/** The names that the view showed before a group got them. They are fields of the lines. @type {Set<string>} */
const shownBefore = new Set();

/** A named group gets a column when it enters the query. When it leaves, nothing shows it any more. @param {string} next */
function groupChangesFor(next) {
  const { q, columns, by, field, sort } = currentView();
  const former = groupNamesIn(q);
  const names = groupNamesIn(next);
  for (const name of [...columns, ...by, field]) if (!former.includes(name)) shownBefore.add(name);
  const stays = (/** @type {string} */ name) => names.includes(name) || shownBefore.has(name);
  return {
    columns: [...columns.filter(stays), ...names.filter((name) => !former.includes(name))],
    by: by.filter(stays),
    field: stays(field) ? field : '',
    sort: stays(sort) ? sort : '',
  };
}

/** @param {View} view */
export function showControls({ q, live }) {
  query.value = q;
  query.ariaInvalid = null;
  byId('log-live').ariaPressed = String(live);
  showPeriod();
  byId('log-mistake').hidden = true;
  clearHints();
}

/** The zone and the tab. Must be called before other parts show times. @param {View} view */
export function showLayout({ show }) {
  useUtc(isUtc());
  byId('log-utc').ariaPressed = String(isUtc());
  showTimes();
  for (const tab of TABS) byId(`show-${tab}`).ariaPressed = String(tab === show);
  byId('log-scroll').hidden = show !== 'lines';
  byId('patterns-scroll').hidden = show !== 'patterns';
  byId('statistics-scroll').hidden = show !== 'statistics';
  byId('log-wrap').hidden = show !== 'lines';
  byId('download-text').hidden = show !== 'lines';
}

/** Marks where a query is wrong. @param {string} q @param {number} position @param {string} reason */
export function showMistake(q, position, reason) {
  const [wrong = ' '] = q.slice(position);
  query.ariaInvalid = 'true';
  query.setSelectionRange(position, position);
  byId('log-mistake-query').replaceChildren(
    q.slice(0, position),
    element('mark', {}, wrong),
    q.slice(position + wrong.length),
  );
  say(byId('log-mistake-reason'), reason);
  byId('log-mistake').hidden = false;
}
