// Without a tenant, the access reviews decide which topics a query covers (default-scope.ts). A metric query or tail cannot say that it
// lacks some, so it waits longer for these reviews than other requests do.
import { setTimeout as sleep } from 'node:timers/promises';
import type { FastifyRequest } from 'fastify';
import { LoggerError } from '../../../common/errors.ts';
import type { ApiContext } from '../context.ts';
import { reviewAgain, targetOf, undecidedOf } from '../request/access.ts';
import { DEADLINES } from '../search/deadlines.ts';

const PAUSE_MS = 250;

/** Resolves with the reason if a request without a tenant is still undecided. It holds no place of a search. Rejects as the guard does. */
export async function awaitReviews(
  request: FastifyRequest,
  { service, bounds }: ApiContext,
): Promise<LoggerError | null> {
  const need = targetOf(request, service);
  if (need.fallback === undefined) return null;
  const endMs = performance.now() + DEADLINES.loki(bounds).reviewsMs;
  while (undecidedOf(request) !== null && performance.now() < endMs && !request.raw.socket.destroyed) {
    await sleep(PAUSE_MS);
    await reviewAgain(request, need);
  }
  const undecided = undecidedOf(request);
  const advice = 'A query that names its topic in X-Scope-OrgID needs an access check for that topic only.';
  return undecided && new LoggerError(undecided.code, `${undecided.message}. ${advice}`);
}
