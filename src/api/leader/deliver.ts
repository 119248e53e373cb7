// Brings a body to the leader, which may be this logger. While leadership changes, it tries again for a few seconds, but only if nothing
// was stored or the log recognizes a repeat.
import { setTimeout as delay } from 'node:timers/promises';
import type { LeaderAddress } from '../../contract/index.ts';
import { LoggerError } from '../../errors.ts';
import type { LoggerService } from '../../service/index.ts';
import type { ApiContext } from '../context.ts';
import type { Answer } from '../problems.ts';
import { FORWARDED, type Forwarded } from './forwarder.ts';

export interface Delivery {
  readonly request: Forwarded;
  /** It has producer header fields. */
  readonly isIdempotent: boolean;
  /** Aborts when the client has left. */
  readonly left: AbortSignal;
  /** Stores the body while this logger leads. */
  readonly storeHere: () => Promise<Answer>;
}

/** The pause grows, because thousands of requests may wait during an election. */
const PAUSE_FIRST_MS = 50;
const PAUSE_MAX_MS = 800;
/** Refusals that the next leader would not repeat. */
const LEADER_CHANGES: readonly unknown[] = ['no-leader', 'not-leader', 'shutting-down'];

/** Resolves with the answer of the leader. One of another logger may be an error. */
export async function deliver(delivery: Delivery, context: ApiContext): Promise<Answer> {
  const deadlineMs = performance.now() + context.bounds.leaderWaitMs;
  // The follower that has passed a request on does the waiting.
  const mayRepeat = delivery.request.headers[FORWARDED] === undefined;
  let unknown: LoggerError | null = null;
  for (let pauseMs = PAUSE_FIRST_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS)) {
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
      if (!mayRepeat || performance.now() > deadlineMs) throw unknown ?? error;
      await delay(pauseMs);
      if (delivery.left.aborted) throw unknown ?? error;
    }
  }
}

async function attempt(delivery: Delivery, context: ApiContext): Promise<Answer> {
  const state = context.service.cluster.leadership();
  if (state.leading) return delivery.storeHere();
  if (state.leader === null) throw new LoggerError('no-leader');
  if (delivery.request.headers[FORWARDED] !== undefined) throw new LoggerError('not-leader');
  const answer = await forward(state.leader, delivery, context);
  const code = answer.headers['dlog-error'];
  if (code === 'outcome-unknown') throw new LoggerError(code);
  if (LEADER_CHANGES.includes(code))
    throw new LoggerError('no-leader', `${state.leader.id} is no longer the leader`);
  return answer;
}

async function forward(
  leader: LeaderAddress,
  { request, left }: Delivery,
  context: ApiContext,
): Promise<Answer> {
  const { service, forwarder, bounds } = context;
  const ended = new AbortController();
  const startedMs = performance.now();
  // A frozen leader never answers. One that has handed over still does, within a check.
  let wasReplaced = false;
  const timer = setInterval(() => {
    if (wasReplaced || performance.now() - startedMs > bounds.requestTimeoutMs) ended.abort();
    wasReplaced = isReplaced(leader, service);
  }, bounds.leaderCheckMs);
  try {
    return await forwarder.send(leader, request, AbortSignal.any([left, ended.signal]));
  } finally {
    clearInterval(timer);
  }
}

function isReplaced({ id }: LeaderAddress, service: LoggerService): boolean {
  const state = service.cluster.leadership();
  return state.leading || (state.leader !== null && state.leader.id !== id);
}
