// The JSON of searches (docs/reference/search.md).
import { ROW } from './index.ts';
import { count, flag, INT64, object, positive, text, textOrNull, type ValueOf } from './schema.ts';
import { LEVELS, SOURCE_NAMES, type SourceName } from './search-terms.ts';

export * from './search-terms.ts';

const time = { ...INT64, description: 'Milliseconds since 1970' } as const;
const number = { type: 'number', format: 'double' } as const;
const FIELD = { name: text, value: text } as const;
const highlights = {
  type: 'array',
  description: 'With `highlight=true`: start and end of each text that the query matches, in UTF-16 units',
  items: { type: 'array', items: count, minItems: 2, maxItems: 2 },
} as const;

const envelope = {
  ...flag,
  description: "True if it is not the line's own content, but from a shipper's wrapping, the key or a header",
} as const;
const SOURCE = object(
  Object.fromEntries(SOURCE_NAMES.map((name) => [name, text])) as Record<SourceName, typeof text>,
  [...SOURCE_NAMES],
);

/** A row of /log, and what was recognized in its record. */
export const SEARCH_ROW = object(
  {
    ...ROW.properties,
    topic: { ...text, description: 'Only if the request has the parameter `topic`' },
    partition: count,
    time: {
      ...INT64,
      description: 'When the event happened: the time in the record, or else the time of the record itself',
    },
    level: { enum: LEVELS, description: 'Omitted if none was recognized, as is `service`' },
    service: text,
    message: { ...text, description: 'The start of the recognized message, or else of the whole line' },
    source: { ...SOURCE, description: 'Who wrote the line, as far as its shipper says' },
    line: {
      ...text,
      description: 'The whole line as its program wrote it. Omitted if that is the value of the record',
    },
    measure: {
      ...number,
      description: "With `highest` or `lowest`: the field's value, in the `unit` of `end`",
    },
    highlights,
    fields: {
      type: 'array',
      description: 'With `fields=true`: the fields by the names that a query uses. A name may repeat',
      items: object({ ...FIELD, highlights, envelope }, ['highlights', 'envelope']),
    },
  },
  [
    ...(Object.keys(ROW.properties) as (keyof typeof ROW.properties)[]).filter(
      (name): name is Exclude<keyof typeof ROW.properties, 'offset' | 'timestamp' | 'epoch'> =>
        !(ROW.required as readonly string[]).includes(name),
    ),
    'topic',
    'level',
    'service',
    'source',
    'line',
    'measure',
    'highlights',
    'fields',
  ],
);
export interface SearchRow extends ValueOf<typeof SEARCH_ROW> {}

export const SEARCH_PROGRESS = object(
  {
    searched: { ...count, description: 'Offsets that were searched or ruled out' },
    total: { ...count, description: 'Offsets that this request covers' },
    readBytes: { ...count, description: 'Bytes that were read from the log, as they are stored' },
    reachedTime: {
      ...time,
      description: 'About how far a search has got that is not finished, if that is known',
    },
  },
  ['reachedTime'],
);
export interface SearchProgress extends ValueOf<typeof SEARCH_PROGRESS> {}

const FAILURE = object({ code: text, detail: text });

export const SEARCH_HINT = object(
  {
    code: {
      ...text,
      description: 'Such as `unknown-field`. With `shared-topic` or `access-unavailable`, topics are missing',
    },
    detail: { ...text, description: 'A sentence for people. It may quote the query and the records' },
    query: { ...text, description: 'A corrected query to try' },
    time: { ...time, description: 'With `deleted-period`: lines before this time may have been deleted' },
  },
  ['query', 'time'],
);
export interface SearchHint extends ValueOf<typeof SEARCH_HINT> {}

/** The hint that says why an answer lacks topics. */
export const gapIn = (hints: readonly SearchHint[] = []): SearchHint | undefined =>
  hints.find(({ code }) => code === 'shared-topic' || code === 'access-unavailable');

