// Implements ConsulClient with the npm package `consul`, and checks the shape of its answers. An answer of another shape, such as a proxy's
// page or a truncated body, counts as a failure of that server.

import { messageOf } from '../../common/errors.ts';
import { parseDurationMs } from '../../common/lib/duration.ts';
import { isObject } from '../../common/lib/shapes.ts';
import type {
  CallOptions,
  CallReport,
  CatalogNode,
  ConsulClient,
  KvPair,
  Reachability,
  ServerView,
  ServiceEntry,
  SessionSpec,
  TxnOperation,
  TxnOutcome,
} from './client.ts';

import { type ConsulAccess, ConsulEndpoint, type Reply, refusedBody, statusOf } from './endpoint.ts';
import { ConsulError } from './errors.ts';

export interface ConsulClientOptions extends ConsulAccess {
  /** Base URLs of servers or agents, at least one. */
  readonly urls: readonly string[];
  readonly onCall?: ((report: CallReport) => void) | undefined;
  /** Gets the time of day of each server that answers, in milliseconds since 1970. */
  readonly onClock?: (wallMs: number) => void;
}

export function createConsulClient({ urls, token, ca, onCall, onClock }: ConsulClientOptions): ConsulClient {
  const servers = urls.map((url) => new ConsulEndpoint(url, { token, ca }, onClock));
  const rotation = new ServerRotation(servers, onCall ?? (() => {}));
  const ask = async <T>(options: CallOptions, attempt: (server: ConsulEndpoint) => Promise<T>): Promise<T> =>
    (await rotation.run(options, attempt)).value;

  return {
    key: (name, options) => ask(options, (server) => readKey(server, name, options)),
    transact: async (operations, options) => {
      const { value, doubt } = await rotation.run(options, (server) => transact(server, operations, options));
      return value.kind === 'committed' ? value : { ...value, doubt };
    },
    createSession: (spec, options) => ask(options, (server) => createSession(server, spec, options)),
    renewSession: (id, options) => ask(options, (server) => renewSession(server, id, options)),
    destroySession: async (id, options) => {
      await ask(options, (server) =>
        server.call(options, (consul, common) => consul.session.destroy({ id, ...common })),
      );
    },
    node: (name, options) => ask(options, (server) => readNode(server, name, options)),
    servers: (timeoutMs) => Promise.all(servers.map((server) => readView(server, timeoutMs))),
    get reachability() {
      return rotation.reachability;
    },
    close: () => {
      for (const server of servers) server.close();
    },
  };
}

async function readKey(
  server: ConsulEndpoint,
  name: string,
  options: Parameters<ConsulClient['key']>[1],
): Promise<{ pair: KvPair | null; index: number }> {
  const { wait } = options;
  const blocking = wait ? { index: wait.index, wait: `${wait.ms}ms` } : {};
  const query = { key: name, consistent: true, ...blocking };
  const { status, body, index } = await server.call(options, (consul, common) =>
    consul.kv.get({ ...query, ...common }),
  );
  if (!isIndex(index)) throw malformed(server, 'the index');
  // The package omits the body if the key is missing, but also if the body is not a list.
  if (status === 404) return { pair: null, index };
  if (!isObject(body) || body.Key !== name || !isIndex(body.ModifyIndex)) throw malformed(server, 'the key');
  // An empty value arrives as null.
  const value = typeof body.Value === 'string' ? body.Value : '';
  const session = typeof body.Session === 'string' && body.Session !== '' ? body.Session : null;
  return { pair: { value, modifyIndex: body.ModifyIndex, session }, index };
}

