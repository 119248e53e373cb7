// `forward=true`: a follower gets the answer from the leader itself, for a client that cannot follow a redirect, such as a page in a browser.
import type { FastifyReply, FastifyRequest } from 'fastify';
import { LoggerError } from '../../errors.ts';
import type { ApiContext } from '../context.ts';
import { parameter } from '../openapi.ts';
import { choiceOf } from '../request/parameters.ts';
import { FORWARDED } from './forwarder.ts';

const TIMEOUT_MS = 10_000;

export const FORWARD_PARAMETER = parameter(
  'query',
  'forward',
  "A follower forwards the request and returns the leader's response, instead of a redirect",
  { type: 'boolean', default: false },
);

/** Returns whether it has answered. The leader checks the token again, and shows what that token may see. */
export async function forwardIfAsked(
  request: FastifyRequest,
  reply: FastifyReply,
  { service, forwarder }: ApiContext,
): Promise<boolean> {
  const { forward = 'false' } = request.query as { readonly forward?: string };
  const state = service.cluster.leadership();
  if (choiceOf('forward', String(forward), ['true', 'false']) === 'false' || state.leading) return false;
  if (state.leader === null || FORWARDED in request.headers) throw new LoggerError('no-leader');
  const { status, headers, body } = await forwarder.get(
    state.leader,
    request,
    AbortSignal.timeout(TIMEOUT_MS),
  );
  void reply.code(status).headers(headers).send(body);
  return true;
}
