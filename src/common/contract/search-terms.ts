// The names and limits of searches. This file imports nothing, so that the web UI can use it too.

/** In rising order. The levels of all formats are mapped to these. */
export const LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal'] as const;
export type Level = (typeof LEVELS)[number];

/** The fields that say who wrote a line. Its shipper gives them, and its content cannot change them. */
export const SOURCE_NAMES = [
  'cluster',
  'namespace',
  'workload',
  'workload_kind',
  'pod',
  'container',
  'node',
  'stream',
  'service',
] as const;
export type SourceName = (typeof SOURCE_NAMES)[number];

export const SEARCH_ORDERS = ['newest', 'oldest'] as const;
export type SearchOrder = (typeof SEARCH_ORDERS)[number];

/** By when the records were stored, or by the time of their events. */
export const SEARCH_SORTS = ['stored', 'time'] as const;
export type SearchSort = (typeof SEARCH_SORTS)[number];

/** What groups can be sorted by, besides a percentile such as p95. */
export const STATISTICS = ['count', 'sum', 'avg', 'min', 'max'] as const;
export const PATTERN_SORTS = ['count', 'bytes'] as const;

/** The defaults and the highest values of the parameters. */
export const SEARCH_PARAMETERS = {
  limit: { default: 100, max: 100_000 },
  ranking: { default: 100, max: 1_000 },
  /** A group with more distinct values gets an estimate. */
  distinct: { exact: 100_000 },
  buckets: { default: 60, max: 1_000 },
  values: { default: 10, max: 1_000 },
  series: { default: 10, max: 100 },
  groups: { default: 20, max: 1_000 },
  fields: { default: 100, max: 1_000 },
  fieldValues: { default: 5, max: 100 },
  context: { default: 10, max: 500 },
  patterns: { default: 50, max: 1_000 },
  trend: { default: 30, max: 1_000 },
  changesSince: { default: '1h' },
} as const;

/** The response header of a search for rows that has the value for `storedUntil`. */
export const STORED_UNTIL = 'log-stored-until';

/** A text as a phrase of a query. */
export const quoted = (text: string): string => `"${text.replace(/["\\]/g, '\\$&')}"`;

/** The title of an incomplete trouble list that has found nothing. */
export const TROUBLE_UNKNOWN = 'Trouble is unknown';
