// `Prefer: leader`: a follower passes a search on to the leader, because a follower that is searched must index new lines itself. If the
// leader does not answer it, for whatever reason, the follower does.
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { hasPreference, type LeaderAddress, PREFER_LEADER } from '../../contract/index.ts';
import type { ApiContext } from '../context.ts';
import { undecidedOf } from '../request/access.ts';
import { wantsEvents } from '../request/parameters.ts';
import { FORWARDED, fieldsOf } from './forwarder.ts';

/** Loki's live tail is a WebSocket. */
const SEARCHES = /^(search|loki(?!Tail))/;
/** The second is a search that has used up its time, so there is none left to repeat it. */
const FINAL_STATUSES: readonly unknown[] = [200, 504];
const HOP_FIELDS = ['connection', 'keep-alive', 'transfer-encoding'];

/** Must be called after `guard`. */
export function passSearchesOn(app: FastifyInstance, context: ApiContext): void {
  const watch = new LeaderWatch(context);
  const room = { left: context.bounds.maxRelayedResponses };
  app.addHook('onRequest', (request, reply, done) => {
    const { headers, method, routeOptions } = request;
    if (!hasPreference(headers.prefer, PREFER_LEADER) || method !== 'GET') return done();
    if (!SEARCHES.test(routeOptions.config.operation?.operationId ?? '')) return done();
    // A live tail makes no follower index. At the leader, it would take one of few places, and break with each failover.
    if (wantsEvents(headers.accept)) return done();
    // The follower may have finished its access reviews, and then covers more topics.
    if (FORWARDED in headers) return done(undecidedOf(request) ?? undefined);
    const state = context.service.cluster.leadership();
    if (state.leading || state.leader === null || watch.isSilent(state.leader)) return done();
    if (room.left === 0) return done();
    const { leader } = state;
    const ended = new AbortController();
    const end = (): void => ended.abort();
    const { socket } = request.raw;
    const stopWatching = watch.until(leader, end);
    // As for any reader, a client that closes its side of the connection has left.
    socket.once('end', end);
    // A response that is piped has as many listeners as Node allows without a warning.
    reply.raw.setMaxListeners(reply.raw.getMaxListeners() + 1).once('close', end);
    void relay(request, reply, room, () => context.forwarder.search(leader, request, ended.signal)).then(
      (hasAnswered) => {
        stopWatching();
        socket.off('end', end);
        reply.raw.off('close', end);
        if (!hasAnswered) done();
      },
    );
  });
}

/** Resolves with false if nothing was sent to the client. Does not reject. `room` counts the responses that may still begin. */
async function relay(
  request: FastifyRequest,
  reply: FastifyReply,
  room: { left: number },
  ask: () => Promise<IncomingMessage>,
): Promise<boolean> {
  let answer: IncomingMessage;
  try {
    answer = await ask();
    // The head of a long search comes early. Until its first bytes, this logger can still take over.
    if (FINAL_STATUSES.includes(answer.statusCode)) await once(answer, 'readable');
  } catch {
    return false;
  }
  if (!FINAL_STATUSES.includes(answer.statusCode) || room.left === 0) {
    answer.destroy();
    return false;
  }
  request.sample.code = 'forwarded';
  const names = Object.keys(answer.headers).filter((name) => !HOP_FIELDS.includes(name));
  const { raw } = reply.hijack();
  raw.writeHead(answer.statusCode as number, fieldsOf(answer.headers, names)).flushHeaders();
  room.left -= 1;
  // A failure breaks the client's connection, as it would at the leader.
  await pipeline(answer, raw).catch(() => {});
  room.left += 1;
  return true;
}

/** A search may be silent for minutes, so only a probe tells a busy leader from one that is frozen or out of reach. */
class LeaderWatch {
  readonly #context: ApiContext;
  #probe: { readonly api: string; readonly isAlive: Promise<boolean> } | null = null;
  #silent = { api: '', untilMs: 0 };

  constructor(context: ApiContext) {
    this.#context = context;
  }

  isSilent({ api }: LeaderAddress): boolean {
    return api === this.#silent.api && performance.now() < this.#silent.untilMs;
  }

  /** Calls `onSilence` if a probe fails before the returned function is called. */
  until(leader: LeaderAddress, onSilence: () => void): () => void {
    const check = async (): Promise<void> => {
      if (!(await this.#isAlive(leader))) onSilence();
    };
    const timer = setInterval(check, this.#context.bounds.leaderProbeMs / 2);
    return () => clearInterval(timer);
  }

  /** All searches share the probe that is in flight. */
  #isAlive(leader: LeaderAddress): Promise<boolean> {
    const { api } = leader;
    if (this.#probe?.api === api) return this.#probe.isAlive;
    const { forwarder, bounds } = this.#context;
    const isAlive = forwarder
      .search(leader, { url: '/livez', headers: {} }, AbortSignal.timeout(bounds.leaderProbeMs))
      .then((answer) => answer.toArray())
      .then(
        () => true,
        () => {
          this.#silent = { api, untilMs: performance.now() + bounds.silentLeaderMs };
          return false;
        },
      )
      .finally(() => {
        if (this.#probe?.isAlive === isAlive) this.#probe = null;
      });
    this.#probe = { api, isAlive };
    return isAlive;
  }
}