/** The hint that the period begins before the oldest kept line. It is the normal state of a busy log, and no failure. */
export const deletionIn = (hints: readonly SearchHint[] = []): SearchHint | undefined =>
  hints.find(({ code }) => code === 'deleted-period');

const hints = {
  type: 'array',
  description: 'Why topics, related lines or values are missing, and the likely mistakes in the request',
  items: SEARCH_HINT,
} as const;

export const SEARCH_END = object(
  {
    complete: { ...flag, description: 'True if there are no further matches' },
    reason: {
      enum: ['complete', 'limit', 'timeout', 'error'],
      description: 'Why the response ends here. After `limit`, the rest may have no match',
    },
    cursor: {
      ...textOrNull,
      description: 'Send it with the same query to any logger for the rest; null if complete',
    },
    follow: {
      ...text,
      description: 'The cursor for an event stream of the records that are newer than this search',
    },
    partial: {
      ...flag,
      description: 'Matches may be missing before the cursor: a hint says why, or `sort=time` took too long',
    },
    error: FAILURE,
    hints,
    ...SEARCH_PROGRESS.properties,
  },
  ['partial', 'error', 'hints', 'reachedTime'],
);
export interface SearchEnd extends ValueOf<typeof SEARCH_END> {}

export const CONTEXT_END = object(
  {
    source: {
      type: 'array',
      description: 'What the lines have in common. Empty if they are all lines of the partition',
      items: object(FIELD),
    },
    complete: { ...flag, description: 'False after a timeout or an error: lines may be missing' },
    error: FAILURE,
  },
  ['error'],
);
export interface ContextEnd extends ValueOf<typeof CONTEXT_END> {}

export const CONTEXT_LINE = {
  description: 'A row, or the last line. A response without `end` was cut off',
  oneOf: [SEARCH_ROW, object({ end: CONTEXT_END })],
};
export type ContextLine = SearchRow | { readonly end: ContextEnd };

const exact = {
  ...flag,
  description: 'False if there were too many different values: counts may be too low',
};
const summary = {
  matches: { ...count, description: 'Records that match' },
  complete: { ...flag, description: 'False if topics are missing, or time sufficed only for the newest' },
  cursor: {
    ...text,
    description: 'After a timeout: repeat the request with it to get aggregations that cover more records',
  },
  hints,
  ...SEARCH_PROGRESS.properties,
} as const;
const OPTIONAL_IN_SUMMARY = ['cursor', 'hints', 'reachedTime'] as const;

const unit = {
  ...textOrNull,
  description: '`ms` for durations, `bytes` for sizes, null for plain numbers',
} as const;

/** Ends a search with `highest` or `lowest`, which is an aggregation. */
export const RANKING_END = object(
  {
    unit,
    measured: { ...count, description: 'The values of the field in `unit`, among all matches' },
    error: FAILURE,
    ...summary,
  },
  ['error', ...OPTIONAL_IN_SUMMARY],
);
export interface RankingEnd extends ValueOf<typeof RANKING_END> {}

export const SEARCH_LINE = {
  description: 'A row, progress if it was asked for, or the last line. A response without `end` was cut off',
  oneOf: [
    SEARCH_ROW,
    object({ progress: SEARCH_PROGRESS }),
    object({ end: SEARCH_END }),
    object({ end: RANKING_END }),
  ],
};
/** Without `highest` and `lowest`. */
export type SearchLine = SearchRow | { readonly progress: SearchProgress } | { readonly end: SearchEnd };

const stepMs = { ...positive, description: 'The width of each bucket' } as const;
const bucketTime = { ...time, description: 'The start of the bucket, a multiple of `stepMs`' } as const;

export const SEARCH_COUNTS = object(
  {
    stepMs,
    series: {
      type: 'array',
      description: 'With `by`: the values that are counted, the most frequent first',
      items: text,
    },
    buckets: {
      type: 'array',
      description:
        'The oldest first and without gaps, from `since` or the first match to `until` or the last',
      items: object(
        {
          time: bucketTime,
          counts: {
            type: 'object',
            additionalProperties: positive,
            description: 'By value of `by`, or else by level with `none` for no level. Zeros are omitted',
          },
          missing: { ...positive, description: 'With `by`: records without that field' },
          other: { ...positive, description: 'With `by`: values that are not in `series`' },
        },
        ['missing', 'other'],
      ),
    },
    exact,
    ...summary,
  },
  ['series', 'exact', ...OPTIONAL_IN_SUMMARY],
);
export interface SearchCounts extends ValueOf<typeof SEARCH_COUNTS> {}

