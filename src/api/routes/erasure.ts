// Makes the bytes of deleted records leave every copy (logger/erasure.ts).
import type { FastifyInstance } from 'fastify';
import { ERASURE } from '../../contract/index.ts';
import { LoggerError } from '../../errors.ts';
import { TOPIC_NAME } from '../../lib/text.ts';
import type { ApiContext } from '../context.ts';
import { refuseUnlessLeading } from '../leader/redirect.ts';
import { json, type Operation } from '../openapi.ts';
import { noteForAudit } from '../request/audit.ts';
import { refuseBody } from '../request/body.ts';
import { readQuery } from '../request/parameters.ts';
import { OPERATE_CLUSTER } from '../request/rule.ts';
import { TOPIC_NAME_PARAMETER } from '../request/topics.ts';

export function erasureRoutes(app: FastifyInstance, { service, eraser }: ApiContext): void {
  app.post('/api/v1/erasure', { config: { operation: ERASE } }, async (request) => {
    refuseUnlessLeading(service);
    const { topic = '' } = readQuery(request.query, ['topic']);
    refuseBody(request.raw);
    if (!TOPIC_NAME.test(topic)) throw new LoggerError('invalid-request', 'topic is no name of a topic');
    noteForAudit(request, { topics: [{ name: topic }] });
    await eraser.begin(topic);
    return await eraser.state();
  });
  app.get('/api/v1/erasure', { config: { operation: GET_ERASURE } }, async (request) => {
    refuseUnlessLeading(service);
    readQuery(request.query, []);
    return await eraser.state();
  });
}

const GET_ERASURE: Operation = {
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
  parameters: [{ ...TOPIC_NAME_PARAMETER, in: 'query' }],
  errors: ['topics-unsupported', 'outcome-unknown', 'disk-full'],
};
