// The calls to the Kubernetes API server, made with @kubernetes/client-node. By itself that package opens a connection for each request, has
// no deadline, and speaks HTTP/2, where a cancelled request leaves a dead connection in use. Here every call has a deadline, and a few
// HTTP/1.1 connections are kept. A call without an answer closes all of them: the other end may be gone, or the certificate authority
// replaced.
//
// The package takes half a second and tens of megabytes to load, so it is loaded with the first call: outside Kubernetes there is none.

import type { RequestOptions } from 'node:https';
import type {
  ConfigurationOptions,
  CoreV1Api,
  HttpLibrary,
  KubeConfig,
  ObservableMiddleware,
  V1Endpoint,
  V1EndpointSlice,
  V1Pod,
  V1PodList,
  V1StatefulSet,
} from '@kubernetes/client-node';
import type { buildConnector, Dispatcher } from 'undici';
import { messageOf } from '../errors.ts';
import { deadlineSignal } from '../lib/deadline.ts';
import { type LoggerEvent, objectOf } from './events.ts';
import {
  LEADER_SERVICE_LABEL,
  type LeaderEndpoints,
  type Pod,
  type PodPatch,
  patchRequest,
  podOf,
  SERVICE_LABEL,
} from './pods.ts';

type ClientNode = typeof import('./client-node.ts');
type CallOptions = ConfigurationOptions<ObservableMiddleware>;

const CALL_TIMEOUT_MS = 2000;
const CONNECT_TIMEOUT_MS = 1000;
const KEEP_ALIVE_MS = 60_000;
const TOKEN_REREAD_MS = 10_000;
/** More than the queues of reviews use. A connection is opened only while all others are busy. */
const CONNECTIONS_MAX = 100;
const MESSAGE_CHARS_MAX = 300;
const UNLABELLED_SLICES_MAX = 200;

/** As on the wire: the package's type calls the member `_continue`. */
type SlicePage = { readonly items: V1EndpointSlice[]; readonly metadata?: { readonly continue?: string } };

const HTTP_NOT_FOUND = 404;
const HTTP_CONFLICT = 409;
const HTTP_UNPROCESSABLE = 422;
const HTTP_TOO_MANY_REQUESTS = 429;
const HTTP_SERVER_ERROR = 500;
/** The whole message for a JSON Patch whose test fails. An admission policy's denial has the same status, but names the policy. */
const FAILED_TEST = 'the server rejected our request due to an error in our request';

/** The `operation` label in metrics. */
export type KubernetesOperation =
  | 'pods_list'
  | 'pod_patch'
  | 'pod_evict'
  | 'endpointslices_list'
  | 'event_create'
  | 'statefulset_get'
  | 'token_review'
  | 'access_review'
  | 'namespace_get'
  | 'list'
  | 'login';

/** One call. `refused`: the API server answered with an error; `error`: there was no answer. */
export interface KubernetesCall {
  readonly operation: KubernetesOperation;
  readonly result: 'ok' | 'refused' | 'error';
  readonly seconds: number;
}

/** A failed call. `status` is null if there was no answer: the API server may have carried out the call or not. */
export class ApiServerError extends Error {
  override readonly name = 'ApiServerError';
  readonly status: number | null;
  /** 0 unless the API server has asked for a wait. It gives that in seconds, never as a date. */
  readonly retryAfterMs: number;
  constructor(message: string, status: number | null, cause: unknown, retryAfterSeconds?: unknown) {
    super(message, { cause });
    this.status = status;
    this.retryAfterMs = Math.max(0, 1000 * Number(retryAfterSeconds) || 0);
  }
}

/** True if the object was changed or deleted since it was read. Read it again, then decide again. */
export function isStale(error: unknown): boolean {
  if (!(error instanceof ApiServerError)) return false;
  if (error.status === HTTP_UNPROCESSABLE) return error.message.includes(FAILED_TEST);
  return error.status === HTTP_CONFLICT || error.status === HTTP_NOT_FOUND;
}

/** True if the call was not carried out and may succeed later, such as an eviction that the PodDisruptionBudget forbids for now. */
export const isPostponed = (error: unknown): boolean =>
  error instanceof ApiServerError && error.status === HTTP_TOO_MANY_REQUESTS;

export const isUnanswered = (error: unknown): boolean =>
  error instanceof ApiServerError && error.status === null;

/** True if the call will fail until somebody changes permissions, selector or pod, rather than because the API server has a problem. */
export function isRefusal(error: unknown): boolean {
  if (!(error instanceof ApiServerError)) return true;
  const { status } = error;
  return status !== null && status < HTTP_SERVER_ERROR && status !== HTTP_TOO_MANY_REQUESTS;
}

