// The settings of a topic, with Kafka's names, ranges and defaults, and a few of ours. Both front doors and the declared topics check them here. The
// log stores them as texts, so a table never depends on what a version accepts.

import { LoggerError } from '../../../common/errors.ts';
import { TOPIC_NAME } from '../../../common/lib/text.ts';

export type TimestampType = 'CreateTime' | 'LogAppendTime';
export type OtlpFormat = 'json' | 'line';
/** Values by Kafka's names. */
export type GivenSettings = Readonly<Record<string, string>>;
/** Null takes a setting back. */
export type SettingChanges = Readonly<Record<string, string | null>>;

/** The same object until a setting changes. */
export interface TopicSettings {
  /** What was set, also what has no effect here. */
  readonly given: GivenSettings;
  /** -1 is no limit. Null if it is not set. */
  readonly retentionMs: number | null;
  /** Of each partition. -1 is no limit. Null if it is not set. */
  readonly retentionBytes: number | null;
  /** Of this topic and those that name it as their `budgetTopic`, together. -1 is no limit. Null if it is not set. */
  readonly budgetBytes: number | null;
  /** The topic whose budget this one shares. Null if it is not set. */
  readonly budgetTopic: string | null;
  /** Whether the topic was made for a key, such as a namespace. Only then may a pattern change or delete it. */
  readonly isGenerated: boolean;
  /** Whether it holds the audit. Only loggers append to it, and only its declaration changes it. */
  readonly isAudit: boolean;
  /** `cleanup.policy` has `delete`. Otherwise the limits above do not apply. */
  readonly deletes: boolean;
  /** `cleanup.policy` has `compact`. */
  readonly compacts: boolean;
  /** Whether `compression.type` names a codec, so that small batches are merged. If it is not set: true for `line`, otherwise null. */
  readonly merges: boolean | null;
  /** How OpenTelemetry's log records are stored from now on. Earlier records keep their form. */
  readonly otlpFormat: OtlpFormat;
  readonly deleteRetentionMs: number;
  /** Compaction leaves younger records alone. */
  readonly minCompactionLagMs: number;
  /** Compaction begins when a record has waited this long, however little is new. */
  readonly maxCompactionLagMs: number;
  /** Compaction begins when this share of a partition is new. */
  readonly minDirtyRatio: number;
  readonly timestampType: TimestampType;
  /** What `timestampType` is while it is not set: the command that creates a topic decides it. */
  readonly defaultTimestampType: TimestampType;
  /** How far a producer's timestamp may lie before and after the time of the log. Null if any timestamp is accepted. */
  readonly timestampLimits: { readonly beforeMs: number; readonly afterMs: number } | null;
  /** Of a batch as it is stored. Null if only the limits of the logger apply. */
  readonly maxMessageBytes: number | null;
}

interface Values {
  /** As in Kafka's ConfigDef. */
  readonly type: 'boolean' | 'string' | 'int' | 'long' | 'double' | 'list';
  readonly expected: string;
  readonly lengthMax?: number;
  /** The value in its usual spelling; null if it is invalid. */
  readonly parse: (text: string) => string | null;
}

export interface SettingKind extends Values {
  /** Kafka's. */
  readonly default: string;
  /** False if the setting is only kept. */
  readonly hasEffect: boolean;
  /** Set if any value but this one promises something that a logger does not do. */
  readonly only?: { readonly value: string; readonly because: string };
}

const INT_MAX = 2n ** 31n - 1n;
const LONG_MAX = 2n ** 63n - 1n;
const UNLIMITED = String(LONG_MAX);
const DAY_MS = 86_400_000;
const CODECS = ['gzip', 'snappy', 'lz4', 'zstd'];
const VALUE_LENGTH_MAX = 200;

