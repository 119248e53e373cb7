// The erasure of single lines (logger/erasure-lines.ts). It has its own path, so that a leader that does not know it answers 404.
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import {
  ERASURE,
  JSON_TYPE,
  LINE_ERASURE,
  LINE_ERASURE_LIMITS,
  LINE_ERASURE_PLAN,
  type LineErasure,
} from '../../../common/contract/index.ts';
import {
  badField,
  type Check,
  listOf,
  membersIn,
  object,
  optional,
  whole,
} from '../../../common/lib/shapes.ts';
import { grouped, TOPIC_NAME } from '../../../common/lib/text.ts';
import type { ApiContext } from '../context.ts';
import { json, type Operation } from '../openapi.ts';
import { noteForAudit } from '../request/audit.ts';
import { invalid } from '../request/parameters.ts';
import { ERASURE_REFUSALS, FOLDERS, GET_ERASURE } from './erasure.ts';
import { commandOf } from './operate.ts';

/** Enough for the limits, with offsets of 16 digits. */
const BODY_LIMIT = { bytes: 4 * 1024 * 1024, code: 'body-too-large' } as const;

export function lineErasureRoutes(app: FastifyInstance, context: ApiContext): void {
  const { eraser } = context;
  const bodyBytes = BODY_LIMIT.bytes;
  app.post(
    '/api/v1/erasure/lines',
    { config: { operation: ERASE_LINES, bodyBytes } },
    async (request, reply) => {
      await eraser.beginLines(await erasureOf(request, reply, context));
      return await eraser.state();
    },
  );
  app.post(
    '/api/v1/erasure/lines/plan',
    { config: { operation: PLAN_LINES, bodyBytes } },
    async (request, reply) => eraser.planLines(await erasureOf(request, reply, context)),
  );
}

const matching =
  (form: RegExp): Check =>
  (value) =>
    typeof value === 'string' && form.test(value);

const FIELDS = {
  lines: listOf(
    object({
      topic: matching(TOPIC_NAME),
      topicId: matching(/^[\w-]{1,64}$/),
      partition: whole,
      offsets: listOf(whole, Infinity),
    }),
    Infinity,
  ),
  lost: optional(
    (value) =>
      listOf(matching(/^[^,]+$/), 100)(value) && (String(value) === '' || FOLDERS.test(String(value))),
  ),
};

async function erasureOf(
  request: FastifyRequest,
  reply: FastifyReply,
  context: ApiContext,
): Promise<LineErasure> {
  const body = await commandOf(request, reply, context, [], BODY_LIMIT);
  // The audit gets the number of lines, not their offsets.
  noteForAudit(request, { command: undefined });
  const given = membersIn(String(body));
  const bad = badField(given, FIELDS) ?? Object.keys(given).find((name) => !Object.hasOwn(FIELDS, name));
  if (bad !== undefined)
    throw invalid(
      'the body must be a JSON object with "lines", a list of topic, topicId, partition and offsets, and optionally "lost", a list of folders',
    );
  const { lines, lost = [] } = given as unknown as LineErasure;
  const names = [...new Set(lines.map(({ topic }) => topic))];
  const count = lines.reduce((sum, { offsets }) => sum + offsets.length, 0);
  const counts = { lines: count, topics: names.length, partitions: lines.length };
  for (const [what, limit] of Object.entries(LINE_ERASURE_LIMITS))
    if (counts[what as keyof typeof counts] > limit)
      throw invalid(`one erasure can cover at most ${grouped(limit)} ${what}: split it into several`);
  const detail = `lines=${count}${lost.length > 0 ? ` lost=${lost}` : ''}`;
  noteForAudit(request, { topics: names.map((name) => ({ name })), command: Buffer.from(detail) });
  return { lines, lost };
}

const ERRORS = [
  ...ERASURE_REFUSALS.filter((code) => code !== 'nothing-to-erase' && code !== 'unknown-topic'),
  'body-too-large',
  'unsupported-media-type',
] as const;

const ERASE_LINES: Operation = {
  ...GET_ERASURE,
  operationId: 'eraseLines',
  summary: 'Overwrite single log lines in every copy',
  description: 'It continues in the background, and also deletes earlier backups and logs in quarantine.',
  requestBody: { required: true, content: { [JSON_TYPE]: { schema: LINE_ERASURE } } },
  responses: { '200': json('The erasure has begun', ERASURE) },
  errors: [...ERRORS, 'outcome-unknown', 'disk-full'],
};

const PLAN_LINES: Operation = {
  ...ERASE_LINES,
  operationId: 'planLineErasure',
  summary: 'Show what else an erasure of single lines would delete',
  description: 'It takes the same body as the erasure.',
  responses: { '200': json('Nothing was changed', LINE_ERASURE_PLAN) },
  errors: ERRORS,
};
