// The Fastify instance: Node's server with its limits, and the hooks of every request. Fastify only routes and runs hooks; request
// bodies, validation and errors are handled here.
import type { Server, ServerOptions } from 'node:http';
import type { Server as SecureServer } from 'node:https';
import type { Socket } from 'node:net';
import { type FastifyInstance, fastify } from 'fastify';
import { jsonOf } from '../../common/contract/index.ts';
import { LoggerError } from '../../common/errors.ts';
import { RateLimitedLog } from '../../common/lib/rate-limited-log.ts';
import type { Bounds } from './bounds.ts';
import type { Connections } from './connections/connections.ts';
import { noticeHttp2 } from './connections/http2.ts';
import { refuseEarly } from './connections/overload.ts';
import { type ApiContext, type ApiMetrics, countWhenClosed } from './context.ts';
import { forwardToLeader, wantsForwarding } from './leader/forward.ts';
import { redirectTarget } from './leader/redirect.ts';
import { answerClientError, answerError, type ProblemParts } from './problems.ts';
import { headProblem } from './request/head.ts';
import { PROBE_ROUTES } from './routes/status.ts';

/** Routes have no schemas for Fastify to compile. Its own compilers would load ajv for nothing. */
const noSchemas = () => () => {
  throw new Error('a route has a schema, but no compiler is installed');
};

/** An instance without routes. Serves plain HTTP if `tls` is null. */
export function createApp(context: ApiContext, metrics: ApiMetrics, tls: ServerTls | null): FastifyInstance {
  const { bounds, connections, limits } = context;
  const parts = { ...context, lingerMs: bounds.lingerMs, lingerBytes: limits.bodyBytes };
  const warnings = new RateLimitedLog(context.log);
  const app = fastify({
    ...serverOptions(tls, bounds, {
      maxHeaderSize: bounds.maxHeaderBytes,
      headersTimeout: bounds.headersTimeoutMs,
      connectionsCheckingInterval: bounds.timeoutCheckMs,
      // `headProblem` checks it, since Node's own answer is not a problem document.
      requireHostHeader: false,
      keepAlive: true,
      keepAliveInitialDelay: bounds.tcpKeepAliveMs,
    }),
    requestTimeout: bounds.requestTimeoutMs,
    keepAliveTimeout: bounds.keepAliveTimeoutMs,
    connectionTimeout: bounds.stallTimeoutMs,
    return503OnClosing: false,
    schemaController: { compilersFactory: { buildValidator: noSchemas, buildSerializer: noSchemas } },
    routerOptions: { maxParamLength: bounds.maxHeaderBytes },
    // Fastify runs no hook for these.
    frameworkErrors: (error, request, reply) => {
      request.sample = countWhenClosed(reply.raw, request.routeOptions.url, request.method, metrics);
      answerError(error, request, reply, parts);
    },
    clientErrorHandler: (error, socket: Socket) => {
      const inHttp2 = noticeHttp2(error, socket, warnings);
      // Node also reports failed TLS handshakes here. Nobody can be answered then.
      if (!connections.speaksHttp(socket)) {
        socket.destroy();
        if (tls !== null) metrics.onTlsFailure();
        return;
      }
      const startedMs = performance.now();
      const status = answerClientError(error, socket, connections, bounds.lingerMs, inHttp2);
      if (status === null) return;
      const seconds = (performance.now() - startedMs) / 1000;
      metrics.onRequest({ route: 'none', method: 'other', status, seconds });
    },
  });
  adjust(app.server);
  if (tls !== null) renewCertificate(app.server, tls);
  refuseEarly(app.server, context, metrics);
  connections.watch(app.server);
  // `receiveBody` reads bodies, after the header fields have been checked. Fastify need not even parse their type.
  for (const method of app.supportedMethods)
    app.addHttpMethod(method, { hasBody: false, overrideExisting: true });
  app.setReplySerializer(jsonOf);
  hooks(app, context, metrics, parts);
  return app;
}

/** Turns off behaviour of Node's server that has no option. */
function adjust(server: Server): void {
  // Node silently drops header fields above a count, possibly Producer-Seq. Their total size is bounded instead.
  server.maxHeadersCount = 0;
  // With these listeners Node neither sends 100 before the header fields are checked nor answers 417 by itself.
  for (const event of ['checkContinue', 'checkExpectation'])
    server.on(event, (request, response) => server.emit('request', request, response));
  // A client that closes its side of the connection after its request, as `nc -N` does, still waits for the answer.
  Object.assign(server, { httpAllowHalfOpen: true });
  // `Connections` closes idle connections. Node's own method also breaks those that are still sending their last response.
  server.closeIdleConnections = () => {};
}

