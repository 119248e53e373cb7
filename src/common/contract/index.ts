// The JSON of the API: one schema for each shape, from which its TypeScript type and the OpenAPI document (openapi.ts) are derived.

import { PRODUCER_EPOCH_MAX, SEQUENCE_MAX } from '../batch/index.ts';
import { ERRORS } from '../errors.ts';
import {
  BACKUP_MADE,
  ERASURE,
  GIVEN_UP,
  HISTORY,
  LEADER,
  LEADERSHIP_EPOCH,
  MEMBER,
  MEMBERSHIP,
  QUANTILES,
  REBUILD,
  STATS,
  STATS_SAMPLE,
  STATUS,
  TRANSFER,
  TRANSFER_BEGUN,
  WANTED_MEMBERS,
} from './cluster.ts';
import { ERASURE_PLAN, LINE_ERASURE, LINE_ERASURE_PLAN } from './erasure.ts';
import { count, flag, INT64, object, positive, text, textOrNull, type ValueOf } from './schema.ts';

export * from './cluster.ts';
export * from './erasure.ts';
export { INT64 };

export const NDJSON = 'application/x-ndjson';
export const EVENTS = 'text/event-stream';
/** Asks for rows without what repeats their source (RFC 7240, section 4.2). */
export const PREFER_MINIMAL = { prefer: 'return=minimal' } as const;

export const prefersMinimal = (field: string | string[] = ''): boolean =>
  String(field)
    .split(',')
    .some((one) => one.trim() === PREFER_MINIMAL.prefer);

/** With this header field set to `true`, a request with a token is redirected to the leader instead of forwarded. */
export const FOLLOWS_REDIRECTS = 'dlog-follows-redirects';

export const JSON_TYPE = 'application/json';
export const PROBLEM = 'application/problem+json';
/** One record batch, in the format of the log (docs/internals/on-disk-format.md). */
export const BATCH_TYPE = 'application/vnd.distributed-logger.batch';
/** A body of one of these types is one record. */
export const RAW_TYPES = ['text/plain', 'application/octet-stream'] as const;

/** Ends with a newline, so that a shell's prompt begins on the next line. */
export const jsonOf = (value: unknown): string => `${JSON.stringify(value)}\n`;

const base64 = { type: 'string', contentEncoding: 'base64' } as const;

/** An NDJSON text. OpenAPI 3.1 cannot describe it as more than a text with a type. */
export const linesOf = (item: object) => ({
  type: 'string',
  description: 'One JSON value per line, as `contentSchema` describes it',
  contentMediaType: NDJSON,
  contentSchema: item,
});

// Records

export const APPEND_RESULT = object({
  offset: { ...count, description: 'Offset of the first record' },
  count: positive,
  epoch: { ...positive, description: 'Epoch in which the records were stored' },
});
export interface AppendResult extends ValueOf<typeof APPEND_RESULT> {}

export const LINES_RESULT = object({
  offset: { ...count, description: 'Offset of the first record' },
  count: { ...count, description: 'Records that were stored; blank lines do not count' },
  epoch: { ...positive, description: 'Epoch in which the first record was stored' },
  truncated: { ...count, description: 'Records among them that were cut to the size limit' },
});
export interface LinesResult extends ValueOf<typeof LINES_RESULT> {}

// That these have exactly one of `value` and `base64` is only described: openapi-generator's Go client sets no required field of an object
// with `oneOf`.

/** A header of a record, appended or read. Kafka's clients send them. */
const HEADER = {
  ...object(
    {
      key: text,
      keyBase64: { ...base64, readOnly: true, description: 'The bytes of a stored key that is not UTF-8' },
      value: textOrNull,
      base64,
    },
    ['keyBase64', 'value', 'base64'],
  ),
  description: 'Has exactly one of `value` and `base64`',
};
const headers = { type: 'array', items: HEADER } as const;

