// What the Logs view shows. It is kept in the page's address, so that it can be sent to others and the back button works.

/**
 * @typedef {object} View
 * @property {string} topic Names with commas between them, `*` for all, or empty for the default one.
 * @property {string} q
 * @property {string} since As the API takes it, or `all`.
 * @property {string} until Empty for now.
 * @property {string} order `newest` or `oldest`, by the event's time.
 * @property {string} show `lines`, `patterns` or `statistics`.
 * @property {string} stat What the chart shows: `count`, or a statistic of `field` such as `p95`.
 * @property {string} field
 * @property {string[]} by The fields by which statistics are grouped. The chart uses the first.
 * @property {string[]} columns
 * @property {boolean} live
 */

const DEFAULTS = {
  topic: '',
  q: '',
  since: '1h',
  until: '',
  order: 'newest',
  show: 'lines',
  stat: 'count',
  field: '',
};
const NAMES = /** @type {(keyof typeof DEFAULTS)[]} */ (Object.keys(DEFAULTS));
export const TABS = ['lines', 'patterns', 'statistics'];
const GROUPINGS_MAX = 2;
const COLUMNS_MAX = 20;

/** New lines have no place in a range that has an end, or in a list that begins with the oldest. @param {Omit<View, 'live'>} view */
const canBeLive = ({ until, order }) => until === '' && order === 'newest';

/** @param {string} search @returns {View} */
export function viewIn(search) {
  const given = new URLSearchParams(search);
  const list = (/** @type {string} */ name) => [...new Set(given.getAll(name))].filter(Boolean);
  const view = {
    ...DEFAULTS,
    by: list('by').slice(0, GROUPINGS_MAX),
    columns: list('column').slice(0, COLUMNS_MAX),
  };
  for (const name of NAMES) view[name] = given.get(name) || DEFAULTS[name];
  view.topic = list('topic').join();
  if (!TABS.includes(view.show)) view.show = DEFAULTS.show;
  if (view.field === '') view.stat = 'count';
  return { ...view, live: canBeLive(view) && given.get('live') !== 'off' };
}

/** The query part of the address, without defaults. @param {View} view */
export function searchOf(view) {
  const given = new URLSearchParams();
  for (const name of NAMES) if (view[name] !== DEFAULTS[name]) given.set(name, view[name]);
  for (const name of view.by) given.append('by', name);
  for (const name of view.columns) given.append('column', name);
  if (!view.live && canBeLive(view)) given.set('live', 'off');
  return given.size === 0 ? '' : `?${given}`;
}

/** @param {number} fromMs @param {number} toMs */
export const between = (fromMs, toMs) => ({
  since: new Date(Math.max(0, fromMs)).toISOString(),
  until: new Date(toMs).toISOString(),
  live: false,
});

/** Where the chart's collector sends the pods' lines, unless it is told otherwise. */
export const PODS_TOPIC = 'pods';
/** That topic and those of the namespaces, as far as the user may read them. */
export const ALL_PODS = 'pods*';

/** In a table or a menu. A query finds the others by their namespace. */
export const TOPICS_SHOWN_MAX = 1000;

/** @param {readonly import('../contract/index.ts').TopicInfo[]} topics */
export const hasNamespaceTopics = (topics) =>
  topics.some(
    ({ name, settings = {} }) =>
      settings['budget.topic'] === PODS_TOPIC || (name === PODS_TOPIC && 'budget.bytes' in settings),
  );
