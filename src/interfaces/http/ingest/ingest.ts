// What the routes for shippers share, step by step: admission, body, the way to the leader, batches, commit.
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { ProducerStamp } from '../../../common/batch/index.ts';
import type { AppendResult } from '../../../common/contract/index.ts';
import { CURABLE_STATUSES, LoggerError } from '../../../common/errors.ts';
import { freeWithRest } from '../../../common/lib/buffers.ts';
import type { Steps } from '../../../common/lib/turns.ts';
import type { AppendTicket, LoggerService, ServedTopic } from '../../../storage/operations/index.ts';
import { otlpBodyBytes } from '../bounds.ts';
import { placeInLine } from '../connections/line.ts';
import type { ApiContext, IngestFormat } from '../context.ts';
import { deliver } from '../leader/deliver.ts';
import { clientAddressOf, UNKNOWN_ADDRESS } from '../leader/forwarder.ts';
import { redirectTarget } from '../leader/redirect.ts';
import { type Answer, logFailure, loggerErrorOf, problemAnswer, sendEarly } from '../problems.ts';
import { callerOf } from '../request/access.ts';
import { codingOf, receiveBody, refuseDeclaredSize } from '../request/body.ts';
import { partitionIn, topicToWrite } from '../request/topics.ts';
import { encode } from './batches.ts';
import { Destinations, type Route, type RoutedBatch, type Router, topicFinder } from './destinations.ts';
import type { Attempt } from './repeats/attempt.ts';
import { store } from './store.ts';

/** OpenTelemetry's exporters, which back off for about a second or more before a retry. */
const OPENTELEMETRY_AGENT = /\b(?:otel|opentelemetry)/i;

export interface Ingest {
  readonly format: IngestFormat;
  /** The largest body, as received and as decoded. */
  readonly bodyBytes: number;
  readonly producer: ProducerStamp | null;
  /** Undefined for the default topic. */
  readonly topic: string | undefined;
  /** The records of each namespace go to its own topic below `topic`. */
  readonly isByNamespace?: boolean;
  readonly partition: number;
  /** Names a collector, whose repeated requests and lines are stored once. */
  readonly sender?: string | undefined;
  /** Adds the records of the body to their destinations, and returns how many were too large. */
  readonly read: (body: Buffer, router: Router) => Steps<number>;
  readonly answer: (stored: AppendResult, oversized: number, recordBytes: number) => Answer;
}

/** Loki's answer to a sender. */
export const NO_CONTENT: Answer = { status: 204, headers: {}, body: Buffer.alloc(0) };

export async function ingest(
  request: FastifyRequest,
  reply: FastifyReply,
  context: ApiContext,
  job: Ingest,
): Promise<FastifyReply> {
  const { raw, headers, url, sample } = request;
  const limit = { bytes: job.bodyBytes, code: 'body-too-large' } as const;
  codingOf(headers);
  refuseDeclaredSize(raw, limit);
  const address = clientAddressOf(raw);
  const client = address === UNKNOWN_ADDRESS ? null : `${address} ${callerOf(raw.headers)}`;
  const pausesBeforeRetry = OPENTELEMETRY_AGENT.test(headers['user-agent'] ?? '');
  const ticket = context.service.admission.begin();
  const place = placeInLine(raw.socket);
  const leaving = new AbortController();
  const onClose = (): void => leaving.abort();
  reply.raw.once('close', onClose);
  try {
    const body = await receiveBody(raw, reply.raw, limit, ticket);
    sample.bytes = body.length;
    // The place is kept until the answer, because the request may have to be repeated at the next leader.
    if (place.before !== null) await place.before;
    const left = leaving.signal;
    const storeHere = async (): Promise<Answer> => {
      const { answer, count } = await storeOnce(
        body,
        job,
        { ticket, left, client, pausesBeforeRetry },
        context,
      );
      Object.assign(sample, { code: 'ok', records: count });
      return answer;
    };
    const isIdempotent = job.producer !== null;
    const forwarded = { method: 'POST', url, headers, body, address, isAppend: true };
    const answer = await deliver({ request: forwarded, isIdempotent, left, storeHere }, context);
    if (sample.code !== 'ok') sample.code = 'forwarded';
    // After an error, a socket may still be sending it.
    if (answer.status < 300) freeWithRest(body);
    return reply.code(answer.status).headers(answer.headers).send(answer.body);
  } finally {
    reply.raw.off('close', onClose);
    place.leave();
    ticket.leave();
  }
}

interface Admitted {
  readonly ticket: AppendTicket;
  readonly left: AbortSignal;
  /** The client's address, and the name of its token. Null if the address is unknown. */
  readonly client: string | null;
  readonly pausesBeforeRetry: boolean;
}

interface Outcome {
  readonly answer: Answer;
  readonly count: number;
}

