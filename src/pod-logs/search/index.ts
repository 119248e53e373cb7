// Finds records by their content. docs/internals/search.md explains the design. Only these files are loaded outside of the search thread.

export { stateOf } from './host/partition-state.ts';
export { type OpenSearch, Searches, type SearchesOptions } from './host/searches.ts';
export { FEW_PARTITIONS, type PartitionTimes, type TimeBounds } from './host/time-bounds.ts';
export { mayMatch as mayMatchNamespace, namespacesInLogql } from './logql/namespaces.ts';
export { parseLabels, parseLogql } from './logql/parse.ts';
export { UNITS } from './logql/units.ts';
export {
  type Beginning,
  type Cursor,
  type CursorScope,
  decodeCursor,
  encodeCursor,
  isCursorOf,
  type Positions,
  topicTagOf,
} from './protocol/cursor.ts';
export {
  type Answers,
  type Labels,
  type LogQuery,
  type LogqlRequest,
  type Metric,
  reachMsOf,
  SERIES_MAX,
  type Steps,
} from './protocol/logql.ts';
export {
  type Aggregation,
  AHEAD_MS_MAX,
  HISTORY_MS,
  type Hit,
  type Output,
  type OutputOf,
  type Period,
  type Range,
  type Slice,
} from './protocol/types.ts';

/** Loads the parser on first use: most loggers need it only in the search thread. */
export const namespacesInQuery = async (query: string) =>
  query.includes('namespace') ? (await import('./query/namespaces.ts')).namespacesIn(query) : undefined;
export { namesException } from './query/longer-words.ts';