async function transact(
  server: ConsulEndpoint,
  operations: readonly TxnOperation[],
  options: CallOptions,
): Promise<TxnOutcome> {
  let reply: Reply;
  try {
    reply = await server.call(options, (consul, common) =>
      (consul as Transactions).transaction.create(operations, common),
    );
  } catch (error) {
    if (statusOf(error) === 409) return rolledBack(server, refusedBody(error));
    throw error;
  }
  if (!isObject(reply.body) || !Array.isArray(reply.body.Results))
    throw malformed(server, 'the transaction', true);
  const last = Object.values(reply.body.Results.at(-1) ?? {})[0];
  const modifyIndex = isObject(last) && isIndex(last.ModifyIndex) ? last.ModifyIndex : 0;
  return { kind: 'committed', modifyIndex };
}

/** The package passes operations on unchanged, although its types describe them differently. */
interface Transactions {
  readonly transaction: { create(operations: readonly unknown[], options: object): Promise<unknown> };
}

function rolledBack(server: ConsulEndpoint, body: unknown): TxnOutcome {
  if (!isObject(body) || !Array.isArray(body.Errors))
    throw malformed(server, 'the refusal of the transaction', true);
  const errors = body.Errors.filter(isObject).map(({ OpIndex, What }) => ({
    operation: Number(OpIndex),
    what: String(What),
  }));
  return { kind: 'rolled-back', errors, doubt: null };
}

async function createSession(
  server: ConsulEndpoint,
  spec: SessionSpec,
  options: CallOptions,
): Promise<string> {
  const { body } = await server.call(options, (consul, common) =>
    consul.session.create({
      node: spec.node,
      name: spec.node,
      ttl: `${spec.ttlMs}ms`,
      behavior: 'release',
      // As text: the package drops the number 0, and Consul would then hold the lock back for 15 s.
      lockdelay: '0s',
      // An empty list also removes the node's own health check, which Consul adds if the list is missing.
      checks: [],
      ...common,
    }),
  );
  if (!isObject(body) || typeof body.ID !== 'string' || body.ID === '')
    throw malformed(server, 'the session', true);
  return body.ID;
}

async function renewSession(
  server: ConsulEndpoint,
  id: string,
  options: CallOptions,
): Promise<{ ttlMs: number } | null> {
  try {
    const { body } = await server.call(options, (consul, common) => consul.session.renew({ id, ...common }));
    const session: unknown = Array.isArray(body) ? body[0] : undefined;
    const ttlMs = isObject(session) && typeof session.TTL === 'string' ? parseDurationMs(session.TTL) : null;
    if (!ttlMs) throw malformed(server, 'the renewed session', true);
    return { ttlMs };
  } catch (error) {
    if (statusOf(error) === 404) return null;
    throw error;
  }
}

async function readNode(
  server: ConsulEndpoint,
  name: string,
  options: CallOptions,
): Promise<CatalogNode | null> {
  const query = { node: name, consistent: true };
  const { body } = await server.call(options, (consul, common) =>
    consul.catalog.node.services({ ...query, ...common }),
  );
  if (body === null || body === undefined) return null;
  const node = isObject(body) ? body.Node : undefined;
  if (!isObject(body) || !isObject(node) || !isIndex(node.ModifyIndex))
    throw malformed(server, 'the catalog node');
  const meta = node.Meta ?? {};
  const services = Object.values(body.Services ?? {});
  if (!isTexts(meta) || !services.every(isService)) throw malformed(server, 'the catalog node');
  return { address: String(node.Address), meta, modifyIndex: node.ModifyIndex, services };
}

async function readView(server: ConsulEndpoint, timeoutMs: number): Promise<ServerView> {
  const { url } = server;
  try {
    const [{ body: leader }, { body: peers }] = await Promise.all([
      server.call({ timeoutMs }, (consul, common) => consul.status.leader(common)),
      server.call({ timeoutMs }, (consul, common) => consul.status.peers(common)),
    ]);
    const hasLeader = typeof leader === 'string' && leader !== '';
    // Consul may send null for an empty list.
    return { url, raft: { hasLeader, peers: Array.isArray(peers) ? peers.length : 0 } };
  } catch {
    return { url, raft: null };
  }
}

