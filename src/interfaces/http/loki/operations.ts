// The routes of Loki's API, and how the OpenAPI document lists them. Loki's own reference describes their parameters and answers.
import { JSON_TYPE } from '../../../common/contract/index.ts';
import { INGEST_ERRORS } from '../ingest/routes.ts';
import { json, type Operation, parameter } from '../openapi.ts';
import { CODING_PARAMETER } from '../request/append-fields.ts';
import * as answers from './answers.ts';
import { FORM, PUSHING, QUERYING, TENANT_PARAMETER } from './parameters.ts';

const TEXT = { type: 'string' };
const COMMON = { tags: ['log'], rule: QUERYING } as const;

export const PUSH: Operation = {
  ...COMMON,
  operationId: 'lokiPush',
  summary: 'Append entries (Loki API)',
  description: 'Each entry becomes one record, with its labels in headers. Any logger accepts this request.',
  rule: PUSHING,
  parameters: [TENANT_PARAMETER, CODING_PARAMETER],
  requestBody: {
    content: {
      [JSON_TYPE]: {
        schema: { type: 'object' },
        example: { streams: [{ stream: { app: 'web' }, values: [['1767225600000000000', 'one']] }] },
      },
      'application/x-protobuf': {
        schema: { description: 'A push request, compressed with Snappy', format: 'binary' },
      },
    },
  },
  responses: { '204': { description: 'Committed' } },
  errors: ['unknown-topic', 'record-too-large', ...INGEST_ERRORS],
};

export const TAIL: Operation = {
  ...COMMON,
  operationId: 'lokiTail',
  summary: 'Follow a query over a WebSocket (Loki API)',
  isHidden: true,
  responses: {},
};

/** Path, summary, parameters, and whether it also takes them as a form. */
const TABLE: readonly (readonly [string, string, string, answers.Answerer, 'form'?])[] = [
  ['query', 'Evaluate a metric query at one time', 'query time', answers.query, 'form'],
  [
    'query_range',
    'Find lines, or evaluate a metric query over time',
    'query start end step limit direction',
    answers.queryRange,
    'form',
  ],
  ['labels', 'List the names of labels', 'query start end', answers.labels, 'form'],
  ['label/:name/values', 'List the values of a label', 'query start end', answers.labelValues],
  ['series', 'List streams', 'match[] start end', answers.series, 'form'],
  ['index/stats', 'Count streams, lines and bytes', 'query start end', answers.stats, 'form'],
  [
    'index/volume',
    'Count bytes by label',
    'query start end limit targetLabels aggregateBy',
    answers.volume,
    'form',
  ],
  ['detected_labels', 'Count the values of each label', 'query start end', answers.detectedLabels],
  [
    'detected_fields',
    'List the fields of the newest lines',
    'query start end limit line_limit',
    answers.detectedFields,
  ],
  [
    'detected_field/:name/values',
    'List the values of a field in the newest lines',
    'query start end limit line_limit',
    answers.detectedValues,
  ],
  ['drilldown-limits', 'Tell Logs Drilldown what is supported', '', answers.drilldownLimits],
  ['patterns', 'Group lines by pattern', 'query start end step', answers.patterns],
];

export const READS = TABLE.flatMap(([path, summary, names, answer, form]) =>
  (form === undefined ? (['GET'] as const) : (['GET', 'POST'] as const)).map((method) => {
    const given = names.split(' ').filter((name) => name !== '');
    const id = `/${path.replace('/:name', '')}`.replace(/[/_-](.)/g, (_, letter: string) =>
      letter.toUpperCase(),
    );
    const properties = Object.fromEntries(given.map((name) => [name, TEXT]));
    const operation: Operation = {
      ...COMMON,
      operationId: `loki${id}${method === 'POST' ? 'ByForm' : ''}`,
      summary: `${summary} (Loki API)`,
      parameters: [
        TENANT_PARAMETER,
        ...(path.includes(':name') ? [parameter('path', 'name', 'The label or field', TEXT)] : []),
        ...(method === 'GET' ? given.map((name) => parameter('query', name, 'As in Loki', TEXT)) : []),
      ],
      ...(method === 'POST' && {
        requestBody: { content: { [FORM]: { schema: { type: 'object', properties } } } },
      }),
      responses: { '200': json('As in Loki', { type: 'object' }) },
      errors: [
        ...([
          'invalid-query',
          'query-too-costly',
          'query-too-large',
          'query-timeout',
          'unknown-topic',
          'too-many-topics',
        ] as const),
        ...(['too-many-requests', 'not-ready', 'search-failed', 'bucket-unavailable'] as const),
        ...(method === 'POST' ? (['body-too-large', 'unsupported-media-type'] as const) : []),
      ],
    };
    return { url: `/loki/api/v1/${path}`, method, operation, answer };
  }),
);