const createTime = {
  ...count,
  description: "The producer's time, in milliseconds since 1970. Only a topic with CreateTime keeps it",
} as const;

const NEW_RECORD = {
  ...object({ value: textOrNull, base64, key: text, keyBase64: base64, headers, createTime }, [
    'value',
    'base64',
    'key',
    'keyBase64',
    'headers',
    'createTime',
  ]),
  description: 'Has exactly one of `value` and `base64`, and at most one of `key` and `keyBase64`',
};

/** A record to append, in an NDJSON or JSON body. */
export const ELEMENT = { description: 'A record, or only its value as text', oneOf: [text, NEW_RECORD] };

/** A record that is read. */
export const ROW = object(
  {
    offset: { ...count, description: 'Position in its partition' },
    timestamp: {
      ...INT64,
      description: 'Milliseconds since 1970, set by the leader. Never lower than that of an earlier record',
    },
    epoch: { ...count, description: 'Epoch in which the record was appended' },
    createTime,
    key: { ...text, description: 'Omitted if the record has no key' },
    keyBase64: { ...base64, description: 'Replaces `key` if its bytes are not UTF-8' },
    value: { ...textOrNull, description: 'Null for a record without a value' },
    base64: { ...base64, description: 'Replaces `value` if its bytes are not UTF-8' },
    headers: { ...headers, description: 'Omitted if the record has none' },
  },
  ['createTime', 'key', 'keyBase64', 'value', 'base64', 'headers'],
);

export const OFFSET_AT = object({ offset: count });

export const PRODUCER = object({
  id: { ...text, pattern: '^[1-9][0-9]{0,18}$', description: 'A 63-bit number, as text' },
  epoch: { ...count, maximum: PRODUCER_EPOCH_MAX },
  lastSequence: { ...count, maximum: SEQUENCE_MAX },
  lastOffset: { ...count, description: 'Offset of the record with `lastSequence`' },
});

const PARTITION = object({
  partition: count,
  first: { ...count, description: 'Offset of the first record that is kept' },
  commit: { ...count, description: 'Offset after the last committed record' },
});

const TOPIC_USAGE = object({
  storedBytes: { ...count, description: 'About the size of its records on the volume' },
  recordsPerSecond: { type: 'number', description: 'Appended in the last minute' },
  oldestTime: {
    type: ['integer', 'null'],
    description:
      'When its oldest record was appended, in milliseconds since 1970. Null if it has none, or that is not known yet',
  },
});
export interface TopicUsage extends ValueOf<typeof TOPIC_USAGE> {}

export const TOPIC = object(
  {
    name: text,
    id: { ...text, description: 'Differs from that of an earlier topic with the same name' },
    first: { ...count, description: 'Offset of the first record that is kept, in partition 0' },
    commit: { ...count, description: 'Offset after the last committed record, in partition 0' },
    partitions: { type: 'array', items: PARTITION },
    settings: {
      type: 'object',
      additionalProperties: text,
      description: 'The settings that are set explicitly',
    },
    timestampType: {
      enum: ['LogAppendTime', 'CreateTime'],
      description: 'With CreateTime, records keep their `createTime`',
    },
    usage: TOPIC_USAGE,
    isDefault: { ...flag, description: 'True for the default topic, in responses about that topic alone' },
  },
  ['usage', 'isDefault'],
);

export const TOPIC_CHANGE = object(
  {
    partitions: { ...positive, description: 'The number of partitions. It can only increase' },
    settings: {
      type: 'object',
      additionalProperties: { type: ['string', 'number', 'boolean', 'null'] },
      description: 'By their Kafka names, such as `retention.ms`. Null resets a setting',
    },
  },
  ['partitions', 'settings'],
);
export interface TopicChange extends ValueOf<typeof TOPIC_CHANGE> {}
export interface TopicInfo extends ValueOf<typeof TOPIC> {}

const partial = {
  ...flag,
  description: 'True while Kubernetes has not finished the access checks for some topics',
};

