// Shows a program's lines among the Events of its pod. Events must not displace the lines: they are not counted, and their repeats are
// folded. They also reach the log by another way than the lines, so only the order of time puts them in their place.

/** @import { SearchRow } from '../contract/search.ts' */
/**
 * `repeats` is the number of equal Events that this one stands for.
 * @typedef {{ partition: number, offset: number, message: string, line?: string, value?: unknown, source?: SearchRow['source'], repeats?: number }} Line
 */
/** @typedef {{ query: string, order: 'newest' | 'oldest', since?: number, until?: number }} Search */
/**
 * Searches by time, and gives the pages of the first `limit` matches. The cursor of the last page of all is null.
 * @template Row
 * @typedef {(search: Search & { limit: number, cursor: string | undefined })
 *   => AsyncIterable<{ records: readonly Row[], cursor: string | null }>} Find
 */

const PAGE_ROWS = 1000;
/** After so many Events, a search reads only the program's lines. A crash loop has hundreds a day. */
const READ_EVENTS_MAX = 2000;
/** On each side of a context. One run of a crash loop has this many different ones. */
const CONTEXT_EVENTS_MAX = 5;
const OF_CONTAINER = /** @type {const} */ (['cluster', 'namespace', 'pod', 'container']);

/** @param {Pick<Line, 'source'>} row */
export const isEvent = ({ source }) => source?.stream === 'event';

/** @param {string} query */
const withoutEvents = (query) => `(${query || '*'}) AND NOT stream:="event"`;

/** @param {Line} row */
export const containerOf = ({ source = {} }) => JSON.stringify(OF_CONTAINER.map((name) => source[name]));

/** The same for the repeats of an Event. Each exit of a container has its own restart count, so it is no repeat. @param {Line} event */
export const eventKeyOf = ({ message, line, value }) =>
  JSON.stringify([message, String(line ?? value).match(/"(?:object|restart_count)":[^,}]*/g)]);

/**
 * Folds equal Events into the first of them, unless their container has printed a line in between.
 * @template {Line} Row @param {readonly Row[]} rows @returns {Row[]}
 */
export function foldEvents(rows) {
  /** @type {Row[]} */
  const folded = [];
  /** By container and Event. @type {Map<string, Map<string, Row>>} */
  const firsts = new Map();
  for (const row of rows) {
    if (!isEvent(row)) {
      if (firsts.size > 0) firsts.delete(containerOf(row));
      folded.push(row);
      continue;
    }
    const ofContainer = firsts.get(containerOf(row)) ?? new Map();
    const first = ofContainer.get(eventKeyOf(row));
    if (first === undefined) {
      const copy = { ...row };
      firsts.set(containerOf(row), ofContainer.set(eventKeyOf(row), copy));
      folded.push(copy);
    } else first.repeats = (first.repeats ?? 1) + 1;
  }
  return folded;
}

/**
 * The first `count` lines of a search, with up to `eventsMax` folded Events among them. `isWanted` gets each match, in order.
 * With `countsEvents`, Events are lines like any other.
 * @template {Line} Row
 * @param {Find<Row>} find @param {Search} search
 * @param {{ count: number, eventsMax: number, isWanted: (row: Row) => boolean, countsEvents?: boolean }} options
 * @returns {Promise<{ rows: Row[], lines: number, lacksEvents: boolean }>}
 */
export async function takeLines(find, search, { count, eventsMax, isWanted, countsEvents = false }) {
  /** @type {Row[]} */
  const rows = [];
  let lines = 0;
  let skipsEvents = false;
  /** @type {string | null | undefined} */
  let cursor;
  let limit = Math.min(count + 1, PAGE_ROWS);
  do {
    skipsEvents = rows.length - lines >= Math.max(READ_EVENTS_MAX, eventsMax);
    const query = skipsEvents ? withoutEvents(search.query) : search.query;
    let former = cursor ?? undefined;
    for await (const page of find({ ...search, query, limit, cursor: former })) {
      former = cursor ?? undefined;
      cursor = page.cursor;
      for (const row of page.records) {
        if (lines === count || !isWanted(row)) continue;
        rows.push(row);
        if (countsEvents || !isEvent(row)) lines += 1;
      }
      if (lines === count) break;
    }
    // A search that runs out of time without a match does not move.
    if (cursor === former) break;
    limit = Math.min(8 * limit, PAGE_ROWS);
  } while (lines < count && cursor !== null);
  if (countsEvents) return { rows, lines, lacksEvents: false };
  const folded = foldEvents(rows);
  const surplus = new Set(folded.filter(isEvent).slice(eventsMax));
  return {
    rows: folded.filter((row) => !surplus.has(row)),
    lines,
    lacksEvents: skipsEvents || surplus.size > 0,
  };
}

/**
 * The lines of a container around one of its lines or Events, in the order of time. An Event of a whole pod gets those of all its
 * containers. `find` searches the topic of `middle`, whose source must name a pod.
 * @template {Line} Row
 * @param {Find<Row>} find @param {Row} middle @param {{ timeMs: number, before: number, after: number }} options
 * @returns {Promise<{ rows: Row[], lacksEvents: boolean }>}
 */
export async function linesAround(find, middle, { timeMs, before, after }) {
  const { source = {} } = middle;
  const query = OF_CONTAINER.filter((name) => source[name] !== undefined)
    .map((name) => `${name}:="${source[name]?.replace(/["\\]/g, '\\$&')}"`)
    .join(' AND ');
  const side = (/** @type {number} */ count, /** @type {Search} */ search) => {
    if (count === 0) return { rows: [], lacksEvents: false };
    // Both searches cover the whole millisecond of the middle.
    let hasPassed = false;
    const isWanted = (/** @type {Row} */ { partition, offset }) => {
      if (hasPassed) return true;
      hasPassed = partition === middle.partition && offset === middle.offset;
      return false;
    };
    return takeLines(find, search, { count, eventsMax: Math.max(CONTEXT_EVENTS_MAX, count >> 2), isWanted });
  };
  const earlier = await side(before, { query, order: 'newest', until: timeMs + 1 });
  const later = await side(after, { query, order: 'oldest', since: timeMs });
  return {
    rows: [...earlier.rows.toReversed(), middle, ...later.rows],
    lacksEvents: earlier.lacksEvents || later.lacksEvents,
  };
}