export interface ClientOptions {
  /** Default: that of the kubeconfig's current context, else `default`. */
  readonly namespace: string | null;
  /** Needed for the calls about pods. */
  readonly podSelector?: string;
  /** Ignore pods of other StatefulSets: after a rename the old one has the same labels until it is deleted. Empty: take all. */
  readonly statefulSet?: string;
  readonly callTimeoutMs?: number;
  /** The default suits a logger in a failover. */
  readonly connectTimeoutMs?: number;
  readonly onCall?: (call: KubernetesCall) => void;
  /** Sets cluster and credentials. */
  readonly load: (kubeConfig: KubeConfig) => void;
}

interface SendOptions {
  /** Resolves with the response's body as it arrives, and not with its JSON. */
  readonly isStream?: boolean;
  /** Names the call in its errors. */
  readonly what?: string;
}

interface Loaded {
  readonly clientNode: ClientNode;
  readonly undici: typeof import('undici').default;
  readonly kubeConfig: KubeConfig;
  readonly namespace: string;
  readonly core: CoreV1Api;
}

/** All calls reject with ApiServerError, or with the reason of their signal. */
export class ApiClient {
  readonly #options: ClientOptions;
  #loading: Promise<Loaded> | null = null;
  #connections: Dispatcher | null = null;
  #credentials = { headers: {} as Readonly<Record<string, string>>, untilMs: 0 };

  constructor(options: ClientOptions) {
    this.#options = options;
  }

  /** Rejects with what `load` throws. */
  loaded(): Promise<Loaded> {
    if (this.#loading === null) {
      const loading = this.#load();
      this.#loading = loading;
      loading.catch(() => {
        this.#loading = null;
      });
    }
    return this.#loading;
  }

  useNamespace(namespace: string): void {
    this.#loading = this.loaded().then((loaded) => ({ ...loaded, namespace }));
  }

  /** The pods that the selector matches. Their times are text, as the API server sends them. */
  async listPods(
    signal: AbortSignal,
    labelSelector = this.#options.podSelector ?? '',
  ): Promise<readonly V1Pod[]> {
    const { namespace } = await this.loaded();
    const path = `/api/v1/namespaces/${namespace}/pods?${new URLSearchParams({ labelSelector })}`;
    const what = `list pods in namespace ${namespace}`;
    const { items } = await this.send<V1PodList>('pods_list', path, null, signal, { what });
    return items;
  }

  /** The pods of this cluster of loggers. */
  async loggerPods(signal: AbortSignal): Promise<readonly V1Pod[]> {
    const { statefulSet = '' } = this.#options;
    const pods = await this.listPods(signal);
    if (statefulSet === '') return pods;
    return pods.filter(({ metadata }) => metadata?.name?.replace(/-\d+$/, '') === statefulSet);
  }

  async pods(signal: AbortSignal): Promise<readonly Pod[]> {
    return (await this.loggerPods(signal)).map(podOf);
  }

  /**
   * The endpoints of all leader Services of this namespace. The pods' selector cannot narrow that down, because Argo CD
   * rewrites a Service's `app.kubernetes.io/instance`.
   *
   * `withUnlabelled` also looks for dropped pods in users' own Services, which is a longer list. The Role cannot read their selectors, but
   * a Service that selects the leader has a single endpoint. Rejects unless it has seen all slices.
   */
  async leaderEndpoints(signal: AbortSignal, withUnlabelled = false): Promise<LeaderEndpoints> {
    const unlabelled = { labelSelector: `!${SERVICE_LABEL}`, limit: String(UNLABELLED_SLICES_MAX) };
    const [labelled, others] = await Promise.all([
      this.#endpointsBySlice({ labelSelector: LEADER_SERVICE_LABEL }, signal),
      withUnlabelled ? this.#endpointsBySlice(unlabelled, signal) : [],
    ]);
    const single = others.filter(({ length }) => length === 1);
    // An endpoint without the condition counts as ready.
    const names = (slices: V1Endpoint[][], isReady: boolean): string[] =>
      slices
        .flat()
        .filter(({ conditions }) => (conditions?.ready ?? true) === isReady)
        .flatMap(({ targetRef }) => targetRef?.name ?? []);
    return { routed: names(labelled, true), dropped: names([...labelled, ...single], false) };
  }

