// Refuses small appends before they are routed while the pending-append limit is reached, because every refusal takes CPU from appends
// that could succeed. The answer is the same as after routing, at half the cost.
//
// The answer is also delayed a little. A client that retries at once would otherwise be back in the same turn of the event loop. That
// turn would never end, and accepted appends would wait for it.
//
// Large bodies and those that wait for `100 Continue` are routed, where they can be answered before they arrive.
import type { IncomingMessage, RequestListener, Server } from 'node:http';
import { LoggerError } from '../../../common/errors.ts';
import type { AppendRefusal, LoggerService } from '../../../storage/operations/index.ts';
import type { Bounds } from '../bounds.ts';
import { type ApiContext, type ApiMetrics, appendRouteOf, countWhenClosed } from '../context.ts';
import { type Answer, problemAnswer } from '../problems.ts';
import { paced } from './pacing.ts';

const SMALL_BODY_BYTES = 64 * 1024;

const REFUSALS: Readonly<Record<AppendRefusal, Answer>> = {
  'too-many-requests': refusal('too-many-requests', 'too many appends are pending; retry later'),
  overloaded: refusal('overloaded', 'the pending appends have reached their size limit; retry later'),
};

function refusal(code: AppendRefusal, detail: string): Answer {
  const answer = problemAnswer(new LoggerError(code, detail), 'POST');
  return { ...answer, headers: { ...answer.headers, 'content-length': String(answer.body.length) } };
}

/** Must be called while Fastify is the only listener to the server's requests. */
export function refuseEarly(
  server: Server,
  { service, connections, bounds }: Pick<ApiContext, 'service' | 'connections' | 'bounds'>,
  metrics: ApiMetrics,
): void {
  const [route] = server.listeners('request') as RequestListener[];
  if (route === undefined) throw new Error('the server has no listener for requests');
  server.removeListener('request', route);
  const delayed = new DelayedAnswers(bounds);
  const routeOrRefuse: RequestListener = (request, response) => {
    const code = refusalOf(request, service);
    if (code === null) return route(request, response);
    const sample = countWhenClosed(response, appendRouteOf(request.url), 'POST', metrics);
    const answer = (): void => {
      sample.code = code;
      const { status, headers, body } = REFUSALS[code];
      const isLast = connections.isLast({ request, response });
      response.writeHead(status, isLast ? { ...headers, connection: 'close' } : headers).end(body);
    };
    request.resume().once('end', () => delayed.add(answer));
  };
  server.on('request', paced(routeOrRefuse, bounds));
}

/** Null for requests that must be routed. Other loggers than the leader redirect. */
function refusalOf(request: IncomingMessage, service: LoggerService): AppendRefusal | null {
  const { method, url, headers } = request;
  if (method !== 'POST' || !appendRouteOf(url) || headers.expect !== undefined) return null;
  const sizeBytes = Number(headers['content-length'] ?? Number.NaN);
  if (!(sizeBytes <= SMALL_BODY_BYTES) || !service.cluster.leadership().leading) return null;
  return service.admission.refusal(sizeBytes);
}

interface Delayed {
  readonly dueMs: number;
  readonly run: () => void;
}

/** Delays answers, all by the same time, with a single timer. */
export class DelayedAnswers {
  readonly #delayMs: number;
  readonly #max: number;
  /** The oldest first. The timer runs while there are any. */
  readonly #waiting: Delayed[] = [];

  constructor({ refusalDelayMs, maxDelayedRefusals }: Pick<Bounds, 'refusalDelayMs' | 'maxDelayedRefusals'>) {
    this.#delayMs = refusalDelayMs;
    this.#max = maxDelayedRefusals;
  }

  /** Calls `run` after the delay, in the order of adding; at once if too many answers wait already. */
  add(run: () => void): void {
    if (this.#waiting.length >= this.#max) {
      run();
      return;
    }
    if (this.#waiting.length === 0) this.#wait(this.#delayMs);
    this.#waiting.push({ dueMs: performance.now() + this.#delayMs, run });
  }

  #wait(ms: number): void {
    setTimeout(() => this.#release(), ms);
  }

  #release(): void {
    const nowMs = performance.now();
    const later = this.#waiting.findIndex(({ dueMs }) => dueMs > nowMs);
    const due = this.#waiting.splice(0, later < 0 ? this.#waiting.length : later);
    const [next] = this.#waiting;
    if (next) this.#wait(next.dueMs - nowMs);
    for (const { run } of due) run();
  }
}
