// Consumer groups, for operators and for readers over HTTP. Only the leader knows them for certain.

import { Readable } from 'node:stream';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { GROUP_OFFSET, GROUPS, type GroupInfo, JSON_TYPE } from '../../../common/contract/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import type { ApiContext } from '../context.ts';
import { FORWARD_PARAMETER } from '../leader/forward.ts';
import { refuseUnlessLeading } from '../leader/redirect.ts';
import { json, type Operation, parameter } from '../openapi.ts';
import { permissionsOf, requireGroup, requireGroupDeletion, undecidedOf } from '../request/access.ts';
import { refuseBody } from '../request/body.ts';
import { choiceOf, fieldOf, readQuery, wholeNumber } from '../request/parameters.ts';
import { eachTopic, inPath, named } from '../request/rule.ts';
import { indexIn, TOPIC_NAME_PARAMETER } from '../request/topics.ts';
import { commandOf } from './operate.ts';

const OFFSET_ROUTE = '/api/v1/groups/:group/offsets/:topic';
const LIMITS = [1, 1000] as const;
const PARTITIONS = [0, 2 ** 31 - 1] as const;
const GROUP_ROLES = ['read', 'operate'] as const;
const DELETING_ROLES = ['operate', 'read'] as const;
const CHUNK_CHARS = 64 * 1024;

interface GroupPath {
  readonly Params: { readonly group: string };
}

interface OffsetPath {
  readonly Params: { readonly group: string; readonly topic: string };
}

export function groupRoutes(app: FastifyInstance, context: ApiContext): void {
  const { service } = context;
  const topicsOf = (group: string) => service.groups.topicsOf(group);
  app.get('/api/v1/groups', { config: { operation: GET_GROUPS } }, async (request, reply) => {
    const { limit, forward = 'false' } = readQuery(request.query, ['limit', 'forward']);
    choiceOf('forward', forward, ['true', 'false']);
    refuseUnlessLeading(service);
    const permissions = permissionsOf(request);
    const undecided = undecidedOf(request);
    const isShown = ({ id, topics }: GroupInfo): boolean =>
      permissions.onGroup(
        GROUP_ROLES,
        id,
        topics.map(({ topic }) => topic),
      );
    const { groups, ...more } =
      limit === undefined
        ? { groups: await service.groups.list(isShown) }
        : await service.groups.mostLagging(wholeNumber('limit', limit, LIMITS), isShown);
    const chunks = groupsAsJson(groups, { ...more, ...(undecided && { partial: true }) });
    const body = Readable.from(chunks, { objectMode: false });
    return reply.header('cache-control', 'no-store').type(`${JSON_TYPE}; charset=utf-8`).send(body);
  });
  app.delete<GroupPath>(
    '/api/v1/groups/:group',
    { config: { operation: DELETE_GROUP } },
    async (request, reply) => {
      refuseUnlessLeading(service);
      readQuery(request.query, []);
      refuseBody(request.raw);
      await requireGroupDeletion(request, request.params.group, topicsOf);
      await service.groups.deleteGroup(request.params.group);
      return reply.code(204).send();
    },
  );
  app.put<OffsetPath>(OFFSET_ROUTE, { config: { operation: PUT_OFFSET } }, async (request, reply) => {
    const { group, topic } = request.params;
    const offset = fieldOf(await commandOf(request, reply, context, ['partition']), 'offset');
    if (typeof offset !== 'number' || !Number.isSafeInteger(offset) || offset < 0)
      throw new LoggerError(
        'invalid-offset',
        'the body must be a JSON object whose "offset" is a whole number, 0 or higher',
      );
    await requireGroup(request, request.params.group, topicsOf);
    const served = service.topics.find({ name: topic });
    const partition = served ? indexIn(served, partitionIn(request)) : partitionIn(request);
    await service.groups.commit(group, topic, offset, partition);
    return reply.code(204).send();
  });
  app.delete<OffsetPath>(OFFSET_ROUTE, { config: { operation: DELETE_OFFSET } }, async (request, reply) => {
    refuseUnlessLeading(service);
    const partition = partitionIn(request);
    refuseBody(request.raw);
    await requireGroupDeletion(request, request.params.group, topicsOf);
    await service.groups.delete(request.params.group, request.params.topic, partition);
    return reply.code(204).send();
  });
}

