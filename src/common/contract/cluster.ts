// The JSON about the loggers themselves: status, statistics and history, and the commands of operators.
import {
  count,
  countOrNull,
  flag,
  INT64,
  none,
  object,
  positive,
  text,
  textOrNull,
  type ValueOf,
} from './schema.ts';

const role = { enum: ['leader', 'follower'] } as const;

export const LEADER = object({ id: text, api: { ...text, description: 'Base URL of its HTTP API' } });
export interface LeaderAddress extends ValueOf<typeof LEADER> {}

export const MEMBER = object({
  id: text,
  uid: { ...text, description: 'Created with its data directory' },
  peer: { ...text, description: 'host:port of its replication listener' },
  api: { ...textOrNull, description: 'Base URL of its HTTP API; null until this logger has received it' },
  role,
  connected: { ...flag, description: 'Whether it is connected to the leader' },
  end: {
    ...countOrNull,
    description:
      'The end of its log, as far as it equals that of the leader. A log position, not an offset of a topic',
  },
  lag: { ...countOrNull, description: "Log positions behind the end of the leader's log; null if unknown" },
});
export interface MemberStatus extends ValueOf<typeof MEMBER> {}

/** The states in which appends fail or soon will, or in which records are at risk. */
export const WARNING_CODES = [
  'no-leader',
  'leader-not-routed',
  'quorum-at-risk',
  'consul-unreachable',
  'disk-filling',
  'disk-full',
  'kept-limit',
  'budgets-too-large',
  'topics-not-applied',
  'too-many-topics',
  'log-damaged',
  'log-set-aside',
  'memory-short',
  'index-behind',
  'bucket-unusable',
  'bucket-damaged',
  'bucket-index-full',
  'backup-old',
  'backup-ignored',
  'restore-blocked',
  'node-silent',
  'remote-node-silent',
  'majority-on-one-node',
  'remote-token-invalid',
  'member-too-old',
] as const;
export type WarningCode = (typeof WARNING_CODES)[number];

const BUCKET = object({
  url: { ...text, description: 'A status has no `bucket` unless the logger or its log has one' },
  folder: {
    ...textOrNull,
    description: 'Where this log is saved below the URL; null until the leader has chosen it',
  },
  backup: { ...textOrNull, description: 'The URL of the last committed backup' },
  backupAgeMs: {
    ...countOrNull,
    description: 'For how long something committed has been unsaved; 0 if all is saved',
  },
  unsavedBytes: {
    ...INT64,
    description: 'Records that are not in the bucket yet stay on the volume, regardless of its retention',
  },
  problem: { ...textOrNull, description: 'Why this logger cannot use the bucket' },
  damage: { ...textOrNull, description: 'The last object that was found missing or damaged since the start' },
});
export interface BucketStatus extends ValueOf<typeof BUCKET> {}

const runbook = { ...text, description: 'The page of the manual that says what to do' } as const;

const WARNING = object({
  code: { ...text, description: `Later versions may add to these: ${WARNING_CODES.join(', ')}` },
  logger: { ...text, description: 'The logger that reports it' },
  message: text,
  since: { ...INT64, description: 'Milliseconds since 1970' },
  runbook,
});
export interface Warning extends ValueOf<typeof WARNING> {}

const RISK = object({ message: text, runbook });
export interface Risk extends ValueOf<typeof RISK> {}

const OPENING = object({
  what: { ...text, description: 'api, kafka, metrics, replication, consul or output' },
  to: text,
  allows: text,
});
export interface Opening extends ValueOf<typeof OPENING> {}

export const PLACED_COMPONENTS = ['logger', 'consul'] as const;

const CRITICAL_NODE = object({
  node: text,
  component: {
    enum: PLACED_COMPONENTS,
    description: "Without the loggers' majority, appends stop. Without Consul's, no logger can take over",
  },
  pods: { type: 'array', items: text, description: "That component's pods on the node" },
  podToDelete: {
    ...textOrNull,
    description: 'Null if the install is meant to have too few nodes to spread the pods',
  },
});
export interface CriticalNode extends ValueOf<typeof CRITICAL_NODE> {}

const VOLUME = object({ logger: text, sizeBytes: count, freeBytes: count });
export interface Volume extends ValueOf<typeof VOLUME> {}

