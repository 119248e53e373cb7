// What the Logs view shows. It is kept in the page's address, so that it can be sent to others and the back button works.

import { parseDurationMs } from '../../common/lib/duration.ts';
import { parseMoment } from '../../common/lib/moments.ts';
import type { Place } from './api.ts';

export interface View {
  /** Names with commas between them, `*` for all, or empty for the default one. */
  topic: string;
  q: string;
  /** As the API takes it, or `all`. */
  since: string;
  /** Empty for now. */
  until: string;
  /** `newest` or `oldest`, by the event's time, or `highest` or `lowest`, by `sort`. */
  order: string;
  /** A numeric column. */
  sort: string;
  /** `lines`, `patterns` or `statistics`. */
  show: string;
  /** What the chart shows: `count`, `bytes`, `share`, or a statistic of `field` such as `p95` or `distinct`. `bytes` also sorts the patterns. */
  stat: string;
  field: string;
  /** The query whose share of the matches is shown. */
  share: string;
  /** The query that selects the matches by which a share divides, or empty for all. */
  among: string;
  /** `utc`, or empty for the browser's. */
  zone: string;
  /** The fields by which statistics are grouped. The chart uses the first. */
  by: string[];
  columns: string[];
  live: boolean;
}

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
  among: '',
  zone: '',
};
const NAMES = Object.keys(DEFAULTS) as (keyof typeof DEFAULTS)[];
export const TABS = ['lines', 'patterns', 'statistics'];
const GROUPINGS_MAX = 2;
const COLUMNS_MAX = 20;

/** New lines have no place in a range that has an end, or in a list that begins with the oldest. */
const canBeLive = ({ until, order }: Omit<View, 'live'>) => until === '' && order === 'newest';

export const isRanked = ({ order }: Pick<View, 'order'>) => order === 'highest' || order === 'lowest';

export function viewIn(search: string): View {
  const given = new URLSearchParams(search);
  const list = (name: string) => [...new Set(given.getAll(name))].filter(Boolean);
  const view = {
    ...DEFAULTS,
    by: list('by').slice(0, GROUPINGS_MAX),
    columns: list('column').slice(0, COLUMNS_MAX),
  };
  for (const name of NAMES) view[name] = given.get(name) || DEFAULTS[name];
  view.topic = list('topic').join();
  if (!TABS.includes(view.show)) view.show = DEFAULTS.show;
  if (view.stat === 'bytes') view.field = '';
  else if ((view.stat === 'share' ? view.share : view.field) === '') view.stat = 'count';
  if (view.stat !== 'share') view.share = view.among = '';
  if (!isRanked(view)) view.sort = '';
  else if (view.sort === '') view.order = DEFAULTS.order;
  else if (!view.columns.includes(view.sort)) view.columns = [view.sort, ...view.columns];
  // An alert's template knows the time, but cannot subtract from it. So `at` says from when ages count, in seconds since 1970.
  const at = given.get('at') ?? '';
  if (/^\d{10}$/.test(at)) Object.assign(view, fixedPeriod(view, 1000 * Number(at)));
  return { ...view, live: canBeLive(view) && given.get('live') !== 'off' };
}

/** Replaces ages and an open end by the times that they mean at `nowMs`. */
export function fixedPeriod({ since, until }: Pick<View, 'since' | 'until'>, nowMs: number) {
  const fixed = (time: string) => {
    const ageMs = time === 'now' ? 0 : parseDurationMs(time);
    return ageMs === null ? time : new Date(Math.max(0, nowMs - ageMs)).toISOString();
  };
  return { since: fixed(since), until: fixed(until || 'now') };
}

/** The view with the times that its ages mean at `nowMs`. An open end stays open. */
export function withoutAges(view: View, nowMs: number): View {
  const { since, until } = fixedPeriod(view, nowMs);
  return { ...view, since, until: view.until && until };
}

/** The query part of the address, without defaults. */
export function searchOf(view: View) {
  const given = new URLSearchParams();
  for (const name of NAMES) if (view[name] !== DEFAULTS[name]) given.set(name, view[name]);
  for (const name of view.by) given.append('by', name);
  for (const name of view.columns) given.append('column', name);
  if (!view.live && canBeLive(view)) given.set('live', 'off');
  return given.size === 0 ? '' : `?${given}`;
}

export const addressOf = ({ topic, partition, offset }: Place) =>
  `#${topic === null ? '' : `topic=${topic}&`}${partition === 0 ? '' : `partition=${partition}&`}offset=${offset}`;

/** The record that an address names, also for its context. */
export function placeIn(hash: string): Place | null {
  const [, topic = null, partition = '0', digits] =
    /^#(?:topic=([\w.-]{1,249})&)?(?:partition=(\d{1,9})&)?offset=(\d{1,15})(?:&context)?$/.exec(hash) ?? [];
  return digits === undefined ? null : { topic, partition: Number(partition), offset: Number(digits) };
}

export const between = (fromMs: number, toMs: number) => ({
  since: new Date(Math.max(0, fromMs)).toISOString(),
  until: new Date(toMs).toISOString(),
  live: false,
});

/** The instant that the API reads in `since` or `until`. Null for an open end. */
export function instantOf(time: string, nowMs: number): number | null {
  const moment = parseMoment(time, { nowMs, zone: 'utc' });
  return 'ms' in moment ? moment.ms : null;
}

/** Adds or removes the column of a field. */
export const toggledColumn = ({ columns, sort }: View, name: string): Partial<View> => ({
  columns: columns.includes(name) ? columns.filter((one) => one !== name) : [...columns, name],
  ...(name === sort && { order: 'newest' }),
});
