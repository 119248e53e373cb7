// Makes the bytes of deleted records leave every copy (logger/erasure.ts).
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { ERASURE, ERASURE_PLAN, type ErasureScope } from '../../../common/contract/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import { TOPIC_NAME } from '../../../common/lib/text.ts';
import type { ApiContext } from '../context.ts';
import { refuseUnlessLeading } from '../leader/redirect.ts';
import { json, type Operation, parameter, whole } from '../openapi.ts';
import { noteForAudit } from '../request/audit.ts';
import { refuseBody } from '../request/body.ts';
import { readQuery, wholeNumber } from '../request/parameters.ts';
import { OPERATE_CLUSTER } from '../request/rule.ts';
import { TOPIC_NAME_PARAMETER } from '../request/topics.ts';

export function erasureRoutes(app: FastifyInstance, { service, eraser }: ApiContext): void {
  app.post('/api/v1/erasure', { config: { operation: ERASE } }, async (request) => {
    refuseUnlessLeading(service);
    const { topic, scope } = targetOf(request);
    refuseBody(request.raw);
    noteForAudit(request, { topics: [{ name: topic }] });
    await eraser.begin(topic, scope);
    return await eraser.state(topic);
  });
  app.get('/api/v1/erasure/plan', { config: { operation: PLAN_ERASURE } }, async (request) => {
    refuseUnlessLeading(service);
    const { topic, scope } = targetOf(request);
    return await eraser.plan(topic, scope);
  });
  app.get('/api/v1/erasure', { config: { operation: GET_ERASURE } }, async (request) => {
    refuseUnlessLeading(service);
    readQuery(request.query, []);
    return await eraser.state();
  });
}

export const FOLDERS = /^log-[\da-f-]{21}(,log-[\da-f-]{21}){0,99}$/;

function targetOf(request: FastifyRequest): { topic: string; scope: ErasureScope } {
  const query = readQuery(request.query, ['topic', 'through', 'from', 'partition', 'deleted', 'lost']);
  const { topic = '', deleted = 'false', lost } = query;
  if (!TOPIC_NAME.test(topic))
    throw new LoggerError('invalid-request', 'the parameter "topic" must be a valid topic name');
  if (deleted !== 'true' && deleted !== 'false')
    throw new LoggerError('invalid-request', 'the parameter "deleted" must be true or false');
  if (lost !== undefined && !FOLDERS.test(lost))
    throw new LoggerError(
      'invalid-request',
      'the parameter "lost" must be a comma-separated list of folders such as log-20260131-5f2c09ab31de',
    );
  const numberOf = (name: 'through' | 'from' | 'partition'): number | undefined => {
    const text = query[name];
    return text === undefined
      ? undefined
      : wholeNumber(name, text, [0, Number.MAX_SAFE_INTEGER], 'invalid-request');
  };
  const offsets = { through: numberOf('through'), from: numberOf('from'), partition: numberOf('partition') };
  return { topic, scope: { ...offsets, deleted: deleted === 'true', lost: lost?.split(',') } };
}

const NUMBER = whole(0, Number.MAX_SAFE_INTEGER);
const PARAMETERS = [
  { ...TOPIC_NAME_PARAMETER, in: 'query' as const },
  parameter(
    'query',
    'through',
    'The last offset to erase. A plan assumes that the topic is trimmed through it; an erasure requires that trim',
    NUMBER,
  ),
  parameter(
    'query',
    'from',
    'With `through`: tables also lose the expired records from this offset on',
    NUMBER,
  ),
  parameter('query', 'partition', 'The partition that `through` refers to, if the topic has several', NUMBER),
  parameter('query', 'deleted', 'Erases deleted topics with this name that the log does not remember', {
    type: 'boolean',
  }),
  parameter('query', 'lost', 'Comma-separated folders of the lost logs that this log was restored from', {
    type: 'string',
  }),
];
export const ERASURE_REFUSALS = [
  'unknown-topic',
  'unknown-partition',
  'offset-out-of-range',
  'nothing-to-erase',
  'topics-unsupported',
  'bucket-unavailable',
  'bucket-damaged',
] as const;

export const GET_ERASURE: Operation = {
  operationId: 'getErasure',
  summary: 'Show the state of the last erasure',
  tags: ['cluster'],
  rule: OPERATE_CLUSTER,
  mayRedirect: true,
  responses: { '200': json('It is complete if both lists of copies are empty', ERASURE) },
};

const ERASE: Operation = {
  ...GET_ERASURE,
  operationId: 'erase',
  summary: 'Erase the deleted records of a topic',
  description: 'It continues in the background, and also deletes earlier backups and logs in quarantine.',
  parameters: PARAMETERS,
  errors: [...ERASURE_REFUSALS, 'outcome-unknown', 'disk-full'],
};

const PLAN_ERASURE: Operation = {
  ...GET_ERASURE,
  operationId: 'planErasure',
  summary: 'Show what an erasure would delete',
  parameters: PARAMETERS,
  responses: { '200': json('Nothing was changed', ERASURE_PLAN) },
  errors: ERASURE_REFUSALS,
};
