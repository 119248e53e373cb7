// What an operator may order: a handover of leadership, other members, the rebuild of a lost register, and giving up offsets in doubt.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import {
  GIVEN_UP,
  JSON_TYPE,
  MEMBERSHIP,
  OFFSET_RANGE,
  REBUILD,
  TRANSFER,
  TRANSFER_BEGUN,
  WANTED_MEMBERS,
} from '../../../common/contract/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import type { ApiContext } from '../context.ts';
import { refuseUnlessLeading } from '../leader/redirect.ts';
import { json, type Operation, parameter } from '../openapi.ts';
import { permissionsOf } from '../request/access.ts';
import { noteForAudit } from '../request/audit.ts';
import { type BodyLimit, receiveBody, refuseBody, refuseDeclaredSize } from '../request/body.ts';
import { choiceOf, contentType, fieldOf, isLoggerId, readQuery } from '../request/parameters.ts';
import { anyTopic, OPERATE_CLUSTER } from '../request/rule.ts';
import { redactedMembers } from './redaction.ts';

export function operateRoutes(app: FastifyInstance, context: ApiContext): void {
  const { service } = context;
  app.post('/api/v1/leader/transfer', { config: { operation: POST_TRANSFER } }, async (request, reply) => {
    const { epoch, to } = await service.cluster.transfer(targetOf(await commandOf(request, reply, context)));
    reply.code(202);
    return { epoch, to };
  });
  app.get('/api/v1/members', { config: { operation: GET_MEMBERS } }, async (request, reply) => {
    refuseUnlessLeading(service);
    readQuery(request.query, []);
    reply.header('cache-control', 'no-store');
    const { wanted, members } = service.cluster.membership();
    return { wanted, members: permissionsOf(request).seesTotals ? members : redactedMembers(members) };
  });
  app.put('/api/v1/members', { config: { operation: PUT_MEMBERS } }, async (request, reply) => {
    const ids = idsOf(await commandOf(request, reply, context));
    // Leadership may have ended while the body arrived.
    refuseUnlessLeading(service);
    service.cluster.setWantedMembers(ids);
    // The leader changes one member at a time, so the answer shows the order, not its result.
    reply.code(202);
    return service.cluster.membership();
  });
  app.post('/api/v1/register/rebuild', { config: { operation: POST_REBUILD } }, async (request, reply) => {
    const { empty = 'false', ignoreBackup = 'false' } = readQuery(request.query, ['empty', 'ignoreBackup']);
    const isEmpty = choiceOf('empty', empty, ['true', 'false']) === 'true';
    const isIgnored = choiceOf('ignoreBackup', ignoreBackup, ['true', 'false']) === 'true';
    refuseDeclaredSize(request.raw, limitOf(context));
    refuseBody(request.raw);
    if (!isEmpty && !isIgnored) await context.backups?.checkRebuild();
    await service.cluster.rebuildRegister(isEmpty);
    reply.code(202);
    return { id: service.cluster.status().id };
  });
  app.post('/api/v1/leader/give-up', { config: { operation: POST_GIVE_UP } }, async (request, reply) => {
    const { offsets = '' } = readQuery(request.query, ['offsets']);
    if (!OFFSET_RANGE.test(offsets))
      throw new LoggerError(
        'invalid-request',
        'the parameter "offsets" must be a range such as 12-15 or 12-end',
      );
    refuseDeclaredSize(request.raw, limitOf(context));
    refuseBody(request.raw);
    service.cluster.giveUp(offsets);
    reply.code(202);
    return { id: service.cluster.status().id };
  });
}

const limitOf = ({ bounds }: ApiContext): BodyLimit => ({
  bytes: bounds.commandBodyBytes,
  code: 'body-too-large',
});

/** The body of a command in JSON, which only the leader takes. */
export async function commandOf(
  request: FastifyRequest,
  reply: FastifyReply,
  context: ApiContext,
  parameters: readonly string[] = [],
  limit: BodyLimit = limitOf(context),
): Promise<Buffer> {
  refuseUnlessLeading(context.service);
  readQuery(request.query, parameters);
  contentType(request.headers, [JSON_TYPE], JSON_TYPE);
  refuseDeclaredSize(request.raw, limit);
  const command = await receiveBody(request.raw, reply.raw, limit);
  noteForAudit(request, { command });
  return command;
}