export const TOPICS = object(
  { topics: { type: 'array', items: TOPIC, description: 'The default topic comes first' }, partial },
  ['partial'],
);

// Consumer groups

const PROGRESS = {
  offset: { ...count, description: 'The next record that the group reads' },
  end: { ...count, description: 'The offset after the last committed record' },
  lag: { ...count, description: 'Offsets from `offset` to `end` that retention has not deleted' },
  committed: {
    type: 'boolean',
    description: 'False if the group has no offset there: `offset` is then the first record',
  },
} as const;

const GROUP = object({
  id: text,
  state: { enum: ['Empty', 'PreparingRebalance', 'CompletingRebalance', 'Reconciling', 'Stable'] },
  members: { type: 'array', items: object({ id: text, client: text, host: text }) },
  topics: {
    type: 'array',
    items: object(
      {
        topic: text,
        ...PROGRESS,
        partitions: {
          type: 'array',
          items: object({ partition: count, ...PROGRESS }, ['committed']),
          description: 'All partitions, if the topic has several. The numbers of the topic are their sums',
        },
      },
      ['committed', 'partitions'],
    ),
  },
});
export interface GroupInfo extends ValueOf<typeof GROUP> {}

export const GROUPS = object(
  {
    groups: { type: 'array', items: GROUP },
    total: { ...count, description: 'With `limit`: the number of all groups' },
    partial,
  },
  ['total', 'partial'],
);
export const GROUP_OFFSET = object({ offset: count });

// Every call

export const ALIVE = object({ ok: { const: true }, reason: text, id: text, cluster: text });
export const PROBE = object({ ok: { const: true }, reason: text });
export const REDIRECT = object({ leader: LEADER });
export const PROBLEM_DOCUMENT = {
  type: 'object',
  description: 'RFC 9457, with a stable code',
  properties: {
    type: { ...text, description: 'The code as a URN' },
    title: text,
    status: { type: 'integer' },
    code: { enum: Object.keys(ERRORS) },
    detail: text,
    outcome: {
      enum: ['refused', 'unknown', 'none'],
      description: 'Of a write: certainly not stored, or unknown; `none` if the request was no write',
    },
    retryable: flag,
    retryAfterMs: { type: 'integer', description: 'When to try again, more exact than Retry-After' },
  },
  required: ['type', 'title', 'status', 'code', 'detail', 'outcome', 'retryable'],
};

/** The names of the schemas in the OpenAPI document. */
export const SCHEMAS = {
  AppendResult: APPEND_RESULT,
  LinesResult: LINES_RESULT,
  Element: ELEMENT,
  NewRecord: NEW_RECORD,
  RecordHeader: HEADER,
  Row: ROW,
  OffsetAt: OFFSET_AT,
  Producer: PRODUCER,
  Topic: TOPIC,
  Partition: PARTITION,
  TopicChange: TOPIC_CHANGE,
  Topics: TOPICS,
  Group: GROUP,
  Groups: GROUPS,
  GroupOffset: GROUP_OFFSET,
  Leader: LEADER,
  Member: MEMBER,
  Status: STATUS,
  Quantiles: QUANTILES,
  StatsSample: STATS_SAMPLE,
  Stats: STATS,
  LeadershipEpoch: LEADERSHIP_EPOCH,
  History: HISTORY,
  Transfer: TRANSFER,
  TransferBegun: TRANSFER_BEGUN,
  WantedMembers: WANTED_MEMBERS,
  Membership: MEMBERSHIP,
  Rebuild: REBUILD,
  GivenUp: GIVEN_UP,
  BackupMade: BACKUP_MADE,
  ErasurePlan: ERASURE_PLAN,
  ErasureState: ERASURE,
  LineErasure: LINE_ERASURE,
  LineErasurePlan: LINE_ERASURE_PLAN,
  Alive: ALIVE,
  Probe: PROBE,
  Redirect: REDIRECT,
  Problem: PROBLEM_DOCUMENT,
};
