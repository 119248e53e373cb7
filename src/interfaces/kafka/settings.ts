// The settings of topics and brokers as DescribeConfigs and CreateTopics show them: each with its value, and where that comes from.
import { inUrl } from '../../common/lib/addresses.ts';
import {
  hasOwnRetention,
  SETTINGS,
  type SettingKind,
  type TopicSettings,
} from '../../storage/operations/index.ts';
import type { KafkaContext } from './types.ts';
import type { ResponseOf } from './wire/schema.ts';

export type Described = ResponseOf<'DescribeConfigs'>['results'][number]['configs'][number];

/** What the handlers for administrators need from the logger. */
export interface AdminSource {
  /** Of the whole log; 0 is no limit. */
  readonly retentionMs: number;
  readonly retentionBytes: number;
  readonly segmentBytes: number;
  /** As Kafka names it, such as SASL_SSL. */
  readonly securityProtocol: string;
  /** Of the whole log. */
  commit(): number;
  readonly dataDirectory: string;
  sizes(): Promise<{ readonly volumeBytes: number; readonly freeBytes: number }>;
}

/** Kafka's numbers for the source of a value, and for its type. */
const SOURCES = { topic: 1, broker: 4, default: 5 } as const;
const TYPES = { boolean: 1, string: 2, int: 3, long: 5, double: 6, list: 7 } as const;

/** The settings of a broker that are the defaults of these settings of topics. */
const BROKER_NAMES: Readonly<Record<string, string>> = {
  'cleanup.policy': 'log.cleanup.policy',
  'compression.type': 'compression.type',
  'delete.retention.ms': 'log.cleaner.delete.retention.ms',
  'max.message.bytes': 'message.max.bytes',
  'message.timestamp.type': 'log.message.timestamp.type',
  'min.insync.replicas': 'min.insync.replicas',
  'retention.bytes': 'log.retention.bytes',
  'retention.ms': 'log.retention.ms',
  'segment.bytes': 'log.segment.bytes',
  'unclean.leader.election.enable': 'unclean.leader.election.enable',
};

/** Kafka 4 refuses these: its older ones, and ours. They are shown only if they are set. */
const NOT_IN_KAFKA: readonly string[] = [
  'budget.bytes',
  'budget.topic',
  'budget.yields.to',
  'managed.by',
  'message.downconversion.enable',
  'message.format.version',
  'message.timestamp.difference.max.ms',
  'otlp.format',
  'pattern.retention.bytes',
  'pattern.retention.ms',
  'search.pattern',
  'search.timezone',
];

const BY_NAME = [...SETTINGS].sort(([one], [other]) => (one < other ? -1 : 1));

type Defaults = Readonly<Record<string, number | string>>;

/** Where this logger's defaults for topics may differ from Kafka's. */
const loggerDefaults = (source: AdminSource, { limits, replicas }: KafkaContext): Defaults => ({
  // A larger batch may be accepted too, but not with a single record.
  'max.message.bytes': Math.min(limits.batchBytes, limits.recordBytes),
  'min.insync.replicas': Math.floor(replicas().length / 2) + 1,
  'retention.bytes': source.retentionBytes || -1,
  'retention.ms': source.retentionMs || -1,
  'segment.bytes': source.segmentBytes,
});

/** The first synonym is the value in force. */
function described(name: string, type: SettingKind['type'], synonyms: Described['synonyms']): Described {
  const { value = null, source = SOURCES.default } = synonyms[0] ?? {};
  const configType = TYPES[type];
  return {
    name,
    value,
    configSource: source,
    configType,
    readOnly: false,
    isSensitive: false,
    synonyms,
    documentation: null,
  };
}

function defaultOf(name: string, kind: SettingKind, defaults: Defaults): Described['synonyms'][number] {
  const value = String(defaults[name] ?? kind.default);
  return {
    name: BROKER_NAMES[name] ?? name,
    value,
    source: value === kind.default ? SOURCES.default : SOURCES.broker,
  };
}

/** By request. Its topics share the objects of equal settings, which would take 200 MB for all topics. */
const sharedSettings = new WeakMap<KafkaContext, Map<string, Described>>();

export function describeTopic(
  settings: TopicSettings,
  source: AdminSource,
  context: KafkaContext,
): Described[] {
  const { given, defaultTimestampType } = settings;
  const shared = sharedSettings.getOrInsertComputed(context, () => new Map<string, Described>());
  const defaults: Defaults = {
    ...loggerDefaults(source, context),
    'message.timestamp.type': defaultTimestampType,
    // The limits of the whole log no longer apply to it.
    ...(hasOwnRetention(settings) && { 'retention.bytes': -1 }),
    ...(settings.compacts && { 'retention.ms': -1 }),
  };
  return BY_NAME.filter(([name]) => name in given || !NOT_IN_KAFKA.includes(name)).map(([name, kind]) => {
    const value = given[name];
    const own = value === undefined ? [] : [{ name, value, source: SOURCES.topic }];
    const key = `${name} ${defaults[name]} ${own.length} ${value}`;
    return shared.getOrInsertComputed(key, () =>
      described(name, kind.type, [...own, defaultOf(name, kind, defaults)]),
    );
  });
}

/** They follow from the logger's variables, so clients cannot change them. */
export function describeBroker(source: AdminSource, context: KafkaContext): Described[] {
  const { nodeId, nodes, replicas, service } = context;
  const defaults = loggerDefaults(source, context);
  const forTopics = BY_NAME.filter(([name]) => name in BROKER_NAMES).map(([name, kind]) => {
    const synonym = defaultOf(name, kind, defaults);
    return described(synonym.name, kind.type, [synonym]);
  });
  const { host = '', port } = nodes().find(({ id }) => id === nodeId) ?? {};
  const own: readonly (readonly [string, SettingKind['type'], unknown])[] = [
    ['advertised.listeners', 'list', `${source.securityProtocol}://${inUrl(host)}:${port}`],
    ['auto.create.topics.enable', 'boolean', service.topics.autoCreates],
    ['broker.id', 'int', nodeId],
    ['default.replication.factor', 'int', replicas().length],
    ['delete.topic.enable', 'boolean', true],
    ['log.dirs', 'list', source.dataDirectory],
    ['node.id', 'int', nodeId],
    ['num.partitions', 'int', service.topics.defaultPartitions],
  ];
  return [
    ...own.map(([name, type, value]) =>
      described(name, type, [{ name, value: String(value), source: SOURCES.broker }]),
    ),
    ...forTopics,
  ].map((setting) => ({ ...setting, readOnly: true }));
}
