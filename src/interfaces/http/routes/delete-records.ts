// Deletes the oldest records of a partition, as Kafka's DeleteRecords does.

import type { FastifyInstance } from 'fastify';
import { OFFSET_AT } from '../../../common/contract/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import type { ApiContext } from '../context.ts';
import { refuseUnlessLeading } from '../leader/redirect.ts';
import { json, type Operation, parameter, whole } from '../openapi.ts';
import { refuseBody } from '../request/body.ts';
import { readQuery, wholeNumber } from '../request/parameters.ts';
import { inPath } from '../request/rule.ts';
import { partitionOf, withPartitions } from '../request/topics.ts';

export function deleteRecordsRoutes(app: FastifyInstance, { service }: ApiContext): void {
  for (const [path, operation] of withPartitions('/records', DELETE_RECORDS))
    app.delete(path, { config: { operation } }, async (request) => {
      refuseUnlessLeading(service);
      const { below } = readQuery(request.query, ['below', 'partition']);
      refuseBody(request.raw);
      if (below === undefined)
        throw new LoggerError(
          'invalid-request',
          'the parameter "below" is required: the first offset to keep',
        );
      const offset = wholeNumber('below', below, [0, Number.MAX_SAFE_INTEGER], 'invalid-offset');
      const partition = await partitionOf(request, service);
      if (!partition.settings.deletes)
        throw new LoggerError(
          'invalid-request',
          `${partition.name} keeps the last record of each key: add delete to its cleanup.policy first`,
        );
      return { offset: await partition.deleteBelow(offset) };
    });
}

const DELETE_RECORDS: Operation = {
  operationId: 'deleteRecords',
  summary: 'Delete the records below an offset',
  tags: ['log'],
  rule: { roles: ['operate'], topics: inPath },
  mayRedirect: true,
  parameters: [
    {
      ...parameter(
        'query',
        'below',
        'The first offset to keep; at most the commit offset',
        whole(0, Number.MAX_SAFE_INTEGER),
      ),
      required: true,
    },
  ],
  responses: { '200': json('The first offset that is left', OFFSET_AT) },
  errors: [
    'invalid-offset',
    'partition-required',
    'offset-out-of-range',
    'topics-unsupported',
    'outcome-unknown',
    'overloaded',
    'disk-full',
    'not-ready',
  ],
};
