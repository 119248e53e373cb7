// A backup now.

import type { FastifyInstance } from 'fastify';
import { BACKUP_MADE, BACKUP_WAIT_MS } from '../../../common/contract/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import type { ApiContext } from '../context.ts';
import { refuseUnlessLeading } from '../leader/redirect.ts';
import { json, type Operation } from '../openapi.ts';
import { refuseBody } from '../request/body.ts';
import { readQuery } from '../request/parameters.ts';
import { OPERATE_CLUSTER } from '../request/rule.ts';

export function backupRoutes(app: FastifyInstance, { service, backups }: ApiContext): void {
  app.post('/api/v1/backups', { config: { operation: POST_BACKUP } }, async (request) => {
    refuseUnlessLeading(service);
    readQuery(request.query, []);
    refuseBody(request.raw);
    if (backups === undefined) throw new LoggerError('no-bucket');
    return await backups.now();
  });
}

const POST_BACKUP: Operation = {
  operationId: 'backup',
  summary: 'Make a backup now',
  description: `Waits up to ${BACKUP_WAIT_MS / 1000} s until everything committed is in the bucket. If it is there already, no new backup is made.`,
  tags: ['cluster'],
  rule: OPERATE_CLUSTER,
  mayRedirect: true,
  responses: { '200': json('The backup that holds everything committed before the request', BACKUP_MADE) },
  errors: ['no-bucket', 'backup-unfinished'],
};
