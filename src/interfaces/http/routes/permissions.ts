// What the caller may do. The web UI offers only that, and clears what the caller may no longer read.
import type { FastifyInstance } from 'fastify';
import { type CallerPermissions, PERMISSIONS } from '../../../common/contract/index.ts';
import { ALL_TOPICS } from '../../../common/security/index.ts';
import type { ApiContext } from '../context.ts';
import { json, type Operation } from '../openapi.ts';
import { grantedTo, reviewAgain, selectionOf } from '../request/access.ts';
import { readQuery } from '../request/parameters.ts';
import { eachTopic } from '../request/rule.ts';

export function permissionRoutes(app: FastifyInstance, { service }: ApiContext): void {
  app.get('/api/v1/permissions', { config: { operation: GET_PERMISSIONS } }, async (request, reply) => {
    readQuery(request.query, []);
    reply.header('cache-control', 'no-store');
    await service.cluster.caughtUp();
    await reviewAgain(request, { roles: ['operate'], names: [ALL_TOPICS], patterns: [] });
    const { topics, undecided } = selectionOf(request, service);
    return {
      read: topics.map(({ name }) => name),
      operate: grantedTo(request).everywhere(['operate']),
      ...(undecided && { partial: true }),
    } satisfies CallerPermissions;
  });
}

const GET_PERMISSIONS: Operation = {
  operationId: 'permissions',
  summary: 'Which topics the caller may read, and whether it may operate the cluster',
  tags: ['cluster'],
  rule: { roles: ['read', 'operate'], topics: () => ({ ...eachTopic(), roles: ['read'] }) },
  responses: { '200': json('As this logger sees it', PERMISSIONS) },
  errors: ['not-ready'],
};