  async #endpointsBySlice(query: Record<string, string>, signal: AbortSignal): Promise<V1Endpoint[][]> {
    const { namespace } = await this.loaded();
    const path = `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices?${new URLSearchParams(query)}`;
    const { items, metadata } = await this.send<SlicePage>('endpointslices_list', path, null, signal);
    if (metadata?.continue)
      throw new Error(`namespace ${namespace} has more than ${query.limit} EndpointSlices`);
    // A slice without endpoints has null there.
    return items.map(({ endpoints }) => endpoints ?? []);
  }

  /** Changes a pod and returns it. If the pod no longer meets the condition of `patchRequest`, the call fails, and `isStale` is true of the error. */
  async patch(patch: PodPatch, signal: AbortSignal, timeoutMs?: number): Promise<Pod> {
    const { core, namespace } = await this.loaded();
    const { pod } = patch;
    const { contentType, body } = patchRequest(patch);
    const patched = await this.call(
      'pod_patch',
      `patch pod ${pod.name}`,
      signal,
      (options) => core.patchNamespacedPod({ namespace, name: pod.name, body }, options),
      contentType,
      timeoutMs,
    );
    return podOf(patched);
  }

  /** Deletes exactly this pod, and no successor of the same name, if its PodDisruptionBudget allows that. */
  async evict({ name, uid }: Pick<Pod, 'name' | 'uid'>, signal: AbortSignal): Promise<void> {
    const { namespace } = await this.loaded();
    const eviction = {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { name },
      deleteOptions: { preconditions: { uid } },
    };
    await this.send('pod_evict', `/api/v1/namespaces/${namespace}/pods/${name}/eviction`, eviction, signal);
  }

  /** An event that exists already counts as created. */
  async createEvent(pod: Pod, event: LoggerEvent, signal: AbortSignal): Promise<void> {
    const { core, namespace } = await this.loaded();
    const body = objectOf(pod, event, namespace);
    try {
      await this.call('event_create', 'create event', signal, (options) =>
        core.createNamespacedEvent({ namespace, body }, options),
      );
    } catch (error) {
      if (!(error instanceof ApiServerError && error.status === HTTP_CONFLICT)) throw error;
    }
  }

  /** `spec.replicas` of the StatefulSet. */
  async replicas(statefulSet: string, signal: AbortSignal): Promise<number> {
    const { namespace } = await this.loaded();
    const path = `/apis/apps/v1/namespaces/${namespace}/statefulsets/${statefulSet}`;
    const what = `get statefulset ${statefulSet}`;
    const { spec } = await this.send<V1StatefulSet>('statefulset_get', path, null, signal, { what });
    // The API server's default.
    return spec?.replicas ?? 1;
  }

  async close(): Promise<void> {
    const connections = this.#connections;
    this.#connections = null;
    await connections?.destroy();
  }

  async #load(): Promise<Loaded> {
    const [clientNode, { default: undici }] = await Promise.all([
      import('./client-node.ts'),
      import('undici'),
    ]);
    const kubeConfig = new clientNode.KubeConfig();
    this.#options.load(kubeConfig);
    const context = kubeConfig.getContextObject(kubeConfig.getCurrentContext());
    return {
      clientNode,
      undici,
      kubeConfig,
      namespace: this.#options.namespace ?? context?.namespace ?? 'default',
      core: kubeConfig.makeApiClient(clientNode.CoreV1Api),
    };
  }

  /** Posts an object, or gets one without it. For frequent calls: the package builds a dispatcher and reads files for each. */
  send<T>(
    operation: KubernetesOperation,
    path: string,
    object: object | null,
    signal: AbortSignal,
    { isStream = false, what = `${object ? 'post' : 'get'} ${path}` }: SendOptions = {},
  ): Promise<T> {
    return this.#attempt(operation, what, signal, async (dispatcher, deadline) => {
      const { clientNode, kubeConfig, undici } = await this.loaded();
      const url = `${kubeConfig.getCurrentCluster()?.server}${path}`;
      const { statusCode, headers, body } = await undici.request(url, {
        dispatcher,
        signal: deadline,
        method: object ? 'POST' : 'GET',
        headers: { 'content-type': 'application/json', ...(await this.credentials()) },
        body: object && JSON.stringify(object),
      });
      if (statusCode >= 300)
        throw new clientNode.ApiException(
          statusCode,
          'refused',
          await body.text(),
          headers as Record<string, string>,
        );
      return (isStream ? body : await body.json()) as T;
    });
  }

  /** The header fields of the kubeconfig's user: `Authorization` unless it has a certificate, those of an impersonation, and `User-Agent`. */
  async credentials(): Promise<Readonly<Record<string, string>>> {
    if (performance.now() >= this.#credentials.untilMs) {
      const headers = await headersOf(await this.loaded());
      this.#credentials = { headers, untilMs: performance.now() + TOKEN_REREAD_MS };
    }
    return this.#credentials.headers;
  }

  /** Makes one call of the package with the deadline and on the connections of this client. */
  call<T>(
    operation: KubernetesOperation,
    what: string,
    signal: AbortSignal,
    send: (options: CallOptions) => Promise<T>,
    contentType?: string,
    timeoutMs?: number,
  ): Promise<T> {
    return this.#attempt(
      operation,
      what,
      signal,
      async (connections, deadline) => {
        const { clientNode } = await this.loaded();
        const middleware = middlewareOf(
          clientNode,
          connections,
          AbortSignal.any([signal, deadline]),
          contentType,
        );
        return send({ middleware: [middleware], middlewareMergeStrategy: 'append' });
      },
      timeoutMs,
    );
  }

  async #attempt<T>(
    operation: KubernetesOperation,
    what: string,
    signal: AbortSignal,
    send: (connections: Dispatcher, deadline: AbortSignal) => Promise<T>,
    callTimeoutMs = this.#options.callTimeoutMs ?? CALL_TIMEOUT_MS,
  ): Promise<T> {
    signal.throwIfAborted();
    const { clientNode } = await this.loaded();
    const { onCall } = this.#options;
    const deadline = deadlineSignal(callTimeoutMs);
    const startedMs = performance.now();
    const ended = (result: KubernetesCall['result']): void =>
      onCall?.({ operation, result, seconds: (performance.now() - startedMs) / 1000 });
    let connections: Dispatcher | null = null;
    try {
      connections = await this.#connect();
      const answer = await send(connections, deadline);
      ended('ok');
      return answer;
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof clientNode.ApiException) {
        ended('refused');
        const { code, body, headers } = error;
        throw new ApiServerError(
          `${what}: HTTP ${code}, ${statusMessage(body)}`,
          code,
          error,
          headers['retry-after'],
        );
      }
      ended('error');
      // The other connections may be dead too. Their calls may still end: one review that hangs must not fail the others.
      if (connections === this.#connections) this.#connections = null;
      connections?.close().catch(() => {});
      const reason = deadline.aborted ? `no answer within ${callTimeoutMs} ms` : rootMessage(error);
      throw new ApiServerError(`${what}: ${reason}`, null, error);
    }
  }

  async #connect(): Promise<Dispatcher> {
    if (this.#connections !== null) return this.#connections;
    const { kubeConfig, undici } = await this.loaded();
    const tls: RequestOptions = {};
    await kubeConfig.applyToHTTPSOptions(tls);
    const { ca, cert, key, rejectUnauthorized, servername } = tls;
    const timeout = this.#options.connectTimeoutMs ?? CONNECT_TIMEOUT_MS;
    const all = { timeout, ca, cert, key, rejectUnauthorized, servername };
    const given = Object.entries(all).filter(([, value]) => value !== undefined);
    const connect = Object.fromEntries(given) as buildConnector.BuildOptions;
    const options = { allowH2: false, connections: CONNECTIONS_MAX, keepAliveTimeout: KEEP_ALIVE_MS };
    const uri = kubeConfig.getCurrentCluster()?.proxyUrl;
    this.#connections ??=
      uri === undefined
        ? new undici.Agent({ ...options, connect })
        : new undici.ProxyAgent({ ...options, uri, requestTls: connect, proxyTunnel: true });
    return this.#connections;
  }
}

