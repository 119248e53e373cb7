// The routes that list, create, change and delete topics.

import type { FastifyInstance } from 'fastify';
import { JSON_TYPE, TOPIC, TOPIC_CHANGE, TOPICS, type TopicUsage } from '../../../common/contract/index.ts';
import { mapInTurns } from '../../../common/lib/turns.ts';
import { infoOf, type ServedTopic } from '../../../storage/operations/index.ts';
import type { ApiContext } from '../context.ts';
import { refuseUnlessLeading } from '../leader/redirect.ts';
import { json, type Operation, parameter } from '../openapi.ts';
import { permissionsOf, selectionOf } from '../request/access.ts';
import { hasBody, refuseBody } from '../request/body.ts';
import { choiceOf, readQuery } from '../request/parameters.ts';
import { eachTopic, inPath } from '../request/rule.ts';
import { topicChangeOf } from '../request/topic-change.ts';
import { TOPIC_NAME_PARAMETER, TOPIC_ROUTE, topicOf } from '../request/topics.ts';
import { commandOf } from './operate.ts';

export function topicRoutes(app: FastifyInstance, context: ApiContext): void {
  const { service } = context;
  const described = (topic: ServedTopic) => ({
    ...infoOf(topic),
    ...(topic === service.topics.default && { isDefault: true }),
  });
  app.get('/api/v1/topics', { config: { operation: GET_TOPICS } }, async (request, reply) => {
    const { usage = 'false' } = readQuery(request.query, ['usage']);
    const wantsUsage = choiceOf('usage', usage, ['true', 'false']) === 'true';
    reply.header('cache-control', 'no-store');
    await service.cluster.caughtUp();
    const figures = wantsUsage ? await service.topics.usage() : undefined;
    const permissions = permissionsOf(request);
    const { topics: shown, undecided } = selectionOf(request, service);
    const usageOf = (topic: ServedTopic): TopicUsage | undefined => {
      const [usage, sinceMs] = [figures?.get(topic), permissions.sinceMsOf(topic.name)];
      const isHidden = Number.isFinite(sinceMs) && (usage?.oldestTime ?? sinceMs) < sinceMs;
      return usage && isHidden ? { ...usage, oldestTime: sinceMs } : usage;
    };
    const topics = await mapInTurns(shown, (topic) =>
      JSON.stringify({ ...infoOf(topic), usage: usageOf(topic) }),
    );
    reply.type('application/json; charset=utf-8');
    return `{"topics":[${topics.join()}]${undecided ? ',"partial":true' : ''}}\n`;
  });
  app.get(TOPIC_ROUTE, { config: { operation: GET_TOPIC } }, async (request, reply) => {
    readQuery(request.query, []);
    reply.header('cache-control', 'no-store');
    const topic = await topicOf(request, service);
    await service.cluster.caughtUp();
    topic.partition(0).requireCurrentCommit();
    return described(topic);
  });
  app.put<{ Params: { topic: string } }>(
    TOPIC_ROUTE,
    { config: { operation: PUT_TOPIC } },
    async (request, reply) => {
      refuseUnlessLeading(service);
      readQuery(request.query, []);
      const body = hasBody(request.raw) ? await commandOf(request, reply, context) : Buffer.alloc(0);
      const { isNew, topic } = await service.topics.create(request.params.topic, topicChangeOf(body));
      reply.code(isNew ? 201 : 200);
      return topic && described(topic);
    },
  );
  app.patch(TOPIC_ROUTE, { config: { operation: PATCH_TOPIC } }, async (request, reply) => {
    const { partitions, settings } = topicChangeOf(await commandOf(request, reply, context));
    const topic = await topicOf(request, service);
    // Checks both changes before it makes one.
    for (const validateOnly of [true, false]) {
      if (partitions !== undefined)
        await service.topics.addPartitions(topic.name, partitions, { validateOnly });
      if (Object.keys(settings).length > 0)
        await service.topics.configure(topic.name, settings, { validateOnly });
    }
    return described(topic);
  });
  app.delete<{ Params: { topic: string } }>(
    TOPIC_ROUTE,
    { config: { operation: DELETE_TOPIC } },
    async (request, reply) => {
      refuseUnlessLeading(service);
      readQuery(request.query, []);
      refuseBody(request.raw);
      await service.topics.delete(request.params.topic);
      if (await context.isDeclared(request.params.topic)) reply.header('log-topic-declared', 'true');
      return reply.code(204).send();
    },
  );
}

const SHOWING = ['read', 'produce', 'operate'] as const;

const GET_TOPICS: Operation = {
  operationId: 'topics',
  summary: 'The topics, as far as this logger knows',
  tags: ['log'],
  rule: { roles: ['read', 'produce'], topics: () => ({ ...eachTopic(), roles: SHOWING }) },
  parameters: [
    parameter(
      'query',
      'usage',
      'Adds how much data each topic receives and stores, as of a few seconds ago',
      {
        type: 'boolean',
        default: false,
      },
    ),
  ],
  responses: { '200': json('All topics', TOPICS) },
  errors: ['not-ready'],
};

const GET_TOPIC: Operation = {
  operationId: 'topic',
  summary: 'The partitions, offsets and settings of a topic',
  tags: ['log'],
  rule: { roles: ['read', 'produce'], topics: inPath },
  mayRedirect: true,
  parameters: [TOPIC_NAME_PARAMETER],
  responses: { '200': json('The topic', TOPIC) },
  errors: ['unknown-topic', 'not-ready'],
};

const CHANGE_ERRORS = [
  'invalid-partitions',
  'invalid-setting',
  'too-many-topics',
  'topics-unsupported',
  'body-too-large',
  'unsupported-media-type',
  'outcome-unknown',
  'overloaded',
  'disk-full',
] as const;

const PUT_TOPIC: Operation = {
  operationId: 'createTopic',
  summary: 'Create a topic, or do nothing if it exists',
  tags: ['log'],
  rule: { roles: ['operate'], topics: inPath },
  mayRedirect: true,
  parameters: [TOPIC_NAME_PARAMETER],
  requestBody: { required: false, content: { [JSON_TYPE]: { schema: TOPIC_CHANGE } } },
  responses: { '200': json('It existed', TOPIC), '201': json('The topic was created', TOPIC) },
  errors: CHANGE_ERRORS,
};

const PATCH_TOPIC: Operation = {
  operationId: 'alterTopic',
  summary: 'Add partitions to a topic, or change its settings',
  description: 'Settings that are not named stay as they are.',
  tags: ['log'],
  rule: { roles: ['operate'], topics: inPath },
  mayRedirect: true,
  parameters: [TOPIC_NAME_PARAMETER],
  requestBody: { required: true, content: { [JSON_TYPE]: { schema: TOPIC_CHANGE } } },
  responses: { '200': json('The changed topic', TOPIC) },
  errors: ['unknown-topic', ...CHANGE_ERRORS],
};

const DELETE_TOPIC: Operation = {
  operationId: 'deleteTopic',
  summary: 'Delete a topic with its records',
  tags: ['log'],
  rule: { roles: ['operate'], topics: inPath },
  mayRedirect: true,
  parameters: [TOPIC_NAME_PARAMETER],
  responses: {
    '204': {
      description: 'The topic was deleted',
      headers: {
        'Log-Topic-Declared': {
          description: 'Present if the configuration declares the topic, so that it comes back empty',
          schema: { const: 'true' },
        },
      },
    },
  },
  errors: ['unknown-topic', 'default-topic', 'outcome-unknown', 'overloaded', 'disk-full'],
};