/** The logger named in `{"to": …}`. Null, which means the most caught-up follower, for an empty body or object. */
function targetOf(body: Buffer): string | null {
  if (body.length === 0) return null;
  const to = fieldOf(body, 'to');
  if (to === undefined || to === null) return null;
  if (!isLoggerId(to))
    throw new LoggerError('invalid-request', `to is ${JSON.stringify(to)}: expected the id of a logger`);
  return to;
}

/** `{"ids": ["logger-0", …]}`, or `{"ids": null}` to withdraw the order. */
function idsOf(body: Buffer): readonly string[] | null {
  const ids = fieldOf(body, 'ids');
  if (ids === undefined)
    throw new LoggerError('invalid-request', 'the body must be a JSON object with the field "ids"');
  if (ids === null) return null;
  if (!Array.isArray(ids) || ids.length === 0)
    throw new LoggerError('invalid-request', 'the field "ids" must be null or a list of at least one id');
  for (const id of ids)
    if (!isLoggerId(id))
      throw new LoggerError('invalid-request', `${JSON.stringify(id)} is not the id of a logger`);
  if (new Set(ids).size !== ids.length)
    throw new LoggerError('invalid-request', 'the field "ids" contains a duplicate');
  return ids;
}

const POST_TRANSFER: Operation = {
  operationId: 'transfer',
  summary: 'Transfer leadership',
  description: 'To the logger named in `to`, or to the most caught-up follower.',
  tags: ['cluster'],
  rule: OPERATE_CLUSTER,
  mayRedirect: true,
  requestBody: { required: false, content: { [JSON_TYPE]: { schema: TRANSFER } } },
  responses: { '202': json('The leadership transfer has begun', TRANSFER_BEGUN) },
  errors: ['transfer-impossible', 'body-too-large', 'unsupported-media-type', 'overloaded'],
};

const GET_MEMBERS: Operation = {
  operationId: 'members',
  summary: 'The current and the desired members',
  tags: ['cluster'],
  rule: { roles: ['read', 'operate'], topics: anyTopic },
  mayRedirect: true,
  responses: { '200': json('The members in the register, as the leader knows them', MEMBERSHIP) },
};

const PUT_MEMBERS: Operation = {
  operationId: 'setMembers',
  summary: 'Set the desired members',
  description:
    'The leader then changes one member at a time. Refused on Kubernetes, where the StatefulSet decides.',
  tags: ['cluster'],
  rule: OPERATE_CLUSTER,
  mayRedirect: true,
  requestBody: { required: true, content: { [JSON_TYPE]: { schema: WANTED_MEMBERS } } },
  responses: { '202': json('The change has begun', MEMBERSHIP) },
  errors: ['members-managed', 'body-too-large', 'unsupported-media-type', 'overloaded'],
};

const POST_REBUILD: Operation = {
  operationId: 'rebuildRegister',
  summary: 'Allow this logger to rebuild a lost register',
  description:
    'The new register lists the members that are connected to this logger. Records that only missing members have are lost. The response may take 3 s, and 5 s more with a bucket.',
  tags: ['cluster'],
  rule: OPERATE_CLUSTER,
  parameters: [
    parameter(
      'query',
      'empty',
      'Begin with an empty log. Refused while a logger that has records is connected',
      { type: 'boolean', default: false },
    ),
    parameter(
      'query',
      'ignoreBackup',
      'Continue although the bucket has newer records. They stay in their folder',
      { type: 'boolean', default: false },
    ),
  ],
  responses: { '202': json('The register is written, and this logger will lead', REBUILD) },
  errors: ['leader-present', 'rebuild-impossible', 'body-too-large'],
};

const POST_GIVE_UP: Operation = {
  operationId: 'giveUp',
  summary: 'Allow an election without the offsets in doubt',
  description:
    'The permission lasts 3 s. Records at these offsets are lost, also if a missing member has them.',
  tags: ['cluster'],
  rule: OPERATE_CLUSTER,
  parameters: [
    {
      ...parameter(
        'query',
        'offsets',
        'The offsets in doubt, exactly as `obstacle` in the status reports them',
        {
          type: 'string',
          pattern: OFFSET_RANGE.source,
        },
      ),
      required: true,
    },
  ],
  responses: { '202': json('The election has begun', GIVEN_UP) },
  errors: ['leader-present', 'not-in-doubt', 'body-too-large'],
};
