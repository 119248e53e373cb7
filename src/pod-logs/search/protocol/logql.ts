// A parsed query of LogQL, and the questions that Loki's API asks with one. All of it is plain data, which goes to the search thread.

export type TextOperator = '=' | '!=' | '=~' | '!~';
export type Comparison = '==' | '!=' | '>' | '>=' | '<' | '<=';
export type Unit = 'number' | 'duration' | 'bytes';

export interface Matcher {
  readonly kind: 'text';
  readonly name: string;
  readonly operator: TextOperator;
  readonly value: string;
  readonly position: number;
}

export type LabelFilter =
  | Matcher
  /** A duration is in seconds. */
  | { readonly kind: Unit; readonly name: string; readonly operator: Comparison; readonly value: number }
  | { readonly kind: 'and' | 'or'; readonly operands: readonly LabelFilter[] };

/** The search thread parses it. */
export interface Template {
  readonly source: string;
  readonly position: number;
}

/** Names of members, and places in arrays. */
export type Path = readonly (string | number)[];

export type Stage =
  | {
      readonly kind: 'line';
      readonly isNegated: boolean;
      readonly syntax: 'text' | 'expression' | 'pattern';
      /** Alternatives. */
      readonly texts: readonly string[];
      readonly position: number;
    }
  | { readonly kind: 'filter'; readonly filter: LabelFilter }
  /** Without `picks`, all fields. */
  | {
      readonly kind: 'json' | 'logfmt';
      readonly picks: readonly { readonly name: string; readonly path: Path }[];
    }
  | { readonly kind: 'regexp'; readonly source: string; readonly position: number }
  /** Literal texts, with the names of captures at the odd places between them. */
  | { readonly kind: 'pattern'; readonly parts: readonly string[] }
  | { readonly kind: 'line_format'; readonly template: Template }
  | {
      readonly kind: 'label_format';
      /** A text is the label to rename. */
      readonly changes: readonly { readonly name: string; readonly from: string | Template }[];
    }
  | { readonly kind: 'drop' | 'keep'; readonly labels: readonly (string | Matcher)[] }
  | { readonly kind: 'decolorize' }
  | { readonly kind: 'unwrap'; readonly name: string; readonly unit: Unit };

export interface LogQuery {
  readonly kind: 'log';
  readonly matchers: readonly Matcher[];
  readonly stages: readonly Stage[];
}

export interface Grouping {
  readonly isWithout: boolean;
  readonly names: readonly string[];
}

/** Whether each needs `unwrap`, and whether it takes a grouping. */
export const RANGE_FUNCTIONS = {
  rate: { unwrap: 'may', groups: false },
  bytes_rate: { unwrap: 'never', groups: false },
  count_over_time: { unwrap: 'never', groups: false },
  bytes_over_time: { unwrap: 'never', groups: false },
  absent_over_time: { unwrap: 'may', groups: false },
  sum_over_time: { unwrap: 'must', groups: false },
  avg_over_time: { unwrap: 'must', groups: true },
  min_over_time: { unwrap: 'must', groups: true },
  max_over_time: { unwrap: 'must', groups: true },
  quantile_over_time: { unwrap: 'must', groups: true },
} as const;

export const AGGREGATIONS = ['sum', 'avg', 'min', 'max', 'count', 'topk', 'bottomk'] as const;

export type Operator = Comparison | '+' | '-' | '*' | '/' | '%' | '^' | 'and' | 'or' | 'unless';

export interface RangeQuery {
  readonly kind: 'range';
  readonly name: keyof typeof RANGE_FUNCTIONS;
  readonly log: LogQuery;
  readonly rangeMs: number;
  readonly offsetMs: number;
  /** The quantile. */
  readonly parameter: number;
  readonly grouping: Grouping | null;
}

export type Metric =
  | RangeQuery
  | { readonly kind: 'scalar' | 'vector'; readonly value: number }
  | {
      readonly kind: 'aggregation';
      readonly name: (typeof AGGREGATIONS)[number];
      /** The k of topk. */
      readonly parameter: number;
      readonly grouping: Grouping;
      readonly operand: Metric;
    }
  | {
      readonly kind: 'binary';
      readonly operator: Operator;
      readonly isBool: boolean;
      readonly left: Metric;
      readonly right: Metric;
    };

/** How far before a sample's time its lines may be. */
export function reachMsOf(metric: Metric): number {
  if (metric.kind === 'range') return metric.rangeMs + metric.offsetMs;
  if (metric.kind === 'aggregation') return reachMsOf(metric.operand);
  return metric.kind === 'binary' ? Math.max(reachMsOf(metric.left), reachMsOf(metric.right)) : 0;
}

/** In one answer. */
export const SERIES_MAX = 500;

/** The times of the samples. */
export interface Steps {
  readonly startMs: number;
  readonly stepMs: number;
  readonly count: number;
}

/** Sorted by name, without empty values. */
export type Labels = readonly (readonly [name: string, value: string])[];

export type LogqlRequest =
  /** Each hit's `members` are the JSON of its stream, a line break, and the JSON of its entry. */
  | {
      readonly kind: 'entries';
      readonly log: LogQuery;
      /** Null for all, in stored order. */
      readonly limit: number | null;
      /** Within the milliseconds of the search's period. The end is excluded. */
      readonly startNs: bigint;
      readonly endNs: bigint | null;
      readonly isCategorized: boolean;
    }
  | {
      readonly kind: 'samples';
      readonly metric: Metric;
      readonly steps: Steps;
      readonly isInstant: boolean;
      /** Of too many series, give some and do not fail. */
      readonly mayBePartial: boolean;
    }
  | { readonly kind: 'names'; readonly log: LogQuery }
  /** Counts lines by these labels of their streams, or by all. */
  | {
      readonly kind: 'streams';
      readonly log: LogQuery;
      readonly by: readonly string[] | null;
      readonly measuresBytes: boolean;
    }
  | { readonly kind: 'patterns'; readonly log: LogQuery; readonly stepMs: number }
  /** Describes the newest lines. */
  | {
      readonly kind: 'fields';
      readonly log: LogQuery;
      readonly lines: number;
      readonly valuesOf: string | null;
    };

export interface DetectedField {
  readonly label: string;
  readonly type: 'string' | 'int' | 'float' | 'boolean' | 'duration' | 'bytes';
  readonly cardinality: number;
  /** Null for structured metadata. */
  readonly parsers: readonly string[] | null;
  readonly jsonPath?: Path;
}

/** By the kind of the question. */
export interface Answers {
  /** `json` is the text of `result`. */
  readonly samples: { readonly resultType: string; readonly json: string; readonly isPartial: boolean };
  readonly names: { readonly names: readonly string[] };
  /** `bytes` is 0 unless they were measured. */
  readonly streams: {
    readonly streams: readonly { readonly labels: Labels; readonly count: number; readonly bytes: number }[];
  };
  readonly patterns: {
    readonly patterns: readonly {
      readonly pattern: string;
      readonly level: string;
      readonly samples: readonly (readonly [seconds: number, count: number])[];
    }[];
    readonly isExact: boolean;
  };
  readonly fields: {
    readonly detected: readonly DetectedField[];
    readonly values: readonly string[];
  };
}