const values = {
  type: 'array',
  description: 'The most frequent first',
  items: object({ value: text, count: positive }),
} as const;

export const SEARCH_VALUES = object({ values, exact, ...summary }, OPTIONAL_IN_SUMMARY);
export interface SearchValues extends ValueOf<typeof SEARCH_VALUES> {}

const measures = {
  count: { ...count, description: 'Records' },
  measured: { ...count, description: 'With `field`: its values in `unit`. If 0, the statistics are omitted' },
  sum: number,
  avg: number,
  min: number,
  max: number,
  percentiles: {
    type: 'object',
    additionalProperties: number,
    description: 'By percent: the lowest value that at least this share of the values does not exceed',
  },
  bytes: {
    ...count,
    description: 'With `sort=bytes`: the UTF-8 size of the lines as written, before compression',
  },
  distinct: { ...count, description: 'With `distinct`: the different values of that field' },
  distinctError: {
    ...number,
    description: '0 if `distinct` is exact, or else the relative error of that estimate',
  },
  shareCount: { ...count, description: 'With `share`: the records that also match that query' },
  share: {
    ...number,
    description:
      "`shareCount` divided by `count`. Omitted if that is 0, or if no record of the group has the query's field",
  },
} as const;
const ON_REQUEST = [
  'measured',
  'sum',
  'avg',
  'min',
  'max',
  'percentiles',
  'bytes',
  'distinct',
  'distinctError',
  'shareCount',
  'share',
] as const;

export const SEARCH_STATS = object(
  {
    unit,
    stepMs,
    groups: {
      type: 'array',
      description: 'The largest first',
      items: object(
        {
          by: { type: 'array', description: 'The value of each field of `by`, or null', items: textOrNull },
          ...measures,
          buckets: {
            type: 'array',
            description: 'With `buckets`: the same over time, the oldest first and without gaps',
            items: object({ time: bucketTime, ...measures }, ON_REQUEST),
          },
        },
        [...ON_REQUEST, 'buckets'],
      ),
    },
    groupCount: { ...count, description: 'Groups before `limit`; a lower bound unless `exact`' },
    exact,
    percentileError: { ...number, description: 'The largest relative error of a percentile; 0 if exact' },
    ...summary,
  },
  ['stepMs', ...OPTIONAL_IN_SUMMARY],
);
export interface SearchStats extends ValueOf<typeof SEARCH_STATS> {}

export const SEARCH_FIELDS = object(
  {
    fields: {
      type: 'array',
      description: 'The most frequent first',
      items: object(
        {
          name: text,
          count: { ...positive, description: 'Records that have it' },
          type: {
            enum: ['text', 'number', 'duration', 'size'],
            description: 'The type of most of its values',
          },
          distinct: { ...count, description: 'Different values; a lower bound unless `exact`' },
          exact,
          values,
          envelope,
        },
        ['envelope'],
      ),
    },
    exact: { ...flag, description: 'False if there were too many different names: some fields are left out' },
    ...summary,
  },
  OPTIONAL_IN_SUMMARY,
);
export interface SearchFields extends ValueOf<typeof SEARCH_FIELDS> {}