const isTexts = (value: unknown): value is Readonly<Record<string, string>> =>
  isObject(value) && Object.values(value).every((text) => typeof text === 'string');

/** Consul may send null for an empty list or map. */
const isService = (value: unknown): value is ServiceEntry =>
  isObject(value) &&
  typeof value.ID === 'string' &&
  Array.isArray(value.Tags ?? []) &&
  isTexts(value.Meta ?? {});

const malformed = (server: ConsulEndpoint, what: string, maybeDone = false): ConsulError =>
  new ConsulError('malformed', `${server.url}: ${what} in the response is not in the Consul format`, {
    maybeDone,
  });

const isIndex = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) > 0;

// Tries Consul servers in turn until one answers, and keeps using one that works. So a takeover loses no time on a server that
// is known to be silent.

/** The answer to a request. `doubt` is set if an earlier attempt at another server may have been carried out too. */
export interface Answered<T> {
  readonly value: T;
  readonly doubt: ConsulError | null;
}

export class ServerRotation<Server extends { readonly url: string }> {
  readonly #servers: readonly Server[];
  readonly #onCall: (report: CallReport) => void;
  #current = 0;
  #reachability: Reachability = { reachable: false, address: null, error: null };

  constructor(servers: readonly Server[], onCall: (report: CallReport) => void) {
    if (servers.length === 0) throw new RangeError('at least one Consul server is needed');
    this.#servers = servers;
    this.#onCall = onCall;
  }

  get reachability(): Reachability {
    return this.#reachability;
  }

  /** Tries each server at most once, beginning with the one that worked last. */
  async run<T>(options: CallOptions, attempt: (server: Server) => Promise<T>): Promise<Answered<T>> {
    const failures: ConsulError[] = [];
    const first = this.#current;
    for (let step = 0; step < this.#servers.length; step++) {
      const at = (first + step) % this.#servers.length;
      const server = this.#servers[at] as Server;
      try {
        const value = await this.#timed(options, server, attempt);
        this.#reachability = { reachable: true, address: server.url, error: null };
        return { value, doubt: failures.find((failure) => failure.maybeDone) ?? null };
      } catch (error) {
        const failure = error instanceof ConsulError ? error : broken(error);
        if (failure.failure === 'cancelled') throw failure;
        failures.push(failure);
        if (!worthAnotherServer(failure)) {
          this.#reachability = { reachable: true, address: server.url, error: failure.message };
          break;
        }
        this.#leave(at);
      }
    }
    throw this.#failed(failures);
  }

  async #timed<T>(options: CallOptions, server: Server, attempt: (server: Server) => Promise<T>): Promise<T> {
    const startedMs = performance.now();
    let ok = false;
    try {
      const value = await attempt(server);
      ok = true;
      return value;
    } finally {
      const seconds = (performance.now() - startedMs) / 1000;
      if (!options.signal?.aborted)
        this.#onCall({ operation: options.operation, server: server.url, ok, seconds });
    }
  }

  /** Leaves only the server that failed, because another call may have moved on already. */
  #leave(at: number): void {
    if (this.#current === at) this.#current = (at + 1) % this.#servers.length;
  }

  #failed(failures: readonly ConsulError[]): ConsulError {
    const last = failures.at(-1) as ConsulError;
    const message = failures.map((failure) => failure.message).join('; ');
    if (worthAnotherServer(last))
      this.#reachability = { reachable: false, address: this.#reachability.address, error: message };
    const maybeDone = failures.some((failure) => failure.maybeDone);
    return new ConsulError(last.failure, message, { maybeDone, cause: last.cause });
  }
}

/** Another server would reject a wrong request too. All other failures may be specific to this server. */
const worthAnotherServer = ({ failure }: ConsulError): boolean =>
  failure !== 'denied' && failure !== 'rejected';

const broken = (error: unknown): ConsulError =>
  new ConsulError('broken', messageOf(error), { maybeDone: true, cause: error });
