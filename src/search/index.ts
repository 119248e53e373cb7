// Finds records by their content. docs/internals/search.md explains the design. Only these files are loaded outside of the search thread.
export {
  type Cursor,
  type CursorScope,
  decodeCursor,
  encodeCursor,
  type Positions,
  topicTagOf,
} from './cursor.ts';
export { parseLabels, parseLogql } from './logql/parse.ts';
export {
  type Answers,
  type Labels,
  type LogQuery,
  type Metric,
  type Question,
  reachMsOf,
  SERIES_MAX,
  type Steps,
} from './logql/tree.ts';
export { UNITS } from './logql/units.ts';
export { type OpenSearch, Searches, stateOf } from './searches.ts';
export {
  AHEAD_MS_MAX,
  type Goal,
  type GoalOf,
  type Hit,
  type Order,
  type Period,
  type Range,
  type Slice,
} from './types.ts';
