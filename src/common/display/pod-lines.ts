// Shows a program's lines among the Events of its pod. Events must not displace the lines: they are not counted, and their repeats are
// folded. They also reach the log by another way than the lines, so only the order of time puts them in their place.

import type { SearchRow } from '../contract/search.ts';
import { quoted } from '../contract/search-terms.ts';
/** `repeats` is the number of equal Events that this one stands for. */
export type Line = {
  partition: number;
  offset: number;
  message: string;
  line?: string;
  value?: unknown;
  source?: SearchRow['source'];
  repeats?: number;
};
export type Search = { query: string; order: 'newest' | 'oldest'; since?: number; until?: number };
/** Searches by time, and gives the pages of the first `limit` matches. The cursor of the last page of all is null. */
export type Find<Row> = (
  search: Search & { limit: number; cursor: string | undefined },
) => AsyncIterable<{ records: readonly Row[]; cursor: string | null }>;

const PAGE_ROWS = 1000;
/** After so many Events, a search reads only the program's lines. A crash loop has hundreds a day. */
const READ_EVENTS_MAX = 2000;
/** On each side of a context. One run of a crash loop has this many different ones. */
const CONTEXT_EVENTS_MAX = 5;
const OF_CONTAINER = ['cluster', 'namespace', 'pod', 'container'] as const;

export const isEvent = ({ source }: Pick<Line, 'source'>) => source?.stream === 'event';

const withoutEvents = (query: string) => `(${query || '*'}) AND NOT stream:="event"`;

export const containerOf = ({ source = {} }: Line) =>
  JSON.stringify(OF_CONTAINER.map((name) => source[name]));

/** The same for the repeats of an Event. Each exit of a container has its own restart count, so it is no repeat. */
export const eventKeyOf = ({ message, line, value }: Line) =>
  JSON.stringify([message, String(line ?? value).match(/"(?:object|restart_count)":[^,}]*/g)]);

/** Folds equal Events into the first of them, unless their container has printed a line in between. */
export function foldEvents<Row extends Line>(rows: readonly Row[]): Row[] {
  const folded: Row[] = [];
  /** By container and Event. */
  const firsts: Map<string, Map<string, Row>> = new Map();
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
 */
export async function takeLines<Row extends Line>(
  find: Find<Row>,
  search: Search,
  {
    count,
    eventsMax,
    isWanted,
    countsEvents = false,
  }: { count: number; eventsMax: number; isWanted: (row: Row) => boolean; countsEvents?: boolean },
): Promise<{ rows: Row[]; lines: number; lacksEvents: boolean }> {
  const rows: Row[] = [];
  let lines = 0;
  let skipsEvents = false;
  let cursor: string | null | undefined;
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
 */
export async function linesAround<Row extends Line>(
  find: Find<Row>,
  middle: Row,
  { timeMs, before, after }: { timeMs: number; before: number; after: number },
): Promise<{ rows: Row[]; lacksEvents: boolean }> {
  const { source = {} } = middle;
  const query = OF_CONTAINER.filter((name) => source[name] !== undefined)
    .map((name) => `${name}:=${quoted(source[name] ?? '')}`)
    .join(' AND ');
  const side = (count: number, search: Search) => {
    if (count === 0) return { rows: [], lacksEvents: false };
    // Both searches cover the whole millisecond of the middle.
    let hasPassed = false;
    const isWanted = ({ partition, offset }: Row) => {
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
