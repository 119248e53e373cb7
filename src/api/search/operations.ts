// The search routes in the OpenAPI document.
import { EVENTS, linesOf, NDJSON } from '../../contract/index.ts';
import {
  SEARCH_COUNTS,
  SEARCH_LINE,
  SEARCH_ORDERS,
  SEARCH_PARAMETERS,
  SEARCH_VALUES,
} from '../../contract/search.ts';
import { json, type Operation, parameter, WAIT, whole } from '../openapi.ts';

const TEXT = { type: 'string' };
const FLAG = { type: 'boolean', default: false };
const numberOf = ({ default: usual, max }: { default: number; max: number }) => ({
  ...whole(1, max),
  default: usual,
});

const COMMON = [
  parameter(
    'query',
    'q',
    "A query in Lucene's syntax, such as `level:error AND service:checkout`. Without it, all records match",
    TEXT,
  ),
  parameter(
    'query',
    'since',
    'Only events from this time on: an age such as 10m, a date, or a time since 1970',
    TEXT,
  ),
  parameter('query', 'until', 'Only events before this time', TEXT),
];
const ERRORS = [
  'invalid-query',
  'query-too-costly',
  'too-many-requests',
  'not-ready',
  'search-failed',
  'log-damaged',
  'bucket-unavailable',
  'bucket-damaged',
] as const;

export const SEARCH: Operation = {
  operationId: 'search',
  summary: 'Search or follow the records that match a query',
  description: 'From any logger, in all partitions. `Accept: text/event-stream` follows the matches live.',
  tags: ['log'],
  roles: ['read'],
  parameters: [
    ...COMMON,
    parameter('query', 'limit', 'Maximum number of rows', numberOf(SEARCH_PARAMETERS.limit)),
    parameter('query', 'order', 'Which records come first', { enum: SEARCH_ORDERS, default: 'newest' }),
    parameter('query', 'cursor', 'Continue an earlier search, with its order, `since` and `until`', TEXT),
    parameter('query', 'timeout', 'When to end with a cursor, such as 2s', { ...WAIT, default: '30s' }),
    parameter('query', 'fields', 'Add the fields of each record to its row', FLAG),
    parameter('query', 'progress', 'Report progress between the rows', FLAG),
    parameter('header', 'Last-Event-ID', 'An event stream continues at this cursor', TEXT),
  ],
  responses: {
    '200': {
      description: 'The matches, and a last line that says whether there are more',
      content: { [NDJSON]: { schema: linesOf(SEARCH_LINE) }, [EVENTS]: { schema: TEXT } },
    },
  },
  errors: [...ERRORS, 'offset-out-of-range'],
};

export const COUNTS: Operation = {
  operationId: 'searchCounts',
  summary: 'Count the matches of a query over time, by level',
  tags: ['log'],
  roles: ['read'],
  parameters: [
    ...COMMON,
    parameter('query', 'buckets', 'Maximum number of buckets', numberOf(SEARCH_PARAMETERS.buckets)),
  ],
  responses: { '200': json('The counts', SEARCH_COUNTS) },
  errors: ERRORS,
};

export const VALUES: Operation = {
  operationId: 'searchValues',
  summary: 'Find the most frequent values of a field among the matches of a query',
  tags: ['log'],
  roles: ['read'],
  parameters: [
    { ...parameter('query', 'field', 'The name of the field, such as service', TEXT), required: true },
    ...COMMON,
    parameter('query', 'limit', 'Maximum number of values', numberOf(SEARCH_PARAMETERS.values)),
  ],
  responses: { '200': json('The values', SEARCH_VALUES) },
  errors: ERRORS,
};
