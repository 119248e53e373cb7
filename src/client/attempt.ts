// Makes one attempt of a call at one address and returns its value or a `Failure`. If the request was never sent, a write is refused;
// if it may have been sent, the outcome is unknown until a logger reports one. A response without a logger's problem document comes
// from something else, such as a proxy: after its 5xx the outcome of a write is unknown too.

import { ERRORS, type ErrorCode, messageOf, type Outcome } from '../common/errors.ts';
import { membersIn } from '../common/lib/shapes.ts';
import { AnswerError, objectOf, type ShapeOf } from './answers.ts';
import { ConnectError } from './connect.ts';
import { ClientError, type RetryReason } from './errors.ts';
import { type Http, type HttpRequest, type HttpResponse, headerOf, readBody, TimeoutError } from './http.ts';

const MAX_PROBLEM_BYTES = 64 * 1024;

/** An attempt that did not succeed. */
export type Failure = FailureKind & {
  /** The request was sent more than once. The response belongs to the last copy and says nothing about the earlier ones. */
  readonly resent?: boolean;
};

type FailureKind =
  | { readonly kind: 'redirect'; readonly to: string }
  | {
      readonly kind: 'retry';
      readonly reason: RetryReason;
      readonly detail: string;
      readonly outcome: Outcome;
      /** The wait that the server asked for; null if it gave none. */
      readonly retryAfterMs: number | null;
      /** The logger leads but accepts no more requests for now. */
      readonly busy: boolean;
    }
  | { readonly kind: 'final'; readonly error: ClientError };

/** True if the failed attempt may still have stored, or may yet store, what it sent. */
export const leavesOpen = (failure: Failure): boolean =>
  failure.resent === true || (failure.kind === 'retry' && failure.outcome === 'unknown');

export interface Call<T> extends HttpRequest {
  /** Deadline of one attempt. */
  readonly timeoutMs: number;
  /** Reads a 2xx response. Throws if the content is invalid. */
  readonly consume: (response: HttpResponse) => Promise<T>;
}

/** A GET whose response is a JSON object with at least the members of `shape`. */
export const jsonCall = <T>(
  path: string,
  timeoutMs: number,
  shape: ShapeOf<T>,
  maxBytes?: number,
): Call<T> => ({
  method: 'GET',
  path,
  timeoutMs,
  consume: (response) => objectOf(response, shape, maxBytes),
});

export type Attempted<T> = { readonly kind: 'done'; readonly value: T } | Failure;

/** The result of an attempt and the address that it was made at. */
export type Tried<T> = Attempted<T> & { readonly url: string };

/** Abort reason for an attempt that is given up because another logger has become the leader. */
export class Superseded extends Error {
  override readonly name = 'Superseded';
}

/** Rejects only if `signal` aborts, with its reason, unless that is Superseded. */
export async function attempt<T>(
  http: Http,
  base: string,
  call: Call<T>,
  signal: AbortSignal,
): Promise<Attempted<T>> {
  try {
    return await http.request(
      base,
      { ...call, toLogger: true },
      { timeoutMs: call.timeoutMs, signal },
      async (response) =>
        response.status >= 200 && response.status < 300
          ? { kind: 'done', value: await call.consume(response) }
          : { ...(await failureOf(response, base, call.path)), resent: response.resent },
    );
  } catch (error) {
    if (signal.aborted && !(signal.reason instanceof Superseded)) throw error;
    return brokenOff(error);
  }
}

/** The result of an attempt that the caller aborted. The request may have been sent, so its outcome is unknown. */
export const GIVEN_UP = {
  kind: 'retry',
  reason: 'superseded',
  detail: 'given up',
  outcome: 'unknown',
  retryAfterMs: null,
  busy: false,
} as const satisfies Failure;