export const SEARCH_PATTERN = object(
  {
    pattern: { ...text, description: 'The start of the message, with `<_>` for each part that varies' },
    query: { ...text, description: 'One term that selects exactly the records with this pattern' },
    count: positive,
    bytes: measures.bytes,
    level: { enum: LEVELS, description: 'The highest among its records. Omitted if none has a level' },
    trend: { type: 'array', description: 'Its records in each bucket, from `startTime` on', items: count },
    example: object(
      {
        topic: SEARCH_ROW.properties.topic,
        partition: count,
        offset: count,
        time,
        line: { ...text, description: 'The start of the line as the program wrote it' },
        source: SEARCH_ROW.properties.source,
      },
      ['topic', 'source'],
    ),
    before: { ...count, description: 'With `compare`: its records in the earlier period' },
    change: {
      enum: ['new', 'rising'],
      description: 'With `compare`: the earlier period has none of its records, or a far lower rate',
    },
  },
  ['bytes', 'level', 'before', 'change'],
);
export interface SearchPattern extends ValueOf<typeof SEARCH_PATTERN> {}

const COMPARED = object({
  since: { ...time, description: 'With `compare`: the start of the earlier period' },
  until: time,
  matches: count,
});

export const SEARCH_PATTERNS = object(
  {
    patterns: {
      type: 'array',
      description:
        'The most frequent first. With `compare`, the new and then the rising ones come before all others',
      items: SEARCH_PATTERN,
    },
    patternCount: { ...count, description: 'Patterns before `limit`; a lower bound unless `exact`' },
    startTime: { ...time, description: 'The start of the first bucket of each `trend`' },
    stepMs,
    compared: COMPARED,
    sampled: {
      type: 'boolean',
      description:
        'True if all records would have taken too long. The numbers are then estimates from a sample of the whole period, and `exact` is false',
    },
    exact,
    ...summary,
  },
  ['compared', 'sampled', ...OPTIONAL_IN_SUMMARY],
);
export interface SearchPatterns extends ValueOf<typeof SEARCH_PATTERNS> {}

const WORKLOAD = {
  namespace: text,
  workload: { ...text, description: 'The workload, or else the service' },
} as const;

const { bytes: _bytes, ...OF_PATTERN } = SEARCH_PATTERN.properties;

export const SEARCH_CHANGE = object(
  {
    ...OF_PATTERN,
    change: { enum: ['new', 'rising', 'stopped'] },
    workloads: { type: 'array', items: object(WORKLOAD, ['namespace', 'workload']) },
    cause: { ...text, description: 'The exception or the error field of the example' },
    query: { ...text, description: 'Selects this pattern, cause and level in these workloads' },
    count,
  },
  ['level', 'cause'],
);
export interface SearchChange extends ValueOf<typeof SEARCH_CHANGE> {}

const kind = { enum: ['crash', 'rollout'] } as const;
const times = { type: 'array', description: 'The latest 100; `message` is the last', items: time } as const;
const EVENT = object({ kind, ...WORKLOAD, message: text, query: text, times }, ['namespace', 'workload']);

export const SEARCH_CHANGES = object(
  {
    changes: { type: 'array', description: 'The most severe first', items: SEARCH_CHANGE },
    changeCount: { ...count, description: 'Changes before `limit`' },
    events: { type: 'array', description: 'Crashes first', items: EVENT },
    startTime: SEARCH_PATTERNS.properties.startTime,
    stepMs,
    compared: COMPARED,
    exact,
    ...summary,
  },
  OPTIONAL_IN_SUMMARY,
);
export interface SearchChanges extends ValueOf<typeof SEARCH_CHANGES> {}

/** The names of these schemas in the OpenAPI document. */
export const SEARCH_SCHEMAS = {
  SearchRow: SEARCH_ROW,
  SearchProgress: SEARCH_PROGRESS,
  SearchEnd: SEARCH_END,
  RankingEnd: RANKING_END,
  SearchLine: SEARCH_LINE,
  SearchCounts: SEARCH_COUNTS,
  SearchValues: SEARCH_VALUES,
  SearchStats: SEARCH_STATS,
  SearchFields: SEARCH_FIELDS,
  SearchPattern: SEARCH_PATTERN,
  SearchPatterns: SEARCH_PATTERNS,
  SearchChange: SEARCH_CHANGE,
  SearchChanges: SEARCH_CHANGES,
  SearchHint: SEARCH_HINT,
  ContextEnd: CONTEXT_END,
  ContextLine: CONTEXT_LINE,
};