/** Has the package prepare a request, and takes its header fields instead of sending it. Only that way do all its rules for credentials apply. */
async function headersOf({ core, clientNode }: Loaded): Promise<Record<string, string>> {
  const prepared = Promise.withResolvers<Record<string, string>>();
  const httpApi: HttpLibrary = {
    send(request) {
      prepared.resolve(request.getHeaders());
      return new clientNode.Observable(Promise.reject(new Error('not sent')));
    },
  };
  core.getAPIResources({}, { httpApi }).catch(prepared.reject);
  // A token's file may end with a line feed.
  return Object.fromEntries(
    Object.entries(await prepared.promise).map(([name, value]) => [name, value.trim()]),
  );
}

function middlewareOf(
  { Observable }: ClientNode,
  connections: Dispatcher,
  signal: AbortSignal,
  contentType: string | undefined,
): ObservableMiddleware {
  return {
    pre(request) {
      request.setSignal(signal);
      request.setDispatcher(connections);
      if (contentType !== undefined) request.setHeaderParam('Content-Type', contentType);
      return new Observable(Promise.resolve(request));
    },
    post: (response) => new Observable(Promise.resolve(response)),
  };
}

/** The message of a Kubernetes Status object, or the text that a proxy sent in its place. */
function statusMessage(body: unknown): string {
  const text = typeof body === 'string' ? body : JSON.stringify(body ?? '');
  try {
    const status: unknown = typeof body === 'string' ? JSON.parse(body) : body;
    if (typeof status === 'object' && status !== null && 'message' in status)
      return String(status.message).slice(0, MESSAGE_CHARS_MAX);
  } catch {
    // Not JSON.
  }
  return text.slice(0, MESSAGE_CHARS_MAX);
}

/** The outer error is just `fetch failed`; its cause has the reason. */
function rootMessage(error: unknown): string {
  let root = error;
  while (root instanceof Error && root.cause instanceof Error) root = root.cause;
  return messageOf(root);
}