async function storeOnce(
  body: Buffer,
  job: Ingest,
  admitted: Admitted,
  context: ApiContext,
): Promise<Outcome> {
  const { service, senders, limits } = context;
  const main = await topicToWrite(job.topic, service);
  const run = (attempt?: Attempt): Promise<Outcome> =>
    storeBody(body, job, { main, attempt }, admitted, context);
  const { format } = job;
  // Plain lines have no times, so a retry looks like new lines.
  if (format === 'lines') return run();
  const { epoch } = service.cluster;
  // With the topic in the name, nobody can affect the lines of a topic that they may not write to.
  const name = [main.topicId, job.isByNamespace, job.partition, job.sender].join(' ');
  if (!job.sender) {
    // A push names its source in its labels. In OTLP, the replicas of a program may all have the same resource.
    const { client, pausesBeforeRetry } = admitted;
    if (format === 'otlp' && client === null) return run();
    const unnamed =
      format === 'loki'
        ? { format, name }
        : { format, name: format, context: `${name} ${client}`, pausesBeforeRetry };
    return senders.onceUnnamed(unnamed, body, epoch, run);
  }
  const outcome = await senders.once(name, body, epoch, run);
  return outcome ?? { answer: job.answer({ offset: 0, count: 0, epoch }, 0, limits.recordBytes), count: 0 };
}

async function storeBody(
  body: Buffer,
  { format, producer, isByNamespace, partition, read, answer }: Ingest,
  { main, attempt }: { readonly main: ServedTopic; readonly attempt: Attempt | undefined },
  { ticket, left }: Admitted,
  { service, limits, searches, onOversized }: ApiContext,
): Promise<Outcome> {
  const log = await partitionIn(main, partition, service);
  const topicOf = topicFinder(service.topics, main, (of) => read(body, { main: destinations.main, of }));
  const route: Route = {
    existing: (namespace) => service.topics.routeIfExists(main, namespace)?.partitions[partition],
    create: async (namespace) => partitionIn(await topicOf(namespace), partition, service),
  };
  const { pendingBytes = limits.bodyBytes } = limits;
  const destinations = new Destinations(log, {
    producer,
    attempt,
    bodyBytes: body.length,
    recordBytes: limits.recordBytes,
    route: isByNamespace ? route : null,
  });
  const { result: oversized, stored } = await encode(read(body, destinations), destinations, {
    isMergedSoon: destinations.main.takesLines,
    onSize(sizeBytes) {
      if (left.aborted) throw new LoggerError('invalid-request', 'the connection ended before the answer');
      // A body within the limit always fits an empty queue.
      ticket.resize(Math.min(body.length + sizeBytes, pendingBytes));
    },
  });
  // This logger may lead again. It would then find these lines neither in its memory nor among the earlier leaders'.
  if (attempt && attempt.parts.epoch !== service.cluster.epoch) throw new LoggerError('not-leader');
  const append = async (batches: readonly RoutedBatch[]): Promise<AppendResult> =>
    batches.length === 0
      ? { offset: log.offsets.commit, count: 0, epoch: service.cluster.epoch }
      : store(batches, service.topics).catch(isByNamespace ? throwRetryable : null);
  const result = await (attempt ? attempt.propose(stored, log, append) : append(stored));
  for (const topicId of new Set(stored.map((batch) => batch.log.topicId))) searches.indexTopic(topicId);
  if (oversized > 0) onOversized(format, oversized);
  return { answer: answer(result, oversized, destinations.main.recordBytes), count: result.count };
}

/** An empty topic of a namespace may be deleted at any time. A repeat of the request creates it again. */
function throwRetryable(cause: unknown): never {
  const isDeleted = cause instanceof LoggerError && cause.code === 'unknown-topic';
  throw isDeleted ? new LoggerError('not-ready', cause.message, { cause }) : cause;
}

/** Answers a request that failed, never with a redirect. `shape` may replace the problem document. */
export function answerShipper(
  error: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
  { service, log, bounds, limits }: ApiContext,
  shape: (problem: Answer, failure: LoggerError) => Answer = (problem) => problem,
): void {
  const { method, url } = request;
  const failure = shipperErrorOf(error, service);
  if (failure.code === 'internal') logFailure(log, error, method, url);
  const problem = problemAnswer(failure, method);
  // Most shippers drop their records after a refusal, but repeat them after 503.
  const wantsRetry =
    request.headers['dlog-retry-refusals'] === 'true' && CURABLE_STATUSES.includes(problem.status);
  // A follower reads the code here, whatever form the body has.
  const headers = { ...problem.headers, 'dlog-error': failure.code };
  const answer = shape({ ...problem, status: wantsRetry ? 503 : problem.status, headers }, failure);
  request.sample.code = failure.code;
  sendEarly(reply, answer, { lingerMs: bounds.lingerMs, lingerBytes: otlpBodyBytes(limits) });
}

function shipperErrorOf(error: unknown, service: LoggerService): LoggerError {
  if (redirectTarget(error, service) !== null) return new LoggerError('not-leader');
  const failure = loggerErrorOf(error);
  // It ends with the upgrade, but shippers drop their records after a 409.
  return failure.code === 'topics-unsupported' ? new LoggerError('not-ready', failure.message) : failure;
}