function partitionIn({ query }: FastifyRequest): number | undefined {
  const { partition } = readQuery(query, ['partition']);
  return partition === undefined ? undefined : wholeNumber('partition', partition, PARTITIONS);
}

/** In chunks, as the client takes them: all groups together can be tens of megabytes. */
async function* groupsAsJson(
  groups: AsyncIterable<GroupInfo>,
  more: { readonly total?: number; readonly partial?: boolean },
): AsyncGenerator<string> {
  let chunk = '{"groups":[';
  let comma = '';
  for await (const group of groups) {
    chunk += comma + JSON.stringify(group);
    comma = ',';
    if (chunk.length < CHUNK_CHARS) continue;
    yield chunk;
    chunk = '';
    if (loopShare.spent()) await loopShare.turn();
  }
  yield `${chunk}]${JSON.stringify(more).slice(1).replace(/^"/, ',"')}\n`;
}

const GET_GROUPS: Operation = {
  operationId: 'groups',
  summary: 'List the consumer groups and their progress',
  tags: ['log'],
  rule: { roles: GROUP_ROLES, topics: eachTopic },
  mayRedirect: true,
  parameters: [
    parameter(
      'query',
      'limit',
      'Only this many groups with the highest lag, highest first. Abandoned groups come last',
      {
        type: 'integer',
        minimum: LIMITS[0],
        maximum: LIMITS[1],
      },
    ),
    FORWARD_PARAMETER,
  ],
  responses: { '200': json('The groups', GROUPS) },
};

const GROUP_PARAMETER = parameter('path', 'group', 'The id of the group', {
  type: 'string',
  minLength: 1,
  maxLength: 249,
});
const offsetParameters = (partition: string) => [
  GROUP_PARAMETER,
  TOPIC_NAME_PARAMETER,
  parameter('query', 'partition', partition, {
    type: 'integer',
    minimum: PARTITIONS[0],
    maximum: PARTITIONS[1],
  }),
];
const WHO_DELETES = 'The role `read` is enough only if the token or a Role names the group.';
const STORING = ['topics-unsupported', 'outcome-unknown', 'overloaded', 'disk-full'] as const;

const DELETE_GROUP: Operation = {
  operationId: 'deleteGroup',
  summary: 'Delete a consumer group with all its offsets',
  description: WHO_DELETES,
  tags: ['log'],
  rule: { roles: DELETING_ROLES, topics: () => named() },
  mayRedirect: true,
  parameters: [GROUP_PARAMETER],
  responses: { '204': { description: 'The group was deleted' } },
  errors: ['unknown-group', 'group-in-use', ...STORING],
};

const PUT_OFFSET: Operation = {
  operationId: 'setGroupOffset',
  summary: 'Set the next offset that a group reads',
  description: 'Acknowledges the records before it. Creates the group if there is none.',
  tags: ['log'],
  rule: { roles: GROUP_ROLES, topics: inPath },
  mayRedirect: true,
  parameters: offsetParameters('Required if the topic has several partitions'),
  requestBody: { required: true, content: { [JSON_TYPE]: { schema: GROUP_OFFSET } } },
  responses: { '204': { description: 'The offset was committed' } },
  errors: [
    'invalid-offset',
    'offset-out-of-range',
    'unknown-topic',
    'unknown-partition',
    'partition-required',
    'group-in-use',
    'too-many-groups',
    'body-too-large',
    'unsupported-media-type',
    ...STORING,
  ],
};

const DELETE_OFFSET: Operation = {
  operationId: 'deleteGroupOffset',
  summary: 'Delete the offsets of a group in a topic',
  description: `Deleting its last offset also deletes the group. ${WHO_DELETES}`,
  tags: ['log'],
  rule: { roles: DELETING_ROLES, topics: inPath },
  mayRedirect: true,
  parameters: offsetParameters('Only in this partition; by default in all'),
  responses: { '204': { description: 'The group no longer has an offset there' } },
  errors: ['unknown-group', 'group-in-use', ...STORING],
};