function hooks(app: FastifyInstance, context: ApiContext, metrics: ApiMetrics, parts: ProblemParts): void {
  const { connections, hosts, service } = context;
  const allowed = new AllowedMethods();
  allowed.watch(app);
  app.decorateRequest('sample');
  // With callbacks, since a promise in each hook takes a tenth of the time of an append.
  app.addHook('onRequest', (request, reply, done) => {
    const route = request.routeOptions.url;
    request.sample = countWhenClosed(reply.raw, route, request.method, metrics);
    const problem = spareProblem(request.raw.socket, route, connections) ?? headProblem(request.raw, hosts);
    done(problem ?? (request.is404 ? allowed.refusal(request.method, request.url) : undefined));
  });
  app.addHook('onSend', (request, reply, _payload, done) => {
    if (connections.isLast({ request: request.raw, response: reply.raw }))
      reply.header('connection', 'close');
    done();
  });
  // A plugin's route may find nothing either, such as a missing file below /docs.
  app.setNotFoundHandler(async (request) => {
    throw allowed.refusal(request.method, request.url);
  });
  app.setErrorHandler((error, request, reply) => {
    const refuse = (failure: unknown): void => {
      request.sample.code = answerError(failure, request, reply, parts);
    };
    if (redirectTarget(error, service) !== null && wantsForwarding(request))
      forwardToLeader(request, reply, context).catch(refuse);
    else refuse(error);
  });
}

/** The error for a request on a spare connection, unless it is a probe. */
function spareProblem(
  socket: Socket,
  route: string | undefined,
  connections: Connections,
): LoggerError | null {
  if (!connections.isSpare(socket) || PROBE_ROUTES.includes(route ?? '')) return null;
  return new LoggerError('overloaded', 'too many connections are open, in total or from this address');
}

/** Knows the methods of each path, so that a wrong method gets 405 with `Allow`. Fastify answers 404 to that too. */
class AllowedMethods {
  readonly #methods = new Map<string, Set<string>>();

  /** Must be called before routes are added. */
  watch(app: FastifyInstance): void {
    app.addHook('onRoute', ({ url, method }) => {
      const methods = this.#methods.getOrInsertComputed(url, () => new Set());
      for (const one of [method].flat()) methods.add(one);
    });
  }

  /** The error for a request without a route. */
  refusal(method: string, url: string): LoggerError {
    const path = url.split('?', 1)[0] ?? '';
    const allowed = new Set<string>();
    for (const [pattern, methods] of this.#methods)
      if (matches(pattern, path)) for (const one of methods) allowed.add(one);
    // The path has this method, but its route found nothing: a missing file below /docs.
    if (allowed.size === 0 || allowed.has(method))
      return new LoggerError('not-found', `${path} does not exist`);
    const allow = [...allowed].sort().join(', ');
    return new LoggerError('method-not-allowed', `${path} supports ${allow}, not ${method}`, {
      extra: { allow },
    });
  }
}

/** `:name` matches one segment, a final `*` any number. */
function matches(pattern: string, path: string): boolean {
  const wanted = pattern.split('/');
  const given = path.split('/');
  const isPrefix = wanted.at(-1) === '*';
  if (isPrefix ? given.length < wanted.length : given.length !== wanted.length) return false;
  return wanted.every(
    (part, index) => part === '*' || part === given[index] || (part.startsWith(':') && given[index] !== ''),
  );
}

/** Returns certificate and key as PEM texts, and the same object until they change. */
export type ServerTls = () => { readonly cert: string; readonly key: string };

const TLS_VERSIONS = { minVersion: 'TLSv1.2' } as const;

/** Fastify takes the options of Node's server as `http` or `https`. */
function serverOptions(tls: ServerTls | null, bounds: Bounds, options: ServerOptions) {
  if (tls === null) return { http: options };
  const { cert, key } = tls();
  // Fastify has a type for each kind of server. The difference does not matter here.
  return {
    https: { ...options, ...TLS_VERSIONS, cert, key, handshakeTimeout: bounds.tlsHandshakeTimeoutMs },
  } as unknown as { http: ServerOptions };
}

/** New connections use the current certificate. Existing ones continue. */
function renewCertificate(server: Server, tls: ServerTls): void {
  let used = tls();
  // Runs before Node's own listener, which begins the handshake with the context of that moment.
  server.prependListener('connection', () => {
    const now = tls();
    if (now === used) return;
    used = now;
    (server as unknown as SecureServer).setSecureContext({ ...TLS_VERSIONS, cert: now.cert, key: now.key });
  });
}
