// Loki's HTTP API (https://grafana.com/docs/loki/latest/reference/loki-http-api/), for Grafana and for Loki's senders. The tenant is the
// topic. Any logger answers, and never with a redirect.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { JSON_TYPE, jsonOf } from '../../../common/contract/index.ts';
import { otlpBodyBytes } from '../bounds.ts';
import { type ApiContext, LOKI_PUSH_ROUTE } from '../context.ts';
import { answerShipper, ingest, NO_CONTENT } from '../ingest/ingest.ts';
import { undecidedOf } from '../request/access.ts';
import { hasBody } from '../request/body.ts';
import { essence } from '../request/parameters.ts';
import { scopeOfTenant } from '../search/scope.ts';
import { type Answerer, asksForSamples, CATEGORIZE } from './answers.ts';
import { handshakeOf, routeUpgrades, TAIL_ROUTE } from './handshake.ts';
import { PUSH, READS, TAIL } from './operations.ts';
import { Parameters, tenantOf } from './parameters.ts';
import { PushWriter, repeatsIn } from './push.ts';
import { readJsonPush } from './push-json.ts';
import { LokiQueries } from './queries.ts';
import { awaitReviews } from './reviews.ts';

const DRILLDOWN_TAG = /(?:^|,) *source=grafana-lokiexplore-app *(?:,|$)/i;

export function lokiRoutes(app: FastifyInstance, context: ApiContext): void {
  // Grafana shows the member `message`.
  const errorHandler = (error: unknown, request: FastifyRequest, reply: FastifyReply): void =>
    answerShipper(error, request, reply, context, (problem, { message }) => ({
      ...problem,
      body: Buffer.from(jsonOf({ ...(JSON.parse(problem.body.toString()) as object), message })),
    }));
  app.post(LOKI_PUSH_ROUTE, { config: { operation: PUSH }, errorHandler }, (request, reply) =>
    push(request, reply, context),
  );
  routeUpgrades(app.server, context.connections);
  app.get(
    TAIL_ROUTE,
    { config: { operation: TAIL }, errorHandler, exposeHeadRoute: false },
    async (request, reply) => {
      const head = handshakeOf(request.raw);
      await (await import('./tail.ts')).tail(request, reply, head, context);
    },
  );
  for (const { url, method, operation, answer } of READS)
    app.route({
      url,
      method,
      config: { operation },
      errorHandler,
      handler: (request, reply) => read(request, reply, answer, context),
    });
}

async function read(
  request: FastifyRequest,
  reply: FastifyReply,
  answer: Answerer,
  context: ApiContext,
): Promise<FastifyReply> {
  const startMs = performance.now();
  if (hasBody(request.raw)) await context.lokiForms.enter(reply.raw);
  const given = await Parameters.of(request, reply);
  const isDrilldown = DRILLDOWN_TAG.test(String(request.headers['x-query-tags']));
  if (undecidedOf(request) !== null && !isDrilldown && asksForSamples(answer, given)) {
    const undecided = await awaitReviews(request, context);
    if (undecided !== null) throw undecided;
  }
  const scope = await scopeOfTenant(request, context.service);
  const { name = '' } = request.params as { readonly name?: string };
  const isCategorized = String(request.headers['x-loki-response-encoding-flags']).includes(CATEGORIZE);
  const overtimeAtMs = startMs + context.bounds.searchMs;
  await context.lokiQueries.enter(reply.raw, overtimeAtMs);
  const left = await context.searchReaders.enter(reply.raw, overtimeAtMs);
  const queries = new LokiQueries(context, scope, left, startMs);
  const body = await answer({ given, queries, name, isCategorized, isDrilldown });
  const text = typeof body === 'string' ? `${body}\n` : jsonOf(body);
  return reply.type(JSON_TYPE).header('cache-control', 'no-store').send(Buffer.from(text));
}

async function push(
  request: FastifyRequest,
  reply: FastifyReply,
  context: ApiContext,
): Promise<FastifyReply> {
  const { headers } = request;
  const isJson = essence(headers['content-type'] ?? '') === JSON_TYPE;
  // Protobuf is always in Snappy, whether the sender says so or not.
  if (!isJson && headers['content-encoding']?.toLowerCase() === 'snappy') delete headers['content-encoding'];
  // Loads the protobuf library with the first request that needs it.
  const readPush = isJson ? readJsonPush : (await import('./push-protobuf.ts')).readProtobufPush;
  const bodyBytes = otlpBodyBytes(context.limits);
  return ingest(request, reply, context, {
    format: 'loki',
    bodyBytes,
    producer: null,
    topic: tenantOf(request),
    partition: 0,
    *read(body, router) {
      const writer = new PushWriter(router.main.recordBytes, router.main.sink, repeatsIn(router));
      yield* readPush(body, writer, bodyBytes);
      return writer.truncated;
    },
    answer: () => NO_CONTENT,
  });
}
