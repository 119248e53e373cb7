// Live tail, a WebSocket: the newest entries, and then each new one in stored order. `ws` is loaded with this file, on first use.
import type { FastifyReply, FastifyRequest } from 'fastify';
import { type WebSocket, WebSocketServer } from 'ws';
import { LoggerError } from '../../../common/errors.ts';
import type { Hit, Positions } from '../../../pod-logs/search/index.ts';
import type { ApiContext } from '../context.ts';
import { loggerErrorOf } from '../problems.ts';
import { committedIn } from '../search/extents.ts';
import { mustAwaitReviews, nowOf } from '../search/positions.ts';
import { pauseFor, type Scope, scopeNow, scopeOfTenant, stateOf } from '../search/scope.ts';
import { Parameters } from './parameters.ts';
import { type Entries, LokiQueries, periodOf, streamsJsonOf } from './queries.ts';
import { awaitReviews } from './reviews.ts';

const DEFAULT_LIMIT = 100;
/** There may be four times as many tails as searches, and all their clients may stall. */
const NEWEST_CHARS_MAX = 1024 * 1024;
/** RFC 6455, 7.4.1 and 5.5. */
const POLICY_VIOLATION = 1008;
const REASON_BYTES_MAX = 123;
/** A client has nothing to say. */
const MESSAGE_MAX_BYTES = 1024;
const UNSENT_PONGS_MAX_BYTES = 64 * 1024;

function accept({ raw }: FastifyRequest, head: Buffer): Promise<WebSocket> {
  return new Promise((resolve, reject) => {
    const refuse = ({ message }: Error): void => reject(new LoggerError('invalid-request', message));
    if (!raw.socket.readable || !raw.socket.writable) return refuse(new Error('the connection has ended'));
    new WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: MESSAGE_MAX_BYTES,
      autoPong: false,
    })
      .on('wsClientError', refuse)
      .handleUpgrade(raw, raw.socket, head, resolve);
  });
}

/** Everything that can be refused is refused before the handshake, with a status. */
export async function tail(
  request: FastifyRequest,
  reply: FastifyReply,
  head: Buffer,
  context: ApiContext,
): Promise<void> {
  const given = await Parameters.of(request, reply);
  const log = given.log(given.text('query') ?? '');
  const logqlRequest = {
    kind: 'entries',
    log,
    startNs: given.span().startNs,
    endNs: null,
    isCategorized: false,
  } as const;
  const undecided = await awaitReviews(request, context);
  const scope = await scopeOfTenant(request, context.service);
  const left = await context.searchFollowers.enter(reply.raw);
  const startMs = performance.now();
  const queries = new LokiQueries(context, scope, left, startMs);
  // Its caller may have asked for the default topic alone. If a review allows another one, the tail catches up on it.
  if (undecided === null) queries.requireAllTopics();
  const positions = nowOf(committedIn(scope));
  const limit = given.count('limit', DEFAULT_LIMIT);
  const newest = await context.lokiQueries.during(
    reply.raw,
    () => queries.entries({ ...logqlRequest, limit }, true, positions, NEWEST_CHARS_MAX),
    startMs + context.bounds.searchMs,
  );
  const ws = await accept(request, head);
  // `ws` has sent the answer. This tells the metrics, which count the request when the tail ends.
  reply.hijack().raw.writeHead(101);
  void new Tail(ws, left, context).run(
    newest.reverse(),
    { ...logqlRequest, limit: null },
    (former) => scopeNow(former, request, context.service),
    { scope, positions },
  );
}

/** Where a tail begins. */
interface Place {
  readonly scope: Scope;
  readonly positions: Positions;
}

class Tail {
  readonly #ws: WebSocket;
  readonly #left: AbortSignal;
  readonly #context: ApiContext;

  constructor(ws: WebSocket, left: AbortSignal, context: ApiContext) {
    this.#ws = ws;
    this.#left = left;
    this.#context = context;
  }

  /** Does not reject. `newest` is emptied. */
  async run(
    newest: Hit[],
    logqlRequest: Entries,
    presentScope: (former: Scope) => Scope,
    from: Place,
  ): Promise<void> {
    const [ws, left, { bounds }] = [this.#ws, this.#left, this.#context];
    ws.on('error', () => ws.terminate());
    ws.on('ping', (data) => ws.bufferedAmount < UNSENT_PONGS_MAX_BYTES && ws.pong(data));
    const end = (): void =>
      this.#end(left.reason instanceof LoggerError ? left.reason : new LoggerError('shutting-down'));
    left.addEventListener('abort', end);
    const beat = setInterval(() => ws.ping(), bounds.heartbeatMs);
    try {
      await this.#send(newest.splice(0));
      let { scope, positions } = from;
      for (let searched = ''; !left.aborted; await pauseFor(scope, bounds.searchPauseMs)) {
        scope = presentScope(scope);
        // A tail has no place for a notice. It catches up on an undecided topic, but never gets these lines.
        if (scope.gap?.code === 'too-many-topics') throw scope.gap;
        const state = stateOf(scope);
        if (state === searched || mustAwaitReviews(scope, positions)) continue;
        searched = state;
        const queries = new LokiQueries(this.#context, scope, left);
        using run = await queries.begin(logqlRequest, periodOf(logqlRequest), false, positions);
        while (!run.isDone) await this.#send(await queries.slice(run));
        positions = run.positions;
      }
      end();
    } catch (error) {
      const failure = loggerErrorOf(error);
      if (failure.code === 'internal') this.#context.log.error({ err: error }, 'a live tail failed');
      this.#end(failure);
    } finally {
      clearInterval(beat);
    }
  }

  /** No faster than the client reads. One that reads nothing is dropped. */
  async #send(hits: readonly Hit[]): Promise<void> {
    if (hits.length === 0) return;
    const stalled = setTimeout(() => this.#ws.terminate(), this.#context.bounds.stallTimeoutMs);
    await new Promise((resolve) => this.#ws.send(`{"streams":${streamsJsonOf(hits)}}`, resolve));
    clearTimeout(stalled);
  }

  /** Grafana reconnects only if the connection breaks without a closing handshake, so that is how passing failures end. */
  #end({ kind, code, message }: LoggerError): void {
    if (kind.status >= 500) this.#ws.terminate();
    else
      this.#ws.close(
        POLICY_VIOLATION,
        `${code}: ${message}`.replace(/[^ -~]/g, '?').slice(0, REASON_BYTES_MAX),
      );
  }
}