const wholeNumbers = (type: 'int' | 'long', min: bigint, max: bigint): Values => ({
  type,
  expected: `a whole number from ${min} to ${max}`,
  parse(text) {
    const value = /^[+-]?\d+$/.test(text) ? BigInt(text) : null;
    return value !== null && value >= min && value <= max ? String(value) : null;
  },
});
const int = (min: bigint, max = INT_MAX): Values => wholeNumbers('int', min, max);
const long = (min: bigint): Values => wholeNumbers('long', min, LONG_MAX);
const oneOf = (...values: string[]): Values => ({
  type: 'string',
  expected: `one of ${values.join(', ')}`,
  parse: (text) => (values.includes(text) ? text : null),
});
const BOOLEAN: Values = {
  type: 'boolean',
  expected: 'true or false',
  parse: (text) => (/^(true|false)$/i.test(text) ? text.toLowerCase() : null),
};
const RATIO: Values = {
  type: 'double',
  expected: 'a number from 0 to 1',
  parse: (text) => (/^(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(text) && Number(text) <= 1 ? text : null),
};
const POLICIES: Values = {
  type: 'list',
  expected: 'delete, compact, or both with a comma',
  parse(text) {
    const policies = [...new Set(text.split(',').map((policy) => policy.trim()))];
    return policies.every((policy) => policy === 'delete' || policy === 'compact') ? policies.join() : null;
  },
};
const REPLICAS: Values = {
  type: 'list',
  expected: '*, or partition:broker pairs separated by commas',
  parse: (text) => (/^(\*|\d+:\d+(,\s*\d+:\d+)*)?$/.test(text) ? text : null),
};
const VERSION: Values = {
  type: 'string',
  expected: 'a version of Kafka',
  parse: (text) => (/^\d[\w.-]*$/.test(text) ? text : null),
};
const TOPIC: Values = {
  type: 'string',
  expected: 'the name of a topic',
  lengthMax: 249,
  parse: (text) => (text === '' || TOPIC_NAME.test(text) ? text : null),
};
const TOPICS: Values = {
  type: 'list',
  expected: 'topic names separated by commas, of up to 1,000 characters',
  lengthMax: 1000,
  parse: (text) => (text === '' || text.split(',').every((name) => TOPIC_NAME.test(name)) ? text : null),
};

/** `TopicChanges` compiles it. */
const PATTERN: Values = {
  type: 'string',
  expected: 'an RE2 expression with named groups, of up to 1,000 characters',
  lengthMax: 1000,
  parse: (text) => text,
};
const TIME_ZONE: Values = {
  type: 'string',
  expected: 'UTC, a name such as Europe/Berlin, or an offset such as +05:30',
  parse(text) {
    if (text === '') return text;
    try {
      new Intl.DateTimeFormat('en', { timeZone: text }).format(0);
      return /^UTC$|\/|^[+-]/.test(text) ? text : null;
    } catch {
      return null;
    }
  },
};

const honoured = (values: Values, value: string): SettingKind => ({
  ...values,
  default: value,
  hasEffect: true,
});
const kept = (values: Values, value: string): SettingKind => ({
  ...values,
  default: value,
  hasEffect: false,
});
const only = (values: Values, value: string, because: string): SettingKind => ({
  ...kept(values, value),
  only: { value, because },
});

export const SETTINGS: ReadonlyMap<string, SettingKind> = new Map(
  Object.entries({
    'budget.bytes': honoured(long(-1n), '-1'),
    'budget.topic': honoured(TOPIC, ''),
    'cleanup.policy': honoured(POLICIES, 'delete'),
    'compression.type': honoured(oneOf('producer', 'uncompressed', ...CODECS), 'producer'),
    'delete.retention.ms': honoured(long(0n), String(DAY_MS)),
    'max.compaction.lag.ms': honoured(long(1n), UNLIMITED),
    'max.message.bytes': honoured(int(0n), '1048588'),
    'message.timestamp.after.max.ms': honoured(long(0n), UNLIMITED),
    'message.timestamp.before.max.ms': honoured(long(0n), UNLIMITED),
    // The default of the two above, as before Kafka 4.
    'message.timestamp.difference.max.ms': honoured(long(0n), UNLIMITED),
    'message.timestamp.type': honoured(oneOf('CreateTime', 'LogAppendTime'), 'CreateTime'),
    'min.cleanable.dirty.ratio': honoured(RATIO, '0.5'),
    'min.compaction.lag.ms': honoured(long(0n), '0'),
    'otlp.format': honoured(oneOf('json', 'line'), 'json'),
    'retention.bytes': honoured(long(-LONG_MAX - 1n), '-1'),
    'retention.ms': honoured(long(-1n), String(7 * DAY_MS)),
    'search.pattern': honoured(PATTERN, ''),
    'search.timezone': honoured(TIME_ZONE, ''),
    // Nor do these, which only the leader reads.
    'budget.yields.to': honoured(TOPICS, ''),
    'managed.by': honoured(oneOf('user', 'pattern', 'logger'), 'user'),
    'pattern.retention.bytes': honoured(long(-1n), '-1'),
    'pattern.retention.ms': honoured(long(-1n), '-1'),

    'compression.gzip.level': kept(int(-1n, 9n), '-1'),
    'compression.lz4.level': kept(int(1n, 17n), '9'),
    'compression.zstd.level': kept(int(-131_072n, 22n), '3'),
    'file.delete.delay.ms': kept(long(0n), '60000'),
    'flush.messages': kept(long(1n), UNLIMITED),
    'flush.ms': kept(long(0n), UNLIMITED),
    'follower.replication.throttled.replicas': kept(REPLICAS, ''),
    'index.interval.bytes': kept(int(0n), '4096'),
    'leader.replication.throttled.replicas': kept(REPLICAS, ''),
    'local.retention.bytes': kept(long(-2n), '-2'),
    'local.retention.ms': kept(long(-2n), '-2'),
    'message.downconversion.enable': kept(BOOLEAN, 'true'),
    'message.format.version': kept(VERSION, '3.0-IV1'),
    'min.insync.replicas': kept(int(1n), '1'),
    preallocate: kept(BOOLEAN, 'false'),
    'remote.log.copy.disable': kept(BOOLEAN, 'false'),
    'remote.log.delete.on.disable': kept(BOOLEAN, 'false'),
    'segment.bytes': kept(int(14n), '1073741824'),
    'segment.index.bytes': kept(int(4n), '10485760'),
    'segment.jitter.ms': kept(long(0n), '0'),
    'segment.ms': kept(long(1n), String(7 * DAY_MS)),

    'remote.storage.enable': only(BOOLEAN, 'false', 'storage cannot be configured per topic'),
    'unclean.leader.election.enable': only(
      BOOLEAN,
      'false',
      'a logger that lacks committed records never leads',
    ),
  }),
);

/** The leader's note beside a budget (src/storage/cleaner/allowances.ts). It is not among `SETTINGS`: clients neither see nor set it. */
export const ALLOWANCES = 'budget.allowances';

/** What the cluster can promise. */
export interface SettingBounds {
  /** The loggers that hold a record before it is acknowledged. */
  readonly majority: number;
}

/** Returns the values in their usual spelling. Throws LoggerError invalid-setting, which names the setting (extra: setting). */
export function checkSettings(changes: SettingChanges, bounds?: SettingBounds): SettingChanges {
  return Object.fromEntries(
    Object.entries(changes).map(([name, text]) => [name, checked(name, text, bounds)]),
  );
}

function checked(name: string, text: string | null, bounds?: SettingBounds): string | null {
  const setting = name.slice(0, VALUE_LENGTH_MAX);
  const refusal = (detail: string): LoggerError =>
    new LoggerError('invalid-setting', detail, { extra: { setting } });
  const kind = SETTINGS.get(name);
  if (kind === undefined) throw refusal(`${JSON.stringify(setting)} is not a topic setting`);
  if (text === null) return null;
  const value = text.length > (kind.lengthMax ?? VALUE_LENGTH_MAX) ? null : kind.parse(text.trim());
  if (value === null)
    throw refusal(`${name} is ${JSON.stringify(text.slice(0, VALUE_LENGTH_MAX))}: expected ${kind.expected}`);
  if (kind.only && value !== kind.only.value)
    throw refusal(`${name} can only be ${kind.only.value}: ${kind.only.because}`);
  if (bounds && name === 'min.insync.replicas' && Number(value) > bounds.majority)
    throw refusal(
      `${name} can be ${bounds.majority} at most: a record is acknowledged once a majority has it`,
    );
  return value;
}

/** The settings that follow from checked values. */
export function settingsOf(given: GivenSettings, defaultTimestampType: TimestampType): TopicSettings {
  const numberOf = (name: string): number | null =>
    given[name] === undefined ? null : Math.max(-1, Number(given[name]));
  const policies = (given['cleanup.policy'] ?? 'delete').split(',');
  const compression = given['compression.type'];
  const otlpFormat = given['otlp.format'] === 'line' ? 'line' : 'json';
  const timestampType =
    (given['message.timestamp.type'] as TimestampType | undefined) ?? defaultTimestampType;
  const differenceMs = numberOf('message.timestamp.difference.max.ms') ?? Number(LONG_MAX);
  const beforeMs = numberOf('message.timestamp.before.max.ms') ?? differenceMs;
  const afterMs = numberOf('message.timestamp.after.max.ms') ?? differenceMs;
  return {
    given,
    retentionMs: numberOf('retention.ms'),
    retentionBytes: numberOf('retention.bytes'),
    budgetBytes: numberOf('budget.bytes'),
    budgetTopic: given['budget.topic'] || null,
    isGenerated: isGenerated(given, defaultTimestampType),
    isAudit: given['managed.by'] === 'logger',
    deletes: policies.includes('delete'),
    compacts: policies.includes('compact'),
    merges: compression === undefined ? otlpFormat === 'line' || null : CODECS.includes(compression),
    otlpFormat,
    deleteRetentionMs: numberOf('delete.retention.ms') ?? DAY_MS,
    minCompactionLagMs: numberOf('min.compaction.lag.ms') ?? 0,
    maxCompactionLagMs: numberOf('max.compaction.lag.ms') ?? Number.POSITIVE_INFINITY,
    minDirtyRatio: numberOf('min.cleanable.dirty.ratio') ?? 0.5,
    timestampType,
    defaultTimestampType,
    timestampLimits:
      timestampType === 'CreateTime' && Math.min(beforeMs, afterMs) < Number(LONG_MAX)
        ? { beforeMs, afterMs }
        : null,
    maxMessageBytes: numberOf('max.message.bytes'),
  };
}

/** Stored data: 0.5.0 recorded no owner. It created its topics with `budget.topic` and `otlp.format`, and never through Kafka's protocol. */
function isGenerated(given: GivenSettings, defaultTimestampType: TimestampType): boolean {
  // A pattern also marks its parent, which users may have created.
  if ('budget.bytes' in given && !given['budget.topic']) return false;
  if ('managed.by' in given) return given['managed.by'] === 'pattern';
  const isPlain = !('budget.bytes' in given) && !given['cleanup.policy']?.includes('compact');
  return (
    isPlain && !!given['budget.topic'] && 'otlp.format' in given && defaultTimestampType === 'LogAppendTime'
  );
}

export const NO_SETTINGS: TopicSettings = settingsOf({}, 'LogAppendTime');

/** `given` after the changes, sorted by name. */
export function withChanges(given: GivenSettings, changes: SettingChanges): GivenSettings {
  const entries = Object.entries({ ...given, ...changes }).filter(([, value]) => value !== null);
  return Object.fromEntries(entries.sort(([one], [other]) => (one < other ? -1 : 1))) as GivenSettings;
}
