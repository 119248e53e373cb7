// What the Logs view shows. It is kept in the page's address, so that it can be sent to others and the back button works.

/** @import { Place } from './api.js' */
/**
 * @typedef {object} View
 * @property {string} topic Names with commas between them, `*` for all, or empty for the default one.
 * @property {string} q
 * @property {string} since As the API takes it, or `all`.
 * @property {string} until Empty for now.
 * @property {string} order `newest` or `oldest`, by the event's time, or `highest` or `lowest`, by `sort`.
 * @property {string} sort A numeric column.
 * @property {string} show `lines`, `patterns` or `statistics`.
 * @property {string} stat What the chart shows: `count`, `share`, or a statistic of `field` such as `p95` or `distinct`.
 * @property {string} field
 * @property {string} share The query whose share of the matches is shown.
 * @property {string} zone `utc`, or empty for the browser's.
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
  sort: '',
  show: 'lines',
  stat: 'count',
  field: '',
  share: '',
  zone: '',
};
const NAMES = /** @type {(keyof typeof DEFAULTS)[]} */ (Object.keys(DEFAULTS));
export const TABS = ['lines', 'patterns', 'statistics'];
const GROUPINGS_MAX = 2;
const COLUMNS_MAX = 20;
/** @type {Record<string, number>} */
const UNITS_MS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** New lines have no place in a range that has an end, or in a list that begins with the oldest. @param {Omit<View, 'live'>} view */
const canBeLive = ({ until, order }) => until === '' && order === 'newest';

/** @param {Pick<View, 'order'>} view */
export const isRanked = ({ order }) => order === 'highest' || order === 'lowest';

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
  if ((view.stat === 'share' ? view.share : view.field) === '') view.stat = 'count';
  if (view.stat !== 'share') view.share = '';
  if (!isRanked(view)) view.sort = '';
  else if (view.sort === '') view.order = DEFAULTS.order;
  else if (!view.columns.includes(view.sort)) view.columns = [view.sort, ...view.columns];
  // An alert's template knows the time, but cannot subtract from it. So `at` says from when ages count, in seconds since 1970.
  const at = given.get('at') ?? '';
  if (/^\d{10}$/.test(at)) Object.assign(view, fixedPeriod(view, 1000 * Number(at)));
  return { ...view, live: canBeLive(view) && given.get('live') !== 'off' };
}

/** Replaces ages and an open end by the times that they mean at `nowMs`. @param {Pick<View, 'since' | 'until'>} view @param {number} nowMs */
export function fixedPeriod({ since, until }, nowMs) {
  const fixed = (/** @type {string} */ time) => {
    if (!/^(?:now|(?:\d{1,9}(?:\.\d+)?(?:ms|[smhd]))+)$/.test(time)) return time;
    let ms = nowMs;
    for (const [, amount, unit = ''] of time.matchAll(/([\d.]+)([a-z]+)/g))
      ms -= Number(amount) * (UNITS_MS[unit] ?? 0);
    return new Date(Math.max(0, ms)).toISOString();
  };
  return { since: fixed(since), until: fixed(until || 'now') };
}

/** The view with the times that its ages mean at `nowMs`. An open end stays open. @param {View} view @param {number} nowMs @returns {View} */
export function withoutAges(view, nowMs) {
  const { since, until } = fixedPeriod(view, nowMs);
  return { ...view, since, until: view.until && until };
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

/** @param {Place} place */
export const addressOf = ({ topic, partition, offset }) =>
  `#${topic === null ? '' : `topic=${topic}&`}${partition === 0 ? '' : `partition=${partition}&`}offset=${offset}`;

/** The record that an address names, also for its context. @param {string} hash @returns {Place | null} */
export function placeIn(hash) {
  const [, topic = null, partition = '0', digits] =
    /^#(?:topic=([\w.-]{1,249})&)?(?:partition=(\d{1,9})&)?offset=(\d{1,15})(?:&context)?$/.exec(hash) ?? [];
  return digits === undefined ? null : { topic, partition: Number(partition), offset: Number(digits) };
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
    ({ name, settings }) =>
      settings['budget.topic'] === PODS_TOPIC || (name === PODS_TOPIC && 'budget.bytes' in settings),
  );