export const STATUS = object(
  {
    id: text,
    cluster: text,
    version: text,
    role,
    epoch: { ...count, description: 'The highest epoch that this logger knows' },
    leader: { anyOf: [LEADER, none] },
    offsets: object({
      first: { ...count, description: 'The lowest offset of the default topic that is kept' },
      commit: { ...count, description: 'Records below are acknowledged and served' },
      end: { ...count, description: 'The offset after the last record' },
    }),
    obstacle: {
      ...textOrNull,
      description: 'Why no leader can be elected; null while there is one or no obstacle is known',
    },
    damage: { ...textOrNull, description: "What is damaged in this logger's log; null if nothing is known" },
    format: object({
      level: {
        ...count,
        description: 'The format level of the data. A rollback needs a version that reads it',
      },
      max: { ...count, description: 'The highest level that this version reads' },
    }),
    members: { type: 'array', items: MEMBER },
    toleratedLosses: {
      ...countOrNull,
      description: 'How many more members may fail before appends stop; null if unknown',
    },
    criticalNodes: {
      type: 'array',
      items: CRITICAL_NODE,
      description:
        'The Kubernetes nodes that hold so many loggers or Consul servers that the rest is no majority. Omitted if none is known',
    },
    risks: {
      type: 'array',
      items: RISK,
      description:
        'Only with `inspect`: the loggers and Consul servers that are missing or have come to share a node, and why',
    },
    consul: object({ reachable: flag, address: textOrNull, session: textOrNull, error: textOrNull }),
    label: object({ enabled: flag, wanted: role, observed: textOrNull, inSync: flag, error: textOrNull }),
    volumes: {
      type: 'array',
      items: VOLUME,
      description: 'The file systems of this logger and of those connected to it. Omitted if none is known',
    },
    redacted: {
      ...flag,
      description:
        'Only if the caller may read just some namespaces: log positions are 0, and details are omitted',
    },
    bucket: BUCKET,
    outdatedIndexBlocks: {
      ...count,
      description:
        'Blocks of the search index that remain to be rebuilt after an upgrade, on this volume and in the bucket. Omitted if there are none',
    },
    open: {
      type: 'array',
      items: OPENING,
      description: 'The settings of this logger that leave pod logs unprotected. Omitted if there are none',
    },
    warnings: {
      type: 'array',
      items: WARNING,
      description: 'What needs an operator, on this logger and on those connected to it',
    },
  },
  ['volumes', 'redacted', 'bucket', 'open', 'criticalNodes', 'risks', 'outdatedIndexBlocks'],
);
export interface Status extends ValueOf<typeof STATUS> {}

export const PERMISSIONS = object(
  {
    read: { type: 'array', items: text, description: 'The existing topics that the caller may read' },
    operate: { ...flag, description: 'Whether the caller may operate the whole cluster' },
    partial: {
      ...flag,
      description: 'Kubernetes has not yet decided about some topics, so `read` may lack them',
    },
  },
  ['partial'],
);
export interface CallerPermissions extends ValueOf<typeof PERMISSIONS> {}

export const QUANTILES = object({
  count: positive,
  p50Ms: { type: 'number', description: 'To within a twelfth, as is p99Ms' },
  p99Ms: { type: 'number' },
  maxMs: { type: 'number' },
});

export const STATS_SAMPLE = object({
  time: { ...INT64, description: 'End of the interval, in milliseconds since 1970' },
  role,
  epoch: count,
  commit: {
    ...count,
    description:
      'The committed log position: it counts the records of all topics, and the changes to topics and groups',
  },
  recordsPerSecond: { type: 'number', minimum: 0, description: 'Committed records of all topics' },
  bytesPerSecond: {
    type: ['number', 'null'],
    description: 'Bytes of the record batches that this logger committed as the leader; null for a follower',
  },
  append: {
    anyOf: [QUANTILES, none],
    description: 'From an append request until its response; null if there was none',
  },
  fsync: { anyOf: [QUANTILES, none], description: 'fdatasync of the log' },
  lag: {
    type: 'object',
    additionalProperties: countOrNull,
    description: "Log positions behind this leader's end by follower; null if unknown. Empty for a follower",
  },
});
export interface StatsSample extends ValueOf<typeof STATS_SAMPLE> {}

export const STATS = object({
  intervalMs: positive,
  maxSamples: { ...positive, description: 'Older samples are deleted' },
  samples: { type: 'array', items: STATS_SAMPLE, description: 'The oldest first' },
});
export interface Stats extends ValueOf<typeof STATS> {}

