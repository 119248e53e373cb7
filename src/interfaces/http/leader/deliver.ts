// Brings a request to the leader, which may be this logger. While leadership changes, it tries again for a few seconds, but only if nothing
// was stored or the log recognizes a repeat.
import { setTimeout as delay } from 'node:timers/promises';
import { type LeaderAddress, PROBLEM } from '../../../common/contract/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import type { LoggerService } from '../../../storage/operations/index.ts';
import type { ApiContext } from '../context.ts';
import type { Answer } from '../problems.ts';
import { FORWARDED, type Forwarded, type LeaderAnswer } from './forwarder.ts';
import { isLeaderKnown } from './redirect.ts';

export interface Delivery {
  readonly request: Forwarded;
  /** It has producer header fields. */
  readonly isIdempotent: boolean;
  /** Aborts when the client has left. */
  readonly left: AbortSignal;
  /** Stores the body while this logger leads. Without it, the logger forwards the request to itself. */
  readonly storeHere?: () => Promise<Answer>;
}

/** The pause grows, because thousands of requests may wait during an election. */
const PAUSE_FIRST_MS = 50;
const PAUSE_MAX_MS = 800;
/** Refusals that the next leader would not repeat. */
const LEADER_CHANGES: readonly unknown[] = ['no-leader', 'not-leader', 'shutting-down'];

/** Resolves with the answer of the leader. One of another logger may be an error. */
export async function deliver(delivery: Delivery, context: ApiContext): Promise<LeaderAnswer> {
  const { service, bounds } = context;
  let deadlineMs = performance.now() + bounds.leaderWaitMs;
  // The follower that has passed a request on does the waiting.
  const mayRepeat = delivery.request.headers[FORWARDED] === undefined;
  let unknown: LoggerError | null = null;
  for (let pauseMs = PAUSE_FIRST_MS; ;) {
    const leaderId = delivery.request.isAppend ? undefined : leaderOf(service)?.id;
    const triedEpoch = leaderEpochOf(service);
    try {
      const answer = await attempt(delivery, context);
      if (answer.status >= 429 && unknown !== null) throw unknown;
      return answer;
    } catch (error) {
      if (!(error instanceof LoggerError)) throw error;
      if (error.code === 'outcome-unknown') unknown = error;
      const isSafe = LEADER_CHANGES.includes(error.code) || (error === unknown && delivery.isIdempotent);
      // A later refusal does not undo an attempt that may have been stored.
      if (!isSafe) throw error.kind.retryAfterMs === null ? error : (unknown ?? error);
      // A long poll may be older than the deadline when its leader hands over.
      if (leaderId !== undefined && leaderOf(service)?.id !== leaderId)
        deadlineMs = performance.now() + bounds.leaderWaitMs;
      if (!mayRepeat || performance.now() > deadlineMs) throw unknown ?? error;
      if (await pause(pauseMs, triedEpoch, service)) pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS);
      if (delivery.left.aborted) throw unknown ?? error;
    }
  }
}

const leaderEpochOf = (service: LoggerService): number =>
  isLeaderKnown(service) ? service.cluster.epoch : -1;

/** Ends early, with false, if another leadership than `triedEpoch` begins. */
async function pause(ms: number, triedEpoch: number, service: LoggerService): Promise<boolean> {
  const over = new AbortController();
  const elapsed = delay(ms).then(() => over.abort());
  await service.cluster.leaderAbove(triedEpoch, over.signal);
  if (leaderEpochOf(service) > triedEpoch) return false;
  // That wait also ends at once if too many requests wait.
  await elapsed;
  return true;
}

async function attempt(delivery: Delivery, context: ApiContext): Promise<LeaderAnswer> {
  const state = context.service.cluster.leadership();
  if (state.leading && delivery.storeHere) return delivery.storeHere();
  const leader = leaderOf(context.service);
  if (leader === null) throw new LoggerError('no-leader');
  if (delivery.request.headers[FORWARDED] !== undefined) throw new LoggerError('not-leader');
  const answer = await forward(leader, delivery, context);
  const code = codeOf(answer);
  if (code === 'outcome-unknown') throw new LoggerError(code);
  if (LEADER_CHANGES.includes(code))
    throw new LoggerError('no-leader', `${leader.id} is no longer the leader`);
  return answer;
}

/** The error code of a response, if it has one. */
function codeOf({ status, headers, body }: Answer): unknown {
  if (status === 307) return 'not-leader';
  // Errors for shippers have the header field, because their body may be in another format.
  if (headers['dlog-error'] !== undefined || headers['content-type'] !== PROBLEM)
    return headers['dlog-error'];
  try {
    return JSON.parse(String(body)).code;
  } catch {
    // The response to a HEAD request has no body.
    return undefined;
  }
}

async function forward(
  leader: LeaderAddress,
  { request, left }: Delivery,
  context: ApiContext,
): Promise<LeaderAnswer> {
  const { service, forwarder, bounds } = context;
  const ended = new AbortController();
  let sinceMs = performance.now();
  // A frozen leader never answers. One that has handed over still does, within a check.
  let wasReplaced = false;
  let mayTakeLong = false;
  const onSent = (): void => {
    mayTakeLong = !request.isAppend;
  };
  const timer = setInterval(() => {
    const current = leaderOf(service);
    if (mayTakeLong && current?.id === leader.id) sinceMs = performance.now();
    if (wasReplaced || performance.now() - sinceMs > bounds.requestTimeoutMs) ended.abort();
    wasReplaced = current !== null && current.id !== leader.id;
  }, bounds.leaderCheckMs);
  try {
    return await forwarder.send(leader, request, AbortSignal.any([left, ended.signal]), onSent);
  } finally {
    clearInterval(timer);
  }
}

function leaderOf(service: LoggerService): LeaderAddress | null {
  const state = service.cluster.leadership();
  return state.leading ? service.cluster.status().leader : state.leader;
}
