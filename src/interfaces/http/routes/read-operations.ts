import { EVENTS, INT64, linesOf, NDJSON, OFFSET_AT, ROW } from '../../../common/contract/index.ts';
import { BOUNDS } from '../bounds.ts';
import { json, type Operation, parameter, WAIT, whole } from '../openapi.ts';
import { inPath } from '../request/rule.ts';

export const CONSISTENCY = ['committed', 'linearizable'] as const;
export const CONSISTENCY_PARAMETER = parameter(
  'query',
  'consistency',
  'linearizable: from the leader, after a majority has confirmed that it still leads',
  { enum: CONSISTENCY, default: 'committed' },
);

export const READ: Operation = {
  operationId: 'read',
  summary: 'Read or follow committed records',
  description: 'From any logger. `Accept: text/event-stream` follows the log live.',
  tags: ['log'],
  rule: { roles: ['read'], topics: inPath },
  mayRedirect: true,
  parameters: [
    parameter('query', 'offset', 'Where to begin: an offset, `earliest` or `latest`', {
      type: 'string',
      pattern: '^([0-9]+|earliest|latest)$',
      default: 'earliest',
    }),
    parameter(
      'query',
      'group',
      'Begin where this consumer group continues, and at `offset` only if it has no offset yet. Served by the leader',
      { type: 'string', minLength: 1, maxLength: 249 },
    ),
    parameter('query', 'limit', 'Maximum number of rows', {
      ...whole(1, BOUNDS.maxReadRecords),
      default: BOUNDS.defaultReadRecords,
    }),
    parameter(
      'query',
      'wait',
      `How long to wait for a first row, such as 250ms or 5s: at most ${BOUNDS.maxWaitMs / 1000}s`,
      WAIT,
    ),
    CONSISTENCY_PARAMETER,
    parameter('header', 'Last-Event-ID', 'An event stream continues after this offset', INT64),
  ],
  responses: {
    '200': {
      description:
        'The rows, possibly none. If the connection breaks in the middle, rows are missing: continue after the last one.',
      headers: {
        'Log-Commit': {
          description: 'Records below this offset are committed',
          schema: INT64,
        },
        'Log-Gaps': {
          description: 'Present if compaction may have removed records between the rows',
          schema: { const: 'true' },
        },
        'Log-Next-Offset': {
          description: 'Where to continue: the offset after the last row',
          schema: INT64,
        },
      },
      content: {
        [NDJSON]: {
          schema: linesOf(ROW),
          example: '{"offset":0,"timestamp":1700000000000,"epoch":1,"value":"hi"}\n',
        },
        [EVENTS]: {
          schema: { type: 'string' },
          example:
            'retry: 1000\n\nid: 0\ndata: {"offset":0,"timestamp":1700000000000,"epoch":1,"value":"hi"}\n\n',
        },
      },
    },
  },
  errors: [
    'invalid-offset',
    'partition-required',
    'offset-gone',
    'log-damaged',
    'offset-out-of-range',
    'too-many-requests',
    'not-ready',
  ],
};

export const OFFSETS: Operation = {
  operationId: 'offsets',
  summary: 'Find the offset of a time',
  description:
    'The offset of the first committed record with this timestamp or a later one. If there is none, that of the next record to be committed.',
  tags: ['log'],
  rule: { roles: ['read'], topics: inPath },
  parameters: [
    parameter(
      'query',
      'timestamp',
      'Milliseconds since 1970. Required, unless `createTime` is given',
      whole(0, Number.MAX_SAFE_INTEGER),
    ),
    parameter(
      'query',
      'createTime',
      'Like `timestamp`, but uses the time that the producer set. A record without one is compared by its `timestamp`',
      whole(0, Number.MAX_SAFE_INTEGER),
    ),
  ],
  responses: { '200': json('Where to begin reading', OFFSET_AT) },
  errors: ['partition-required', 'not-ready', 'too-many-requests'],
};