/** Why a leadership began. Also the label of a metric. */
export const LEADERSHIP_REASONS = [
  /** No leader had been seen since the start of the new one. */
  'start',
  /** An operator ordered the transfer. */
  'transfer',
  /** The earlier leader was stopped and handed over. */
  'shutdown',
  /** The earlier leader handed over because of its log or volume, or because the leader Service could not rely on its pod. */
  'unfit',
  /** The connection to the earlier leader ended. */
  'connection-lost',
  /** The earlier leader sent no heartbeats. */
  'silent',
  /** The earlier leader gave up, for example because it could not reach a majority. */
  'stepped-down',
] as const;
export type LeadershipReason = (typeof LEADERSHIP_REASONS)[number];

/** What was wrong with a leader that handed over as `unfit`. Also the label of a metric. */
export const LEADER_FAULTS = [
  'kubelet-hung',
  'pod-unready',
  'pod-deleted',
  'label-refused',
  'api-unreachable',
  'no-endpoint',
  'log-damaged',
  'disk-full',
] as const;
export type LeaderFault = (typeof LEADER_FAULTS)[number];

export const LEADERSHIP_EPOCH = object(
  {
    epoch: positive,
    leader: { ...textOrNull, description: 'Null if no logger remembers who led' },
    start: {
      ...countOrNull,
      description:
        'Its first log position, not an offset of a topic; null while the log of this logger does not have it',
    },
    time: { type: ['integer', 'null'], format: 'int64', description: 'Milliseconds since 1970' },
    seen: {
      ...flag,
      description:
        'True if `time` is when the leadership began, false if it is that of the first record of the epoch',
    },
    reason: {
      enum: [...LEADERSHIP_REASONS, null],
      description: 'Why the leadership began; null if unknown',
    },
    withoutLeaderMs: {
      ...countOrNull,
      description: 'How long there was no leader before it, as the new leader saw it; null if unknown',
    },
    withoutWritesMs: {
      ...countOrNull,
      description: 'How long no append could be committed; null if unknown, and until they can',
    },
    fault: {
      ...text,
      description: `With the reason unfit, the earlier leader's fault, if it reported one. Later versions may add to these: ${LEADER_FAULTS.join(', ')}`,
    },
  },
  ['fault'],
);
export interface LeadershipEpoch extends ValueOf<typeof LEADERSHIP_EPOCH> {}

export const HISTORY = object({
  epochs: { type: 'array', description: 'The last 100, the latest first', items: LEADERSHIP_EPOCH },
});

// Commands

export const TRANSFER = object(
  { to: { ...textOrNull, description: 'Id of the next leader; null for the most caught-up follower' } },
  ['to'],
);

export const TRANSFER_BEGUN = object({
  epoch: { ...positive, description: 'The epoch of the next leader' },
  to: { ...text, description: 'The logger that will lead in it' },
});

export const WANTED_MEMBERS = object({
  ids: {
    anyOf: [{ type: 'array', minItems: 1, uniqueItems: true, items: text }, none],
    description: 'The complete list of desired members; null withdraws the request',
  },
});

export const MEMBERSHIP = object({
  wanted: {
    anyOf: [{ type: 'array', items: text }, none],
    description:
      'The ids that an operator has requested; null for none, and on Kubernetes, where the StatefulSet decides',
  },
  members: { type: 'array', items: MEMBER, description: 'The loggers that count in majorities now' },
});
export interface Membership extends ValueOf<typeof MEMBERSHIP> {}

export const REBUILD = object({
  id: { ...text, description: 'The logger that has written the register and will lead' },
});

/** Offsets in doubt, as the obstacle in the status names them: the first and the last. */
export const OFFSET_RANGE = /^\d{1,16}-(\d{1,16}|end)$/;

export const GIVEN_UP = object({ id: { ...text, description: 'The logger that now runs for leader' } });

/** How long a request for a backup waits for it. */
export const BACKUP_WAIT_MS = 10_000;

export const BACKUP_MADE = object({
  url: { ...text, description: 'The URL of the backup, for DLOG_RESTORE_FROM' },
  timestamp: { ...INT64, description: 'The log time of the backup, in milliseconds since 1970' },
});
export interface BackupMade extends ValueOf<typeof BACKUP_MADE> {}

export const ERASURE = object({
  topic: { ...textOrNull, description: 'The topic of the last request; null if there was none' },
  below: { type: 'array', items: count, description: 'By partition; empty if the topic did not exist' },
  pending: { type: 'array', items: text, description: 'The copies that are being erased' },
  remaining: { type: 'array', items: text, description: 'Why other copies cannot be reached' },
  erasesLines: { ...flag, description: 'True if the last erasure overwrites lines' },
});
export interface ErasureState extends ValueOf<typeof ERASURE> {}