/** Classifies an error that ended a request. */
function brokenOff(error: unknown): Failure {
  const detail = messageOf(error);
  const rest = { kind: 'retry', detail, retryAfterMs: null, busy: false } as const;
  if (error instanceof ConnectError) return { ...rest, reason: 'connect-failed', outcome: 'refused' };
  if (error instanceof Superseded) return { ...rest, reason: 'superseded', outcome: 'unknown' };
  if (error instanceof TimeoutError) return { ...rest, reason: 'timeout', outcome: 'unknown' };
  if (error instanceof AnswerError) return { ...rest, reason: 'bad-answer', outcome: 'unknown' };
  return { ...rest, reason: 'connection-lost', outcome: 'unknown' };
}

/** Sent by a leader that accepts no more requests for now. */
const BUSY: readonly string[] = ['too-many-requests', 'overloaded', 'disk-full'];

/** Reads a response of `base` whose status is not 2xx. The requested `path` locates the base URL in a redirect. */
async function failureOf(response: HttpResponse, base: string, path: string): Promise<Failure> {
  if (response.status === 307 || response.status === 308) return redirectOf(response, base, path);
  const problem = problemIn(response, await readBody(response, MAX_PROBLEM_BYTES));
  return problem === null ? strangerFailure(response, base) : loggerFailure(problem, response);
}

function redirectOf(response: HttpResponse, from: string, path: string): Failure {
  const location = headerOf(response, 'location') ?? '';
  // A valid redirect leads to the same path on another logger. What precedes the path is that logger's base URL.
  const base = location.endsWith(path) ? location.slice(0, -path.length) : '';
  const protocol = URL.canParse(base) ? new URL(base).protocol : '';
  // Following it would send the token and the records unencrypted.
  if (protocol === 'http:' && from.startsWith('https:'))
    return retry('bad-answer', `${from} redirects to ${base}, which is not https://`, 'refused', response);
  if (protocol === 'http:' || protocol === 'https:') return { kind: 'redirect', to: base };
  return retry(
    'bad-answer',
    `the server redirects to an invalid address, ${JSON.stringify(location)}`,
    'refused',
    response,
  );
}

interface KnownProblem {
  readonly code: ErrorCode;
  readonly detail: string;
  readonly members: Readonly<Record<string, unknown>>;
}

function problemIn(response: HttpResponse, body: Buffer): KnownProblem | null {
  if (!headerOf(response, 'content-type')?.startsWith('application/problem+json')) return null;
  // A truncated document has no code, so its response is judged by its status alone.
  const members = membersIn(body.toString('utf8'));
  const { code, detail } = members;
  if (typeof code !== 'string' || !Object.hasOwn(ERRORS, code)) return null;
  const known = code as ErrorCode;
  return {
    code: known,
    detail: typeof detail === 'string' ? detail : ERRORS[known].title,
    members,
  };
}

function loggerFailure({ code, detail, members }: KnownProblem, response: HttpResponse): Failure {
  const { retryAfterMs: wait, outcome } = ERRORS[code];
  if (wait === null)
    return { kind: 'final', error: new ClientError(code, detail, { outcome, extra: members }) };
  const { retryAfterMs } = members;
  return {
    ...retry(code, detail, outcome, response),
    ...(typeof retryAfterMs === 'number' && retryAfterMs >= 0 && { retryAfterMs }),
    busy: BUSY.includes(code),
  };
}

function strangerFailure(response: HttpResponse, base: string): Failure {
  const { status } = response;
  const detail = `HTTP status ${status} without a problem document`;
  if (status === 429) return { ...retry('bad-answer', detail, 'refused', response), busy: true };
  if (status >= 500 || status === 408 || status < 400)
    return retry('bad-answer', detail, 'unknown', response);
  const text = `HTTP status ${status} from ${base}, which is not a logger`;
  return { kind: 'final', error: new ClientError('bad-answer', text, { outcome: 'refused' }) };
}

function retry(reason: RetryReason, detail: string, outcome: Outcome, response: HttpResponse) {
  const seconds = headerOf(response, 'retry-after') ?? '';
  const retryAfterMs = /^\d{1,6}$/.test(seconds) ? Number(seconds) * 1000 : null;
  return { kind: 'retry', reason, detail, outcome, retryAfterMs, busy: false } as const;
}
