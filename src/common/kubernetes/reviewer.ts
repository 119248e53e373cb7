// TokenReview, SubjectAccessReview, namespaces and RoleBindings. They have a client of their own, so that the patch of the pod label never waits for a connection
// behind them, and is not broken off when one of them gets no answer.
import type {
  V1Namespace,
  V1RoleBinding,
  V1SubjectAccessReview,
  V1TokenReview,
} from '@kubernetes/client-node';
import { ConfigError } from '../config.ts';
import type { Binding, Reviewer } from '../contract/rbac.ts';
import { LoggerError } from '../errors.ts';
import { ApiClient, ApiServerError, type KubernetesCall } from './client.ts';
import { paged } from './watch.ts';

/** The API server may ask a webhook, as on EKS and GKE. */
const CALL_TIMEOUT_MS = 5000;
const TOKEN_REVIEWS = '/apis/authentication.k8s.io/v1/tokenreviews';
const ACCESS_REVIEWS = '/apis/authorization.k8s.io/v1/subjectaccessreviews';
const NAMESPACES = '/api/v1/namespaces';
const ROLE_BINDINGS = '/apis/rbac.authorization.k8s.io/v1/rolebindings';
/** As kubectl's. Such a page is parsed in a few milliseconds. */
const PAGE_ITEMS = '500';
const HTTP_FORBIDDEN = 403;
const HTTP_NOT_FOUND = 404;
/** A TokenReview has an `error` for a bad token too. Only its text shows that an authenticator, such as a cloud's webhook, has failed. */
const NOT_CHECKED =
  /deadline exceeded|time(d )?out|context canceled|dial tcp|connection (refused|reset)|\bEOF\b|error on the server|internal (server )?error|unable to handle|unavailable|too many requests|not initialized|fetching keys/i;
const NO_RIGHT =
  "the loggers' ServiceAccount needs the RBAC rule {apiGroups: [''], resources: [namespaces], verbs: [get, list]}, to hide the logs of a deleted namespace from a new one with the same name";

export interface ConnectedReviewer extends Reviewer {
  /** That of the loggers. */
  readonly namespace: string;
  close(): Promise<void>;
}

const statusOf = (cause: unknown): number | null => (cause instanceof ApiServerError ? cause.status : null);

/** The error of a call about namespaces, with the missing rule if that is its reason. */
const explained = (cause: unknown): unknown =>
  statusOf(cause) === HTTP_FORBIDDEN ? new LoggerError('access-unavailable', NO_RIGHT, { cause }) : cause;

function bindingsIn({ metadata, subjects }: V1RoleBinding): Binding[] {
  const namespace = metadata?.namespace ?? '';
  return (subjects ?? []).map(({ kind, name, namespace: own }) => ({
    name: kind === 'ServiceAccount' ? `system:serviceaccount:${own || namespace}:${name}` : name,
    namespace,
  }));
}

/** Uses $KUBECONFIG if it is set, else the pod's ServiceAccount. Makes no call yet. Rejects with ConfigError. */
export async function connectReviewer(
  givenNamespace: string,
  onCall: (call: KubernetesCall) => void,
): Promise<ConnectedReviewer> {
  const { KUBECONFIG, KUBERNETES_SERVICE_HOST } = process.env;
  if (!KUBECONFIG && !KUBERNETES_SERVICE_HOST)
    throw new ConfigError([
      'DLOG_KUBERNETES_ACCESS needs an API server: run the logger in a pod, or set KUBECONFIG',
    ]);
  const api = new ApiClient({
    namespace: givenNamespace || null,
    callTimeoutMs: CALL_TIMEOUT_MS,
    onCall,
    load: (kubeConfig) => (KUBECONFIG ? kubeConfig.loadFromDefault() : kubeConfig.loadFromCluster()),
  });
  const { namespace } = await api.loaded();
  const closed = new AbortController();
  const pagesAt = <Item>(operation: KubernetesCall['operation'], path: string) =>
    paged<Item>((parameters) => {
      const query = new URLSearchParams({ ...parameters, limit: PAGE_ITEMS });
      return api.send(operation, `${path}?${query}`, null, closed.signal);
    });
  return {
    namespace,
    async reviewToken(token, audience) {
      const body = { spec: { token, ...(audience && { audiences: [audience] }) } };
      const { status } = await api.send<V1TokenReview>('token_review', TOKEN_REVIEWS, body, closed.signal);
      const { username, groups = [], uid = '', extra = {} } = status?.user ?? {};
      if (status?.authenticated === true && username) return { user: username, groups, uid, extra };
      if (NOT_CHECKED.test(status?.error ?? ''))
        throw new Error(`an authenticator has failed: ${status?.error}`);
      return null;
    },
    async reviewAccess(subject, attributes) {
      const body = { spec: { ...subject, ...attributes } };
      const { status } = await api.send<V1SubjectAccessReview>(
        'access_review',
        ACCESS_REVIEWS,
        body,
        closed.signal,
      );
      if (!status?.allowed && status?.evaluationError)
        throw new Error(`an authorizer has failed: ${status.evaluationError}`);
      return status?.allowed === true;
    },
    async createdMs(name) {
      const found = await api
        .send<V1Namespace>('namespace_get', `${NAMESPACES}/${encodeURIComponent(name)}`, null, closed.signal)
        .catch((cause: unknown) => {
          if (statusOf(cause) === HTTP_NOT_FOUND) return null;
          throw explained(cause);
        });
      if (found === null) return null;
      const createdMs = Date.parse(String(found.metadata?.creationTimestamp));
      if (Number.isNaN(createdMs)) throw new Error(`the namespace ${name} has no creationTimestamp`);
      return createdMs;
    },
    async namespaces() {
      const names: string[] = [];
      try {
        for await (const { items } of pagesAt<V1Namespace>('namespace_get', NAMESPACES)) {
          if (!items) throw new Error('the API server has sent no list of namespaces');
          for (const { metadata } of items) if (metadata?.name) names.push(metadata.name);
        }
      } catch (cause) {
        throw explained(cause);
      }
      return names;
    },
    async *bindings() {
      for await (const { items } of pagesAt<V1RoleBinding>('list', ROLE_BINDINGS))
        yield* items.flatMap(bindingsIn);
    },
    close() {
      closed.abort(new Error('the logger is shutting down'));
      return api.close();
    },
  };
}
